// How long something took, of many times: counted by length, so that a few numbers tell of all of them.

package struct DurationHistogram: Sendable, Equatable {
    /// Bounds for what rfmd does, and for what may have lain in a telephone for a day; ms.
    package static let short: [Int64] = [5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000]
    package static let long: [Int64] = [
        100, 1_000, 10_000, 60_000, 600_000, 3_600_000, 21_600_000, 86_400_000, 604_800_000,
    ]

    /// Whatever took longer than the last is counted in `count` alone.
    package let bounds: [Int64]
    /// How many took at most so long as the bound of the same place, and longer than the one before.
    package private(set) var counts: [UInt64]
    package private(set) var count: UInt64 = 0
    /// ms.
    package private(set) var sum = 0.0

    package init(bounds: [Int64] = DurationHistogram.short) {
        self.bounds = bounds
        counts = bounds.map { _ in 0 }
    }

    package mutating func add(_ milliseconds: Int64) {
        if let place = bounds.firstIndex(where: { milliseconds <= $0 }) { counts[place] += 1 }
        (count, sum) = (count + 1, sum + Double(milliseconds))
    }

    package mutating func add(_ other: DurationHistogram) {
        precondition(bounds == other.bounds, "counts of other lengths cannot be added")
        for place in counts.indices { counts[place] += other.counts[place] }
        (count, sum) = (count + other.count, sum + other.sum)
    }
}
