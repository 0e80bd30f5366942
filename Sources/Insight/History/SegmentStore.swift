// Stores the saved segments: named rules that select customers. The file is created when the first one is saved.
import Glibc
import Synchronization

package struct SavedSegment: Sendable, Equatable {
    package var name: String
    package var rule: String
    /// The user who saved it, or nil for a local user.
    package var author: String?
    package var time: Int64

    package init(name: String, rule: String, author: String?, time: Int64) {
        (self.name, self.rule, self.author, self.time) = (name, rule, author, time)
    }
}

package final class SegmentStore: Sendable {
    /// Each save gets an id that is never used again, so an id proves which version a user has seen.
    package typealias Segments = [Int64: SavedSegment]
    package enum Conflict: Error, Equatable { case stale, nameTaken, full }

    package static let capacity = 1_000
    private static let schema = """
        CREATE TABLE segments (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, rule TEXT, author TEXT, at INTEGER)
        """
    private let path: String
    private let database = Mutex<Database?>(nil)

    package init(_ path: String) { self.path = path }

    package func all() throws(DatabaseFailure) -> Segments {
        if !path.hasPrefix(Database.inMemory), access(path, F_OK) != 0, errno == ENOENT { return [:] }
        return try withSegments { segments, _ in segments }
    }

    /// Removes the segment `id` and adds `new`, in one transaction. Returns the removed segment.
    package func replace(_ id: Int64?, with new: SavedSegment?) throws(DatabaseFailure) -> Result<
        SavedSegment?, Conflict
    > {
        try withSegments { segments, database throws(DatabaseFailure) in
            let (old, others) = (id.flatMap { segments[$0] }, segments.filter { $0.key != id }.values)
            if id != nil && old == nil { return .failure(.stale) }
            if others.contains(where: { $0.name == new?.name }) { return .failure(.nameTaken) }
            if others.count >= SegmentStore.capacity { return .failure(.full) }
            try database.transaction { () throws(DatabaseFailure) in
                if let id { try database.run("DELETE FROM segments WHERE id = ?", .number(id)) }
                guard let new else { return }
                try database.run(
                    "INSERT INTO segments VALUES (NULL, ?, ?, ?, ?)", .text(new.name), .text(new.rule),
                    new.author.map { .text($0) } ?? .none, .number(new.time))
            }
            return .success(old)
        }
    }

    private func withSegments<Value: Sendable>(_ body: (Segments, Database) throws(DatabaseFailure) -> Value)
        throws(DatabaseFailure) -> Value
    {
        try database.withLock { kept throws(DatabaseFailure) in
            // A file is opened each time, so that a damaged one can be moved away without a restart.
            let database = if let kept { kept } else { try Database(store: path) }
            if path.hasPrefix(Database.inMemory) { kept = database }
            try database.execute("PRAGMA synchronous = EXTRA")
            try database.prepareSchema(SegmentStore.schema, version: 1, purpose: "segments")
            var segments = Segments()
            try database.run("SELECT id, name, rule, author, at FROM segments") {
                segments[$0.number(0)] = SavedSegment(
                    name: $0.text(1), rule: $0.text(2), author: $0.nonEmptyText(3), time: $0.number(4))
            }
            return try body(segments, database)
        }
    }
}
