// Finds out what has changed in a queue's position since the last commit. Triggers in the file note the changed blocks,
// because the commands of `rfmd deliver` write to it too.
import Model
import SQLite

/// Only one thread may use a tracker. It must be replaced if its changes could not be committed.
package final class PositionTracker {
    package let queue: DeliveryQueue
    private var head: [UInt8]
    /// The digest of each block that Kafka has.
    private var digests: [Int64: Digest]
    /// The queue's highest number and its `data_version` at the last call. Nil before the first.
    private var last: (number: Int64, version: Int64?)?

    private static let triggers: [(name: String, event: String)] = [
        ("message_deleted", "DELETE ON messages"),
        // A position does not tell the three kinds of waiting apart.
        ("message_changed", "UPDATE OF state ON messages WHEN max(old.state, 1) != max(new.state, 1)"),
        ("action_deleted", "DELETE ON actions"), ("action_changed", "UPDATE ON actions"),
    ]

    private static let selectHead = {
        let members = QueuePosition.headTables.map { name, columns in
            "'\(name)', json((SELECT json_group_array(json_array(\(columns.joined(separator: ", ")))) FROM \(name)))"
        }
        return "SELECT json_object('format', \(QueuePosition.format), \(members.joined(separator: ", ")))"
    }()

    /// It returns no row for an empty block. A message without a record, such as a sync's profile, is only counted.
    private static let selectBlock = """
        SELECT json_object(
            'rows', json_group_array(json_array(number, topic, partition, record, id, max(state, 1), queued_at,
                sends_event, updates_profile, min(requests, 1), expires_at)) FILTER (WHERE topic IS NOT NULL),
            'profiles', count(*) FILTER (WHERE type = ?3 AND state < 3),
            'unplaced', count(*) FILTER (WHERE type != ?3 AND topic IS NULL))
        FROM (
            SELECT number, m.topic, m.partition, m.record, id, state, queued_at, sends_event, updates_profile, requests,
                expires_at, type
            FROM messages m LEFT JOIN actions USING (number) WHERE number BETWEEN ?1 AND ?2
            UNION ALL
            SELECT number, topic, partition, record, NULL, NULL, NULL, NULL, NULL, requests, expires_at, NULL
            FROM actions a WHERE number BETWEEN ?1 AND ?2 AND NOT EXISTS (SELECT 1 FROM messages WHERE number = a.number)
        ) GROUP BY NULL
        """

    /// `queue` must be a connection that nobody else uses, and `committed` is what Kafka has of it.
    package init(_ queue: DeliveryQueue, committed: QueuePosition?) throws(DatabaseFailure) {
        (self.queue, head) = (queue, committed?.head ?? [])
        digests = (committed?.blocks ?? [:]).mapValues { Digest(of: $0) }
        try queue.writing { database, _ throws(DatabaseFailure) in
            try database.execute("CREATE TABLE IF NOT EXISTS changed_blocks (block INTEGER PRIMARY KEY)")
            for (name, event) in Self.triggers {
                try database.execute(
                    """
                    CREATE TRIGGER IF NOT EXISTS \(name) AFTER \(event)
                    BEGIN INSERT OR IGNORE INTO changed_blocks VALUES (old.number >> \(QueuePosition.blockBits)); END
                    """)
            }
        }
        if committed == nil { try queue.forgetPosition() }
        if try queue.value(of: .writer) == nil { try queue.set(.writer, to: .random(in: 1 ... .max)) }
    }

    /// Returns the head and the changed blocks, or nil if nothing has changed. A block that is gone is empty.
    package func takeChanges() throws(DatabaseFailure) -> QueuePosition? {
        let version = try queue.number("PRAGMA data_version")
        if let last, last.version == version { return nil }
        let (changes, highest) = try queue.writing { database, _ throws(DatabaseFailure) in
            let highest = try database.number("SELECT seq FROM sqlite_sequence WHERE name = 'messages'") ?? 0
            return (try readChanges(upTo: highest, in: database), highest)
        }
        last = (highest, version)
        guard let changes else { return nil }
        head = changes.head
        for (block, bytes) in changes.blocks { digests[block] = bytes.isEmpty ? nil : Digest(of: bytes) }
        return changes
    }

    /// Returns the changes that remove the whole position.
    package var removal: QueuePosition { QueuePosition(blocks: digests.mapValues { _ in [] }) }

    private func readChanges(upTo highest: Int64, in database: Database) throws(DatabaseFailure) -> QueuePosition? {
        var changes = QueuePosition()
        for block in try candidates(upTo: highest, in: database) {
            let first = block << QueuePosition.blockBits
            let bytes =
                try database.rows(
                    Self.selectBlock, .number(first), .number(first + 1 << QueuePosition.blockBits - 1),
                    .text(EventType.profile.rawValue)
                ) { $0.bytes(0) }.first
            if bytes.map({ Digest(of: $0) }) != digests[block] { changes.blocks[block] = bytes ?? [] }
        }
        try database.run("DELETE FROM changed_blocks")
        if changes.blocks.isEmpty, try readHead(database) == head { return nil }
        try database.run(
            "INSERT INTO facts VALUES (?, 1) ON CONFLICT DO UPDATE SET value = coalesce(value, 0) + 1",
            .text(DeliveryQueue.Fact.commits.rawValue))
        changes.head = try readHead(database)
        return changes
    }

    private func readHead(_ database: Database) throws(DatabaseFailure) -> [UInt8] {
        try database.rows(Self.selectHead) { $0.bytes(0) }.first ?? []
    }

    /// Returns the blocks that may have changed. New messages need no trigger, because their numbers only rise.
    private func candidates(upTo highest: Int64, in database: Database) throws(DatabaseFailure) -> Set<Int64> {
        let bits = QueuePosition.blockBits
        guard let previous = last?.number else {
            let all = "SELECT number >> \(bits) FROM messages UNION SELECT number >> \(bits) FROM actions"
            return Set(try database.rows(all) { $0.number(0) }).union(digests.keys)
        }
        let changed = Set(try database.rows("SELECT block FROM changed_blocks") { $0.number(0) })
        return highest > previous ? changed.union((previous + 1) >> bits...highest >> bits) : changed
    }
}
