// Finds regions whose orders have fallen, compared both with their own past and with other regions. A slow fortnight
// across the whole shop therefore raises no alert.

/// One region's orders in the recent days, paired with those of two baselines. A lasting fall becomes part of the
/// nearer baseline within weeks, and only the older one still shows it.
struct RegionOrders: Mergeable {
    static let alertID = "region_orders_fell"
    /// The length of the baseline that directly precedes the recent days, and of the one before it.
    static let (earlierDays, olderDays): (Int64, Int64) = (56, 182)
    /// A region is tested only if at least this many orders are expected in both periods. Below that, the normal
    /// approximation is poor.
    private static let minExpected = 10.0

    private var earlier = PairedSums()
    private var older = PairedSums()

    mutating func addCustomer(recent: Int, earlier: Int, older: Int = 0) {
        self.earlier.addCustomer(recent: Double(recent), earlier: Double(earlier))
        self.older.addCustomer(recent: Double(recent), earlier: Double(older))
    }

    mutating func add(_ other: RegionOrders) {
        earlier.add(other.earlier)
        older.add(other.older)
    }

    /// Tests each region's share of recent orders against that of the others. `since` is the first recent day, and
    /// `opening` that of the shop's first order.
    static func reading(_ regions: [TextTable<RegionOrders>.Entry], attribute: String, since: Int64, opening: Int64)
        -> Alerts.Reading
    {
        let blank = Alerts.Alert(id: alertID, severity: .medium, value: 0)
        let shop = regions.reduce(into: RegionOrders()) { $0.add($1.row) }
        let knownOlderDays = min(olderDays, since - earlierDays - opening)
        let findings = regions.compactMap { text, region -> GroupTest.Finding? in
            var alert = blank
            (alert.since, alert.condition) = (since, RuleExpression.has(attribute, text))
            (alert.ladder, alert.rung) = (attribute, String(decoding: text, as: UTF8.self))
            let near = test(region.earlier, shop.earlier, baselineDays: earlierDays, alert)
            guard knownOlderDays > 0, var far = test(region.older, shop.older, baselineDays: knownOlderDays, alert)
            else { return near }
            // Over months, a region can trail a growing shop without falling, so its own fall must be significant too.
            let steady = Double(GroupTest.days) / Double(GroupTest.days + knownOlderDays)
            far.score = min(far.score, -region.older.score(against: steady...steady))
            guard let near else { return far }
            return far.isLarge && (!near.isLarge || far.score > near.score) ? far : near
        }
        return GroupTest.reading(findings, blank: blank)
    }

    private static func test(_ region: PairedSums, _ shop: PairedSums, baselineDays: Int64, _ alert: Alerts.Alert)
        -> GroupTest.Finding?
    {
        guard min(region.all, shop.all - region.all) * min(shop.share, 1 - shop.share) >= minExpected else {
            return nil
        }
        // A decline in the other regions lowers this region's expected orders, but growth there does not raise them.
        let others = (shop.recent - region.recent) / max(1, shop.earlier - region.earlier)
        let expected = region.earlier * min(others, Double(GroupTest.days) / Double(baselineDays))
        var alert = alert
        (alert.value, alert.baseline) = (region.recent, expected)
        return GroupTest.Finding(
            alert: alert, score: -region.score(within: shop),
            isLarge: region.recent < (1 - GroupTest.minChange) * expected)
    }
}
