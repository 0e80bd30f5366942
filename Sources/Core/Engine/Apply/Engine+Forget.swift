// For how long orders are known, and what is left of them after that.
import Model
import Rules

extension Engine {
    /// What is kept of a customer, as of an instant.
    struct Horizon {
        var instant: Int64
        /// Orders and waiting refunds that were placed and read last before it leave, as `Entry.knownSince`.
        var since: Int64
        /// Those of later days in the zone stay, whatever `since` says.
        var left: Int64

        /// True for an order, a waiting refund or a click that leaves.
        @inline(__always)
        func isBehind(_ entry: Entry) -> Bool {
            switch entry.kind {
            case .order, .pendingRefund: entry.knownSince < since && entry.day <= left
            case .click: instant - entry.time >= entry.value
            case .seen, .paid, .standing, .warning: false
            }
        }

        /// False if there is only room for what windows need, and a refund of that time is behind them.
        func letsWait(_ time: Int64, _ zone: ZoneCalendar) -> Bool { !isOfWindowsOnly || zone.day(of: time) > left }

        @inline(__always) var isOfWindowsOnly: Bool { since == .max }
    }

    /// Of a customer who is looked at now.
    @inline(__always)
    func horizon(at instant: Int64) -> Horizon { hasLittleRoom ? windowsOnly(at: instant) : known(at: instant) }

    /// Orders are known for 400 days, and longer if a window needs them.
    @inline(__always)
    func known(at instant: Int64) -> Horizon {
        let today = CivilTime.floorDivide(instant, CivilTime.millisecondsPerDay)
        // A day in a zone is at most one away from that in UTC, and where a clock is set back over midnight, what leaves a window comes back.
        let days = max(Limits.ordersKnown, rules.longestWindow + 3)
        return Horizon(instant: instant, since: Entry.firstOf(utcDay: today - Int64(days) + 1), left: .max)
    }

    /// What no window needs goes, known or not.
    func windowsOnly(at instant: Int64) -> Horizon {
        let today = day(at: instant)
        let left = today.day - Int64(rules.longestWindow) - (today.goesBack ? 1 : 0)
        return Horizon(instant: instant, since: .max, left: left)
    }

    /// An order that is forgotten: only its number, net, first and last time are kept.
    func age(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, time: Int64, net: Int64) {
        let aged = table.agedOrders(ordinal)
        if !row.pointee.contents.contains(.aged) {
            row.pointee.contents.insert(.aged)
            aged.pointee = RolledUpOrders(net: 0, first: time, last: time, count: 0)
        }
        aged.pointee.first = min(aged.pointee.first, time)
        aged.pointee.last = max(aged.pointee.last, time)
        aged.pointee.count += 1
        aged.pointee.net += net
    }

    /// Drops what is behind `horizon`, and what is of no use any more.
    func prune(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, _ horizon: Horizon) {
        if row.pointee.entryCount == 0 { return }
        let summary = store.summary(of: row)
        if let summary, summary.earliest >= horizon.since { return }
        let hasSummary = summary != nil
        var index = 0
        var hasGone = false
        var earliest = Int64.max
        var entries = store.first(of: row)
        while index < Int(row.pointee.entryCount) {
            let entry = entries[index]
            // An order that was placed lately is known, whenever it was read. Most are, and `earliest` alone asks for more.
            if !hasSummary && entry.timeAndFlags >= horizon.since && entry.kind != .click {
                index += 1
                continue
            }
            if horizon.isBehind(entry) {
                if entry.kind == .order && !entry.isWhollyRefunded {
                    age(ordinal, row, time: entry.time, net: entry.net)
                }
                if entry.isOfItself { hasGone = true }
                remove(index, row)
                entries = store.first(of: row)
            } else {
                if entry.kind == .click { earliest = .min }
                if entry.isOfItself { earliest = min(earliest, entry.knownSince) }
                index += 1
            }
        }
        if hasGone && row.pointee.contents.contains(.seen) { pruneRest(row) }
        if row.pointee.entryCount > 0 { store.summary(of: row)?.earliest = earliest }
    }

    /// What is kept beside an order leaves with it.
    private func pruneRest(_ row: UnsafeMutablePointer<CustomerRow>) {
        let orders = orderTags(row) { _ in true }
        var index = 0
        while index < Int(row.pointee.entryCount) {
            let entry = store.first(of: row)[index]
            if entry.isBesideOrder && !orders.contains(entry.orderTag) {
                remove(index, row)
            } else {
                index += 1
            }
        }
    }

    /// Forgets the oldest orders that no window needs, an eighth of what a customer may have at a time: that does not come with each event.
    func makeRoom(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64) {
        var horizon = windowsOnly(at: instant)
        let outside = store.entries(of: row).filter { $0.isOfItself && horizon.isBehind($0) }.map(\.knownSince).sorted()
        guard let last = outside.last else { return }
        let eighth = Limits.entriesPerCustomer / 8
        horizon.since = (outside.count > eighth ? outside[eighth] : last) + 1
        prune(ordinal, row, horizon)
    }

    /// Some further customers of a state with little room forget what no window needs.
    func forgetOthers(_ horizon: Horizon) {
        for _ in 0..<min(Engine.forgetAtOnce, table.count) {
            if forgetCursor >= table.count { forgetCursor = 0 }
            let row = table.row(forgetCursor)
            if !row.pointee.contents.isDisjoint(with: [.orders, .pendingRefunds]) {
                preserve(forgetCursor)
                let kept = store.open(row)
                prune(forgetCursor, row, horizon)
                store.close(row, kept)
            }
            forgetCursor += 1
        }
    }

    /// So many that all have had their turn before what is left of a budget is full.
    private static let forgetAtOnce = 16
}
