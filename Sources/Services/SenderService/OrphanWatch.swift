// Runs an `OrphanFeed` for each queue in the sender's folder whose destination is not configured, each on its own thread.
import Config
import Delivery
import Feed
import Folders
import Glibc
import Hosting
import SQLite
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

final class OrphanWatch: Sendable {
    private let folder: String
    private let actionsTopic: String
    private let allowsEditing: Bool
    private let hasErasure: Bool
    private let client: any Brokers
    private let logger: Logger
    private let clock: TrustedClock
    private let threads = Mutex<[String: FeedThread]>([:])
    private let running = Mutex<[String: DeliveryQueue]>([:])

    /// The wait after a failure, in ms.
    private static let retryDelay: Int64 = 10_000

    init(_ configuration: Configuration, _ client: any Brokers, _ logger: Logger, clock: TrustedClock) {
        (folder, actionsTopic) = (configuration.settings.deliver.folder.value, configuration.outputs.actions)
        (allowsEditing, hasErasure) = (configuration.settings.cockpit.allowsEditing, configuration.erasure != nil)
        (self.client, self.logger, self.clock) = (client, logger, clock)
    }

    /// Starts the feeds that are missing. `owned` has the names whose queues a destination uses, and `running` has the
    /// queues that are open.
    func poll(owned: [String], running: [String: DeliveryQueue]) {
        self.running.withLock { $0 = running }
        for name in QueueFolder.orphanNames(in: folder, configured: owned) {
            let thread = FeedThread()
            let isNew = threads.withLock { threads in
                if threads[name]?.isRunning == true { return false }
                threads[name] = thread
                return true
            }
            guard isNew else { continue }
            let log = DestinationLog(name, logger)
            thread.start("orphan") { [self] in
                thread.repeatUntilStopped(pause: Self.retryDelay) { follow(name, on: thread, log) }
            }
        }
    }

    /// Asks the feed of this queue to stop, and returns whether a destination may take the queue over.
    func release(_ name: String) -> Bool {
        guard let thread = threads.withLock({ $0[name] }) else { return true }
        thread.requestStop()
        return !thread.isRunning
    }

    /// Asks all feeds to stop, and returns whether they have.
    func releaseAll() -> Bool {
        running.withLock { $0 = [:] }
        return threads.withLock { Array($0.keys) }.map(release).allSatisfy(\.self)
    }

    func stop() { for thread in threads.withLock({ $0.values }) { thread.requestStop() } }

    /// Creates the queue of a destination that an action names, unless it has one. That queue reads the actions topic
    /// from its beginning.
    func expectActions(for name: String, _ log: DestinationLog) {
        let path = DeliveryQueue.path(of: name, in: folder)
        guard DestinationSettings.isValid(name: name), access(path, F_OK) != 0 else { return }
        do throws(DatabaseFailure) {
            try DeliveryQueue(path, overwritesDeleted: hasErasure)
                .append([], offsets: [TopicPartition(topic: actionsTopic, partition: -1): 0], now: 0)
        } catch { log.record(.stalled(error.advice(forQueueAt: path))) }
    }

    private func follow(_ name: String, on thread: FeedThread, _ log: DestinationLog) {
        let path = DeliveryQueue.path(of: name, in: folder)
        // Opening a queue that the operator has deleted would create it again.
        guard access(path, F_OK) == 0 else { return }
        do {
            let feed = try OrphanFeed(
                name, try DeliveryQueue(path, overwritesDeleted: hasErasure), actionsTopic: actionsTopic,
                statesRoutes: allowsEditing, FeedPorts(client, destination: name), clock: clock,
                report: log.record)
            while thread.shouldRun && access(path, F_OK) == 0 { try feed.step(running: running.withLock { $0 }) }
        } catch {
            let problem =
                (error as? DatabaseFailure)?.advice(forQueueAt: path)
                ?? "the topics cannot be read: \(failureText(error))"
            if thread.shouldRun { log.record(.stalled(problem)) }
        }
    }
}
