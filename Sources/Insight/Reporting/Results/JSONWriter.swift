// A JSON writer that inserts the commas between values.
import Codec
import Model

package final class JSONWriter {
    package let out = ByteBuffer(capacity: 4_096)
    private var isFirst = true

    package init() {}

    /// Returns the object whose members `body` writes.
    package static func encoded(_ body: (JSONWriter) -> Void) -> [UInt8] {
        let json = JSONWriter()
        json.object { body(json) }
        return json.out.array
    }

    /// Starts a value. Inside an object, it also writes the key.
    private func startValue(_ key: String?) {
        if !isFirst { out.append(contentsOf: ",") }
        isFirst = false
        guard let key else { return }
        out.appendJSON(key)
        out.append(contentsOf: ":")
    }

    package func object(_ key: String? = nil, _ body: () -> Void) { enclose(key, "{", "}", body) }

    package func array(_ key: String? = nil, _ body: () -> Void) { enclose(key, "[", "]", body) }

    /// Writes an array with one object for each element.
    package func objects<Element>(_ key: String, _ elements: some Sequence<Element>, _ members: (Element) -> Void) {
        array(key) { for element in elements { object { members(element) } } }
    }

    package func strings(_ key: String, _ values: some Sequence<String>) {
        array(key) { for value in values { string(nil, value) } }
    }

    private func enclose(_ key: String?, _ opening: StaticString, _ closing: StaticString, _ body: () -> Void) {
        startValue(key)
        out.append(contentsOf: opening)
        isFirst = true
        body()
        out.append(contentsOf: closing)
        isFirst = false
    }

    /// Writes a value that is already encoded as JSON.
    package func raw(_ key: String? = nil, _ bytes: some Collection<UInt8>) {
        startValue(key)
        out.append(contentsOf: Array(bytes))
    }

    /// Writes object members that are already encoded as JSON, without the enclosing braces.
    package func members(_ bytes: some Collection<UInt8>) { raw(nil, bytes) }

    package func string(_ key: String? = nil, _ value: String?) {
        startValue(key)
        if let value { out.appendJSON(value) } else { out.append(contentsOf: "null") }
    }

    package func number(_ key: String? = nil, _ value: Int64?) {
        startValue(key)
        if let value { out.appendDecimal(value) } else { out.append(contentsOf: "null") }
    }

    package func bool(_ key: String? = nil, _ value: Bool) {
        startValue(key)
        out.append(text: value ? "true" : "false")
    }

    package func timestamp(_ key: String? = nil, _ value: Int64?) {
        startValue(key)
        out.appendTimestamp(value)
    }

    /// Writes a per-customer amount of money. It is encoded as a string, so that JSON parsers do not round it.
    package func money(_ key: String? = nil, _ minorUnits: Int64?, exponent: Int) {
        startValue(key)
        guard let minorUnits else { return out.append(contentsOf: "null") }
        out.appendMoney(minorUnits, exponent: exponent)
    }

    /// Writes a fixed-point number with at most `digits` decimal places and no trailing zeros.
    package func decimal(_ key: String? = nil, _ value: Int128?, digits: Int) {
        startValue(key)
        guard let value else { return out.append(contentsOf: "null") }
        out.append(text: JSONWriter.decimal(value, digits: digits))
    }

    /// Writes a share or a mean with at most six decimal places. Further places are cut off rather than rounded, so
    /// that a reader who rounds to fewer places gets what rounding the exact value would give.
    package func ratio(_ key: String?, _ value: Double?) {
        // Rounding at the twelfth place removes the binary error that would turn 0.29 into 0.289999.
        decimal(key, value.flatMap { Int128(exactly: ($0 * 1e12).rounded()) }.map { $0 / 1_000_000 }, digits: 6)
    }

    /// Writes `part` divided by `whole`, or null if `whole` is zero.
    func ratio(_ key: String, _ part: Int?, of whole: Int) { ratio(key, part.map { Double($0) / Double(whole) }) }

    package static func decimal(_ value: Int128, digits: Int) -> String {
        let allDigits = String(value.magnitude)
        let padded = String(repeating: "0", count: max(0, digits + 1 - allDigits.count)) + allDigits
        var fraction = padded.suffix(digits)
        while fraction.last == "0" { fraction.removeLast() }
        return (value < 0 ? "-" : "") + padded.dropLast(digits) + (fraction.isEmpty ? "" : "." + fraction)
    }
}

extension QueryMetadata {
    /// Writes the leading fields of every response that contains customer data.
    package func write(to json: JSONWriter) {
        json.timestamp("as_of", rulesTime)
        json.string("rules_version", version?.short)
        json.object("shards") {
            json.number("all", Int64(shardCount))
            json.number("answering", Int64(respondingShards))
            json.array("stale") { for shard in staleShards { json.number(nil, Int64(shard)) } }
        }
    }
}
