// Streams the recipients of a one-off campaign as CSV. It skips anyone who has opted out since the campaign was
// created, and lists each person only once, even if their ids are merged in the meantime.
import Engine
import HTTPServer
import History
import Model
import Rules
import Synchronization
import Worker

/// A stream is used by only one thread at a time: the one that is sending the response.
final class RecipientStream: @unchecked Sendable {
    private let name: String
    private let store: CampaignStore
    private let shards: FollowedShards
    private let display: DisplayFit
    private let format: RowFormat
    /// The ids that have not been sent yet. They are all read up front, because a merge reorders them in the store.
    private var remaining: ArraySlice<[UInt8]>?
    private let sent = Mutex(Set<[UInt8]>())
    private var hasSentHeader = false

    private static let chunkSize = 20_000

    init(
        _ name: String, _ store: CampaignStore, _ shards: FollowedShards, _ display: DisplayFit, _ format: RowFormat
    ) {
        (self.name, self.store, self.shards, self.display, self.format) = (name, store, shards, display, format)
    }

    private final class Chunk: Sendable {
        let text = Mutex((header: [UInt8](), rows: [UInt8]()))
    }

    func nextPart() -> HTTPResponse.Part {
        while true {
            if remaining == nil {
                let all = try? store.customers(of: name, arm: PlaybookSource.Arm.defaultName, after: nil, limit: .max)
                remaining = all.map { $0[...] }
            }
            guard let pending = remaining else { return .aborted }
            let ids = Array(pending.prefix(RecipientStream.chunkSize))
            if ids.isEmpty && hasSentHeader { return .end }
            let chunk = Chunk()
            let metadata = shards.query { [self] in write(ids, $0, to: chunk) }
            guard (try? metadata.requireCurrentConsents()) != nil else { return .aborted }
            let (header, rows) = chunk.text.withLock { $0 }
            let bytes = hasSentHeader ? rows : header + rows
            (remaining, hasSentHeader) = (pending.dropFirst(ids.count), true)
            if !bytes.isEmpty { return .bytes(bytes) }
        }
    }

    private func write(_ ids: [[UInt8]], _ shard: ShardView, to chunk: Chunk) {
        let (reader, consent) = (ScoredReader(shard, display), ContactConsent(shard))
        let writer = RowWriter(format, reader, showsContacts: true)
        let out = ByteBuffer(capacity: 1 << 16)
        for id in ids {
            guard let ordinal = reader.decisions.ordinal(ofAnyID: id), consent.allows(ordinal) else { continue }
            let (current, former) = (reader.decisions.id(of: ordinal), reader.decisions.formerIDs(of: ordinal))
            let isNew = sent.withLock { sent in sent.isDisjoint(with: former) && sent.insert(current).inserted }
            if isNew { writer.append(ordinal, to: out) }
        }
        let (header, rows) = (writer.header(), out.array)
        chunk.text.withLock {
            $0.header = header
            $0.rows += rows
        }
    }
}
