// Schemas from a registry that answers as Confluent's does, which Apicurio, Karapace and Redpanda do too.
import HTTPClient
import Intake
import Model

/// Asks for a schema once and keeps it, for what a number means never changes. Not for two threads at once.
package final class SchemaRegistry: SchemaSource {
    /// A question that takes longer goes on while the caller does other things; ms.
    private static let mostWait: Int64 = 500
    /// After a question that failed, ms.
    private static let pause: Int64 = 1_000
    /// For so long a schema stays unknown, ms: it may come later, as to a copy of another registry.
    private static let unknownMilliseconds: Int64 = 60_000
    private static let schemasKept = 1_000
    private static let mostReferences = 100

    private struct NoAnswer: Error {
        var message: String
    }

    private let options: RegistryOptions
    private let clock: () -> Int64
    private let client: WebClient
    private var schemas: [UInt32: RegisteredSchema] = [:]
    /// Until when nobody asks for them again.
    private var unknown: [UInt32: Int64] = [:]
    /// Of the questions that a schema with references takes, until it is whole.
    private var answers: [String: (status: Int, body: ByteBuffer)] = [:]
    private var asked = ""
    private var failure: (message: String, until: Int64)?
    /// It has answered with a schema, so its address is right.
    private var isRegistry = false

    /// `clock` has ms for intervals.
    package init(_ options: RegistryOptions, clock: @escaping () -> Int64) {
        (self.options, self.clock) = (options, clock)
        var client = WebClient.Options(mostBytes: Limits.schemaBytes)
        (client.username, client.password) = (options.username, options.password)
        client.certificates = options.certificates
        self.client = WebClient(client)
    }

    package func schema(_ id: UInt32) -> SchemaAnswer {
        if let schema = schemas[id] { return .schema(schema) }
        if let until = unknown[id], clock() < until { return .unknown }
        do throws(NoAnswer) {
            guard let page = try page("/schemas/ids/\(id)") else {
                if unknown.count >= SchemaRegistry.schemasKept { unknown.removeAll() }
                unknown[id] = clock() + SchemaRegistry.unknownMilliseconds
                answers.removeAll()
                return .unknown
            }
            var schema = page.schema
            var seen: Set<RegistryPage.Reference> = []
            try collect(page.references, &seen, &schema.references)
            if schemas.count >= SchemaRegistry.schemasKept { schemas.removeAll() }
            schemas[id] = schema
            answers.removeAll()
            return .schema(schema)
        } catch { return .unreachable("schema registry \(options.url): \(error.message)") }
    }

    /// Those that others need come first. One that is not there is left out: who reads the schema says what is missing.
    private func collect(
        _ references: [RegistryPage.Reference], _ seen: inout Set<RegistryPage.Reference>, _ texts: inout [String]
    ) throws(NoAnswer) {
        for reference in references
        where seen.count < SchemaRegistry.mostReferences && seen.insert(reference).inserted {
            let path = "/subjects/\(SchemaRegistry.escaped(reference.subject))/versions/\(reference.version)"
            guard let page = try page(path) else { continue }
            try collect(page.references, &seen, &texts)
            texts.append(page.schema.text)
        }
    }

    /// A subject may hold any sign, a slash too.
    private static func escaped(_ subject: String) -> String {
        let digits = Array("0123456789ABCDEF")
        return subject.utf8.map { byte in
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F: String(Unicode.Scalar(byte))
            default: "%\(digits[Int(byte >> 4)])\(digits[Int(byte & 15)])"
            }
        }.joined()
    }

    /// nil if the registry does not know it.
    private func page(_ path: String) throws(NoAnswer) -> RegistryPage? {
        let answer = try answer(path)
        switch answer.status {
        case 200:
            guard let page = RegistryPage(answer.body.bytes) else {
                throw failed("it answers, and not with a schema: is this the address of a registry?")
            }
            isRegistry = true
            return page
        case 404:
            // A wrong address knows no schema either, and every record would be rejected for it. A registry says what is missing; a file server in
            // its place has the folder at least.
            if !isRegistry && !RegistryPage.saysUnknown(answer.body.bytes) {
                guard try self.answer("/schemas/ids/").status != 404 else {
                    throw failed("there is no registry at this address (Apicurio's ends with /apis/ccompat/v7)")
                }
            }
            return nil
        case 401, 403: throw failed("it refuses username and password (HTTP status \(answer.status))")
        default: throw failed("it answers with HTTP status \(answer.status)")
        }
    }

    private func answer(_ path: String) throws(NoAnswer) -> (status: Int, body: ByteBuffer) {
        while true {
            if let answer = answers[path] { return answer }
            if let failure, clock() < failure.until { throw NoAnswer(message: failure.message) }
            // A question for another schema may still be on its way.
            if !client.isAsking {
                asked = path
                client.ask(options.url + path)
            }
            switch client.wait(SchemaRegistry.mostWait, clock: clock) {
            case .pending: throw NoAnswer(message: "no answer yet")
            case .failure(let message): throw failed(message)
            case .answer(let status, let body): answers[asked] = (status, body)
            }
        }
    }

    /// Everything is asked anew after a while.
    private func failed(_ message: String) -> NoAnswer {
        answers.removeAll()
        failure = (message, clock() + SchemaRegistry.pause)
        return NoAnswer(message: message)
    }
}
