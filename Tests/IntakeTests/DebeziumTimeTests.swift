// Tests that a database column without a time zone yields the same time with every precision mode and converter.
import Intake
import Model
import Testing

@Suite struct DebeziumTimeTests {
    enum Converter: CaseIterable { case json, avro }

    /// 2025-03-01 22:15:00, as if it were UTC.
    private static let milliseconds: Int64 = 1_740_867_300_000
    private static let connectTimestamp = "org.apache.kafka.connect.data.Timestamp"
    private static let tokyo = "format: debezium\nzone: Asia/Tokyo"

    private final class SingleSchemaSource: SchemaSource {
        private let schema: RegisteredSchema

        init(_ schema: RegisteredSchema) { self.schema = schema }

        func schema(_ id: SchemaID, subject: String) -> SchemaLookup { .schema(schema) }
    }

    private func row(_ value: String) -> String { #"{"id":1,"customer_id":2,"total":3,"created_at":\#(value)}"# }

    private func avro(_ number: Int64) -> [UInt8] {
        var (bytes, rest) = ([UInt8](), number * 2)
        while rest > 127 {
            bytes.append(UInt8(rest & 127 | 128))
            rest >>= 7
        }
        return bytes + [UInt8(rest)]
    }

    private func time(_ value: [UInt8], _ mapping: SourceMapping, _ schema: RegisteredSchema? = nil) throws -> String {
        let mapper = RecordMapper(mapping, owners: TestOwners(), schemas: schema.map(SingleSchemaSource.init))
        let (events, outcome) = mapper.texts(.init(key: nil, value: value, headers: [], timestamp: 0))
        return try events.first.flatMap { try TopicCase.object($0)["occurred_at"] as? String } ?? "\(outcome)"
    }

    /// Returns the time of a row whose `created_at` has the Kafka Connect type `type`.
    private func time(_ type: String, _ value: String, _ converter: Converter, _ input: String) throws -> String {
        let (mapping, number) = (try TestMapping.read(input), Int64(value))
        if converter == .json {
            let schema = #"{"type":"struct","fields":[{"field":"created_at","name":"\#(type)"}]}"#
            let payload = row(number == nil ? "\"\(value)\"" : value)
            return try time(Array(#"{"schema":\#(schema),"payload":\#(payload)}"#.utf8), mapping)
        }
        let logicalType = type == DebeziumTimeTests.connectTimestamp ? #","logicalType":"timestamp-millis""# : ""
        let column = #"{"type":"\#(number == nil ? "string" : "long")","connect.name":"\#(type)"\#(logicalType)}"#
        let others = ["id", "customer_id", "total"].map { #"{"name":"\#($0)","type":"int"},"# }.joined()
        let schema = #"{"type":"record","name":"Row","fields":[\#(others){"name":"created_at","type":\#(column)}]}"#
        let data: [UInt8] = number.map(avro) ?? avro(Int64(value.utf8.count)) + Array(value.utf8)
        return try time([0, 0, 0, 0, 1, 2, 4, 6] + data, mapping, RegisteredSchema(text: schema))
    }

    #if SLOW_TESTS
    @Test(
        arguments: [
            ("io.debezium.time.Timestamp", "\(milliseconds)"), (connectTimestamp, "\(milliseconds)"),
            ("io.debezium.time.IsoTimestamp", "2025-03-01T22:15:00Z"),
        ], Converter.allCases)
    func columnWithoutAZoneIsLocalTime(column: (type: String, value: String), converter: Converter) throws {
        let ownPath = DebeziumTimeTests.tokyo + "\nfields: { occurred_at: /created_at }"
        let inUTC = DebeziumTimeTests.tokyo + "\nfields: { occurred_at: { at: /created_at, zone: UTC } }"
        for (input, hour) in [
            (DebeziumTimeTests.tokyo, 13), (ownPath, 13), (inUTC, 22), ("format: debezium\nintake: true", 22),
        ] {
            #expect(
                try time(column.type, column.value, converter, input) == "2025-03-01T\(hour):15:00.000Z", "\(input)")
        }
    }
    #endif

    @Test(arguments: Converter.allCases) func instantsKeepTheirTime(converter: Converter) throws {
        let zoned = try time(
            "io.debezium.time.ZonedTimestamp", "2025-03-01T22:15:00Z", converter, DebeziumTimeTests.tokyo)
        #expect(zoned == "2025-03-01T22:15:00.000Z")
        // The JDBC connector has already converted the column to an instant.
        let jdbc = "format: jdbc\nzone: Asia/Tokyo\nfields: { occurred_at: { at: /paid_at, unit: any, zone: input } }"
        #expect(
            try time(DebeziumTimeTests.connectTimestamp, "\(DebeziumTimeTests.milliseconds)", converter, jdbc) == zoned)
    }

    @Test func numberWithAJSONSchemaIsLocalTime() throws {
        let value = [0, 0, 0, 0, 1] + Array(row("\(DebeziumTimeTests.milliseconds)").utf8)
        let schema = RegisteredSchema(type: "JSON", text: "{}")
        #expect(try time(value, try TestMapping.read(DebeziumTimeTests.tokyo), schema) == "2025-03-01T13:15:00.000Z")
    }

    @Test func dateStartsAtLocalMidnight() throws {
        let midnight = "2025-02-28T15:00:00.000Z"
        for converter in Converter.allCases {
            #expect(try time("io.debezium.time.IsoDate", "2025-03-01Z", converter, DebeziumTimeTests.tokyo) == midnight)
        }
        // If the input sets no zone, `time.zone` applies.
        var mapping = try TestMapping.read("format: debezium\nintake: true")
        mapping.dateZone = ZoneTable(name: "Asia/Tokyo", transitions: [], offsets: [9 * 3_600_000])
        for value in ["\"2025-03-01Z\"", "20148"] { #expect(try time(Array(row(value).utf8), mapping) == midnight) }
    }
}
