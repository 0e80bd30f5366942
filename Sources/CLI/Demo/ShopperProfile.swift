// The kinds of shoppers that `rfmd demo` simulates.

struct ShopperProfile: Sendable {
    /// The percentage of active shoppers who have this profile.
    var sharePercent: Int64
    /// Each shopper's usual gap between purchases is drawn from this range, in days.
    var gapDays: ClosedRange<Int64> = 1...1
    /// Each shopper's usual purchase amount is drawn from this range, in major currency units.
    var amount: ClosedRange<Int64> = 0...0
    /// The average number of days until a shopper loses interest.
    var lifetimeDays: Int64
    /// The percentage of days on which a shopper browses.
    var browsePercent: Int64
    var maxOrders = Int64.max

    /// Frequent, steady and occasional buyers, one-time buyers, and visitors who never buy. Those who buy less often
    /// spend more per order.
    static let all = [
        ShopperProfile(sharePercent: 14, gapDays: 3...7, amount: 12...35, lifetimeDays: 130, browsePercent: 20),
        ShopperProfile(sharePercent: 34, gapDays: 8...16, amount: 25...90, lifetimeDays: 120, browsePercent: 10),
        ShopperProfile(sharePercent: 32, gapDays: 18...45, amount: 60...320, lifetimeDays: 160, browsePercent: 4),
        ShopperProfile(sharePercent: 13, amount: 15...120, lifetimeDays: 30, browsePercent: 5, maxOrders: 1),
        ShopperProfile(sharePercent: 7, lifetimeDays: 30, browsePercent: 12, maxOrders: 0),
    ]
}
