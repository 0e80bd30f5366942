// How responses use the display fit, and how they describe it.
import Analysis
import Engine
import Model
import Rules
import Worker

extension DisplayFit {
    var model: ChurnModel? { fit?.model }

    /// Returns the rules with which to score a shard's customers. Only a private fit needs other rules than its own.
    func rules(for shard: ShardView) -> Ruleset { isPrivate && fit != nil ? rules : shard.engine.rules }

    /// A sentence that says where the scores come from, or nil if there is no fit.
    var origin: String? {
        fit.map { fit in
            let kind = (isProvisional ? "provisional " : "") + (isPrivate ? "private fit" : "fit in force")
            let data = "\(fit.customers.counted("customer")) as of \(dayText(rules.zone.day(of: fit.asOf)))"
            return "these values come from the \(kind) (\(data))" + (isPrivate ? ", which is only for display" : "")
        }
    }

    func write(to json: JSONWriter) {
        json.object("fit") {
            json.string("state", fit == nil ? "none" : isPrivate ? "private" : "in_force")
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
