// Decodes the schema registry wire format: a zero byte, the schema id, and then Avro or JSON.
import Codec
import Model

/// Converts values in the wire format to JSON, using schemas from a registry. Not thread-safe.
final class WireFormatDecoder {
    enum Outcome {
        /// The bytes are valid until the next call.
        case json(UnsafeRawBufferPointer)
        case rejected(Rejection)
        /// The registry has not responded. The string gives the reason.
        case waiting(String)
    }

    private enum Reader {
        case avro(AvroReader)
        case json
        case unusable(Rejection)
    }

    private let schemas: (any SchemaSource)?
    /// The cached readers by schema id.
    private var readers: [UInt32: Reader] = [:]
    private let text = ByteBuffer(capacity: 4_096)
    private static let maxCachedReaders = 1_000

    init(_ schemas: (any SchemaSource)?) { self.schemas = schemas }

    /// Converts a value to JSON. A value without the wire format's prefix is returned unchanged.
    func read(_ value: UnsafeRawBufferPointer) -> Outcome {
        guard SchemaPrefix.isPresent(value) else { return .json(value) }
        let payload = UnsafeRawBufferPointer(rebasing: value[SchemaPrefix.bytes...])
        // JSON is self-describing, so its schema is not requested.
        if isJSON(payload) { return .json(payload) }
        let id = UInt32(bigEndian: value.loadUnaligned(fromByteOffset: 1, as: UInt32.self))
        switch readers[id] ?? loadReader(id) {
        case .avro(let reader):
            text.removeAll()
            do throws(AvroFailure) { try reader.json(payload, into: text) } catch {
                return .rejected(
                    WireFormatDecoder.rejection(.notOfSchema, id, "a value that matches this schema: \(error.message)"))
            }
            return .json(text.bytes)
        case .json: return .json(payload)
        case .unusable(let rejection): return .rejected(rejection)
        case nil: return .waiting(waitReason)
        }
    }

    private var waitReason = ""

    private func isJSON(_ text: UnsafeRawBufferPointer) -> Bool {
        guard text.count >= 2 else { return false }
        switch (text[0], text[1]) {
        // In Avro, these bytes would be a negative number followed by one particular value, which is unlikely.
        case (UInt8(ascii: "{"), UInt8(ascii: "\"")), (UInt8(ascii: "{"), UInt8(ascii: "}")),
            (UInt8(ascii: "{"), 0...0x20),
            (UInt8(ascii: "["), UInt8(ascii: "{")), (UInt8(ascii: "["), 0...0x20):
            return true
        // In Avro, a quote is the length prefix of a 17-byte string, which is plausible.
        case (UInt8(ascii: "\""), _): return schemas == nil
        default: return false
        }
    }

    /// Returns the reader for a schema id, or nil if the registry has not responded.
    private func loadReader(_ id: UInt32) -> Reader? {
        let reader: Reader
        switch schemas?.schema(id) {
        case nil:
            reader = .unusable(
                WireFormatDecoder.rejection(
                    .unknownSchema, id,
                    "schema_registry: { url: … } in the configuration, because the schema is needed to decode the value"
                ))
        // Do not cache this result, because the schema may be registered later.
        case .unknown?: return .unusable(WireFormatDecoder.rejection(.unknownSchema, id, nil))
        case .unreachable(let reason)?:
            waitReason = reason
            return nil
        case .schema(let schema)?: reader = WireFormatDecoder.reader(schema, id)
        }
        if readers.count >= WireFormatDecoder.maxCachedReaders { readers.removeAll() }
        readers[id] = reader
        return reader
    }

    private static func reader(_ schema: RegisteredSchema, _ id: UInt32) -> Reader {
        switch schema.type {
        case "JSON": return .json
        case "AVRO":
            do throws(AvroFailure) { return .avro(try AvroReader(schema)) } catch {
                return .unusable(rejection(.notOfSchema, id, "a valid Avro schema: \(error.message)"))
            }
        default: return .unusable(rejection(.notOfSchema, id, "Avro or JSON, but the schema type is \(schema.type)"))
        }
    }

    private static func rejection(_ reason: RejectionReason, _ id: UInt32, _ expected: String?) -> Rejection {
        Rejection(reason, field: "schema \(id)", expected: expected)
    }
}

extension SourceMapping {
    /// True if some path refers to the record's key, so that the key has to be decoded too.
    var readsKeys: Bool {
        let conditions = (testConditions + backfillConditions + events.flatMap(\.when)).joined()
        let sources = events.flatMap { $0.fields.values.joined() }
        return (eventPaths + conditions.flatMap(\.allPaths) + sources.flatMap(\.paths)).contains { $0.root == .key }
    }
}
