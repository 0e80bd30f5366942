// Checks the list of problems: what the daemon derives, how it travels between processes, and when it causes an alert.
import Codec
import Foundation
import HTTPServer
import History
import Hosting
import Intake
import Model
import TestSupport
import Testing

@testable import Commands
@testable import Daemon
@testable import Folders
@testable import Reporting
@testable import Settings
@testable import Worker

@Suite struct HealthTests {
    private static let hour: Int64 = 3_600_000

    @Test func theStatusCommandShowsWhatTheDaemonDerives() {
        var worker = WorkerStatus()
        worker.shards = [
            WorkerStatus.Shard(
                index: 0, batch: 3, clock: 0, customers: 1, stateBytes: 1, lag: 5, waitingSince: 0, isReplaying: false,
                snapshot: nil, unsavedSince: nil, inputs: [], tiers: nil, deadlines: 0)
        ]
        var daemon = DaemonMetrics(
            workers: [worker], settings: .init(memoryLimit: .max, snapshotIntervalMilliseconds: 1), now: 299_000,
            monotonicNow: Self.hour)
        #expect(daemon.status.problems == [])
        // An imported record has the date of its order, so its age does not show how long it has waited.
        daemon.now = 360_000
        #expect(daemon.status.problems == [])
        daemon.settings.memoryLimit = 1 << 20
        daemon.settings.lastReloadFailed = true
        daemon.areActionsPaused = true
        daemon.edits = EditStatus(edits: EditLog(group: "shop"), inForce: 0, problems: ["its destination is gone"])
        var status = DaemonStatus(scrapedAt: 0, metrics: daemon.text, readiness: "")
        status.health = ShopHealth(daemon: .success(daemon.status))
        let phrases = [
            "\nready\n", "of its 1 MiB of memory", "the last reload was rejected",
            "edits are left out", "'rfmd resume'",
        ]
        for phrase in phrases { #expect(status.text(at: "here").contains(phrase)) }
        #expect(daemon.text.contains("rfmd_health_problems{kind=\"memory_nearly_full\"} 1\n"))
    }

    @Test func aStatusIsTheSameInAnotherProcess() {
        var status = ServiceStatus(problems: [HealthProblem(.backupFailed, "\"备份\"\n", remedy: "try again")])
        status.daemon.version = "1"
        status.daemon.failedChecks = ["log failed: full"]
        status.daemon.figures = [.lagSeconds: 1.5, .recoveries: 0]
        status.daemon.records = ["accepted": 7]
        status.daemon.shards = [3: .init(lagRecords: 2, lagSeconds: nil, snapshotAgeSeconds: 0.25)]
        status.sources = SourcesReport(
            flows: [
                .init(topic: "a", kind: .orders, latest: 5, problem: .unreadable, gap: 1...2),
                .init(topic: "a", kind: .clicks, latest: nil, problem: .quiet),
                .init(topic: "*", kind: .orders, latest: 1, problem: nil),
            ], areActionsHeld: true)
        status.refusals = [.init(topic: "a", reason: "forged", count: 2)]
        status.unknownPaths = ["/b was refused"]
        #expect(ServiceStatus(decoding: String(decoding: status.encoded, as: UTF8.self)) == status)
        for other in ["", "not found", "[1]", #"{"status":"ok"}"#] { #expect(ServiceStatus(decoding: other) == nil) }
    }

    @Test func onlyAProblemThatLastsCausesAlerts() {
        let well = ShopHealth(daemon: .success(ServiceStatus()))
        let ill = ShopHealth(daemon: .success(ServiceStatus(problems: [.init(.backupFailed, "full", remedy: "free")])))
        let looks = [well, ill, well, ill, ill, ill, .unknown, well, ill, well, well]
        var (open, ids): ([OpenAlert], [String]) = ([], [])
        for minute in 1..<looks.count {
            let decision = AlertDecision(
                open: open, looks[minute], earlier: looks[minute - 1], source: "/s", now: Int64(minute))
            open = decision.open
            ids += decision.records.compactMap { Document.reading($0.value) { "\(minute) \($0.string("id") ?? "")" } }
        }
        #expect(ids == ["4 problem-4-raised", "10 problem-4-resolved"])
    }

    @Test func anEpisodeOfAnEarlierReleaseLastsUntilItsKindIsGone() {
        let paused = HealthProblem(.destinationPaused, about: "erp", "down", remedy: "look")
        let ill = ShopHealth(daemon: .success(ServiceStatus(problems: [paused])))
        let well = ShopHealth(daemon: .success(ServiceStatus()))
        let old = OpenAlert(name: "problem/destination_paused", raisedAt: 1, ladder: nil, rung: "destination_paused")
        let open = AlertDecision(open: [old], ill, earlier: ill, source: "/", now: 9).open
        #expect(open.map(\.name) == [old.name, "problem/destination_paused/erp"])
        #expect(AlertDecision(open: open, well, earlier: well, source: "/", now: 10).open == [])
    }

    @Test func aSeparateServiceThatStopsRespondingIsAProblem() throws {
        let (board, listen) = (StatusBoard(hasAllServices: false), "127.0.0.1:\(try reservePort())")
        var settings = Settings()
        settings.listen = Located(listen, location: FileLocation(line: 1, column: 1))
        #expect(board.health(settings).problems == [], "it may run on another machine")
        try withExtendedLifetime(HTTPServer(at: #require(ListenAddress(listen))) { _ in ServiceStatus().response }) {
            try wait(for: "its status") { board.health(settings).isComplete }
        }
        #expect(board.health(settings).problems.map(\.kind) == [.serviceSilent])
    }

    @Test func aBackupIsOverdueAfterThirtyHours() throws {
        let folder = try TemporaryFolder()
        var settings = Settings()
        settings.backup.folder = folder.url("backups").path
        settings.snapshots.folder.value = folder.url("snapshots").path
        let (watch, now) = (BackupWatch(settings), Int64(Date().timeIntervalSince1970) * 1_000)
        func kinds(afterHours hours: Int64) -> [HealthProblem.Kind] {
            watch.status(now: now + hours * Self.hour).problems.map(\.kind)
        }
        try wait(for: "a first backup to be overdue") { kinds(afterHours: 31) == [.backupOverdue] }
        #expect(kinds(afterHours: 29) == [])
        close(creat(try watch.folder.newPath(at: now - 20 * Self.hour), 0o600))
        try wait(for: "the next backup to be overdue") { kinds(afterHours: 11) == [.backupOverdue] }
        #expect(kinds(afterHours: 9) == [])
        withExtendedLifetime(folder) {}
    }

    @Test(arguments: HealthProblem.Kind.allCases) func thePageAndTheManualExplain(kind: HealthProblem.Kind) throws {
        #expect(try Repository.text("Sources/Page/en.json").contains("\"trouble.\(kind.rawValue)\""))
        #expect(try Repository.text("docs/operate/monitor.md").contains("| `\(kind.rawValue)` |"))
    }
}
