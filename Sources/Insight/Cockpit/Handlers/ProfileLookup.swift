// Serves one customer's profile to programs. A lookup by id reads the resting shards on the request's own thread, so it
// usually neither wakes a follower nor waits for a scan.
import Codec
import Engine
import HTTPServer
import Model
import Reporting
import Rules
import Synchronization
import Worker

final class ProfileLookup: Sendable {
    private struct Match {
        /// Nil while one of the customer's rungs is undecided.
        let json: [UInt8]?
        let shard: Int32
        let lag: Int64
    }

    private let shards: FollowedShards
    /// Caches each shard's compiled rules, because compiling them costs more than a lookup.
    private let compiled = Mutex<[Int32: (query: Query, encoder: ProfileEncoder)]>([:])

    init(_ shards: FollowedShards) { self.shards = shards }

    func response(_ id: String, _ principal: Principal, now: Int64) throws(Problem) -> HTTPResponse {
        // Read the status first, so that the result is at least as fresh as it says.
        let status = shards.status.flatMap(\.shards)
        var match = try find(id: id, status, now)
        if match == nil {
            for spelling in IDSpelling.alternatives(to: id) where match == nil {
                match = try find(id: spelling, status, now)
            }
        }
        if match == nil, principal.canEdit, let address = Array(id.utf8).plainAddress {
            match = try find(address: address)
        }
        guard let match else {
            let isUnsearched = !principal.canEdit && id.contains("@")
            throw Problem(
                404, "there is no customer '\(id)'", isUnsearched ? "only an editor can search by address" : nil)
        }
        // Until a shard has caught up once, its state may be of any age, and may hold people who were erased since.
        guard let journalLag = status.first(where: { $0.index == match.shard })?.journalLag(at: now) else {
            throw notCaughtUp
        }
        guard let json = match.json else { throw Problem(503, "the customer is not decided yet", "try again shortly") }
        var response = HTTPResponse(200, .whole(json), type: RowFormat.json.contentType)
        if case let lag = max(journalLag, match.lag), lag > QueryMetadata.staleMilliseconds {
            response.headers = [(Cockpit.caveatHeader, "changes of the last \(lag / 1_000) s may be missing")]
        }
        return response
    }

    private var notCaughtUp: Problem {
        Problem(503, "rfmd has not caught up", shards.problem ?? "try again shortly")
    }

    /// Returns nil only if every shard lacks the id, and neither the cockpit nor the daemon is behind.
    private func find(id: String, _ status: [FollowerStatus.Shard], _ now: Int64) throws(Problem) -> Match? {
        let id = Array(id.utf8)
        let (match, isComplete) = shards.first { [self] shard in
            shard.engine.ordinal(ofAnyID: id).map { read($0, shard) }
        }
        if let match { return match }
        guard isComplete, !status.isEmpty,
            status.allSatisfy({
                max($0.journalLag(at: now) ?? .max, $0.lagMilliseconds ?? 0) <= QueryMetadata.staleMilliseconds
            })
        else { throw notCaughtUp }
        return nil
    }

    /// Scans all customers, because contacts have no index.
    private func find(address: [UInt8]) throws(Problem) -> Match? {
        let matches = try AllShards(shards).scanShards { [self] shard in
            let (reader, fields) = (CustomerReader(shard.engine), shard.engine.rules.schema.fields(of: .contact))
            var matches: [Match] = []
            for ordinal in 0..<(fields.isEmpty ? 0 : reader.customerCount) where matches.count < 2 {
                let portrait = reader.portrait(of: ordinal)
                let hasAddress = fields.contains { field in
                    portrait.text(field).map { $0.elementsEqual(address) || $0.respelledAddress == address } ?? false
                }
                if hasAddress { matches.append(read(ordinal, shard)) }
            }
            return matches
        }.joined()
        if matches.count > 1 { throw Problem(409, "several customers have this address", "look the customer up by id") }
        return matches.first
    }

    private func read(_ ordinal: Int, _ shard: ShardView) -> Match {
        let rules = shard.engine.rules
        let (query, encoder) = compiled.withLock { compiled in
            if let known = compiled[shard.index], known.query.rules === rules { return known }
            let new = (
                query: Query(against: rules), encoder: ProfileEncoder(rules, currency: shard.version.money.currency)
            )
            compiled[shard.index] = new
            return new
        }
        let (profile, out) = (CustomerReader(shard, query).profile(of: ordinal), ByteBuffer(capacity: 1_024))
        encoder.append(profile, to: out)
        return Match(json: profile.rungs.min() < 0 ? nil : out.array, shard: shard.index, lag: shard.lagMilliseconds)
    }
}
