// Defines the revenue at risk, which the cockpit shows and the backtest checks.

/// The revenue that the shop can expect to miss within the horizon because a customer places no order. It is based on
/// what the customer spent in a whole year, so a sum over customers never exceeds what the shop took in an average
/// horizon of that year. Amounts are in minor units.
package enum RevenueAtRisk {
    /// The number of days that the yearly spend covers.
    package static let days: Int64 = 365

    /// Returns the horizon's share of the yearly spend, times the churn risk. `risk` is in millionths, and `horizon` in
    /// days. Without a churn model, both are nil, and so is the result.
    package static func expected(yearlySpend: Int64, risk: Int64?, horizon: Int64?) -> Int64? {
        guard let risk, let horizon else { return nil }
        let divisor = Int128(days) * 1_000_000
        return Int64(clamping: (Int128(yearlySpend) * Int128(horizon) * Int128(risk) + divisor / 2) / divisor)
    }
}
