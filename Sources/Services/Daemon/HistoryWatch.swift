// Notices when the orders from which a fit has learned have changed. A corrected query, a new source and an import all
// bring orders long after their date, so it only counts those (docs/development/decisions/0104).
import Analysis
import Codec
import Rules

struct HistoryWatch {
    /// What the daemon's own shards report.
    struct Sample {
        /// The number of late orders since the process has started.
        var lateOrders: UInt64
        /// That number at the beginning of this daemon's attempt at a fit, if one has just ended. The fit may have
        /// missed the orders that followed.
        var lateOrdersAtFit: UInt64?
        var customers: Int
        /// The share of the group's shards that this daemon serves.
        var share: Double
        /// In monotonic ms.
        var time: Int64
    }

    /// True if late orders have stopped coming, so that a history is complete.
    private(set) var isQuiet = true
    private var newestFitTime: Int64?
    /// The number of late orders that the newest fit has learned from, or that have been reported as a change.
    private var known: UInt64 = 0
    /// True while the newest fit knows far more customers than the shards, as `rfmd import --fit` publishes it first.
    private var isFitAhead = false
    /// The number of late orders when they last came quickly, and that time.
    private var burst: (lateOrders: UInt64, time: Int64) = (0, .min)

    private static let quietMilliseconds: Int64 = 5_000
    private static let minLateOrders = UInt64(Statistic.minCustomers)

    /// Returns true each time that the shards have applied as many late orders as half of their customers.
    /// `newest` is the newest fit, unless that is outdated already.
    mutating func hasChanged(_ sample: Sample, newest: FitRecord?) -> Bool {
        let latest = sample.lateOrders
        if latest - burst.lateOrders >= Self.minLateOrders { burst = (latest, sample.time) }
        isQuiet = sample.time - Self.quietMilliseconds >= burst.time
        if newest?.publishedAt != newestFitTime {
            (newestFitTime, known) = (newest?.publishedAt, sample.lateOrdersAtFit ?? latest)
            isFitAhead = Double(2 * sample.customers) < Double(newest?.fit.customers ?? 0) * sample.share
        }
        if latest - known < max(Self.minLateOrders, UInt64(sample.customers / 2)) { return false }
        if isFitAhead && !isQuiet { return false }
        known = latest
        return !exchange(&isFitAhead, with: false)
    }
}
