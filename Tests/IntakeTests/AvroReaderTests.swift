// Tests that Avro is converted to JSON according to its schema, and that invalid data and schemas are rejected.
import Model
import TestSupport
import Testing

@testable import Intake

@Suite struct AvroReaderTests {
    private func json(_ schema: String, _ bytes: [UInt8], references: [String] = []) throws(AvroFailure) -> String {
        let reader = try AvroReader(RegisteredSchema(text: schema, references: references))
        let text = ByteBuffer()
        let result = bytes.withUnsafeBytes { bytes in
            Result { () throws(AvroFailure) in try reader.json(bytes, into: text) }
        }
        try result.get()
        return String(decoding: text.bytes, as: UTF8.self)
    }

    private func failure(_ schema: String, _ bytes: [UInt8]) -> String? {
        do throws(AvroFailure) { _ = try json(schema, bytes) } catch { return error.message }
        return nil
    }

    @Test(
        arguments: [
            ("\"null\"", [], "null"), ("\"boolean\"", [1], "true"), ("\"int\"", [0x7F], "-64"),
            ("\"long\"", [0x80, 1], "64"),
            ("\"long\"", [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 1], "-9223372036854775808"),
            ("\"float\"", [0xCD, 0xCC, 0xCC, 0x3D], "0.1"), ("\"double\"", [0, 0, 0, 0, 0, 0, 0xF8, 0x7F], "\"nan\""),
            ("\"double\"", [0x9A, 0x99, 0x99, 0x99, 0x99, 0x99, 0xB9, 0x3F], "0.1"),
            ("\"string\"", [6, 0x22, 0xC3, 0xA9], #""\"é""#), ("\"bytes\"", [8, 1, 2, 3, 4], "\"AQIDBA==\""),
            (#"{"type":"fixed","name":"f","size":2}"#, [0xFF, 0xFE], "\"//4=\""),
            (#"{"type":"enum","name":"e","symbols":["A","B"]}"#, [2], "\"B\""),
            (#"{"type":"array","items":"int"}"#, [3, 4, 2, 4, 2, 6, 0], "[1,2,3]"),
            (#"{"type":"map","values":"int"}"#, [2, 2, 0x61, 2, 0], #"{"a":1}"#),
            (#"["null","int"]"#, [2, 2], "1"), (#"["null",{"type":"string"}]"#, [0], "null"),
        ] as [(String, [UInt8], String)])
    func everyTypeIsConvertedToJSON(schema: String, bytes: [UInt8], expected: String) throws {
        #expect(try json(schema, bytes) == expected)
    }

    @Test(
        arguments: [
            (#"{"type":"int","logicalType":"date"}"#, [242, 189, 2], "\"2025-09-14\""),
            (#"{"type":"int","logicalType":"time-millis"}"#, [176, 166, 151, 28], "\"08:12:31\""),
            (#"{"type":"long","logicalType":"timestamp-millis"}"#, [0], "\"1970-01-01T00:00:00.000Z\""),
            (#"{"type":"long","logicalType":"timestamp-micros"}"#, [1], "\"1969-12-31T23:59:59.999Z\""),
            (
                #"{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}"#, [0xD0, 0x0F],
                "\"1970-01-01T00:00:00.001\""
            ),
            (#"{"type":"long","logicalType":"local-timestamp-millis"}"#, [2], "\"1970-01-01T00:00:00.001\""),
            (#"{"type":"string","logicalType":"timestamp-millis"}"#, [2, 0x61], "\"a\""),
            (#"{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}"#, [4, 0xFF, 0x38], "-2.00"),
            (#"{"type":"bytes","logicalType":"decimal","precision":9}"#, [2, 7], "7"),
            (
                #"{"type":"fixed","name":"d","size":9,"logicalType":"decimal","precision":20,"scale":3}"#,
                [0, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF], "18446744073709551.615"
            ),
            (#"{"type":"bytes","logicalType":"big-decimal"}"#, [6, 2, 0x7B, 2], "12.3"),
            (
                #"{"type":"fixed","name":"u","size":16,"logicalType":"uuid"}"#,
                [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15], "\"00010203-0405-0607-0809-0a0b0c0d0e0f\""
            ),
            (
                #"{"type":"record","name":"VariableScaleDecimal","namespace":"io.debezium.data","fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}"#,
                [4, 4, 4, 0xD2], "12.34"
            ),
        ] as [(String, [UInt8], String)])
    func logicalTypesAreApplied(schema: String, bytes: [UInt8], expected: String) throws {
        #expect(try json(schema, bytes) == expected)
    }

    @Test func binaryDecimalsOfAnyLengthKeepAllTheirDigits() {
        func text(_ bytes: [UInt8], _ scale: Int) -> String? {
            let text = ByteBuffer()
            return bytes.withUnsafeBytes { BinaryDecimal.append($0, scale: scale, to: text) }
                ? String(decoding: text.bytes, as: UTF8.self) : nil
        }
        #expect(text([0x80, 0, 0, 0, 0, 0, 0, 0], 2) == "-92233720368547758.08")
        #expect(text([0x80, 0, 0, 0, 0, 0, 0, 0, 0], 0) == "-2361183241434822606848")
        #expect(text([1], 20) == "0.00000000000000000001")
        #expect(text([0xFF], 20) == "-0.00000000000000000001")
        #expect(text([5], -3) == "5000")
        #expect(text([0], -3) == "0")
        #expect(text([0, 0, 0, 0, 0, 0, 0, 0, 0], 2) == "0.00")
        #expect(text([], 0) == nil)
        #expect(text([1], .min) == nil)
        #expect(text([UInt8](repeating: 1, count: 65), 0) == nil)
        // Compare the general path with the fast path for 64-bit values.
        var random = RandomSource(seed: 1)
        for _ in 0..<2_000 {
            let value = Int64(bitPattern: random.next()) >> random.int64(0...63)
            let short = (0..<8).map { UInt8(truncatingIfNeeded: value >> (56 - 8 * $0)) }
            let scale = random.int(0...18)
            #expect(text([value < 0 ? 0xFF : 0] + short, scale) == text(short, scale), "\(value), \(scale)")
        }
    }

    /// Nested types inherit the namespace, and a type may refer to itself or to types in other schemas. Default values
    /// do not affect the encoding.
    @Test func namedTypesAreResolved() throws {
        let line =
            #"{"type":"record","name":"Line","namespace":"shop.parts","fields":[{"name":"n","type":"int","default":1}]}"#
        let order = #"""
            {"type":"record","name":"shop.Order","aliases":["Old"],"fields":[
              {"name":"line","type":"shop.parts.Line"},{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A"]}},
              {"name":"again","type":"Kind"},{"name":"before","type":["null","Order"],"default":null}]}
            """#
        let text = try json(order, [2, 0, 0, 2, 4, 0, 0, 0], references: [line])
        #expect(
            text
                == #"{"line":{"n":1},"kind":"A","again":"A","before":{"line":{"n":2},"kind":"A","again":"A","before":null}}"#
        )
        #expect(failure(order, []) == "the schema uses the undefined type 'shop.parts.Line'")
    }

    private static let list =
        #"{"type":"record","name":"List","fields":[{"name":"next","type":["null","List"]}]}"#

    /// A count of 2^60, a negative length or a record that contains itself must not exhaust memory, hang or crash.
    @Test(
        arguments: [
            ("\"string\"", [6, 0x61], "the value is truncated"),
            ("\"string\"", [1], "the length prefix is negative"),
            (
                "\"string\"", [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20],
                "the value is truncated"
            ),
            ("\"string\"", [2, 0xFF], "the string is not valid UTF-8"), ("\"int\"", [], "the value is truncated"),
            ("\"int\"", [0x80, 0x80, 0x80, 0x80, 0x10], "2147483648 does not fit in an int"),
            ("\"long\"", [UInt8](repeating: 0xFF, count: 11), "a number is longer than 64 bits"),
            ("\"int\"", [0, 0], "1 byte remains after the value"),
            (#"["int"]"#, [2], "union or enum index 1 is out of range for 1 choice"),
            (#"["null","int"]"#, [4], "union or enum index 2 is out of range for 2 choices"),
            (
                #"{"type":"enum","name":"e","symbols":[]}"#, [1],
                "union or enum index -1 is out of range for 0 choices"
            ),
            (
                #"{"type":"array","items":"null"}"#, [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20, 0],
                "the decoded value is too large for 10 bytes of input"
            ),
            (
                #"{"type":"array","items":"null"}"#, [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 1, 0],
                "the decoded value is too large for 11 bytes of input"
            ),
            (
                list, [UInt8](repeating: 2, count: 100),
                String(repeating: "/next", count: 63) + ": the value is nested more than 64 levels deep"
            ),
            (
                #"{"type":"record","name":"A","fields":[{"name":"a","type":"A"}]}"#, [],
                String(repeating: "/a", count: 63) + ": the value is nested more than 64 levels deep"
            ),
        ] as [(String, [UInt8], String)])
    func invalidDataIsRejected(schema: String, bytes: [UInt8], expected: String) {
        let found = failure(schema, bytes)
        #expect(found == expected)
    }

    @Test(arguments: [
        ("{", "the schema is not valid JSON"), ("{}", "a type in the schema has no 'type'"),
        ("3", "a type in the schema is not a name, an object or a list"),
        (#"["null",["int"]]"#, "the schema has a union directly inside another union"),
        (#"{"type":"record"}"#, "a type in the schema has no 'name'"),
        (#"{"type":"array"}"#, "an array or map in the schema has no 'items' or 'values'"),
        (#"{"type":"fixed","name":"f","size":-1}"#, "a fixed type in the schema has no 'size'"),
        (#"{"type":"record","name":"r","fields":[{}]}"#, "a field in the schema lacks 'name' or 'type'"),
    ])
    func invalidSchemasAreRejected(schema: String, expected: String) {
        #expect(failure(schema, []) == expected)
    }
}
