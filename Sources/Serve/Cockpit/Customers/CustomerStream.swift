// Streams all matching customers as an HTTP response, in no particular order. Customers are read in chunks, so that
// each shard can apply updates between chunks.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// A stream is used by only one thread at a time: the one that is sending the response.
final class CustomerStream: @unchecked Sendable {
    private let shards: FollowedShards
    private let criteria: CustomerQuery
    private let candidates: Candidates
    /// The fitted churn model from which the customers' scores are computed.
    private let display: DisplayFit
    private let format: RowFormat
    /// True if the client loads the current state before it starts to consume events. Such a client needs to know which
    /// open warnings are muted. A muted warning was raised by backfill, and will never get a `resolved` event.
    private let isInitialLoad: Bool
    /// The shards that have not been fully scanned. The first one is the current shard.
    private var remainingShards: [Int32]
    /// The index of the next chunk in the current shard.
    private var nextChunk = 0
    /// The customer ids in the current shard.
    private var ids: CustomerIDList?
    private var header: [UInt8]?

    /// The number of customers to scan per chunk.
    private static let chunkSize = 50_000

    init(
        _ shards: FollowedShards, _ criteria: CustomerQuery, of candidates: Candidates, _ display: DisplayFit,
        _ format: RowFormat, header: [UInt8], isInitialLoad: Bool = false
    ) {
        (self.display, self.isInitialLoad) = (display, isInitialLoad)
        (self.shards, self.criteria, self.candidates, self.format) = (shards, criteria, candidates, format)
        self.header = header.isEmpty ? nil : header
        remainingShards = shards.status.flatMap(\.shards).map(\.index).sorted()
    }

    /// The rows for one chunk of customers. One shard writes them, and they are not read until the query has returned.
    private final class Chunk: @unchecked Sendable {
        var bytes: [UInt8]?
        var isLast = false
        var ids: CustomerIDList?
    }

    func nextPart() -> HTTPResponse.Part {
        if let header {
            self.header = nil
            return .bytes(header)
        }
        while let index = remainingShards.first {
            let (chunk, chunkIndex) = (Chunk(), nextChunk)
            chunk.ids = ids
            shards.query { [self] shard in
                guard shard.index == index else { return }
                write(shard, chunkIndex: chunkIndex, to: chunk)
            }
            guard let bytes = chunk.bytes else { return .aborted }
            nextChunk = chunk.isLast ? 0 : chunkIndex + 1
            ids = chunk.isLast ? nil : chunk.ids
            if chunk.isLast { remainingShards.removeFirst() }
            if !bytes.isEmpty { return .bytes(bytes) }
        }
        return .end
    }

    /// Returns the ordinals of the candidates in one chunk, and sets `chunk.isLast`.
    private func ordinals(inChunk index: Int, _ chunk: Chunk, _ reader: CustomerReader) -> [Int] {
        let size = CustomerStream.chunkSize
        if case .listed(let listed) = candidates {
            let end = min(listed.count, (index + 1) * size)
            chunk.isLast = end == listed.count
            return (index * size..<end).compactMap { candidates.ordinal($0, reader) }
        }
        let all = chunk.ids ?? CustomerIDList(reader, chunkSize: size)
        chunk.ids = all
        chunk.isLast = index + 1 >= all.chunkCount
        // Leave out new customers who have not been assigned to a segment yet, because they are being merged.
        return all.ordinals(inChunk: index, reader).filter { !reader.awaitsFirstDecision($0) }
    }

    private func write(_ shard: ShardView, chunkIndex: Int, to chunk: Chunk) {
        guard let query = try? criteria.compiled(for: shard, display) else { return }
        let reader = CustomerReader(shard.engine, query, at: shard.asOf ?? 0)
        let writer = RowWriter(format, ScoredReader(shard, display), showsContacts: criteria.showsContacts)
        let out = ByteBuffer(capacity: 1 << 16)
        let matchesSearch = criteria.searchFilter(reader)
        for ordinal in ordinals(inChunk: chunkIndex, chunk, reader) {
            if matchesSearch?(ordinal) == false { continue }
            if let orders = criteria.orders, orders.matches(ordinal, reader) != true { continue }
            if !query.matches(reader.features(ordinal)) { continue }
            let muted = isInitialLoad ? reader.mutedWarnings(of: ordinal) : []
            let fields = { (json: JSONWriter) in
                json.array("muted_warnings") { for name in muted { json.string(nil, name) } }
            }
            writer.append(ordinal, to: out, fields: muted.isEmpty ? nil : fields)
        }
        chunk.bytes = out.array
    }
}
