// Builds rule expressions that select customers.

enum RuleExpression {
    static let hasOrder = "orders_total > 0"

    /// Returns a rule that selects the customers on a rung (segment) of a ladder (segmentation). Ladder and rung names
    /// are plain words, so they need no escaping.
    static func isOn(_ ladder: String, _ rung: String) -> String { "\(ladder) == \"\(rung)\"" }

    /// Returns a rule that selects the customers whose text attribute has this value.
    static func has(_ attribute: String, _ text: [UInt8]) -> String { "customer.\(attribute) == \(literal(text))" }

    /// Returns `text` as a quoted and escaped string literal.
    static func literal(_ text: [UInt8]) -> String {
        let (quote, backslash) = (UInt8(ascii: "\""), UInt8(ascii: "\\"))
        let escaped = text.flatMap { $0 == quote || $0 == backslash ? [backslash, $0] : [$0] }
        return String(decoding: [quote] + escaped + [quote], as: UTF8.self)
    }

    /// Limits a condition to the customers who match `filter`. The condition must not have `||` outside parentheses.
    static func narrow(_ condition: String, to filter: String?) -> String {
        filter.map { "(\($0)) && \(condition)" } ?? condition
    }
}
