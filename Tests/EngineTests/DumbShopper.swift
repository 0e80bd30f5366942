// The reference implementation of the engine. It keeps one customer as a list of applied events, and recomputes
// everything from the start of that list each time.
import Engine
import Foundation
import Model

/// A deliberately naive model of one customer. Rules are closures, and time advances from one candidate timestamp to
/// the next. It stores only the event list and the decisions that it has emitted.
struct DumbShopper {
    struct Rules {
        /// The window lengths in days.
        var windows: [Int]
        var ladders: [(name: String, decide: (Seen) -> String)]
        var warnings: [(name: String, severity: String, cooldown: Int64, holds: (Seen) -> Bool)]
    }

    /// The values that rules can read at one point in time.
    struct Seen {
        var orders: [Int64]
        var spend: [Int64]
        var recency: Int64?
        var ordersTotal: Int
        var idle: Int64
        var sinceOrder: Int64?
        /// The gap as a numerator and a denominator.
        var typicalGap: (Int64, Int64)?
        var trend: Double?
        /// The rungs decided so far, in ladder order.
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
        var isNamed = false
        var isWiped = false
        /// The latest order update, and below it the latest update that carried a `returned` amount.
        var latest: (updatedAt: Int64, amount: Int64, isGone: Bool)?
        var told: (until: Int64, returned: Int64)?

        var net: Int64 { isWiped ? 0 : max(0, sum - refunded) }
        var counts: Bool { !(isNamed && net == 0) }
    }

    private struct Refund {
        var order: String
        var event: String
        var time: Int64
        var amount: Int64?
        /// Whether the refund is deducted from the current order. It is not if the order was reopened since.
        var isOff = false
    }

    private struct Book {
        /// The orders that are still retained individually.
        var orders: [Order] = []
        /// The orders that were rolled up.
        var closed: [Order] = []
        var waiting: [(order: String, event: String, time: Int64, read: Int64, amount: Int64?)] = []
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
    private var history: [(event: Event, at: Int64)] = []
    private var decidedUpTo = Int64.min
    private var rungs: [String: String] = [:]
    private var open: Set<String> = []
    private var raised: [String: Int64] = [:]
    private var changes: [Change] = []

    init(_ id: String, zone: ZoneTable, rules: Rules) {
        self.id = id
        self.zone = zone
        self.rules = rules
    }

    private var longest: Int64 { Int64(max(90, rules.windows.max() ?? 0)) }

    // MARK: Order ledger

    /// Returns whether an order is rolled up. That happens 400 days after it was placed or last read, whichever is
    /// later, or three days after the longest window if that is longer. Days are UTC days.
    private func isForgotten(_ time: Int64, _ read: Int64, at instant: Int64) -> Bool {
        func day(_ instant: Int64) -> Int64 { CivilTime.floorDivide(instant, DumbShopper.day) }
        return day(instant) - day(max(time, read)) >= max(400, longest + 3)
    }

    private func book() -> Book {
        var book = Book()
        for (event, at) in history {
            close(&book, at: at)
            book.lastOutcome = apply(event, to: &book, at: at)
            if book.lastOutcome != .duplicate { book.lastEvent = max(book.lastEvent ?? .min, event.occurredAt) }
        }
        return book
    }

    private func close(_ book: inout Book, at instant: Int64) {
        book.closed += book.orders.filter { isForgotten($0.time, $0.read, at: instant) && $0.counts }
        book.orders.removeAll { isForgotten($0.time, $0.read, at: instant) }
        book.waiting.removeAll { isForgotten($0.time, $0.read, at: instant) }
        let known = Set(book.orders.map(\.id) + book.waiting.map(\.order))
        book.refunds.removeAll { !known.contains($0.order) }
    }

    private func apply(_ event: Event, to book: inout Book, at instant: Int64) -> Outcome {
        switch event.kind {
        case .click:
            if event.deduplication > 0 {
                if let last = book.clickSeen[event.id], instant - last < event.deduplication { return .duplicate }
                book.clickSeen[event.id] = instant
            }
            book.clicks.append(min(event.occurredAt, instant))
            return .accepted
        case .purchase: return purchase(event, to: &book, at: instant)
        case .refund:
            if book.refunds.contains(where: { $0.order == event.order && $0.event == event.id }) { return .duplicate }
            book.refunds.append(
                Refund(order: event.order, event: event.id, time: event.occurredAt, amount: event.amount))
            guard let known = book.orders.firstIndex(where: { $0.id == event.order }) else {
                book.waiting.append((event.order, event.id, event.occurredAt, instant, event.amount))
                return .unmatchedRefund
            }
            book.refunds[book.refunds.count - 1].isOff = true
            DumbShopper.refund(event.amount, &book.orders[known])
            restate(&book.orders[known], book.refunds)
            return .accepted
        case .order: return standing(event, to: &book, at: instant)
        }
    }

    private func standing(_ event: Event, to book: inout Book, at instant: Int64) -> Outcome {
        let place = book.orders.firstIndex { $0.id == event.order }
        if place == nil && isAgain(event, book) { return .duplicate }
        if let place { book.orders[place].read = instant }
        var order =
            place.map { book.orders[$0] }
            ?? Order(id: event.order, time: event.occurredAt, read: instant, lines: [], sum: 0)
        let before = order.latest?.updatedAt ?? .min
        let updatedAt = event.standing.updatedAt ?? max(instant, before)
        if updatedAt < before { return .duplicate }
        order.latest = (updatedAt, event.amount ?? 0, event.standing.isGone)
        if let returned = event.standing.returned { order.told = (updatedAt, returned) }
        order.time = event.occurredAt
        if place == nil { _ = endWaiting(for: event.order, in: &book) }
        restate(&order, book.refunds)
        if let place { book.orders[place] = order } else { book.orders.append(order) }
        return .accepted
    }

    /// Recomputes an order from its updates and all its refunds. Does nothing if the order has never had an update.
    private func restate(_ order: inout Order, _ refunds: [Refund]) {
        guard let latest = order.latest else { return }
        let own = refunds.filter { $0.order == order.id && $0.isOff }
        let (until, returned) = order.told ?? (.min, 0)
        let younger = own.filter { $0.time > until }
        order.sum = latest.amount
        order.refunded = returned + younger.reduce(0) { $0 + ($1.amount ?? 0) }
        order.isWiped = latest.isGone || younger.contains { $0.amount == nil }
        order.isNamed = latest.isGone || returned > 0 || !own.isEmpty
    }

    /// Removes the refunds that were pending for an order and returns their amounts.
    private func endWaiting(for order: String, in book: inout Book) -> [Int64?] {
        let waited = book.waiting.filter { $0.order == order }
        book.waiting.removeAll { $0.order == order }
        for place in book.refunds.indices where book.refunds[place].order == order {
            book.refunds[place].isOff = waited.contains { $0.event == book.refunds[place].event }
        }
        return waited.map(\.amount)
    }

    /// Returns whether the event falls within the date range of the rolled-up orders, which makes it a duplicate unless
    /// it is marked as backfill. A reimported order may be off by a day.
    private func isAgain(_ event: Event, _ book: Book) -> Bool {
        let slack = event.isToldAgain ? DumbShopper.day : 0
        return !event.isHistory && book.closed.contains { $0.time <= event.occurredAt + slack }
            && book.closed.contains { $0.time >= event.occurredAt - slack }
    }

    private func purchase(_ event: Event, to book: inout Book, at instant: Int64) -> Outcome {
        var order = Order(
            id: event.order, time: event.occurredAt, read: instant, lines: [event.id], sum: event.amount ?? 0)
        guard let known = book.orders.firstIndex(where: { $0.id == event.order }) else {
            if isAgain(event, book) { return .duplicate }
            for amount in endWaiting(for: event.order, in: &book) { DumbShopper.refund(amount, &order) }
            book.orders.append(order)
            return .accepted
        }
        book.orders[known].read = instant
        if event.adds && book.orders[known].lines.contains(event.id) || book.orders[known].latest != nil {
            return .duplicate
        }
        let back = book.refunds.filter { $0.order == event.order }.map(\.time).max()
        let isNew =
            event.adds
            ? book.orders[known].isWiped : event.id != event.order && event.occurredAt > book.orders[known].time
        if !book.orders[known].counts, isNew, let back, event.occurredAt > back {
            // The order was fully refunded and then paid again.
            order.lines = book.orders[known].lines + order.lines
            book.orders[known] = order
            for place in book.refunds.indices where book.refunds[place].order == event.order {
                book.refunds[place].isOff = false
            }
            return .accepted
        }
        if !event.adds { return .duplicate }
        book.orders[known].lines.append(event.id)
        book.orders[known].sum += event.amount ?? 0
        book.orders[known].time = min(book.orders[known].time, event.occurredAt)
        return .accepted
    }

    private static func refund(_ amount: Int64?, _ order: inout Order) {
        order.isNamed = true
        order.refunded += amount ?? 0
        if amount == nil { order.isWiped = true }
    }

    // MARK: Decisions

    private func seen(_ book: Book, at instant: Int64) -> Seen {
        let all = (book.orders + book.closed).filter(\.counts)
        let today = zone.day(of: instant)
        // Rolled-up orders have left every window.
        let inside = rules.windows.map { window in
            book.orders.filter { $0.counts && today - zone.day(of: $0.time) < Int64(window) }
        }
        let last = all.map(\.time).max()
        let first = all.map(\.time).min()
        var gap: (Int64, Int64)?
        if let first, let last, all.count >= 2 { gap = (last - first, Int64(all.count - 1)) }
        func activity(_ halfLife: Double) -> Double {
            book.clicks.reduce(0) { $0 + exp2(-Double(instant - $1) / (halfLife * Double(DumbShopper.day))) }
        }
        return Seen(
            orders: inside.map { Int64($0.count) }, spend: inside.map { $0.reduce(0) { $0 + $1.net } },
            recency: last.map { max(0, today - zone.day(of: $0)) }, ordersTotal: all.count,
            idle: max(0, instant - (book.lastEvent ?? instant)), sinceOrder: last.map { max(0, instant - $0) },
            typicalGap: gap,
            trend: book.clicks.isEmpty ? nil : (activity(7) / 7) / (activity(28) / 28), rungs: [])
    }

    private mutating func decide(_ book: Book, at instant: Int64, cause: String) {
        var seen = seen(book, at: instant)
        let values = Change.values(seen.recency, zip(seen.orders, seen.spend).map { ($0, $1) })
        func change(_ what: String, raisedAt: Int64 = 0) -> Change {
            Change(customer: id, what: what, cause: cause, decidedAt: instant, raisedAt: raisedAt, values: values)
        }
        for ladder in rules.ladders {
            let rung = ladder.decide(seen)
            seen.rungs.append(rung)
            if rungs[ladder.name] != rung {
                changes.append(change("\(ladder.name) \(rungs[ladder.name] ?? "null") -> \(rung)"))
            }
            rungs[ladder.name] = rung
        }
        for warning in rules.warnings {
            let before = raised[warning.name] ?? 0
            if warning.holds(seen) {
                if open.contains(warning.name) || (raised[warning.name] != nil && instant < before + warning.cooldown) {
                    continue
                }
                open.insert(warning.name)
                raised[warning.name] = instant
                changes.append(change("raised \(warning.name) \(warning.severity)", raisedAt: instant))
            } else if open.remove(warning.name) != nil {
                changes.append(change("resolved \(warning.name) \(warning.severity)", raisedAt: before))
            }
        }
    }

    /// Returns every time up to and including `to` at which a decision could change without a new event.
    private func candidates(_ book: Book, to: Int64) -> [Int64] {
        var instants = zone.transitions
        var midnight = CivilTime.floorDivide(decidedUpTo, DumbShopper.day) * DumbShopper.day
        while midnight <= to + DumbShopper.day {
            instants += Set(zone.offsets).map { midnight - $0 }
            midnight += DumbShopper.day
        }
        let seen = seen(book, at: to)
        if let last = book.lastEvent {
            instants += [36 * 3_600_000 + 1, 30 * DumbShopper.day, 90 * DumbShopper.day].map { last + $0 }
        }
        if let since = seen.sinceOrder, let gap = seen.typicalGap {
            instants.append(to - since + 3 * gap.0 / gap.1 + 1)
        }
        instants += rules.warnings.compactMap { warning in raised[warning.name].map { $0 + warning.cooldown } }
        if let crossing = trendCrossing(book, to: to) { instants.append(crossing) }
        return Set(instants).filter { $0 > decidedUpTo && $0 <= to }.sorted()
    }

    /// Returns the first millisecond in (decidedUpTo, to] at which activity_trend is below one half, found by
    /// bisection.
    private func trendCrossing(_ book: Book, to: Int64) -> Int64? {
        func isBelow(_ instant: Int64) -> Bool { (seen(book, at: instant).trend ?? 1) < 0.5 }
        guard decidedUpTo > .min, isBelow(to), !isBelow(decidedUpTo) else { return nil }
        var (low, high) = (decidedUpTo, to)
        while high - low > 1 {
            let middle = low + (high - low) / 2
            if isBelow(middle) { high = middle } else { low = middle }
        }
        return high
    }

    /// Makes every decision that is due at or before the given time.
    mutating func advance(to instant: Int64) {
        if history.isEmpty { return }
        let book = book()
        // Raising a warning adds a new candidate, the end of its cooldown, so the candidates are recomputed each time.
        while let next = candidates(book, to: instant).first {
            decide(book, at: next, cause: "deadline")
            decidedUpTo = next
        }
        decidedUpTo = max(decidedUpTo, instant)
    }

    mutating func apply(_ event: Event, at instant: Int64) -> Outcome {
        advance(to: instant)
        history.append((event, instant))
        let book = book()
        if book.lastOutcome != .duplicate { decide(book, at: instant, cause: event.id) }
        decidedUpTo = instant
        return book.lastOutcome
    }

    mutating func takeChanges() -> [Change] {
        defer { changes = [] }
        return changes
    }
}
