// Tests that the intake assigns customer keys to the same partitions as Kafka's own clients do. The intake is the stage
// that repartitions records by customer id.
import CRDKafka
import TestSupport
import Testing
import Worker

@Suite struct KeyPartitionerTests {
    @Test func partitionersMatchThoseOfLibrdkafka() {
        var random = RandomSource(seed: 7)
        for length in 0..<300 {
            let key = (0..<length % 67).map { _ in UInt8.random(in: 0...255, using: &random) }
            let partitions = Int32.random(in: 1...40, using: &random)
            key.withUnsafeBytes { bytes in
                #expect(
                    KeyPartitioner.murmur2.partition(of: bytes, among: partitions)
                        == rd_kafka_msg_partitioner_murmur2(nil, bytes.baseAddress, bytes.count, partitions, nil, nil))
                #expect(
                    KeyPartitioner.crc32.partition(of: bytes, among: partitions)
                        == rd_kafka_msg_partitioner_consistent(
                            nil, bytes.baseAddress, bytes.count, partitions, nil, nil))
            }
        }
    }
}
