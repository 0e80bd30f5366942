// Looks up customers' contacts by id, for the sender process (`rfmd deliver`) and for lists that hold only ids.
// Contacts are personal data such as names and email addresses. The lookups read this process's copies of the daemon's
// shards, each of which is the customer state of one partition.
import Engine
import HTTPServer
import Intake
import Model
import Rules
import Synchronization
import Worker

extension Cockpit {
    private static let maxContactIDs = 1_000
    /// The maximum shard lag, in ms, at which a missing customer is reported as unknown. If any shard was last caught
    /// up with the daemon longer ago than this, the customer is reported as pending.
    private static let maxContactLag: Int64 = 1_000

    func contacts(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let ids = try Cockpit.ids(in: request.body)
        // Read the lag before the query, so that the results are at least as fresh as the lag indicates.
        let lags = shards.status.flatMap(\.shards).map { $0.journalLag(at: options.now()) }
        let lag = lags.contains(nil) ? nil : lags.compactMap(\.self).max()
        let (found, metadata) = lookUp(ids) { fields, portrait in
            let json = JSONWriter()
            fields.write([.displayName, .contacts, .consents, .tags], of: portrait, to: json)
            return json.out.array
        }
        if metadata.respondingShards == 0 { throw .noShardsAvailable(shards) }
        let isComplete = metadata.respondingShards == metadata.shardCount && lag ?? .max <= Cockpit.maxContactLag
        let missing = ids.filter { found[$0] == nil }.map { String(decoding: $0, as: UTF8.self) }
        return json { json in
            metadata.write(to: json)
            json.bool("complete", isComplete)
            json.number("behind_ms", lag)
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

    /// Returns the ids in a request body, with duplicates removed.
    private static func ids(in body: [UInt8]) throws(Problem) -> [[UInt8]] {
        let document = Document()
        let ids: [[UInt8]]? = body.withUnsafeBytes { bytes in
            guard let list = document.read(bytes)?.member("ids"), list.isArray, list.children.allSatisfy(\.isString)
            else { return nil }
            return list.children.map { [UInt8]($0.bytes) }
        }
        guard let ids else { throw Problem(400, "the field 'ids' is required", "{\"ids\": [\"c7\", \"c8\"]}") }
        if ids.count > maxContactIDs {
            throw Problem(400, "too many ids", "send at most \(maxContactIDs) ids in one request")
        }
        var seen = Set<[UInt8]>()
        return ids.filter { seen.insert($0).inserted }
    }

    /// Returns the display name of each customer who has one. Returns nil if the user is not allowed to see contacts,
    /// or if the configuration declares none.
    func displayNames(of ids: [[UInt8]], _ rules: Ruleset, for principal: Principal) -> [[UInt8]: String]? {
        guard PortraitFields(rules, showsContacts: principal.canEdit).hasContacts else { return nil }
        return lookUp(ids, resolvesFormerIDs: true) { $0.displayName($1) }.found
    }

    /// Calls `read` with the portrait of each customer with one of these ids. A portrait holds the customer's
    /// attributes and tags, and here it includes their contacts. If `resolvesFormerIDs` is true, a merged id resolves
    /// to the customer that it was merged into. Lookups for the sender must not resolve such ids, or the sender would
    /// deliver the old id's outdated events to that customer.
    private func lookUp<Value: Sendable>(
        _ ids: [[UInt8]], resolvesFormerIDs: Bool = false,
        _ read: @escaping @Sendable (PortraitFields, Portrait) -> Value?
    ) -> (found: [[UInt8]: Value], metadata: QueryMetadata) {
        let found = Mutex<[[UInt8]: Value]>([:])
        let metadata = shards.query { shard in
            let reader = CustomerReader(shard.engine)
            let fields = PortraitFields(reader.query.rules, showsContacts: true)
            for id in ids {
                let ordinal =
                    resolvesFormerIDs ? reader.ordinal(ofAnyID: id) : id.withUnsafeBytes { reader.ordinal(of: $0) }
                guard let ordinal, let value = read(fields, reader.portrait(of: ordinal))
                else { continue }
                found.withLock { $0[id] = value }
            }
        }
        return (found.withLock { $0 }, metadata)
    }
}
