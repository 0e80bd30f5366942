// Looks after the queue of a destination that is no longer configured (decision 0068). It sends nothing, but it keeps
// reading the actions topic. The queue therefore has every action that is still meant for the destination, and loses
// those that are withdrawn or expire. If the operator has named a successor, the messages move there.
import Feed
import SQLite
import Threads
import Worker

/// Only one thread may use a feed. After an error, the feed must be replaced, and the new one resumes from the queue.
package final class OrphanFeed {
    private let name: String
    private let queue: DeliveryQueue
    private let actionsTopic: String
    /// It is nil if no action can be meant for the destination.
    private let feed: TopicFeed?
    private let clock: TrustedClock
    private let report: (DeliveryEvent) -> Void
    private var nextReviewAt = Int64.min
    private var hasReported = false

    /// The configured destinations must have stored their starting offsets, because they get the arms' actions from
    /// now on. If `statesRoutes` is set, any action can name its destination.
    package init(
        _ name: String, _ queue: DeliveryQueue, actionsTopic: String, statesRoutes: Bool, _ ports: FeedPorts,
        clock: TrustedClock, report: @escaping (DeliveryEvent) -> Void
    ) throws(DatabaseFailure) {
        (self.name, self.queue, self.actionsTopic) = (name, queue, actionsTopic)
        (self.clock, self.report) = (clock, report)
        _ = try queue.recover()
        try queue.noteRemoval(now: clock.unconfirmedNow())
        let owner = try queue.owner()
        var destination = Destination(name: name, kind: owner.kind ?? .webhook)
        (destination.actions.routes, destination.actions.routesEndAt) = (owner.routes, owner.removedAt)
        let hasReadActions = try queue.offsets().keys.contains { $0.topic == actionsTopic }
        let topics = DestinationTopics(events: [], ladders: [], actions: actionsTopic)
        feed =
            hasReadActions || statesRoutes
            ? TopicFeed(destination, topics, queue, ports, clock: clock, report: report) : nil
        // If the name returns, it continues with the events that it has not read.
        feed?.keepsOtherOffsets = true
    }

    /// Reads for a short while. `running` has the queues of the configured destinations by name.
    package func step(running: [String: DeliveryQueue]) throws {
        if let feed { _ = try feed.step() } else { clock.sleep(200) }
        let now = clock.now()
        if try queue.hasStaleActions(at: now) { _ = try queue.removeStaleActions(at: now, except: []) }
        if try queue.counts().stored == 0 {
            hasReported = false
        } else if clock.elapsed() >= nextReviewAt {
            let start = clock.elapsed()
            try review(running)
            // The pause grows with the queue, so that reviews take at most 5 % of the time.
            nextReviewAt = clock.elapsed() + max(1_000, 20 * (clock.elapsed() - start))
        }
    }

    /// Gives up the messages that belong to a running destination, and reports the rest once.
    private func review(_ running: [String: DeliveryQueue]) throws(DatabaseFailure) {
        for other in running.values { try queue.dropActions(knownTo: other) }
        if let successorName = try queue.owner().successor, let successor = running[successorName] {
            let count = try successor.takeMessages(fromOrphanAt: queue.path, actionsTopic: actionsTopic)
            if count > 0 { report(.moved(count: count, to: successorName)) }
        }
        if hasReported || feed?.lag ?? 0 > 0 { return }
        let messages = try OrphanedMessages(of: name, at: queue.path, now: clock.now())
        hasReported = messages.count > 0
        if hasReported { report(.orphaned(messages)) }
    }
}
