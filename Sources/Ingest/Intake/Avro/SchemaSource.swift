// What the intake asks of a schema registry.

/// Schemas by their number. Answers are kept.
package protocol SchemaSource: AnyObject {
    func schema(_ id: UInt32) -> SchemaAnswer
}

package enum SchemaAnswer: Equatable, Sendable {
    case schema(RegisteredSchema)
    /// There is no such schema: the record is rejected.
    case unknown
    /// No answer, and why: the record waits.
    case unreachable(String)
}

package struct RegisteredSchema: Equatable, Sendable {
    /// AVRO, JSON or PROTOBUF.
    package var type: String
    package var text: String
    /// Texts of the schemas that it names, those first that others need.
    package var references: [String]

    package init(type: String = "AVRO", text: String, references: [String] = []) {
        (self.type, self.text, self.references) = (type, text, references)
    }
}
