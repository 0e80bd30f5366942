// Order retention: how long orders are kept individually, and how they are rolled up afterwards.
import Model
import Rules

extension Engine {
    /// The retention boundary that decides which of a customer's entries are kept at a given time.
    struct Horizon {
        var instant: Int64
        /// Orders and pending refunds expire if their `Entry.retentionStart` is less than this.
        var since: Int64
        /// Entries from later days in the configured time zone are kept regardless of `cutoff`.
        var left: Int64

        /// Returns true for an order, a pending refund or a click that is due for removal.
        @inline(__always)
        func isBehind(_ entry: Entry) -> Bool {
            switch entry.kind {
            case .order, .pendingRefund: entry.knownSince < since && entry.day <= left
            case .click: instant - entry.time >= entry.value
            case .seen, .paid, .standing, .warning: false
            }
        }

        /// Returns whether a refund from `time` may wait for its order. It may not if only the entries that the windows
        /// need are kept and the refund is older than the windows.
        func letsWait(_ time: Int64, _ zone: ZoneCalendar) -> Bool { !isOfWindowsOnly || zone.day(of: time) > left }

        @inline(__always) var isOfWindowsOnly: Bool { since == .max }
    }

    /// Returns the horizon to apply now, which depends on how much of the memory budget is left.
    @inline(__always)
    func horizon(at instant: Int64) -> Horizon { hasLittleRoom ? windowsOnly(at: instant) : known(at: instant) }

    /// Returns the normal horizon, which retains orders for 400 days, or longer if a window needs them.
    @inline(__always)
    func known(at instant: Int64) -> Horizon {
        let today = CivilTime.floorDivide(instant, CivilTime.millisecondsPerDay)
        // The margin covers two cases. A local date differs from the UTC date by at most one day, and an order can
        // re-enter a window when clocks are set back across midnight.
        let days = max(Limits.ordersKnown, rules.longestWindow + 3)
        return Horizon(instant: instant, since: Entry.firstOf(utcDay: today - Int64(days) + 1), left: .max)
    }

    /// Returns the horizon that keeps only the orders that a window needs, regardless of the retention period.
    func windowsOnly(at instant: Int64) -> Horizon {
        let today = day(at: instant)
        let left = today.day - Int64(rules.longestWindow) - (today.goesBack ? 1 : 0)
        return Horizon(instant: instant, since: .max, left: left)
    }

    /// Adds an order to the customer's rolled-up orders, which keep only a count, a net sum, and the first and last
    /// time.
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

    /// Removes the entries that have expired under `horizon`, and the entries attached to them.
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
            // Most orders were placed recently, and those are retained no matter when they were last read. The full
            // check is only needed for them when a summary's `earliest` must be computed.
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

    /// Removes the entries that are attached to an order that no longer exists.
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

    /// Rolls up the oldest orders that no window needs. It frees an eighth of the entry limit at a time, so that it
    /// does not have to run for every event.
    func makeRoom(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64) {
        var horizon = windowsOnly(at: instant)
        let outside = store.entries(of: row).filter { $0.isOfItself && horizon.isBehind($0) }.map(\.knownSince).sorted()
        guard let last = outside.last else { return }
        let eighth = Limits.entriesPerCustomer / 8
        horizon.since = (outside.count > eighth ? outside[eighth] : last) + 1
        prune(ordinal, row, horizon)
    }

    /// Prunes the next few customers in turn. It is called when the state is low on space, to drop the orders that no
    /// window needs.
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

    /// Large enough that every customer is pruned before the rest of the budget is used up.
    private static let forgetAtOnce = 16
}
