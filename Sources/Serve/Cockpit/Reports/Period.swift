// The reporting period of a view, and the earlier period that it is compared with.
import Model

struct Period: Hashable, Sendable {
    /// The length of the period, which is one of `CustomerAggregates.periods`.
    var days: Int64 = 30
    /// How many days earlier the comparison period lies.
    var comparisonOffset: Int64 = 30

    init(_ parameters: [String: String]) throws(Problem) {
        if let text = parameters["period"], !text.isEmpty {
            guard let length = CustomerAggregates.periods.first(where: { "\($0)d" == text }) else {
                throw .invalidParameter("period", text, "expected 7d, 30d or 90d")
            }
            days = Int64(length)
        }
        switch parameters["compare"] ?? "previous" {
        case "", "previous": comparisonOffset = days
        case "year": comparisonOffset = 365
        case let other: throw .invalidParameter("compare", other, "expected previous or year")
        }
    }

    /// The index of this period in `CustomerAggregates.periods`.
    var index: Int { CustomerAggregates.periods.firstIndex(of: Int(days)) ?? 0 }
}

/// Formats a day as an ISO 8601 date, such as 2026-02-04.
func dayText(_ day: Int64) -> String { String(CivilTime.text(day * CivilTime.millisecondsPerDay).prefix(10)) }
