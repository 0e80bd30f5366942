// Keeps what an order update still says although a newer one is in force. Such an update counts as a duplicate.
import Model
import Rules

extension Engine {
    /// Call it with an update that `applyOrderState` has found to be a duplicate. Returns true if the order now counts
    /// differently.
    @inline(never)
    func noteOutdatedUpdate(_ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        let key = orderKey(input)
        guard rules.edition >= .third, let state = input.orderState?.pointee, let time = state.updatedAt,
            let latest = find(.latest, of: key, row)?.pointee, time < latest.time
        else { return false }
        if !input.isImported && time > liveTime(of: key, row) ?? .min { setLiveTime(time, of: key, row) }
        guard let returned = state.returned else { return false }
        let conversion = CurrencyConversion(
            from: input.isForeign ? input.paid?.pointee.rate : nil,
            to: find(.paid, key, row).map { paidRates[$0.pointee.rateIndex] }, places: rules.currencyExponent)
        let units = conversion.units(returned).clampedToOrderLimit
        let total = RefundTotal.Stated(until: time, units: units, isLowerBound: state.isLowerBound)
        return applyLateTotal(total, isImported: input.isImported, of: key, row)
    }

    /// Deducts the refunded total of an older update, if no newer one has stated a total. The order then has the amount
    /// that it would have had if the updates had arrived in sequence.
    private func applyLateTotal(
        _ total: RefundTotal.Stated, isImported: Bool, of key: UInt64, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> Bool {
        let stated = statedTotal(of: key, row)
        guard total.supersedes(stated), let latest = find(.latest, of: key, row) else { return false }
        let coverage = total.coverage(after: stated, certainUntil: isImported ? nil : total.until)
        let (before, after) = (refundTotal(stated, of: key, row), refundTotal(total, coverage, of: key, row))
        // The total may include a refund whose amount an earlier release did not store.
        if before.isAmountUnknown { return false }
        // An export may lack refunds, so it only adds to those of live records.
        let addsRefund = after.units > before.units && !before.isFullRefund
        if isImported && !latest.pointee.flags.contains(.imported) && !addsRefund { return false }
        let endsFailure = total.units > 0 && latest.pointee.flags.contains(.failed)
        if endsFailure { latest.pointee.flags.remove(.failed) }
        if addsRefund && !isImported { latest.pointee.flags.remove(.imported) }
        let hasChanged = changeRefunds(of: key, row) {
            setSeparateTotal(total, of: key, row)
            cover(coverage, of: key, row)
        }
        return hasChanged || endsFailure
    }

    /// Returns the time of an order's newest live update, if one is known.
    func liveTime(of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> Int64? {
        guard let latest = find(.latest, of: order, row)?.pointee else { return nil }
        return latest.flags.contains(.exportTime) ? find(.liveTime, of: order, row)?.pointee.time : latest.time
    }

    /// Stores that time for an order whose newest update is an import, or removes it.
    func setLiveTime(_ time: Int64?, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        if let stored = find(.liveTime, of: order, row) { remove(stored - store.first(of: row), row) }
        if let time { append(Entry(.orderState, key: order, time: time, value: 0, flags: .liveTime), row) }
    }
}
