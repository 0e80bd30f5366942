// Fuzzes the Avro decoder. For any record and schema that it accepts, the output must be valid JSON, bounded in size
// and deterministic.
import Codec
import Intake
import Model

extension FuzzTarget {
    /// The first byte selects either a built-in schema or a schema that is read from the input. The rest is the record.
    static let avro = FuzzTarget(
        "avro",
        tokens: [
            "{\"type\":", "\"record\"", "\"name\":\"A\"", "\"fields\":[", "\"enum\"", "\"symbols\":[", "\"array\"",
            "\"items\":", "\"map\"", "\"values\":", "\"fixed\"", "\"size\":", "\"null\"", "\"long\"", "\"bytes\"",
            "\"logicalType\":", "\"decimal\"", "\"scale\":", "\"namespace\":", "\"connect.name\":",
        ], check: { bytes throws(Finding) in try AvroCheck(bytes).run() })
}

private struct AvroCheck {
    private let schema: String
    private let record: UnsafeRawBufferPointer

    private static let schemas = [
        #"""
        {"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":["null","string"]},
         {"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A","B"]}},
         {"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
         {"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},{"name":"before","type":["null","Order"]}]}
        """#,
        #"{"type":"array","items":["null","boolean",{"type":"array","items":"null"}]}"#,
        #"{"type":"map","values":["float","double","int",{"type":"fixed","name":"f","size":3},"bytes"]}"#,
        #"{"type":"record","name":"List","fields":[{"name":"rest","type":{"type":"map","values":"List"}}]}"#,
        #"["string",{"type":"int","logicalType":"date"},{"type":"bytes","logicalType":"big-decimal"}]"#,
        #"""
        [{"type":"fixed","name":"d","size":20,"logicalType":"decimal","scale":30},
         {"type":"long","logicalType":"local-timestamp-nanos"},{"type":"int","logicalType":"time-millis"},
         {"type":"record","name":"io.debezium.data.VariableScaleDecimal","fields":[{"name":"scale","type":"int"},
          {"name":"value","type":"bytes"}]}]
        """#,
    ]

    init(_ bytes: UnsafeRawBufferPointer) {
        var inputReader = FuzzInputReader(bytes)
        let choice = Int(inputReader.byte()) % (AvroCheck.schemas.count + 1)
        schema = choice < AvroCheck.schemas.count ? AvroCheck.schemas[choice] : inputReader.text()
        record = inputReader.remaining
    }

    func run() throws(Finding) {
        guard let decodedJSON = try json() else { return }
        // Wrap the output in an object, because it may be a bare string or number. That adds one level of nesting.
        let object = ByteBuffer()
        object.append(contentsOf: "{\"a\":")
        object.append(contentsOf: decodedJSON)
        object.append(contentsOf: "}")
        try Finding.require(
            StrictJSON.isObject(object.bytes, depth: Limits.jsonDepth + 1), "the output is not valid JSON")
        // The last value that is written may exceed the limit.
        let maxBytes = Limits.avroTextBytes + 64 * record.count + 10_000
        try Finding.require(decodedJSON.count <= maxBytes, "\(record.count) bytes expand to \(decodedJSON.count)")
        try Finding.require(try json() == decodedJSON, "decoding it again gives a different result")
    }

    /// Returns the record as JSON, or nil if it is rejected.
    private func json() throws(Finding) -> [UInt8]? {
        let text = ByteBuffer()
        do throws(AvroFailure) {
            try AvroReader(RegisteredSchema(text: schema)).json(record, into: text)
        } catch {
            try Finding.require(!error.message.isEmpty, "rejected without a reason")
            return nil
        }
        return text.array
    }
}
