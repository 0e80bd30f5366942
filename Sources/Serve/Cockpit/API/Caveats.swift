// What a reader must know about a result: which fit scored it, why it has no risks, and whether it lacks orders.
import Model

extension Cockpit {
    /// The response header that carries each caveat of a result that is not JSON.
    package static let caveatHeader = "Rfmd-Caveat"
}

struct Caveats: Sendable {
    let display: DisplayFit
    /// Whether the result depends on the churn model, so that its absence needs an explanation.
    private let readsModel: Bool
    /// The number of customers who lack orders in a window that the result uses, because a limit rolled them up early.
    var incompleteCustomers: Int

    init(_ display: DisplayFit, readsModel: Bool, incompleteCustomers: Int = 0) {
        (self.display, self.readsModel, self.incompleteCustomers) = (display, readsModel, incompleteCustomers)
    }

    func write(to json: JSONWriter) {
        display.write(to: json)
        json.number("incomplete_customers", Int64(incompleteCustomers))
    }

    var sentences: [String] {
        var sentences: [String] = []
        if readsModel, let reason = display.missingModelReason {
            sentences.append("there is no churn model, so churn_risk and its relatives are absent: \(reason)")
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
