// Topics of one partition in memory, which the intake writes in transactions and reads when it starts.
import Worker

final class MemoryTopics: TransactionSink, LogReader {
    private var topics: [String: [CopiedRecord]] = [:]
    private var transaction: [(topic: String, record: CopiedRecord)] = []
    /// The timestamp of a record that has none, in ms.
    var now: Int64 = 0
    /// If true, a commit stores nothing.
    var losesCommits = false

    subscript(topic: String) -> [CopiedRecord] {
        get { topics[topic] ?? [] }
        set { topics[topic] = newValue }
    }

    /// Returns the latest record of each key, unless that is a tombstone.
    func compacted(_ topic: String) -> [CopiedRecord] {
        var seen: Set<[UInt8]?> = []
        return self[topic].reversed().filter { seen.insert($0.key).inserted && $0.value != nil }.reversed()
    }

    func produce(_ chunk: MessageChunk) {
        for message in chunk.messages {
            var record = CopiedRecord(
                key: message.key.map { Array(chunk.bytes[$0]) }, value: message.value.map { Array(chunk.bytes[$0]) },
                headers: chunk.headers[message.headers])
            record.timestamp = message.timestamp ?? now
            transaction.append((chunk.topics[message.topic], record))
        }
    }

    func commit(_ inputs: InputOffsets) -> CommitOutcome {
        for (topic, record) in transaction where !losesCommits { topics[topic, default: []].append(record) }
        transaction = []
        return .committed(offsets: [])
    }

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (0, Int64(self[partition.topic].count)) }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for record in self[partition.topic][Int(from)..<Int(end)] { try record.withRaw(body).get() }
    }

    func initialize(cancelled: @escaping () -> Bool) {}
    func abort(_ inputs: InputOffsets) { transaction = [] }
    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func waitForMarkers() {}
    func serveCallbacks() {}
    func close() {}
}

extension CopiedRecord {
    @discardableResult
    func withRaw<Failure: Error>(_ body: (RawRecord) throws(Failure) -> Void) -> Result<Void, Failure> {
        withBytes { key, value in
            Result { () throws(Failure) in
                try body(RawRecord(offset: offset, timestamp: timestamp, key: key, value: value, message: nil))
            }
        }
    }
}
