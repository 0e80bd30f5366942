// A fit holds the churn model and the statistics that were learned from one shop's customers. They are stored as
// constants with each version of the rules, so the engine never has to scan all customers.
import Model

package struct Fit: Sendable, Equatable {
    /// The cutoff time for the fit's data, in ms. Later events do not affect the fit.
    package var asOf: Int64
    /// The number of customers with at least one order.
    package var customers: Int64
    /// The number of days from the shop's first order to `asOf`.
    package var historyDays: Int64
    /// The base currency. All amounts in the fit are in this currency.
    package var currency: String
    /// The churn model, or nil if there was too little data for one.
    package var model: ChurnModel?
    /// The value of each population statistic, by `Statistic.name`. Amounts are in major units and durations in ms. A
    /// statistic is nil if its expression had no value for any customer.
    package var statistics: [String: Decimal?]
    /// True if the shop had announced nothing when this fit was published. Rules that were waiting for their first
    /// fit then take it without events.
    package var isSilent = false

    package init(
        asOf: Int64, customers: Int64, historyDays: Int64, currency: String, model: ChurnModel?,
        statistics: [String: Decimal?]
    ) {
        (self.asOf, self.customers, self.historyDays) = (asOf, customers, historyDays)
        (self.currency, self.model, self.statistics) = (currency, model, statistics)
    }

    /// The allowed number of decimal places in a statistic's value.
    package static let statisticScales = 0...6
    package static let maxStatistics = 256

    /// True if all values are in range, so that no computation with them can overflow or yield NaN.
    package var isValid: Bool {
        (Limits.earliestTime...Limits.latestTime).contains(asOf) && customers >= 0 && historyDays >= 0
            && model?.isValid != false && statistics.count <= Fit.maxStatistics
            && statistics.values.allSatisfy { Fit.statisticScales.contains($0?.scale ?? 0) }
    }

    /// Returns a statistic's value in the units that rules use, so amounts are converted to minor units.
    func value(of statistic: Statistic, currencyExponent: Int) -> Exact {
        guard case let value?? = statistics[statistic.name] else { return .absent }
        var exact = Exact(value.coefficient)
        let shift = (statistic.type == .money ? currencyExponent : 0) - value.scale
        for _ in 0..<abs(shift) { if shift > 0 { exact.numerator *= 10 } else { exact.denominator *= 10 } }
        let (whole, remainder) = exact.numerator.quotientAndRemainder(dividingBy: exact.denominator)
        return remainder == 0 ? Exact(numerator: whole, denominator: 1) : exact
    }
}

/// A percentile or the mean of an expression, over the customers who ordered within `populationDays`.
package struct Statistic: Sendable, Hashable {
    package static let populationDays = 365

    /// An expression in the rule language, without whitespace.
    package var expression: String
    /// The percentile as it is written, from 0 to 100, or nil for the mean.
    package var percent: String?
    package var type: ValueType

    package init(_ expression: String, percent: String?, type: ValueType) {
        (self.expression, self.percent, self.type) = (expression, percent, type)
    }

    /// The statistic as it is written in a rule, such as `percentile(spend(365d), 80)`.
    package var name: String { percent.map { "percentile(\(expression), \($0))" } ?? "mean(\(expression))" }
}
