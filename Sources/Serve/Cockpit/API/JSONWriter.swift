// Writes JSON, and knows where commas go.
import Codec
import Model

final class JSONWriter {
    let out = ByteBuffer(capacity: 4_096)
    private var isFirst = true

    /// Begins a value: of an object with its key.
    private func begin(_ key: String?) {
        if !isFirst { out.append(contentsOf: ",") }
        isFirst = false
        guard let key else { return }
        out.appendJSON(key)
        out.append(contentsOf: ":")
    }

    func object(_ key: String? = nil, _ body: () -> Void) { enclose(key, "{", "}", body) }

    func array(_ key: String? = nil, _ body: () -> Void) { enclose(key, "[", "]", body) }

    private func enclose(_ key: String?, _ opening: StaticString, _ closing: StaticString, _ body: () -> Void) {
        begin(key)
        out.append(contentsOf: opening)
        isFirst = true
        body()
        out.append(contentsOf: closing)
        isFirst = false
    }

    /// A value that is JSON already.
    func raw(_ key: String? = nil, _ bytes: some Collection<UInt8>) {
        begin(key)
        out.append(contentsOf: Array(bytes))
    }

    /// Members of an object, without its brackets.
    func members(_ bytes: some Collection<UInt8>) { raw(nil, bytes) }

    func text(_ key: String? = nil, _ value: String?) {
        begin(key)
        if let value { out.appendJSON(value) } else { out.append(contentsOf: "null") }
    }

    func number(_ key: String? = nil, _ value: Int64?) {
        begin(key)
        if let value { out.appendDecimal(value) } else { out.append(contentsOf: "null") }
    }

    func flag(_ key: String? = nil, _ value: Bool) {
        begin(key)
        out.append(text: value ? "true" : "false")
    }

    func instant(_ key: String? = nil, _ value: Int64?) {
        begin(key)
        out.appendInstant(value)
    }

    /// Of one customer: text, so that no reader rounds it.
    func money(_ key: String? = nil, _ minorUnits: Int64?, exponent: Int) {
        begin(key)
        guard let minorUnits else { return out.append(contentsOf: "null") }
        out.appendMoney(minorUnits, exponent: exponent)
    }

    /// A number with at most so many digits after its point, and no zeros at its end.
    func decimal(_ key: String? = nil, _ value: Int128?, digits: Int) {
        begin(key)
        guard let value else { return out.append(contentsOf: "null") }
        out.append(text: JSONWriter.decimal(value, digits: digits))
    }

    static func decimal(_ value: Int128, digits: Int) -> String {
        let all = String(value.magnitude)
        let padded = String(repeating: "0", count: max(0, digits + 1 - all.count)) + all
        var fraction = padded.suffix(digits)
        while fraction.last == "0" { fraction.removeLast() }
        return (value < 0 ? "-" : "") + padded.dropLast(digits) + (fraction.isEmpty ? "" : "." + fraction)
    }
}

extension Standpoint {
    /// What every answer with figures begins with.
    func write(to json: JSONWriter) {
        json.instant("as_of", asOf)
        json.text("rules_version", version?.short)
        json.object("shards") {
            json.number("all", Int64(all))
            json.number("answering", Int64(answering))
            json.array("stale") { for shard in stale { json.number(nil, Int64(shard)) } }
        }
    }
}
