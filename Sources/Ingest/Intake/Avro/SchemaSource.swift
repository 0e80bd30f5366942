// The intake's interface to a schema registry.

/// Looks up schemas by id. Implementations cache the results.
package protocol SchemaSource: AnyObject {
    func schema(_ id: UInt32) -> SchemaLookup
}

package enum SchemaLookup: Equatable, Sendable {
    case schema(RegisteredSchema)
    /// The schema does not exist, so the record is rejected.
    case unknown
    /// The registry has not responded, so the record waits. The string gives the reason.
    case unreachable(String)
}

package struct RegisteredSchema: Equatable, Sendable {
    /// The schema type: AVRO, JSON or PROTOBUF.
    package var type: String
    package var text: String
    /// The definitions of the referenced schemas, dependencies first.
    package var references: [String]

    package init(type: String = "AVRO", text: String, references: [String] = []) {
        (self.type, self.text, self.references) = (type, text, references)
    }
}
