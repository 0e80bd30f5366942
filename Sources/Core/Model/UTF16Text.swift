// Text in UTF-16, as some editors and shells save it, made UTF-8 piece by piece: of configurations and records. Exported tables come in dozens of
// encodings, and glibc's iconv reads them all (Import/TextStream); that has no place here, where nothing calls the system.

package struct UTF16Text {
    private let isBigEndian: Bool
    /// The mark is no part of the text.
    private var isAtMark = true
    /// Half a character, whose other half comes with the next piece.
    private var rest: [UInt8] = []

    /// nil for what does not begin with the mark of UTF-16.
    package init?(_ beginning: UnsafeRawBufferPointer) {
        if beginning.starts(with: [0xFE, 0xFF]) {
            isBigEndian = true
        } else if beginning.starts(with: [0xFF, 0xFE]), !beginning.starts(with: [0xFF, 0xFE, 0, 0]) {
            isBigEndian = false
        } else {
            return nil
        }
    }

    /// The whole text of a file, without its mark; nil if it is not in UTF-16.
    package static func utf8(of file: [UInt8]) -> [UInt8]? {
        file.withUnsafeBytes { bytes in
            guard var text = UTF16Text(bytes) else { return nil }
            return text.utf8(of: bytes) + text.end()
        }
    }

    package mutating func utf8(of piece: UnsafeRawBufferPointer) -> [UInt8] {
        let bytes = rest + piece
        var units: [UInt16] = []
        units.reserveCapacity(bytes.count / 2)
        for at in stride(from: 0, to: bytes.count - 1, by: 2) {
            let (first, second) = (UInt16(bytes[at]), UInt16(bytes[at + 1]))
            units.append(isBigEndian ? first << 8 | second : second << 8 | first)
        }
        var taken = 2 * units.count
        if let last = units.last, last & 0xFC00 == 0xD800 {
            units.removeLast()
            taken -= 2
        }
        rest = Array(bytes[taken...])
        if isAtMark && !units.isEmpty {
            units.removeFirst()
            isAtMark = false
        }
        return Array(String(decoding: units, as: UTF16.self).utf8)
    }

    /// What half a character at the end is shown as.
    package mutating func end() -> [UInt8] {
        defer { rest = [] }
        return rest.isEmpty ? [] : Array("\u{FFFD}".utf8)
    }
}
