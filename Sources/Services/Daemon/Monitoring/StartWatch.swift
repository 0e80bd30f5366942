// Repeats the checks of a start while the daemon runs, so that the health says now why the next start would be refused.
// It checks the file as it is on the disk against the brokers that this file names. `ConfigurationCheck` reports a file
// that cannot be loaded at all.
import Codec
import Config
import Feed
import Folders
import Hosting
import Model
import Reporting
import Settings
import Synchronization
import Threads
import Topics
import Worker

final class StartWatch: Sendable {
    private let latest = Mutex<HealthProblem?>(nil)
    private let thread = FeedThread()

    private static let intervalMilliseconds: Int64 = 30_000
    /// A refusal counts only if a second check agrees after this many ms, because a broker's metadata may be stale.
    private static let confirmationMilliseconds: Int64 = 3_000

    var problems: [HealthProblem] { latest.withLock { $0.map { [$0] } ?? [] } }

    /// `running` returns the file that the daemon has loaded, and `next` the one that a start would load, if it could.
    func start(running: @escaping @Sendable () -> Configuration, next: @escaping @Sendable () -> Configuration?) {
        thread.start("start-watch") { [self] in
            SystemThread.lowerPriority()
            var (check, dueAt) = (Check(), TrustedClock.monotonic() + Self.intervalMilliseconds)
            var isSuspect = false
            thread.repeatUntilStopped(pause: 1_000) {
                guard TrustedClock.monotonic() >= dueAt else { return }
                do throws(TransportFailure) {
                    let problem = try check.problem(of: next() ?? running(), after: running())
                    if exchange(&isSuspect, with: problem != nil) || problem == nil { latest.withLock { $0 = problem } }
                } catch {
                    // A start waits for brokers that are away, and the readiness reports them.
                }
                let isUnconfirmed = isSuspect && problems.isEmpty
                dueAt =
                    TrustedClock.monotonic()
                    + (isUnconfirmed ? Self.confirmationMilliseconds : Self.intervalMilliseconds)
            }
        }
    }

    func stop() { thread.requestStop() }

    /// Keeps its client and its verdict on the rules for as long as the file allows.
    private struct Check {
        private var connection: (file: Configuration, admin: any TopicAdmin)?
        private var acceptedRules: Digest?

        mutating func problem(of next: Configuration, after running: Configuration) throws(TransportFailure)
            -> HealthProblem?
        {
            let hasNewRules = next.version.digest != running.version.digest && next.version.digest != acceptedRules
            // A start sets up the topics of the embedded log by itself.
            guard next.settings.hasRemoteTopics || hasNewRules else { return nil }
            let client = next.brokers(instance: "\(next.instance)-start-check") { _, _, _ in }
            do throws(TransportFailure) {
                if let problem = try topicProblem(of: next, client, hasNewRules: hasNewRules) { return problem }
                guard hasNewRules else { return nil }
                if let reason = try CommittedRules(comparedTo: next, client).problem { return Self.fileProblem(reason) }
                acceptedRules = next.version.digest
                return nil
            } catch {
                connection = nil
                if case .denied(let text) = error { return Self.topicProblem(text) }
                guard !next.hasBrokers(of: running) else { throw error }
                return Self.fileProblem("its new settings for Kafka do not work: \(error.text)")
            }
        }

        private mutating func topicProblem(of next: Configuration, _ client: any Brokers, hasNewRules: Bool)
            throws(TransportFailure) -> HealthProblem?
        {
            let admin =
                if let connection, next.hasBrokers(of: connection.file) { connection.admin } else { try client.admin() }
            connection = (next, admin)
            admin.poll()
            var preparation = TopicPreparation.dryRun(next, admin, client)
            // This check opens new clients each time, and a running daemon notices a lost topic by itself.
            preparation.lostTopicCheck = nil
            // This one reads the whole state, and the running rules have passed it.
            if !hasNewRules { preparation.checkIdentity = { _ in nil } }
            switch preparation.prepare() {
            case .success: return nil
            case .failure(.refused(let reason, _)): return Self.topicProblem(reason)
            case .failure(.upgradeRefused(let refusal)): return Self.fileProblem(refusal.reason)
            case .failure(.transport(let failure)): throw failure
            }
        }

        private static func topicProblem(_ reason: String) -> HealthProblem {
            HealthProblem(.topicsInvalid, "the topics would keep rfmd from starting again", remedy: reason)
        }

        private static func fileProblem(_ reason: String) -> HealthProblem {
            HealthProblem(
                .configurationInvalid, "rfmd would not start again with the file as it is now", remedy: reason)
        }
    }
}

extension Configuration {
    fileprivate func hasBrokers(of other: Configuration) -> Bool {
        settings.address == other.settings.address && settings.kafka.hasClientSettings(of: other.settings.kafka)
    }
}
