// Adds the state of a merged id to the customer who remains after the merge, called the survivor.
// docs/development/details/identity.md states which value wins.
//
// Most of a customer's state is a list of entries: orders, refunds, clicks, warnings and pending downgrades. Old orders
// are "rolled up", which means that only their count, sum and date range are kept.
import Model
import Rules

extension Engine {
    /// Adds `moved` to the customer at `ordinal`. `isNew` is true if the survivor's row has just been created for this
    /// state.
    func unite(_ moved: MovedCustomer.Body, with ordinal: Int, isNew: Bool, _ suspension: inout Suspension) {
        let (row, now) = (table.row(ordinal), clock ?? moved.clock)
        let savedBlock = store.open(row)
        defer { store.close(row, savedBlock) }
        uniteEventTimes(moved, ordinal, row, isNew: isNew)
        if let activity = moved.activity { add(activity, to: ordinal, row, at: now) }
        if let rolledUp = moved.rolledUp { add(rolledUp, to: ordinal, row) }
        let orders = uniteEntries(moved, ordinal, row, &suspension)
        unitePortrait(moved.portrait, ordinal, orders: orders, mergedAt: suspension.since, now: now)
        pruneOrderValues(ordinal, row)
        if rules.edition >= .second { uniteWaits(keepEarlierWaits(moved.waits, for: ordinal), ordinal) }
        guard let latest = moved.playbookEntries.last else { return }
        var state = playbookStates[ordinal]
        if released.mayRelease(under: rules) { state.inheritedUntil = max(state.inheritedUntil ?? .min, latest.time) }
        let entries = (exchange(&state.entries, with: []) + moved.playbookEntries).sorted {
            ($0.time, $0.playbook) < ($1.time, $1.playbook)
        }
        // After a recount, both ids may have recalled the same entry.
        for entry in entries where rules.edition == .first || !state.entries.contains(entry) {
            state.entries.add(entry, at: state.entries.endIndex)
        }
        playbookStates[ordinal] = state
    }

    /// Like `unite`, but also unites the two ids' shadow verdicts, so that an undo restores a merged customer too.
    func uniteWithShadows(
        _ moved: MovedCustomer.Body, with ordinal: Int, isNew: Bool, _ suspension: inout Suspension
    ) {
        let row = table.row(ordinal)
        var moved = moved
        // The undo has overtaken this state on its way, or has not reached its shard yet.
        if hasUndoneEdit(runningAt: moved.clock), rules.edition >= .fourth, let restored = moved.shadow.take() {
            moved.entries = moved.entries.filter { $0.kind != .warning } + restored.entries
            moved.waits = moved.waits.filter { !rules.isVerdict($0) } + restored.waits
        }
        var own: Verdicts?
        if moved.shadow != nil || undo.verdicts[ordinal] != nil || suspension.openInShadow != nil {
            let savedBlock = store.open(row)
            own = shadowVerdicts(of: ordinal, at: clock ?? moved.clock)
            store.close(row, savedBlock)
        }
        var openInShadow = suspension.openInShadow ?? suspension.openWarnings
        unite(moved, with: ordinal, isNew: isNew, &suspension)
        guard let own else { return }

        let savedBlock = store.open(row)
        defer { store.close(row, savedBlock) }
        inShadow(of: ordinal, startingFrom: own) {
            for entry in moved.shadow?.entries ?? moved.entries where entry.kind == .warning {
                carry(warning: entry, row, open: &openInShadow)
            }
            uniteWaits(moved.shadow?.waits ?? moved.waits, ordinal)
        }
        suspension.openInShadow = openInShadow == suspension.openWarnings ? nil : openInShadow
    }

    /// Adds the waits for playbooks in which the survivor is not waiting already.
    private func uniteWaits(_ waits: [PlaybookState.Step], _ ordinal: Int) {
        var state = playbookStates[ordinal]
        state.steps += waits.filter { wait in
            state.step(of: wait.playbook, isAction: false) == nil
                && rules.playbooks.contains { $0.source.name == wait.playbook }
        }
        if state.steps.isEmpty { return }
        // An order that the other id placed before the trigger fired is no response to it.
        let lastOrder = lastCountedOrder(ordinal)
        for (index, step) in state.steps.enumerated() where !step.isAction && lastOrder <= step.since {
            state.steps[index].lastOrder = max(step.lastOrder, lastOrder)
        }
        playbookStates[ordinal] = state
    }

    /// Keeps the earlier first-seen time of the two ids, and chooses the last-event time. Profile updates and unmatched
    /// refunds do not show that a customer is active, so they supply that time only if the other id has nothing better.
    private func uniteEventTimes(
        _ moved: MovedCustomer.Body, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, isNew: Bool
    ) {
        let isActive =
            moved.hasOrders || moved.activity != nil
            || rules.edition >= .second && moved.entries.contains(where: \.isPendingOrder)
        // Rank each id by what is known about it: 2 for orders or clicks, 1 for refunds only, 0 for profile updates
        // only, and -1 for nothing. The higher rank supplies the last-event time.
        let theirs = moved.portrait.first?.item.kind == .onlyProfiles ? 0 : isActive ? 2 : 1
        let own = isNew ? -1 : hasOnlyProfiles(ordinal, row) ? 0 : hasOnlyRefunds(row) ? 1 : 2
        row.pointee.firstSeen = min(row.pointee.firstSeen, moved.firstSeen)
        if (theirs, moved.lastEvent) > (own, row.pointee.lastEvent) { row.pointee.lastEvent = moved.lastEvent }
        if max(own, theirs) == 0 { row.pointee.lastEvent = row.pointee.firstSeen }
        if own == 0 { endOnlyOptOut(ordinal, row) }
        if own == 0 && theirs > 0 { portraits.remove(0..<1, of: ordinal) }
        if isNew && theirs == 0 { portraits.insert(PortraitItem(.onlyProfiles), at: 0, of: ordinal) }
    }

    private func add(_ moved: Activity, to ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64) {
        // Cap the time at `now`, because the other shard's clock may be ahead.
        var sum = Activity(sum0: moved.sum0, sum1: moved.sum1, at: min(moved.at, now))
        if row.pointee.contents.contains(.activity) {
            let time = max(sum.at, table.activity(ordinal).pointee.at)
            let (own, theirs) = (decayed(table.activity(ordinal).pointee, to: time), decayed(sum, to: time))
            sum = Activity(sum0: own.sum0 + theirs.sum0, sum1: own.sum1 + theirs.sum1, at: time)
        }
        row.pointee.contents.insert(.activity)
        table.startActivity(ordinal, sum)
    }

    private func add(_ moved: RolledUpOrders, to ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) {
        var sum = moved
        if row.pointee.contents.contains(.rolledUp) {
            let own = table.rolledUpOrders(ordinal).pointee
            let count = min(UInt32(clamping: Int64(own.count) + Int64(moved.count)), Limits.rolledUpOrders)
            sum = RolledUpOrders(
                net: min(own.net, Limits.spendMinorUnits) + min(moved.net, Limits.spendMinorUnits),
                first: min(own.first, moved.first), last: max(own.last, moved.last), count: count,
                days: min(count, UInt32(clamping: Int64(own.days) + Int64(moved.days))))
        }
        sum.latestGaps = latestGaps(adding: moved, ordinal, row)
        sum.net = min(sum.net, Limits.spendMinorUnits)
        row.pointee.contents.insert(.rolledUp)
        table.rolledUpOrders(ordinal).pointee = sum
        latestRolledUpAt = max(latestRolledUpAt, sum.last)
    }

    // MARK: Entries

    /// Says which id supplies the dimension values, such as product categories, of an order that both ids share.
    enum OrderSource { case survivor, mergedID, both }

    /// Replaces the survivor's entries with the union of both ids' entries. Returns the `OrderSource` of each shared
    /// order, by order key.
    private func uniteEntries(
        _ moved: MovedCustomer.Body, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>,
        _ suspension: inout Suspension
    ) -> [UInt64: OrderSource] {
        let (own, places) = (Array(store.entries(of: row)), rules.currencyExponent)
        var orders = OrderRecords.all(in: own, rates: paidRates, places: places)
        let positions = Dictionary(uniqueKeysWithValues: orders.enumerated().map { ($1.tag, $0) })
        var sources: [UInt64: OrderSource] = [:]
        for (tag, theirs) in OrderRecords.all(in: moved.entries, rates: moved.rates, places: places) {
            guard let position = positions[tag] else {
                orders.append((tag, theirs))
                continue
            }
            let (united, keepsOwn) = theirs.united(with: orders[position].records, edition: rules.edition)
            orders[position].records = united
            if let key = united.order?.key {
                sources[key] = !united.lines.isEmpty ? .both : keepsOwn ? .survivor : .mergedID
            }
        }
        let (kept, surplus) = Engine.withinLimit(orders.map(\.records))
        let room = Limits.entriesPerCustomer - kept.reduce(Engine.maxEntriesPerEvent) { $0 + $1.entryCount }
        var clickKeys: Set<UInt64> = []
        let clicks = (own + moved.entries).filter { $0.kind == .click && clickKeys.insert($0.key).inserted }

        removeAllEntries(row)
        for entry in own where entry.isWarningOrDowngrade { append(entry, row) }
        for var entry in kept.flatMap({ $0.entries(for: self) }) + clicks.prefix(room) {
            if entry.kind != .paid && entry.kind != .orderState {
                entry.setTime(entry.time, zone: rules.constants.zone)
            }
            append(entry, row)
        }
        for case var order? in surplus.map(\.order) where !order.isFullyRefunded {
            order.setTime(order.time, zone: rules.constants.zone)
            rollUpOnArrival(order, ordinal, row)
        }
        if !surplus.isEmpty { overfullMerges += 1 }
        // The merged id's pending downgrades are not copied, so the survivor's own grace periods are unaffected.
        for entry in moved.entries {
            if entry.kind == .warning { carry(warning: entry, row, open: &suspension.openWarnings) }
            if entry.isPendingOrder { rememberPendingOrder(entry.value, placedAt: entry.time, winsTie: false, ordinal) }
        }
        return sources
    }

    /// Splits off the oldest orders until the rest fit within the limit on entries per customer.
    private static func withinLimit(_ orders: [OrderRecords]) -> (kept: [OrderRecords], surplus: [OrderRecords]) {
        var excess = orders.reduce(maxEntriesPerEvent) { $0 + $1.entryCount } - Limits.entriesPerCustomer
        if excess <= 0 { return (orders, []) }
        var rest = orders.sorted { $0.order?.time ?? .min < $1.order?.time ?? .min }[...]
        var surplus: [OrderRecords] = []
        while excess > 0, let oldest = rest.popFirst() {
            surplus.append(oldest)
            excess -= oldest.entryCount
        }
        return (Array(rest), surplus)
    }

    /// Copies a warning's cooldown from the merged id, unless the survivor has a later one. If the warning was open, its
    /// key is added to `open`.
    private func carry(warning moved: Entry, _ row: UnsafeMutablePointer<CustomerRow>, open: inout [UInt64]) {
        guard let entry = moved.announcedRaise, rules.warnings.contains(where: { $0.key == moved.key }) else { return }
        if moved.flags.contains(.open) && !open.contains(moved.key) {
            open = open.suffix(Limits.warnings) + [moved.key]
        }
        guard let own = find(.warning, entry.key, row) else { return append(entry, row) }
        guard own.pointee.announcedRaise?.time ?? .min < entry.time else { return }
        if !own.pointee.flags.contains(.open) {
            own.pointee = entry
        } else if rules.edition >= .second {
            own.pointee.inheritRaise(of: entry)
        }
    }
}
