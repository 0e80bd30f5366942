// Presents the customers in all shards as one data source for model fitting and backtests. Every shard must respond,
// because otherwise a model could be trained on partial data without anyone noticing.
import Analysis
import Codec
import Engine
import Model
import Rules
import Worker

package struct AllShards: CustomerSource, Sendable {
    let followed: FollowedShards

    package init(_ followed: FollowedShards) { self.followed = followed }

    package func scan<Part: Sendable>(_ body: @escaping @Sendable (Engine, _ time: Int64?) -> Part) throws(Problem)
        -> [Part]
    {
        try scanShards { body($0.engine, $0.asOf.map($0.engine.endOfOrders)) }
    }

    package func scanShards<Part: Sendable>(_ body: @escaping @Sendable (ShardView) -> Part) throws(Problem) -> [Part] {
        let (parts, metadata) = followed.map(body)
        if parts.isEmpty { throw .noShardsAvailable(followed) }
        if let unavailable = metadata.unavailableShards {
            throw Problem(503, unavailable, followed.problem ?? "try again when they are back")
        }
        return parts
    }

    /// Returns the running rules. While a new version is taking effect, the result may come from any shard.
    package func activeRules() throws(Problem) -> (version: Version, digest: Digest, rules: Ruleset) {
        let (all, _) = followed.map { (version: $0.version, digest: $0.digest, rules: $0.engine.rules) }
        guard let first = all.first else { throw .noShardsAvailable(followed) }
        return first
    }

    /// The number of customers, including those who have never ordered.
    package var customerCount: Int { followed.status.flatMap(\.shards).reduce(0) { $0 + $1.customers } }
}
