// Defines the fields of a profile, and encodes it as one flat JSON object (docs/events/profiles.md).
import Model
import Rules

package struct ProfileField: Sendable, Equatable {
    /// In JSON, `names` is an array of strings, `money` a decimal string, and `time` an RFC 3339 string.
    package enum Kind: Sendable { case text, names, integer, number, money, time, boolean }

    package let name: String
    package let kind: Kind

    /// The fields of every profile, in order. Any other member is the rung of a ladder, and follows `customer_id`.
    package static let fixed: [ProfileField] = {
        let facts: [(String, Kind)] = [
            ("customer_id", .text), ("warnings", .names), ("tags", .names), ("orders_total", .integer),
            ("spend_total", .money), ("currency", .text), ("first_order", .time), ("last_order", .time),
            ("contactable", .boolean), ("as_of", .time),
        ]
        let scores: [(String, Kind)] = Score.allCases.map {
            ($0.name, $0.unit == .whole ? .integer : $0.unit == .minorUnits ? .money : .number)
        }
        return (facts + scores).map(ProfileField.init)
    }()

    /// Returns the member name of each ladder. A ladder that is named like a fixed field gets a suffix.
    package static func names(ofLadders ladders: [String]) -> [String] {
        ladders.map { ladder in
            guard fixed.contains(where: { $0.name == ladder }) else { return ladder }
            var name = ladder
            while ladders.contains(name) { name += "_rung" }
            return name
        }
    }
}

/// Encodes the profiles of one rules version. All names are escaped once, in `init`.
package final class ProfileEncoder: Sendable {
    /// The record header that holds the id of the shard's genesis, in hexadecimal.
    package static let genesisHeader = "rfmd-genesis"

    private static let scoreKeys = Score.allCases.map { (key: Array(",\"\($0.name)\":".utf8), unit: $0.unit) }
    private static let absentScores = scoreKeys.flatMap { $0.key + "null".utf8 }

    private let ladderKeys: [[UInt8]]
    /// `null`, followed by `Ruleset.texts`.
    private let rungs: [[UInt8]]
    private let warnings: [[UInt8]]
    private let tags: [[UInt8]]
    private let currency: [UInt8]
    private let exponent: Int

    package init(_ rules: Ruleset, currency: String) {
        func json(_ text: String) -> [UInt8] { Array(JSONFragments.json(text).utf8) }
        ladderKeys = ProfileField.names(ofLadders: rules.ladders.map(\.source.name)).map {
            Array(",\(JSONFragments.json($0)):".utf8)
        }
        rungs = [Array("null".utf8)] + rules.texts.map(json)
        warnings = rules.warnings.map { json($0.source.name) }
        tags = rules.tags.map { json($0.source.name) }
        self.currency = json(currency)
        exponent = rules.currencyExponent
    }

    package func append(_ profile: Profile, to out: ByteBuffer) {
        out.append(contentsOf: "{\"customer_id\":")
        profile.id.withUnsafeBytes { out.appendJSON($0) }
        for ladder in ladderKeys.indices {
            out.append(contentsOf: ladderKeys[ladder])
            out.append(contentsOf: rungs[Int(profile.rungs[ladder]) + 1])
        }
        out.append(contentsOf: ",\"warnings\":[")
        append(warnings, in: profile.warnings, to: out)
        out.append(contentsOf: "],\"tags\":[")
        append(tags, in: profile.tags, to: out)
        out.append(contentsOf: "],\"orders_total\":")
        out.appendDecimal(profile.orders)
        out.append(contentsOf: ",\"spend_total\":")
        out.appendMoney(profile.spend, exponent: exponent)
        out.append(contentsOf: ",\"currency\":")
        out.append(contentsOf: currency)
        out.append(contentsOf: ",\"first_order\":")
        out.appendTimestamp(profile.orders == 0 ? nil : profile.orderTimes.first)
        out.append(contentsOf: ",\"last_order\":")
        out.appendTimestamp(profile.orders == 0 ? nil : profile.orderTimes.last)
        out.append(contentsOf: ",\"contactable\":")
        out.append(contentsOf: profile.isContactable ? "true,\"as_of\":" : "false,\"as_of\":")
        out.appendTimestamp(profile.asOf)
        if profile.scores.isEmpty { out.append(contentsOf: ProfileEncoder.absentScores) }
        for (value, score) in zip(profile.scores, ProfileEncoder.scoreKeys) {
            out.append(contentsOf: score.key)
            out.appendScore(value, in: score.unit, exponent: exponent)
        }
        out.append(contentsOf: "}")
    }

    private func append(_ names: [[UInt8]], in mask: UInt32, to out: ByteBuffer) {
        var rest = mask
        while rest != 0 {
            if rest != mask { out.append(contentsOf: ",") }
            out.append(contentsOf: names[rest.trailingZeroBitCount])
            rest &= rest - 1
        }
    }
}
