// Fits the churn model to a shop's customers (docs/rules/model.md), and explains when there is too little data for one.
// The model predicts whether a customer will order within a given number of days, called the horizon. The model is
// stored in a fit, together with the customer statistics that rules can use.
import Glibc
import Model
import Rules

extension ChurnModel {
    /// The minimum amount of data needed to fit a model.
    package static let minCustomers: Int64 = 100
    package static let minHistoryDays: Int64 = 60

    /// Parses a horizon such as `90d` or `13w` into days. Returns nil if it is malformed or out of range.
    package static func horizon(_ text: String) -> Int64? {
        guard let unit: Int64 = text.last == "d" ? 1 : text.last == "w" ? 7 : nil, let count = Int32(text.dropLast())
        else { return nil }
        return horizons.contains(Int64(count) * unit) ? Int64(count) * unit : nil
    }

    package static let expectedHorizon = "expected \(horizons.lowerBound)d to \(horizons.upperBound)d, such as 90d"
}

extension Fit {
    /// A human-readable reason why this fit holds only statistics and no model, or nil if it has a model.
    package var missingModelReason: String? {
        if model != nil { return nil }
        return Population.shortfall(customers: customers, historyDays: historyDays) ?? "the fit was written without one"
    }

    /// True if the history was too short to check any prediction against what happened next.
    package var isProvisional: Bool { model.map { historyDays < $0.horizon + ChurnModel.minHistoryDays } ?? false }
}

extension Population {
    static let derivedHorizons: ClosedRange<Int64> = 14...182
    private static let daysBetweenCuts = 30

    /// A human-readable reason why a model cannot be fitted, or nil if there is enough data.
    package var missingModelReason: String? {
        Population.shortfall(customers: Int64(customerCount), historyDays: historyDays)
    }

    fileprivate static func shortfall(customers: Int64, historyDays: Int64) -> String? {
        let needs = [
            (ChurnModel.minCustomers, customers, "customers with an order"),
            (ChurnModel.minHistoryDays, historyDays, "days of orders"),
        ]
        let unmet = needs.filter { $0.1 < $0.0 }
        if unmet.isEmpty { return nil }
        return "the model needs " + unmet.map { "\($0.0) \($0.2) (the shop has \($0.1))" }.joined(separator: " and ")
    }

    /// Fits the model, or returns nil if there is a `missingModelReason`. Without a horizon, it uses `defaultHorizon`.
    package func model(horizon: Int64? = nil) -> ChurnModel? {
        if missingModelReason != nil { return nil }
        let (r, alpha, a, b) = PurchaseLikelihood(self).maximum()
        let histories = customers.map(\.history)
        let meanSpend = histories.reduce(0) { $0 + $1.spend } / Double(max(1, histories.reduce(0) { $0 + $1.days }))
        let parameter = { Population.rounded($0, within: ChurnModel.parameterRange) }
        var model = ChurnModel(
            horizon: horizon ?? defaultHorizon, r: parameter(r), alpha: parameter(alpha), a: parameter(a),
            b: parameter(b), meanSpend: parameter(meanSpend))
        let coefficients = LogisticLayer(rows: trainingRows(model)).fit(triesAnniversaries: hasSeenAnniversary)
            .map { Population.rounded($0, within: ChurnModel.weightRange) }
        model.intercept = coefficients[0]
        model.weights = SIMD4(coefficients[1..<5])
        model.anniversaryWeights = SIMD3(coefficients[5...])
        return model
    }

    /// The 80th percentile of the gaps between purchase days, rounded up to whole weeks and clamped to between 14 and
    /// 182 days. Only gaps that ended in the last 400 days count. If nobody has ordered again, the result is 182 days.
    package var defaultHorizon: Int64 {
        var gaps: [Int64] = []
        for customer in customers {
            var previous = customer.rolledUp?.lastDay
            for day in customer.days.lazy.map(\.day) where day > previous ?? .min {
                if let previous, day > today - Int64(Limits.orderRetentionDays) { gaps.append(day - previous) }
                previous = day
            }
        }
        let range = Population.derivedHorizons
        if gaps.isEmpty { return range.upperBound }
        let gap = gaps.sorted().percentile(Decimal(coefficient: 80, scale: 0))
        return min(max((gap + 6) / 7 * 7, range.lowerBound), range.upperBound)
    }

    /// Returns the cuts, which are the past days on which the model is trained, latest first. Each is followed by a
    /// complete horizon.
    package func trainingCuts(horizon: Int64) -> [Int64] {
        let earliest = max(today - Int64(Limits.orderRetentionDays), firstDay + ChurnModel.minHistoryDays)
        return stride(from: today - horizon, through: earliest, by: -Population.daysBetweenCuts).filter(isKnown)
    }

    private var hasSeenAnniversary: Bool { historyDays > 365 }

    private func trainingRows(_ model: ChurnModel) -> [LogisticLayer.Row] {
        let cuts = trainingCuts(horizon: model.horizon)
        var rows: [LogisticLayer.Row] = []
        for (index, customer) in customers.enumerated() {
            for cut in cuts {
                guard let past = customer.asOf(cut) else { continue }
                let (history, recency) = (past.history, past.recency(on: cut))
                rows.append(
                    .init(
                        inputs: model.inputs(history, recency: recency),
                        anniversaries: hasSeenAnniversary ? model.anniversaryInputs(history, recency: recency) : .zero,
                        churned: customer.totals(after: cut, days: model.horizon).orders == 0, half: index % 2))
            }
        }
        return rows
    }

    /// Clamps a value to `range` and rounds it to six significant digits, so that the fit file is easy to read.
    private static func rounded(_ value: Double, within range: ClosedRange<Double>) -> Double {
        let value = min(max(value, range.lowerBound), range.upperBound)
        if value.magnitude < 1e-9 { return 0 }
        let scale = pow(10, max(0, 5 - floor(log10(value.magnitude))))
        return (value * scale).rounded() / scale
    }
}
