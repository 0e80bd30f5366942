// Trains the logistic regression that corrects the predictions of the MBG/NBD purchase model. It learns from whether
// customers ordered again after selected dates in the past.
import Glibc

/// A probability computed from its log odds. The computation never overflows.
struct Logistic {
    let probability: Double
    /// The log loss if the event does not happen: -ln(1 - probability).
    let lossIfFalse: Double

    @inline(__always)
    init(logOdds: Double) {
        let odds = exp(-logOdds.magnitude)
        probability = (logOdds < 0 ? odds : 1) / (1 + odds)
        lossIfFalse = max(logOdds, 0) + log1p(odds)
    }
}

struct LogisticLayer {
    /// One training example: a customer's inputs on a past day, and whether the customer then placed no order during
    /// the period that the model predicts.
    struct Row {
        var inputs: SIMD4<Double>
        var anniversaries: SIMD3<Double>
        var churned: Bool
        /// The half of the customers that the row belongs to, 0 or 1.
        var half: Int
    }

    var rows: [Row]

    /// The intercept and the weights that leave MBG/NBD's prediction unchanged. The penalty shrinks the
    /// coefficients towards these values.
    private static let prior = [0.0, 1, 0, 0, 0, 0, 0, 0]
    private static let penalty = 5.0
    /// The indexes of the coefficients that a model without anniversaries has.
    private static let basicIndexes = 0..<5
    /// The share of the log loss that the anniversaries must save.
    private static let minGain = 0.005

    /// Returns the intercept, the four weights and the three anniversary weights. The latter are zero unless they pass
    /// a backtest: learned from either half of the customers, they must predict the other half better.
    func fit(triesAnniversaries: Bool) -> [Double] {
        let basic = constrainedFit(LogisticLayer.basicIndexes, from: LogisticLayer.prior)
        func gains(on half: Int) -> Bool {
            let learned = LogisticLayer(rows: rows.filter { $0.half != half }).constrainedFit(
                basic.indices, from: basic)
            let heldOut = LogisticLayer(rows: rows.filter { $0.half == half })
            return heldOut.loss(learned, free: []).value < (1 - LogisticLayer.minGain)
                * heldOut.loss(basic, free: []).value
        }
        return triesAnniversaries && gains(on: 0) && gains(on: 1) ? constrainedFit(basic.indices, from: basic) : basic
    }

    /// Returns the intercept and the weights with the lowest penalised log loss. Two of the inputs grow while a
    /// customer is inactive. Their weights are never negative, so silence itself cannot lower the risk.
    private func constrainedFit(_ indexes: Range<Int>, from start: [Double]) -> [Double] {
        var free = Array(indexes)
        while true {
            let all = fit(free, from: start)
            let lower = all[1] <= all[2] ? 1 : 2
            if all[lower] >= 0 { return all }
            free.removeAll { $0 == lower }
        }
    }

    /// Fits the coefficients at the given indexes, and fixes the others at 0.
    private func fit(_ free: [Int], from start: [Double]) -> [Double] {
        func all(_ point: [Double]) -> [Double] {
            LogisticLayer.prior.indices.map { free.firstIndex(of: $0).map { point[$0] } ?? 0 }
        }
        // Newton's method needs the derivatives at every point that it accepts, so one pass over the rows computes them
        // together with the value.
        var last: (point: [Double], expansion: Newton.Expansion)?
        func expansion(_ point: [Double]) -> Newton.Expansion {
            if let last, last.point == point { return last.expansion }
            let expansion = loss(all(point), free: free)
            last = (point, expansion)
            return expansion
        }
        let start = free.map { start[$0] }
        return all(Newton.minimise(from: start, maxStep: 10, value: { expansion($0).value }, expansion: expansion))
    }

    /// Returns the penalised log loss, and its derivatives by the coefficients at the indexes `free`.
    private func loss(_ coefficients: [Double], free: [Int]) -> Newton.Expansion {
        let (intercept, weights) = (coefficients[0], SIMD4(coefficients[1..<5]))
        let yearly = SIMD3(coefficients[5...])
        var (value, gradient) = (0.0, SIMD8<Double>.zero)
        var hessian = coefficients.map { _ in SIMD8<Double>.zero }
        for row in rows {
            let due = row.anniversaries
            let anniversaries = yearly.x * due.x + yearly.y * due.y + yearly.z * due.z
            let logOdds = intercept + (weights * row.inputs).sum() + anniversaries
            let risk = Logistic(logOdds: logOdds)
            let terms = SIMD8(1, row.inputs[0], row.inputs[1], row.inputs[2], row.inputs[3], due.x, due.y, due.z)
            value += risk.lossIfFalse - (row.churned ? logOdds : 0)
            gradient += (risk.probability - (row.churned ? 1 : 0)) * terms
            let curvature = risk.probability * (1 - risk.probability) * terms
            for index in free { hessian[index] += terms[index] * curvature }
        }
        for index in coefficients.indices {
            let distance = coefficients[index] - LogisticLayer.prior[index]
            value += LogisticLayer.penalty * distance * distance
            gradient[index] += 2 * LogisticLayer.penalty * distance
            hessian[index][index] += 2 * LogisticLayer.penalty
        }
        return .init(
            value: value, gradient: free.map { gradient[$0] },
            hessian: free.map { row in free.map { hessian[row][$0] } })
    }
}
