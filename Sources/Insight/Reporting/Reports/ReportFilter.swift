// Limits a report to the customers who match a rule. Some past values are stored only as totals over all customers, so
// a filtered report omits them and lists those omissions.
import Model
import Rules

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

    package var selectsOnBehaviour: Bool { filter.map { rules.selectsOnBehaviour($0.condition) } == true }

    /// Writes the `filter` member, unless the aggregates cover all customers.
    package func writeFilter(omitting omissions: [ReportFilter.Omission], to json: JSONWriter) {
        guard let filter else { return }
        json.object("filter") {
            json.string("where", filter.condition)
            json.number("customers", Int64(customers))
            json.bool("selects_on_behaviour", selectsOnBehaviour)
            json.strings("omitted", omissions.map(\.rawValue))
            filter.caveats.write(to: json)
        }
    }
}

extension Ruleset {
    /// Returns true if a rule selects on what customers did, directly or through a ladder, a warning or a tag. It then
    /// explains a change by itself: customers who have not ordered for a month have always spent less than before.
    func selectsOnBehaviour(_ condition: String) -> Bool {
        let features = Feature.allCases.filter { $0 != .today }.map(\.descriptor.name)
        // Any date but that of birth may be that of signing up, before which the customer could not order.
        let dates = schema.attributes.filter { attribute in
            attribute.type == .date && !["born", "birth", "dob"].contains { attribute.name.contains($0) }
        }
        var names = Set(features + ["top", "clicks", "ordered_since", "warned"] + dates.map { "customer.\($0.name)" })
        var quotedTags: [String] = []
        func readsBehaviour(_ rule: String) -> Bool {
            let used = RuleText(rule).names
            return !used.isDisjoint(with: names) || used.contains("tagged") && quotedTags.contains { rule.contains($0) }
        }
        for ladder in ladders.map(\.source) where ladder.rungs.compactMap(\.rule).contains(where: readsBehaviour) {
            names.insert(ladder.name)
        }
        for tag in tags.map(\.source) where readsBehaviour(tag.rule) {
            quotedTags += ["\"\(tag.name)\"", "'\(tag.name)'"]
        }
        return readsBehaviour(condition)
    }
}
