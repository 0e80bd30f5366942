// HTTP handlers that describe the query server itself: the configured names, the API and the state of the followers.
// Followers are threads that keep read-only copies of the daemon's shards, each of which is the customer state of one
// partition.
import Analysis
import Assets
import Codec
import Engine
import HTTPServer
import Model
import Reporting
import Rules
import Worker

extension Cockpit {
    func hasClicks() -> Bool {
        let (haveClicks, _) = shards.map { shard in
            let reader = CustomerReader(shard.engine)
            return (0..<reader.customerCount).contains(where: reader.hasClicked)
        }
        return haveClicks.contains(true)
    }

    /// Responds with the names that the running configuration declares, such as its ladders, their rungs and its
    /// warnings. A ladder is a customer segmentation, and its rungs are the segments.
    func names() throws(Problem) -> HTTPResponse {
        let (version, _, rules) = try AllShards(shards).activeRules()
        return json { json in
            json.bool("awaits_model", rules.needsFit && rules.fit?.model == nil)
            json.objects("ladders", version.ladders.enumerated()) { index, ladder in
                json.string("name", ladder.name)
                json.strings("rungs_of_buyers", rules.rungsOfBuyers(on: index))
                ladder.writeSettings(to: json)
                // Without a readable history, the page colours the rungs by their rank.
                let colours = try? history?.colours(of: ladder)
                json.array("rungs") {
                    for rung in ladder.rungs.indices {
                        Cockpit.write(rung: rung, of: ladder, colour: colours?[rung], to: json)
                    }
                }
            }
            json.objects("warnings", version.warnings) { warning in
                json.string("name", warning.name)
                json.string("severity", warning.severity.rawValue)
                json.string("rule", warning.rule)
            }
            if rules.declaresPortraits { Cockpit.writeDeclarations(version, to: json) }
            if !version.playbooks.isEmpty {
                json.objects("playbooks", version.playbooks) { playbook in
                    json.string("name", playbook.name)
                    json.string("phase", playbook.phase)
                }
            }
            if case let labels = playbookLabels, options.editor != nil || !labels.isEmpty {
                json.objects("campaigns", labels.sorted(by: <)) { playbook, label in
                    json.string("name", label)
                    json.string("playbook", playbook)
                }
            }
            json.objects("features", Feature.standard) { feature in
                let descriptor = feature.descriptor
                json.string("name", descriptor.name)
                json.string("unit", descriptor.unit.rawValue)
                json.bool("window", descriptor.takesWindow)
            }
            json.strings("fit_values", RuleText.fitValueNames)
            json.strings("statistics", rules.statistics.map(\.name))
            json.object("fitted") {
                json.number("horizon", rules.fit?.model?.horizon)
                for statistic in rules.statistics {
                    let value: Decimal? = rules.fit?.statistics[statistic.name] ?? nil
                    json.raw(statistic.name, (value?.text ?? "null").utf8)
                }
            }
            json.number("score_window", Int64(rules.scores.window))
            json.string("zone", version.zone.name)
            json.string("currency", version.money.currency)
            json.number("currency_digits", Int64(version.money.exponent))
            json.array("windows") { for days in rules.windows.sorted() { json.number(nil, Int64(days)) } }
            json.string("customer_link", options.customerLink)
            json.bool("has_clicks", hasClicks())
        }
    }

    private static func writeDeclarations(_ version: Version, to json: JSONWriter) {
        json.objects("attributes", version.schema.attributes) { attribute in
            json.string("name", attribute.name)
            json.string("type", attribute.type.rawValue)
        }
        json.strings("dimensions", version.schema.dimensions)
        json.strings("actions", version.schema.actions)
        json.objects("tags", version.tags) { tag in
            json.string("name", tag.name)
            json.string("rule", tag.rule)
        }
    }

    private static func write(rung index: Int, of ladder: LadderSource, colour: Int64?, to json: JSONWriter) {
        let rung = ladder.rungs[index]
        json.object {
            json.string("name", rung.name)
            ladder.writeRankAndLostFlag(of: index, to: json)
            if let colour { json.number("colour", colour) }
            for (key, labels) in [("labels", rung.labels), ("display_labels", ladder.displayLabels(of: rung))] {
                json.object(key) {
                    for (language, label) in labels.sorted(by: { $0.key < $1.key }) { json.string(language, label) }
                }
            }
            json.string("rule", rung.rule)
        }
    }

    func apiDescription() -> HTTPResponse {
        HTTPResponse(200, .whole(Assets.file("openapi.json") ?? []), type: RowFormat.json.contentType)
    }

    func write(ordersKnownUntil time: Int64?, to json: JSONWriter) {
        json.timestamp("orders_known_until", time)
        json.bool("orders_are_stale", time.map { options.now() - $0 > Engine.freshPeriod } ?? false)
    }

    func status() -> HTTPResponse {
        let followers = shards.status
        let allShards = followers.flatMap(\.shards).sorted { $0.index < $1.index }
        return json { json in
            json.string("version", options.version)
            json.timestamp("started", options.startedAt)
            json.string("connection_problem", followers.compactMap(\.connectionProblem).first)
            json.decimal("behind_seconds", allShards.compactMap(\.lagMilliseconds).max().map { Int128($0) }, digits: 3)
            write(ordersKnownUntil: shards.ordersKnownUntil, to: json)
            let problems = options.recentProblems()
            json.bool("needs_attention", !problems.isEmpty || options.sources()?.problems.isEmpty == false)
            json.bool("actions_paused", problems.contains(.actionsPaused))
            json.bool("import_awaited", allShards.contains { $0.isAwaitingImport })
            json.number("compared", Int64(followers.reduce(0) { $0 + $1.verifiedBatches }))
            json.number("defects", Int64(followers.reduce(0) { $0 + $1.mismatches }))
            json.objects("shards", allShards) { shard in
                json.number("shard", Int64(shard.index))
                json.string("state", shard.problem == nil ? "following" : "away")
                json.string("reason", shard.problem)
                json.number("customers", Int64(shard.customers))
                json.number("batch", Int64(shard.batch))
                json.timestamp("as_of", shard.asOf)
                json.decimal("behind_seconds", shard.lagMilliseconds.map { Int128($0) }, digits: 3)
            }
        }
    }
}
