// Carries out a requested undo of an import for `rfmd serve`. It stops only the daemon and the nightly jobs, and restores
// in a child process. The request is a file, so the next start finishes an undo that was interrupted. The undo
// ends when the daemon has caught up and the cockpit shows the result.
import Cockpit
import Config
import Daemon
import Folders
import Hosting
import Model
import Processes
import Repairs
import Settings
import Telemetry
import TextIO
import Threads

/// Only the supervisor's thread uses it.
final class UndoJob {
    private typealias Ending = (hasSucceeded: Bool, output: String)

    private let daemon: HostedService
    private let cockpit: HostedService
    private let board: StatusBoard
    private let jobs: NightlyJobs
    private let logger: Logger
    private let ending = Mailbox<Ending>()
    private var child: ChildProcess?
    private var requester: String?
    /// In monotonic ms. Until then the daemon may start, so that it reports the unfinished restore.
    private var retryAt: Int64 = 0
    /// A time in ms that is later than the start of the former state, and no later than that of the restored one.
    private var replacedAfter: Int64 = 0
    /// After the restore, until when the undo waits for the cockpit, in monotonic ms. It keeps imports out meanwhile.
    private var waitsUntil: Int64?
    /// Before the restore, until when the daemon may read the rest of the import, in monotonic ms.
    private var readsUntil: Int64?

    private static let retryMilliseconds: Int64 = 15_000
    private static let patienceSeconds = 3_600
    private static var endOfPatience: Int64 { TrustedClock.monotonic() + Int64(patienceSeconds) * 1_000 }

    init(_ services: HostedServices, _ board: StatusBoard, _ jobs: NightlyJobs, _ logger: Logger) {
        (daemon, cockpit) = (services.daemon, services.cockpit)
        (self.board, self.jobs, self.logger) = (board, jobs, logger)
    }

    /// While this is true, the daemon must not start, and the configuration must not change.
    var isRunning: Bool { requester != nil }

    func poll(_ configuration: Configuration) {
        let settings = configuration.settings
        if let ending = ending.take() { return finish(ending, configuration) }
        let point = UndoPoint(settings)
        if let waitsUntil { return endIfShown(point, isOverdue: TrustedClock.monotonic() > waitsUntil) }
        if !isRunning, TrustedClock.monotonic() >= retryAt, let person = point.requester {
            if awaitsDaemon(configuration) { return }
            replacedAfter = min(point.latest?.time ?? .min, TrustedClock().now())
            requester = person
            jobs.stop()
            daemon.requestStop()
        }
        guard isRunning, child == nil, !daemon.isRunning else { return }
        do throws(TextFailure) {
            let started = try ChildProcess(
                ["undo", "--scheduled", "--config", settings.file], input: settings.files.encoded)
            child = started
            SystemThread.detached("undo") { [ending] in
                ending.put(started.waitForExit(patience: UndoJob.patienceSeconds))
            }
        } catch { finish((false, error.text), configuration) }
    }

    /// If the daemon fails or takes too long, the wait ends, and the restore refuses the undo.
    private func awaitsDaemon(_ configuration: Configuration) -> Bool {
        let deadline = readsUntil ?? Self.endOfPatience
        let mayWait = daemon.problem == nil && TrustedClock.monotonic() < deadline
        let waits = mayWait && (try? ImportUndo(configuration).needsDaemon(.terminal)) == true
        readsUntil = waits ? deadline : nil
        return waits
    }

    private func finish(_ ending: Ending, _ configuration: Configuration) {
        let person = [("person", requester ?? "")]
        (child, requester) = (nil, nil)
        if ending.hasSucceeded {
            UndoPoint(configuration.settings).setObstacle(nil)
            waitsUntil = Self.endOfPatience
            let losses = UndoPoint(configuration.settings).losses.joined(separator: "; ")
            if !losses.isEmpty {
                logger.warning(.undoLostRecords, "other records are missing after the undo", [("losses", losses)])
            }
        } else {
            let reason = String((ending.output.split(separator: "\n").last ?? "").trimmingPrefix("rfmd undo: "))
            logger.log(
                .error, .undoFailed, "the latest import was not taken back", person + [("reason", reason)], id: reason)
            ImportUndo(configuration).noteFailure(reason)
            if UndoPoint(configuration.settings).requester != nil {
                retryAt = TrustedClock.monotonic() + Self.retryMilliseconds
            }
        }
        jobs.begin()
        // This ends the delay of a daemon that has failed before.
        daemon.reload(ReloadRequest { _ in })
    }

    private func endIfShown(_ point: UndoPoint, isOverdue: Bool) {
        // A command may have ended the undo while this process was starting.
        if let person = point.requester, !point.hasBackup {
            if let problem = daemon.problem { return point.setObstacle("the daemon is not running: \(problem)") }
            guard daemon.phase == .ready else { return }
            point.setObstacle(nil)
            let isShown = board.shownStateTime.map { $0 >= replacedAfter } ?? false
            guard isShown || cockpit.problem != nil || isOverdue else { return }
            point.endUndo()
            logger.notice(.importUndone, "the latest import was taken back", [("person", person)])
        }
        waitsUntil = nil
        jobs.makeDue()
    }

    func stop() { child?.terminate() }
}
