// Checks that a record is treated as having no headers only when its bytes exactly match Kafka's record format.
import Testing

@testable import KafkaTransport

@Suite struct RecordLayoutTests {
    /// The bytes of a record in format v2, from the key onwards, together with the byte ranges of the key and the
    /// value.
    private struct EncodedRecord {
        var bytes: [UInt8]
        var key: Range<Int>
        var value: Range<Int>

        init(key: [UInt8], value: [UInt8], headers: [UInt8]) {
            bytes = key + EncodedRecord.varint(value.count) + value + headers + [0]
            self.key = 0..<key.count
            let start = bytes.count - 1 - headers.count - value.count
            self.value = start..<start + value.count
        }

        static func varint(_ count: Int) -> [UInt8] {
            var (zigzag, bytes) = (UInt64(count) << 1, [UInt8]())
            while zigzag > 0x7F {
                bytes.append(UInt8(zigzag & 0x7F) | 0x80)
                zigzag >>= 7
            }
            return bytes + [UInt8(zigzag)]
        }

        var hasNoHeaders: Bool {
            bytes.withUnsafeBytes { bytes in
                RecordLayout.hasNoHeaders(
                    key: UnsafeRawBufferPointer(rebasing: bytes[key]),
                    value: UnsafeRawBufferPointer(rebasing: bytes[value]))
            }
        }
    }

    private static let lengths = [0, 1, 63, 64, 200, 8_191, 8_192, 1_048_575, 1_048_576]

    @Test(arguments: lengths) func recordWithoutHeadersIsRecognised(length: Int) {
        let value = [UInt8](repeating: 0x7B, count: length)
        #expect(EncodedRecord(key: [0x63], value: value, headers: [0]).hasNoHeaders)
        #expect(EncodedRecord(key: [], value: value, headers: [0]).hasNoHeaders)
    }

    @Test(arguments: lengths) func recordWithHeadersIsNotHeaderless(length: Int) {
        let value = [UInt8](repeating: 0x7B, count: length)
        // The first record has one header. The second has a two-byte header count whose low seven bits are all 0.
        #expect(!EncodedRecord(key: [0x63], value: value, headers: [2, 2, 0x61, 1]).hasNoHeaders)
        #expect(!EncodedRecord(key: [0x63], value: value, headers: [0x80, 1]).hasNoHeaders)
    }

    /// Before format v2, the length was four big-endian bytes, and the value was followed directly by the next record.
    @Test(arguments: [0, 1, 64, 200, 8_192, 1_048_576]) func olderRecordFormatIsNotHeaderless(length: Int) {
        var record = EncodedRecord(key: [0x63], value: [UInt8](repeating: 0x7B, count: length), headers: [0])
        let old = (0..<4).map { UInt8(truncatingIfNeeded: length >> (24 - 8 * $0)) }
        record.bytes.replaceSubrange(1..<record.value.lowerBound, with: old)
        record.value = 5..<5 + length
        #expect(!record.hasNoHeaders)
    }

    /// The bytes between the key and the value must encode exactly the value's length.
    @Test func wrongValueLengthIsNotHeaderless() {
        let value = [UInt8](repeating: 0x7B, count: 200)
        let valid = EncodedRecord(key: [0x63], value: value, headers: [0])
        for index in 1..<valid.value.lowerBound {
            for bit in 0..<8 {
                var corrupted = valid
                corrupted.bytes[index] ^= 1 << UInt8(bit)
                #expect(!corrupted.hasNoHeaders)
            }
        }
    }

    @Test func missingOrSwappedKeyAndValueAreNotHeaderless() {
        let bytes: [UInt8] = [0x63, 2, 0x7B, 0]
        bytes.withUnsafeBytes { bytes in
            let (key, value) = (
                UnsafeRawBufferPointer(rebasing: bytes[0..<1]), UnsafeRawBufferPointer(rebasing: bytes[2..<3])
            )
            #expect(RecordLayout.hasNoHeaders(key: key, value: value))
            #expect(!RecordLayout.hasNoHeaders(key: nil, value: value))
            #expect(!RecordLayout.hasNoHeaders(key: key, value: nil))
            #expect(!RecordLayout.hasNoHeaders(key: value, value: key))
        }
    }
}
