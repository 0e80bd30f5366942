// Streams any number of matching customers as an HTTP response, unsorted. It reads them in chunks, so that each shard
// can apply updates in between.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// A stream is used by one thread at a time, which is the thread that sends the response.
final class CustomerStream: @unchecked Sendable {
    private let shards: FollowedShards
    private let criteria: CustomerQuery
    private let candidates: Candidates
    private let display: DisplayFit
    private let format: RowFormat
    /// Whether the client will consume the events afterwards. Such a client needs to know which warnings no event will
    /// resolve.
    private let isInitialLoad: Bool
    /// The shards that remain to be scanned, the next chunk of the first of them, and that shard's ids.
    private var remainingShards: [Int32]
    private var next = 0
    private var ids: CustomerIDList?
    private var header: [UInt8]?

    /// The number of customers that are scanned for one chunk.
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

    /// The output of one shard. It is written once, and read only after all shards have responded.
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
            let (chunk, number) = (Chunk(), next)
            chunk.ids = ids
            shards.query { [self] shard in
                guard shard.index == index else { return }
                write(shard, number: number, to: chunk)
            }
            guard let bytes = chunk.bytes else { return .aborted }
            next = chunk.isLast ? 0 : number + 1
            ids = chunk.isLast ? nil : chunk.ids
            if chunk.isLast { remainingShards.removeFirst() }
            if !bytes.isEmpty { return .bytes(bytes) }
        }
        return .end
    }

    /// Returns the ordinals of the candidates in the chunk with this number, and records in `chunk` whether it is the
    /// last one.
    private func ordinals(number: Int, of chunk: Chunk, _ reader: CustomerReader) -> [Int] {
        let size = CustomerStream.chunkSize
        if case .listed(let listed) = candidates {
            let end = min(listed.count, (number + 1) * size)
            chunk.isLast = end == listed.count
            return (number * size..<end).compactMap { candidates.ordinal($0, reader) }
        }
        let all = chunk.ids ?? CustomerIDList(reader, chunkSize: size)
        chunk.ids = all
        chunk.isLast = number + 1 >= all.chunkCount
        return all.ordinals(inChunk: number, reader).filter { !reader.awaitsFirstDecision($0) }
    }

    private func write(_ shard: ShardView, number: Int, to chunk: Chunk) {
        guard let query = try? criteria.compiled(for: shard, display) else { return }
        let reader = CustomerReader(shard.engine, query, at: shard.asOf ?? 0)
        let writer = RowWriter(format, ScoredReader(shard, display), showsContacts: criteria.showsContacts)
        let out = ByteBuffer(capacity: 1 << 16)
        let isFound = criteria.searchFilter(reader)
        for ordinal in ordinals(number: number, of: chunk, reader) {
            if isFound?(ordinal) == false { continue }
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
