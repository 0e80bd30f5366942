// Stores the events for a bounded sample of customers, so that a stream can be read once and then replayed up to any
// day. A backtest uses the sample to train on the events up to a past time, called the cut, and to check its
// predictions against the later ones.
import Engine
import Model

/// The sample selects customers by a hash of their id, and halves the selection whenever it has too many buyers or
/// events. The result does not depend on the order of the events.
package struct EventSample: Sendable {
    package static let maxCustomers = 2 * Population.sampleSize
    package static let maxEvents = 4_000_000

    private(set) var events: [StoredEvent] = []
    /// The time of the latest order in ms, including orders outside the sample.
    private(set) var lastOrderAt: Int64?
    private var maxHash = UInt64.max
    private let cut: Int64
    private let limits: (customers: Int, events: Int)
    /// The sampled customers who had ordered by the cut.
    private var buyers: Set<UInt64> = []
    /// The number of sampled events up to the cut.
    private var eventCount = 0

    /// Creates an empty sample. `cut` is in ms. Later events do not count towards the limits, so that they cannot
    /// change which customers are sampled.
    package init(cut: Int64? = nil, maxCustomers: Int = maxCustomers, maxEvents: Int = maxEvents) {
        (self.cut, limits) = (cut ?? Limits.latestTime, (maxCustomers, maxEvents))
    }

    /// The fraction of all customers included in the sample.
    var share: Double { Double(maxHash) / Double(UInt64.max) }

    package mutating func add(_ input: EngineInput) {
        let customer = Digest(of: input.customer).high
        if input.kind == .purchase || input.kind == .order { lastOrderAt = max(lastOrderAt ?? .min, input.occurredAt) }
        if customer > maxHash { return }
        keep(StoredEvent(input, customer: customer))
    }

    /// Adds the events from a log. Merged customer ids must already be resolved, so that all of a person's events are
    /// sampled together.
    package mutating func add(_ log: EventLog) {
        log.forEachEvent { event, id in
            var event = event
            event.customer = Digest(of: id).high
            if event.isOrder { lastOrderAt = max(lastOrderAt ?? .min, event.occurredAt) }
            if event.customer <= maxHash { keep(event) }
        }
    }

    private mutating func keep(_ event: StoredEvent) {
        // Drop events that are more than one order retention period past the cut, because no result depends on them.
        if event.knownAt > cut + Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay { return }
        events.append(event)
        if event.knownAt > cut { return }
        eventCount += 1
        if event.isOrder { buyers.insert(event.customer) }
        while buyers.count > limits.customers || eventCount > limits.events { halve() }
    }

    private mutating func halve() {
        maxHash /= 2
        events.removeAll { [maxHash] in $0.customer > maxHash }
        buyers = buyers.filter { $0 <= maxHash }
        eventCount = events.count { $0.knownAt <= cut }
    }
}
