// Streams an export of any length in bounded memory, from a temporary file that one scan fills.
//
// A sorted export stores its rows, so it shows each shard at one moment. An unsorted one stores only ids, and writes
// their rows in chunks, so that the shards can apply updates in between.
import Engine
import HTTPServer
import History
import Model
import Synchronization
import Worker

final class ExportQueue: Sendable {
    enum Order {
        case sorted(IDOrder, limit: Int)
        case unsorted(CustomerSearch)
    }

    static let chunkSize = 10_000
    let order: Order
    private let spool = Spool()
    /// The shard of each block of ids, and the rules version that selected them.
    private let origins = Mutex<[(shard: Int32, version: Digest, block: Int)]>([])

    init(_ order: Order) { self.order = order }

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

    /// Returns the header and the rows. Call it once, after the scan.
    func body(header: [UInt8], _ cockpit: Cockpit) throws(Problem) -> HTTPResponse.Body {
        do throws(DatabaseFailure) {
            if case .sorted(let ids, _) = order { try spool.sort(idsDescend: ids == .descending) }
            // Report a full disk now, while the response can still explain it.
            _ = try spool.block(0)
        } catch { throw .temporaryFile(error) }
        origins.withLock { $0.sort { $0.shard < $1.shard } }
        let progress = Mutex((block: 0, unsent: header))
        return cockpit.stream { [self] in
            try progress.withLock { progress -> HTTPResponse.Part in
                while progress.unsent.count < 1 << 16, let rows = try rows(inBlock: progress.block, cockpit.shards) {
                    progress.unsent += rows
                    progress.block += 1
                }
                return progress.unsent.isEmpty ? .end : .bytes(exchange(&progress.unsent, with: []))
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

extension Cockpit {
    /// Returns a streamed body. If `next` throws, the reason is reported and the body is aborted.
    func stream(_ next: @escaping @Sendable () throws -> HTTPResponse.Part) -> HTTPResponse.Body {
        .parts { [options] in
            do { return try next() } catch {
                let problem = (error as? DatabaseFailure).map(Problem.temporaryFile) ?? error as? Problem
                options.onAbortedExport([problem?.title, problem?.detail].compactMap(\.self).joined(separator: ": "))
                return .aborted
            }
        }
    }
}

extension Problem {
    static let incompleteExport = Problem(
        503, "the export would be incomplete", "some customers are unavailable: try again")

    static func temporaryFile(_ failure: DatabaseFailure) -> Problem {
        Problem(503, "the export cannot be stored", failure.temporaryFileText)
    }
}
