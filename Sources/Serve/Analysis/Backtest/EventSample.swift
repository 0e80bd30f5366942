// Keeps the events of a bounded sample of customers, so that one pass over a stream can be replayed to any day.
import Engine
import Model

/// The sample selects customers by a hash of their id, and halves the selection whenever it has too many buyers or
/// events. The result does not depend on the order of the events.
package struct EventSample: Sendable {
    package static let maxCustomers = 2 * Population.sampleSize
    package static let maxEvents = 4_000_000

    private(set) var events: [StoredEvent] = []
    /// The time of the latest order in ms, whether it is sampled or not.
    private(set) var lastOrderAt: Int64?
    private var maxHash = UInt64.max
    private let cut: Int64
    private let limits: (customers: Int, events: Int)
    /// The sampled customers who had ordered by the cut. `eventCount` is the number of sampled events up to the cut.
    private var buyers: Set<UInt64> = []
    private var eventCount = 0

    /// Creates an empty sample. `cut` is the time in ms up to which a backtest learns. Later events do not count
    /// towards the limits, so that they cannot change which customers are sampled.
    package init(cut: Int64? = nil, maxCustomers: Int = maxCustomers, maxEvents: Int = maxEvents) {
        (self.cut, limits) = (cut ?? Limits.latestTime, (maxCustomers, maxEvents))
    }

    /// The share of all customers that is selected.
    var share: Double { Double(maxHash) / Double(UInt64.max) }

    package mutating func add(_ input: EngineInput) {
        let customer = Digest(of: input.customer).high
        if input.kind == .purchase || input.kind == .order { lastOrderAt = max(lastOrderAt ?? .min, input.occurredAt) }
        if customer > maxHash { return }
        keep(StoredEvent(input, customer: customer))
    }

    /// Adds the events of a log in which merged customer ids are already resolved, so that all events of one person are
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
        // Drop an event that follows the cut by more than the order retention period, because no result needs it.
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
