// The receiver's spool: an embedded log in which webhooks wait until Kafka has them (docs/development/formats/log.md).
import Disk
import Model
import SQLite
import Threads
import Worker

package struct Spool: Sendable {
    /// The records for one Kafka topic, oldest first.
    package struct Queue: Hashable, Sendable {
        package let topic: String
        /// True for the records that Kafka has rejected. They are set aside, so that they do not block the others.
        package let isRejected: Bool

        /// No Kafka topic has a slash in its name, so a shop's embedded log cannot be taken for a spool.
        fileprivate var partition: TopicPartition {
            TopicPartition(topic: (isRejected ? "rejected/" : "waiting/") + topic, partition: 0)
        }
    }

    package static let rejectedDays: Int64 = 7

    private let log: LocalLog
    private let file: LogFile
    package let maxBytes: Int

    /// Opens or creates the spool. No other process can do so until the lock is released.
    package static func claim(folder: String, maxBytes: Int) throws(TransportFailure) -> (Spool, FileLock) {
        let log = LocalLog(folder: folder, group: "spool", instance: "spool", restoreCommand: "rfmd receive")
        let lock = try log.claim()
        guard try log.topics().keys.allSatisfy({ $0.contains("/") }) else {
            throw .fatal("\(folder) holds a shop's embedded log: give the spool a folder of its own")
        }
        return (Spool(log: log, file: try log.open(), maxBytes: maxBytes), lock)
    }

    // MARK: Writing

    /// The size of the pages in use. Forwarded records count until the next `sweep`.
    package var bytes: Int {
        let sizes = try? file.read { database in
            try ["page_count", "freelist_count", "page_size"].map { try database.number("PRAGMA \($0)") ?? 0 }
        }
        return sizes.map { Int(($0[0] - $0[1]) * $0[2]) } ?? 0
    }

    /// Why no webhook can be stored, if none can.
    package var problem: String? { problem(limit: maxBytes) }

    private func problem(limit: Int) -> String? {
        file.problem ?? (bytes < limit ? nil : "the spool is full: bring Kafka back, or raise receive.spool.bytes")
    }

    package func makeProducer() -> any ConfirmingSink { LocalConfirmingSink(log) }

    /// Returns the partition to which the producer must send a topic's records, or throws if there is no room.
    /// Anybody may have a public key, so its requests must leave half of the room to the orders.
    package func partition(for topic: String, hasPublicKey: Bool) throws(TransportFailure) -> TopicPartition {
        if let problem = problem(limit: hasPublicKey ? maxBytes / 2 : maxBytes) { throw .fatal(problem) }
        return try create(Queue(topic: topic, isRejected: false))
    }

    private func create(_ queue: Queue) throws(TransportFailure) -> TopicPartition {
        if try file.catalog().partitions[queue.partition] == nil {
            let retention = queue.isRejected ? Self.rejectedDays * CivilTime.millisecondsPerDay : -1
            let settings = [(TopicSetting.retention, "\(retention)"), (TopicSetting.maxMessageBytes, "\(Int32.max)")]
            try log.declare([TopicSpecification(name: queue.partition.topic, partitions: 1, configuration: settings)])
        }
        return queue.partition
    }

    // MARK: Reading and deleting

    /// Returns the number of records in each queue.
    package func lengths() throws(TransportFailure) -> [Queue: Int] {
        var lengths: [Queue: Int] = [:]
        for partition in try file.catalog().partitions.values {
            let name = partition.name.topic
            let topic = String(name.drop { $0 != "/" }.dropFirst())
            lengths[Queue(topic: topic, isRejected: name.hasPrefix("rejected/"))] = Int(
                partition.next - partition.first)
        }
        return lengths
    }

    /// Returns the oldest records that fit into `bytes`, but at least one unless the queue is empty. The timestamp of
    /// each is the time of its arrival.
    package func head(of queue: Queue, bytes: Int) throws(TransportFailure) -> [CopiedRecord] {
        let partition = try file.catalog().partition(queue.partition)
        let offsets = partition.first..<partition.next
        let page = try Page(offsets, of: partition, in: file, maxBytes: bytes)
        var (records, room) = ([CopiedRecord](), bytes)
        for record in try page.records(in: offsets, of: file) {
            room -= (record.key?.count ?? 0) + (record.value?.count ?? 0)
            if room < 0 && !records.isEmpty { break }
            records.append(CopiedRecord(record, headers: page.headers(of: record)))
        }
        return withExtendedLifetime(page) { records }
    }

    /// Removes a record and all older ones.
    package func remove(through record: CopiedRecord, from queue: Queue) throws(TransportFailure) {
        try LocalAdmin(log).deleteRecords(before: [(queue.partition, record.offset + 1)])
    }

    /// Moves a queue's oldest record to its topic's rejected records, in one transaction.
    package func setAside(_ record: CopiedRecord, from queue: Queue) throws(TransportFailure) {
        let pending = PendingRecords()
        let run = pending.run(for: try create(Queue(topic: queue.topic, isRejected: true)))
        record.withBytes { key, value in
            let headers = RecordBatch.encode(record.headers)
            pending.add(to: run, key: key, value: value, headers: headers, timestamp: record.timestamp)
        }
        try file.write { database in
            _ = try pending.append(to: database, at: file.clock.now())
            try database.raiseFirstOffset(of: StoredPartition(queue.partition, in: database), to: record.offset + 1)
        }
    }

    /// Frees the space of the removed and the expired records, and wipes their bytes from the files. Wiping rewrites
    /// all other records, so with a large backlog it happens only once an hour.
    package func sweep() throws(TransportFailure) {
        let sweeper = try Sweeper(log, scrubInterval: bytes < 16 << 20 ? 0 : 3_600_000) { _ in }
        if let problem = sweeper.sweep(at: file.clock.now()).first { throw .fatal(problem) }
    }
}
