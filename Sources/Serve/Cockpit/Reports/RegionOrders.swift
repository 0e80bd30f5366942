// Finds regions whose orders have fallen, compared both with their own past and with other regions. A slow fortnight
// across the whole shop therefore raises no alert.
import Model

/// Sums over one region's customers. Each customer contributes two order counts: one for the recent days, and one for
/// the recent and baseline days combined. The squares and the product of those counts are summed too.
struct RegionOrders: Mergeable {
    static let alertID = "region_orders_fell"
    /// The length of the baseline period, which directly precedes the recent days.
    static let earlierDays: Int64 = 56
    /// A region is tested only if at least this many orders are expected in both periods. Below that, the normal
    /// approximation is poor.
    private static let minExpected = 10.0

    private var (recent, all) = (0.0, 0.0)
    private var (recentSquared, product, allSquared) = (0.0, 0.0, 0.0)

    mutating func addCustomer(recent: Int, earlier: Int) {
        let (recent, all) = (Double(recent), Double(recent + earlier))
        self.recent += recent
        self.all += all
        recentSquared += recent * recent
        product += recent * all
        allSquared += all * all
    }

    mutating func add(_ other: RegionOrders) {
        recent += other.recent
        all += other.all
        recentSquared += other.recentSquared
        product += other.product
        allSquared += other.allSquared
    }

    /// Returns the variance of the recent order count, assuming that recent orders make up `share` of all orders. One
    /// customer's orders come in bursts and are not independent, so the variance is summed over customers rather than
    /// orders.
    private func variance(share: Double) -> Double {
        max(recentSquared - 2 * share * product + share * share * allSquared, all * share * (1 - share))
    }

    /// Tests each region's share of recent orders against that of the others. `since` is the first recent day.
    static func reading(_ regions: [TextTable<RegionOrders>.Entry], attribute: String, since: Int64) -> Alerts.Reading {
        let blank = Alerts.Alert(id: alertID, severity: .medium, value: 0)
        let shop = regions.reduce(into: RegionOrders()) { $0.add($1.row) }
        let share = shop.recent / max(1, shop.all)
        let shopVariance = regions.reduce(0) { $0 + $1.row.variance(share: share) }
        let findings = regions.compactMap { text, region -> GroupTest.Finding? in
            let (otherRecent, otherAll) = (shop.recent - region.recent, shop.all - region.all)
            guard min(region.all, otherAll) * min(share, 1 - share) >= minExpected else { return nil }
            let (weight, own) = (region.all / shop.all, region.variance(share: share))
            // A region with few recent orders also appears to have a low variance, so use the shop's per-order variance
            // as a floor.
            let bounded = max(own, weight * shopVariance)
            let variance = (1 - weight) * (1 - weight) * bounded + weight * weight * (shopVariance - own)
            // A decline in the other regions lowers this region's expected orders, but growth there does not raise
            // them.
            let trend = min(otherRecent / max(1, otherAll - otherRecent), Double(GroupTest.days) / Double(earlierDays))
            let expected = (region.all - region.recent) * trend
            var alert = blank
            (alert.since, alert.value, alert.baseline) = (since, region.recent, expected)
            alert.condition = RuleExpression.has(attribute, text)
            (alert.ladder, alert.rung) = (attribute, String(decoding: text, as: UTF8.self))
            return GroupTest.Finding(
                alert: alert, score: (share * region.all - region.recent) / variance.squareRoot(),
                isLarge: region.recent < (1 - GroupTest.minChange) * expected)
        }
        return GroupTest.reading(findings, blank: blank)
    }
}
