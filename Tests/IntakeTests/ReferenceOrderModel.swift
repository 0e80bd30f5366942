// A deliberately simple reference model that computes each customer's orders from events in rfmd's native format.
import Foundation

/// Tracks orders as the event contract defines them. Purchases and refunds accumulate, and an order update replaces the
/// previous state of its order.
struct ReferenceOrderModel {
    struct Order {
        var amount: Decimal
        /// The amounts of later purchases that add to this order, keyed by event id.
        var lines: [String: Decimal] = [:]
        var currency: String
        var isGone = false
        var placedAt: String
        var updated: String?
        /// The refunded amount according to the latest order update, or nil if that update has none.
        var returned: Decimal?
        var isLowerBound = false
        var refunds: [String: (amount: Decimal?, time: String)] = [:]

        var stillCounts: Bool { !isGone && remaining > 0 }

        var remaining: Decimal {
            var (covered, later): (Decimal, Decimal) = (0, 0)
            for refund in refunds.values {
                let isCovered = returned != nil && updated.map { refund.time <= $0 } == true
                if isCovered && !isLowerBound { continue }
                guard let part = refund.amount else { return 0 }
                if isCovered { covered += part } else { later += part }
            }
            return max(amount + lines.values.reduce(0, +) - max(returned ?? 0, covered) - later, 0)
        }
    }

    private(set) var customers: [String: [String: Order]] = [:]
    private(set) var clicks: [String: Int] = [:]

    /// Applies a native event.
    mutating func apply(_ event: [String: Any]) {
        func text(_ name: String) -> String? { event[name] as? String }
        func number(_ name: String) -> Decimal? { text(name).flatMap { Decimal(string: $0.replacing(">=", with: "")) } }
        guard let customer = text("customer_id"), let type = text("type"), let time = text("occurred_at") else {
            return
        }
        let id = text("order_id") ?? text("event_id") ?? ""
        let known = customers[customer]?[id]
        switch type {
        case "click": clicks[customer, default: 0] += 1
        case "purchase":
            if known != nil {
                if text("same_order") == "add" {
                    customers[customer]?[id]?.lines[text("event_id") ?? ""] = number("amount") ?? 0
                }
                return
            }
            customers[customer, default: [:]][id] = Order(
                amount: number("amount") ?? 0, currency: text("currency") ?? "EUR", placedAt: time)
        case "refund":
            customers[customer]?[id]?.refunds[text("event_id") ?? ""] = (number("amount"), time)
        case "order":
            if let known, let before = known.updated, let updated = text("updated_at"), updated < before { return }
            if text("status") == "pending" { return }
            if known == nil && text("status") == "gone" { return }
            customers[customer, default: [:]][id] = Order(
                amount: number("amount") ?? 0, currency: text("currency") ?? "EUR", isGone: text("status") == "gone",
                placedAt: time, updated: text("updated_at"), returned: number("returned"),
                isLowerBound: text("returned")?.hasPrefix(">=") == true,
                refunds: known?.refunds ?? [:])
        default: break
        }
    }

    /// One line per customer, sorted, in the form `customer: orders, sum currency, clicks`.
    var summary: [String] {
        Set(customers.keys).union(clicks.keys).compactMap { customer -> String? in
            let counted = (customers[customer] ?? [:]).values.filter(\.stillCounts)
            let sums = Dictionary(counted.map { ($0.currency, $0.remaining) }, uniquingKeysWith: +)
            return ReferenceOrderModel.line(customer, counted.count, sums, clicks[customer] ?? 0)
        }.sorted()
    }

    static func line(_ customer: String, _ orders: Int, _ sums: [String: Decimal], _ clicks: Int) -> String? {
        if orders == 0 && clicks == 0 { return nil }
        return "\(customer): \(orders) orders, \(sums.map { "\($0.value) \($0.key)" }.sorted()), \(clicks) clicks"
    }
}
