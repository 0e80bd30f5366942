// Formats the output of `rfmd status` and `rfmd top`, as text or JSON, from a running daemon's /metrics, /readyz
// and /health.
//
// The output uses three rfmd terms. A shard is the customer state of one partition. The intake is the stage that maps
// source records and repartitions them by customer. A fit is a trained churn model plus population statistics.
import Codec
import Config
import Folders
import Hosting
import Intake
import Model
import Options
import Processes
import Reporting
import Supervisor
import Telemetry
import TextIO
import Threads
import Webhooks
import Worker

struct DaemonStatus {
    /// The time of the scrape, in seconds on the monotonic clock.
    var scrapedAt: Double
    var scraped: ScrapedMetrics
    /// A daemon that has not been restarted since an upgrade from 0.5.0 has no /health, but the other two.
    var health = ShopHealth.unknown
    /// The failed /readyz checks, which explain why records are not being processed. The list is empty if the daemon is
    /// ready.
    var failedChecks: [String]
    private let terms: TransportTerms
    var installation = Installation.processes

    /// `readiness` is the body of /readyz?verbose, which has one line per check.
    init(scrapedAt: Double, metrics: String, readiness: String, terms: TransportTerms = .kafka) {
        (self.scrapedAt, scraped) = (scrapedAt, ScrapedMetrics(metrics))
        failedChecks = readiness.split(separator: "\n").filter { $0.hasPrefix("[-]") }.map { String($0.dropFirst(3)) }
        self.terms = terms
    }

    /// Splits a failed check of `rfmd serve` that is about one of its services.
    private static func stoppedService(in check: String) -> (name: Substring, reason: Substring)? {
        check.wholeMatch(of: /(daemon|cockpit|sender|receiver) failed: (.*)/).map { ($0.1, $0.2) }
    }

    var hasStoppedService: Bool {
        failedChecks.compactMap(Self.stoppedService).contains { $0.reason != ServeProcess.startingReason }
    }
    var isDaemonStopped: Bool { failedChecks.contains { Self.stoppedService(in: $0)?.name == "daemon" } }

    /// Whether a worker or the intake has written a dead letter since the daemon started.
    var hasDeadLetters: Bool {
        ["dead_letters_total", "intake_records_rejected_total"].contains { (scraped.sum($0) ?? 0) > 0 }
    }

    /// Whether the brokers respond, but do not know a topic that the daemon reads. The words are librdkafka's.
    var lacksTopic: Bool { failedChecks.contains { $0.contains("Unknown topic or partition") } }

    /// These do not keep the daemon from being ready.
    private var otherProblems: [String] { health.problems.filter { !$0.kind.failsReadiness }.map(\.line) }

    // MARK: Terminal output

    private static let intakeLoadCheck = "intake failed: recovering"

    /// Plain words for the checks that fail during every start or restore, and pass by themselves.
    private static let progressTexts = [
        "recovered failed: starting": "the daemon is starting",
        "recovered failed: recovering": "the daemon is loading its state",
        "intake failed: starting": "the intake is starting",
        intakeLoadCheck: "the intake is loading its state",
        "restore failed:": "after the restore,",
    ]

    /// Renders the status as text that lists at most `rows` shards. Rates per second are computed against `previous`,
    /// an earlier status.
    func text(at address: String, since previous: DaemonStatus? = nil, rows: Int = 12) -> String {
        let problems = failedChecks.map { check in
            guard let (name, reason) = Self.stoppedService(in: check) else {
                return Self.progressTexts.reduce(check) { $0.replacing($1.key, with: $1.value) }
            }
            if reason == ServeProcess.startingReason { return "the \(name) is starting" }
            return "the \(name) is not running: \(reason.replacing(RefusalNote.pointer, with: ""))"
        }
        let state = problems.isEmpty ? "ready" : "not ready: \(problems.joined(separator: "; "))"
        if isDaemonStopped { return "rfmd at \(address)\n\(state)\n" }
        let up =
            scraped.process("start_time_seconds").map { ", up \(DaemonStatus.formatDuration(nowSeconds - $0))" } ?? ""
        var lines = ["rfmd \(scraped.version) at \(address)\(up)", state]
        lines += otherProblems.map { "problem: \($0)" }
        lines.append("")
        lines += TextTable.lines(summary(since: previous))
        if let instances = health.group?.lines, !instances.isEmpty { lines += [""] + instances }
        let shards = terms.clusterDetail(shardRows(limit: rows))
        if !shards.isEmpty { lines += [""] + TextTable.lines(shards) }
        return lines.joined(separator: "\n") + "\n"
    }

    private var nowSeconds: Double { Double(TrustedClock.systemClocks().real) / 1_000 }

    private func summary(since previous: DaemonStatus?) -> [[String]] {
        let number = { (name: String) in DaemonStatus.number(scraped.sum(name)) }
        func counted(_ name: String, _ singular: String, _ plural: String? = nil) -> String {
            DaemonStatus.counted(scraped.sum(name), singular, plural)
        }
        // The intake writes its own dead letters, which `dead_letters_total` does not count.
        let workerDeadLetters = scraped.sum("dead_letters_total")
        let deadLetters = DaemonStatus.counted(
            workerDeadLetters.map { $0 + (scraped.sum("intake_records_rejected_total") ?? 0) }, "dead letter")
        let inShards = terms.clusterDetail(" in \(counted("shards", "shard"))")
        let isUnassigned = scraped["shards"] == 0 && terms.describesCluster
        var rows = [
            [
                "customers",
                "\(number("customers"))\(inShards), \(DaemonStatus.formatBytes(scraped.sum("state_bytes")))",
            ],
            [
                "lag",
                groupLag(own: isUnassigned ? "none: this process has no shards" : lag("lag_records", "lag_seconds")),
            ],
            [
                "records",
                "\(number("records_total"))\(rate("records_total", since: previous)): "
                    + results("records_total", ["accepted", "duplicate", "skipped", "rejected"]),
            ],
        ]
        let rejected =
            scraped.all("records_rejected_total")
            + scraped.all("intake_records_rejected_total").map { (label: "\($0.label) (intake)", value: $0.value) }
        let reasons = rejected.filter { $0.value > 0 }
        if !reasons.isEmpty {
            rows.append([
                "rejected", reasons.map { "\($0.label) \(DaemonStatus.number($0.value))" }.joined(separator: ", "),
            ])
        }
        rows += [
            [
                "sent",
                "\(counted("events_total", "event"))\(rate("events_total", since: previous)), \(deadLetters); "
                    + "\(counted("deadlines_fired_total", "timer")) fired",
            ],
            ["commits", "\(counted("batches_total", "batch", "batches")), \(meanCommit(since: previous))"],
            ["snapshots", snapshots],
            [
                "recoveries",
                "\(number("recoveries_total"))\(scraped["recovery_duration_seconds"].map { ", the last took \(DaemonStatus.formatDuration($0))" } ?? "")",
            ],
            [
                "memory",
                "\(DaemonStatus.formatBytes(scraped.process("resident_memory_bytes"))) of \(DaemonStatus.formatBytes(scraped["memory_limit_bytes"]))",
            ],
        ]
        if let bytes = scraped["log_bytes"] {
            let free = scraped["log_free_disk_bytes"].map { ", \(DaemonStatus.formatBytes($0)) free on its disk" }
            rows.append(["log", DaemonStatus.formatBytes(bytes) + (free ?? "")])
        }
        if let time = scraped["backup_last_success_timestamp_seconds"] {
            let age = DaemonStatus.formatDuration(nowSeconds - time)
            rows.append(["backup", time > 0 ? "\(age) old" : "none yet: '\(installation.backupCommand)' makes one"])
        }
        if scraped["edits_in_force"] ?? 0 > 0 {
            rows.append(["rules", "the file's, with \(counted("edits_in_force", "edit")); see 'rfmd edits'"])
        }
        if scraped["edits_overridden"] ?? 0 > 0 {
            rows.append(["overridden", "\(counted("edits_overridden", "edit")); \(OverrideChanges.advice)"])
        }
        if scraped["fit_missing"] != nil { rows += fitRows }
        if let known = scraped.all("orders_known_until_timestamp_seconds").map(\.value).min() {
            let (time, age) = (CivilTime.text(Int64(known * 1_000)), DaemonStatus.formatDuration(nowSeconds - known))
            rows.append(["orders", "known until \(time), \(age) ago; tiers and warnings wait for the next file"])
        }
        rows += health.sources.map(sourceRows) ?? []
        for pull in health.pulls {
            rows += [["pull", "'\(pull.topic)': \(progress(of: pull))"]] + pull.tally.lines.map { ["", $0] }
        }
        rows += health.unknownPaths.map { ["webhook", $0] }
        if let runsHere = scraped["intake_here"] {
            let intakeSummary =
                "lag \(lag("intake_lag_records", "intake_lag_seconds")); \(counted("intake_records_total", "record")): "
                + results("intake_records_total", ["used", "skipped", "rejected"])
            rows.append(["intake", runsHere == 1 ? intakeSummary : whyNoIntakeRunsHere])
        }
        if let open = scraped["identity_open_merges"] {
            let age = DaemonStatus.formatDuration(scraped["identity_oldest_open_merge_seconds"] ?? 0)
            let merges = open > 0 ? "\(number("identity_open_merges")) open, the oldest for \(age)" : "none open"
            rows.append(["merges", "\(counted("identity_aliases", "merged id")); \(merges)"])
        }
        if scraped["erased_ids"] != nil { rows.append(["erasure", counted("erased_ids", "erased id")]) }
        return rows
    }

    private var whyNoIntakeRunsHere: String {
        if failedChecks.contains(where: { $0.hasPrefix(Self.intakeLoadCheck) }) { return "loading its state" }
        if !terms.describesCluster { return "starting" }
        return failedChecks.isEmpty && !lacksIntake
            ? "running in another process of the group" : "not running in this process"
    }

    private func sourceRows(_ sources: SourcesReport) -> [[String]] {
        var rows =
            sources.areActionsHeld ? [["actions", "those that silence triggered wait for the missing orders"]] : []
        rows += sources.gapAdvice.map { ["outage", $0] }
        for topic in sources.flows.filter(\.isSourceOrders).map(\.topic) {
            let deliveries = sources.flows.filter { $0.topic == topic }.compactMap { flow in
                flow.latest.map {
                    "the latest \(flow.kind.noun) \(DaemonStatus.formatDuration(nowSeconds - Double($0) / 1_000)) ago"
                }
            }
            let refusals = sources.refusals.filter { $0.topic == topic }
            // Every shop of `rfmd serve` has this input, and most never use it.
            if topic == ShopSetup.input && deliveries.isEmpty && refusals.isEmpty { continue }
            let summary = deliveries.isEmpty ? "no live order yet" : deliveries.joined(separator: ", ")
            rows.append(["source", "\(topic): \(summary)"])
            for refusal in refusals {
                let explanation = ReceiveRoute.Refusal(rawValue: refusal.reason)?.advice ?? refusal.reason
                rows.append(["", "refused \(refusal.count): \(explanation)"])
            }
        }
        return rows
    }

    private func progress(of pull: PullProgress) -> String {
        pull.polledAt.map { "fetched \(DaemonStatus.formatDuration(nowSeconds - Double($0) / 1_000)) ago" }
            ?? "fetching the history, \(DaemonStatus.counted(Double(pull.ordersRead), "order")) so far"
    }

    private var fitRows: [[String]] {
        var text =
            "none, although the rules need one: rfmd makes it once there is enough data, and 'rfmd fit' says what is missing"
        if scraped["fit_awaited"] == 1 { text = "the first is being made, and live records wait for it" }
        if let id = scraped.all("fit_info").first?.label, let published = scraped["fit_published_timestamp_seconds"] {
            text =
                "\(id), published \(DaemonStatus.formatDuration(nowSeconds - published)) ago"
                + (scraped["fit_missing"] == 1 ? "; it has no model, although the rules need one" : "")
        }
        let heldBack = scraped.all("fit_held_back_moved_ratio").map { id, ratio in
            [
                "refit",
                "held back: it would move \(DaemonStatus.roundedText(ratio * 100)) % of customers; 'rfmd fit --restore \(id)' applies it",
            ]
        }
        return [["fit", text]] + heldBack
    }

    /// Formats a counter broken down by its result label, such as `17 accepted, 3 skipped`.
    private func results(_ name: String, _ results: [String]) -> String {
        results.map { "\(DaemonStatus.number(scraped[name, $0])) \($0)" }.joined(separator: ", ")
    }

    private var lacksIntake: Bool { scraped["group_shards"] != nil && scraped["unserved_lag_records"] == nil }

    /// Says which shards `own` covers, unless this process has them all, and adds what waits for the others.
    private func groupLag(own: String) -> String {
        guard let all = scraped["group_shards"], let shards = scraped["shards"] else { return own }
        if lacksIntake { return "not known: nobody serves the intake" }
        let waiting = scraped["unserved_lag_records"] ?? 0
        let text = shards > 0 && shards < all ? "\(own), in \(Int(shards)) of \(Int(all)) shards" : own
        guard let unserved = scraped["unserved_shards"], unserved > 0 else { return text }
        return "\(DaemonStatus.counted(waiting, "record")) in \(DaemonStatus.counted(unserved, "shard")) that nobody "
            + "serves; here \(text)"
    }

    private func lag(_ records: String, _ seconds: String) -> String {
        guard let lag = scraped.sum(records) else {
            return "not known yet" + terms.clusterDetail(": no broker has reported the end offsets of the inputs")
        }
        let age =
            scraped.maximum(seconds).flatMap { $0 > 0 ? ", the oldest \(DaemonStatus.formatDuration($0)) old" : nil }
            ?? ""
        return DaemonStatus.counted(lag, "record") + age
    }

    private func rate(_ name: String, since previous: DaemonStatus?) -> String {
        guard let previous, let now = scraped.sum(name), let then = previous.scraped.sum(name), now >= then,
            scrapedAt > previous.scrapedAt
        else { return "" }
        return " (\(DaemonStatus.number((now - then) / (scrapedAt - previous.scrapedAt))) per second)"
    }

    private func meanCommit(since previous: DaemonStatus?) -> String {
        let (sum, count) = ("commit_duration_seconds_sum", "commit_duration_seconds_count")
        let earlier = previous.map { ($0.scraped[sum] ?? 0, $0.scraped[count] ?? 0) } ?? (0, 0)
        let seconds = (scraped[sum] ?? 0) - earlier.0
        let commits = (scraped[count] ?? 0) - earlier.1
        return commits > 0 ? "\(DaemonStatus.formatDuration(seconds / commits)) each" : "none recently"
    }

    private var snapshots: String {
        guard let oldest = scraped.all("snapshot_last_success_timestamp_seconds").map(\.value).min() else {
            return "none written since the start"
        }
        let failures = scraped["snapshot_failures_total"] ?? 0
        return
            "\(DaemonStatus.formatDuration(nowSeconds - oldest)) old at most, \(DaemonStatus.formatBytes(scraped.sum("snapshot_size_bytes"))), "
            + "written in \(DaemonStatus.formatDuration(scraped.maximum("snapshot_duration_seconds") ?? 0))"
            + (failures > 0 ? "; \(DaemonStatus.number(failures)) could not be written" : "")
    }

    /// Returns the table of shards. If not all shards fit, the table lists those with the highest lag.
    private func shardRows(limit: Int) -> [[String]] {
        var shards = scraped.all("customers").map(\.label)
        let omitted = shards.count - limit
        if omitted > 0 {
            let lag = { (shard: String) in scraped["lag_records", shard] ?? .infinity }
            shards = shards.sorted { lag($0) > lag($1) }.prefix(limit).sorted { (Int($0) ?? 0) < (Int($1) ?? 0) }
        }
        if shards.isEmpty { return [] }
        var rows = [["shard", "customers", "state", "lag", "behind", "not in a snapshot"]]
        rows += shards.map { shard in
            [
                shard, DaemonStatus.number(scraped["customers", shard]),
                DaemonStatus.formatBytes(scraped["state_bytes", shard]),
                DaemonStatus.number(scraped["lag_records", shard]),
                scraped["lag_seconds", shard].map(DaemonStatus.formatDuration) ?? "-",
                scraped["snapshot_unsaved_seconds", shard].map(DaemonStatus.formatDuration) ?? "-",
            ]
        }
        return omitted > 0 ? rows + [["and \(omitted) more with less lag"]] : rows
    }

    // MARK: Number formatting

    /// Formats a number as 1,234,567, or as a dash if it is unknown.
    private static func number(_ value: Double?) -> String {
        guard let value, let whole = Int64(exactly: value.rounded()) else { return "-" }
        var digits = ""
        for (index, digit) in String(abs(whole)).reversed().enumerated() {
            if index > 0 && index % 3 == 0 { digits = ",\(digits)" }
            digits = "\(digit)\(digits)"
        }
        return whole < 0 ? "-\(digits)" : digits
    }

    /// Formats a number with a noun, such as `1 shard` or `1,024 shards`.
    private static func counted(_ value: Double?, _ singular: String, _ plural: String? = nil) -> String {
        let noun: String = value == 1 ? singular : plural ?? "\(singular)s"
        return "\(number(value)) \(noun)"
    }

    private static func formatBytes(_ value: Double?) -> String {
        guard var value else { return "-" }
        for unit in ["B", "KiB", "MiB", "GiB"] {
            if value < 1_000 { return "\(roundedText(value)) \(unit)" }
            value /= 1_024
        }
        return "\(roundedText(value)) TiB"
    }

    /// Formats a duration in at most two units, such as `3 h 20 min`.
    private static func formatDuration(_ seconds: Double) -> String {
        if seconds < 1 { return "\(Int64((max(0, seconds) * 1_000).rounded())) ms" }
        if seconds < 60 { return "\(roundedText(seconds)) s" }
        let whole = Int64(seconds)
        if whole < 3_600 { return "\(whole / 60) min \(whole % 60) s" }
        if whole < 86_400 { return "\(whole / 3_600) h \(whole % 3_600 / 60) min" }
        return "\(whole / 86_400) d \(whole % 86_400 / 3_600) h"
    }

    /// Rounds a value to one decimal place if it is below 10, and otherwise to an integer.
    private static func roundedText(_ value: Double) -> String {
        value < 10 && value != value.rounded() ? "\((value * 10).rounded() / 10)" : "\(Int64(value.rounded()))"
    }

    // MARK: JSON output

    /// The status as one JSON object. Metrics are keyed by name without the `rfmd_` prefix, and then by label if they
    /// have one.
    var json: String {
        let buffer = ByteBuffer()
        buffer.append(contentsOf: "{\"ready\":")
        buffer.append(text: failedChecks.isEmpty ? "true" : "false")
        buffer.append(contentsOf: ",\"problems\":[")
        for (index, problem) in (failedChecks + otherProblems).enumerated() {
            if index > 0 { buffer.append(UInt8(ascii: ",")) }
            buffer.appendJSON(problem)
        }
        buffer.append(contentsOf: "],\"version\":")
        buffer.appendJSON(scraped.version)
        if let group = health.group {
            buffer.append(UInt8(ascii: ","))
            buffer.append(contentsOf: Array(JSONWriter.encoded(group.write).dropFirst().dropLast()))
        }
        for (name, samples) in scraped.samplesByName {
            buffer.append(UInt8(ascii: ","))
            buffer.appendJSON(name)
            buffer.append(UInt8(ascii: ":"))
            if samples.count == 1, samples[0].label.isEmpty {
                buffer.append(text: ScrapedMetrics.text(samples[0].value))
                continue
            }
            for (index, sample) in samples.enumerated() {
                buffer.append(UInt8(ascii: index == 0 ? "{" : ","))
                buffer.appendJSON(sample.label)
                buffer.append(UInt8(ascii: ":"))
                buffer.append(text: ScrapedMetrics.text(sample.value))
            }
            buffer.append(UInt8(ascii: "}"))
        }
        buffer.append(contentsOf: "}\n")
        return String(decoding: buffer.bytes, as: UTF8.self)
    }
}

extension HealthProblem {
    var line: String { "\(text): \(remedy)" }
}
