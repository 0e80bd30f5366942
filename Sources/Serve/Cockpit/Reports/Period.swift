// Over how many days a view looks back, and with which earlier time it compares.
import Model

struct Period: Hashable, Sendable {
    /// One of `CustomerAggregates.periods`.
    var days: Int64 = 30
    /// By how many days the time lies earlier with which it is compared.
    var back: Int64 = 30

    init(_ parameters: [String: String]) throws(Problem) {
        if let text = parameters["period"], !text.isEmpty {
            guard let length = CustomerAggregates.periods.first(where: { "\($0)d" == text }) else {
                throw .unknown("period", text, "write 7d, 30d or 90d")
            }
            days = Int64(length)
        }
        switch parameters["compare"] ?? "previous" {
        case "", "previous": back = days
        case "year": back = 365
        case let other: throw .unknown("compare", other, "write previous or year")
        }
    }

    /// Its place among them.
    var place: Int { CustomerAggregates.periods.firstIndex(of: Int(days)) ?? 0 }
}

/// A day as people write it in programs: 2026-02-04.
func dayText(_ day: Int64) -> String { String(CivilTime.text(day * CivilTime.millisecondsPerDay).prefix(10)) }
