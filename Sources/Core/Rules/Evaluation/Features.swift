// The inputs of a rule: one customer's features (values such as recency and spend) at one point in time, and the
// constants that all rules share. A window is a period that a rule looks back over, as in `orders(90d)`.
import Model

/// The values that rules can read, for one customer at one point in time. The engine fills them in.
package struct Features {
    /// The time of the evaluation, in ms since 1970.
    package var time: Int64
    /// The calendar day of `time` in the configured time zone.
    package var day: Int64
    /// The next time at which the day changes.
    package var dayEndsAt: Int64
    /// True if the date moves backwards at `dayEndsAt`, because the clocks are set back across midnight.
    package var dateMovesBackwards: Bool

    package var ordersTotal: Int64 = 0
    package var spendTotal: Int64 = 0
    /// The times of the first and last orders in ms, and the day of the last order. They are valid only if
    /// `ordersTotal` > 0.
    package var firstOrder: Int64 = 0
    package var lastOrder: Int64 = 0
    package var lastOrderDay: Int64 = 0
    /// The time of the customer's latest click or order, in ms.
    package var lastEvent: Int64 = 0

    /// The decayed click counts at `activityAt`, one for each half-life. They are negative if the customer never
    /// clicked.
    package var activity0: Double = -1
    package var activity1: Double = -1
    package var activityAt: Int64 = 0

    /// Bit n is set if warning n has been raised and not yet resolved. It is set only if something reads it.
    package var openWarnings: UInt32 = 0
    /// `usual_gap` in days. It is set only if the rule or the query reads it.
    package var usualGap: Int16 = 0

    /// The totals of each window, by window index.
    package var windows: UnsafeMutablePointer<WindowValues>
    /// The customer's rung (segment) on each ladder (segmentation) evaluated so far. Each element is the index of the
    /// rung's name in `Ruleset.texts`.
    package var rungStringIDs: UnsafeMutablePointer<Int32>
    /// The scorer, loaded with this customer. It is nil if the ruleset has no scorer, in which case all scores are
    /// absent.
    package var scorer: UnsafeMutablePointer<Scorer>?
    /// The customer's portrait (their attributes, tags and order details). It is set only if the rule or the query
    /// reads it.
    package var portrait: Unmanaged<Portrait>?

    package init(
        time: Int64, day: Int64, dayEndsAt: Int64, dateMovesBackwards: Bool,
        windows: UnsafeMutablePointer<WindowValues>,
        rungStringIDs: UnsafeMutablePointer<Int32>
    ) {
        self.time = time
        self.day = day
        self.dayEndsAt = dayEndsAt
        self.dateMovesBackwards = dateMovesBackwards
        self.windows = windows
        self.rungStringIDs = rungStringIDs
    }

    @inline(__always) package var recency: Int64 { max(0, day - lastOrderDay) }

    /// Returns one of the customer's predictions or scores, expressed in `score.unit`, or nil if it is absent.
    @inline(never)
    package func score(_ score: Score) -> Int64? { scorer?.pointee.value(score, recency: recency, windows) }
}

package struct WindowValues {
    package var orders: Int64 = 0
    package var spend: Int64 = 0
    /// The day of the oldest order in the window, or Int64.max if the window is empty.
    package var oldestDay: Int64 = .max
    /// The most recent day that is outside the window.
    package var lastDayBeforeWindow: Int64
    /// Caches the time, in ms, at which the oldest order leaves the window. It is `.min` until NextChange.swift has
    /// computed the time.
    var oldestExpiresAt: Int64 = .min

    package init(lastDayBeforeWindow: Int64) { self.lastDayBeforeWindow = lastDayBeforeWindow }
}

/// Owns the constants that all rules of one rules version share. Evaluation reads them through `constants`.
package final class SharedConstants: Sendable {
    package let zone: ZoneTable
    /// The length of each window in days, by window index.
    package let windows: [Int]
    package let constants: RuleConstants

    /// `halfLives` holds the two half-lives in ms.
    package init(zone: ZoneTable, windows: [Int], halfLives: [Int64]) {
        self.zone = zone
        self.windows = windows
        constants = RuleConstants(zone: zone.calendar, windows: windows, halfLives: halfLives)
    }

    deinit { constants.deallocate() }
}

/// The shared constants as raw memory, which avoids reference counting. They are valid for the lifetime of their
/// `SharedConstants`.
package struct RuleConstants: BitwiseCopyable, @unchecked Sendable {
    private struct Values: BitwiseCopyable {
        var zone: ZoneCalendar
        var windows: UnsafeMutableBufferPointer<Int>
        var halfLife0: Double
        var halfLife1: Double
    }

    private let values: UnsafeMutablePointer<Values>

    fileprivate init(zone: ZoneCalendar, windows: [Int], halfLives: [Int64]) {
        let days = UnsafeMutableBufferPointer<Int>.allocate(capacity: windows.count)
        _ = days.initialize(from: windows)
        values = .allocate(capacity: 1)
        values.initialize(
            to: Values(zone: zone, windows: days, halfLife0: Double(halfLives[0]), halfLife1: Double(halfLives[1])))
    }

    fileprivate func deallocate() {
        values.pointee.windows.deallocate()
        values.deallocate()
    }

    @inline(__always) package var zone: ZoneCalendar { values.pointee.zone }
    /// The length of each window in days, by window index.
    @inline(__always) package var windows: UnsafeMutableBufferPointer<Int> { values.pointee.windows }
    /// The two half-lives in ms.
    @inline(__always) package var halfLife0: Double { values.pointee.halfLife0 }
    @inline(__always) package var halfLife1: Double { values.pointee.halfLife1 }
}
