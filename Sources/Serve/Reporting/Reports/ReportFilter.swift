// Limits a report to the customers who match a rule. Some past values are stored only as totals over all customers, so
// a filtered report omits them and lists those omissions.

package struct ReportFilter: Sendable {
    /// A part of a report that cannot be filtered.
    package enum Omission: String {
        /// The past values of the revenue at risk.
        case valueAtRisk = "value_at_risk"
        /// The values of days whose orders have been rolled up into totals.
        case oldOrders = "old_orders"
        case alerts
    }

    package let condition: String
    var caveats: Caveats
}

extension CustomerAggregates {
    /// Returns `condition` combined with the report's filter, if there is one.
    func narrowed(_ condition: String) -> String { RuleExpression.narrow(condition, to: filter?.condition) }

    /// Returns `link` with the report's filter added, if there is one.
    func narrowed(_ link: Link) -> Link { filter.map { link + [("where", $0.condition)] } ?? link }

    /// Writes the `filter` member, unless the aggregates cover all customers.
    package func writeFilter(omitting omissions: [ReportFilter.Omission], to json: JSONWriter) {
        guard let filter else { return }
        json.object("filter") {
            json.string("where", filter.condition)
            json.number("customers", Int64(customers))
            json.strings("omitted", omissions.map(\.rawValue))
            filter.caveats.write(to: json)
        }
    }
}
