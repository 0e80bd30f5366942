// Tells API clients which fit (churn model and statistics) produced the scores. Responses call the daemon's fit "in
// force" and a fit that the query server made for display only "private".
import Analysis
import Engine
import Model
import Rules
import Worker

extension DisplayFit {
    package var model: ChurnModel? { fit?.model }

    /// Returns the rules to use for scoring a shard's customers. These are the shard's own rules, unless the fit is
    /// display-only.
    func rules(for shard: ShardView) -> Ruleset { isDisplayOnly && fit != nil ? rules : shard.engine.rules }

    /// A sentence that says where the scores come from, or nil if there is no fit.
    var origin: String? {
        fit.map { fit in
            let kind = (isProvisional ? "provisional " : "") + (isDisplayOnly ? "private fit" : "fit in force")
            let data = "\(fit.customers.counted("customer")) as of \(dayText(rules.zone.day(of: fit.asOf)))"
            return "these values come from the \(kind) (\(data))" + (isDisplayOnly ? ", which is only for display" : "")
        }
    }

    package func write(to json: JSONWriter) {
        json.object("fit") {
            json.string("state", fit == nil ? "none" : isDisplayOnly ? "private" : "in_force")
            json.timestamp("as_of", fit?.asOf)
            json.number("customers", fit?.customers)
            json.number("history_days", fit?.historyDays)
            json.number("horizon", model?.horizon)
            json.bool("provisional", isProvisional)
            guard let reason = missingModelReason else { return json.string("no_model", nil) }
            json.object("no_model") {
                json.string("reason", reason)
                json.number("min_customers", ChurnModel.minCustomers)
                json.number("min_history_days", ChurnModel.minHistoryDays)
            }
        }
    }
}
