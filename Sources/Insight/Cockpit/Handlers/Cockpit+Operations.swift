// The HTTP handler for the Operations view: the shop's health, the destinations, the last day's traffic and the shards.
import HTTPServer
import History
import Model
import Reporting
import Worker

extension Cockpit {
    package func health() -> ShopHealth { options.health().completed(by: options.sources()) }

    func operations() throws(Problem) -> HTTPResponse {
        let followedShards = shards.status.flatMap(\.shards).sorted { $0.index < $1.index }
        let health = health()
        let history = history
        let since = options.now() - CivilTime.millisecondsPerDay
        let rejectedByReason = try readHistory { () throws(DatabaseFailure) in
            try history?.store.traffic(byDeadLetterReason: true, since: since) ?? []
        }
        let outputsByTopic = try readHistory { () throws(DatabaseFailure) in
            try history?.store.traffic(byDeadLetterReason: false, since: since) ?? []
        }
        return json { json in
            json.string("version", options.version)
            json.timestamp("started", options.startedAt)
            let longestLag = followedShards.compactMap(\.lagMilliseconds).max()
            json.measurement("behind_seconds", longestLag.map { Double($0) / 1_000 })
            json.string("problem", shards.problem)
            health.write(to: json, now: options.now())
            // The group's health covers a sender on another machine, but has none of its figures.
            if let status = options.senderStatus?(), health.group == nil || (try? status.get()) != nil {
                DestinationsReport(status: status).write(to: json)
            } else {
                json.string("delivery", nil)
            }
            for (name, nameKey, traffic) in [
                ("rejected", "reason", rejectedByReason), ("outputs", "topic", outputsByTopic),
            ] {
                json.objects(name, traffic) { entry in
                    json.string(nameKey, entry.name)
                    json.number("last_24h", entry.count)
                    json.timestamp("last", entry.last)
                }
            }
            json.objects("shards", followedShards) { shard in
                let daemon = health.shards[shard.index]
                json.number("shard", Int64(shard.index))
                json.string("state", shard.problem == nil ? "following" : "away")
                json.string("reason", shard.problem)
                json.number("customers", Int64(shard.customers))
                json.timestamp("as_of", shard.asOf)
                json.measurement("behind_seconds", shard.lagMilliseconds.map { Double($0) / 1_000 })
                json.measurement("lag_records", daemon?.lagRecords)
                json.measurement("lag_seconds", daemon?.lagSeconds)
                json.measurement("snapshot_seconds", daemon?.snapshotAgeSeconds)
            }
        }
    }
}
