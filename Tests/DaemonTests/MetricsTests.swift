// Checks that the metrics are in Prometheus's format, and that the alert rules, the Grafana dashboard and the manual
// match the exported metrics.
import Codec
import Foundation
import Intake
import Model
import Reporting
import Rules
import Synchronization
import Telemetry
import TestSupport
import Testing

@testable import CockpitService
@testable import Commands
@testable import Daemon
@testable import Delivery
@testable import Folders
@testable import Hosting
@testable import LocalLog
@testable import Receiver
@testable import SenderService
@testable import Settings
@testable import SnapshotStore
@testable import Worker

@Suite struct MetricsTests {
    /// Returns the metrics of a daemon in which everything has happened at least once, so that no metric is omitted.
    static func text(
        schema: PortraitSchema = PortraitSchema(attributes: [.init("region", .text)]),
        playbooks: [PlaybookSource] = [PlaybookSource(name: "win_back", trigger: .warning("overdue"))],
        routesCustomers: Bool = true, isServed: Bool = false, _ change: (inout WorkerStatus) -> Void = { _ in }
    ) -> String {
        var worker = WorkerStatus()
        worker.phase = .running
        worker.topics["shop", default: .init()].records.count(.rejected(Rejection(.notJSON)))
        worker.totals.commits.add(7)
        worker.totals.commits.add(70_000)
        worker.recoveryMilliseconds = 1_500
        worker.shards = (0..<2).map { index in
            WorkerStatus.Shard(
                index: index, batch: 3, clock: 1_796_083_200_000, customers: 10, stateBytes: 1 << 20, lag: 5,
                waitingSince: 1_796_083_200_000 - 90_000, isReplaying: false,
                snapshot: .init(writtenAt: 1_000_000 - 60_000, milliseconds: 250, bytes: 4_096),
                unsavedSince: 1_000_000 - 30_000,
                inputs: [PartitionLag(partition: TopicPartition(topic: "shop", partition: index), records: 4)],
                tiers: ["gold": 3, "plain": 7], deadlines: 9, rulesNumber: 2)
        }
        for (kind, type) in [(EffectKind.warningRaised, "raised"), (.warningResolved, "resolved")] {
            worker.totals.sent.events[.init(kind: kind, type: type, name: "overdue", from: "", to: "medium")] = 2
        }
        change(&worker)
        var sources = IntakeStatus()
        (sources.isLocal, sources.lag) = (true, 3)
        (sources.oldestPendingTimestamp, sources.readUntil) = (1_796_083_190_000, 1_796_083_190_000)
        (sources.aliases, sources.openMerges, sources.oldestOpenMerge) = (4, 1, 1_796_083_130_000)
        if isServed {
            sources.flows = [.init(topic: "shop", kind: .orders, latest: 1_000, problem: .quiet, gap: 0...1_000)]
        }
        var intake = WorkerStatus()
        intake.intake = sources
        let fit = Fit(
            asOf: 1_796_000_000_000, customers: 9, historyDays: 9, currency: "EUR", model: nil, statistics: [:])
        let fits = FitStatus(
            inForce: FitRecord(fit, publishedAt: fit.asOf),
            heldBack: FitRecord(fit, publishedAt: fit.asOf, heldBackShare: 3_400), needsModel: true)
        let metrics = DaemonMetrics(
            workers: [worker], intake: intake,
            settings: .init(
                memoryLimit: 1 << 30, bytesPerShard: 1 << 29, snapshotIntervalMilliseconds: 300_000, schema: schema,
                playbooks: playbooks, mergesCustomers: routesCustomers, erasesCustomers: routesCustomers),
            fits: fits, areActionsPaused: playbooks.isEmpty ? nil : false,
            edits: EditStatus(edits: EditLog(group: "shop"), inForce: 0, problems: []),
            log: isServed ? .init(bytes: 1 << 20, freeDiskBytes: 1 << 40) : nil,
            backups: .init(isScheduled: true, findings: .init(), problems: []), copies: .init(), groupShards: 2,
            rulesNumbers: (1, 2), group: GroupHealth(failure: "no broker", viewer: "a"),
            now: 1_796_083_200_000, monotonicNow: 1_000_000)
        return metrics.text
    }

    /// The complete metrics of the cockpit, which is the process that serves rfmd's web page and query API.
    static var cockpitText: String {
        var status = FollowerStatus()
        (status.verifiedBatches, status.mismatches) = (12, 1)
        status.shards = [
            .init(index: 0, problem: nil, customers: 5, batch: 3, asOf: 1_796_083_200_000, lagMilliseconds: 1_500),
            .init(index: 1, problem: "a \"reason\""),
        ]
        var durations = DurationHistogram()
        durations.add(30)
        return CockpitMetrics(followers: [status], requestDurations: durations, memoryLimit: 1 << 30).text
    }

    /// Returns the names of the samples, without labels.
    private func names(_ text: String) -> Set<String> {
        Set(
            text.split(separator: "\n").filter { !$0.hasPrefix("#") }.map {
                String($0.prefix { $0 != "{" && $0 != " " })
            })
    }

    @Test(arguments: [(Self.text(), 35), (Self.cockpitText, 14)])
    func metricsAreInPrometheusFormat(text: String, minimumCount: Int) throws {
        #expect(try Promtool.run(["check", "metrics"], input: text) == "")
        var described: [String: String] = [:]
        var seen: Set<Substring> = []
        for line in text.split(separator: "\n") {
            let parts = line.split(separator: " ", maxSplits: 3)
            if line.hasPrefix("# TYPE ") {
                #expect(described.updateValue(String(parts[3]), forKey: String(parts[2])) == nil)
            }
            if line.hasPrefix("#") { continue }
            #expect(line.wholeMatch(of: #/[a-z_]+(\{([a-z]+="[^"\\]*",?)+\})? (-?[0-9.e+-]+|\+Inf)/#) != nil, "\(line)")
            #expect(seen.insert(line.prefix { $0 != " " }).inserted, "duplicate sample: \(line)")
            let name = String(line.prefix { $0 != "{" && $0 != " " })
            let family = name.replacing(#/_(bucket|sum|count)$/#, with: "")
            #expect(described[name] != nil || described[family] == "histogram", "\(name) is not described")
            #expect((described[name] == "counter") == name.hasSuffix("_total"), "\(name)")
        }
        #expect(described.count > minimumCount)
    }

    @Test func agesAreComputedFromWorkerStatus() {
        let text = Self.text()
        for sample in [
            "rfmd_lag_seconds{shard=\"0\"} 90", "rfmd_snapshot_last_success_timestamp_seconds{shard=\"1\"} 1796083140",
            "rfmd_snapshot_unsaved_seconds{shard=\"0\"} 30", "rfmd_snapshot_duration_seconds{shard=\"0\"} 0.25",
            "rfmd_snapshot_size_bytes{shard=\"0\"} 4096", "rfmd_intake_lag_seconds 10",
            "rfmd_recovery_duration_seconds 1.5", "rfmd_commit_duration_seconds_bucket{le=\"0.01\"} 1",
            "rfmd_commit_duration_seconds_bucket{le=\"+Inf\"} 2", "rfmd_records_rejected_total{reason=\"not_json\"} 1",
        ] { #expect(text.contains("\n\(sample)\n"), "\(sample)") }
        let idle = Self.text { status in
            for index in status.shards.indices {
                (status.shards[index].lag, status.shards[index].waitingSince) = (index == 0 ? 0 : nil, nil)
            }
        }
        #expect(idle.contains("rfmd_lag_seconds{shard=\"0\"} 0\n") && !idle.contains("rfmd_lag_seconds{shard=\"1\"}"))
    }

    @Test func identityMetricsExistOnlyIfConfigured() {
        #expect(ScrapedMetrics(Self.text())["identity_oldest_open_merge_seconds"] == 70)
        let status = DaemonStatus(scrapedAt: 0, metrics: Self.text(), readiness: "").text(at: "a")
        #expect(status.contains("4 merged ids; 1 open, the oldest for 1 min 10 s"))
        let plain = Self.text(routesCustomers: false)
        #expect(!plain.contains("rfmd_identity") && !plain.contains("rfmd_eras") && !plain.contains("\"erase\""))
    }

    /// Portrait data consists of customer attributes, order dimensions and click actions.
    @Test func portraitMetricsExistOnlyIfSomethingIsDeclared() {
        let declared = ScrapedMetrics(
            Self.text {
                $0.totals.droppedPortraitValues = 3
                $0.topics["shop"]?[.profile] = 2
            })
        #expect(declared["portrait_values_dropped_total"] == 3)
        #expect(declared["events_received_total", "shop/profile"] == 2)
        #expect(declared["events_received_total", "shop/purchase"] == 0)
        let plain = Self.text(schema: PortraitSchema())
        #expect(!plain.contains("portrait") && !plain.contains("profile"))
    }

    @Test func playbookMetricsStartAtZeroAndExistOnlyWithPlaybooks() {
        let sent: [(EffectKind, from: String, to: String, count: UInt64)] = [
            (.trialEntered, "", "action", 5), (.trialEntered, "", "holdout", 2), (.trialSkipped, "cap", "", 3),
            (.actionDue, "", "action", 4), (.actionWithdrawn, "ordered", "action", 1),
            (.actionWithdrawn, "ordered", "coupon", 6),
        ]
        let text = Self.text { status in
            for (kind, from, to, count) in sent {
                status.totals.sent.events[.init(kind: kind, type: "t", name: "win_back", from: from, to: to)] = count
            }
        }
        for sample in [
            #"playbook_entries_total{playbook="win_back",arm="action"} 5"#,
            #"playbook_entries_total{playbook="win_back",arm="holdout"} 2"#,
            #"playbook_skips_total{playbook="win_back",reason="cap"} 3"#,
            #"playbook_skips_total{playbook="win_back",reason="consent"} 0"#,
            #"actions_due_total{playbook="win_back",arm="action"} 4"#,
            #"actions_withdrawn_total{playbook="win_back",reason="ordered"} 7"#,
        ] { #expect(text.contains("\nrfmd_\(sample)\n"), "\(sample)") }
        let plain = Self.text(playbooks: [])
        #expect(!plain.contains("playbook") && !plain.contains("rfmd_actions") && !plain.contains("feedback"))
    }

    /// A fit is the churn model learned from the shop. A refit is held back if it would move too many customers.
    @Test func statusShowsTheFitAndAHeldBackRefit() {
        func status(_ metrics: String) -> String {
            DaemonStatus(scrapedAt: 0, metrics: metrics, readiness: "").text(at: "here")
        }
        let text = status(Self.text()).replacing(#/\s+/#, with: " ")
        #expect(text.contains(#/fit [0-9a-f]{12}, published .* ago; it has no model/#), "\(text)")
        #expect(text.contains("it would move 34 % of customers"), "\(text)")
        #expect(status("rfmd_fit_missing 1\n").contains("none, although the rules need one"))
        #expect(status("rfmd_fit_missing 1\nrfmd_fit_awaited 1\n").contains("live records wait for it"))
        #expect(!status("rfmd_shards 1\n").contains("fit"))
    }

    @Test func statusUsesTheSingularForOne() {
        let names = [
            "shards", "lag_records", "events_total", "dead_letters_total", "deadlines_fired_total", "batches_total",
            "erased_ids",
        ]
        let metrics = names.map { "rfmd_\($0) 1\n" }.joined()
        let text = DaemonStatus(scrapedAt: 0, metrics: metrics, readiness: "").text(at: "here")
        for part in ["in 1 shard,", "1 record\n", "1 event, 1 dead letter; 1 timer fired", "1 batch,", "1 erased id\n"]
        {
            #expect(text.contains(part), "\(text)")
        }
    }

    @Test func shardMetricsAreSummedOnlyIfAllShardsReport() {
        let scraped = ScrapedMetrics(Self.text())
        #expect(scraped["tier_customers", "gold"] == 6 && scraped["tier_changes_total", "gold/plain"] == 0)
        #expect(scraped["churn_warnings_total", "medium"] == 2 && scraped.sum("emitted_events_total") == 4)
        #expect(scraped["kafka_consumer_lag", "shop/1"] == 4 && scraped["kafka_consumer_lag_seconds", "shop/1"] == 90)
        #expect(ScrapedMetrics(Self.text { $0.shards[1].tiers = nil }).all("tier_customers").isEmpty)
    }

    /// The metrics of a receiver that has refused one webhook, and has another in its spool.
    private func receiverText() throws -> String {
        let (folder, status) = (try TemporaryFolder(), ReceiverStatus())
        let (spool, lock) = try Spool.claim(folder: folder.url("spool").path, maxBytes: 1 << 20)
        let (producer, partition) = (spool.makeProducer(), try spool.partition(for: "t", hasPublicKey: false))
        var isAnswered = false
        producer.send(CopiedRecord(value: [1]), to: partition) { _ in isAnswered = true }
        while !isAnswered { producer.poll(timeout: 100, orReadable: -1) }
        status.state.withLock { $0.spool = spool }
        for outcome in ["stored", "forged"] { status.count(outcome, at: "/t", topic: "t") }
        return withExtendedLifetime((folder, lock)) { status.metrics }
    }

    /// Renaming a metric would otherwise silence its alert permanently.
    @Test func alertsAndDashboardUseExistingMetrics() throws {
        let orphan = OrphanedMessages(destination: "b", count: 1, actions: 1, expiry: 1...1)
        let destination = DestinationStatus(name: "a", kind: "webhook", state: "ok", counts: .init(), lag: 0, lostAt: 0)
        let sender = DeliveryEndpoints(
            statuses: [destination], hasStartingOffsets: true, orphans: [orphan], isActive: true)
        let existing = names(Self.text(isServed: true) + Self.cockpitText + sender.metrics + (try receiverText()))
        var count = 0
        for file in ["rfmd.rules.yml", "rfmd.rules.test.yml", "rfmd.json"] {
            for match in try Repository.text("docs/alerts/\(file)").matches(of: #/\b(rfmd|process)_[a-z_]+/#) {
                count += 1
                #expect(existing.contains(String(match.0)), "docs/alerts/\(file): unknown metric \(match.0)")
            }
        }
        #expect(count > 60)
        #expect(
            try JSONSerialization.jsonObject(with: Data(Repository.text("docs/alerts/rfmd.json").utf8)) is [String: Any]
        )
    }

    #if SLOW_TESTS
    @Test func alertRulesPassPromtoolTests() throws {
        let folder = Repository.root.appending(path: "docs/alerts").path()
        #expect(try Promtool.run(["check", "rules", "\(folder)/rfmd.rules.yml"]) == "")
        #expect(try Promtool.run(["test", "rules", "\(folder)/rfmd.rules.test.yml"]) == "")
    }

    /// Each problem is the only sign of trouble. A kind that a later release adds must fire too.
    @Test(arguments: ["rfmd_health_problems", "rfmd_group_problems"])
    func everyKindOfProblemFiresAnAlert(metric: String) throws {
        let tests = (HealthProblem.Kind.allCases.map(\.rawValue) + ["of_the_future"]).flatMap { kind in
            [0, 1].map { count -> [String: Any] in
                let series = "\(metric){job=\"rfmd\",instance=\"a\",kind=\"\(kind)\"}"
                let check: [String: Any] = [
                    "expr": "count(count(ALERTS{alertstate=\"firing\"})) or vector(0)", "eval_time": "6m",
                    "exp_samples": [["labels": "{}", "value": count]],
                ]
                return [
                    "name": "\(series) \(count)", "interval": "1m", "promql_expr_test": [check],
                    "input_series": [
                        ["series": series, "values": "\(count)x10"],
                        ["series": "up{job=\"rfmd\",instance=\"a\"}", "values": "1x10"],
                    ],
                ]
            }
        }
        let folder = try TemporaryFolder()
        let rules = Repository.root.appending(path: "docs/alerts/rfmd.rules.yml").path()
        try JSONSerialization.data(
            withJSONObject: ["rule_files": [rules], "tests": tests], options: .withoutEscapingSlashes
        )
        .write(to: folder.url("tests.json"))
        #expect(try Promtool.run(["test", "rules", folder.url("tests.json").path]) == "")
        withExtendedLifetime(folder) {}
    }
    #endif

    /// The reference is generated from the source text, which does not show the labels that a metric really has.
    @Test func theReferenceHasEveryExposedMetricWithItsLabels() throws {
        let orphan = OrphanedMessages(destination: "b", count: 1, actions: 1, expiry: 1...1)
        let destination = DestinationStatus(name: "a", kind: "webhook", state: "ok", counts: .init(), lag: 0, lostAt: 0)
        let sender = DeliveryEndpoints(
            statuses: [destination], hasStartingOffsets: true, orphans: [orphan], isActive: true)
        let texts: [String] = [Self.text(isServed: true), Self.cockpitText, sender.metrics, try receiverText()]
        let (suffix, label) = (#/_(bucket|sum|count)$/#, #/(\w+)="/#)
        var exposed: Set<String> = []
        for line in texts.joined().components(separatedBy: "\n") where line.hasPrefix("rfmd_") {
            let name = String(line.prefix { $0 != "{" && $0 != " " })
            let family: String = name.replacing(suffix, with: "")
            let labels: [String] = line.matches(of: label).map { String($0.1) }
            let list: String = labels.filter { $0 != "le" }.joined(separator: ",")
            exposed.insert(list.isEmpty ? "`\(family)`" : "`\(family){\(list)}`")
        }
        #expect(exposed.count > 80)
        let page = try Repository.text("docs/reference/metrics.md")
        let missing: [String] = exposed.sorted().filter { !page.containsBytes(of: $0) }
        #expect(missing.isEmpty, "correct scripts/docgen/subjects/metrics.toml, and run `make reference`")
    }

    @Test func manualDocumentsEveryAlert() throws {
        let alerts = try Repository.text("docs/alerts/rfmd.rules.yml").matches(of: #/alert: (\w+)/#).map {
            String($0.1)
        }
        #expect(alerts.count >= 9)
        let rules = try Repository.text("docs/alerts/rfmd.rules.yml")
        let runbook = try Repository.text("docs/operate/monitor.md")
        for alert in alerts {
            #expect(runbook.contains("| <a id=\"\(alert)\"></a>`\(alert)` |"), "monitor.md has no row for \(alert)")
            #expect(rules.contains("operate/monitor.md#\(alert)\""))
        }
    }
}
