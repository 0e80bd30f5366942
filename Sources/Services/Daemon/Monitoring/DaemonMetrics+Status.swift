// The daemon's status for the other services and for `rfmd status`. It comes from the same values as the metrics.
import Codec
import Folders
import Hosting
import Intake
import Model
import Processes
import Reporting
import TextIO
import Worker

extension DaemonMetrics {
    private static let maxMemoryShare = 0.9
    /// A state that is ahead of the clock by fewer ms is soon right again without a repair.
    private static let maxStateLead: Int64 = 3_600_000

    var status: ServiceStatus {
        var status = ServiceStatus()
        status.daemon = report
        status.sources = SourcesReport(intake?.intake)
        status.problems =
            memoryProblems(status.daemon) + unserved.problems + clockProblems + ruleProblems + otherProblems
        status.problems += (status.sources?.problems ?? []) + statusProblems + (backups?.problems ?? [])
        // One cause is one problem.
        if settings.lastReloadFailed { status.problems.removeAll { $0.kind == .configurationInvalid } }
        let reasons = RejectionReason.allCases.sorted { $0.name < $1.name }
        for (topic, counts) in countsByTopic {
            for reason in reasons where counts.records[reason] > 0 {
                status.refusals.append(.init(topic: topic, reason: reason.name, count: Int64(counts.records[reason])))
            }
        }
        return status
    }

    private var report: DaemonReport {
        var report = DaemonReport()
        let (counts, totals) = StatusLine.sum(workers)
        report.version = programVersion
        (report.failedChecks, report.groupShards) = (failedChecks, groupShards)
        (report.rulesNumber, report.newestRulesNumber) = (rulesNumbers?.own, rulesNumbers?.newest)
        for (result, count) in counts.byResult { report.records[result] = count }
        for shard in workers.flatMap(\.shards) {
            report.shards[shard.index] = DaemonReport.Shard(
                lagRecords: shard.lag.map { Double($0) },
                lagSeconds: shard.lag.flatMap { seconds(lag: $0, since: shard.waitingSince) },
                snapshotAgeSeconds: shard.snapshot.map { Double(monotonicNow - $0.writtenAt) / 1_000 })
        }
        let lags = report.shards.values.compactMap(\.lagRecords)
        report.figures[.upSeconds] = Double(now) / 1_000 - ProcessMetrics.start
        report.figures[.memoryBytes] = ProcessMetrics.residentBytes()
        report.figures[.memoryLimitBytes] = Double(settings.memoryLimit)
        report.figures[.lagRecords] = lags.isEmpty ? nil : lags.reduce(0, +)
        report.figures[.lagSeconds] = report.shards.values.compactMap(\.lagSeconds).max()
        if !unserved.isEmpty {
            let records = (report.figures[.lagRecords] ?? 0) + Double(unserved.records)
            report.figures[.lagRecords] = unserved.lacksIntake ? nil : records
            report.figures[.lagSeconds] = max(report.figures[.lagSeconds] ?? 0, Double(unserved.milliseconds) / 1_000)
        }
        report.figures[.recoveries] = Double(totals.recoveries)
        report.figures[.snapshotAgeSeconds] = report.shards.values.compactMap(\.snapshotAgeSeconds).max()
        report.figures[.backupAgeSeconds] = backups?.findings?.lastSuccess.map { Double(now - $0) / 1_000 }
        return report
    }

    private func memoryProblems(_ report: DaemonReport) -> [HealthProblem] {
        guard let used = report.figures[.memoryBytes], used >= Self.maxMemoryShare * Double(settings.memoryLimit) else {
            return []
        }
        let text = "rfmd uses \(Int(used) >> 20) of its \(settings.memoryLimit >> 20) MiB of memory"
        return [HealthProblem(.memoryNearlyFull, text, remedy: "add memory before the system stops rfmd")]
    }

    private var clockProblems: [HealthProblem] {
        let latest = workers.flatMap(\.shards).compactMap(\.clock).max()
        guard usesWallClock, let latest, latest > now + Self.maxStateLead else { return [] }
        let text = "customers are evaluated as of \(CivilTime.text(latest)), which is ahead of the clock"
        let remedy = "correct the clock or, if it is right, stop rfmd and run 'rfmd recount --keep-orders'"
        return [HealthProblem(.stateAhead, text, remedy: remedy)]
    }

    private var statusProblems: [HealthProblem] {
        (intake?.intake?.guessedStatuses ?? []).map { status in
            let options = ShellText.line(["--topic", status.topic, "--status", "\(status.name)=counts"])
            return HealthProblem(
                .statusUnknown, about: status.topic,
                "orders of '\(status.topic)' have the unknown status '\(ShellText.escaped(status.name))', and count only if they have been paid",
                remedy:
                    "if they are sales, run: rfmd add source woocommerce \(options) (write =gone if they are cancelled, or =pending if they are unpaid)"
            )
        }
    }

    private var ruleProblems: [HealthProblem] {
        var problems: [HealthProblem] = []
        if workers.flatMap(\.shards).contains(where: \.isAwaitingImport) {
            let text = "some customers lack orders since the recount, so their events wait for the import"
            let remedy =
                "import all files again or, to go on without them, stop rfmd and run 'rfmd recount --keep-orders'"
            problems.append(HealthProblem(.importAwaited, text, remedy: remedy))
        }
        if areActionsPaused == true {
            let pause = HealthProblem(.actionsPaused, "actions are paused", remedy: ActionPause.remedy)
            problems.append(holdsEverything ? ActionPause.holdProblem : pause)
        }
        if settings.lastReloadFailed {
            let text = "the last reload was rejected and the previous configuration is still active"
            problems.append(HealthProblem(.reloadRejected, text, remedy: "correct the file, and run 'rfmd reload'"))
        }
        if edits?.problems.isEmpty == false {
            let remedy = "see 'rfmd edits', and correct or discard them in the cockpit"
            problems.append(HealthProblem(.editsLeftOut, "some of the cockpit's edits are left out", remedy: remedy))
        }
        return problems
    }
}

extension RecordCounts {
    var byResult: [(result: String, count: Double)] {
        [("accepted", accepted), ("duplicate", duplicates), ("skipped", skipped), ("rejected", rejected)].map {
            ($0, Double($1))
        }
    }
}
