// Decodes the percent-encoded parts of URLs and forms.

package enum PercentEncoding {
    /// In a form, `+` stands for a space. A `%` without two hexadecimal digits stands for itself.
    package static func decode(_ text: UnsafeRawBufferPointer.SubSequence, isForm: Bool) -> [UInt8] {
        var decodedBytes: [UInt8] = []
        decodedBytes.reserveCapacity(text.count)
        var cursor = text.startIndex
        while cursor < text.endIndex {
            if text[cursor] == UInt8(ascii: "%"), cursor + 2 < text.endIndex, let high = hexDigit(text[cursor + 1]),
                let low = hexDigit(text[cursor + 2])
            {
                decodedBytes.append(high << 4 | low)
                cursor += 3
            } else {
                decodedBytes.append(isForm && text[cursor] == UInt8(ascii: "+") ? 0x20 : text[cursor])
                cursor += 1
            }
        }
        return decodedBytes
    }

    private static func hexDigit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case 0x30...0x39: byte - 0x30
        case 0x41...0x46: byte - 0x41 + 10
        case 0x61...0x66: byte - 0x61 + 10
        default: nil
        }
    }
}
