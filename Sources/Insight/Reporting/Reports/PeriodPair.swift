// Compares a period with an earlier one that may have another length, such as March with February. The three extra
// days would otherwise look like growth.

package struct PeriodPair: Sendable, Hashable {
    package let days: DayRange
    package let earlier: DayRange
    /// Whether to compare the orders' whole amounts, including those of returned orders.
    package var isBeforeRefunds = false

    package init(_ days: DayRange, earlier: DayRange) { (self.days, self.earlier) = (days, earlier) }

    package var differsInLength: Bool { days.length != earlier.length }

    /// Both periods cut to the shorter one's length, for figures that do not grow in proportion, such as the buyers.
    package var commonDays: PeriodPair {
        let length = min(days.length, earlier.length)
        func start(of days: DayRange) -> DayRange { days.lowerBound...days.lowerBound + length - 1 }
        return PeriodPair(start(of: days), earlier: start(of: earlier))
    }

    /// Returns what a sum of the earlier period would be in as many days as the later one has.
    func scaled(_ earlierSum: Double) -> Double { earlierSum * Double(days.length) / Double(earlier.length) }

    /// Returns the relative change of a sum per day, or nil if there was nothing before.
    func growth(_ now: Int128, from before: Int128) -> Double? {
        before > 0 ? Double(now) / scaled(Double(before)) - 1 : nil
    }

    /// Returns two of `values` that may be compared. Unless they are sums, `values` must include the `commonDays`.
    ///
    /// Returns nil if the lengths decide what the change is. Subscriptions bring the same sum in February as in January,
    /// which is 11 % more per day, and the sums do not tell such a shop from one that has grown.
    package func likeForLike(_ values: [DayRange: Double], isSum: Bool) -> (now: Double, before: Double)? {
        let pair = isSum ? self : commonDays
        guard let now = values[pair.days], let before = values[pair.earlier] else { return nil }
        let (plain, perDay) = (now - before, now - pair.scaled(before))
        let isNearlyFlat = abs(plain) < min(abs(perDay), RevenueChange.minChange * before)
        return isNearlyFlat || plain * perDay < 0 ? nil : (now, pair.scaled(before))
    }
}
