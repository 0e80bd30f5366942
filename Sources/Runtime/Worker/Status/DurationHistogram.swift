// A histogram of durations with fixed buckets.

package struct DurationHistogram: Sendable, Equatable {
    /// Bucket bounds for rfmd's own operations, in ms.
    package static let short: [Int64] = [5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000]
    /// Bucket bounds for event delays, in ms. An event may sit on a phone for a day before it is sent.
    package static let long: [Int64] = [
        100, 1_000, 10_000, 60_000, 600_000, 3_600_000, 21_600_000, 86_400_000, 604_800_000,
    ]

    /// The inclusive upper bound of each bucket. A duration above the last bound is only included in `count` and `sum`.
    package let bounds: [Int64]
    /// The number of durations in each bucket. The counts are not cumulative.
    package private(set) var counts: [UInt64]
    package private(set) var count: UInt64 = 0
    /// The sum of all durations, in ms.
    package private(set) var sum = 0.0

    package init(bounds: [Int64] = DurationHistogram.short) {
        self.bounds = bounds
        counts = bounds.map { _ in 0 }
    }

    package mutating func add(_ milliseconds: Int64) {
        if let index = bounds.firstIndex(where: { milliseconds <= $0 }) { counts[index] += 1 }
        (count, sum) = (count + 1, sum + Double(milliseconds))
    }

    package mutating func add(_ other: DurationHistogram) {
        precondition(bounds == other.bounds, "histograms with different buckets cannot be added")
        for index in counts.indices { counts[index] += other.counts[index] }
        (count, sum) = (count + other.count, sum + other.sum)
    }
}
