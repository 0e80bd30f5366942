// Converts UTF-16 to UTF-8 incrementally, because some editors and shells save configurations and records in UTF-16.
// Exported tables come in dozens of encodings and are read with glibc's iconv (Import/TextStream). iconv cannot be used
// here, because this module makes no system calls.

package struct UTF16Text {
    private let isBigEndian: Bool
    /// True until the byte order mark, which is not part of the text, has been skipped.
    private var isAtByteOrderMark = true
    /// The bytes of an incomplete character, which continues in the next chunk.
    private var incomplete: [UInt8] = []

    /// Returns nil if `firstBytes` does not start with a UTF-16 byte order mark.
    package init?(_ firstBytes: UnsafeRawBufferPointer) {
        if firstBytes.starts(with: [0xFE, 0xFF]) {
            isBigEndian = true
        } else if firstBytes.starts(with: [0xFF, 0xFE]), !firstBytes.starts(with: [0xFF, 0xFE, 0, 0]) {
            isBigEndian = false
        } else {
            return nil
        }
    }

    /// Converts a whole file and drops its byte order mark. Returns nil if the file is not in UTF-16.
    package static func utf8(of file: [UInt8]) -> [UInt8]? {
        file.withUnsafeBytes { bytes in
            guard var text = UTF16Text(bytes) else { return nil }
            return text.utf8(of: bytes) + text.finish()
        }
    }

    package mutating func utf8(of chunk: UnsafeRawBufferPointer) -> [UInt8] {
        let bytes = incomplete + chunk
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
        incomplete = Array(bytes[taken...])
        if isAtByteOrderMark && !units.isEmpty {
            units.removeFirst()
            isAtByteOrderMark = false
        }
        return Array(String(decoding: units, as: UTF16.self).utf8)
    }

    /// Ends the input. Returns a replacement character if the last character was incomplete.
    package mutating func finish() -> [UInt8] {
        defer { incomplete = [] }
        return incomplete.isEmpty ? [] : Array("\u{FFFD}".utf8)
    }
}
