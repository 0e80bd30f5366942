// The portrait data that one event carries, as a byte string between the decoder and the engine. It is never stored on
// disk. Each value is its kind, its field and its length in one byte each, followed by its bytes.

package struct PortraitUpdate: Sequence, IteratorProtocol {
    package enum Kind: UInt8 {
        /// An attribute with a text, or with an Int64 (see `PortraitValue.integer`).
        case text, integer
        /// An attribute that a profile clears.
        case cleared
        /// One text of a dimension. The values of one dimension follow each other.
        case dimension
        case action
        /// The campaign of a feedback event, whose field is the index of its `FeedbackKind`, and the arm if it names one.
        case campaign, arm
    }

    package struct Value {
        package var kind: Kind
        package var field: Int
        package var bytes: UnsafeRawBufferPointer

        package var integer: Int64 { bytes.loadUnaligned(as: Int64.self) }
    }

    private let bytes: UnsafeRawBufferPointer
    private var offset = 0

    package init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    @inline(__always)
    package mutating func next() -> Value? {
        guard offset < bytes.count, let kind = Kind(rawValue: bytes[offset]) else { return nil }
        let (field, start) = (Int(bytes[offset + 1]), offset + 3)
        offset = start + Int(bytes[offset + 2])
        return Value(kind: kind, field: field, bytes: UnsafeRawBufferPointer(rebasing: bytes[start..<offset]))
    }
}

extension ByteBuffer {
    /// Appends one value of a `PortraitUpdate`. It must have at most `Limits.portraitTextBytes` bytes.
    @inline(__always)
    package func appendPortraitValue(
        _ kind: PortraitUpdate.Kind, field: Int, _ bytes: UnsafeRawBufferPointer = .init(start: nil, count: 0)
    ) {
        let start = extend(3 + bytes.count)
        start.storeBytes(of: kind.rawValue, as: UInt8.self)
        start.storeBytes(of: UInt8(field), toByteOffset: 1, as: UInt8.self)
        start.storeBytes(of: UInt8(bytes.count), toByteOffset: 2, as: UInt8.self)
        if let base = bytes.baseAddress { (start + 3).copyMemory(from: base, byteCount: bytes.count) }
    }
}
