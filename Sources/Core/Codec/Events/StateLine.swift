// Writes a customer's state as one line of NDJSON. The line has a member for each ladder, or segmentation, whose value
// is the customer's rung, or segment.
import Model
import Rules

package struct StateLine {
    private let rules: Ruleset
    private let windows: WindowKeys
    private let writesScores: Bool

    package init(_ rules: Ruleset) {
        self.rules = rules
        windows = WindowKeys(rules)
        writesScores = !rules.hasLadder(named: "scores")
    }

    package func append(_ customer: CustomerView, formerIDs: [[UInt8]] = [], to buffer: ByteBuffer) {
        appendUnclosed(customer, to: buffer)
        for (index, id) in formerIDs.enumerated() {
            buffer.append(text: index == 0 ? ",\"former_ids\":[" : ",")
            id.withUnsafeBytes { buffer.appendJSON($0) }
        }
        if !formerIDs.isEmpty { buffer.append(contentsOf: "]") }
        buffer.append(contentsOf: "}\n")
    }

    /// Appends the object without its closing brace, so that the caller can add fields. The rules decide which keys are
    /// written, and an absent value is null.
    package func appendUnclosed(_ customer: CustomerView, hasRungs: Bool = true, to buffer: ByteBuffer) {
        buffer.append(contentsOf: "{\"customer_id\":")
        buffer.appendJSON(customer.id)
        for (ladder, rung) in zip(rules.ladders, customer.rungs) {
            buffer.append(contentsOf: ",")
            buffer.appendJSON(ladder.source.name)
            buffer.append(contentsOf: ":")
            if hasRungs { buffer.appendJSON(rung) } else { buffer.append(contentsOf: "null") }
        }
        buffer.append(contentsOf: ",\"recency\":")
        if let recency = customer.recency { buffer.appendDecimal(recency) } else { buffer.append(contentsOf: "null") }
        buffer.append(contentsOf: ",\"orders_total\":")
        buffer.appendDecimal(customer.ordersTotal)
        buffer.append(contentsOf: ",\"spend_total\":")
        buffer.appendMoney(customer.spendTotal, exponent: rules.currencyExponent)
        buffer.append(contentsOf: ",")
        windows.append(to: buffer) { customer.windows[$0] }
        buffer.append(contentsOf: ",\"first_seen\":")
        buffer.appendTimestamp(customer.firstSeen)
        buffer.append(contentsOf: ",\"last_event\":")
        buffer.appendTimestamp(customer.lastEvent)
        buffer.append(contentsOf: ",\"last_order\":")
        buffer.appendTimestamp(customer.lastOrder)
        buffer.append(contentsOf: ",\"warnings\":[")
        for (index, warning) in customer.warnings.enumerated() {
            if index > 0 { buffer.append(contentsOf: ",") }
            buffer.appendJSON(warning)
        }
        buffer.append(contentsOf: "]")
        if writesScores && !customer.scores.isEmpty {
            buffer.append(contentsOf: ",\"scores\":")
            buffer.appendScoresJSON(exponent: rules.currencyExponent) { customer.scores[Int($0.rawValue)] }
        }
        guard rules.ladders.contains(where: { $0.source.grace > 0 }) else { return }
        buffer.append(contentsOf: ",\"pending_downgrades\":{")
        for (index, pending) in customer.pendingDowngrades.enumerated() {
            if index > 0 { buffer.append(contentsOf: ",") }
            buffer.appendJSON(pending.ladder)
            buffer.append(contentsOf: ":")
            buffer.appendTimestamp(pending.at)
        }
        buffer.append(contentsOf: "}")
    }
}
