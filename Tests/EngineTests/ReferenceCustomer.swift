// The reference implementation of the engine. It keeps one customer as a list of applied events, and recomputes
// everything from the start of that list each time.
import Engine
import Foundation
import Model

/// A deliberately naive model of one customer. Rules are closures, and time advances from one candidate timestamp to
/// the next. It stores only the event list and the decisions that it has emitted.
struct ReferenceCustomer {
    struct Rules {
        /// The window lengths in days.
        var windows: [Int]
        var ladders: [(name: String, decide: (FeatureValues) -> String)]
        var warnings: [(name: String, severity: String, cooldown: Int64, holds: (FeatureValues) -> Bool)]
    }

    /// The values that rules can read at one point in time.
    struct FeatureValues {
        var orders: [Int64]
        var spend: [Int64]
        var recency: Int64?
        var ordersTotal: Int
        var idle: Int64
        var sinceOrder: Int64?
        /// The gap as a numerator and a denominator.
        var typicalGap: (Int64, Int64)?
        var trend: Double?
        /// The rungs (segments) decided so far, one per ladder (segmentation), in ladder order.
        var rungs: [String]
    }

    private struct Order {
        var id: String
        var time: Int64
        /// The time at which the order was last read.
        var read: Int64
        var lines: [String]
        var sum: Int64
        var refunded: Int64 = 0
        var hasRefund = false
        var isVoided = false
        /// The latest order update.
        var latest: (updatedAt: Int64, amount: Int64, isGone: Bool)?
        /// The latest order update that carried a `returned` amount.
        var lastReturned: (until: Int64, returned: Int64)?

        var net: Int64 { isVoided ? 0 : max(0, sum - refunded) }
        var counts: Bool { !(hasRefund && net == 0) }
    }

    private struct Refund {
        var order: String
        var event: String
        var time: Int64
        var amount: Int64?
        /// Whether the refund is deducted from the current order. Reopening the order resets this to false.
        var isDeducted = false
    }

    private struct Ledger {
        /// The orders that are still retained individually.
        var orders: [Order] = []
        /// The orders that were rolled up, which means that the engine keeps only their totals.
        var rolledUp: [Order] = []
        var pendingRefunds: [(order: String, event: String, time: Int64, read: Int64, amount: Int64?)] = []
        var refunds: [Refund] = []
        var clicks: [Int64] = []
        var clickSeen: [String: Int64] = [:]
        var lastEvent: Int64?
        var lastOutcome = Outcome.accepted
    }

    static let day: Int64 = 86_400_000
    let id: String
    let zone: ZoneTable
    let rules: Rules
    private var appliedEvents: [(event: Event, at: Int64)] = []
    private var decidedUpTo = Int64.min
    private var rungs: [String: String] = [:]
    private var openWarnings: Set<String> = []
    private var raised: [String: Int64] = [:]
    private var changes: [Change] = []

    init(_ id: String, zone: ZoneTable, rules: Rules) {
        self.id = id
        self.zone = zone
        self.rules = rules
    }

    private var longestWindow: Int64 { Int64(max(90, rules.windows.max() ?? 0)) }

    // MARK: Order ledger

    /// Returns whether an order is rolled up. That happens once the retention period has passed since the order was
    /// placed or last read, whichever is later. The period is 400 days, or the longest window plus three days if that
    /// is longer. Days are UTC days.
    private func isRolledUp(_ time: Int64, _ read: Int64, at now: Int64) -> Bool {
        func day(_ timestamp: Int64) -> Int64 { CivilTime.floorDivide(timestamp, ReferenceCustomer.day) }
        return day(now) - day(max(time, read)) >= max(400, longestWindow + 3)
    }

    private func ledger() -> Ledger {
        var ledger = Ledger()
        for (event, at) in appliedEvents {
            rollUp(&ledger, at: at)
            let hasOnlyRefunds =
                !ledger.pendingRefunds.isEmpty && ledger.orders.isEmpty && ledger.rolledUp.isEmpty
                && ledger.clicks.isEmpty
            ledger.lastOutcome = apply(event, to: &ledger, at: at)
            if ledger.lastOutcome == .duplicate || event.kind == .refund && ledger.lastEvent != nil { continue }
            if hasOnlyRefunds && [.purchase, .order].contains(event.kind) { ledger.lastEvent = nil }
            ledger.lastEvent = max(ledger.lastEvent ?? .min, event.occurredAt)
        }
        return ledger
    }

    private func rollUp(_ ledger: inout Ledger, at now: Int64) {
        ledger.rolledUp += ledger.orders.filter { isRolledUp($0.time, $0.read, at: now) && $0.counts }
        ledger.orders.removeAll { isRolledUp($0.time, $0.read, at: now) }
        ledger.pendingRefunds.removeAll { isRolledUp($0.time, $0.read, at: now) }
        let retainedIDs = Set(ledger.orders.map(\.id) + ledger.pendingRefunds.map(\.order))
        ledger.refunds.removeAll { !retainedIDs.contains($0.order) }
    }

    private func apply(_ event: Event, to ledger: inout Ledger, at now: Int64) -> Outcome {
        switch event.kind {
        case .click:
            if event.deduplication > 0 {
                if let last = ledger.clickSeen[event.id], now - last < event.deduplication { return .duplicate }
                ledger.clickSeen[event.id] = now
            }
            ledger.clicks.append(min(event.occurredAt, now))
            return .accepted
        case .purchase: return purchase(event, to: &ledger, at: now)
        case .refund:
            if ledger.refunds.contains(where: { $0.order == event.order && $0.event == event.id }) { return .duplicate }
            ledger.refunds.append(
                Refund(order: event.order, event: event.id, time: event.occurredAt, amount: event.amount))
            guard let existing = ledger.orders.firstIndex(where: { $0.id == event.order }) else {
                ledger.pendingRefunds.append((event.order, event.id, event.occurredAt, now, event.amount))
                return .unmatchedRefund
            }
            ledger.refunds[ledger.refunds.count - 1].isDeducted = true
            ReferenceCustomer.refund(event.amount, &ledger.orders[existing])
            recompute(&ledger.orders[existing], ledger.refunds)
            return .accepted
        case .order: return applyOrderState(event, to: &ledger, at: now)
        case .pendingOrder: return ledger.orders.contains { $0.id == event.order } ? .duplicate : .accepted
        case .profile: return .accepted
        }
    }

    private func applyOrderState(_ event: Event, to ledger: inout Ledger, at now: Int64) -> Outcome {
        let index = ledger.orders.firstIndex { $0.id == event.order }
        if index == nil && isInRolledUpRange(event, ledger) { return .duplicate }
        if let index { ledger.orders[index].read = now }
        var order =
            index.map { ledger.orders[$0] }
            ?? Order(id: event.order, time: event.occurredAt, read: now, lines: [], sum: 0)
        let before = order.latest?.updatedAt ?? .min
        let updatedAt = event.orderState.updatedAt ?? max(now, before)
        if updatedAt < before { return .duplicate }
        order.latest = (updatedAt, event.amount ?? 0, event.orderState.isVoided)
        if let returned = event.orderState.returned { order.lastReturned = (updatedAt, returned) }
        order.time = event.occurredAt
        if index == nil { _ = takePendingRefunds(for: event.order, in: &ledger) }
        recompute(&order, ledger.refunds)
        if let index { ledger.orders[index] = order } else { ledger.orders.append(order) }
        return .accepted
    }

    /// Recomputes an order from its updates and all its refunds. Does nothing if the order has never had an update.
    private func recompute(_ order: inout Order, _ refunds: [Refund]) {
        guard let latest = order.latest else { return }
        let deducted = refunds.filter { $0.order == order.id && $0.isDeducted }
        let (until, returned) = order.lastReturned ?? (.min, 0)
        let laterRefunds = deducted.filter { $0.time > until }
        order.sum = latest.amount
        order.refunded = returned + laterRefunds.reduce(0) { $0 + ($1.amount ?? 0) }
        order.isVoided = latest.isGone || laterRefunds.contains { $0.amount == nil }
        order.hasRefund = latest.isGone || returned > 0 || !deducted.isEmpty
    }

    /// Removes the refunds that were pending for an order and returns their amounts.
    private func takePendingRefunds(for order: String, in ledger: inout Ledger) -> [Int64?] {
        let matched = ledger.pendingRefunds.filter { $0.order == order }
        ledger.pendingRefunds.removeAll { $0.order == order }
        for index in ledger.refunds.indices where ledger.refunds[index].order == order {
            ledger.refunds[index].isDeducted = matched.contains { $0.event == ledger.refunds[index].event }
        }
        return matched.map(\.amount)
    }

    /// Returns whether the event is a duplicate because it falls within the date range of the rolled-up orders.
    /// Backfill is exempt from this check. A reimported order may be off by a day.
    private func isInRolledUpRange(_ event: Event, _ ledger: Ledger) -> Bool {
        let tolerance = event.isReimported ? ReferenceCustomer.day : 0
        return !event.isBackfill && ledger.rolledUp.contains { $0.time <= event.occurredAt + tolerance }
            && ledger.rolledUp.contains { $0.time >= event.occurredAt - tolerance }
    }

    private func purchase(_ event: Event, to ledger: inout Ledger, at now: Int64) -> Outcome {
        var order = Order(
            id: event.order, time: event.occurredAt, read: now, lines: [event.id], sum: event.amount ?? 0)
        guard let existing = ledger.orders.firstIndex(where: { $0.id == event.order }) else {
            if isInRolledUpRange(event, ledger) { return .duplicate }
            for amount in takePendingRefunds(for: event.order, in: &ledger) { ReferenceCustomer.refund(amount, &order) }
            ledger.orders.append(order)
            return .accepted
        }
        ledger.orders[existing].read = now
        if event.addsToOrder && ledger.orders[existing].lines.contains(event.id)
            || ledger.orders[existing].latest != nil
        {
            return .duplicate
        }
        let lastRefundTime = ledger.refunds.filter { $0.order == event.order }.map(\.time).max()
        let isNew =
            event.addsToOrder
            ? ledger.orders[existing].isVoided
            : event.id != event.order && event.occurredAt > ledger.orders[existing].time
        if !ledger.orders[existing].counts, isNew, let lastRefundTime, event.occurredAt > lastRefundTime {
            // The order was fully refunded and then paid again.
            order.lines = ledger.orders[existing].lines + order.lines
            ledger.orders[existing] = order
            for index in ledger.refunds.indices where ledger.refunds[index].order == event.order {
                ledger.refunds[index].isDeducted = false
            }
            return .accepted
        }
        if !event.addsToOrder { return .duplicate }
        ledger.orders[existing].lines.append(event.id)
        ledger.orders[existing].sum += event.amount ?? 0
        ledger.orders[existing].time = min(ledger.orders[existing].time, event.occurredAt)
        return .accepted
    }

    private static func refund(_ amount: Int64?, _ order: inout Order) {
        order.hasRefund = true
        order.refunded += amount ?? 0
        if amount == nil { order.isVoided = true }
    }

    // MARK: Decisions

    private func features(_ ledger: Ledger, at now: Int64) -> FeatureValues {
        let all = (ledger.orders + ledger.rolledUp).filter(\.counts)
        let today = zone.day(of: now)
        // Rolled-up orders have left every window.
        let ordersPerWindow = rules.windows.map { window in
            ledger.orders.filter { $0.counts && today - zone.day(of: $0.time) < Int64(window) }
        }
        let last = all.map(\.time).max()
        let first = all.map(\.time).min()
        var gap: (Int64, Int64)?
        if let first, let last, all.count >= 2 { gap = (last - first, Int64(all.count - 1)) }
        func activity(_ halfLife: Double) -> Double {
            ledger.clicks.reduce(0) { $0 + exp2(-Double(now - $1) / (halfLife * Double(ReferenceCustomer.day))) }
        }
        return FeatureValues(
            orders: ordersPerWindow.map { Int64($0.count) },
            spend: ordersPerWindow.map { $0.reduce(0) { $0 + $1.net } },
            recency: last.map { max(0, today - zone.day(of: $0)) }, ordersTotal: all.count,
            idle: max(0, now - (ledger.lastEvent ?? now)), sinceOrder: last.map { max(0, now - $0) },
            typicalGap: gap,
            trend: ledger.clicks.isEmpty ? nil : (activity(7) / 7) / (activity(28) / 28), rungs: [])
    }

    private mutating func decide(_ ledger: Ledger, at now: Int64, cause: String) {
        var features = features(ledger, at: now)
        let values = Change.values(features.recency, zip(features.orders, features.spend).map { ($0, $1) })
        func change(_ summary: String, raisedAt: Int64 = 0) -> Change {
            Change(customer: id, summary: summary, cause: cause, decidedAt: now, raisedAt: raisedAt, values: values)
        }
        for ladder in rules.ladders {
            let rung = ladder.decide(features)
            features.rungs.append(rung)
            if rungs[ladder.name] != rung {
                changes.append(change("\(ladder.name) \(rungs[ladder.name] ?? "null") -> \(rung)"))
            }
            rungs[ladder.name] = rung
        }
        for warning in rules.warnings {
            let before = raised[warning.name] ?? 0
            if warning.holds(features) {
                if openWarnings.contains(warning.name)
                    || (raised[warning.name] != nil && now < before + warning.cooldown)
                {
                    continue
                }
                openWarnings.insert(warning.name)
                raised[warning.name] = now
                changes.append(change("raised \(warning.name) \(warning.severity)", raisedAt: now))
            } else if openWarnings.remove(warning.name) != nil {
                changes.append(change("resolved \(warning.name) \(warning.severity)", raisedAt: before))
            }
        }
    }

    /// Returns every time up to and including `to` at which a decision could change without a new event.
    private func candidates(_ ledger: Ledger, to: Int64) -> [Int64] {
        var times = zone.transitions
        var midnight = CivilTime.floorDivide(decidedUpTo, ReferenceCustomer.day) * ReferenceCustomer.day
        while midnight <= to + ReferenceCustomer.day {
            times += Set(zone.offsets).map { midnight - $0 }
            midnight += ReferenceCustomer.day
        }
        let features = features(ledger, at: to)
        if let last = ledger.lastEvent {
            times += [36 * 3_600_000 + 1, 30 * ReferenceCustomer.day, 90 * ReferenceCustomer.day].map { last + $0 }
        }
        if let since = features.sinceOrder, let gap = features.typicalGap {
            times.append(to - since + 3 * gap.0 / gap.1 + 1)
        }
        times += rules.warnings.compactMap { warning in raised[warning.name].map { $0 + warning.cooldown } }
        if let crossing = trendCrossing(ledger, to: to) { times.append(crossing) }
        return Set(times).filter { $0 > decidedUpTo && $0 <= to }.sorted()
    }

    /// Uses bisection to find the first millisecond in `(decidedUpTo, to]` at which `activity_trend` is below 0.5.
    private func trendCrossing(_ ledger: Ledger, to: Int64) -> Int64? {
        func isBelow(_ now: Int64) -> Bool { (features(ledger, at: now).trend ?? 1) < 0.5 }
        guard decidedUpTo > .min, isBelow(to), !isBelow(decidedUpTo) else { return nil }
        var (low, high) = (decidedUpTo, to)
        while high - low > 1 {
            let middle = low + (high - low) / 2
            if isBelow(middle) { high = middle } else { low = middle }
        }
        return high
    }

    /// Makes every decision that is due at or before the given time.
    mutating func advance(to now: Int64) {
        if appliedEvents.isEmpty { return }
        let ledger = ledger()
        // Raising a warning adds a new candidate, the end of its cooldown, so the candidates are recomputed each time.
        while let next = candidates(ledger, to: now).first {
            decide(ledger, at: next, cause: "deadline")
            decidedUpTo = next
        }
        decidedUpTo = max(decidedUpTo, now)
    }

    mutating func apply(_ event: Event, at now: Int64) -> Outcome {
        advance(to: now)
        appliedEvents.append((event, now))
        let ledger = ledger()
        if ledger.lastOutcome != .duplicate { decide(ledger, at: now, cause: event.id) }
        decidedUpTo = now
        return ledger.lastOutcome
    }

    mutating func takeChanges() -> [Change] {
        defer { changes = [] }
        return changes
    }
}
