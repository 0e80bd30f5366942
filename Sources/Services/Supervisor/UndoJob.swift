// Carries out a requested undo of an import for `rfmd serve`. It stops only the daemon and the nightly jobs, and restores
// in a child process. The request is a file, so the next start finishes an undo that was interrupted.
import Config
import Folders
import Hosting
import Model
import Processes
import Repairs
import Settings
import Telemetry
import Threads

/// Only the supervisor's thread uses it.
final class UndoJob {
    private typealias Ending = (hasSucceeded: Bool, output: String)

    private let daemon: HostedService
    private let jobs: NightlyJobs
    private let logger: Logger
    private let ending = Mailbox<Ending>()
    private var child: ChildProcess?
    private var requester: String?
    /// In monotonic ms. Until then the daemon may start, so that it reports the unfinished restore.
    private var retryAt: Int64 = 0

    private static let retryMilliseconds: Int64 = 15_000
    private static let patienceSeconds = 3_600

    init(_ daemon: HostedService, _ jobs: NightlyJobs, _ logger: Logger) {
        (self.daemon, self.jobs, self.logger) = (daemon, jobs, logger)
    }

    /// While this is true, the daemon must not start, and the configuration must not change.
    var isRunning: Bool { requester != nil }

    func poll(_ configuration: Configuration) {
        let settings = configuration.settings
        if let ending = ending.take() { return finish(ending, configuration) }
        if !isRunning, TrustedClock.monotonic() >= retryAt, let person = UndoPoint(settings).requester {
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

    private func finish(_ ending: Ending, _ configuration: Configuration) {
        let person = [("person", requester ?? "")]
        (child, requester) = (nil, nil)
        if ending.hasSucceeded {
            logger.notice(.importUndone, "the latest import was taken back", person)
            jobs.makeDue()
        } else {
            let reason = String((ending.output.split(separator: "\n").last ?? "").trimmingPrefix("rfmd undo: "))
            logger.log(
                .error, .undoFailed, "the latest import was not taken back", person + [("reason", reason)], id: reason)
            ImportUndo(configuration).giveUp(because: reason)
            if UndoPoint(configuration.settings).requester != nil {
                retryAt = TrustedClock.monotonic() + Self.retryMilliseconds
            }
        }
        jobs.begin()
        // This ends the delay of a daemon that has failed before.
        daemon.reload(ReloadRequest { _ in })
    }

    func stop() { child?.terminate() }
}
