// Trains the logistic regression that corrects the predictions of the MBG/NBD purchase model. It learns from whether
// customers ordered again after selected dates in the past.
import Glibc
import Rules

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
        var churned: Bool
    }

    var rows: [Row]

    /// The intercept and the four weights that leave MBG/NBD's prediction unchanged. The penalty shrinks the
    /// coefficients towards these values.
    private static let prior = [0.0, 1, 0, 0, 0]
    private static let penalty = 5.0

    /// Returns the intercept and the weights with the lowest penalised log loss. Two of the inputs grow while a
    /// customer is inactive. Their weights are never negative, so the risk cannot fall unless the customer orders.
    func fit() -> (intercept: Double, weights: SIMD4<Double>) {
        var free = Array(LogisticLayer.prior.indices)
        while true {
            let all = fit(free)
            let lower = all[1] <= all[2] ? 1 : 2
            if all[lower] >= 0 { return (all[0], SIMD4(all[1...])) }
            free.removeAll { $0 == lower }
        }
    }

    /// Fits the coefficients at the given indexes, and fixes the others at 0.
    private func fit(_ free: [Int]) -> [Double] {
        func all(_ point: [Double]) -> [Double] {
            LogisticLayer.prior.indices.map { free.firstIndex(of: $0).map { point[$0] } ?? 0 }
        }
        // Newton's method needs the derivatives at every point that it accepts, so one pass over the rows computes them
        // together with the value.
        var last: (point: [Double], expansion: Newton.Expansion)?
        func expansion(_ point: [Double]) -> Newton.Expansion {
            if let last, last.point == point { return last.expansion }
            let full = loss(all(point))
            let expansion = Newton.Expansion(
                value: full.value, gradient: free.map { full.gradient[$0] },
                hessian: free.map { row in free.map { full.hessian[row][$0] } })
            last = (point, expansion)
            return expansion
        }
        let start = free.map { LogisticLayer.prior[$0] }
        return all(Newton.minimise(from: start, maxStep: 10, value: { expansion($0).value }, expansion: expansion))
    }

    private func loss(_ coefficients: [Double]) -> Newton.Expansion {
        let (intercept, weights) = (coefficients[0], SIMD4(coefficients[1...]))
        var (value, gradient) = (0.0, SIMD8<Double>.zero)
        var hessian = coefficients.map { _ in SIMD8<Double>.zero }
        for row in rows {
            let logOdds = intercept + (weights * row.inputs).sum()
            let risk = Logistic(logOdds: logOdds)
            let terms = SIMD8(1, row.inputs[0], row.inputs[1], row.inputs[2], row.inputs[3], 0, 0, 0)
            value += risk.lossIfFalse - (row.churned ? logOdds : 0)
            gradient += (risk.probability - (row.churned ? 1 : 0)) * terms
            let curvature = risk.probability * (1 - risk.probability) * terms
            for index in hessian.indices { hessian[index] += terms[index] * curvature }
        }
        let indices = coefficients.indices
        for index in indices {
            let distance = coefficients[index] - LogisticLayer.prior[index]
            value += LogisticLayer.penalty * distance * distance
            gradient[index] += 2 * LogisticLayer.penalty * distance
            hessian[index][index] += 2 * LogisticLayer.penalty
        }
        return .init(
            value: value, gradient: indices.map { gradient[$0] },
            hessian: hessian.map { row in indices.map { row[$0] } })
    }
}
