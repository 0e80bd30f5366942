// Streams the recipients of a one-off campaign as CSV. It skips anyone who has opted out since the campaign was
// created. It lists each person only once, even if their ids are merged in the meantime, and each inbox only once.
import Engine
import HTTPServer
import History
import Intake
import Model
import Reporting
import Rules
import Worker

/// A stream is used by only one thread at a time: the one that is sending the response.
final class RecipientStream: @unchecked Sendable {
    enum Columns: String { case all, mail }

    private let columns: Columns
    /// Its consent is checked in addition to those of every export.
    private let campaign: SentCampaign?
    private let shards: FollowedShards
    private let display: DisplayFit
    private let format: RowFormat
    private let identity: IdentityPolicy?
    /// The recipients' ids, one per block. They are all read up front, because a merge reorders them in the store.
    private let ids = ExportFile()
    private var nextIndex = 0
    /// The ids and the digests of the inboxes that the file already has.
    private let sent: Database
    private var hasSentHeader = false

    private typealias Row = (id: [UInt8], formerIDs: [[UInt8]], inbox: Inbox?, text: [UInt8])

    init(
        _ name: String, _ store: CampaignStore, _ shards: FollowedShards, _ display: DisplayFit, _ format: RowFormat,
        _ columns: Columns, _ identity: IdentityPolicy?, sentAs campaign: SentCampaign? = nil
    ) throws(Problem) {
        (self.shards, self.display, self.format, self.columns) = (shards, display, format, columns)
        (self.identity, self.campaign) = (identity, campaign)
        do throws(DatabaseFailure) {
            sent = try Database(temporary: "sent (id PRIMARY KEY) WITHOUT ROWID")
            try store.forEachRecipient(of: name, holdout: Assignment.holdoutName) { [ids] in ids.append($0) }
        } catch { throw .campaignStore(error) }
        do { _ = try ids.block(0) } catch { throw .temporaryFile(error) }
    }

    func nextPart() throws -> HTTPResponse.Part {
        while true {
            let chunk = try (nextIndex..<nextIndex + ExportQueue.chunkSize).compactMap(ids.block)
            if chunk.isEmpty && hasSentHeader { return .end }
            let (parts, metadata) = shards.map { [self] in rows(of: chunk, $0) }
            try metadata.requireCurrentConsents()
            var bytes = hasSentHeader ? [] : parts.last?.header ?? []
            // The shards answer in any order, but every download must name the same account of a shared inbox.
            for row in parts.flatMap(\.rows).sorted(by: { $0.id.lexicographicallyPrecedes($1.id) }) {
                var keys = [Database.Value.bytes(row.id)]
                if let inbox = row.inbox { keys.append(.number(inbox.digest)) }
                if try (keys + row.formerIDs.map { .bytes($0) }).contains(where: wasSent) { continue }
                for key in keys { try sent.run("INSERT INTO sent VALUES (?)", key) }
                bytes += row.text
            }
            (nextIndex, hasSentHeader) = (nextIndex + chunk.count, true)
            if !bytes.isEmpty { return .bytes(bytes) }
        }
    }

    private func wasSent(_ key: Database.Value) throws(DatabaseFailure) -> Bool {
        try sent.number("SELECT 1 FROM sent WHERE id = ?", key) != nil
    }

    private func rows(of ids: [[UInt8]], _ shard: ShardView) -> (header: [UInt8], rows: [Row]) {
        let (reader, consent) = (ScoredReader(shard, display), CustomerReader(shard.engine))
        let writer = RowWriter(format, reader, showsContacts: true)
        let (out, inboxes) = (ByteBuffer(capacity: 1_024), InboxReader(shard.engine.rules.schema, identity))
        let ordinals = ids.compactMap(reader.decisions.ordinal(ofAnyID:)).filter(consent.mayContact)
        let allowed = campaign.map { ordinals.filter(consent.consentCheck(named: $0.consent)) } ?? ordinals
        let rows = allowed.map { ordinal -> Row in
            out.removeAll()
            if columns == .mail { writer.appendForMail(ordinal, to: out) } else { writer.append(ordinal, to: out) }
            let inbox = inboxes.inbox(of: consent.portrait(of: ordinal))
            return (reader.decisions.id(of: ordinal), reader.decisions.formerIDs(of: ordinal), inbox, out.array)
        }
        return (columns == .mail ? writer.mailHeader : writer.header(), rows)
    }
}
