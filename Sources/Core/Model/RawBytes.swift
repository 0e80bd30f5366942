// Compares byte buffers of any alignment.

extension UnsafeRawBufferPointer {
    /// Returns true if both buffers hold the same bytes. It is `public` because it runs for every record, and `package`
    /// functions are not inlined into other modules (docs/development/decisions/0003).
    @inlinable @inline(__always)
    public func hasSameBytes(as other: UnsafeRawBufferPointer) -> Bool {
        guard count == other.count else { return false }
        var at = 0
        while at + 8 <= count {
            let (one, another) = (
                loadUnaligned(fromByteOffset: at, as: UInt64.self),
                other.loadUnaligned(fromByteOffset: at, as: UInt64.self)
            )
            if one != another { return false }
            at += 8
        }
        while at < count {
            if self[at] != other[at] { return false }
            at += 1
        }
        return true
    }
}
