// A view's reporting period, and the earlier periods that it is compared with. A period consists of whole days.

package struct Period: Sendable {
    package enum Kind: Sendable {
        /// A fixed number of days.
        case days
        case calendar(CalendarUnit)
        /// Any two dates.
        case range
    }

    package enum Comparison: String, CaseIterable {
        case previous, year

        package init(parameter text: String?) throws(Problem) {
            guard let comparison = Comparison(rawValue: text.flatMap { $0.isEmpty ? nil : $0 } ?? "previous") else {
                throw .invalidParameter("compare", text ?? "", "expected previous or year")
            }
            self = comparison
        }
    }

    /// The allowed lengths of a `days` period.
    static let lengths: [Int64] = [7, 30, 90]
    private static let seriesLength: Int64 = 12

    package let kind: Kind
    package let days: DayRange
    /// Whether the period ends with the last whole day.
    let isCurrent: Bool

    init(length: Int64, lastWholeDay: Int64) {
        (kind, days, isCurrent) = (.days, DayRange(length: length, until: lastWholeDay), true)
    }

    /// Creates a calendar period, by default the current one. It must not start after `lastWholeDay`.
    init(_ unit: CalendarUnit, number: Int64? = nil, lastWholeDay: Int64) {
        let whole = unit.days(of: number ?? unit.number(of: lastWholeDay))
        kind = .calendar(unit)
        days = whole.lowerBound...min(whole.upperBound, lastWholeDay)
        isCurrent = days.upperBound == lastWholeDay
    }

    /// Parses the `month` parameter. The default is the last full month, or the shop's first month if no month has
    /// ended yet.
    package init(month text: String?, firstDay: Int64, lastWholeDay: Int64) throws(Problem) {
        let unit = CalendarUnit.month
        let (first, last) = (unit.number(of: min(firstDay, lastWholeDay)), unit.number(of: lastWholeDay))
        var number = max(first, unit.number(of: lastWholeDay + 1) - 1)
        if let text, !text.isEmpty {
            guard let parsed = CalendarUnit.parse(text), parsed.unit == unit else {
                throw .invalidParameter("month", text, "expected a month such as \(unit.name(of: number))")
            }
            guard (first...last).contains(parsed.number) else {
                throw .invalidParameter(
                    "month", text, "the data runs from \(unit.name(of: first)) to \(unit.name(of: last))")
            }
            number = parsed.number
        }
        self.init(unit, number: number, lastWholeDay: lastWholeDay)
    }

    /// A range that is exactly a month, quarter or year becomes that period, so that it has only one comparison.
    private init(range: DayRange, known: DayRange) {
        func unit(of days: DayRange) -> CalendarUnit? {
            CalendarUnit.allCases.first { $0.days(of: $0.number(of: days.lowerBound)) == days }
        }
        let first = unit(of: range) == nil ? max(range.lowerBound, known.lowerBound) : range.lowerBound
        let cut: DayRange = first...min(range.upperBound, known.upperBound)
        kind = (unit(of: range) ?? unit(of: cut)).map(Kind.calendar) ?? .range
        days = cut
        isCurrent = cut.upperBound == known.upperBound
    }

    /// Parses the `period` parameter. `firstDay` is the first day with data.
    package init(parameter: String?, firstDay: Int64, lastWholeDay: Int64) throws(Problem) {
        let text = parameter.flatMap { $0.isEmpty ? nil : $0 } ?? "30d"
        if let length = Period.lengths.first(where: { "\($0)d" == text }) {
            self.init(length: length, lastWholeDay: lastWholeDay)
        } else if let unit = CalendarUnit(rawValue: text) {
            self.init(unit, lastWholeDay: lastWholeDay)
        } else if let (unit, number) = CalendarUnit.parse(text) {
            let (first, last) = (unit.number(of: min(firstDay, lastWholeDay)), unit.number(of: lastWholeDay))
            guard (first...last).contains(number) else {
                throw .invalidParameter(
                    "period", text, "the data runs from \(unit.name(of: first)) to \(unit.name(of: last))")
            }
            self.init(unit, number: number, lastWholeDay: lastWholeDay)
        } else if let range = DayRange(text: text) {
            let known: DayRange = min(firstDay, lastWholeDay)...lastWholeDay
            guard range.overlaps(known) else {
                throw .invalidParameter("period", text, "the data covers \(known.text)")
            }
            self.init(range: range, known: known)
        } else {
            throw .invalidParameter(
                "period", text,
                "expected 7d, 30d, 90d, month, quarter, year, a name such as 2026-01, 2026-Q1 or 2026, or "
                    + DayRange.form
            )
        }
    }

    /// Returns the current period for each length and calendar unit.
    static func allCurrent(lastWholeDay: Int64) -> [Period] {
        lengths.map { Period(length: $0, lastWholeDay: lastWholeDay) }
            + CalendarUnit.allCases.map { Period($0, lastWholeDay: lastWholeDay) }
    }

    package var isRange: Bool { if case .range = kind { true } else { false } }

    /// False for a calendar period that has not ended yet.
    package var isComplete: Bool {
        guard case .calendar(let unit) = kind else { return true }
        return days == unit.days(of: unit.number(of: days.lowerBound))
    }

    /// Returns the days of the calendar period that is `count` periods earlier. If this period is unfinished, the
    /// result is truncated to at most the same number of days.
    private func earlier(_ count: Int64, _ unit: CalendarUnit) -> DayRange {
        let whole = unit.days(of: unit.number(of: days.lowerBound) - count)
        return isComplete ? whole : whole.lowerBound...min(whole.upperBound, whole.lowerBound + days.length - 1)
    }

    package func days(comparedBy comparison: Comparison) -> DayRange {
        switch kind {
        case .days: days.earlier(by: comparison == .year ? 365 : days.length)
        case .calendar(let unit): earlier(comparison == .year ? 12 / unit.months : 1, unit)
        // A longer range would overlap the same dates of the year before.
        case .range: comparison == .year && days.length <= 365 ? days.yearEarlier : days.earlier(by: days.length)
        }
    }

    /// The days behind each value of a KPI's series, oldest first. The last element is this period.
    package var series: [DayRange] {
        let length: Int64 = isRange ? 1 : Period.seriesLength
        return (0..<length).reversed().map { count in
            switch kind {
            case .days, .range: days.earlier(by: 7 * count)
            case .calendar(let unit): earlier(count, unit)
            }
        }
    }

    /// Writes the `period_days` and `period` members. `firstDay` is the first day with data.
    func write(firstDay: Int64, to json: JSONWriter) {
        json.number("period_days", days.length)
        json.object("period") {
            var (earlier, later): (String?, String?)
            switch kind {
            case .days:
                json.string("name", "\(days.length)d")
                json.string("kind", "days")
            case .range:
                json.string("name", days.text)
                json.string("kind", "range")
            case .calendar(let unit):
                let number = unit.number(of: days.lowerBound)
                json.string("name", unit.name(of: number))
                json.string("kind", unit.rawValue)
                if days.lowerBound > firstDay { earlier = unit.name(of: number - 1) }
                if !isCurrent { later = unit.name(of: number + 1) }
            }
            days.write(to: json)
            json.bool("complete", isComplete)
            json.bool("current", isCurrent)
            json.string("earlier", earlier)
            json.string("later", later)
        }
    }
}
