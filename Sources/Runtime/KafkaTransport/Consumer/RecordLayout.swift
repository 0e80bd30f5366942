// A fast check that a record has no headers, based on its layout in the fetch response. Most records have none, and
// asking librdkafka takes 0.2 to 0.4 µs.

/// In Kafka's record format v2, a record ends with key length, key, value length, value, header count and headers. The
/// lengths and the count are zigzag varints. Source: https://kafka.apache.org/documentation/#record
enum RecordLayout {
    /// The maximum length of a 32-bit varint.
    private static let maxVarintBytes = 5

    /// Returns true only if the record is known to have no headers.
    ///
    /// librdkafka's key and value pointers point into the fetch response, or into the decompressed batch. This layout
    /// is not guaranteed, so we rely on it only if the bytes between key and value are exactly the varint of the
    /// value's length. The byte after the value is then the header count. Older message formats have a four-byte length
    /// before the value, which never matches.
    @inline(__always)
    static func hasNoHeaders(key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?) -> Bool {
        guard let key, let value, let keyStart = key.baseAddress, let start = value.baseAddress else { return false }
        let gap = start - (keyStart + key.count)
        guard gap >= 1, gap <= maxVarintBytes else { return false }
        var zigzag = UInt64(value.count) << 1
        for offset in -gap ..< -1 {
            guard start.load(fromByteOffset: offset, as: UInt8.self) == UInt8(zigzag & 0x7F) | 0x80 else {
                return false
            }
            zigzag >>= 7
        }
        guard UInt64(start.load(fromByteOffset: -1, as: UInt8.self)) == zigzag, zigzag < 0x80 else { return false }
        return start.load(fromByteOffset: value.count, as: UInt8.self) == 0
    }
}
