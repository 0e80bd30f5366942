// Newton's method with step halving, for smooth functions of a few variables.

enum Newton {
    /// A function's value and its first two derivatives at one point.
    struct Expansion {
        var value: Double
        var gradient: [Double]
        var hessian: [[Double]]
    }

    /// The iteration limit, which bounds the running time if the likelihood keeps rising indefinitely. Real shops need
    /// fewer than 30.
    private static let maxSteps = 100

    /// Returns a local minimum of a function, searching from `start`. No variable changes by more than `maxStep` at a
    /// time. `value` must agree with `expansion`, and may be infinite at points that are not allowed.
    static func minimise(
        from start: [Double], maxStep: Double, value: ([Double]) -> Double, expansion: ([Double]) -> Expansion
    ) -> [Double] {
        var point = start
        for _ in 0..<maxSteps {
            let here = expansion(point)
            guard let direction = direction(here) else { break }
            let length = direction.reduce(0) { max($0, $1.magnitude) }
            var scale = min(1, maxStep / length)
            while true {
                if scale * length < 1e-7 { return point }
                let next = zip(point, direction).map { $0 - scale * $1 }
                if value(next) < here.value {
                    point = next
                    break
                }
                scale /= 2
            }
        }
        return point
    }

    /// Returns the Newton step, which points uphill. Where the function is not convex, the Hessian's diagonal is
    /// increased until the matrix is positive definite. Returns nil if the derivatives are not finite.
    private static func direction(_ here: Expansion) -> [Double]? {
        for damping in [0] + sequence(first: 1e-3, next: { $0 < 1e15 ? $0 * 4 : nil }) {
            var matrix = here.hessian
            for index in matrix.indices { matrix[index][index] += damping }
            if let step = solve(matrix, here.gradient), step.allSatisfy(\.isFinite) { return step }
        }
        return nil
    }

    /// Solves a symmetric system by Gaussian elimination. Returns nil unless the matrix is positive definite.
    private static func solve(_ matrix: [[Double]], _ vector: [Double]) -> [Double]? {
        var (matrix, solution) = (matrix, vector)
        for pivot in matrix.indices {
            guard matrix[pivot][pivot] > 0 else { return nil }
            for row in matrix.indices where row != pivot {
                let factor = matrix[row][pivot] / matrix[pivot][pivot]
                matrix[row] = zip(matrix[row], matrix[pivot]).map { $0 - factor * $1 }
                solution[row] -= factor * solution[pivot]
            }
        }
        return matrix.indices.map { solution[$0] / matrix[$0][$0] }
    }
}
