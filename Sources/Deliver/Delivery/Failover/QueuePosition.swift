// What another sender needs to continue a queue's work (docs/development/formats/deliveries.md). A position says where
// each unsettled message is in its topic, but holds nothing of its contents, and no customer's id.
import Intake
import SQLite

package struct QueuePosition: Equatable, Sendable {
    /// The queue's small tables, such as its offsets and its counts, as JSON.
    package var head: [UInt8]
    /// The messages and actions by their numbers, in blocks, so that a commit writes only the blocks that have changed.
    package var blocks: [Int64: [UInt8]]

    package init(head: [UInt8] = [], blocks: [Int64: [UInt8]] = [:]) { (self.head, self.blocks) = (head, blocks) }

    static let format = 1
    /// A block has the numbers that are equal after a shift by this many bits.
    static let blockBits: Int64 = 8

    /// The tables of the head, with their columns.
    static let headTables: [(name: String, columns: [String])] =
        ["offsets", "synced_offsets", "restored_offsets"].map { ($0, ["topic", "partition", "next"]) } + [
            ("counts", QueueCounts.all.map(\.name)), ("facts", ["name", "value"]),
            ("owner", ["kind", "removed_at", "successor"]), ("routes", ["playbook", "arm"]),
            ("delivered", ["playbook", "phase", "arm", "count", "skipped_again", "skipped_cap"]),
            ("sqlite_sequence", ["name", "seq"]),
        ]

    /// False if a later release or another program has written the position.
    package var isReadable: Bool { Document.reading(head) { $0.member("format")?.integer } == Self.format }

    func value(of fact: DeliveryQueue.Fact) -> Int64? {
        Document.reading(head) { root in
            let row = root.table("facts").first { $0.first?.text == fact.rawValue }
            return row?.last.flatMap { Int64($0.asText) }
        } ?? nil
    }
}

extension Node {
    /// Returns the cells of a member that is a list of rows.
    func table(_ name: StaticString) -> [[Node]] { member(name)?.children.map { Array($0.children) } ?? [] }
}

extension DeliveryQueue {
    /// The SQL that migrates a queue file from format 4 to format 5. `record` is the offset of the message's record.
    static let originSchema = ["messages", "actions"].map { table in
        ["topic TEXT", "partition INTEGER", "record INTEGER"].map { "ALTER TABLE \(table) ADD COLUMN \($0);" }.joined()
    }.joined()

    /// Returns whether this file knows all that has been committed, and so may continue as it is. That is false if
    /// another sender has worked since, or if the file is an old copy.
    package func isCurrent(with position: QueuePosition?) throws(DatabaseFailure) -> Bool {
        let commits = try value(of: .commits) ?? 0
        // A first commit may have failed. After more of them, the position has been lost.
        guard let position else { return commits <= 1 }
        let writer = try value(of: .writer)
        return writer == position.value(of: .writer) && commits >= position.value(of: .commits) ?? 0
    }

    /// Whether the file has messages that no position has ever named.
    package func hasUncommittedMessages() throws(DatabaseFailure) -> Bool {
        try value(of: .writer) == nil ? counts().stored > 0 : false
    }

    /// Forgets where the messages are in these topics, which a restore has replaced. The destination's marker may have
    /// gone too, so the feed writes it again.
    package func forgetRecords(in topics: Set<String>) throws(DatabaseFailure) {
        try set(.markedAt, to: nil)
        for topic in topics {
            try run("UPDATE messages SET topic = NULL WHERE topic = ?", .text(topic))
            try run("UPDATE actions SET topic = NULL WHERE topic = ?", .text(topic))
        }
    }

    /// Makes the file count as one that has never had a position.
    package func forgetPosition() throws(DatabaseFailure) {
        for fact in [Fact.writer, .commits] { try set(fact, to: nil) }
    }
}
