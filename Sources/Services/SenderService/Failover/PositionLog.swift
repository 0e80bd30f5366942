// Reads and writes the records of `rfm.deliveries` (docs/development/formats/deliveries.md): each queue's position, and
// the claim of the active sender.
import Delivery
import Settings
import Worker

struct PositionLog {
    let partition: TopicPartition
    private let group: String
    private(set) var positions: [String: QueuePosition] = [:]
    /// The name with which the latest active sender has joined the senders' group.
    private(set) var claimant: String?
    private(set) var end: Int64 = 0

    init(topic: String, group: String) { (partition, self.group) = (TopicPartition(topic: topic, partition: 0), group) }

    /// Returns the result of reading the whole topic. Starting afresh misses no tombstone that Kafka has since deleted.
    func reading(_ reader: any LogReader, progress: () throws(TransportFailure) -> Void) throws(TransportFailure)
        -> Self
    {
        var log = PositionLog(topic: partition.topic, group: group)
        let range = try reader.range(of: partition)
        log.end = range.end
        if range.first < range.end {
            try reader.read(partition, from: range.first, end: range.end, progress: progress, body: { log.add($0) })
        }
        log.positions = log.positions.filter { !$0.value.head.isEmpty }
        return log
    }

    private mutating func add(_ record: RawRecord) {
        let words = String(decoding: record.key.map(Array.init) ?? [], as: UTF8.self)
            .split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false).map(String.init)
        guard words.count == 3, words[2] == group else { return }
        let (name, value) = (words[1], record.value.map(Array.init))
        if words[0] == "claim" { claimant = value.map { String(decoding: $0, as: UTF8.self) } }
        // The name becomes that of a file.
        guard DestinationSettings.isValid(name: name) else { return }
        if words[0] == "head" { positions[name, default: QueuePosition()].head = value ?? [] }
        if let block = Int64(words[0]) { positions[name, default: QueuePosition()].blocks[block] = value }
    }

    func claim(by member: String) -> (TopicPartition, CopiedRecord) { record("claim", of: "", Array(member.utf8)) }

    func records(of changes: QueuePosition, for name: String) -> [(TopicPartition, CopiedRecord)] {
        [record("head", of: name, changes.head)] + changes.blocks.map { record(String($0), of: name, $1) }
    }

    /// An empty value becomes a tombstone.
    private func record(_ part: String, of name: String, _ value: [UInt8]) -> (TopicPartition, CopiedRecord) {
        (partition, CopiedRecord(key: Array("\(part):\(name):\(group)".utf8), value: value.isEmpty ? nil : value))
    }
}
