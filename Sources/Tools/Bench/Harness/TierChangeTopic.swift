// A single-partition, in-memory topic for the delivery benchmark. It holds tier change events of about 1 kB each.
import Feed
import Model
import Worker

/// This class is `Sendable` because the records never change after initialisation.
final class TierChangeTopic: @unchecked Sendable {
    static let name = "rfm.tier"

    private let buffer = ByteBuffer()
    /// The byte offset of each record, followed by the end of the last record.
    private var bounds = [0]

    init(count: Int, customers: Int) {
        var random = SplitMix64(seed: 1)
        for number in 0..<count {
            buffer.append(
                text: TierChangeTopic.event(number, customer: "customer-\(random.next() % UInt64(customers))"))
            bounds.append(buffer.count)
        }
    }

    var count: Int { bounds.count - 1 }

    subscript(offset: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: buffer.bytes[bounds[offset]..<bounds[offset + 1]])
    }

    var ports: FeedPorts {
        FeedPorts(
            source: { _ in Source(self) },
            ranges: { _ in
                [TopicPartition(topic: TierChangeTopic.name, partition: 0): (first: Int64(0), end: Int64(self.count))]
            })
    }

    private static func event(_ number: Int, customer: String) -> String {
        let time = "2026-02-04T00:00:00.000Z"
        return """
            {"specversion":"1.0","id":"5f0c7d1e9ab34c628d10f2a7be4496d3-0-\(number / 1_000)-\(number % 1_000)",\
            "source":"/rfmd/Xk2bPq7TQ5eLw1/rfmd","type":"rfm.tier.changed.v1","subject":"\(customer)","time":"\(time)",\
            "datacontenttype":"application/json","partitionkey":"\(customer)","data":{"customer_id":"\(customer)",\
            "from":"potential","to":"ordinary","from_rule":"recency < 30 || (orders_total == 0 && idle < 30d)",\
            "values":{"recency":30,"orders":{"90d":3},"spend":{"90d":"350.00"}},"cause":{"kind":"deadline","due":"\(time)"},\
            "rule":{"ladder":"tier","rung":"ordinary","expression":null},"distance":{"next":{"rung":"lost",\
            "expression":"recency >= 90 || (orders_total == 0 && idle >= 90d)","conditions":[\
            {"condition":"recency >= 90","value":30,"threshold":90,"unit":"number","holds":false},\
            {"condition":"orders_total == 0","value":3,"threshold":0,"unit":"number","holds":false},\
            {"condition":"idle >= 90d","value":2556000000,"threshold":7776000000,"unit":"duration","holds":false}]}},\
            "decided_at":"\(time)"}}
            """
    }

    /// A consumer without a group. All records are available immediately.
    private final class Source: RecordSource {
        private let topic: TierChangeTopic
        private var next = 0

        init(_ topic: TierChangeTopic) { self.topic = topic }

        func assign(_ offsets: [TopicPartition: Int64]) { next = Int(offsets.values.first ?? 0) }

        func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) -> Int64? {
            let end = min(next + limit, topic.count)
            for offset in next..<end {
                records.append(
                    RawRecord(offset: Int64(offset), timestamp: nil, key: nil, value: topic[offset], message: nil))
            }
            next = end
            return end == topic.count ? Int64(end) : nil
        }

        func wait(timeout: Int32) { Machine.pause(milliseconds: UInt32(timeout)) }
        var wake: @Sendable () -> Void { {} }
        func poll(timeout: Int32) -> GroupEvent? { nil }
        func unassign() {}
        func close() {}
        func release(_ records: ArraySlice<RawRecord>) {}
        func headers(of record: RawRecord) -> [RecordHeader] { [] }
        func endOffset(of partition: TopicPartition) -> EndOffsetSample? { nil }
        func committedOffsets(_ partitions: [TopicPartition]) -> [TopicPartition: Int64] { [:] }
    }
}
