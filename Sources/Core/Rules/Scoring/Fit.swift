// A fit holds the churn model and the statistics that were learned from one shop's customers. They are stored as
// constants with each version of the rules, so the engine never has to scan all customers.
import Model

package struct Fit: Sendable, Equatable {
    /// The time up to which the fit includes data, in ms. Nothing that happened later affects it.
    package var asOf: Int64
    /// The number of customers with an order, and the days from the shop's first order to `asOf`.
    package var customers: Int64
    package var historyDays: Int64
    /// The base currency, in which all amounts of the fit are given.
    package var currency: String
    /// The churn model, or nil if there was too little data for one.
    package var model: ChurnModel?
    /// The value of each population statistic, by `Statistic.name`. Amounts are in major units and durations in ms. A
    /// value is nil if no customer had one.
    package var statistics: [String: Decimal?]

    package init(
        asOf: Int64, customers: Int64, historyDays: Int64, currency: String, model: ChurnModel?,
        statistics: [String: Decimal?]
    ) {
        (self.asOf, self.customers, self.historyDays) = (asOf, customers, historyDays)
        (self.currency, self.model, self.statistics) = (currency, model, statistics)
    }

    /// The decimal places that the value of a statistic may have.
    package static let statisticScales = 0...6
    package static let maxStatistics = 256

    /// True if all values are in range, so that no computation with them can overflow or yield NaN.
    package var isValid: Bool {
        (Limits.earliestTime...Limits.latestTime).contains(asOf) && customers >= 0 && historyDays >= 0
            && model?.isValid != false && statistics.count <= Fit.maxStatistics
            && statistics.values.allSatisfy { Fit.statisticScales.contains($0?.scale ?? 0) }
    }

    /// Returns the value of a statistic in the unit in which rules compute: amounts are in minor units.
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

    /// A value in the rule language, without whitespace.
    package var expression: String
    /// The percentile as it is written, from 0 to 100, or nil for the mean.
    package var percent: String?
    package var type: ValueType

    package init(_ expression: String, percent: String?, type: ValueType) {
        (self.expression, self.percent, self.type) = (expression, percent, type)
    }

    /// The statistic as a rule writes it, such as `percentile(spend(365d), 80)`.
    package var name: String { percent.map { "percentile(\(expression), \($0))" } ?? "mean(\(expression))" }
}
