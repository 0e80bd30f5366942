// Calendar months, quarters and years, and the text form of days and ranges of days.
import Model

/// Consecutive days, counted from 1970-01-01 in the shop's time zone.
package typealias DayRange = ClosedRange<Int64>

/// A kind of calendar period. Periods of each kind are numbered consecutively from the start of year 0.
package enum CalendarUnit: String, CaseIterable, Sendable {
    case month, quarter, year

    var months: Int64 {
        switch self {
        case .month: 1
        case .quarter: 3
        case .year: 12
        }
    }

    /// Returns the number of the period that contains a day.
    package func number(of day: Int64) -> Int64 {
        let date = CivilTime.date(ofDay: day)
        return (date.year * 12 + date.month - 1) / months
    }

    package func days(of number: Int64) -> DayRange {
        func firstDay(_ month: Int64) -> Int64 { CivilTime.day(year: month / 12, month: month % 12 + 1, day: 1) }
        return firstDay(number * months)...firstDay((number + 1) * months) - 1
    }

    /// Returns a name such as 2011-11, 2011-Q4 or 2011.
    package func name(of number: Int64) -> String {
        let date = dayText(days(of: number).lowerBound)
        switch self {
        case .month: return String(date.prefix(7))
        case .quarter: return "\(date.prefix(4))-Q\(number % 4 + 1)"
        case .year: return String(date.prefix(4))
        }
    }

    /// Returns the period that has this name, or nil if there is none.
    static func parse(_ name: String) -> (unit: CalendarUnit, number: Int64)? {
        guard let newYear = parseDay("\(name.prefix(4))-01-01") else { return nil }
        for unit in allCases {
            let first = unit.number(of: newYear)
            if let number = (first..<first + 12 / unit.months).first(where: { unit.name(of: $0) == name }) {
                return (unit, number)
            }
        }
        return nil
    }
}

/// Formats a day as an ISO 8601 date, such as 2026-02-04.
package func dayText(_ day: Int64) -> String { String(CivilTime.text(day * CivilTime.millisecondsPerDay).prefix(10)) }

private func parseDay(_ text: String) -> Int64? {
    CivilTime.parse(text + "T00:00:00Z").map { $0 / CivilTime.millisecondsPerDay }
}

extension DayRange {
    /// Describes the text form in error messages.
    static let form = "a first and a last day, such as 2026-01-01..2026-01-31"

    init(length: Int64, until day: Int64) { self = day - length + 1...day }

    /// Parses a range in the format that the `text` property produces.
    init?(text: String) {
        guard text.dropFirst(10).hasPrefix(".."), let first = parseDay(String(text.prefix(10))),
            let last = parseDay(String(text.dropFirst(12))), first <= last
        else { return nil }
        self = first...last
    }

    /// The range as a request parameter, such as 2026-01-01..2026-01-31.
    var text: String { "\(dayText(lowerBound))..\(dayText(upperBound))" }

    package var length: Int64 { upperBound - lowerBound + 1 }

    func earlier(by days: Int64) -> DayRange { lowerBound - days...upperBound - days }

    /// The same dates a year earlier. 29 February becomes the 28th.
    var yearEarlier: DayRange {
        func shifted(_ day: Int64) -> Int64 {
            let month = CalendarUnit.month.days(of: CalendarUnit.month.number(of: day) - 12)
            return Swift.min(month.upperBound, month.lowerBound + CivilTime.date(ofDay: day).day - 1)
        }
        return shifted(lowerBound)...shifted(upperBound)
    }

    /// Writes the `from` and `to` members.
    func write(to json: JSONWriter) {
        json.string("from", dayText(lowerBound))
        json.string("to", dayText(upperBound))
    }
}
