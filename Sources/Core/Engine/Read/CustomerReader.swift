// Reads customers for whoever asks about them: at an instant of his own, with windows and working memory of his own, so that asking changes no byte of the
// engine.
import Model
import Rules

/// Of one engine, and used between its slices by the thread that applies them.
package final class CustomerReader {
    let engine: Engine
    package let question: Query
    /// At which he asks, ms.
    package private(set) var instant: Int64 = 0
    private let constants: RuleConstants
    private var day: Int64 = 0
    /// Other rules than the engine's are asked: orders are on the days of their zone.
    private let hasOtherZone: Bool
    private let windowCount: Int
    private let windows: UnsafeMutablePointer<WindowValues>
    private let noOrders: UnsafeMutablePointer<WindowValues>
    private let ladderTexts: UnsafeMutablePointer<Int32>
    private let rungs: RungNames
    /// Of the customers who were not yet decided by the version in force.
    private let rungsBefore: RungNames?

    /// At the shard's clock, about everybody.
    package convenience init(_ engine: Engine) { self.init(engine, Query(to: engine.rules), at: engine.clock ?? 0) }

    /// `question` may be to other rules than the engine's.
    package init(_ engine: Engine, _ question: Query, at instant: Int64) {
        (self.engine, self.question) = (engine, question)
        constants = question.constants
        hasOtherZone = question.rules !== engine.rules && question.rules.zone != engine.rules.zone
        windowCount = constants.windows.count
        windows = .allocate(capacity: windowCount)
        windows.initialize(repeating: WindowValues(lastDayOutside: 0), count: windowCount)
        noOrders = .allocate(capacity: windowCount)
        noOrders.initialize(repeating: WindowValues(lastDayOutside: 0), count: windowCount)
        ladderTexts = .allocate(capacity: Limits.ladders)
        ladderTexts.initialize(repeating: -1, count: Limits.ladders)
        rungs = RungNames(question.rules, of: engine.rules)
        rungsBefore = engine.sweep.map { RungNames(question.rules, of: $0.oldRules) }
        ask(at: instant)
    }

    /// From here on everything is as it would be at this instant if nothing came until then.
    func ask(at instant: Int64) {
        self.instant = instant
        day = constants.zone.day(of: instant)
        for (window, days) in constants.windows.enumerated() { noOrders[window].lastDayOutside = day - Int64(days) }
    }

    deinit {
        windows.deallocate()
        noOrders.deallocate()
        ladderTexts.deallocate()
    }

    package var customerCount: Int { engine.table.count }

    /// nil if nobody goes by this id.
    package func ordinal(of id: UnsafeRawBufferPointer) -> Int? {
        guard id.count > 0, id.count <= Limits.customerIDBytes else { return nil }
        return engine.table.find(id, hash: engine.table.hash(id))
    }

    package func withID<Result>(_ ordinal: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        engine.table.withID(ordinal, body)
    }

    /// Everything that the question's rules may ask about one customer; valid until the next call.
    package func features(_ ordinal: Int) -> Features {
        let row = engine.table.row(ordinal)
        var features = Features(
            instant: instant, day: day, dayEnds: .max, dayGoesBack: false, windows: windows, ladderTexts: ladderTexts)
        windows.update(from: noOrders, count: windowCount)
        let isBehind = row.pointee.version != UInt8(truncatingIfNeeded: engine.versionNumber)
        let hasOtherDays = hasOtherZone || isBehind
        var orders = OrderSums()
        engine.store.forEach(of: row) { entry in
            if entry.kind == .order {
                if hasOtherDays {
                    var moved = entry
                    moved.setTime(entry.time, zone: constants.zone)
                    orders.add(moved, to: windows, windowCount)
                } else {
                    orders.add(entry, to: windows, windowCount)
                }
            } else if entry.kind == .warning, entry.flags.contains(.open),
                let place = question.rules.warnings.firstIndex(where: { $0.key == entry.key })
            {
                features.openWarnings |= 1 << UInt32(place)
            }
        }
        engine.complete(&features, orders, ordinal, row)
        if hasOtherDays && features.ordersTotal > 0 {
            features.lastOrderDay = constants.zone.day(of: features.lastOrder)
        }
        let names = isBehind ? rungsBefore ?? rungs : rungs
        for ladder in 0..<names.count { ladderTexts[ladder] = names.text(ladder, row) }
        return features
    }

    /// The next instant before `end` at which silence alone moves a customer to another rung of a ladder, and that rung. The ladder names no other.
    package func fall(of ordinal: Int, on ladder: Int, before end: Int64) -> (at: Int64, rung: Int)? {
        let now = instant
        defer { ask(at: now) }
        let code = question.rules.ladders[ladder].code
        var (rung, until, _) = code.decide(features(ordinal), constants)
        while until < end {
            ask(at: until)
            let next = code.decide(features(ordinal), constants)
            if next.rung != rung { return (until, next.rung) }
            (rung, until) = (next.rung, next.until)
        }
        return nil
    }

    /// His orders that are kept, less what went back; ms and minor units. The oldest first.
    package func orders(of ordinal: Int) -> [(at: Int64, left: Int64, isRefunded: Bool)] {
        var orders: [(at: Int64, left: Int64, isRefunded: Bool)] = []
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .order { orders.append((entry.time, entry.net, entry.isWhollyRefunded)) }
        }
        return orders.sorted { $0.at < $1.at }
    }

    /// Each of his orders that is kept: its day, what is left of it in minor units, and whether it counts as one. In no order.
    package func forEachOrder(of ordinal: Int, _ body: (_ day: Int64, _ net: Int64, _ isCounted: Bool) -> Void) {
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .order { body(entry.day, entry.net, !entry.isWhollyRefunded) }
        }
    }

    /// When the open episode of each warning was raised, ms; nil: none is open.
    package func episodes(of ordinal: Int) -> [Int64?] {
        var raised = [Int64?](repeating: nil, count: question.rules.warnings.count)
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            guard entry.kind == .warning, entry.flags.contains(.open) else { return }
            if let place = question.rules.warnings.firstIndex(where: { $0.key == entry.key }) {
                raised[place] = entry.time
            }
        }
        return raised
    }

    /// Names of his open warnings that history raised: no event told of them, and none will tell of their end.
    package func mutedWarnings(of ordinal: Int) -> [String] {
        var keys: [UInt64] = []
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .warning, entry.flags.contains([.open, .muted]) { keys.append(entry.key) }
        }
        return question.rules.warnings.filter { keys.contains($0.key) }.map(\.source.name)
    }

    /// When the open episode of one warning was raised, ms.
    package func episode(of ordinal: Int, warning: Int) -> Int64? {
        let key = question.rules.warnings[warning].key
        var raised: Int64?
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .warning, entry.flags.contains(.open), entry.key == key { raised = entry.time }
        }
        return raised
    }

    /// Nothing changes by itself about him before it, ms; nil: never.
    package func due(_ ordinal: Int) -> Int64? {
        let due = engine.table.row(ordinal).pointee.due
        return due == CustomerRow.never ? nil : due
    }

    /// Customers sorted by the bytes of their ids.
    package func sortedByID() -> [Int] {
        (0..<customerCount).sorted { a, b in
            withID(a) { left in withID(b) { right in left.lexicographicallyPrecedes(right) } }
        }
    }

    /// The name of his rung on a ladder of the question's rules, as the rules in force have it; nil: they have no such ladder.
    package func rung(of ordinal: Int, on ladder: Int) -> String? {
        let row = engine.table.row(ordinal)
        let isBehind = row.pointee.version != UInt8(truncatingIfNeeded: engine.versionNumber)
        let rules = isBehind ? engine.sweep?.oldRules ?? engine.rules : engine.rules
        let name = question.rules.ladders[ladder].source.name
        guard let place = rules.ladders.firstIndex(where: { $0.source.name == name }) else { return nil }
        let rung = Int(row.pointee.rung(place))
        let rungs = rules.ladders[place].source.rungs
        return rung < rungs.count ? rungs[rung].name : nil
    }

    /// One customer as people want to see him.
    package func withCustomer<Result>(_ ordinal: Int, _ body: (CustomerView) -> Result) -> Result {
        let features = features(ordinal)
        let (rules, row) = (question.rules, engine.table.row(ordinal))
        let rungs = rules.ladders.indices.map { ladder in
            let text = ladderTexts[ladder]
            return text < 0 ? rules.ladders[ladder].source.rungs.last?.name ?? "" : rules.texts[Int(text)]
        }
        let open = rules.warnings.indices.filter { features.openWarnings & 1 << UInt32($0) != 0 }
        return withID(ordinal) { id in
            body(
                CustomerView(
                    id: id, rungs: rungs, recency: features.ordersTotal == 0 ? nil : features.recency,
                    ordersTotal: features.ordersTotal, spendTotal: features.spendTotal,
                    windows: rules.windows.indices.map { (windows[$0].orders, windows[$0].spend) },
                    firstSeen: row.pointee.firstSeen, lastEvent: row.pointee.lastEvent,
                    lastOrder: features.ordersTotal == 0 ? nil : features.lastOrder,
                    warnings: open.map { rules.warnings[$0].source.name }))
        }
    }
}

/// Numbers of the texts by which a question's rules know the rungs that rows name.
private struct RungNames {
    /// By ladder of the question's rules: its place in the rows' rules, and a text for each rung there. -1: a rung that only those have.
    private let ladders: [(place: Int, texts: [Int32])]

    init(_ asked: Ruleset, of rows: Ruleset) {
        ladders = asked.ladders.map { ladder in
            guard let place = rows.ladders.firstIndex(where: { $0.source.name == ladder.source.name }) else {
                return (0, [])
            }
            let rungs = rows.ladders[place].source.rungs
            return (place, rungs.map { rung in asked.texts.firstIndex(of: rung.name).map { Int32($0) } ?? -1 })
        }
    }

    var count: Int { ladders.count }

    func text(_ ladder: Int, _ row: UnsafeMutablePointer<CustomerRow>) -> Int32 {
        let (place, texts) = ladders[ladder]
        let rung = Int(row.pointee.rung(place))
        return rung < texts.count ? texts[rung] : -1
    }
}
