// Recognises the placeholder ids that producers write when they do not know the customer or the order.

extension UnsafeRawBufferPointer {
    /// The known placeholders in lower case. They are compared case-insensitively.
    private static let placeholderNames: [StaticString] = [
        "undefined", "null", "none", "nil", "nan", "unknown", "anonymous", "guest", "n/a", "(null)", "<nil>", "-1",
        "[object object]", "(not set)",
    ]

    /// True if the id is empty, is a known placeholder, or consists only of zeros and hyphens, like the nil UUID.
    @inline(__always)
    package var isPlaceholderID: Bool {
        guard let first else { return true }
        switch first | 0x20 {
        // A placeholder starts with `0`, `-`, `(`, `<`, `[`, `a`, `g`, `n` or `u`.
        case 0x30, 0x2D, 0x28, 0x3C, 0x7B, 0x61, 0x67, 0x6E, 0x75: return isZeros || isPlaceholderName
        default: return false
        }
    }

    private var isZeros: Bool { allSatisfy { $0 == 0x30 || $0 == 0x2D } }

    @inline(never)
    private var isPlaceholderName: Bool {
        UnsafeRawBufferPointer.placeholderNames.contains { name in
            name.utf8CodeUnitCount == count
                && (0..<count).allSatisfy { index in
                    let byte = self[index]
                    return (byte >= 0x41 && byte <= 0x5A ? byte | 0x20 : byte) == name.utf8Start[index]
                }
        }
    }
}
