// Removes the invisible characters that editors and web pages leave in a file, such as byte order marks.
import Model

enum TextNormaliser {
    static let notUTF8 = "not valid UTF-8: save the file as UTF-8"

    /// Returns the file as UTF-8 without a byte order mark, converting it from UTF-16 if necessary. Non-breaking spaces
    /// become ordinary spaces, except inside quoted strings.
    static func normalise(_ file: [UInt8]) -> [UInt8] {
        let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]
        let text =
            UTF16Text.utf8(of: file)
            ?? (file.starts(with: byteOrderMark) ? Array(file.dropFirst(byteOrderMark.count)) : file)
        return text.contains(0xC2) ? replacingNonBreakingSpaces(text) : text
    }

    private static func replacingNonBreakingSpaces(_ text: [UInt8]) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(text.count)
        var quote: UInt8?
        // A quote opens a string only where a value can start.
        var (canStartValue, isComment) = (true, false)
        var index = 0
        while index < text.count {
            let byte = text[index]
            let next = index + 1 < text.count ? text[index + 1] : 0
            var consumed = 1
            if let open = quote {
                // Skip escape sequences. Double-quoted strings use a backslash, and single-quoted strings double the
                // quote.
                if open == UInt8(ascii: "\"") && byte == UInt8(ascii: "\\")
                    || open == UInt8(ascii: "'") && byte == open && next == open
                {
                    consumed = 2
                } else if byte == open {
                    quote = nil
                }
            } else if byte == 0xC2 && next == 0xA0 {
                result.append(0x20)
                index += 2
                continue
            } else if byte == 0x0A {
                (canStartValue, isComment) = (true, false)
            } else if isComment || byte == 0x20 {
                // Spaces and the text of comments do not change the state.
            } else if canStartValue && (byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'")) {
                (quote, canStartValue) = (byte, false)
            } else if byte == UInt8(ascii: "#") && (result.last.map { $0 == 0x20 || $0 == 0x0A } ?? true) {
                isComment = true
            } else {
                canStartValue = ":-,[{?".utf8.contains(byte)
            }
            result += text[index..<min(index + consumed, text.count)]
            index += consumed
        }
        return result
    }
}
