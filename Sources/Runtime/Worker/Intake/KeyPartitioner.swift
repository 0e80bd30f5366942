// The partitioners that Kafka clients use to map a key to a partition.

package enum KeyPartitioner: String, CaseIterable, Sendable {
    /// The Java client's default, and librdkafka's `partitioner=murmur2`.
    case murmur2
    /// The default in librdkafka, and therefore in most non-Java clients.
    case crc32

    package func partition(of key: UnsafeRawBufferPointer, among partitions: Int32) -> Int32 {
        switch self {
        case .murmur2: Int32(KeyPartitioner.murmur2(key) & 0x7FFF_FFFF) % partitions
        case .crc32: Int32(KeyPartitioner.crc32(key) % UInt32(partitions))
        }
    }

    /// MurmurHash2 by Austin Appleby, with Kafka's seed.
    private static func murmur2(_ key: UnsafeRawBufferPointer) -> UInt32 {
        let factor: UInt32 = 0x5BD1_E995
        var hash: UInt32 = 0x9747_B28C ^ UInt32(truncatingIfNeeded: key.count)
        var offset = 0
        while offset + 4 <= key.count {
            var word = UInt32(littleEndian: key.loadUnaligned(fromByteOffset: offset, as: UInt32.self)) &* factor
            word ^= word >> 24
            hash = (hash &* factor) ^ (word &* factor)
            offset += 4
        }
        if offset < key.count {
            for index in (offset..<key.count).reversed() { hash ^= UInt32(key[index]) << UInt32(8 * (index - offset)) }
            hash = hash &* factor
        }
        hash ^= hash >> 13
        hash = hash &* factor
        return hash ^ (hash >> 15)
    }

    /// CRC-32 as defined by ISO 3309 and used by zlib.
    private static func crc32(_ key: UnsafeRawBufferPointer) -> UInt32 {
        var crc: UInt32 = .max
        for byte in key { crc = table[Int(UInt8(truncatingIfNeeded: crc) ^ byte)] ^ (crc >> 8) }
        return ~crc
    }

    private static let table: [UInt32] = (0..<256).map { number in
        (0..<8).reduce(UInt32(number)) { crc, _ in crc & 1 == 1 ? 0xEDB8_8320 ^ (crc >> 1) : crc >> 1 }
    }
}
