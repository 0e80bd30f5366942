// Applies order updates, which carry the current state of an order. The newest update wins, and refunds that it does
// not already include are deducted from it.
import Model
import Rules

extension Engine {
    func standing(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, _ horizon: Horizon
    ) -> Outcome {
        guard let told = input.standing?.pointee else { preconditionFailure("an order update has no order state") }
        let key = orderKey(input)
        let latest = find(.latest, of: key, row)?.pointee.time
        // An update without a timestamp is as new as its record, which is the most recent one read.
        let updatedAt = told.updatedAt ?? max(horizon.instant, latest ?? .min)
        var order = entry(.order, key: key, time: input.occurredAt, value: 0)
        let known = find(.order, key, row)
        if let known {
            known.pointee.readAgain(at: horizon.instant)
            if let latest, updatedAt < latest { return .duplicate }
            order = known.pointee
            order.move(to: input.occurredAt, zone: rules.constants.zone)
        } else {
            if isForgotten(input, ordinal, row) { return .duplicate }
            order.readAgain(at: horizon.instant)
        }

        let rate = ratePlace(input.paid).map { (place: $0, rate: paidRates[$0]) }
        let before = find(.paid, key, row)?.pointee
        let exchange = Exchange(
            from: known == nil ? rate?.rate : before.map { paidRates[$0.ratePlace] }, to: rate?.rate,
            places: rules.currencyExponent)
        let returned = told.returned.map { returned in
            // The order is stored in the base currency, possibly because the rate table is full.
            rate == nil ? input.paid?.pointee.rate.worth(returned, places: exchange.places) ?? returned : returned
        }
        var back = Back(returned.map { (updatedAt, $0) } ?? toldBefore(key, row, exchange))
        if known == nil {
            // The times of these refunds are no longer known, so any `returned` amount is assumed to include them.
            let unsized = settle(takeWaiting(for: key, at: rate?.rate, row), key, row)
            for refund in unsized { back.add(refund.took, at: back.until == .min ? .max : back.until) }
        }
        eachRefund(of: key, row) { refund in
            if refund.pointee.flags.contains(.idle) { return }
            guard refund.pointee.flags.contains(.sized) else {
                // If the order is new, this was a pending refund and has been counted above.
                if known != nil { back.addUnsized(at: refund.pointee.time) }
                return
            }
            refund.pointee.took = refund.pointee.took.map(exchange.units)
            back.add(refund.pointee.took, at: refund.pointee.time)
        }

        var left = (rate == nil ? input.amount ?? 0 : input.paid?.pointee.units ?? 0) - back.units
        if back.isUnsure {
            // An older rfmd did not store the amount of each refund. Cap the remainder at its previous value.
            let net = latest == nil && order.flags.contains(.wiped) ? 0 : max(0, before?.value ?? order.sum)
            left = min(left, exchange.units(net))
        }
        let paid = rate.map { Entry(paid: left.asOrderSum, place: $0.place, order: key) }
        order.flags.subtract(Entry.orderFlags)
        if back.isNamed || told.isGone { order.flags.insert(.refunded) }
        if back.isWhole || told.isGone { order.flags.insert(.wiped) }
        order.sum = paid == nil ? left : input.amount ?? 0
        if let paid, back.isNamed { convert(&order, paid) }

        if let known {
            store.summary(of: row)?.clear()
            known.pointee = order
        } else {
            append(order, row)
        }
        keep(paid, of: key, row)
        keep(updatedAt, returned, of: key, row)
        // When the state is low on space, an order that no window needs is not kept.
        if horizon.isBehind(order) { prune(ordinal, row, horizon) }
        return .accepted
    }

    /// The total refunded amount of an order, in minor units of the order's currency.
    private struct Back {
        /// The `returned` amount of an order update includes all refunds up to this time. It is .min if no update had
        /// such an amount.
        let until: Int64
        var units: Int64
        /// True if there was any refund, whether from a refund event or from an order update.
        var isNamed: Bool
        /// True if a refund took the whole remainder.
        var isWhole = false
        /// True if the amount of at least one refund is unknown.
        var isUnsure = false

        init(_ told: (until: Int64, units: Int64)?) {
            (until, units) = told ?? (.min, 0)
            isNamed = units > 0
        }

        mutating func add(_ took: Int64?, at time: Int64) {
            isNamed = true
            if time <= until { return }
            if let took { units += took } else { isWhole = true }
        }

        mutating func addUnsized(at time: Int64) {
            isNamed = true
            if time > until { isUnsure = true }
        }
    }

    /// Converts from an order's previous currency to its current one. A nil rate means the base currency.
    private struct Exchange {
        var from: PaidRate?
        var to: PaidRate?
        /// The number of decimal places of the base currency.
        var places: Int

        func units(_ units: Int64) -> Int64 {
            if from?.currency == to?.currency { return units }
            let worth = from?.worth(units, places: places) ?? units
            return to?.units(worth: worth, places: places) ?? worth
        }
    }

    /// Returns the `returned` amount of an earlier order update, and that update's time. Also converts the stored
    /// amount to the order's new currency.
    private func toldBefore(
        _ order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>, _ exchange: Exchange
    ) -> (until: Int64, units: Int64)? {
        guard let telling = find(.telling, of: order, row) else { return nil }
        telling.pointee.value = exchange.units(telling.pointee.value)
        return (telling.pointee.time, telling.pointee.value)
    }

    /// Finds the newest update of an order (`.latest`), or the newest one with a `returned` amount (`.hasReturned`).
    func find(
        _ which: Entry.Flags, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> UnsafeMutablePointer<Entry>? {
        if !row.pointee.contents.contains(.seen) { return nil }
        let (first, count) = (store.first(of: row), Int(row.pointee.entryCount))
        func isMeant(_ place: Int) -> Bool {
            first[place].key == order && first[place].kind == .standing && first[place].flags.contains(which)
        }
        let place =
            store.summary(of: row).map { $0.place(of: order, count: count, where: isMeant) }
            ?? (0..<count).first(where: isMeant)
        return place.map { first + $0 }
    }

    private func keep(_ paid: Entry?, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        switch (find(.paid, order, row), paid) {
        case (let before?, let paid?): before.pointee = paid
        case (let before?, nil): remove(before - store.first(of: row), row)
        case (nil, let paid?): append(paid, row)
        case (nil, nil): break
        }
    }

    /// Stores the newest order update. If it has no `returned` amount, the newest update that had one is kept as well.
    private func keep(
        _ updatedAt: Int64, _ returned: Int64?, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        let flags: Entry.Flags = returned == nil ? .latest : [.latest, .telling]
        let standing = Entry(.standing, key: order, time: updatedAt, value: returned ?? 0, flags: flags)
        if let telling = find(.telling, of: order, row) {
            if returned == nil {
                telling.pointee.flags = .telling
            } else if !telling.pointee.flags.contains(.latest) {
                remove(telling - store.first(of: row), row)
            }
        }
        if let latest = find(.latest, of: order, row) { latest.pointee = standing } else { append(standing, row) }
    }
}
