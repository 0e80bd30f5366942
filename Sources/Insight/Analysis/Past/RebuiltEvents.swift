// Rebuilds customers' past events from the rules engine's state, to the extent that the state allows. The state keeps
// recent orders individually, and rolls older ones up into totals. A customer's ordinal is their index in the engine.
import Engine
import Model
import Rules

package struct RebuiltEvents: Sendable {
    /// The data that the state no longer holds for these customers.
    package struct Gaps: Sendable, Equatable {
        package var hasClicks = false
        /// Whether any refund arrived as a separate event. The state keeps the amount of such a refund but not its
        /// date.
        package var hasRefundEvents = false
        /// The date of the latest order that has been rolled up into a total.
        package var lastRolledUpDay: Int64?

        package init() {}

        package mutating func add(_ other: Gaps) {
            hasClicks = hasClicks || other.hasClicks
            hasRefundEvents = hasRefundEvents || other.hasRefundEvents
            lastRolledUpDay = [lastRolledUpDay, other.lastRolledUpDay].compactMap(\.self).max()
        }
    }

    private(set) var unsorted = EventLog()
    package private(set) var gaps = Gaps()

    /// Rebuilds the events before `end` for the customers with these ordinals. It copies the data without sorting it,
    /// to avoid blocking the engine's thread for long.
    package init(_ reader: CustomerReader, _ ordinals: some Sequence<Int>, before end: Int64) {
        for ordinal in ordinals {
            reader.withID(ordinal) { id in
                unsorted.add(id: id) {
                    RebuiltEvents.events(of: ordinal, reader, customer: $0).filter { $0.occurredAt < end }
                }
            }
            if reader.hasClicked(ordinal) { gaps.hasClicks = true }
            if !gaps.hasRefundEvents && reader.hasRefundEvent(ordinal, ofOrderBefore: end) {
                gaps.hasRefundEvents = true
            }
            if let rolledUp = reader.rolledUp(of: ordinal) {
                gaps.lastRolledUpDay = max(gaps.lastRolledUpDay ?? .min, reader.query.rules.zone.day(of: rolledUp.last))
            }
        }
    }

    /// Returns the events in time order.
    package func sorted() -> EventLog {
        var log = unsorted
        log.sort()
        return log
    }

    private static func events(of ordinal: Int, _ reader: CustomerReader, customer: UInt64) -> [StoredEvent] {
        let rolledUp = reader.rolledUp(of: ordinal).map { ShopHistory.spread($0, reader.query.rules.zone) } ?? []
        let orders = rolledUp.map { (at: $0.at, netAmount: $0.amount, isRefunded: false) } + reader.orders(of: ordinal)
        var events: [StoredEvent] = []
        var portrait = RebuiltPortrait(ordinal, reader, isNeeded: reader.query.rules.readsPortraits)
        // If the customer was first seen before their first order, a click stands in for that first event. If they
        // never clicked and attributes are declared, a profile event, which only sets attributes, is used instead,
        // because it does not count as activity.
        let isProfile = !reader.hasClicked(ordinal) && !reader.query.rules.schema.attributes.isEmpty
        let times = reader.eventTimes(of: ordinal)
        if times.first < orders.lazy.map(\.at).min() ?? .max {
            events.append(
                StoredEvent(
                    isProfile ? .profile : .click, customer: customer, number: orders.count, at: times.first,
                    portrait: portrait.take(orderAt: nil)))
        }
        for (number, order) in orders.enumerated() {
            // A fully refunded order does not count, but it shows that the customer was active. Its amount no longer
            // matters.
            events.append(
                StoredEvent(
                    customer: customer, number: number, at: order.at, amount: order.isRefunded ? 1 : order.netAmount,
                    portrait: portrait.take(orderAt: order.isRefunded ? nil : order.at)))
            if order.isRefunded {
                events.append(StoredEvent(.refund, customer: customer, number: number, at: order.at))
            }
        }
        if orders.isEmpty && times.latest > times.first {
            events.append(StoredEvent(.click, customer: customer, number: 1, at: times.latest))
        }
        return events
    }
}
