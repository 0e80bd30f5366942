// Reads from `rfm.versions` what the profiles topic does not say: whether it is filled, and whether refusals may be lost.
import Worker

package final class DaemonMarkers {
    private let reader: any LogReader
    private let partition: TopicPartition
    private let (prefix, restoreKey): (String, [UInt8])
    private var next: Int64 = 0
    private var shards: [String: ProfileMarker] = [:]
    private(set) var pause: ActionPause

    package init(_ reader: any LogReader, topic: String, group: String) {
        (self.reader, partition, pause) = (reader, TopicPartition(topic: topic, partition: 0), .init(group: group))
        prefix = ProfileMarker.keyPrefix(group: group)
        restoreKey = RestoreMarker.record(group: group, isSet: true).key
    }

    deinit { reader.close() }

    subscript(shard: Int) -> ProfileMarker? { shards[prefix + String(shard)] }

    /// Reads the new records. Returns true if a shard's marker is among them.
    @discardableResult
    func refresh() throws -> Bool {
        // Unlike `range`, this reports a missing topic at once.
        if next == 0 { _ = try reader.openTransactions(in: [partition]) }
        let end = try reader.range(of: partition).end
        if end < next { throw TableFeed.replaced }
        if end == next { return false }
        var hasChanged = false
        func add(_ record: RawRecord) {
            pause.add(record)
            guard let key = record.key else { return }
            // A restore or recount may move customers into a shard whose marker says that it has none.
            if key.elementsEqual(restoreKey) { shards = [:] }
            guard key.starts(with: prefix.utf8) else { return }
            (shards[String(decoding: key, as: UTF8.self)], hasChanged) = (record.value.flatMap { .init($0) }, true)
        }
        try reader.read(partition, from: next, end: end, progress: {}, body: add)
        next = end
        return hasChanged
    }
}
