// The churn model: MBG/NBD, a standard model of repeat purchases and dropout, with a logistic regression layer on top
// (docs/development/details/model.md). It avoids libm, so that every machine computes bit-identical results. "Silence"
// is the time since a customer's last order.

/// A customer's purchases, as the model sees them. Time is in calendar days.
package struct PurchaseHistory: BitwiseCopyable, Sendable, Equatable {
    /// The number of days with an order.
    package var days: Int64
    /// The number of days from the first order to the last.
    package var span: Int64
    /// The net spend in major units.
    package var spend: Double

    package init(days: Int64, span: Int64, spend: Double) { (self.days, self.span, self.spend) = (days, span, spend) }

    /// Clamps a number of purchase days to what is possible within `span`. The number may be an estimate, because rfmd
    /// keeps only totals for old orders.
    @inline(__always)
    package static func possibleDays(_ days: Int64, span: Int64) -> Int64 { min(max(days, min(span, 1) + 1), span + 1) }
}

package struct ChurnModel: BitwiseCopyable, Sendable, Equatable {
    /// The prediction horizon in days. The model predicts whether the customer will order within this period.
    package var horizon: Int64
    /// The MBG/NBD parameters, in days. Purchase rates follow Gamma(r, alpha), and the chance of dropping out after a
    /// purchase follows Beta(a, b).
    package var r: Double
    package var alpha: Double
    package var a: Double
    package var b: Double
    /// The shop's mean spend per purchase day, in major units.
    package var meanSpend: Double
    /// The constant term of the logistic layer, and the weights of its `inputs`.
    package var intercept: Double
    package var weights: SIMD4<Double>
    /// The weights of the `anniversaryInputs`. They are zero unless the shop has yearly buyers.
    package var anniversaryWeights: SIMD3<Double>

    /// With the default weights, the risk is exactly MBG/NBD's probability of no order within the horizon.
    package init(
        horizon: Int64, r: Double, alpha: Double, a: Double, b: Double, meanSpend: Double, intercept: Double = 0,
        weights: SIMD4<Double> = [1, 0, 0, 0], anniversaryWeights: SIMD3<Double> = .zero
    ) {
        (self.horizon, self.r, self.alpha, self.a, self.b) = (horizon, r, alpha, a, b)
        (self.meanSpend, self.intercept, self.weights) = (meanSpend, intercept, weights)
        self.anniversaryWeights = anniversaryWeights
    }

    /// The intercept and the weights, which a fit file calls `w0` to `w4`, or to `w7` if the model has anniversaries.
    package var coefficients: [Double] {
        [intercept] + weights.indices.map { weights[$0] }
            + (hasAnniversaries ? anniversaryWeights.indices.map { anniversaryWeights[$0] } : [])
    }

    package static let horizons: ClosedRange<Int64> = 1...365
    package static let parameterRange = 1e-6...1e12
    package static let weightRange = -100.0...100.0
    /// Predictions stop changing after this many days of silence, which bounds the search for a timer.
    package static let maxRecency: Int64 = 4_095

    /// True if all values are in range. The first two weights must not be negative, because timers assume that only
    /// anniversaries can lower the risk during silence.
    package var isValid: Bool {
        ChurnModel.horizons.contains(horizon)
            && [r, alpha, a, b, meanSpend].allSatisfy(ChurnModel.parameterRange.contains)
            && coefficients.allSatisfy(ChurnModel.weightRange.contains)
            && weights[0] >= 0 && weights[1] >= 0
    }

    /// Returns the probability that the customer has not dropped out.
    package func alive(_ history: PurchaseHistory, recency: Int64) -> Double {
        if recency == 0 { return 1 / (1 + dropoutOdds(history)) }
        let silence = power((alpha + Double(history.span)) / (alpha + age(history, recency)), shape(history))
        return silence / (silence + dropoutOdds(history))
    }

    /// Returns the inputs to the logistic layer: MBG/NBD's log odds of no order, the silence relative to the customer's
    /// usual gap between orders, the number of purchase days, and the size of their purchases relative to the shop's
    /// mean.
    package func inputs(_ history: PurchaseHistory, recency: Int64) -> SIMD4<Double> {
        let days = Double(history.days)
        let ordersAgain = alive(history, recency: recency) * (1 - noOrderIfAlive(history, recency))
        let noOrder = min(max(1 - ordersAgain, 0.0001), 0.9999)
        let silence = Double(min(recency, ChurnModel.maxRecency)) * days / Double(history.span + horizon)
        return [
            log(noOrder / (1 - noOrder)), log(1 + silence), log(days), log(0.1 + history.spend / (days * meanSpend)),
        ]
    }

    /// Returns the probability of no order within the horizon.
    package func risk(_ history: PurchaseHistory, recency: Int64) -> Double {
        let terms = weights * inputs(history, recency: recency)
        let logOdds = intercept + terms[0] + terms[1] + terms[2] + terms[3]
        guard hasAnniversaries else { return ChurnModel.logistic(logOdds) }
        let due = anniversaryWeights * anniversaryInputs(history, recency: recency)
        return ChurnModel.logistic(logOdds + due[0] + due[1] + due[2])
    }

    static func logistic(_ logOdds: Double) -> Double {
        let odds = Exponential.exp2(-logOdds.magnitude / Exponential.ln2)
        return (logOdds < 0 ? odds : 1) / (1 + odds)
    }

    /// Returns the expected number of purchase days within the horizon: the chance of an order according to `risk`,
    /// times the number that MBG/NBD expects of a customer who does order.
    package func expectedOrders(_ history: PurchaseHistory, recency: Int64) -> Double {
        let noOrder = noOrderIfAlive(history, recency)
        let ordersIfAny = noOrder < 1 ? max(1, ordersIfAlive(history, recency, noOrder: noOrder) / (1 - noOrder)) : 1
        return (1 - risk(history, recency: recency)) * ordersIfAny
    }

    /// Returns MBG/NBD's own expectation, which the first edition reports. It can contradict `risk`.
    func uncorrectedOrders(_ history: PurchaseHistory, recency: Int64) -> Double {
        alive(history, recency: recency) * ordersIfAlive(history, recency, noOrder: noOrderIfAlive(history, recency))
    }

    /// Returns the expected number of purchase days of a customer who has not dropped out yet.
    ///
    /// If a customer never dropped out, their purchase count would follow a negative binomial distribution. Purchase k
    /// happens only if the customer stays after each of the previous k - 1 purchases.
    private func ordersIfAlive(_ history: PurchaseHistory, _ recency: Int64, noOrder: Double) -> Double {
        let repeats = Double(history.days - 1)
        let success = Double(horizon) / (alpha + age(history, recency) + Double(horizon))
        var exactly = noOrder
        var (atLeast, stays, sum) = (1 - exactly, 1.0, 0.0)
        var k = 1.0
        while atLeast * stays > 1e-13 && k <= ChurnModel.maxTerms {
            sum += atLeast * stays
            let factor = (shape(history) + k - 1) / k * success
            exactly *= factor
            // Stop once the terms are negligible. All that is left of `atLeast` is then rounding error, which never
            // shrinks.
            if factor < 1 && exactly < 1e-18 { break }
            atLeast -= exactly
            stays *= (b + repeats + k) / (a + b + repeats + k)
            k += 1
        }
        return sum
    }

    /// The maximum number of terms that `ordersIfAlive` sums. For a real shop the series converges within a few
    /// hundred terms, so this limit only bounds the running time for a pathological model.
    private static let maxTerms = 20_000.0

    /// Returns the expected spend on `orders` further purchases, in major units. The customer's mean purchase is
    /// smoothed by counting the shop's mean as one more purchase.
    package func expectedSpend(_ history: PurchaseHistory, orders: Double) -> Double {
        orders * (history.spend + meanSpend) / Double(history.days + 1)
    }

    private func noOrderIfAlive(_ history: PurchaseHistory, _ recency: Int64) -> Double {
        let scale = alpha + age(history, recency)
        return power(scale / (scale + Double(horizon)), shape(history))
    }

    private func shape(_ history: PurchaseHistory) -> Double { r + Double(history.days - 1) }

    private func dropoutOdds(_ history: PurchaseHistory) -> Double { a / (b + Double(history.days - 1)) }

    /// Returns the number of days since the first order.
    private func age(_ history: PurchaseHistory, _ recency: Int64) -> Double {
        Double(history.span + min(recency, ChurnModel.maxRecency))
    }

    /// `base` must be above 0 and at most 1.
    private func power(_ base: Double, _ exponent: Double) -> Double {
        Exponential.exp2(exponent * Exponential.log2(base))
    }

    private func log(_ value: Double) -> Double { value == 1 ? 0 : Exponential.log2(value) * Exponential.ln2 }
}
