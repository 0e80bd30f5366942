// A customer for the reference implementation of rules. Their orders and clicks are kept in plain lists. The values
// that rules read, called features, are computed from those lists in the slow, obvious way.
import Foundation
import Model
import Rules

package struct Customer {
    package struct Order {
        package var time: Int64
        /// The amount in minor units.
        package var amount: Int64

        package init(time: Int64, amount: Int64) {
            self.time = time
            self.amount = amount
        }
    }

    package var zone: ZoneTable
    package var orders: [Order] = []
    /// The times of the customer's clicks, in ms.
    package var clicks: [Int64] = []
    package var lastEvent: Int64 = 0
    /// The name of the customer's tier.
    package var tier = "ordinary"

    package init(zone: ZoneTable) { self.zone = zone }

    package func ordersInWindow(_ days: Int, at now: Int64) -> [Order] {
        orders.filter { zone.day(of: now) - zone.day(of: $0.time) < Int64(days) }
    }

    package var firstOrderTime: Int64? { orders.map(\.time).min() }
    package var lastOrderTime: Int64? { orders.map(\.time).max() }

    /// Returns the sum of 2^(-age/halfLife) over all clicks.
    package func activity(_ halfLife: Int64, at now: Int64) -> Double {
        clicks.reduce(0) { $0 + pow(2, -Double(now - $1) / Double(halfLife)) }
    }

    /// Returns the first time after `now` at which the calendar day changes. Uses a linear search.
    private func dayEnd(after now: Int64) -> Int64 {
        let day = zone.day(of: now)
        // All test zones change their offset on whole minutes.
        let minute: Int64 = 60_000
        var at = (CivilTime.floorDivide(now, minute) + 1) * minute
        while zone.day(of: at) == day { at += minute }
        return at
    }

    /// Calls `body` with the features that the engine would compute.
    package func withFeatures<Result>(
        at now: Int64, scope: RuleScope, _ body: (Features, RuleConstants) -> Result
    ) -> Result {
        let windows = UnsafeMutablePointer<WindowValues>.allocate(capacity: Limits.windows)
        windows.initialize(repeating: WindowValues(lastDayBeforeWindow: .max), count: Limits.windows)
        let texts = UnsafeMutablePointer<Int32>.allocate(capacity: Limits.ladders)
        texts.initialize(repeating: Int32(scope.texts.firstIndex(of: tier) ?? -1), count: Limits.ladders)
        defer {
            windows.deallocate()
            texts.deallocate()
        }
        for (index, days) in scope.windows.enumerated() {
            let ordersInWindow = ordersInWindow(days, at: now)
            windows[index].orders = Int64(ordersInWindow.count)
            windows[index].spend = ordersInWindow.reduce(0) { $0 + $1.amount }
            windows[index].oldestDay = ordersInWindow.map { zone.day(of: $0.time) }.min() ?? .max
        }
        let end = dayEnd(after: now)
        var features = Features(
            time: now, day: zone.day(of: now), dayEndsAt: end,
            dateMovesBackwards: zone.day(of: end) < zone.day(of: now),
            windows: windows, rungStringIDs: texts)
        features.ordersTotal = Int64(orders.count)
        features.spendTotal = orders.reduce(0) { $0 + $1.amount }
        features.firstOrder = firstOrderTime ?? 0
        features.lastOrder = lastOrderTime ?? 0
        features.lastOrderDay = lastOrderTime.map { zone.day(of: $0) } ?? 0
        features.lastEvent = lastEvent
        if let reference = clicks.max() {
            features.activityAt = reference
            features.activity0 = activity(scope.halfLives[0], at: reference)
            features.activity1 = activity(scope.halfLives[1], at: reference)
        }
        let shared = SharedConstants(zone: zone, windows: scope.windows, halfLives: scope.halfLives)
        return withExtendedLifetime(shared) { body(features, shared.constants) }
    }
}
