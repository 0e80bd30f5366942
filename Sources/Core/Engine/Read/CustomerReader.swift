// Reads customers' state for queries: their orders, their warnings and their segments. A segmentation is called a
// ladder, and its segments are called rungs.
//
// A customer is addressed by ordinal, which is their index in the engine's table. A reader has its own time and scratch
// memory, including the totals for time windows such as the last 90 days, so a query never changes the engine.
import Model
import Rules

/// A read-only view of one engine. Use it only while no thread changes the engine, and never part-way through a
/// group of records (see `Engine.finishSlice`).
package final class CustomerReader {
    let engine: Engine
    package let query: Query
    /// The time at which customers are evaluated, in ms.
    package private(set) var timestamp: Int64 = 0
    private let constants: RuleConstants
    private var day: Int64 = 0
    /// True if the query's rules use a different time zone from the engine's, so that the days of orders must be
    /// recomputed.
    private let hasDifferentZone: Bool
    private let windowCount: Int
    private let windows: UnsafeMutablePointer<WindowValues>
    private let emptyWindows: UnsafeMutablePointer<WindowValues>
    private let rungStringIDs: UnsafeMutablePointer<Int32>
    private let scorer: UnsafeMutablePointer<Scorer>?
    private var purchaseDays = DaySet()
    /// The most recent day that is outside the longest window of the query and its rules.
    private var lastDayBeforeWindows: Int64 = 0
    private let rungs: RungStringIDs
    /// The counterpart of `rungs` for customers who have not been re-evaluated under the current rules version yet.
    private let previousRungs: RungStringIDs?
    private let portraits: PortraitReader
    private let readsPortraits: Bool
    private let readsUsualGap: Bool
    /// The consents that the contact policy respects.
    package let consentFields: [Int]
    /// The time for which the reader was created, in ms. It is later than `timestamp` in a shop that lives on files.
    package let clock: Int64

    /// Creates a reader for all customers at the shard's clock.
    package convenience init(_ engine: Engine) {
        self.init(engine, Query(against: engine.rules), at: engine.clock ?? 0)
    }

    /// Creates a reader for `query`, which may use different rules from the engine's. While the time stands still for
    /// the rules, it does so for the reader too.
    package init(_ engine: Engine, _ query: Query, at timestamp: Int64) {
        (self.engine, self.query, clock) = (engine, query, timestamp)
        constants = query.constants
        hasDifferentZone = query.rules !== engine.rules && query.rules.zone != engine.rules.zone
        windowCount = constants.windows.count
        windows = .allocate(capacity: windowCount)
        windows.initialize(repeating: WindowValues(lastDayBeforeWindow: 0), count: windowCount)
        emptyWindows = .allocate(capacity: windowCount)
        emptyWindows.initialize(repeating: WindowValues(lastDayBeforeWindow: 0), count: windowCount)
        rungStringIDs = .allocate(capacity: Limits.ladders)
        rungStringIDs.initialize(repeating: -1, count: Limits.ladders)
        scorer = query.rules.allocateScorer()
        rungs = RungStringIDs(query.rules, of: engine.rules)
        previousRungs = engine.sweep.map { RungStringIDs(query.rules, of: $0.oldRules) }
        portraits = PortraitReader(engine, query)
        readsPortraits = query.readsPortraits
        readsUsualGap = query.readsUsualGap
        consentFields = query.rules.contact.consentFields(in: query.rules.schema) ?? []
        setTime(at: engine.rulesTime(at: timestamp))
    }

    /// Makes later reads evaluate customers at `timestamp`, assuming that no event arrives until then.
    func setTime(at timestamp: Int64) {
        self.timestamp = timestamp
        day = constants.zone.day(of: timestamp)
        lastDayBeforeWindows = day - Int64(constants.windows.max() ?? 0)
        for (window, days) in constants.windows.enumerated() {
            emptyWindows[window].lastDayBeforeWindow = day - Int64(days)
        }
    }

    deinit {
        windows.deallocate()
        emptyWindows.deallocate()
        rungStringIDs.deallocate()
        scorer?.deallocate()
    }

    package var customerCount: Int { engine.table.count }

    /// Returns the ordinal of the customer with this id, or nil if there is none.
    package func ordinal(of id: UnsafeRawBufferPointer) -> Int? {
        guard id.count > 0, id.count <= Limits.customerIDBytes else { return nil }
        return engine.table.find(id, hash: engine.table.hash(id))
    }

    package func withID<Result>(_ ordinal: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        engine.table.withID(ordinal, body)
    }

    /// Computes one customer's features, which are the values that the query's rules read. The result points into the
    /// reader's memory, so it is valid only until the next call, and while the reader exists.
    package func features(_ ordinal: Int) -> Features {
        let row = engine.table.row(ordinal)
        var features = Features(
            time: timestamp, day: day, dayEndsAt: .max, dateMovesBackwards: false, windows: windows,
            rungStringIDs: rungStringIDs)
        windows.update(from: emptyWindows, count: windowCount)
        let hasOldVersion = row.pointee.version != UInt8(truncatingIfNeeded: engine.versionNumber)
        let recomputesDays = hasDifferentZone || hasOldVersion
        var orders = OrderSums()
        engine.store.forEach(of: row) { entry in
            if entry.kind == .order {
                if recomputesDays {
                    var moved = entry
                    moved.setTime(entry.time, zone: constants.zone)
                    orders.add(moved, to: windows, windowCount)
                } else {
                    orders.add(entry, to: windows, windowCount)
                }
            } else if entry.kind == .warning, entry.flags.contains(.open),
                let index = query.rules.warnings.firstIndex(where: { $0.key == entry.key })
            {
                features.openWarnings |= 1 << UInt32(index)
            }
        }
        engine.addLifetimeFeatures(&features, orders, ordinal, row)
        if recomputesDays && features.ordersTotal > 0 {
            features.lastOrderDay = constants.zone.day(of: features.lastOrder)
        }
        if readsUsualGap { features.usualGap = Int16(usualGap(of: ordinal) ?? 0) }
        if let scorer {
            let (days, span) = purchases(of: ordinal, features)
            scorer.pointee.load(purchaseDays: days, span: span, spend: features.spendTotal)
            features.scorer = scorer
        }
        let rungMapping = hasOldVersion ? previousRungs ?? rungs : rungs
        for ladder in 0..<rungMapping.count { rungStringIDs[ladder] = rungMapping.stringID(ladder, row) }
        if readsPortraits { features.portrait = .passUnretained(portrait(of: ordinal)) }
        return features
    }

    /// Returns a customer's portrait (attributes, tags and preferences), with the fields and tags of the query's rules.
    /// It is valid until the portrait or the features of another customer are read.
    package func portrait(of ordinal: Int) -> Portrait { portraits.load(ordinal, day: day) }

    package func mayContact(_ ordinal: Int) -> Bool {
        query.rules.contact.mayContact(respecting: consentFields) { portrait(of: ordinal).flag($0) }
    }

    /// Returns the number of days on which the customer ordered, and the number of days between their first and last
    /// orders. `features` must belong to the same customer.
    package func purchases(of ordinal: Int, _ features: Features) -> (days: Int64, span: Int64) {
        purchaseDays.removeAll()
        forEachOrderDay(of: ordinal) { purchaseDays.insert($0) }
        let row = engine.table.row(ordinal)
        return engine.purchases(features, retainedDays: purchaseDays.count(), ordinal, row, constants.zone)
    }

    /// Returns the customer's `usual_gap` in days, or nil if they have ordered on fewer than two days.
    package func usualGap(of ordinal: Int) -> Int64? {
        var days = engine.rolledUpDays(ordinal, constants.zone)
        forEachOrderDay(of: ordinal) { days.insert($0) }
        let gap = days.medianGap
        return gap == 0 ? nil : Int64(gap)
    }

    @inline(__always)
    private func forEachOrderDay(of ordinal: Int, _ body: (Int64) -> Void) {
        let row = engine.table.row(ordinal)
        let recomputesDays = hasDifferentZone || row.pointee.version != UInt8(truncatingIfNeeded: engine.versionNumber)
        engine.store.forEach(of: row) { entry in
            guard entry.kind == .order, !entry.isFullyRefunded else { return }
            body(recomputesDays ? constants.zone.day(of: entry.time) : entry.day)
        }
    }

    /// The totals of a customer's orders that are no longer kept individually. Times are in ms, and the amount is in
    /// minor units after refunds.
    package typealias RolledUp = (orders: Int64, days: Int64, netAmount: Int64, first: Int64, last: Int64)

    package func rolledUp(of ordinal: Int) -> RolledUp? {
        guard engine.table.row(ordinal).pointee.contents.contains(.rolledUp) else { return nil }
        let totals = engine.table.rolledUpOrders(ordinal).pointee
        return (Int64(totals.count), Int64(totals.days), totals.net, totals.first, totals.last)
    }

    /// Returns true if the longest window is missing some of the customer's orders, because a size limit forced the
    /// engine to reduce them to totals early.
    package func hasIncompleteWindow(_ ordinal: Int) -> Bool {
        rolledUp(of: ordinal).map { constants.zone.day(of: $0.last) > lastDayBeforeWindows } ?? false
    }

    /// Returns the time in ms at which the customer's pending downgrade on a ladder takes effect, or nil if there is
    /// none.
    package func pendingDowngrade(of ordinal: Int, on ladder: Int) -> Int64? {
        let code = query.rules.ladders[ladder].code
        if code.grace == 0 { return nil }
        var endsAt: Int64?
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .downgrade && entry.key == code.key { endsAt = entry.time }
        }
        return endsAt
    }

    /// Returns the rung that a ladder selects for a customer who is on `current`, after applying the ladder's margin
    /// and hold. The margin loosens the current rung's thresholds, and the hold delays a downgrade after an unpaid or
    /// refunded order. `heldUntil` is the end of the hold, and is set only if the hold prevents or softens a downgrade.
    /// `features` must belong to the same customer.
    package func placement(of ordinal: Int, on ladder: Int, from current: Int, _ features: Features) -> (
        placement: LadderCode.Placement, heldUntil: Int64?
    ) {
        let (code, row) = (query.rules.ladders[ladder].code, engine.table.row(ordinal))
        var placement = code.decide(features, constants)
        code.applyMargin(to: &placement, current: current, features, constants)
        let heldUntil = code.applyHold(
            to: &placement, current: current, engine.uncountedOrders(row, features), features, constants)
        return (placement, heldUntil)
    }

    /// Returns the end of a warning's hold, or nil if no hold is active. During a hold, an unpaid or refunded order
    /// keeps the warning from being raised.
    package func holdEnd(of ordinal: Int, warning: Int, _ features: Features) -> Int64? {
        engine.uncountedOrders(engine.table.row(ordinal), features)
            .end(ofHold: query.rules.warnings[warning].source.hold, at: features.time)
    }

    /// Returns the time and the new rung of the customer's next rung change before `end`, assuming that no further
    /// event arrives. The ladder must not refer to another ladder.
    package func nextRungChange(of ordinal: Int, on ladder: Int, before end: Int64) -> (at: Int64, rung: Int)? {
        let now = timestamp
        defer { setTime(at: now) }
        let code = query.rules.ladders[ladder].code
        let first = features(ordinal)
        let stored = code.rung(withStringID: first.rungStringIDs[ladder])
        let current = (code.delaysDowngrades ? stored : nil) ?? code.decide(first, constants).rung
        var graceEnd = pendingDowngrade(of: ordinal, on: ladder)
        while timestamp < end {
            let features = features(ordinal)
            let next = placement(of: ordinal, on: ladder, from: current, features).placement
            graceEnd = code.isDowngrade(from: current, to: next.rung) ? graceEnd ?? timestamp + code.grace : nil
            if next.rung != current && timestamp >= graceEnd ?? .min { return (timestamp, next.rung) }
            let until = min(next.until, graceEnd ?? .max)
            if until >= end { break }
            setTime(at: until)
        }
        return nil
    }

    /// Returns the customer's retained orders, oldest first. Times are in ms, and amounts are in minor units after
    /// refunds.
    package func orders(of ordinal: Int) -> [(at: Int64, netAmount: Int64, isRefunded: Bool)] {
        var orders: [(at: Int64, netAmount: Int64, isRefunded: Bool)] = []
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .order { orders.append((entry.time, entry.net, entry.isFullyRefunded)) }
        }
        return orders.sorted { $0.at < $1.at }
    }

    /// Returns true if one of the customer's retained orders has had a refund.
    package func hasRefund(_ ordinal: Int) -> Bool {
        var found = false
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .order && entry.flags.contains(.refunded) { found = true }
        }
        return found
    }

    /// Returns true if a retained order placed before `end` was refunded by a separate refund event. Imported orders
    /// carry their refunds in an order update instead.
    package func hasRefundEvent(_ ordinal: Int, ofOrderBefore end: Int64) -> Bool {
        var (refunded, updated) = (Set<UInt64>(), Set<UInt64>())
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .order, entry.flags.contains(.refunded), entry.time < end {
                refunded.insert(entry.key)
            } else if entry.kind == .orderState,
                entry.flags.isDisjoint(with: [.hasReturned, .liveTime]) || entry.value > 0
            {
                // An update without a refunded amount may have cancelled the order.
                updated.insert(entry.key)
            }
        }
        return !refunded.isSubset(of: updated)
    }

    /// Returns the times of the customer's first and latest event, in ms.
    package func eventTimes(of ordinal: Int) -> (first: Int64, latest: Int64) {
        let row = engine.table.row(ordinal)
        return (row.pointee.firstSeen, row.pointee.lastEvent)
    }

    package func hasClicked(_ ordinal: Int) -> Bool { engine.table.row(ordinal).pointee.contents.contains(.activity) }

    /// Calls `body` for each of the customer's retained orders, unsorted. `body` receives the order's day, its net
    /// amount in minor units, and whether it counts as an order.
    package func forEachOrder(of ordinal: Int, _ body: (_ day: Int64, _ net: Int64, _ isCounted: Bool) -> Void) {
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .order { body(entry.day, entry.net, !entry.isFullyRefunded) }
        }
    }

    /// Returns the time in ms at which each warning was raised, or nil for a warning that is not open.
    package func raiseTimes(of ordinal: Int) -> [Int64?] {
        var raised = [Int64?](repeating: nil, count: query.rules.warnings.count)
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            guard entry.kind == .warning, entry.flags.contains(.open) else { return }
            if let index = query.rules.warnings.firstIndex(where: { $0.key == entry.key }) {
                raised[index] = entry.time
            }
        }
        return raised
    }

    /// Returns the names of the customer's open warnings that were raised without an event, for example by backfill.
    /// Such warnings emit no event when they are resolved either.
    package func mutedWarnings(of ordinal: Int) -> [String] {
        var keys: [UInt64] = []
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .warning, entry.flags.contains([.open, .muted]) { keys.append(entry.key) }
        }
        return query.rules.warnings.filter { keys.contains($0.key) }.map(\.source.name)
    }

    /// Returns the time in ms at which one warning was raised, or nil if it is not open.
    package func raiseTime(of ordinal: Int, warning: Int) -> Int64? {
        let key = query.rules.warnings[warning].key
        var raised: Int64?
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .warning, entry.flags.contains(.open), entry.key == key { raised = entry.time }
        }
        return raised
    }

    /// Returns the time in ms at which the customer's timer fires, or nil if they have none. Until then, only an event
    /// can change their rungs or warnings.
    package func due(_ ordinal: Int) -> Int64? {
        let due = engine.table.row(ordinal).pointee.due
        return due == CustomerRow.never ? nil : due
    }

    /// Returns false if time alone cannot change the customer's rungs or warnings before `end`.
    package func mayChange(_ ordinal: Int, before end: Int64) -> Bool {
        // While the time stands still, ladders and warnings set no timers.
        engine.imports.standsStill || due(ordinal) ?? .max < end
    }

    /// Returns the ordinals of all customers, sorted by the bytes of their ids.
    package func sortedByID() -> [Int] {
        (0..<customerCount).sorted { a, b in
            withID(a) { left in withID(b) { right in left.lexicographicallyPrecedes(right) } }
        }
    }

    /// Returns the name of the customer's stored rung on a ladder. `ladder` is an index into the query's ladders.
    /// Returns nil if the engine's rules have no ladder with the same name.
    package func rung(of ordinal: Int, on ladder: Int) -> String? {
        let row = engine.table.row(ordinal)
        let hasOldVersion = row.pointee.version != UInt8(truncatingIfNeeded: engine.versionNumber)
        let rules = hasOldVersion ? engine.sweep?.oldRules ?? engine.rules : engine.rules
        let name = query.rules.ladders[ladder].source.name
        guard let index = rules.ladders.firstIndex(where: { $0.source.name == name }) else { return nil }
        let rung = Int(row.pointee.rung(index))
        let rungs = rules.ladders[index].source.rungs
        return rung < rungs.count ? rungs[rung].name : nil
    }

    /// Calls `body` with a view of one customer for display.
    package func withCustomer<Result>(_ ordinal: Int, _ body: (CustomerView) -> Result) -> Result {
        let features = features(ordinal)
        let (rules, row) = (query.rules, engine.table.row(ordinal))
        let rungs = rules.ladders.indices.map { ladder in
            let text = rungStringIDs[ladder]
            return text < 0 ? rules.ladders[ladder].source.rungs.last?.name ?? "" : rules.texts[Int(text)]
        }
        let open = rules.warnings.indices.filter { features.openWarnings & 1 << UInt32($0) != 0 }
        return withID(ordinal) { id in
            var view =
                CustomerView(
                    id: id, rungs: rungs, recency: features.ordersTotal == 0 ? nil : features.recency,
                    ordersTotal: features.ordersTotal, spendTotal: features.spendTotal,
                    windows: rules.windows.indices.map { (windows[$0].orders, windows[$0].spend) },
                    firstSeen: row.pointee.firstSeen, lastEvent: row.pointee.lastEvent,
                    lastOrder: features.ordersTotal == 0 ? nil : features.lastOrder,
                    warnings: open.map { rules.warnings[$0].source.name })
            if scorer != nil { view.scores = Score.allCases.map(features.score) }
            view.pendingDowngrades = rules.ladders.indices.compactMap { ladder in
                pendingDowngrade(of: ordinal, on: ladder).map { (rules.ladders[ladder].source.name, $0) }
            }
            return body(view)
        }
    }
}

/// Maps the rung indexes stored in rows to the string ids that the query's rules use for those rungs.
private struct RungStringIDs {
    /// One element for each ladder of the query's rules. `index` is the ladder's index in the rules that the rows were
    /// stored under, and `texts` holds the string id of each of its rungs. The id is -1 for a rung that the query's
    /// rules lack.
    private let ladders: [(index: Int, texts: [Int32])]

    init(_ queryRules: Ruleset, of rows: Ruleset) {
        ladders = queryRules.ladders.map { ladder in
            guard let index = rows.ladders.firstIndex(where: { $0.source.name == ladder.source.name }) else {
                return (0, [])
            }
            let rungs = rows.ladders[index].source.rungs
            return (index, rungs.map { rung in queryRules.texts.firstIndex(of: rung.name).map { Int32($0) } ?? -1 })
        }
    }

    var count: Int { ladders.count }

    func stringID(_ ladder: Int, _ row: UnsafeMutablePointer<CustomerRow>) -> Int32 {
        let (index, texts) = ladders[ladder]
        let rung = Int(row.pointee.rung(index))
        return rung < texts.count ? texts[rung] : -1
    }
}
