// Handlers that describe the cockpit itself: the configured names, the API and the state of the followers.
import Assets
import Codec
import Engine
import HTTPServer
import Model
import Rules
import Synchronization
import Worker

extension Cockpit {
    func names() throws(Problem) -> HTTPResponse {
        let known = Known()
        shards.ask { shard in known.version.withLock { $0 = $0 ?? (shard.version, shard.engine.rules) } }
        guard let (version, rules) = known.version.withLock({ $0 }) else { throw .nobodyAnswers(shards) }
        return json { json in
            json.array("ladders") {
                for ladder in version.ladders {
                    json.object {
                        json.text("name", ladder.name)
                        json.array("rungs") { for rung in ladder.rungs { Cockpit.write(rung, to: json) } }
                    }
                }
            }
            json.array("warnings") {
                for warning in version.warnings {
                    json.object {
                        json.text("name", warning.name)
                        json.text("severity", warning.severity.rawValue)
                        json.text("rule", warning.rule)
                    }
                }
            }
            json.array("features") {
                for feature in Feature.allCases {
                    let descriptor = feature.descriptor
                    json.object {
                        json.text("name", descriptor.name)
                        json.text("unit", descriptor.unit.rawValue)
                        json.flag("window", descriptor.takesWindow)
                    }
                }
            }
            json.text("zone", version.zone.name)
            json.text("currency", version.money.currency)
            json.number("currency_digits", Int64(version.money.exponent))
            json.array("windows") { for days in rules.windows.sorted() { json.number(nil, Int64(days)) } }
            json.text("customer_link", options.customerLink)
        }
    }

    private final class Known: Sendable {
        let version = Mutex<(Version, Ruleset)?>(nil)
    }

    private static func write(_ rung: LadderSource.Rung, to json: JSONWriter) {
        json.object {
            json.text("name", rung.name)
            json.object("labels") {
                for (language, label) in rung.labels.sorted(by: { $0.key < $1.key }) { json.text(language, label) }
            }
            json.text("rule", rung.rule)
        }
    }

    func apiDescription() -> HTTPResponse {
        HTTPResponse(200, .whole(Assets.file("openapi.json") ?? []), type: RowFormat.json.type)
    }

    func status() -> HTTPResponse {
        let followers = shards.status
        let all = followers.flatMap(\.shards).sorted { $0.index < $1.index }
        return json { json in
            json.text("version", options.version)
            json.instant("started", options.startedAt)
            json.text("connection_problem", followers.compactMap(\.connectionProblem).first)
            json.decimal("behind_seconds", all.compactMap(\.behind).max().map { Int128($0) }, digits: 3)
            json.number("compared", Int64(followers.reduce(0) { $0 + $1.compared }))
            json.number("defects", Int64(followers.reduce(0) { $0 + $1.differences }))
            json.array("shards") {
                for shard in all {
                    json.object {
                        json.number("shard", Int64(shard.index))
                        json.text("state", shard.problem == nil ? "following" : "away")
                        json.text("reason", shard.problem)
                        json.number("customers", Int64(shard.customers))
                        json.number("batch", Int64(shard.batch))
                        json.instant("as_of", shard.instant)
                        json.decimal("behind_seconds", shard.behind.map { Int128($0) }, digits: 3)
                    }
                }
            }
        }
    }
}
