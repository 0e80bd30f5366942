// Selects customers by their order dates. Rules cannot do this, because a rule's window always ends today.
import Engine
import Model
import Rules

struct OrderFilter: Hashable, Sendable {
    /// The date range in which a customer must have at least `minOrders` orders. Fully refunded orders do not count.
    var ordered: DayRange?
    var minOrders = 1
    /// The date range in which the customer's first order must fall.
    var firstOrdered: DayRange?
    var split: SplitPart.Filter?

    var link: Link {
        var link: Link = []
        if let ordered { link.append(("ordered", ordered.text)) }
        if minOrders > 1 { link.append(("min_orders", "\(minOrders)")) }
        if let firstOrdered { link.append(("first_ordered", firstOrdered.text)) }
        if let split { link.append(("split", split.text)) }
        return link
    }

    /// Returns whether a customer matches, or nil if that depends on orders that are known only as totals.
    func matches(_ ordinal: Int, _ reader: CustomerReader) -> Bool? {
        let rolledUp = reader.rolledUpDays(of: ordinal)
        var (firstDay, count) = (rolledUp?.lowerBound ?? .max, 0)
        var (orderedNow, orderedBefore) = (false, false)
        func add(_ day: Int64) {
            firstDay = min(firstDay, day)
            if ordered?.contains(day) == true { count += 1 }
            if split?.periods.days.contains(day) == true { orderedNow = true }
            if split?.periods.earlier.contains(day) == true { orderedBefore = true }
        }
        func isUnknown(_ days: DayRange) -> Bool { !reader.hasOrderArchive && rolledUp?.overlaps(days) == true }
        reader.forEachOrder(of: ordinal) { day, _, isCounted in if isCounted { add(day) } }
        if firstOrdered?.contains(firstDay) == false { return false }
        if ordered == nil && split == nil { return true }
        reader.forEachArchivedOrder(of: ordinal) { day, _ in add(day) }
        if let split {
            let periods = split.periods
            for refund in periods.isBeforeRefunds ? reader.refunds(of: ordinal) : [] where refund.isWhole {
                firstDay = min(firstDay, refund.day)
                orderedNow = orderedNow || periods.days.contains(refund.day)
                orderedBefore = orderedBefore || periods.earlier.contains(refund.day)
            }
            if !orderedNow && isUnknown(periods.days) || !orderedBefore && isUnknown(periods.earlier) { return nil }
            let part = SplitPart(orderedNow: orderedNow, orderedBefore: orderedBefore, firstDay: firstDay, periods)
            if part != split.part { return false }
        }
        guard let ordered, count < minOrders else { return true }
        return isUnknown(ordered) ? nil : false
    }
}

extension OrderFilter {
    /// Parses the parameters `ordered`, `min_orders`, `first_ordered` and `split`. Returns nil if there is none.
    init?(_ parameters: [String: String]) throws(Problem) {
        func range(_ name: String) throws(Problem) -> DayRange? {
            guard let text = parameters[name], !text.isEmpty else { return nil }
            guard let days = DayRange(text: text) else {
                throw .invalidParameter(name, text, "expected \(DayRange.form)")
            }
            return days
        }
        self.init(ordered: try range("ordered"), firstOrdered: try range("first_ordered"))
        if let text = parameters["min_orders"], !text.isEmpty {
            guard let count = Int(text), count > 0 else {
                throw .invalidParameter("min_orders", text, "expected a positive integer")
            }
            if ordered == nil {
                throw Problem(
                    400, "missing parameter", "'min_orders' requires 'ordered', which takes \(DayRange.form)",
                    parameter: "min_orders")
            }
            minOrders = count
        }
        if let text = parameters["split"], !text.isEmpty { split = try SplitPart.Filter(text: text) }
        if ordered == nil && firstOrdered == nil && split == nil { return nil }
    }
}

extension CustomerReader {
    /// Returns the date range that the customer's rolled-up orders span, or nil if there are none. Rolled-up orders are
    /// old orders for which only totals are kept.
    func rolledUpDays(of ordinal: Int) -> DayRange? {
        guard let totals = rolledUp(of: ordinal) else { return nil }
        let (first, last) = (query.rules.zone.day(of: totals.first), query.rules.zone.day(of: totals.last))
        // The date can move backwards where clocks are set back across midnight.
        return min(first, last)...max(first, last)
    }
}
