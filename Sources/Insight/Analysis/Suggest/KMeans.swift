// K-Means with four clusters on the standardised logarithms of recency, orders and spend. It uses no random numbers.
import Glibc

struct KMeans {
    static let clusterCount = 4
    private static let maxRounds = 100

    private let minorUnits: Double
    private var mean = SIMD3<Double>.zero
    private var deviation = SIMD3<Double>.one
    /// The centres, ordered by `merit` from best to worst. There are fewer than four if the customers are too similar.
    private(set) var centres: [SIMD3<Double>] = []

    /// Tries five initial clusterings and keeps the result with the lowest error. Four of them split the customers into
    /// quartiles: by recency, by orders, by spend, and by all three combined. The fifth, `farthestFirst`, finds small
    /// groups of outliers. `customers` must not be empty.
    init(_ customers: [RFM], minorUnits: Double) {
        self.minorUnits = minorUnits
        let logarithms = customers.map(point)
        for feature in mean.indices {
            let column = logarithms.map { $0[feature] }
            (mean[feature], deviation[feature]) = (column.mean, max(column.variance.squareRoot(), 1e-6))
        }
        let points = customers.map(point)
        let directions: [SIMD3<Double>] = [[-1, 1, 1], [1, 0, 0], [0, 1, 0], [0, 0, 1]]
        var results = directions.map { direction in
            let sorted = points.sorted { ($0 * direction).sum() < ($1 * direction).sum() }
            return KMeans.refine(sorted, clusters: sorted.indices.map { $0 * KMeans.clusterCount / sorted.count })
        }
        results.append(KMeans.refine(points, clusters: KMeans.farthestFirst(points)))
        let tightest = results.min { $0.error < $1.error }?.centres ?? []
        centres = tightest.sorted { KMeans.merit($0) > KMeans.merit($1) }
    }

    /// Scores a cluster, giving equal weight to the three standardised values. A long time since the last order lowers
    /// the score.
    private static func merit(_ centre: SIMD3<Double>) -> Double { centre.y + centre.z - centre.x }

    func cluster(of customer: RFM) -> Int { KMeans.nearest(to: point(customer), centres).index }

    private func point(_ customer: RFM) -> SIMD3<Double> {
        let values = SIMD3<Double>(customer)
        return (SIMD3(log1p(values.x), log1p(values.y), log1p(values.z / minorUnits)) - mean) / deviation
    }

    /// Picks initial centres and assigns each point to the nearest one. The first centre is the origin, which is the
    /// mean of the points. Each further centre is the point that is farthest from the centres picked so far.
    private static func farthestFirst(_ points: [SIMD3<Double>]) -> [Int] {
        var centres = [SIMD3<Double>.zero]
        for _ in 1..<clusterCount {
            let distances = points.map { nearest(to: $0, centres).distance }
            if let farthest = points.indices.max(by: { distances[$0] < distances[$1] }) {
                centres.append(points[farthest])
            }
        }
        return points.map { nearest(to: $0, centres).index }
    }

    /// Runs Lloyd's algorithm, starting from the assignment in `clusters`.
    private static func refine(_ points: [SIMD3<Double>], clusters: [Int]) -> (centres: [SIMD3<Double>], error: Double)
    {
        var (clusters, centres, error) = (clusters, [SIMD3<Double>](), 0.0)
        for _ in 0..<maxRounds {
            var totals = [(sum: SIMD3<Double>, count: Double)](repeating: (.zero, 0), count: clusterCount)
            for (point, cluster) in zip(points, clusters) {
                totals[cluster] = (totals[cluster].sum + point, totals[cluster].count + 1)
            }
            centres = totals.filter { $0.count > 0 }.map { $0.sum / $0.count }
            let next = points.map { nearest(to: $0, centres) }
            error = next.reduce(0) { $0 + $1.distance }
            if next.lazy.map(\.index).elementsEqual(clusters) { break }
            clusters = next.map(\.index)
        }
        return (centres, error)
    }

    /// Returns the index of the nearest centre and the squared distance to it. The first centre wins a tie.
    private static func nearest(to point: SIMD3<Double>, _ centres: [SIMD3<Double>]) -> (index: Int, distance: Double) {
        var best = (index: 0, distance: Double.infinity)
        for (index, centre) in centres.enumerated() {
            let distance = ((point - centre) * (point - centre)).sum()
            if distance < best.distance { best = (index, distance) }
        }
        return best
    }
}
