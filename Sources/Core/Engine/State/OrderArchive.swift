// Keeps the orders that an engine has rolled up (reduced to totals), so that reports on files can look further back
// than the state allows. The archive is not part of the state: no decision reads it, and no snapshot contains it.
import Model
import Rules

package final class OrderArchive {
    /// Indexed by the customer's ordinal. Times are in ms, and amounts are in minor units after refunds.
    private var orders: [[(at: Int64, netAmount: Int64)]] = []

    /// Holds a customer's orders between `beginMove` and `endMove`, while that customer is merged into another. One
    /// buffer is enough, because an archive is used only with a single engine, where each merge ends before the next
    /// begins.
    private var moving: [(at: Int64, netAmount: Int64)] = []

    package init() {}

    func beginMove(of ordinal: Int) { moving += orders(of: ordinal) }

    func endMove(to ordinal: Int) {
        for order in exchange(&moving, with: []) { add(ordinal, at: order.at, netAmount: order.netAmount) }
    }

    func remove(_ ordinal: Int, movingIn last: Int) {
        if ordinal < orders.count { orders[ordinal] = orders(of: last) }
        if last < orders.count { orders.removeLast() }
    }

    func add(_ ordinal: Int, at time: Int64, netAmount: Int64) {
        while orders.count <= ordinal { orders.append([]) }
        orders[ordinal].append((time, netAmount))
    }

    package func orders(of ordinal: Int) -> [(at: Int64, netAmount: Int64)] {
        ordinal < orders.count ? orders[ordinal] : []
    }
}

extension CustomerReader {
    /// Whether `forEachArchivedOrder` returns every order that `rolledUp(of:)` counts.
    package var hasOrderArchive: Bool { engine.archive != nil }

    /// Calls `body` with the day and the net amount of each of the customer's rolled-up orders, unsorted. Does nothing
    /// if there is no archive.
    package func forEachArchivedOrder(of ordinal: Int, _ body: (_ day: Int64, _ net: Int64) -> Void) {
        guard let archive = engine.archive else { return }
        for order in archive.orders(of: ordinal) { body(query.rules.zone.day(of: order.at), order.netAmount) }
    }
}
