// Follows the topic of erased customer ids for the sender (`rfmd deliver`). It also sweeps idle delivery queues, which
// no running destination has open. A sweep removes the erased customers' data from a queue.
import Delivery
import Feed
import Folders
import Intake
import SQLite
import Synchronization
import Telemetry
import Threads
import Worker

final class ErasureWatch: Sendable {
    private let folder: String
    private let logger: Logger
    private let clock: TrustedClock
    private let state: Mutex<KnownErasures>
    /// The running destinations, which sweep their own queues. The lock is held while an idle queue is being swept.
    private let running = Mutex<Set<String>>([])
    private let follower = FeedThread()
    private let sweeper = FeedThread()

    /// The polling interval in ms.
    private static let pollInterval: Int64 = 500

    init(_ policy: ErasurePolicy, folder: String, _ logger: Logger, clock: TrustedClock = TrustedClock()) {
        self.clock = clock
        (self.folder, self.logger) = (folder, logger)
        state = Mutex(KnownErasures(policy))
    }

    var known: KnownErasures { state.withLock { $0 } }

    /// Starts two threads, so that a large sweep does not delay updates to the list of erased ids.
    func start(_ client: any Brokers, topic: String) {
        follower.start("erased") { [self] in follow(client, topic: topic) }
        sweeper.start("sweeper") { [self] in
            var (revision, sweptAt) = (0, Int64(0))
            sweeper.repeatUntilStopped(pause: ErasureWatch.pollInterval) {
                let (known, elapsed) = (self.known, clock.elapsed())
                if elapsed - sweptAt >= min(known.sweepInterval, known.revision == revision ? .max : 5_000) {
                    sweepIdleQueues(known, now: clock.now())
                    (revision, sweptAt) = (known.revision, clock.elapsed())
                }
            }
        }
    }

    func stop() { for thread in [follower, sweeper] { thread.requestStop() } }

    /// Records which destinations are running or about to start, so that their queues are not swept here. If a sweep is
    /// in progress, this method does nothing and returns false.
    func setActiveDestinations(_ names: Set<String>) -> Bool { running.withLockIfAvailable { $0 = names } != nil }

    private func follow(_ client: any Brokers, topic: String) {
        var erased = ErasedTopic(topic)
        let reader = ReconnectingReader { () throws(TransportFailure) in try client.reader("erased") }
        follower.repeatUntilStopped(pause: ErasureWatch.pollInterval) {
            do throws(TransportFailure) {
                let start = clock.now()
                let hasChanged = try reader.use { reader throws(TransportFailure) in try erased.refresh(reader) }
                let list = erased.list
                state.withLock {
                    ($0.list, $0.readAt, $0.problem) = (list, start, nil)
                    if hasChanged { $0.revision += 1 }
                }
            } catch {
                let problem = "nothing is sent while \(topic) cannot be read: \(error.text)"
                state.withLock { $0.problem = problem }
                if running.withLockIfAvailable({ $0.isEmpty }) != true {
                    logger.log(
                        .error, .destinationStalled, "all destinations are stalled", [("reason", problem)], id: "erased"
                    )
                }
                clock.sleep(ErasureWatch.pollInterval)
            }
        }
    }

    func sweepIdleQueues(_ known: KnownErasures, now: Int64) {
        for problem in ServiceFile.deleteExpiredCopies(in: folder, known.policy, erased: known.list, now: now) {
            logger.log(
                .error, .destinationStalled, "erased customers cannot be removed from a queue that was set aside",
                [("reason", problem)], id: problem)
        }
        for name in QueueFolder.names(in: folder) {
            let path = DeliveryQueue.path(of: name, in: folder)
            do throws(DatabaseFailure) {
                try running.withLock { names throws(DatabaseFailure) in
                    if names.contains(name) { return }
                    let queue = try DeliveryQueue(path, overwritesDeleted: true)
                    try queue.sweep(known, now: now)
                    try queue.scrub(known, now: now)
                }
            } catch {
                logger.log(
                    .error, .destinationStalled, "erased customers cannot be removed from a queue",
                    [("destination", name), ("reason", error.advice(forQueueAt: path))], id: "sweep \(name)")
            }
        }
    }
}
