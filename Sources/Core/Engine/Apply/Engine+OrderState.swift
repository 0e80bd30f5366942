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
        let latest = find(.latest, of: key, row)?.pointee
        // An update without a timestamp counts as the newest, because its record is the most recent one read.
        let time = state.updatedAt ?? max(horizon.now, latest?.time ?? .min)
        let existing = find(.order, key, row)
        existing?.pointee.markRead(at: horizon.now)
        if existing == nil && isLikelyRolledUp(input, ordinal, row) { return .duplicate }
        let isOlder = existing != nil && time < latest?.time ?? .min
        if isOlder && latest?.flags.contains(.exportTime) != true { return .duplicate }

        let rate = rateIndex(input.paid).map { (index: $0, rate: paidRates[$0]) }
        let previousPaid = find(.paid, key, row)?.pointee
        let previousSum = previousPaid?.value ?? existing?.pointee.sum ?? 0
        let conversion = CurrencyConversion(
            from: existing == nil ? rate?.rate : previousPaid.map { paidRates[$0.rateIndex] }, to: rate?.rate,
            places: rules.currencyExponent)
        // Only amounts in one currency can be compared. An undated update is never simultaneous with another.
        let isComparable =
            rules.edition >= .third && conversion.from?.currency == conversion.to?.currency && state.updatedAt != nil
        let stored = isComparable ? existing.map { storedVersion(of: $0.pointee, sum: previousSum, latest, row) } : nil
        if isOlder && stored == nil { return .duplicate }

        // Work out what this update would leave of the order, because `OrderVersion` decides by that.
        var marks = marks(input, state)
        var version = OrderVersion(time: time, order: state.isVoided ? .voided : [], marks: marks, sum: 0)
        version.returned = state.returned.map { returned in
            // Without a rate, the order is stored in the base currency. It may still have been paid in a foreign
            // currency, if the table of rates is full, and `returned` must then be converted.
            rate == nil ? input.paid?.pointee.rate.toBase(returned, places: conversion.places) ?? returned : returned
        }
        // Stored amounts are converted only if the currency changes, so a duplicate changes nothing here.
        let previous = convertRefunds(of: key, conversion, row)
        let total = (stored.map(version.total(replacing:)) ?? version.returned).map { units in
            // A total that has replaced an export's also includes the export's refunds, so it keeps that time.
            RefundTotal.Stated(
                until: max(time, latest?.time ?? .min, previous?.until ?? .min), units: units,
                isLowerBound: state.isLowerBound)
        }
        // An export may lack the refunds that have waited for their order.
        let certainUntil = input.isImported && existing == nil ? nil : time
        let coverage = total?.coverage(after: previous, certainUntil: certainUntil) ?? .unchanged
        let refunds =
            existing == nil
            ? matchPendingRefunds(total ?? previous, coverage, of: key, at: rate?.rate, row)
            : refundTotal(total ?? previous, coverage, of: key, row)

        var remaining = (rate == nil ? input.amount ?? 0 : input.paid?.pointee.units ?? 0) - refunds.units
        if refunds.isAmountUnknown {
            // Earlier releases did not store the amount of each refund. Cap the remainder at its previous value.
            let net = latest == nil && existing?.pointee.flags.contains(.voided) == true ? 0 : max(0, previousSum)
            remaining = min(remaining, conversion.units(net))
        }
        version.sum = refunds.isFullRefund ? 0 : remaining
        if let stored, !version.replaces(stored) { return .duplicate }

        let wasNeverPaid = existing == nil || find(.failed, of: key, row) != nil
        if state.isFailure && !refunds.hasRefund && wasNeverPaid && rules.edition >= .second { marks.insert(.failed) }
        // Of the refunds that have waited for a new order, only the live ones are stored as doubtful so far.
        let followsLiveRefund = existing == nil && input.isImported && refundTotal(nil, of: key, row).hasDoubtfulRefund
        if followsLiveRefund || stored.map(version.confirmsLiveReduction) == true { marks.remove(.imported) }

        let paid = rate.map { Entry(paid: remaining.clampedToOrderLimit, rateIndex: $0.index, order: key) }
        var order = existing?.pointee ?? entry(.order, key: key, time: input.occurredAt, value: 0)
        order.move(to: input.occurredAt, zone: rules.constants.zone)
        if existing == nil { order.markRead(at: horizon.now) }
        order.setFlags(refunds, isGone: state.isVoided)
        order.sum = paid == nil ? remaining : input.amount ?? 0
        if let paid, refunds.hasRefund { convert(&order, paid) }
        hasRepeatedOrder =
            existing.map {
                ($0.pointee.time, $0.pointee.sum, $0.pointee.flags.contains(.voided)) == (
                    order.time, order.sum, order.flags.contains(.voided)
                )
            } ?? false
        if existing != nil { store.summary(of: row)?.clear() }
        if let existing { existing.pointee = order } else { append(order, row) }
        upsert(paid, of: key, row)
        cover(coverage, of: key, row)
        if rules.edition >= .third { setLiveTime(input.isImported ? liveTime(of: key, row) : nil, of: key, row) }
        upsert(time, total, marks, of: key, row)
        // When the memory budget is nearly used up, an order is kept only if a rule's time window needs it.
        if horizon.isExpired(order) { prune(ordinal, row, horizon) }
        return .accepted
    }

    /// Returns those of `Entry.updateMarks` that follow from the record alone.
    private func marks(_ input: EngineInput, _ state: OrderState) -> Entry.Flags {
        guard rules.edition >= .third else { return [] }
        var marks: Entry.Flags = input.isImported ? [.imported, .exportTime] : []
        if state.isVoided && (input.amount ?? 0 > 0 || !state.isFailure) { marks.insert(.cancelled) }
        return marks
    }

    private func storedVersion(of order: Entry, sum: Int64, _ latest: Entry?, _ row: UnsafeMutablePointer<CustomerRow>)
        -> OrderVersion
    {
        OrderVersion(
            time: latest?.time, order: order.flags, marks: latest?.flags ?? [], sum: sum,
            total: statedTotal(of: order.key, row), liveTime: liveTime(of: order.key, row))
    }

    /// Applies the refunds that have waited for a new order, and adds them to the total that it states.
    private func matchPendingRefunds(
        _ stated: RefundTotal.Stated?, _ coverage: RefundTotal.Coverage, of order: UInt64, at rate: ExchangeRate?,
        _ row: UnsafeMutablePointer<CustomerRow>
    ) -> RefundTotal {
        var total = RefundTotal(stated)
        // An earlier release stored these without their amounts and event times. Any total is assumed to include them.
        for refund in recordDeductions(takePendingRefunds(for: order, at: rate, row), order, row) {
            total.add(refund.deducted, at: stated?.until ?? .max)
        }
        forEachRefund(of: order, row) {
            if $0.pointee.flags.contains(.hasAmount) { total.add(coverage.applied(to: $0.pointee)) }
        }
        return total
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

    /// Restates an order's stored refunds and its refunded total in the order's new currency, and returns that total.
    private func convertRefunds(
        of order: UInt64, _ conversion: CurrencyConversion, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> RefundTotal.Stated? {
        if conversion.from?.currency != conversion.to?.currency {
            forEachRefund(of: order, row) { refund in
                guard refund.pointee.flags.intersection([.hasAmount, .inactive]) == .hasAmount else { return }
                refund.pointee.deducted = refund.pointee.deducted.map(conversion.units)
            }
            if let total = find(.hasReturned, of: order, row) {
                total.pointee.value = conversion.units(total.pointee.value)
            }
        }
        return statedTotal(of: order, row)
    }

    /// Finds the `orderState` entry of an order that has this flag.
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
        _ updatedAt: Int64, _ total: RefundTotal.Stated?, _ marks: Entry.Flags, of order: UInt64,
        _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        let own = total?.until == updatedAt ? total : nil
        let flags: Entry.Flags = [.latest, marks, own?.flags ?? []]
        let stateEntry = Entry(.orderState, key: order, time: updatedAt, value: own?.units ?? 0, flags: flags)
        if let returnedState = find(.hasReturned, of: order, row) {
            if own == nil {
                returnedState.pointee.flags.subtract([.latest, Entry.updateMarks])
            } else if !returnedState.pointee.flags.contains(.latest) {
                remove(returnedState - store.first(of: row), row)
            }
        }
        if let latest = find(.latest, of: order, row) { latest.pointee = stateEntry } else { append(stateEntry, row) }
        if let total, own == nil { setSeparateTotal(total, of: order, row) }
    }

    /// Stores a refunded total in an entry of its own. The newest update must have none in its entry.
    func setSeparateTotal(_ total: RefundTotal.Stated, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        let entry = Entry(.orderState, key: order, time: total.until, value: total.units, flags: total.flags)
        if let stored = find(.hasReturned, of: order, row) { stored.pointee = entry } else { append(entry, row) }
    }
}

extension OrderVersion {
    /// `order` are the flags of the order's entry, and `marks` those of its newest update.
    init(
        time: Int64?, order: Entry.Flags, marks: Entry.Flags, sum: Int64, total: RefundTotal.Stated? = nil,
        liveTime: Int64? = nil
    ) {
        let ifVoided: Status = !marks.contains(.cancelled) ? .removed : marks.contains(.failed) ? .failed : .cancelled
        self.init(time: time, status: order.contains(.voided) ? ifVoided : .counts, sum: sum)
        // An older total is not this update's own.
        returned = total?.until ?? .min >= time ?? .min ? total?.units : nil
        (hasRefund, self.liveTime) = (order.contains(.refunded), liveTime)
        (isImport, hasOnlyImports) = (marks.contains(.exportTime), marks.contains(.imported))
    }
}
