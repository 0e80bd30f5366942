// Applies refund events. Each is deducted once from its order, or waits until that order arrives. A refund that is sent
// again with an amount of 0 is reversed, as when a lost dispute is won after all.
import Model
import Rules

extension Engine {
    func applyRefund(
        _ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>, _ horizon: RetentionHorizon
    ) -> Outcome {
        let orderKey = orderKey(input)
        let eventKey = eventKey(input)
        var applied = entry(.appliedEvent, key: eventKey, time: input.occurredAt, value: Int64(bitPattern: orderKey))
        // A repeated event is a duplicate even if its time has changed. Otherwise it would be deducted twice.
        if hasAppliedEvent(eventKey, row, where: { $0.isRefund(eventKey, of: orderKey) }),
            let outcome = reviseRefund(input, row)
        {
            return outcome
        }
        let amount = input.amount == nil ? PendingAmount(0, .base) : pendingAmount(input)
        let order = find(.order, orderKey, row)
        let isLive = rules.edition >= .third && !input.isImported
        if let order {
            store.summary(of: row)?.invalidateSums()
            let paidEntry = find(.paid, orderKey, row)
            var paid = paidEntry?.pointee
            applied.deducted = input.amount == nil ? nil : units(amount, at: paid.map { paidRates[$0.rateIndex] })
            if let returnedState = find(.hasReturned, of: orderKey, row), input.occurredAt <= returnedState.pointee.time
            {
                // The order update's `returned` amount already includes the refunds up to that time.
                order.pointee.flags.insert(.refunded)
                if isLive && mayLackRefund(at: input.occurredAt, of: orderKey, row) {
                    applied.flags.insert(.doubtful)
                    find(.latest, of: orderKey, row)?.pointee.flags.remove(.imported)
                    changeRefunds(of: orderKey, row) { append(applied, row) }
                    return .accepted
                }
            } else {
                deduct(applied.deducted, from: &order.pointee, &paid)
                if let paidEntry, let paid { paidEntry.pointee = paid }
                if !input.isImported { find(.latest, of: orderKey, row)?.pointee.flags.remove(.imported) }
            }
        } else {
            if !horizon.allowsPendingRefund(input.occurredAt, rules.constants.zone) { return .unmatchedRefund }
            let pending = entry(
                .pendingRefund, key: orderKey, time: horizon.now, value: amount.value,
                flags: input.amount == nil ? .voided : [])
            applied.payload = pending.pendingID
            // The order may arrive in an export that lacks this refund.
            applied.flags.formUnion(isLive ? [.inactive, .doubtful] : .inactive)
            append(pending, row)
        }
        append(applied, row)
        return order == nil ? .unmatchedRefund : .accepted
    }

    /// Returns true if an order's total may lack a refund of this time, because it is a lower bound or an export's.
    private func mayLackRefund(at time: Int64, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        find(.lowerBound, of: order, row) != nil || time > liveTime(of: order, row) ?? .min
    }

    /// Compares `input` with the stored refund of its id. If `input` wins, it removes that refund, gives its amount back
    /// to the order, and returns nil. Otherwise it returns the outcome of `input`.
    @inline(never)
    private func reviseRefund(_ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>) -> Outcome? {
        let (key, event, entries) = (orderKey(input), eventKey(input), store.entries(of: row))
        guard rules.edition >= .third, let index = entries.firstIndex(where: { $0.isRefund(event, of: key) }) else {
            return .duplicate
        }
        let (refund, zone) = (entries[index], rules.constants.zone)
        let pending = entries.firstIndex {
            $0.kind == .pendingRefund && $0.key == key && $0.pendingID == refund.payload
        }
        let others = entries.indices.filter { entries[$0].isOtherTime(of: refund) }
        let stored = refund.revision(pending: pending.map { entries[$0] }, otherTimes: others.map { entries[$0].time })
        let new = RefundRevision(time: input.occurredAt, isZero: (input.paid?.pointee.units ?? input.amount) == 0)
        func appendOtherTimes(of revision: RefundRevision) {
            for time in revision.otherTimes { append(refund.otherTime(time, zone: zone), row) }
        }
        if let stored, new.replaces(stored) {
            changeRefunds(of: key, row) { removeEntries(at: [index, pending].compactMap(\.self) + others, row) }
            if rules.edition >= .sixth { appendOtherTimes(of: new.outlasting(stored)) }
            return nil
        }
        guard rules.edition >= .sixth else {
            if new.time > refund.time && canAdvance(refund, of: key, row) {
                entries[index].setTime(new.time, zone: zone)
            }
            return .duplicate
        }
        guard let kept = stored?.outlasting(new), kept != stored else { return .duplicate }
        let hasMoved = kept.time != refund.time
        if hasMoved { changeRefunds(of: key, row) { entries[index].setTime(kept.time, zone: zone) } }
        removeEntries(at: others, row)
        appendOtherTimes(of: kept)
        guard hasMoved else { return .duplicate }
        return pending == nil ? .accepted : .unmatchedRefund
    }

    private func removeEntries(at positions: [Int], _ row: UnsafeMutablePointer<CustomerRow>) {
        // Removing an entry moves the last one, so the higher index goes first.
        for position in positions.sorted(by: >) { remove(position, row) }
    }

    /// Before the sixth edition, a refund has only one time. Returns true if it may take that of its repeat, so that a
    /// reversal from between the two cannot win. An exact total from between them would include the refund, which would
    /// then be deducted twice. The order's updates must therefore show that its source states no exact totals.
    private func canAdvance(_ refund: Entry, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        guard let total = statedTotal(of: order, row) else { return find(.latest, of: order, row) != nil }
        return total.isLowerBound && refund.time > total.until
    }
}
