// How far the daemon has fetched the orders of one input, and what has become of them (docs/orders/pull.md).
import History
import Model

package struct PullProgress: Equatable, Sendable {
    package var topic: String
    package var ordersRead: Int64
    /// When the latest poll ended, in ms. It is nil until the intake has read the history and the first poll.
    package var polledAt: Int64?
    package var tally: PullTally
    package var isFetchingHistory: Bool { polledAt == nil }

    package init(topic: String, ordersRead: Int64, polledAt: Int64?, tally: PullTally) {
        (self.topic, self.ordersRead, self.polledAt, self.tally) = (topic, ordersRead, polledAt, tally)
    }
}

/// What the latest reading of an order amounts to. The poller's file and /health hold these names.
package enum OrderOutcome: String, CaseIterable, Sendable {
    case counts
    case cancelled
    case unpaid
    case withoutCustomer = "without_customer"
    case skipped
    /// It has no date of payment, and nobody has said what its status means.
    case unconfirmed
    case rejected
    /// It is dated in the future.
    case early
    case unreadable
    /// An earlier release has read it, and kept no verdict.
    case unjudged

    /// Whether the order may come to count although it does not change.
    package var isRetried: Bool { self == .rejected || self == .early || self == .unreadable }

    /// Whether rfmd may lack a sale.
    package var isMissing: Bool { isRetried || self == .unconfirmed }

    fileprivate var description: String {
        switch self {
        case .counts: "counted"
        case .cancelled: "cancelled or fully refunded"
        case .unpaid: "unpaid"
        case .withoutCustomer: "without a customer"
        case .skipped: "skipped, such as baskets and erased people's orders"
        case .unconfirmed: "unpaid and of an unknown status"
        case .rejected: "rejected"
        case .early: "dated in the future"
        case .unreadable: "unreadable"
        case .unjudged: "not read again yet"
        }
    }
}

/// The orders that a source has now, and those that keep counting although it has lost them.
package struct PullTally: Equatable, Sendable {
    /// It is empty while the poller knows only some of the orders.
    package var orders: [OrderOutcome: Int64] = [:]
    /// The counted orders' sum after refunds, as a decimal with its currency.
    package var sum = ""
    /// The buyers in the history, if this process has read all of it and no order has come since.
    package var customers: Int64?
    /// The missing orders, by the day on which they were placed.
    package var missing: [Int64: Int64] = [:]

    package init() {}

    /// A line on the orders that count, and one for each reason why others do not.
    package var lines: [String] {
        if orders.isEmpty { return [] }
        let (count, buyers) = (orders[.counts, default: 0], customers.map { " of \($0.counted("customer"))" } ?? "")
        let counted = "\(count.counted("order"))\(buyers) \(count == 1 ? "counts" : "count"): \(sum) after refunds"
        return [counted]
            + OrderOutcome.allCases.filter { $0 != .counts }.compactMap { outcome in
                orders[outcome].map { "\($0.counted("order does", "orders do")) not count: \(outcome.description)" }
            }
    }
}

extension [PullProgress] {
    /// Returns how many orders the two periods lack, if that is at least 2 % of the orders of either. The amounts of such
    /// orders are unknown.
    package func missingOrders(thatCouldChange periods: PeriodPair, _ aggregates: CustomerAggregates) -> Int64? {
        func missing(on days: DayRange) -> Int64 {
            flatMap(\.tally.missing).reduce(0) { $0 + (days.contains($1.key) ? $1.value : 0) }
        }
        let couldChange = [periods.days, periods.earlier].contains { days in
            50 * missing(on: days) >= Swift.max(1, aggregates.days.totals(days)?.orders ?? 0)
        }
        return couldChange ? missing(on: periods.days) + missing(on: periods.earlier) : nil
    }
}
