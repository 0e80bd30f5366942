// Writes a customer's order count and spend in each time window, such as the last 30 days, as JSON for events and state
// exports.
import Model
import Rules

/// The windows of a rules version from shortest to longest, with their JSON keys prepared in advance.
struct WindowKeys {
    /// The index and the JSON key of each window. Each key includes the comma before it.
    let keys: [(number: Int, key: [UInt8])]
    private let exponent: Int

    init(_ rules: Ruleset) {
        let order = rules.windows.indices.sorted { rules.windows[$0] < rules.windows[$1] }
        keys = order.enumerated().map { position, number in
            (number, Array("\(position == 0 ? "" : ",")\"\(rules.windows[number])d\":".utf8))
        }
        exponent = rules.currencyExponent
    }

    /// Appends JSON such as `"orders":{"30d":1,"90d":2},"spend":{"30d":"9.90","90d":"19.80"}`. `values` returns the
    /// totals for a window index.
    @inline(__always)
    func append(to buffer: ByteBuffer, _ values: (Int) -> (orders: Int64, spend: Int64)) {
        buffer.append(contentsOf: "\"orders\":{")
        for (number, key) in keys {
            buffer.append(contentsOf: key)
            buffer.appendDecimal(values(number).orders)
        }
        buffer.append(contentsOf: "},\"spend\":{")
        for (number, key) in keys {
            buffer.append(contentsOf: key)
            buffer.appendMoney(values(number).spend, exponent: exponent)
        }
        buffer.append(contentsOf: "}")
    }
}
