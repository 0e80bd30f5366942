// Decides what the first sentence of the overview and of the monthly report says. Both only put it into words.

extension RevenueChange {
    package struct Clause {
        /// One of `rose`, `fell`, `especially` and `but.guests`.
        package let phrase: String
        var causes: [Cause] = []
    }

    /// Names the figure that `growth` is the change of.
    package var subject: String {
        (periods.differsInLength ? "daily" : "revenue") + (guests?.isPresent == true ? "_without_guests" : "")
    }

    /// Whether little or nothing is left of the change once guests count, as when guests have begun to log in.
    private var isOffsetByGuests: Bool {
        guard let now = guests?.revenue, let before = guests?.earlierRevenue,
            let withGuests = periods.growth(total.now.revenue + now, from: total.before.revenue + before)
        else { return false }
        let ofGuests = Double(now) - periods.scaled(Double(before))
        let ofCustomers = Double(total.now.revenue) - periods.scaled(Double(total.before.revenue))
        return ofGuests / ofCustomers <= -0.5 && (growth < 0 ? -withGuests : withGuests) < Self.minChange
    }

    /// The relative change of the sums, whatever the periods' lengths.
    package var plainGrowth: Double { Double(total.difference) / Double(total.before.revenue) }

    /// Whether revenue changed by enough to state, both in total and per day. `isReal` implies it.
    package var isLarge: Bool {
        min(plainGrowth, growth) >= Self.minChange || max(plainGrowth, growth) <= -Self.minChange
    }

    /// The clauses of the sentence. There are none if the change is small, or if the selection alone may explain it.
    package var headline: [Clause] {
        guard isLarge, !isWithheld, !isPremature else { return [] }
        let first = Clause(phrase: total.difference < 0 ? "fell" : "rose")
        if isOffsetByGuests { return [first, Clause(phrase: "but.guests")] }
        // The API's clauses have only whole regions and values, so any other cause is marked in its table instead.
        guard let cause = leadingCause, !cause.isCustomer,
            !tables.contains(where: { $0.field == cause.field && $0.mixed != nil })
        else { return [first] }
        return [first, Clause(phrase: "especially", causes: [cause])]
    }

    /// The one cause that the sentence names. A customer comes before their region.
    package var leadingCause: Cause? {
        guard isLarge, !isPremature, !isOffsetByGuests, periods.days.length >= Self.minDaysForCause else { return nil }
        let found = tables.compactMap { explanation(in: $0) }
        return found.first(where: \.isCustomer) ?? found.max { abs($0.difference) < abs($1.difference) }
    }

    /// Returns the table's first row in the direction of the change, if it explains that change.
    private func explanation(in table: Table) -> Cause? {
        let (sign, size) = (total.difference.signum(), abs(total.difference))
        let (along, against) = sign < 0 ? (table.lost, table.gained) : (table.gained, table.lost)
        guard let cause = along.first, !cause.isSwitch else { return nil }
        let (own, othersBefore) = (abs(cause.difference), total.before.revenue - cause.before)
        // It must bring half of the change even after the largest opposite one, since revenue may only have moved.
        let opposite: Int128 = against.first?.difference ?? 0
        // The orders with several values may belong to it too, so their change must not be able to overturn it.
        let mixed: Int128 = table.mixed.map { max(0, -sign * ($0.now - $0.before), -sign * cause.sharedChange) } ?? 0
        let offset = max(abs(opposite), -sign * table.unassigned) + mixed
        guard othersBefore > 0, 2 * (own - offset) >= size else { return nil }
        // The rest must have changed by at most half the percentage. Otherwise a large region only followed the shop.
        return Double(size - own) / Double(othersBefore) <= abs(plainGrowth) / 2 ? cause : nil
    }

    /// The values that are not among `causes`, but are the other side of one of them, or are in the sentence.
    var counterparts: [Cause] {
        let named: [Cause] = headline.flatMap(\.causes)
        return Array((causes + named + causes.flatMap(\.counterparts)).distinct.dropFirst(causes.count))
    }
}

extension [RevenueChange.Cause] {
    fileprivate var distinct: Self {
        reduce(into: []) { kept, cause in if !kept.contains(where: cause.isSame) { kept.append(cause) } }
    }
}
