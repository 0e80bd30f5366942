// Ids that name nobody: what programs write where they do not know the customer.

extension UnsafeRawBufferPointer {
    /// In small letters; they are compared without regard to case.
    private static let names: [StaticString] = [
        "undefined", "null", "none", "nil", "nan", "unknown", "anonymous", "guest", "n/a", "(null)", "<nil>", "-1",
        "[object object]", "(not set)",
    ]

    /// True for nothing, for one of those names and for zeros alone, as of an empty UUID.
    @inline(__always)
    package var isNobody: Bool {
        guard let first else { return true }
        switch first | 0x20 {
        // Of `0`, `-`, `(`, `<`, `[`, and the letters that names begin with.
        case 0x30, 0x2D, 0x28, 0x3C, 0x7B, 0x61, 0x67, 0x6E, 0x75: return isZeros || isNamedNobody
        default: return false
        }
    }

    private var isZeros: Bool { allSatisfy { $0 == 0x30 || $0 == 0x2D } }

    @inline(never)
    private var isNamedNobody: Bool {
        UnsafeRawBufferPointer.names.contains { name in
            name.utf8CodeUnitCount == count
                && (0..<count).allSatisfy { place in
                    let byte = self[place]
                    return (byte >= 0x41 && byte <= 0x5A ? byte | 0x20 : byte) == name.utf8Start[place]
                }
        }
    }
}
