// Keeps an id that has only unpaid orders among the visitors, so that card tests create no customers. The orders must
// still be stored, because a cancellation has to win over an older update that is read after it.
import Model
import Rules

extension Engine {
    /// How long a visitor with an order is kept after their latest event, in ms.
    static let unpaidVisitorLifetime = Int64(Limits.orderRetentionDays) * CivilTime.millisecondsPerDay

    /// Applies an order update whose id is no customer to a visitor. Returns nil if the order shows a payment, or if
    /// the visitors have no room for it.
    @inline(never)
    func applyIfUnpaid(_ input: EngineInput, at now: Int64) -> Outcome? {
        // A pending order is stored only if actions are declared. It then shows that a cart, which may be merged into
        // this id later, has been ordered.
        let isKept =
            input.kind == .pendingOrder ? !rules.schema.actions.isEmpty : input.orderState?.pointee.isFailure == true
        guard isKept, rules.edition >= .second, !holdsVisitors else { return nil }
        let before = (clock: clock, visitors: visitors, visitorsClock: visitors?.clock)
        let outcome = applyToVisitor(input, keep: Engine.unpaidVisitorLifetime, at: now)
        guard case .refused = outcome else { return outcome }
        // The event now goes to the customers. If they refuse it too, it must have changed nothing, so undo the
        // changes.
        clock = before.clock
        visitors = before.visitors
        visitors?.clock = before.visitorsClock
        return nil
    }

    /// Passes a merged visitor's unpaid orders to `id`, which is no customer. Returns false if `id` must become one,
    /// because the state has more than that or the visitors have no room.
    func joinIfUnpaid(_ state: MovedCustomer, to id: UnsafeRawBufferPointer) -> Bool {
        guard state.isVisitor, var body = state.body, let clock, body.activity == nil,
            body.hasOrders || body.entries.contains(where: \.isPendingOrder)
        else { return false }
        body.portrait = portrait(body.portrait, joining: address(inID: id), firstOrderAt: .max)
        return openVisitors(rules).addVisitor(id, body, until: clock + Engine.unpaidVisitorLifetime)
    }

    /// Returns true if the row has an order or a refund of any status.
    func hasOrderEntries(_ ordinal: Int) -> Bool {
        var hasOrder = false
        store.forEach(of: table.row(ordinal)) {
            if $0.isPendingOrder || $0.kind != .click && !$0.isWarningOrDowngrade { hasOrder = true }
        }
        return hasOrder
    }
}
