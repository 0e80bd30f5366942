// The caveats that accompany a query result: which fitted model produced its scores, why it has no churn risks, and
// whether some orders are missing from it.
import Model

package struct Caveats: Sendable {
    /// The fit, meaning the fitted churn model and statistics, that produced the result's scores.
    package let display: DisplayFit
    /// Whether the result depends on the churn model. If so, a missing model is reported as a caveat.
    private let readsModel: Bool
    /// The number of customers with incomplete orders in a time window that the result uses. Orders are incomplete when
    /// a size limit has forced them to be rolled up into totals early.
    package var incompleteCustomers: Int

    init(_ display: DisplayFit, readsModel: Bool, incompleteCustomers: Int = 0) {
        (self.display, self.readsModel, self.incompleteCustomers) = (display, readsModel, incompleteCustomers)
    }

    /// Writes the caveats as members of a JSON object, skipping any whose key is in `taken`.
    package func write(to json: JSONWriter, omitting taken: [String] = []) {
        if !taken.contains("fit") { display.write(to: json) }
        if !taken.contains("incomplete_customers") { json.number("incomplete_customers", Int64(incompleteCustomers)) }
    }

    package var sentences: [String] {
        var sentences: [String] = []
        if readsModel, let reason = display.missingModelReason {
            sentences.append(
                "there is no churn model, so churn_risk and the other predictions are unavailable: \(reason)")
        }
        return sentences + [Caveats.sentence(incompleteCustomers: incompleteCustomers)].compactMap(\.self)
    }

    /// Returns the caveat about missing shards, or nil if `count` is zero.
    package static func sentence(unavailableShards count: Int) -> String? {
        if count == 0 { return nil }
        return count.counted("shard is unavailable: its", "shards are unavailable: their")
            + " customers are missing from the results"
    }

    /// Returns the caveat about incomplete orders, or nil if `count` is zero.
    static func sentence(incompleteCustomers count: Int) -> String? {
        if count == 0 { return nil }
        return "a limit has rolled up the orders of \(count.counted("customer")) early, "
            + "so their values in long windows are too low (docs/reference/limits.md)"
    }
}
