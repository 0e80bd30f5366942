// What the daemon, the receiver or the sender says about itself. Within one process, it is passed as this value. Between
// processes, it travels as the JSON of /health.
import Codec
import Intake
import Model

package struct ServiceStatus: Equatable, Sendable {
    package enum SenderRole: String, Sendable { case active, standby }

    package var problems: [HealthProblem]
    /// Only the daemon has these figures.
    package var daemon = DaemonReport()
    /// Nil unless the service runs the intake.
    package var sources: SourcesReport?
    package var pulls: [PullProgress] = []
    package var refusals: [SourcesReport.Refusal] = []
    /// The receiver's sentences about webhooks to paths that no route has.
    package var unknownPaths: [String] = []
    /// Nil unless this is a sender with failover, and its group has elected one.
    package var role: SenderRole?
    /// What the service knows of its group. It is no part of the service's own report.
    package var group: GroupHealth?

    package init(problems: [HealthProblem] = []) { self.problems = problems }

    /// Returns this pull once the shards have applied its history.
    package func countedHistory(of topic: String) -> PullProgress? {
        guard daemon.shards.values.allSatisfy({ $0.lagRecords == 0 }) else { return nil }
        return pulls.first { $0.topic == topic && !$0.isFetchingHistory }
    }

    package var encoded: [UInt8] {
        JSONWriter.encoded { json in
            problems.write(to: json)
            json.object("daemon") { daemon.encode(to: json) }
            if let sources { json.object("sources") { sources.encode(to: json) } }
            json.objects("refusals", refusals) { refusal in
                json.string("topic", refusal.topic)
                json.string("reason", refusal.reason)
                json.number("count", refusal.count)
            }
            json.strings("unknown_paths", unknownPaths)
            if let role { json.string("role", role.rawValue) }
            if let group { json.object("group") { group.encode(to: json) } }
            if pulls.isEmpty { return }
            json.objects("pulls", pulls) { pull in
                json.string("topic", pull.topic)
                json.number("orders_read", pull.ordersRead)
                json.number("polled_at", pull.polledAt)
                pull.tally.encode(to: json)
            }
        }
    }

    /// Returns nil for the response of another program. The problems that only a later release knows are left out.
    package init?(decoding text: String) {
        guard case let status?? = Document.reading(Array(text.utf8), Self.init) else { return nil }
        self = status
    }

    init?(_ root: Node) {
        guard let figures = root.member("daemon") else { return nil }
        problems = root.elements("problems").compactMap { problem in
            problem.string("kind").flatMap(HealthProblem.Kind.init).map {
                HealthProblem(
                    $0, about: problem.string("about"), problem.string("text") ?? "",
                    remedy: problem.string("remedy") ?? "")
            }
        }
        daemon = DaemonReport(figures)
        sources = root.member("sources").map(SourcesReport.init)
        role = root.string("role").flatMap(SenderRole.init)
        group = root.member("group").map(GroupHealth.init)
        refusals = root.elements("refusals").map {
            .init(topic: $0.string("topic") ?? "", reason: $0.string("reason") ?? "", count: $0.whole("count") ?? 0)
        }
        unknownPaths = root.elements("unknown_paths").compactMap(\.text)
        pulls = root.elements("pulls").map {
            PullProgress(
                topic: $0.string("topic") ?? "", ordersRead: $0.whole("orders_read") ?? 0,
                polledAt: $0.whole("polled_at"), tally: PullTally($0))
        }
    }
}

extension PullTally {
    fileprivate func encode(to json: JSONWriter) {
        json.object("orders") {
            for outcome in OrderOutcome.allCases where orders[outcome] != nil {
                json.number(outcome.rawValue, orders[outcome])
            }
        }
        json.string("sum", sum)
        json.number("customers", customers)
        json.object("missing") { for (day, count) in missing.sorted(by: <) { json.number(String(day), count) } }
    }

    fileprivate init(_ node: Node) {
        self.init()
        (sum, customers) = (node.string("sum") ?? "", node.whole("customers"))
        for member in node.elements("orders") {
            if let outcome = OrderOutcome(rawValue: member.memberName) {
                orders[outcome] = member.integer.map(Int64.init)
            }
        }
        for member in node.elements("missing") {
            if let day = Int64(member.memberName) { missing[day] = member.integer.map(Int64.init) }
        }
    }
}

extension DaemonReport {
    fileprivate func encode(to json: JSONWriter) {
        write(to: json)
        json.number("group_shards", groupShards.map(Int64.init))
        json.number("rules_number", rulesNumber.map(Int64.init))
        json.number("newest_rules_number", newestRulesNumber.map(Int64.init))
        json.objects("shards", shards) { index, shard in
            json.number("shard", Int64(index))
            json.measurement("lag_records", shard.lagRecords)
            json.measurement("lag_seconds", shard.lagSeconds)
            json.measurement("snapshot_seconds", shard.snapshotAgeSeconds)
        }
    }

    fileprivate init(_ node: Node) {
        self.init()
        version = node.string("version") ?? ""
        groupShards = node.whole("group_shards").map(Int32.init(clamping:))
        (rulesNumber, newestRulesNumber) = (
            node.whole("rules_number").map(Int.init), node.whole("newest_rules_number").map(Int.init)
        )
        failedChecks = node.elements("problems").compactMap(\.text)
        for member in node.children {
            if let figure = Figure(rawValue: member.memberName) { figures[figure] = member.measurement }
        }
        for member in node.elements("records") { records[member.memberName] = member.measurement }
        for shard in node.elements("shards") {
            shards[Int32(clamping: shard.whole("shard") ?? 0)] = Shard(
                lagRecords: shard.member("lag_records")?.measurement,
                lagSeconds: shard.member("lag_seconds")?.measurement,
                snapshotAgeSeconds: shard.member("snapshot_seconds")?.measurement)
        }
    }
}

extension SourcesReport {
    fileprivate func encode(to json: JSONWriter) {
        json.bool("actions_waiting", areActionsHeld)
        json.objects("flows", flows) { flow in
            json.string("topic", flow.topic)
            json.string("kind", flow.kind.rawValue)
            json.number("latest", flow.latest)
            json.string("problem", flow.problem.map { $0 == .quiet ? "quiet" : "unreadable" })
            json.number("gap_start", flow.gap?.lowerBound)
            json.number("gap_end", flow.gap?.upperBound)
        }
    }

    fileprivate init(_ node: Node) {
        areActionsHeld = node.member("actions_waiting")?.asText == "true"
        flows = node.elements("flows").compactMap { flow in
            guard let kind = flow.string("kind").flatMap(Flow.Kind.init) else { return nil }
            return Flow.Status(
                topic: flow.string("topic") ?? "", kind: kind, latest: flow.whole("latest"),
                problem: flow.string("problem").map { $0 == "quiet" ? .quiet : .unreadable },
                gap: flow.whole("gap_start").map { $0...max($0, flow.whole("gap_end") ?? $0) })
        }
    }
}

extension Node {
    func whole(_ name: StaticString) -> Int64? { member(name)?.integer.map(Int64.init) }
}
