// Estimates the four MBG/NBD parameters by penalised maximum likelihood. MBG/NBD is the repeat-purchase model behind
// the churn risk (Batislam, Denizel and Filiztekin, 2007).
import Glibc
import Rules

package struct PurchaseLikelihood {
    package typealias Parameters = (r: Double, alpha: Double, a: Double, b: Double)

    /// A customer's sufficient statistics, which the literature calls x, t and T. `span` and `age` are in days.
    private struct Pattern: Hashable {
        var repeats: Int64
        var span: Int64
        var age: Int64
    }

    /// The distinct patterns and their customer counts, in order of first occurrence.
    private var patterns: [(pattern: Pattern, customers: Double)] = []
    /// Element j is the number of customers with at least j repeat purchases.
    private var customersByMinRepeats: [Double]

    /// The prior values of r, alpha, a and b. The penalty shrinks the parameters towards these values, and the
    /// optimiser works on log(parameter / prior).
    private static let prior: SIMD4<Double> = [1, 30, 1, 1]

    package init(_ population: Population) {
        var indexes: [Pattern: Int] = [:]
        for customer in population.customers {
            let history = customer.history
            let recency = min(customer.recency(on: population.today), ChurnModel.maxRecency)
            let pattern = Pattern(repeats: history.days - 1, span: history.span, age: history.span + recency)
            let index = indexes[pattern] ?? patterns.count
            if index == patterns.count {
                indexes[pattern] = index
                patterns.append((pattern, 0))
            }
            patterns[index].customers += 1
        }
        customersByMinRepeats = Array(repeating: 0, count: Int(patterns.map(\.pattern.repeats).max() ?? 0) + 1)
        for (pattern, customers) in patterns { customersByMinRepeats[Int(pattern.repeats)] += customers }
        for repeats in customersByMinRepeats.indices.dropLast().reversed() {
            customersByMinRepeats[repeats] += customersByMinRepeats[repeats + 1]
        }
    }

    /// Returns the maximum likelihood estimates, with time measured in days. The penalty keeps them finite in a shop
    /// where, for example, nobody ever drops out.
    package func maximum(isPenalised: Bool = true) -> Parameters {
        let penalty = isPenalised ? 1.0 : 0
        let best = Newton.minimise(from: [0, 0, 0, 0], maxStep: 1) { point in
            loss(SIMD4(point), penalty: penalty).value
        } expansion: { point in
            // The Hessian only steers the search, so finite differences of the gradient are precise enough.
            let (here, delta) = (loss(SIMD4(point), penalty: penalty), 1e-6)
            let hessian = point.indices.map { index in
                var moved = SIMD4(point)
                moved[index] += delta
                let change = (loss(moved, penalty: penalty).gradient - here.gradient) / delta
                return point.indices.map { change[$0] }
            }
            return .init(value: here.value, gradient: point.indices.map { here.gradient[$0] }, hessian: hessian)
        }
        return PurchaseLikelihood.parameters(at: SIMD4(best))
    }

    private static func parameters(at point: SIMD4<Double>) -> Parameters {
        let value = { prior[$0] * exp(point[$0]) }
        return (value(0), value(1), value(2), value(3))
    }

    /// Returns the penalty minus the log likelihood, and its gradient.
    private func loss(_ point: SIMD4<Double>, penalty: Double) -> (value: Double, gradient: SIMD4<Double>) {
        let (r, alpha, a, b) = PurchaseLikelihood.parameters(at: point)
        var (likelihood, slope) = (0.0, SIMD4<Double>.zero)
        // The ratios of gamma functions are products with one factor for each purchase. Summing their logarithms stays
        // precise when the parameters are large.
        for (repeats, customers) in customersByMinRepeats.enumerated() {
            let j = Double(repeats)
            likelihood -= customers * log1p(a / (b + j))
            slope[2] -= customers / (a + b + j)
            slope[3] += customers / (b + j) - customers / (a + b + j)
            if repeats == 0 { continue }
            likelihood += customers * log(r + j - 1)
            slope[0] += customers / (r + j - 1)
        }
        let logAlpha = log(alpha)
        for (pattern, customers) in patterns {
            let x = Double(pattern.repeats)
            let (untilLast, untilNow) = (alpha + Double(pattern.span), alpha + Double(pattern.age))
            let (logNow, silence) = (log(untilNow), log(untilNow / untilLast))
            let dropout = Logistic(logOdds: log(a / (b + x)) + (r + x) * silence)
            likelihood += customers * (r * logAlpha - (r + x) * logNow + dropout.lossIfFalse)
            let exposure: Double = (1 - dropout.probability) / untilNow + dropout.probability / untilLast
            slope[0] += customers * (logAlpha - logNow + dropout.probability * silence)
            slope[1] += customers * (r / alpha - (r + x) * exposure)
            slope[2] += customers * dropout.probability / a
            slope[3] -= customers * dropout.probability / (b + x)
        }
        let (distance, gradient) = ((point * point).sum(), slope * SIMD4<Double>(r, alpha, a, b))
        return (penalty * distance / 2 - likelihood, penalty * point - gradient)
    }
}
