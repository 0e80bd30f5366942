// What a record of Kafka Connect says itself of its values: the `schema` that stands beside its `payload`.
import CSimdJSON
import Codec
import Model

/// What a value is beyond its JSON.
enum Meaning: BitwiseCopyable, Equatable {
    case plain
    /// The bytes of a whole number as base64, and how many of its digits stand behind the point.
    case decimal(scale: Int)
    /// Since 1970; `isLocal` if it is what a clock without a zone showed.
    case instant(TimeScale, isLocal: Bool)
}

/// Units in which a time may be a number.
package enum TimeScale: String, Sendable, CaseIterable, BitwiseCopyable {
    case seconds = "s"
    case milliseconds = "ms"
    case microseconds = "us"
    case nanoseconds = "ns"
    case days = "d"

    /// ms since 1970; what is finer is cut off. nil if it is no number.
    func instant(_ text: UnsafeRawBufferPointer) -> Int64? {
        switch self {
        case .seconds: return TimeUnit.seconds.instant(text)
        case .milliseconds: return TimeUnit.milliseconds.instant(text)
        case .microseconds: return TimeUnit.microseconds.instant(text)
        case .nanoseconds:
            // All but the last three digits of a whole number are microseconds.
            guard text.count > 3, text.allSatisfy({ $0 &- 0x30 < 10 || $0 == 0x2D }) else { return nil }
            return TimeUnit.microseconds.instant(UnsafeRawBufferPointer(rebasing: text.dropLast(3)))
        case .days:
            guard text.count <= 7, let days = Int64(String(decoding: text, as: UTF8.self)) else { return nil }
            return days * CivilTime.millisecondsPerDay
        }
    }

    /// From 1997 on each unit has numbers of its own length. 8, 14 and 17 digits are a date: 20250914161231.
    static func named(byDigitsOf text: UnsafeRawBufferPointer) -> TimeScale? {
        switch text.prefix(while: { $0 &- 0x30 < 10 }).count {
        case 5: .days
        case 9...10: .seconds
        case 12...13: .milliseconds
        case 15...16: .microseconds
        case 18...19: .nanoseconds
        default: nil
        }
    }
}

/// A value, and what the schema of its record says of it, if it has one.
struct Found: BitwiseCopyable {
    var node: Node
    var schema: Node?

    /// The payload of `node` if that is a record of Kafka Connect.
    static func payload(of node: Node) -> Found? {
        guard node.isObject, let schema = node.member("schema"), let payload = node.member("payload"),
            node.children.reduce(0, { count, _ in count + 1 }) == 2, schema.isObject || schema.isNull
        else { return nil }
        return Found(node: payload, schema: schema.isObject ? schema : nil)
    }

    /// What the schema says of a member, by the name that the record has for it.
    func schema(of name: UnsafeRawBufferPointer) -> Node? {
        guard let schema else { return nil }
        if let fields = schema.member("fields") {
            return fields.children.first { $0.member("field").map { $0.bytes.isSame(as: name) } ?? false }
        }
        return schema.member("values") ?? schema.member("items")
    }

    var schemaOfElements: Node? { schema?.member("items") ?? schema?.member("values") }

    var meaning: Meaning {
        guard let name = schema?.member("name"), name.isText else { return .plain }
        switch String(decoding: name.bytes, as: UTF8.self) {
        case "org.apache.kafka.connect.data.Decimal":
            let scale = schema?.member("parameters")?.member("scale")
            return .decimal(scale: scale.flatMap { Decimal.wholeNumber($0.bytes) }.map { Int(min($0, 127)) } ?? 0)
        case "org.apache.kafka.connect.data.Timestamp": return .instant(.milliseconds, isLocal: false)
        case "org.apache.kafka.connect.data.Date", "io.debezium.time.Date": return .instant(.days, isLocal: true)
        case "io.debezium.time.Timestamp": return .instant(.milliseconds, isLocal: true)
        case "io.debezium.time.MicroTimestamp": return .instant(.microseconds, isLocal: true)
        case "io.debezium.time.NanoTimestamp": return .instant(.nanoseconds, isLocal: true)
        default: return .plain
        }
    }
}
