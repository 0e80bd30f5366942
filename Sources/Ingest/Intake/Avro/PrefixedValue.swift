// Values as the serializers of a schema registry write them: a zero, the number of their schema, and then Avro or JSON.
import Codec
import Model

/// Reads them as JSON, by the schemas that a registry knows. Not for two threads at once.
final class PrefixedValue {
    enum Reading {
        /// Valid until the next call.
        case json(UnsafeRawBufferPointer)
        case rejected(Rejection)
        /// The registry does not answer, and why.
        case waiting(String)
    }

    private enum Reader {
        case avro(AvroReader)
        case json
        case unusable(Rejection)
    }

    private let schemas: (any SchemaSource)?
    /// By the numbers of their schemas.
    private var readers: [UInt32: Reader] = [:]
    private let text = ByteBuffer(capacity: 4_096)
    private static let readersKept = 1_000

    init(_ schemas: (any SchemaSource)?) { self.schemas = schemas }

    /// What has no such number before it is left as it is.
    func read(_ value: UnsafeRawBufferPointer) -> Reading {
        guard SchemaPrefix.isBefore(value) else { return .json(value) }
        let rest = UnsafeRawBufferPointer(rebasing: value[SchemaPrefix.bytes...])
        // An object says itself what it is, and nobody is asked for its schema.
        if isJSON(rest) { return .json(rest) }
        let id = UInt32(bigEndian: value.loadUnaligned(fromByteOffset: 1, as: UInt32.self))
        switch readers[id] ?? find(id) {
        case .avro(let reader):
            text.removeAll()
            do throws(AvroFailure) { try reader.json(rest, into: text) } catch {
                return .rejected(
                    PrefixedValue.rejection(.notOfSchema, id, "a value that was written by it: \(error.message)"))
            }
            return .json(text.bytes)
        case .json: return .json(rest)
        case .unusable(let rejection): return .rejected(rejection)
        case nil: return .waiting(waitsFor)
        }
    }

    private var waitsFor = ""

    private func isJSON(_ text: UnsafeRawBufferPointer) -> Bool {
        guard text.count >= 2 else { return false }
        switch (text[0], text[1]) {
        // As Avro it would begin with a number below zero, and go on with a certain one.
        case (UInt8(ascii: "{"), UInt8(ascii: "\"")), (UInt8(ascii: "{"), UInt8(ascii: "}")),
            (UInt8(ascii: "{"), 0...0x20),
            (UInt8(ascii: "["), UInt8(ascii: "{")), (UInt8(ascii: "["), 0...0x20):
            return true
        // As Avro it may well be a text of 17 letters.
        case (UInt8(ascii: "\""), _): return schemas == nil
        default: return false
        }
    }

    /// nil if the registry does not answer.
    private func find(_ id: UInt32) -> Reader? {
        let reader: Reader
        switch schemas?.schema(id) {
        case nil:
            reader = .unusable(
                PrefixedValue.rejection(
                    .unknownSchema, id,
                    "schema_registry: { url: … } in the configuration, for it says how to read the value"))
        // It may be there later.
        case .unknown?: return .unusable(PrefixedValue.rejection(.unknownSchema, id, nil))
        case .unreachable(let reason)?:
            waitsFor = reason
            return nil
        case .schema(let schema)?: reader = PrefixedValue.reader(schema, id)
        }
        if readers.count >= PrefixedValue.readersKept { readers.removeAll() }
        readers[id] = reader
        return reader
    }

    private static func reader(_ schema: RegisteredSchema, _ id: UInt32) -> Reader {
        switch schema.type {
        case "JSON": return .json
        case "AVRO":
            do throws(AvroFailure) { return .avro(try AvroReader(schema)) } catch {
                return .unusable(rejection(.notOfSchema, id, "a schema of Avro: \(error.message)"))
            }
        default: return .unusable(rejection(.notOfSchema, id, "Avro or JSON, and it is for \(schema.type)"))
        }
    }

    private static func rejection(_ reason: RejectionReason, _ id: UInt32, _ expected: String?) -> Rejection {
        Rejection(reason, field: "schema \(id)", expected: expected)
    }
}

extension SourceMapping {
    /// Some place is in the record's key, so that this has to be read as well.
    var readsKeys: Bool {
        let conditions = (tests + backfills + events.flatMap(\.when)).joined()
        let sources = events.flatMap { $0.fields.values.joined() }
        return (each + conditions.flatMap(\.allPlaces) + sources.flatMap(\.places)).contains { $0.root == .key }
    }
}
