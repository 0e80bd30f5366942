// Computes a fit from a shop's customers. A fit consists of the churn model and the statistics that rules can refer to,
// such as percentiles and means.
import Rules

extension Fit {
    /// Fits the model and computes the statistics, in the time zone of `rules`. The result does not depend on how the
    /// customers are spread across engines.
    ///
    /// - Parameters:
    ///   - others: Additional rulesets whose statistics the fit must cover.
    ///   - horizon: The horizon in days, or nil to derive it from the gaps between orders.
    ///   - population: The customers to train the model on, or nil to take them from `source`.
    package init<Source: CustomerSource>(
        _ source: Source, rules: Ruleset, covering others: [Ruleset] = [], currency: String, horizon: Int64? = nil,
        population: Population? = nil
    ) throws(Source.Failure) {
        let counts = try PopulationCounts(source, rules: rules)
        let population =
            if let population { population } else {
                try Population(source, counts, rules: rules, sampleSize: Population.sampleSize)
            }
        self.init(
            asOf: counts.time, customers: Int64(population.customerCount), historyDays: population.historyDays,
            currency: currency, model: population.model(horizon: horizon), statistics: [:])
        // Always include the quintiles of the default scores, so that any configuration without a `scores` section can
        // use this fit.
        let needed =
            ([rules] + others).flatMap { $0.statistics + $0.scores.quintiles.joined() }
            + ScoreSettings().quintiles.joined()
        statistics = try Statistic.values(of: Set(needed), source, counts, rules: rules.withoutRules(fit: self))
    }
}
