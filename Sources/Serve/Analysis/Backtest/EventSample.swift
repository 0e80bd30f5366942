// Keeps the events of a bounded sample of customers, so that one pass over a stream can be replayed to any day.
import Engine
import Model

/// A copy of an event that borrows no memory. Its ids are replaced by their hashes.
struct StoredEvent: Sendable {
    /// The fields that few events have.
    private final class Extras: Sendable {
        let paid: PaidAmount?
        let orderState: OrderState?
        let clickDeduplication: Int64

        init?(_ input: EngineInput) {
            if input.paid == nil && input.orderState == nil && input.clickDeduplication == 0 { return nil }
            (paid, orderState) = (input.paid?.pointee, input.orderState?.pointee)
            clickDeduplication = input.clickDeduplication
        }
    }

    let customer: UInt64
    private let event: UInt64
    private let order: UInt64
    let occurredAt: Int64
    private var extras: Extras?
    private let amount: Int64?
    private var kind = EngineInput.Kind.purchase
    private var (addsToOrder, isBackfill, isReimported) = (false, false, false)

    init(_ input: EngineInput, customer: UInt64) {
        (self.customer, event, order) = (customer, Digest(of: input.event).high, Digest(of: input.order).high)
        (occurredAt, amount, kind, extras) = (input.occurredAt, input.amount, input.kind, Extras(input))
        (addsToOrder, isBackfill, isReimported) = (input.addsToOrder, input.isBackfill, input.isReimported)
    }

    /// Creates a purchase. `number` must be unique among the customer's orders.
    init(customer: UInt64, number: Int, at time: Int64, amount: Int64) {
        (self.customer, event, order) = (customer, UInt64(number), UInt64(number))
        (occurredAt, self.amount) = (time, min(amount, Limits.amountMinorUnits))
    }

    /// The time from which the event could be known, in ms. An order update is not known before it was made.
    var knownAt: Int64 { max(occurredAt, extras?.orderState?.updatedAt ?? .min) }
    var isOrder: Bool { kind == .purchase || kind == .order }

    func apply(to engine: Engine) {
        withUnsafeBytes(of: (customer, event, order)) { ids in
            StoredEvent.withPointer(to: extras?.paid) { paid in
                StoredEvent.withPointer(to: extras?.orderState) { orderState in
                    let input = EngineInput(
                        kind: kind, customer: .init(rebasing: ids[0..<8]), event: .init(rebasing: ids[8..<16]),
                        order: .init(rebasing: ids[16..<24]), occurredAt: occurredAt, amount: amount,
                        addsToOrder: addsToOrder, clickDeduplication: extras?.clickDeduplication ?? 0, paid: paid,
                        orderState: orderState, isBackfill: isBackfill, isReimported: isReimported)
                    _ = engine.apply(input, at: knownAt)
                }
            }
        }
    }

    private static func withPointer<Value>(to value: Value?, _ body: (UnsafePointer<Value>?) -> Void) {
        if let value { withUnsafePointer(to: value) { body($0) } } else { body(nil) }
    }
}

/// Selects customers by a hash of their id, and halves the selection whenever it has too many buyers or events. The
/// result does not depend on the order of the events.
package struct EventSample: Sendable {
    package static let maxCustomers = 2 * Population.sampleSize
    package static let maxEvents = 4_000_000

    private(set) var events: [StoredEvent] = []
    /// The time of the latest order in ms, whether it is sampled or not.
    private(set) var lastOrderAt: Int64?
    private var maxHash = UInt64.max
    private let cut: Int64
    private let limits: (customers: Int, events: Int)
    /// The customers with an order, and the number of events, up to the cut.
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
        let event = StoredEvent(input, customer: customer)
        // No result needs events this long after the cut.
        if event.knownAt > cut + Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay { return }
        events.append(event)
        if event.knownAt > cut { return }
        eventCount += 1
        if event.isOrder { buyers.insert(customer) }
        while buyers.count > limits.customers || eventCount > limits.events { halve() }
    }

    private mutating func halve() {
        maxHash /= 2
        events.removeAll { [maxHash] in $0.customer > maxHash }
        buyers = buyers.filter { $0 <= maxHash }
        eventCount = events.count { $0.knownAt <= cut }
    }
}
