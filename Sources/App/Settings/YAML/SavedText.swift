// A file as its writer meant it: editors and web pages leave marks and blanks in it that nobody sees.
import Model

enum SavedText {
    static let notUTF8 = "not valid UTF-8: save the file in this encoding"

    /// UTF-8 without a byte order mark, also of UTF-16. Non-breaking spaces are blanks, but for those in quotes, which are text.
    static func plain(_ file: [UInt8]) -> [UInt8] {
        let mark: [UInt8] = [0xEF, 0xBB, 0xBF]
        let text = UTF16Text.utf8(of: file) ?? (file.starts(with: mark) ? Array(file.dropFirst(mark.count)) : file)
        return text.contains(0xC2) ? withPlainBlanks(text) : text
    }

    private static func withPlainBlanks(_ text: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(text.count)
        var quote: UInt8?
        // A quote opens a text only where a value may begin.
        var (mayBegin, isComment) = (true, false)
        var at = 0
        while at < text.count {
            let byte = text[at]
            let next = at + 1 < text.count ? text[at + 1] : 0
            var taken = 1
            if let open = quote {
                // An escaped character; a quote that stands for itself.
                if open == UInt8(ascii: "\"") && byte == UInt8(ascii: "\\")
                    || open == UInt8(ascii: "'") && byte == open && next == open
                {
                    taken = 2
                } else if byte == open {
                    quote = nil
                }
            } else if byte == 0xC2 && next == 0xA0 {
                result.append(0x20)
                at += 2
                continue
            } else if byte == 0x0A {
                (mayBegin, isComment) = (true, false)
            } else if isComment || byte == 0x20 {
                // Neither begins nor ends anything.
            } else if mayBegin && (byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'")) {
                (quote, mayBegin) = (byte, false)
            } else if byte == UInt8(ascii: "#") && (result.last.map { $0 == 0x20 || $0 == 0x0A } ?? true) {
                isComment = true
            } else {
                mayBegin = ":-,[{?".utf8.contains(byte)
            }
            result += text[at..<min(at + taken, text.count)]
            at += taken
        }
        return result
    }
}
