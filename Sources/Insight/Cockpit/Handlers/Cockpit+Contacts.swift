// Looks up customers' contacts by id, for the sender process (`rfmd deliver`) and for lists that hold only ids.
// Contacts are personal data such as names and email addresses. The lookups read this process's copies of the daemon's
// shards, each of which is the customer state of one partition.
import Engine
import HTTPServer
import Intake
import Model
import Reporting
import Rules
import Synchronization
import Worker

/// A customer whom a lookup has found. A portrait holds their attributes and tags, and here it includes their contacts.
private struct Match {
    var fields: PortraitFields
    var portrait: Portrait
    /// The customer's present id, if they were found by a former one.
    var survivor: String?
    var isBeingMerged: Bool
}

extension Cockpit {
    private static let maxContactIDs = 1_000
    /// The maximum shard lag, in ms, at which a missing customer is reported as unknown. If any shard was last caught
    /// up with the daemon longer ago than this, the customer is reported as pending.
    private static let maxContactLag: Int64 = 1_000

    func contacts(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let (ids, followsMerges) = try Cockpit.lookup(in: request.body)
        // Read the lag before the query, so that the results are at least as fresh as the lag indicates.
        let lags = shards.status.flatMap(\.shards).map { $0.journalLag(at: options.now()) }
        let lag = lags.contains(nil) ? nil : lags.compactMap(\.self).max()
        let (found, openMerges, metadata) = lookUp(ids, resolvesFormerIDs: followsMerges) { match in
            let json = JSONWriter()
            match.fields.write([.displayName, .contacts, .consents, .tags], of: match.portrait, to: json)
            if followsMerges {
                json.string("merged_into", match.survivor)
                json.bool("being_merged", match.isBeingMerged)
            }
            return json.out.array
        }
        if metadata.respondingShards == 0 { throw .noShardsAvailable(shards) }
        let isComplete = metadata.respondingShards == metadata.shardCount && lag ?? .max <= Cockpit.maxContactLag
        let missing = ids.filter { found[$0] == nil }.map { String(decoding: $0, as: UTF8.self) }
        return json { json in
            metadata.write(to: json)
            json.bool("complete", isComplete)
            json.number("behind_ms", lag)
            if followsMerges { json.number("open_merges", Int64(openMerges)) }
            json.array("customers") {
                for id in ids {
                    guard let members = found[id] else { continue }
                    json.object {
                        json.string("customer_id", String(decoding: id, as: UTF8.self))
                        json.members(members)
                    }
                }
            }
            json.array("unknown") { if isComplete { for id in missing { json.string(nil, id) } } }
            json.array("pending") { if !isComplete { for id in missing { json.string(nil, id) } } }
        }
    }

    /// Returns the ids in a request body, with duplicates removed, and whether it asks to follow merges.
    private static func lookup(in body: [UInt8]) throws(Problem) -> (ids: [[UInt8]], followsMerges: Bool) {
        let document = Document()
        var followsMerges = false
        let ids: [[UInt8]]? = body.withUnsafeBytes { bytes in
            guard let root = document.read(bytes), let list = root.member("ids"), list.isArray,
                list.children.allSatisfy(\.isString)
            else { return nil }
            followsMerges = root.member("follow_merges")?.asText == "true"
            return list.children.map { [UInt8]($0.bytes) }
        }
        guard let ids else { throw Problem(400, "the field 'ids' is required", "{\"ids\": [\"c7\", \"c8\"]}") }
        if ids.count > maxContactIDs {
            throw Problem(400, "too many ids", "send at most \(maxContactIDs) ids in one request")
        }
        var seen = Set<[UInt8]>()
        return (ids.filter { seen.insert($0).inserted }, followsMerges)
    }

    /// Returns the display name of each customer who has one. Returns nil if the user is not allowed to see contacts,
    /// or if the configuration declares none.
    func displayNames(of ids: [[UInt8]], _ rules: Ruleset, for principal: Principal) -> [[UInt8]: String]? {
        guard PortraitFields(rules, showsContacts: principal.canEdit).hasContacts else { return nil }
        return lookUp(ids, resolvesFormerIDs: true) { $0.fields.displayName($0.portrait) }.found
    }

    /// Like `displayNames`, but for a document that is passed on, so no other contact stands in for a name.
    func properNames(of ids: [[UInt8]], for principal: Principal) -> [[UInt8]: String] {
        guard principal.canEdit else { return [:] }
        return lookUp(ids, resolvesFormerIDs: true) { $0.fields.properName($0.portrait) }.found
    }

    /// Calls `read` for each customer with one of these ids. If `resolvesFormerIDs` is true, a merged id resolves to the
    /// customer that it was merged into. `openMerges` counts the customers who are waiting for another id's state.
    private func lookUp<Value: Sendable>(
        _ ids: [[UInt8]], resolvesFormerIDs: Bool, _ read: @escaping @Sendable (Match) -> Value?
    ) -> (found: [[UInt8]: Value], openMerges: Int, metadata: QueryMetadata) {
        let found = Mutex<[[UInt8]: Value]>([:])
        let openMerges = Mutex(0)
        let metadata = shards.query { shard in
            let reader = CustomerReader(shard.engine)
            let fields = PortraitFields(reader.query.rules, showsContacts: true)
            let suspended = shard.engine.suspendedCount
            openMerges.withLock { $0 += suspended }
            for id in ids {
                guard let ordinal = reader.ordinal(ofAnyID: id) else { continue }
                let survivor = reader.withID(ordinal) {
                    $0.elementsEqual(id) ? nil : String(decoding: $0, as: UTF8.self)
                }
                if survivor != nil && !resolvesFormerIDs { continue }
                let match = Match(
                    fields: fields, portrait: reader.portrait(of: ordinal), survivor: survivor,
                    isBeingMerged: reader.isBeingMerged(ordinal))
                if let value = read(match) { found.withLock { $0[id] = value } }
            }
        }
        return (found.withLock { $0 }, openMerges.withLock { $0 }, metadata)
    }
}
