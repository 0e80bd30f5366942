// Streams an export of any length in bounded memory. One scan queues the customers' ids on disk, which fixes who is
// exported and in what order. The rows are then written in chunks, so that each shard can apply updates in between.
import Engine
import HTTPServer
import History
import Synchronization
import Worker

struct ExportQueue {
    typealias Entry = (key: Int64, shard: Int32, id: [UInt8])

    static let chunkSize = 10_000
    /// Each block holds a chunk's entries back to back: the sort key, the shard, the id's length and the id.
    private let spool = Spool()
    private typealias Prefix = (key: Int64, shard: Int32, length: Int32)

    func append(_ entries: some Sequence<Entry>) {
        var block: [UInt8] = []
        for (key, shard, id) in entries {
            withUnsafeBytes(of: Prefix(key, shard, Int32(id.count))) { block += $0 }
            block += id
        }
        spool.append(block)
    }

    private func chunk(_ index: Int) throws(DatabaseFailure) -> [Entry]? {
        try spool.block(index)?.withUnsafeBytes { block in
            var (entries, end) = ([Entry](), 0)
            while end < block.count {
                let prefix = block.loadUnaligned(fromByteOffset: end, as: Prefix.self)
                let start = end + MemoryLayout<Prefix>.size
                end = start + Int(prefix.length)
                entries.append((prefix.key, prefix.shard, Array(block[start..<end])))
            }
            return entries
        }
    }

    private func sorted(_ order: IDOrder) throws(DatabaseFailure) -> ExportQueue {
        let (database, sorted) = (try Database(temporary: "entries (key, shard, id)"), ExportQueue())
        for index in 0... {
            guard let entries = try chunk(index) else { break }
            for (key, shard, id) in entries {
                try database.run(
                    "INSERT INTO entries VALUES (?, ?, ?)", .number(key), .number(Int64(shard)), .bytes(id))
            }
        }
        var entries: [Entry] = []
        try database.run("SELECT * FROM entries ORDER BY key, id \(order == .ascending ? "ASC" : "DESC")") { row in
            entries.append((row.number(0), Int32(row.number(1)), row.bytes(2)))
            if entries.count == ExportQueue.chunkSize { sorted.append(exchange(&entries, with: [])) }
        }
        sorted.append(entries)
        return sorted
    }

    /// Returns `firstLine`, the `header` and at most `limit` rows, unsorted if `order` is nil. The body is aborted if a
    /// shard becomes unavailable, or if new rules change the columns.
    func body(
        _ shards: FollowedShards, order: IDOrder?, limit: Int = .max, firstLine: [UInt8] = [], header: [UInt8],
        _ rows: @escaping @Sendable (ShardView) throws(Problem) -> ShardRows
    ) throws(Problem) -> HTTPResponse.Body {
        var queue = self
        do throws(DatabaseFailure) {
            if let order { queue = try sorted(order) }
            // Report a full disk now, while the response can still explain it.
            _ = try queue.spool.block(0)
        } catch { throw Problem(503, "the export cannot be prepared", error.temporaryFileText) }
        let progress = Mutex((chunk: 0, rows: 0, unsent: firstLine + header))
        return .parts { [queue] in
            let part = try? progress.withLock { progress -> HTTPResponse.Part in
                while progress.unsent.isEmpty {
                    guard progress.rows < limit, let entries = try queue.chunk(progress.chunk) else { return .end }
                    let texts = try ExportQueue.texts(of: entries, shards, header, rows).prefix(limit - progress.rows)
                    progress.unsent.reserveCapacity(texts.reduce(0) { $0 + $1.count })
                    for text in texts { progress.unsent += text }
                    progress.chunk += 1
                    progress.rows += texts.count
                }
                return .bytes(exchange(&progress.unsent, with: []))
            }
            return part ?? .aborted
        }
    }

    /// Returns the entries' rows in order, without the customers who have been removed or no longer match.
    private static func texts(
        of entries: [Entry], _ shards: FollowedShards, _ header: [UInt8],
        _ rows: @escaping @Sendable (ShardView) throws(Problem) -> ShardRows
    ) throws(Problem) -> [[UInt8]] {
        let indicesByShard = Dictionary(grouping: entries.indices) { entries[$0].shard }
        let (parts, _) = try shards.map { shard throws(Problem) -> [(index: Int, text: [UInt8]?)] in
            guard let indices = indicesByShard[shard.index] else { return [] }
            let (reader, rows) = (CustomerReader(shard.engine), try rows(shard))
            guard rows.header == header else { throw .rulesAreChanging }
            return indices.map { ($0, entries[$0].id.withUnsafeBytes(reader.ordinal(of:)).flatMap(rows.text)) }
        }
        let found = parts.joined().sorted { $0.index < $1.index }
        guard found.count == entries.count else { throw .incompleteExport }
        return found.compactMap { $0.text }
    }
}

extension Problem {
    static let incompleteExport = Problem(503, "the export would be incomplete", "a shard is unavailable: try again")
}
