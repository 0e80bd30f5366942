// What records hold that are read directly and need the intake: who did not ask for it is told the line to write.

/// Each is mended by `intake: true` at the input.
package enum IntakeNeed: String, CaseIterable, Sendable {
    /// A schema registry's serializer wrote a zero and the number of a schema before the value.
    case schema = "a schema registry's serializer wrote them"
    /// A text holds the document in which a field stands.
    case document = "they hold documents in texts"

    /// nil if the intake would not read the record either, as far as that can be seen.
    init?(_ rejection: Rejection, _ value: UnsafeRawBufferPointer) {
        switch rejection.reason {
        case .notJSON where IntakeNeed.hasSchema(value): self = .schema
        case .missingField where rejection.expected == nil && IntakeNeed.holdsDocument(value): self = .document
        default: return nil
        }
    }

    /// The one that a rejection names already.
    package init?(namedBy rejection: Rejection) {
        guard let need = [IntakeNeed.schema, .document].first(where: { $0.expected == rejection.expected }) else {
            return nil
        }
        self = need
    }

    /// For people, behind "expected".
    var expected: String {
        switch self {
        case .schema:
            "JSON alone. A schema registry's serializer wrote this: it is read once the input has the line intake: true"
        case .document:
            "a value. The record holds a document in a text, which is read once the input has the line intake: true"
        }
    }

    private static func hasSchema(_ value: UnsafeRawBufferPointer) -> Bool { value.count > 5 && value[0] == 0 }

    /// `"{\"`: a text that begins as an object does.
    private static func holdsDocument(_ value: UnsafeRawBufferPointer) -> Bool {
        let begins: [UInt8] = [0x22, 0x7B, 0x5C, 0x22]
        return value.indices.dropLast(begins.count - 1).contains { at in
            value[at] == begins[0] && value[at..<at + begins.count].elementsEqual(begins)
        }
    }
}
