// Applies order updates: events that carry the whole current state of an order, like an upsert. `OrderVersion` decides
// which update wins. An update may state the total refunded so far (`returned`). Any refunds not covered by that total
// are deducted on top of it.
import Model
import Rules

extension Engine {
    func applyOrderState(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, _ horizon: RetentionHorizon
    ) -> Outcome {
        guard let state = input.orderState?.pointee else { preconditionFailure("an order update has no order state") }
        let key = orderKey(input)
        let latestEntry = find(.latest, of: key, row)?.pointee
        let latest = latestEntry?.time
        // An update without a timestamp counts as the newest, because its record is the most recent one read.
        let updatedAt = state.updatedAt ?? max(horizon.now, latest ?? .min)
        let isOlder = updatedAt < latest ?? .min
        var order = entry(.order, key: key, time: input.occurredAt, value: 0)
        let existing = find(.order, key, row)
        if let existing {
            existing.pointee.markRead(at: horizon.now)
            if isOlder && latestEntry?.flags.contains(.exportTime) != true { return .duplicate }
            order = existing.pointee
            order.move(to: input.occurredAt, zone: rules.constants.zone)
        } else {
            if isLikelyRolledUp(input, ordinal, row) { return .duplicate }
            order.markRead(at: horizon.now)
        }

        let rate = rateIndex(input.paid).map { (index: $0, rate: paidRates[$0]) }
        let previousPaid = find(.paid, key, row)?.pointee
        let conversion = CurrencyConversion(
            from: existing == nil ? rate?.rate : previousPaid.map { paidRates[$0.rateIndex] }, to: rate?.rate,
            places: rules.currencyExponent)
        let stated = state.returned.map { returned in
            // Without a rate, the order is stored in the base currency. It may still have been paid in a foreign
            // currency, if the table of rates is full, and `returned` must then be converted.
            rate == nil ? input.paid?.pointee.rate.toBase(returned, places: conversion.places) ?? returned : returned
        }
        // Only amounts in one currency can be compared. An undated update is never simultaneous with another.
        let isComparable =
            rules.edition >= .third && conversion.from?.currency == conversion.to?.currency && state.updatedAt != nil
        let stored = isComparable ? existing.map { storedVersion(of: $0.pointee, latestEntry, previousPaid, row) } : nil
        if isOlder && stored == nil { return .duplicate }
        var version = OrderVersion(
            time: updatedAt, order: state.isVoided ? .voided : [], marks: marks(input, state), returned: stated, sum: 0)
        // A total that has replaced an export's also includes the refunds that the export had, so it keeps that time.
        let until = max(updatedAt, latest ?? .min, find(.hasReturned, of: key, row)?.pointee.time ?? .min)
        var returned = stated
        if let stored, stored.time == updatedAt, !version.correctsImport(stored) {
            returned = stated.map { max($0, stored.returned ?? 0) }
        }
        var refunds = RefundTotal(returned.map { (until, $0) } ?? previouslyReturned(key, row, conversion))
        if existing == nil {
            // `legacyRefunds` are pending refunds that an earlier release stored without their event times. Any
            // `returned` amount is assumed to include them.
            let legacyRefunds = recordDeductions(takePendingRefunds(for: key, at: rate?.rate, row), key, row)
            for refund in legacyRefunds {
                refunds.add(refund.deducted, at: refunds.until == .min ? .max : refunds.until)
            }
        }
        forEachRefund(of: key, row) { refund in
            if refund.pointee.flags.intersection([.hasAmount, .inactive]) == .hasAmount {
                refund.pointee.deducted = refund.pointee.deducted.map(conversion.units)
            } else if existing == nil {
                // If the order is new, a refund without a stored amount was pending and has been counted above.
                return
            }
            refunds.add(refund.pointee, settledUntil: returned == nil ? .min : updatedAt)
        }

        var remaining = (rate == nil ? input.amount ?? 0 : input.paid?.pointee.units ?? 0) - refunds.units
        if refunds.isAmountUnknown {
            // Earlier releases did not store the amount of each refund. Cap the remainder at its previous value.
            let net = latest == nil && order.flags.contains(.voided) ? 0 : max(0, previousPaid?.value ?? order.sum)
            remaining = min(remaining, conversion.units(net))
        }
        // The amounts stored above were converted only if the currency changed, so a duplicate has changed nothing.
        version.sum = refunds.isFullRefund ? 0 : remaining
        if let stored, !version.replaces(stored) { return .duplicate }
        let paid = rate.map { Entry(paid: remaining.clampedToOrderLimit, rateIndex: $0.index, order: key) }
        let hasFailed =
            state.isFailure && !refunds.hasRefund && rules.edition >= .second
            && (existing == nil || find(.failed, of: key, row) != nil)
        order.flags.subtract(Entry.orderFlags)
        if refunds.hasRefund || state.isVoided { order.flags.insert(.refunded) }
        if refunds.isFullRefund || state.isVoided { order.flags.insert(.voided) }
        order.sum = paid == nil ? remaining : input.amount ?? 0
        if let paid, refunds.hasRefund { convert(&order, paid) }

        if let existing {
            store.summary(of: row)?.clear()
            existing.pointee = order
        } else {
            append(order, row)
        }
        upsert(paid, of: key, row)
        if hasFailed { version.marks.insert(.failed) }
        if let stored, version.confirmsLiveReduction(stored) { version.marks.remove(.imported) }
        if rules.edition >= .third {
            if returned != nil { settleRefunds(until: updatedAt, of: key, row) }
            setLiveTime(input.isImported ? liveTime(of: key, row) : nil, of: key, row)
        }
        upsert(updatedAt, until == updatedAt ? returned : nil, version.marks, of: key, row)
        if let returned, until != updatedAt { setSeparateTotal(returned, until: until, of: key, row) }
        // When the memory budget is nearly used up, an order is kept only if a rule's time window needs it.
        if horizon.isExpired(order) { prune(ordinal, row, horizon) }
        return .accepted
    }

    /// Notes that a new total includes the refunds up to `time`, even those that an earlier export may have lacked.
    private func settleRefunds(until time: Int64, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        forEachRefund(of: order, row) { if $0.pointee.time <= time { $0.pointee.flags.remove(.followsExport) } }
    }

    /// Returns those of `Entry.updateMarks` that follow from the record alone.
    private func marks(_ input: EngineInput, _ state: OrderState) -> Entry.Flags {
        guard rules.edition >= .third else { return [] }
        var marks: Entry.Flags = input.isImported ? [.imported, .exportTime] : []
        if state.isVoided && (input.amount ?? 0 > 0 || !state.isFailure) { marks.insert(.cancelled) }
        return marks
    }

    private func storedVersion(
        of order: Entry, _ latest: Entry?, _ paid: Entry?, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> OrderVersion {
        let returned = find(.hasReturned, of: order.key, row)?.pointee
        return OrderVersion(
            time: latest?.time, order: order.flags, marks: latest?.flags ?? [],
            returned: returned?.time ?? .min >= latest?.time ?? .min ? returned?.value : nil,
            sum: paid?.value ?? order.sum, liveTime: liveTime(of: order.key, row))
    }

    /// Converts from an order's previous currency to its current one. A nil rate means the base currency.
    struct CurrencyConversion {
        var from: ExchangeRate?
        var to: ExchangeRate?
        /// The number of decimal places of the base currency.
        var places: Int

        func units(_ units: Int64) -> Int64 {
            if from?.currency == to?.currency { return units }
            let baseAmount = from?.toBase(units, places: places) ?? units
            return to?.fromBase(baseAmount, places: places) ?? baseAmount
        }
    }

    /// Returns the `returned` amount of an earlier order update, and that update's time. Also converts the stored
    /// amount to the order's new currency.
    private func previouslyReturned(
        _ order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>, _ conversion: CurrencyConversion
    ) -> RefundTotal.Stated? {
        guard let returnedState = find(.hasReturned, of: order, row) else { return nil }
        returnedState.pointee.value = conversion.units(returnedState.pointee.value)
        return (returnedState.pointee.time, returnedState.pointee.value)
    }

    /// Finds the entry of an order that has the flag `.latest`, `.hasReturned` or `.liveTime`.
    func find(
        _ flag: Entry.Flags, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> UnsafeMutablePointer<Entry>? {
        if !row.pointee.contents.contains(.otherEntries) { return nil }
        let (first, count) = (store.first(of: row), Int(row.pointee.entryCount))
        func matches(_ index: Int) -> Bool {
            first[index].key == order && first[index].kind == .orderState && first[index].flags.contains(flag)
        }
        let index =
            store.summary(of: row).map { $0.index(of: order, count: count, where: matches) }
            ?? (0..<count).first(where: matches)
        return index.map { first + $0 }
    }

    private func upsert(_ paid: Entry?, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        switch (find(.paid, order, row), paid) {
        case (let existing?, let paid?): existing.pointee = paid
        case (let existing?, nil): remove(existing - store.first(of: row), row)
        case (nil, let paid?): append(paid, row)
        case (nil, nil): break
        }
    }

    /// Stores the newest order update. If it has no `returned` amount, the newest update that had one is kept as well.
    private func upsert(
        _ updatedAt: Int64, _ returned: Int64?, _ marks: Entry.Flags, of order: UInt64,
        _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        let flags = marks.union(returned == nil ? .latest : [.latest, .hasReturned])
        let stateEntry = Entry(.orderState, key: order, time: updatedAt, value: returned ?? 0, flags: flags)
        if let returnedState = find(.hasReturned, of: order, row) {
            if returned == nil {
                returnedState.pointee.flags = .hasReturned
            } else if !returnedState.pointee.flags.contains(.latest) {
                remove(returnedState - store.first(of: row), row)
            }
        }
        if let latest = find(.latest, of: order, row) { latest.pointee = stateEntry } else { append(stateEntry, row) }
    }

    /// Stores a refunded total in an entry of its own. The newest update must have none in its entry.
    func setSeparateTotal(_ units: Int64, until: Int64, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        let total = Entry(.orderState, key: order, time: until, value: units, flags: .hasReturned)
        if let stored = find(.hasReturned, of: order, row) { stored.pointee = total } else { append(total, row) }
    }
}
