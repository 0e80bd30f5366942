// A transactional producer for the embedded log. Nothing reaches the file before the commit.
import SQLite
import Threads
import Worker

final class LocalTransactionSink: TransactionSink {
    private let file: LogFile
    private let name: String
    /// Each `initialize` under this name raises the stored epoch, which fences the producers that hold an earlier one.
    private var epoch: Int64?
    private var pending = PendingRecords()
    /// The tracked messages, each with its position in its run.
    private var tracked: [(run: PendingRecords.Run, position: Int64)] = []

    init(_ file: LogFile, name: String) { (self.file, self.name) = (file, name) }

    func initialize(cancelled: @escaping () -> Bool) throws(TransportFailure) {
        epoch = try file.write { database in
            try database.number(
                "INSERT INTO producers VALUES (?, 1) ON CONFLICT DO UPDATE SET epoch = epoch + 1 RETURNING epoch",
                .text(name))
        }
    }

    func produce(_ chunk: MessageChunk) {
        let headers = chunk.headers.map(RecordBatch.encode)
        // Hashing a topic's name for every message would cost more than copying the message.
        var runs = [[PendingRecords.Run?]](repeating: [], count: chunk.topics.count)
        for message in chunk.messages {
            let partition = Int(message.partition)
            while runs[message.topic].count <= partition { runs[message.topic].append(nil) }
            let run =
                runs[message.topic][partition]
                ?? pending.run(for: TopicPartition(topic: chunk.topics[message.topic], partition: message.partition))
            runs[message.topic][partition] = run
            if message.isTracked { tracked.append((run, run.count)) }
            pending.add(
                to: run, key: message.key.map { .init(rebasing: chunk.bytes[$0]) },
                value: message.value.map { .init(rebasing: chunk.bytes[$0]) }, headers: headers[message.headers],
                timestamp: message.timestamp)
        }
    }

    func commit(_ inputs: InputOffsets) throws(TransportFailure) -> CommitOutcome {
        defer { discard() }
        var oversized: [Int]?
        do throws(TransportFailure) {
            let grown = try file.write { database in
                try requireCurrentEpoch(database)
                try store(inputs, in: database)
                do { return try pending.append(to: database, at: file.clock.now()) } catch {
                    oversized = (error as? PendingRecords.Oversized)?.indexes
                    throw error
                }
            }
            file.listeners.notify(of: grown)
        } catch {
            guard let oversized else { throw error }
            return .refused(tooLarge: oversized.sorted())
        }
        return .committed(offsets: tracked.map { $0.run.base + $0.position })
    }

    private func requireCurrentEpoch(_ database: Database) throws {
        guard let epoch else { throw TransportFailure.fatal("the producer '\(name)' was not initialised") }
        if try database.number("SELECT epoch FROM producers WHERE name = ?", .text(name)) == epoch { return }
        throw TransportFailure.fenced("another producer has taken over the name '\(name)'")
    }

    private func store(_ inputs: InputOffsets, in database: Database) throws {
        if inputs.offsets.isEmpty { return }
        guard let membership = inputs.membership as? LocalMembership else {
            throw TransportFailure.fatal("offsets cannot be committed without a group")
        }
        for (partition, offset) in inputs.offsets {
            try database.run(
                "INSERT OR REPLACE INTO offsets VALUES (?, ?, ?)", .text(membership.group),
                .number(try StoredPartition(partition, in: database).id), .number(offset))
        }
    }

    /// A worker also aborts a transaction to learn whether it was fenced.
    func abort(_ inputs: InputOffsets) throws(TransportFailure) {
        discard()
        try file.read(requireCurrentEpoch)
    }

    private func discard() { (pending, tracked) = (PendingRecords(), []) }

    func waitForMarkers() {}
    func serveCallbacks() {}
    func close() { discard() }
}
