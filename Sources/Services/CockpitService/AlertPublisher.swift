// Evaluates alerts on a dedicated thread, and publishes an event when one is raised or resolved. An alert reports an
// unusual change in the shop's metrics, which is checked once an hour, or a problem in its health, which is checked
// once a minute. This runs in the cockpit (rfmd's web UI and query server). Each event is stored in an outbox before it
// is produced, so it can be resent unchanged after a crash or an outage.
import Cockpit
import Codec
import Config
import Feed
import Folders
import Glibc
import History
import Reporting
import Settings
import Telemetry
import Threads
import Topics
import Worker

final class AlertPublisher: Sendable {
    private let cockpit: Cockpit
    private let client: any Brokers
    private let topic: String
    private let path: String
    private let hasLoadedFits: @Sendable () -> Bool
    private let logger: Logger
    private let clock: TrustedClock
    private let thread = FeedThread()

    /// The delays in ms: `interval` between evaluations, `dataWait` while the data is incomplete, and `failureWait`
    /// after a failure.
    private static let (interval, dataWait, failureWait): (Int64, Int64, Int64) = (3_600_000, 2_000, 15_000)
    /// The time between two looks at the health, in ms.
    private static let healthInterval: Int64 = 60_000

    private struct Progress {
        /// The CloudEvents source. It is nil until a broker has reported the cluster's id.
        var source: String?
        var hasCheckedTopic = false
        /// When the next evaluation is due, in ms on the monotonic clock.
        var dueAt = TrustedClock.monotonic()
        /// The latest look at the health, and its time on the same clock.
        var look: (health: ShopHealth, at: Int64)?
    }

    /// Starts the thread. `hasLoadedFits` returns true once the published fits (fitted churn models) have been read.
    /// They are needed for the alert that a scheduled fit was not activated because it would move too many customers to
    /// another segment.
    init(
        _ cockpit: Cockpit, _ configuration: Configuration, _ logger: Logger,
        hasLoadedFits: @escaping @Sendable () -> Bool
    ) {
        (self.cockpit, self.logger, self.hasLoadedFits) = (cockpit, logger, hasLoadedFits)
        client = configuration.brokers(instance: "\(configuration.instance)-alerts")
        clock = TrustedClock(configuration.settings)
        topic = configuration.outputs.alerts
        path = "\(configuration.settings.cockpit.folder.value)/alerts.db"
        thread.start("alerts") { [self] in run() }
    }

    /// Returns without joining the thread, which may be blocked on a broker. Any events left in the outbox are
    /// published after the next start.
    func requestStop() { thread.requestStop() }

    private func run() {
        SystemThread.lowerPriority()
        var progress = Progress()
        while thread.shouldRun {
            let problem = step(&progress)
            if let problem, thread.shouldRun {
                logger.log(
                    .warning, .alertsStalled, "alerts are not being published", [("reason", problem)],
                    id: "alerts \(problem)")
            }
            let now = TrustedClock.monotonic()
            let dueAt = min(progress.dueAt, now + AlertPublisher.healthInterval)
            let wakeAt = problem == nil ? max(dueAt, now + AlertPublisher.dataWait) : now + AlertPublisher.failureWait
            while thread.shouldRun && TrustedClock.monotonic() < wakeAt { sleep(1) }
        }
    }

    /// Evaluates the alerts if an evaluation is due, and drains the outbox. Returns an error message, or nil on
    /// success.
    private func step(_ progress: inout Progress) -> String? {
        if cockpit.health().isCockpitStandby {
            (progress.dueAt, progress.look) = (TrustedClock.monotonic() + AlertPublisher.failureWait, nil)
            return nil
        }
        do {
            let store = try AlertStore(path)
            let source = try progress.source ?? fetchSource()
            progress.source = source
            func decide(_ readings: AlertReadings) throws -> AlertDecision {
                try save(in: store) { AlertDecision(open: $0, readings, source: source, now: $1) }
            }
            _ = try decide(cockpit.sourceReadings())
            try decideProblems(&progress, store, source: source)
            var historyProblem: String?
            var readings: AlertReadings?
            if TrustedClock.monotonic() >= progress.dueAt {
                do throws(DatabaseFailure) {
                    readings = try cockpit.alertReadings(hasLoadedFits: hasLoadedFits())
                } catch {
                    historyProblem = "the history cannot be read: \(error.text)"
                }
            }
            if let readings, thread.shouldRun {
                let decision = try decide(readings)
                progress.dueAt = TrustedClock.monotonic() + AlertPublisher.interval
                logger.notice(
                    .alertsEvaluated, "alerts evaluated",
                    [("open", String(decision.open.count)), ("events", String(decision.records.count))])
            }
            // The topic is also checked at start-up, so that a missing permission shows up before the first alert.
            if try store.oldestUnconfirmed() != nil || !progress.hasCheckedTopic {
                try createTopicIfMissing()
                progress.hasCheckedTopic = true
                try publish(store)
            }
            let isOverdue = TrustedClock.monotonic() - progress.dueAt > 600_000
            return historyProblem
                ?? (isOverdue ? "the cockpit's data has been incomplete or stale for ten minutes" : nil)
        } catch let failure as DatabaseFailure {
            let advice = "; move the file aside, and any alerts that still apply will be raised again"
            return "\(path): \(failure.text)\(failure.isCorrupt ? advice : "")"
        } catch { return "\(topic): \(failureText(error))" }
    }

    private func decideProblems(_ progress: inout Progress, _ store: AlertStore, source: String) throws {
        let now = TrustedClock.monotonic()
        if let look = progress.look, now - look.at < AlertPublisher.healthInterval { return }
        let health = cockpit.health()
        guard let earlier = exchange(&progress.look, with: (health, now))?.health else { return }
        _ = try save(in: store) { AlertDecision(open: $0, health, earlier: earlier, source: source, now: $1) }
    }

    private func save(in store: AlertStore, _ decide: (_ open: [OpenAlert], _ now: Int64) -> AlertDecision) throws
        -> AlertDecision
    {
        let decision = decide(try store.openAlerts(), clock.now())
        if !decision.records.isEmpty { try store.save(open: decision.open, appending: decision.records) }
        return decision
    }

    private func fetchSource() throws(TransportFailure) -> String {
        EventEncoder.source(cluster: try client.admin().clusterID(), group: client.group)
    }

    private func createTopicIfMissing() throws(TransportFailure) {
        let admin = try client.admin()
        defer { admin.close() }
        guard try admin.topics()[topic] == nil else { return }
        let specification = TopicSpecification(
            name: topic, partitions: 1, configuration: [("cleanup.policy", "delete")])
        try TopicCreation(admin: admin, brokers: admin.brokerConfiguration() ?? [:]).create([specification])
    }

    /// Publishes one record at a time, so that a crash can duplicate only the last record.
    private func publish(_ store: AlertStore) throws {
        while thread.shouldRun, let record = try store.oldestUnconfirmed() {
            let header = RecordHeader("content-type", "application/cloudevents+json; charset=UTF-8")
            try client.write([(Array(record.key.utf8), record.value)], to: topic, headers: [header], isAlert: true)
            try store.confirmOldest()
        }
    }
}
