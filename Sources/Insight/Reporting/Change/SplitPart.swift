// Divides the customers of two periods by when they ordered. The split of a change and the list behind each of its rows
// both use this. The parts say nothing about tiers, because a loyal customer may well skip a period.

package enum SplitPart: String, CaseIterable, Sendable {
    /// Their first order was in the later period.
    case new
    /// They had ordered before, though not in the earlier period.
    case onlyNow = "only_now"
    case both
    case onlyBefore = "only_before"

    /// Returns nil for a customer who ordered in neither period. `firstDay` is the day of their first order.
    init?(orderedNow: Bool, orderedBefore: Bool, firstDay: Int64, _ periods: PeriodPair) {
        switch (orderedBefore, orderedNow) {
        case (false, false): return nil
        case (true, true): self = .both
        case (true, false): self = .onlyBefore
        case (false, true): self = periods.days.contains(firstDay) ? .new : .onlyNow
        }
    }

    /// The request parameter `split`, which selects the customers of one part.
    struct Filter: Hashable, Sendable {
        let part: SplitPart
        let periods: PeriodPair

        var text: String {
            "\(part.rawValue),\(periods.earlier.text),\(periods.days.text)\(periods.isBeforeRefunds ? ",sales" : "")"
        }
    }
}

extension SplitPart.Filter {
    init(text: String) throws(Problem) {
        let words = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        guard words.count == 3 || words.dropFirst(3) == ["sales"], let part = SplitPart(rawValue: words[0]),
            let earlier = DayRange(text: words[1]),
            let days = DayRange(text: words[2]), earlier.upperBound < days.lowerBound
        else {
            let parts = SplitPart.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidParameter(
                "split", text,
                "expected one of \(parts), an earlier range of days and a later one, such as "
                    + "both,2026-01-01..2026-01-31,2026-02-01..2026-02-28")
        }
        var periods = PeriodPair(days, earlier: earlier)
        periods.isBeforeRefunds = words.count > 3
        self.init(part: part, periods: periods)
    }
}
