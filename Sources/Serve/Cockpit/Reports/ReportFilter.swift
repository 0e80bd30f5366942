// Limits a report to the customers who match a rule. The history holds only totals over all customers, so a filtered
// report leaves out what would come from it, and says so.

struct ReportFilter: Sendable {
    /// A part of a report that cannot be filtered.
    enum Omission: String {
        case rungCounts = "rung_counts"
        case moves
        /// The past values of the revenue at risk.
        case valueAtRisk = "value_at_risk"
        /// The values of days whose orders have been rolled up into totals.
        case oldOrders = "old_orders"
        case alerts
    }

    let condition: String
    var caveats: Caveats
}

extension CustomerAggregates {
    /// Returns a rule that selects those of the counted customers who meet `condition`.
    func narrowed(_ condition: String) -> String { RuleExpression.narrow(condition, to: filter?.condition) }

    /// Returns the parameters that select those of the counted customers whom `link` selects.
    func narrowed(_ link: Link) -> Link { filter.map { link + [("where", $0.condition)] } ?? link }

    /// Writes the member `filter`, unless the aggregates cover all customers.
    func writeFilter(omitting omissions: [ReportFilter.Omission], to json: JSONWriter) {
        guard let filter else { return }
        json.object("filter") {
            json.string("where", filter.condition)
            json.number("customers", Int64(customers))
            json.array("omitted") { for omission in omissions { json.string(nil, omission.rawValue) } }
            filter.caveats.write(to: json)
        }
    }
}
