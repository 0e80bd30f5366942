// Describes which actions a destination receives, and when an action must wait (docs/events/delivery.md). An action is
// a request from a playbook (an automated campaign) to contact one customer. It becomes stale if it expires or if the
// daemon withdraws it, for example because the customer has ordered.
import Model
import Rules

package struct ActionPolicy: Sendable, Equatable {
    /// A playbook arm (variant) whose actions go to this destination.
    package struct Route: Sendable, Hashable {
        package var playbook: String
        package var arm: String

        package init(playbook: String, arm: String) { (self.playbook, self.arm) = (playbook, arm) }
    }

    package var routes: Set<Route> = []
    /// When the destination left the sender's file. The later actions of `routes` are not meant for it.
    var routesEndAt: Int64?
    /// The names of all destinations in the sender's file. It is empty unless editing is on.
    package var knownDestinations: Set<String> = []
    /// The consent of each playbook that names its own.
    package var consents: [String: String] = [:]
    package var quiet: ContactPolicy.QuietHours?
    package var zone = ZoneTable.utc

    package init() {}

    func endOfQuiet(at now: Int64) -> Int64? { quiet?.end(after: now, in: zone) }
}

/// Decides whether an action that is not stale must wait at a given moment. It waits during quiet hours, and whenever
/// its withdrawal might not have been read yet. All times are in ms.
struct ActionHold {
    var now: Int64
    var endOfQuiet: Int64?
    /// The last time the consumer reached the end of the actions topic, or nil if unknown. The queue has every
    /// withdrawal that the daemon had committed by then.
    var readAt: Int64?
    /// When the first and the last record were read in the most recent run of late records. Late records indicate that
    /// the daemon is catching up, and may still withdraw an action.
    var late: (first: Int64, last: Int64)?

    static let quietReason = "it waits for the end of the quiet hours"
    /// A record is late if it is read more than this long after the daemon's decision. A run of late records ends after
    /// a gap of the same length.
    static let lateness: Int64 = 60_000
    /// The maximum time that an action waits while the daemon keeps lagging.
    private static let maxLateHold: Int64 = 900_000
    /// The consumer counts as caught up only if `readAt` is no older than this.
    private static let maxReadAge: Int64 = 3_000

    var quietDelay: (due: Int64, reason: String)? { endOfQuiet.map { ($0, Self.quietReason) } }

    /// Returns when to check the action again and why it must wait, or nil if it can be sent now. A stored time in the
    /// future was written before the clock was set back, so it does not delay the action.
    func delay(ofActionQueuedAt queuedAt: Int64) -> (due: Int64, reason: String)? {
        if let quietDelay { return quietDelay }
        if let late, late.last <= now + Self.lateness {
            let end = min(late.last + Self.lateness, max(queuedAt, late.first) + Self.maxLateHold)
            if now < end { return (end, "the daemon is catching up, so a withdrawal may follow") }
        }
        if let readAt, abs(now - readAt) <= Self.maxReadAge, readAt >= queuedAt || queuedAt > now { return nil }
        // The delay grows, so that a long Kafka outage does not keep the queue busy.
        let delay = min(max((now - (readAt ?? queuedAt)) / 4, 250), readAt == nil ? 5_000 : 30_000)
        return (now + delay, "the actions topic has not been read to the end")
    }
}
