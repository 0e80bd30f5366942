// Streams any number of matching customers, unsorted. It reads them in chunks, between the batches of their shards.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// A stream is used by one thread at a time, which is the thread that sends the response.
final class CustomerStream: @unchecked Sendable {
    private let shards: FollowedShards
    private let wanted: CustomerQuery
    private let candidates: Candidates
    private let format: RowFormat
    /// Whether the client will consume the events afterwards. Such a client needs to know which warnings no event will
    /// resolve.
    private let isFirstLoad: Bool
    /// The shards that remain to be scanned, and the index of the next candidate in the first of them.
    private var left: [Int32]
    private var next = 0
    private var head: [UInt8]?

    /// The number of customers that are scanned for one chunk.
    private static let stride = 50_000

    init(
        _ shards: FollowedShards, _ wanted: CustomerQuery, of candidates: Candidates, _ format: RowFormat,
        head: [UInt8], isFirstLoad: Bool = false
    ) {
        self.isFirstLoad = isFirstLoad
        (self.shards, self.wanted, self.candidates, self.format) = (shards, wanted, candidates, format)
        self.head = head.isEmpty ? nil : head
        left = shards.status.flatMap(\.shards).map(\.index).sorted()
    }

    /// The output of one shard. It is written once, and read only after all shards have responded.
    private final class Piece: @unchecked Sendable {
        var bytes: [UInt8]?
        var isLast = false
    }

    func part() -> HTTPResponse.Part {
        if let head {
            self.head = nil
            return .bytes(head)
        }
        while let index = left.first {
            let (piece, from) = (Piece(), next)
            shards.ask { [self] shard in
                guard shard.index == index else { return }
                write(shard, from: from, to: piece)
            }
            guard let bytes = piece.bytes else { return .broken }
            next = piece.isLast ? 0 : from + CustomerStream.stride
            if piece.isLast { left.removeFirst() }
            if !bytes.isEmpty { return .bytes(bytes) }
        }
        return .end
    }

    private func write(_ shard: AskedShard, from: Int, to piece: Piece) {
        guard let question = try? wanted.compiled(for: shard.engine.rules) else { return }
        let reader = CustomerReader(shard.engine, question, at: shard.instant ?? 0)
        let writer = RowWriter(format, question.rules)
        let out = ByteBuffer(capacity: 1 << 16)
        let count = candidates.count(reader)
        let end = min(count, from + CustomerStream.stride)
        for place in min(from, end)..<end {
            guard let ordinal = candidates.ordinal(place, reader) else { continue }
            if wanted.idPart != nil && !reader.withID(ordinal, wanted.matches) { continue }
            if !question.selects(reader.features(ordinal)) { continue }
            let muted = isFirstLoad ? reader.mutedWarnings(of: ordinal) : []
            let fields = { (json: JSONWriter) in
                json.array("muted_warnings") { for name in muted { json.text(nil, name) } }
            }
            reader.withCustomer(ordinal) { writer.append($0, to: out, fields: muted.isEmpty ? nil : fields) }
        }
        piece.isLast = end == count
        piece.bytes = out.array
    }
}
