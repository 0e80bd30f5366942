// Parses a schema registry's response, which is either a schema with its references or an error.
import Model

package struct RegistryResponse: Equatable, Sendable {
    package struct Reference: Hashable, Sendable {
        package var subject: String
        package var version: Int
    }

    /// The schema, with its references still unresolved.
    package var schema: RegisteredSchema
    package var references: [Reference]

    /// Returns nil if `body` is not a schema response.
    package init?(_ body: UnsafeRawBufferPointer) {
        let document = Document()
        guard let root = document.read(body), let text = root.member("schema")?.text else { return nil }
        schema = RegisteredSchema(type: root.member("schemaType")?.text ?? "AVRO", text: text)
        references = root.elements("references").compactMap { reference in
            guard let subject = reference.member("subject")?.text, let version = reference.member("version")?.integer
            else { return nil }
            return Reference(subject: subject, version: version)
        }
    }

    /// Returns true if `body` is a registry's own "not found" error, as opposed to a 404 from any other server. For a
    /// wrong path, Confluent's registry returns the plain error code 404.
    package static func isNotFoundError(_ body: UnsafeRawBufferPointer) -> Bool {
        let document = Document()
        return (document.read(body)?.member("error_code")?.integer).map { (40_400..<40_500).contains($0) } ?? false
    }
}
