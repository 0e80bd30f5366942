// Runs one destination (a webhook, chat or marketing system) on two threads. The feed reads its Kafka topics into its
// queue, and the sender delivers the queued messages. Destinations share nothing, so a slow or dead receiver does not
// hold up the others.
import Feed
import HTTPClient
import SQLite
import Synchronization
import Threads
import Worker

/// Something that an operator may want to know. No string in it contains a secret or a customer's contact details.
package enum DeliveryEvent: Sendable {
    /// The destination has no offsets for this topic. If `atEnd` is set, it skips the existing events.
    case beginsTopic(String, atEnd: Bool)
    /// Retention deleted this many offsets before they were read.
    case lost(TopicPartition, count: Int64)
    /// The stored offset is beyond the partition's end offset.
    case topicReplaced(TopicPartition)
    case unreadable(String, offset: Int64)
    case unknownDestination(String)
    /// Messages have begun to wait for a destination that is no longer configured.
    case orphaned(OrphanedMessages)
    case moved(count: Int64, to: String)
    /// A table is loaded in full, for this reason.
    case loadsTable(String)
    case rowSkipped(TopicPartition, offset: Int64)
    case response(Verdict)
    case paused(Pause)
    case resumed
    case refused(count: Int, reason: String)
    case inDoubt(count: Int, reason: String)
    /// A message was refused without being sent, because of the result of its contact lookup.
    case setAside(reason: String)
    case contactsUnavailable(String)
    /// The topics cannot be read, or the queue cannot be written. The destination tries again.
    case stalled(String)
}

package protocol DestinationRunner: Sendable {
    var status: RunningDestination.Status { get }
    var hasStopped: Bool { get }
    var hasStoppedSending: Bool { get }
    func requestStop()
}

package final class RunningDestination: DestinationRunner {
    package struct Status: Sendable {
        package var counts = QueueCounts()
        package var deliveredActions: [DeliveredActions] = []
        package var undeliveredActions: [UndeliveredActions] = []
        package var drought: Drought?
        package var held: HeldMessages?
        fileprivate var hold: Hold?
        package var pause: Pause?
        package var retryReason: String?
        /// When the oldest undelivered message was queued, in ms.
        package var oldestQueuedAt: Int64?
        /// When events were last lost to retention, in ms.
        package var lostAt: Int64?
        /// When the queue began after an earlier sender, and when a takeover dropped a sync, until that is dealt with.
        package var gapAt: Int64?
        package var syncLostAt: Int64?
        /// The consumer lag in offsets, or nil until the feed has connected to the topics.
        package var lag: Int64?
        /// Why the topics cannot be read.
        package var readingProblem: String?
        /// Why the queue cannot be used.
        package var queueProblem: String?
        /// Why messages are waiting for a contact lookup.
        package var lookupProblem: String?
    }

    package let destination: Destination
    package let topics: DestinationTopics
    package let queue: DeliveryQueue
    private let erasures: (@Sendable () -> KnownErasures)?
    private let refusals: KnownRefusals?
    private let clock: TrustedClock
    private let allowsRequest: @Sendable (_ isRepeatable: Bool) -> Bool
    private let report: @Sendable (DeliveryEvent) -> Void
    private let state = Mutex(Status())
    /// The time up to which the feed has read the actions topic. The feed sets it, and the sender reads it.
    private let actionsReadAt = Mutex<Int64?>(nil)
    private let wakeSender = Mutex<@Sendable () -> Void>({})
    private let feedThread = FeedThread()
    private let senderThread = FeedThread()

    /// How long to wait for in-flight requests when stopping, in ms.
    private static let drainTime: Int64 = 5_000

    /// Starts both threads. `report` is called from either of them. `erasures` returns the list of erased customers,
    /// and is nil if erasure is not configured. Sending begins once `maySend` returns true. Only alerts are
    /// sent while `clock` holds a leap.
    package init(
        _ destination: Destination, _ topics: DestinationTopics, _ queue: DeliveryQueue, _ ports: FeedPorts,
        erasures: (@Sendable () -> KnownErasures)? = nil, refusals: KnownRefusals? = nil,
        clock: TrustedClock = TrustedClock(),
        inboxes: @escaping @Sendable () -> InboxGuard? = { nil },
        hold: @escaping @Sendable () -> HoldState = { .free },
        maySend: @escaping @Sendable () -> Bool = { true }, marker: SenderMarker? = nil,
        allowsRequest: @escaping @Sendable (_ isRepeatable: Bool) -> Bool = { _ in true },
        report: @escaping @Sendable (DeliveryEvent) -> Void
    ) {
        (self.destination, self.topics, self.queue, self.report) = (destination, topics, queue, report)
        (self.erasures, self.refusals) = (erasures, refusals)
        (self.clock, self.allowsRequest) = (clock, allowsRequest)
        feedThread.start("feed") { [self] in feedThread.repeatUntilStopped(pause: 1_000) { read(ports, marker) } }
        senderThread.start("sender") { [self] in
            senderThread.repeatUntilStopped(pause: 1_000) { if maySend() { send(inboxes(), hold) } }
        }
    }

    package var status: Status {
        var status = state.withLock { $0 }
        do throws(DatabaseFailure) {
            (status.counts, status.oldestQueuedAt) = (try queue.counts(), try queue.oldestQueuedAt(now: clock.now()))
            status.deliveredActions = try queue.deliveredActions()
            status.undeliveredActions = try queue.undeliveredActions()
            status.drought = try queue.drought(now: clock.now())
            status.held = try queue.heldMessages(under: status.hold, now: clock.now())
            status.lostAt = try queue.value(of: .lostAt)
            (status.gapAt, status.syncLostAt) = (try queue.value(of: .gapAt), try queue.value(of: .syncLostAt))
        } catch { status.queueProblem = error.text }
        return status
    }

    /// Asks both threads to stop. The sender first waits a few seconds for in-flight requests, and the feed may be
    /// blocked on a broker for up to a minute.
    package func requestStop() {
        feedThread.requestStop()
        senderThread.requestStop()
        wakeSender.withLock { $0 }()
    }

    /// Whether both threads have ended. Only then may the destination be started again in this process.
    package var hasStopped: Bool { hasStoppedSending && !feedThread.isRunning }

    /// Whether the sender has stored its last outcomes. The process may then exit, even if the feed is still waiting.
    package var hasStoppedSending: Bool { !senderThread.isRunning }

    /// Reads until the destination stops or something fails.
    private func read(_ ports: FeedPorts, _ marker: SenderMarker?) {
        let feed = TopicFeed(destination, topics, queue, ports, clock: clock, report: report)
        feed.marker = marker
        do {
            while feedThread.shouldRun {
                if try feed.step() { wakeSender.withLock { $0 }() }
                let (lag, isHealthy) = (feed.lag, feed.isHealthy)
                // Without an arm, the destination lacks the quiet hours and consents, so its actions must wait.
                let readAt = topics.readsOnlyWithdrawals ? nil : feed.actionsReadAt
                actionsReadAt.withLock { $0 = readAt }
                state.withLock { status in
                    status.lag = lag
                    if isHealthy { status.readingProblem = nil }
                }
            }
        } catch {
            let queueProblem = (error as? DatabaseFailure).map { "the queue cannot be written: \($0.text)" }
            let text = queueProblem ?? "the topics cannot be read: \(failureText(error))"
            state.withLock { $0.readingProblem = text }
            if feedThread.shouldRun { report(.stalled(text)) }
        }
    }

    /// Sends until the destination stops, its queue fails, or a held leap begins or ends.
    private func send(_ inboxes: InboxGuard?, _ hold: @escaping () -> HoldState) {
        let isLeapHeld = clock.isHeld
        let pool = WebPool(for: destination)
        let wake = pool.wake
        wakeSender.withLock { $0 = wake }
        do throws(DatabaseFailure) {
            let sender =
                isLeapHeld
                ? try alertSender(pool)
                : try Sender(
                    destination, queue, pool, lookup: ContactLookup(for: destination), erasures: erasures,
                    refusals: refusals, inboxes: inboxes, hold: hold,
                    now: clock.now, actionsReadAt: { [self] in actionsReadAt.withLock { $0 } }, report: report)
            sender.allowsRequest = allowsRequest
            while senderThread.shouldRun && clock.isHeld == isLeapHeld {
                try sender.step()
                let (pause, reason, problem) = (sender.pause, sender.retryReason, sender.lookupProblem)
                state.withLock { [hold = sender.activeHold] in
                    ($0.pause, $0.retryReason, $0.lookupProblem, $0.queueProblem) = (pause, reason, problem, nil)
                    $0.hold = hold
                }
            }
            try sender.finish(within: RunningDestination.drainTime)
        } catch {
            state.withLock { $0.queueProblem = error.text }
            report(.stalled("the queue cannot be used: \(error.text)"))
        }
    }

    /// Returns the sender for a held leap. The clock then stands still, but retries and digests need time to pass.
    private func alertSender(_ pool: WebPool) throws(DatabaseFailure) -> Sender {
        let offset = clock.now() - clock.elapsed()
        return try Sender(
            destination, queue, pool, hold: { .held(.leap) }, now: { [clock] in offset + clock.elapsed() },
            actionsReadAt: { nil }, report: report)
    }
}
