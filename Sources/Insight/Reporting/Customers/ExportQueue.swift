// Streams an export of any length in bounded memory, from a temporary file that one scan fills.
//
// A sorted export stores its rows, so it shows each shard at one moment. An unsorted one stores only ids, and writes
// their rows in chunks, so that the shards can apply updates in between.
import Engine
import History
import Model
import Synchronization
import Worker

package final class ExportQueue: Sendable {
    package enum Order {
        case sorted(IDOrder, limit: Int)
        case unsorted(CustomerSearch)
    }

    package static let chunkSize = 10_000
    let order: Order
    private let spool = ExportFile()
    /// The shard of each block of ids, and the rules version that selected them.
    private let origins = Mutex<[(shard: Int32, version: Digest, block: Int)]>([])

    package init(_ order: Order) { self.order = order }

    func append(_ entries: [ShardRanking.Entry], of shard: ShardView, _ rows: ShardRows) {
        let reader = CustomerReader(shard.engine)
        if case .unsorted = order {
            let ids = CustomerIDList.pack(entries.map { Int($0.ordinal) }, reader)
            let (index, digest) = (shard.index, shard.digest)
            return origins.withLock { if spool.append(ids) { $0.append((index, digest, $0.count)) } }
        }
        for entry in entries {
            guard let text = rows.text(of: Int(entry.ordinal)) else { continue }
            guard spool.append(text, key: entry.key, id: reader.id(of: Int(entry.ordinal))) else { return }
        }
    }

    /// Returns a function that gives the header and the rows in parts, and then nil. Call it once, after the scan.
    package func parts(header: [UInt8], _ shards: FollowedShards) throws(Problem) -> @Sendable () throws -> [UInt8]? {
        do throws(DatabaseFailure) {
            if case .sorted(let ids, _) = order { try spool.sort(idsDescend: ids == .descending) }
            // Report a full disk now, while the response can still explain it.
            _ = try spool.block(0)
        } catch { throw .temporaryFile(error) }
        origins.withLock { $0.sort { $0.shard < $1.shard } }
        let progress = Mutex((block: 0, unsent: header))
        return { [self] in
            try progress.withLock { progress in
                while progress.unsent.count < 1 << 16, let rows = try rows(inBlock: progress.block, shards) {
                    progress.unsent += rows
                    progress.block += 1
                }
                return progress.unsent.isEmpty ? nil : exchange(&progress.unsent, with: [])
            }
        }
    }

    private func rows(inBlock index: Int, _ shards: FollowedShards) throws -> [UInt8]? {
        if case .sorted(_, let limit) = order, index >= limit { return nil }
        guard case .unsorted(let search) = order else { return try spool.block(index) }
        let origin = origins.withLock { $0.dropFirst(index).first }
        guard let origin, let block = try spool.block(origin.block) else { return nil }
        let (parts, _) = try shards.map { shard throws(Problem) -> [UInt8]? in
            guard shard.index == origin.shard else { return nil }
            // An initial load has no filter or columns that new rules could change.
            guard search.isInitialLoad || shard.digest == origin.version else { throw .rulesAreChanging }
            let (rows, out) = (try search.rows(of: shard), ByteBuffer(capacity: 1 << 16))
            for ordinal in CustomerIDList.ordinals(in: block, CustomerReader(shard.engine)) {
                rows.append(ordinal, out)
            }
            return out.array
        }
        guard let rows = parts.compactMap(\.self).first else { throw Problem.incompleteExport }
        return rows
    }
}

extension Problem {
    package static let incompleteExport = Problem(
        503, "the export would be incomplete", "some customers are unavailable: try again")

    package static func temporaryFile(_ failure: DatabaseFailure) -> Problem {
        Problem(503, "the export cannot be stored", failure.temporaryFileText)
    }
}
