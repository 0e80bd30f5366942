// Fuzzes the record mapper, which converts source records of any shape into rfmd's own events. The shards, each of
// which processes one partition of those events, must be able to decode every event that the mapper produces. One
// record must not affect the next.
import Codec
import Config
import Intake
import Model
import Settings

extension FuzzTarget {
    /// The input is the name of a format, an optional key and an optional header. The rest is the record's value.
    static let mapping = FuzzTarget(
        "mapping",
        tokens: [
            "{\"", "\":\"", "\",\"", "\"}", "\":{\"", "\":[{", "null", "true", "false", "{\"$numberDecimal\":\"1.5\"}",
            "{\"$date\":1}",
            "schema", "payload", "org.apache.kafka.connect.data.Decimal", "io.debezium.time.MicroTimestamp", "fields",
            "field",
            "eyJhIjoxfQ==", "%7B%22a%22:1%7D", "a=b&c=d", "\\\"", "1,234.50", "\u{20AC} 5,-", "0000-00-00", "20250914",
            "id", "order_id",
            "customer", "email", "total", "amount", "currency", "EUR", "status", "paid", "created_at",
            "2025-09-14 08:12:31", "1e300",
            "-9223372036854775808", "99999999999999999999", "refunds", "after", "op", "type", "purchase", "refund",
            "order",
        ], check: { bytes throws(Finding) in try MappingCheck(bytes).run() })
}

private struct MappingCheck {
    private let source: SourceMapping
    private let record: SourceRecord

    /// Every built-in format, and a custom mapping that uses many features of the mapping language.
    private static let sources: [SourceMapping] = {
        let custom = """
              - topic: own
                format: mapped
                each: [/all/*, record]
                names: loose
                zone: Europe/Berlin
                test: { /live: false }
                backfill: { /op: r }
                events:
                  - { type: refund, when: { /type: refund }, fields: { customer_id: { of: order } } }
                  - { type: click, when: { /type: [click, "v*w"] } }
                  - { type: order, when: { /status: "*" } }
                  - { type: purchase }
                fields:
                  event_id: { join: [/id, /status] }
                  customer_id: [/customer/id, { at: /email, case: lower }, key]
                  order_id: [/order_id, "/lines/[id=1]/order_id", header/id]
                  amount: [/total, { sum: /lines/*/amount, times: id }, { at: /amount, scale: 2, decimal: "," }]
                  returned: { sum: /refunds/*/amount }
                  currency: /currency
                  status: { at: /status, counts: [paid], gone: [null], pending: ["*"] }
                  occurred_at: [/created_at, { at: timestamp, unit: ms }]
            """
        return ([custom] + BuiltInFormats.names.map { "  - { topic: \($0), format: \($0), intake: true }" }).flatMap(
            sources)
    }()

    private static func sources(_ input: String) -> [SourceMapping] {
        let money = "money: { currency: EUR, rates: { USD: \"0.9\", JPY: \"0.006\" } }"
        let text = "kafka: { bootstrap: \"localhost:9092\" }\n\(money)\ninputs:\n\(input)\n"
        do throws(SettingsProblems) {
            return try Configuration.load(
                text: Array(text.utf8), file: "fuzz", origin: .operatorFile, usesTopics: false
            ).sources
        } catch {
            preconditionFailure("\(error.problems.map(\.description))")
        }
    }

    init(_ bytes: UnsafeRawBufferPointer) {
        var inputReader = FuzzInputReader(bytes)
        let name = inputReader.text()
        let fallbackIndex = name.utf8.count % MappingCheck.sources.count
        source = MappingCheck.sources.first { $0.topic == name } ?? MappingCheck.sources[fallbackIndex]
        let key = inputReader.optional { $0.lengthPrefixedBytes() }
        let header = inputReader.optional { ($0.lengthPrefixedBytes(), $0.lengthPrefixedBytes()) }
        record = SourceRecord(
            topic: source.topic, partition: 0, offset: 7, timestamp: 1_757_837_552_000, key: key,
            value: inputReader.remaining,
            headers: header.map { [(name: $0.0, value: $0.1)] } ?? [])
    }

    func run() throws(Finding) {
        let baseline = try outcome(RecordMapper(source, owners: StubOwners()))
        let reusedMapper = RecordMapper(source, owners: StubOwners())
        for earlier in MappingCheck.earlierRecords {
            earlier.withUnsafeBytes { value in
                var other = record
                other.value = value
                _ = reusedMapper.read(other)
            }
        }
        let afterOtherRecords = try outcome(reusedMapper)
        try Finding.require(
            baseline == afterOtherRecords, "after other records: \(afterOtherRecords), expected \(baseline)")
    }

    private static let earlierRecords = [
        Array(#"{"id":"\#(String(repeating: "e", count: 3_000))","status":"paid","all":[{},{}]}"#.utf8),
        Array("{\"a\\n".utf8),
    ]

    /// Maps the record, checks that shards can decode its events, and returns a description of the result.
    private func outcome(_ mapper: RecordMapper) throws(Finding) -> [String] {
        switch mapper.read(record) {
        case .skipped(let reason): return ["\(reason)"]
        case .rejected(let rejection): return [rejection.message]
        case .waiting(let reason): return [reason]
        case .events: break
        }
        let decoder = RecordDecoder(.native(topic: "rfm.events"), money: source.money)
        var texts: [String] = []
        for event in mapper.events {
            let text = String(decoding: event.json, as: UTF8.self)
            switch decoder.decode(event.json) {
            case .event:
                let read = decoder.event.pointee
                try Finding.require(
                    read.customer.elementsEqual(event.customer) && read.occurredAt == event.occurredAt,
                    "a shard decodes a different customer or time: \(text)")
            case .skipped, .pendingOrder:
                try Finding.require(text.contains("\"status\":\"pending\""), "a shard skips the event: \(text)")
            // An amount can become too large when it is converted to the shop's currency, and only shards do that
            // conversion.
            case .rejected(let rejection):
                try Finding.require(rejection.reason == .amountOutOfRange, "\(rejection.message): \(text)")
            }
            texts.append(text)
        }
        try Finding.require(!texts.isEmpty, "the mapper reported events but produced none")
        return texts
    }
}

/// A stub in which order 1 of every source belongs to customer c1.
private final class StubOwners: OrderOwners {
    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? {
        order.elementsEqual("1".utf8) ? Array("c1".utf8) : nil
    }
    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {}
    func replace(owner: UnsafeRawBufferPointer?, of order: UnsafeRawBufferPointer, source: String) {}
}
