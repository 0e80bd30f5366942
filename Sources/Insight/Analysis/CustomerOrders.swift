// One customer's orders grouped by day, with a way to view them as of an earlier day. Training, the backtest and the
// risk history all use this type to reconstruct the past.
import Engine
import Model
import Rules

/// A customer's orders, of which there is always at least one. Days are local days since 1970, and amounts are in minor
/// units after refunds. Fully refunded orders are left out.
package struct CustomerOrders: Sendable {
    package struct Day: Sendable, Equatable {
        package var day: Int64
        package var orders: Int64
        package var spend: Int64
    }

    /// The totals of the rolled-up orders, which are the old orders that are no longer kept individually.
    package struct RolledUp: Sendable, Equatable {
        package var orders: Int64
        package var days: Int64
        package var spend: Int64
        package var firstDay: Int64
        package var lastDay: Int64
    }

    package let rolledUp: RolledUp?
    /// The days with a known order, oldest first.
    package private(set) var days: ArraySlice<Day>
    /// The number of minor units in one major unit.
    private let minorUnits: Double

    /// Reads a customer's orders, using the time zone from the reader's rules. Returns nil if the customer has no
    /// orders.
    package init?(_ ordinal: Int, _ reader: CustomerReader) {
        let rules = reader.query.rules
        rolledUp = reader.rolledUp(of: ordinal).map {
            RolledUp(
                orders: $0.orders, days: $0.days, spend: $0.netAmount, firstDay: rules.zone.day(of: $0.first),
                lastDay: rules.zone.day(of: $0.last))
        }
        // Sort by day, because the date can move backwards when the clocks are set back.
        let orders = reader.orders(of: ordinal).filter { !$0.isRefunded }
            .map { Day(day: rules.zone.day(of: $0.at), orders: 1, spend: $0.netAmount) }.sorted { $0.day < $1.day }
        days = []
        for order in orders {
            if order.day != days.last?.day { days.append(Day(day: order.day, orders: 0, spend: 0)) }
            days[days.endIndex - 1].orders += 1
            days[days.endIndex - 1].spend += order.spend
        }
        minorUnits = (0..<rules.currencyExponent).reduce(1) { units, _ in units * 10 }
        if rolledUp == nil && days.isEmpty { return nil }
    }

    package var firstDay: Int64 { min(rolledUp?.firstDay ?? .max, days.first?.day ?? .max) }
    package var lastDay: Int64 { max(rolledUp?.lastDay ?? .min, days.last?.day ?? .min) }

    package func recency(on day: Int64) -> Int64 { max(0, day - lastDay) }

    /// The purchases as the churn model sees them. The values match the engine's.
    package var history: PurchaseHistory {
        let spend = days.reduce(rolledUp?.spend ?? 0) { $0 + $1.spend }
        let span = lastDay - firstDay
        return PurchaseHistory(
            days: PurchaseHistory.possibleDays(Int64(days.count) + (rolledUp?.days ?? 0), span: span), span: span,
            spend: Double(spend) / minorUnits)
    }

    /// Returns true if `day` falls among the rolled-up orders, so there is no way to tell which orders came before that
    /// day.
    package func isUnknown(on day: Int64) -> Bool { rolledUp.map { firstDay <= day && day < $0.lastDay } ?? false }

    /// Returns the customer as of the end of `day`, or nil if they had not ordered yet or that day cannot be
    /// reconstructed. Refunds are backdated to the day of the order, because the state does not keep refund dates.
    package func asOf(_ day: Int64) -> CustomerOrders? {
        if day < firstDay || isUnknown(on: day) { return nil }
        var past = self
        past.days = days.prefix { $0.day <= day }
        return past
    }

    /// Returns the count and net amount of the known orders in the `count` days after `day`.
    package func totals(after day: Int64, days count: Int64) -> (orders: Int64, spend: Int64) {
        days.drop { $0.day <= day }.prefix { $0.day <= day + count }
            .reduce((0, 0)) { ($0.0 + $1.orders, $0.1 + $1.spend) }
    }
}
