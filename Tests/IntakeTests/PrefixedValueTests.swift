// Tests records that start with a schema id. Avro is decoded with the registry's schema, JSON is read as it is, and
// unreadable records are rejected with a reason.
import Codec
import Intake
import TestSupport
import Testing

@Suite struct PrefixedValueTests {
    /// A schema source that returns the responses that a test sets.
    private final class StubSchemaSource: SchemaSource {
        var responses: [UInt32: SchemaLookup] = [:]
        private(set) var requestCount = 0

        func schema(_ id: UInt32) -> SchemaLookup {
            requestCount += 1
            return responses[id] ?? .unknown
        }
    }

    private static let click =
        #"{"type":"record","name":"Click","fields":[{"name":"who","type":"string"},{"name":"at","type":"#

    private func mapping(_ extraSettings: String = "") throws -> SourceMapping {
        try TestMapping.read(
            """
            format: mapped
            intake: true
            \(extraSettings)
            events: [{ type: click, fields: { customer_id: [key, /who], occurred_at: /at } }]
            """)
    }

    private func read(_ mapper: RecordMapper, _ value: [UInt8], key: [UInt8]? = nil) -> String {
        let (events, outcome) = mapper.texts(.init(key: key, value: value, headers: [], timestamp: 0))
        switch outcome {
        case .events: return events.joined()
        case .skipped(let reason): return "skipped: \(reason)"
        case .rejected(let rejection): return "\(rejection.reason.name): \(rejection.message)"
        case .waiting(let reason): return "waiting: \(reason)"
        }
    }

    /// An Avro record of schema 7 that contains `ann` and 2025-09-14T08:12:31.123Z in milliseconds.
    private let ann: [UInt8] = [0, 0, 0, 0, 7, 6, 0x61, 0x6E, 0x6E, 0xA6, 0x98, 0xC3, 0xF4, 0xA8, 0x66]

    @Test func aRecordWaitsForTheRegistry() throws {
        let schemas = StubSchemaSource()
        schemas.responses[7] = .unreachable("no response yet")
        let mapper = RecordMapper(try mapping(), owners: TestOwners(), schemas: schemas)
        #expect(read(mapper, ann) == "waiting: no response yet")
        let type = #"{"type":"long","logicalType":"timestamp-millis"}}]}"#
        schemas.responses[7] = .schema(RegisteredSchema(text: PrefixedValueTests.click + type))
        for _ in 0..<3 {
            #expect(read(mapper, ann).contains(#""customer_id":"ann","occurred_at":"2025-09-14T08:12:31.123Z""#))
        }
        #expect(schemas.requestCount == 2)
    }

    /// Debezium encodes a local time as if it were UTC.
    @Test(arguments: [("", "2025-09-14T08:12:31.123Z"), ("zone: Asia/Shanghai", "2025-09-14T00:12:31.123Z")])
    func timeWithoutAZoneUsesTheZoneOfTheInput(zone: String, expected: String) throws {
        let schemas = StubSchemaSource()
        let type = #"{"type":"long","connect.name":"io.debezium.time.Timestamp"}}]}"#
        schemas.responses[7] = .schema(RegisteredSchema(text: PrefixedValueTests.click + type))
        let mapper = RecordMapper(try mapping(zone), owners: TestOwners(), schemas: schemas)
        #expect(read(mapper, ann).contains("\"occurred_at\":\"\(expected)\""))
    }

    @Test func keysHaveSchemasOfTheirOwn() throws {
        let schemas = StubSchemaSource()
        schemas.responses[8] = .schema(RegisteredSchema(text: "\"string\""))
        let mapper = RecordMapper(try mapping(), owners: TestOwners(), schemas: schemas)
        let value = [0, 0, 0, 0, 9] + Array(#"{"who":"ann","at":"2025-09-14T08:12:31Z"}"#.utf8)
        #expect(read(mapper, value, key: [0, 0, 0, 0, 8, 6, 0x62, 0x6F, 0x62]).contains(#""customer_id":"bob""#))
        #expect(read(mapper, value, key: Array("eve".utf8)).contains(#""customer_id":"eve""#))
    }

    @Test func unreadableRecordsAreRejectedWithAReason() throws {
        let schemas = StubSchemaSource()
        schemas.responses[1] = .schema(RegisteredSchema(type: "PROTOBUF", text: "message A {}"))
        schemas.responses[2] = .schema(RegisteredSchema(text: "{}"))
        schemas.responses[7] = .schema(RegisteredSchema(text: PrefixedValueTests.click + "\"boolean\"}]}"))
        let mapper = RecordMapper(try mapping(), owners: TestOwners(), schemas: schemas)
        #expect(
            read(mapper, [0, 0, 0, 0, 1, 2])
                == "not_of_schema: schema 1: expected Avro or JSON, but the schema type is PROTOBUF"
        )
        #expect(
            read(mapper, [0, 0, 0, 0, 2, 2])
                == "not_of_schema: schema 2: expected a valid Avro schema: a type of the schema has no 'type'")
        #expect(
            read(mapper, [0, 0, 0, 0, 3, 2])
                == "unknown_schema: schema 3: the schema registry does not know the schema of the record")
        #expect(
            read(mapper, ann)
                == "not_of_schema: schema 7: expected a value that matches this schema: 5 bytes remain after the value"
        )
        let withoutRegistry = RecordMapper(try mapping(), owners: TestOwners())
        #expect(
            read(withoutRegistry, ann).hasPrefix(
                "unknown_schema: schema 7: expected schema_registry: { url: … } in the configuration"))
    }
}
