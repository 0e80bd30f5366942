// What a schema registry answers: a schema with the names of those that it needs, or an error.
import Model

package struct RegistryPage: Equatable, Sendable {
    package struct Reference: Hashable, Sendable {
        package var subject: String
        package var version: Int
    }

    /// Without its references.
    package var schema: RegisteredSchema
    package var references: [Reference]

    /// nil if `body` is no such answer.
    package init?(_ body: UnsafeRawBufferPointer) {
        let document = Document()
        guard let page = document.read(body), let text = page.member("schema")?.text else { return nil }
        schema = RegisteredSchema(type: page.member("schemaType")?.text ?? "AVRO", text: text)
        references = page.elements("references").compactMap { reference in
            guard let subject = reference.member("subject")?.text, let version = reference.member("version")?.integer
            else { return nil }
            return Reference(subject: subject, version: version)
        }
    }

    /// True if a registry says that it has no such thing, and not just any server. Of a wrong path Confluent's says 404 alone.
    package static func saysUnknown(_ body: UnsafeRawBufferPointer) -> Bool {
        let document = Document()
        return (document.read(body)?.member("error_code")?.integer).map { (40_400..<40_500).contains($0) } ?? false
    }
}
