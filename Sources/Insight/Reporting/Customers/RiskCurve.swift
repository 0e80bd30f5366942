// A customer's daily churn risk over the last year, and its forecast on the assumption that they do not order again.
import Analysis
import Engine
import Model
import Rules

/// The past part of the curve is reconstructed from the known orders with the current model. It is not a record of what
/// rfmd reported.
struct RiskCurve {
    static let key = "risk_over_time"
    private static let maxPastDays: Int64 = 365

    private let firstDay: Int64
    /// The risk at the end of each day from `firstDay` to today.
    private let past: [Double]
    /// The risk at the end of each day from tomorrow onwards.
    private let future: [Double]

    /// Returns nil if the customer has no order.
    init?(_ ordinal: Int, _ reader: CustomerReader, _ model: ChurnModel) {
        guard let orders = CustomerOrders(ordinal, reader) else { return nil }
        func risk(_ orders: CustomerOrders, on day: Int64) -> Double {
            model.risk(orders.history, recency: orders.recency(on: day))
        }
        let today = reader.query.rules.zone.day(of: reader.timestamp)
        // The curve starts no earlier than the first order. It also leaves out the days of old orders that have been
        // rolled up, because only their totals are kept.
        let earlier = stride(from: today - 1, through: today - RiskCurve.maxPastDays, by: -1)
            .map { day in orders.asOf(day).map { risk($0, on: day) } }.prefix { $0 != nil }.compactMap(\.self)
        firstDay = today - Int64(earlier.count)
        past = earlier.reversed() + [risk(orders, on: today)]
        future = (1...min(max(90, 2 * model.horizon), 365)).map { risk(orders, on: today + $0) }
    }

    func write(to json: JSONWriter) {
        json.object(RiskCurve.key) {
            json.string("first_day", dayText(firstDay))
            for (name, risks) in [("past", past), ("future", future)] {
                json.array(name) {
                    for risk in risks { json.ratio(nil, risk) }
                }
            }
        }
    }
}
