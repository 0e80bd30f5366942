// The portrait (customer profile) data of one event, encoded as a byte string that the decoder passes to the engine. It
// is never stored on disk. Each value has a three-byte header with its kind, field and length, followed by the value's
// bytes. The field is the index of a name in `PortraitSchema`.

package struct PortraitUpdate: Sequence, IteratorProtocol {
    package enum Kind: UInt8 {
        /// An attribute whose value is a string, or an Int64 (see `PortraitValue.integer`).
        case text, integer
        /// An attribute that a `profile` event clears.
        case cleared
        /// One value of an order dimension, such as a category. All values of one dimension are consecutive.
        case dimension
        case action
        /// `campaign` holds the campaign name of a feedback event, and its field is the index of the `FeedbackKind`.
        /// `arm` holds the campaign's variant, if the event names one.
        case campaign, arm
        /// It has no bytes, and its field is the raw value of an `AnonymousCall`.
        case anonymousCall
        /// The first email address among the ids that the record named, which the intake may have replaced since.
        case namedAddress
    }

    /// The member in which the intake writes the `namedAddress`. No dimension can have this name.
    package static let namedAddressKey = "named-address"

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
    /// Appends one value of a `PortraitUpdate`. The value must not be longer than `Limits.portraitTextBytes`.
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
