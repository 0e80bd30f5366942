// Makes a queue what its committed position says, by reading each unsettled message from its topic again. The messages
// keep their numbers, and so their order. If this is interrupted, the queue is not current, and is filled again.
import Intake
import Model
import SQLite
import Worker

package struct QueueTakeover {
    /// A message, or an action whose message is settled, as a block has it.
    private struct Row {
        var number: Int64
        var partition: TopicPartition
        var offset: Int64
        var message: (id: String, state: MessageState, queuedAt: Int64, sendsEvent: Bool, updatesProfile: Bool)?
        var action: (requests: Int64, expiresAt: Int64)?
    }

    private let queue: DeliveryQueue
    private let position: QueuePosition
    private let document = Document()
    private var rows: [Row] = []
    /// The profiles that a sync had yet to deliver.
    private var profiles = 0
    /// The messages whose records are unknown, or are no longer in their topics.
    private var lost = 0

    private static let rowsPerTransaction = 2_000
    /// Beginning another read takes less time than passing over this many records.
    private static let maxGap: Int64 = 50_000

    package init(_ queue: DeliveryQueue, from position: QueuePosition) {
        (self.queue, self.position) = (queue, position)
        for block in position.blocks.values {
            Document.reading(block) { root in
                rows += root.table("rows").compactMap(Self.row)
                profiles += root.member("profiles")?.integer ?? 0
                lost += root.member("unplaced")?.integer ?? 0
            }
        }
    }

    private static func row(_ cells: [Node]) -> Row? {
        let numbers = cells.map { $0.isNumber ? Int64($0.asText) : nil }
        guard cells.count >= 11, let number = numbers[0], let topic = cells[1].text, let index = numbers[2],
            let offset = numbers[3], (0 ..< .max).contains(offset)
        else { return nil }
        var row = Row(
            number: number, partition: TopicPartition(topic: topic, partition: Int32(clamping: index)), offset: offset)
        if let id = cells[4].text, let state = numbers[5].flatMap(MessageState.init) {
            row.message = (id, state == .blocked ? .new : state, numbers[6] ?? 0, numbers[7] == 1, numbers[8] == 1)
        }
        row.action = numbers[10].map { (numbers[9] ?? 0, $0) }
        return row
    }

    /// Returns the number of messages that are lost. `counts` has the partition count of each topic.
    package mutating func run(
        _ reader: any TopicReader, counts: [String: Int32], now: Int64, progress: () throws(TransportFailure) -> Void
    ) throws -> Int {
        // The shared inboxes stay, because what this file knows of them is still true.
        try queue.writing { database, _ throws(DatabaseFailure) in
            try database.execute("DELETE FROM messages; DELETE FROM actions; DELETE FROM sent_actions")
            try database.run("REPLACE INTO facts VALUES (?, 0)", .text(DeliveryQueue.Fact.writer.rawValue))
        }
        lost += rows.count { $0.message != nil }
        for (partition, own) in Dictionary(grouping: rows, by: \.partition)
        where counts.partitions(of: partition.topic).contains(partition) {
            var rest = own.sorted { $0.offset < $1.offset }[...]
            let (first, end) = try reader.range(of: partition)
            rest = rest.filter { $0.offset >= first && $0.offset < end }[...]
            while !rest.isEmpty {
                let near = zip(rest, rest.dropFirst()).prefix(Self.rowsPerTransaction - 1)
                    .prefix { $1.offset - $0.offset <= Self.maxGap }
                lost -= try insert(rest.prefix(near.count + 1), reader, progress)
                rest = rest.dropFirst(near.count + 1)
            }
        }
        try finish(now: now)
        return lost
    }

    /// Reads the records of rows that are near each other in one partition. Returns the number of messages that it found.
    private func insert(
        _ run: ArraySlice<Row>, _ reader: any TopicReader, _ progress: () throws(TransportFailure) -> Void
    )
        throws -> Int
    {
        guard let first = run.first, let last = run.last else { return 0 }
        let wanted = Dictionary(grouping: run, by: \.offset)
        var found: [(row: Row, entry: DeliveryQueue.Entry)] = []
        try reader.readSkippingDeleted(
            first.partition, from: first.offset, end: last.offset + 1, progress: progress,
            body: { record in
                guard let rows = wanted[record.offset],
                    let (event, body) = OutputEvent.read(record, headers: reader.headers, document)
                else { return }
                var entry = DeliveryQueue.Entry(
                    event, body: event.action?.isErased == true ? OutputEvent.withoutFigures(body) : body)
                entry.origin = (first.partition, record.offset)
                // A topic that has been replaced has another event at this offset.
                found += rows.filter { $0.message?.id ?? event.id == event.id }.map { ($0, entry) }
            })
        return try queue.writing { database, _ throws(DatabaseFailure) in
            // A settled action has no id to check, so it must not take the trial of a message.
            _ = found.partition { $0.row.message == nil }
            for (row, entry) in found { try Self.insert(row, entry, into: database) }
            return found.count { $0.row.message != nil }
        }
    }

    private static func insert(_ row: Row, _ entry: DeliveryQueue.Entry, into database: Database)
        throws(DatabaseFailure)
    {
        var entry = entry
        if let (_, state, queuedAt, sendsEvent, updatesProfile) = row.message {
            (entry.message.sendsEvent, entry.message.updatesProfile) = (sendsEvent, updatesProfile)
            let reason = state == .new ? nil : "another sender had set it aside, and has kept the reason"
            try database.insert(entry, number: row.number, state: state, queuedAt: queuedAt, reason: reason)
        }
        guard let (requests, expiresAt) = row.action else { return }
        try database.insert(actionOf: entry, number: row.number, expiresAt: expiresAt, requests: requests)
    }

    /// Takes over the head, and with it a new identity. Until that is committed, the file is not current.
    private func finish(now: Int64) throws(DatabaseFailure) {
        try queue.writing { database, counts throws(DatabaseFailure) in
            for (name, columns) in QueuePosition.headTables {
                let cells = columns.indices.map { "json_extract(value, '$[\($0)]')" }.joined(separator: ", ")
                try database.run("DELETE FROM \(name)")
                try database.run(
                    "INSERT INTO \(name) (\(columns.joined(separator: ", "))) SELECT \(cells) FROM json_each(?, '$.\(name)')",
                    .text(String(decoding: position.head, as: UTF8.self)))
            }
            try database.run(
                "REPLACE INTO facts VALUES (?, ?)", .text(DeliveryQueue.Fact.writer.rawValue),
                .number(.random(in: 1 ... .max)))
            counts = try database.counts()
            counts.discarded += counts.stored
            (counts.waiting, counts.sending, counts.refused, counts.inDoubt) = (0, 0, 0, 0)
            try database.run("SELECT state, count(*) FROM messages GROUP BY state") { row in
                counts[MessageState(rawValue: row.number(0)) ?? .refused] += row.number(1)
            }
            counts.discarded -= counts.stored
            counts.lost += Int64(lost)
        }
        if lost > 0 { try queue.set(.lostAt, to: now) }
        if try queue.value(of: .syncingSince) != nil || profiles > 0 { try queue.set(.syncLostAt, to: now) }
        // The last requests to a receiver that drops repeats may not have been committed.
        if try queue.owner().kind?.traits.deduplicatesEvents == true {
            try queue.noteRestore(deduplicates: true, now: now)
        }
    }
}
