// The caveats that accompany a query result: which fitted model produced its scores, why it has no churn risks, and
// whether some orders are missing from it.
import Model

extension Cockpit {
    /// The response header that carries each caveat of a result that is not JSON.
    package static let caveatHeader = "Rfmd-Caveat"
}

struct Caveats: Sendable {
    let display: DisplayFit
    /// Whether the result depends on the churn model, so that its absence needs an explanation.
    private let readsModel: Bool
    /// The number of customers whose orders are incomplete in a time window that the result uses. This happens when a
    /// size limit replaces orders with their totals early.
    var incompleteCustomers: Int

    init(_ display: DisplayFit, readsModel: Bool, incompleteCustomers: Int = 0) {
        (self.display, self.readsModel, self.incompleteCustomers) = (display, readsModel, incompleteCustomers)
    }

    /// Writes the caveats as members of an object, except those whose keys are already `taken` in it.
    func write(to json: JSONWriter, omitting taken: [String] = []) {
        if !taken.contains("fit") { display.write(to: json) }
        if !taken.contains("incomplete_customers") { json.number("incomplete_customers", Int64(incompleteCustomers)) }
    }

    var sentences: [String] {
        var sentences: [String] = []
        if readsModel, let reason = display.missingModelReason {
            sentences.append("there is no churn model, so churn_risk and the other predictions are absent: \(reason)")
        }
        return sentences + [Caveats.sentence(incompleteCustomers: incompleteCustomers)].compactMap(\.self)
    }

    /// Returns nil if no customer lacks orders.
    static func sentence(incompleteCustomers count: Int) -> String? {
        if count == 0 { return nil }
        return "a limit has rolled up orders of \(count.counted("customer")) early, "
            + "so their values in long windows are too low (docs/limits.md)"
    }

    var headers: [(name: String, value: String)] { sentences.map { (Cockpit.caveatHeader, $0) } }
}
