// A client for Confluent's schema registry API, which Apicurio, Karapace and Redpanda also implement.
import HTTPClient
import Intake
import Model

/// Fetches each schema once and caches it, because the schema for an id never changes. Not thread-safe.
package final class SchemaRegistry: SchemaSource {
    /// How long a call waits for a response, in ms. A slower request stays in flight while the caller does other work.
    private static let maxWait: Int64 = 500
    /// The delay before a failed request is retried, in ms.
    private static let retryDelay: Int64 = 1_000
    /// How long a "not found" result is cached, in ms. The schema may appear later, for example in a replica of another
    /// registry.
    private static let notFoundCacheMilliseconds: Int64 = 60_000
    private static let maxCachedSchemas = 1_000

    private struct CacheKey: Hashable {
        var id: SchemaID
        var subject: String
    }

    private let options: RegistryOptions
    private let clock: () -> Int64
    private let client: WebClient
    /// The results of earlier lookups. A result expires only if the schema or one of its references was not found.
    private var cache: [CacheKey: (lookup: SchemaLookup, expiresAt: Int64)] = [:]
    /// The responses by path. Fetching a schema with references takes several requests, so the responses are kept until
    /// the whole schema has arrived.
    private var responses: [String: (status: Int, body: ByteBuffer)] = [:]
    private var requestedPath = ""
    private var failure: (message: String, until: Int64)?
    /// True once the server has returned a schema, which proves that the URL is correct.
    private var hasReturnedSchema = false

    /// `clock` returns milliseconds and is used only to measure intervals.
    package init(_ options: RegistryOptions, clock: @escaping () -> Int64) {
        (self.options, self.clock) = (options, clock)
        var client = WebClient.Options(maxResponseBytes: Limits.schemaBytes)
        (client.username, client.password) = (options.username, options.password)
        client.certificates = options.certificates
        self.client = WebClient(client)
    }

    package func schema(_ id: SchemaID, subject: String) -> SchemaLookup {
        let key = CacheKey(id: id, subject: subject)
        if let cached = cache[key], clock() < cached.expiresAt { return cached.lookup }
        let schema: RegisteredSchema?
        do throws(TextFailure) { schema = try fetch(id, subject) } catch {
            return .unreachable("schema registry \(options.url): \(error.text)")
        }
        responses.removeAll()
        let lookup = schema.map(SchemaLookup.schema) ?? .unknown
        let isComplete = schema?.missingReferences.isEmpty == true
        if cache.count >= SchemaRegistry.maxCachedSchemas { cache.removeAll() }
        cache[key] = (lookup, isComplete ? .max : clock() + SchemaRegistry.notFoundCacheMilliseconds)
        return lookup
    }

    /// Fetches a schema with its references. Returns nil if the registry does not have it.
    private func fetch(_ id: SchemaID, _ subject: String) throws(TextFailure) -> RegisteredSchema? {
        guard let found = try lookup(try path(id, subject)) else { return nil }
        var schema = found.schema
        var seen: Set<RegistryResponse.Reference> = []
        // JSON is read without its schema.
        if schema.type != "JSON" { try fetchReferences(found.references, &seen, into: &schema) }
        return schema
    }

    /// Returns the path at which to look up a schema.
    private func path(_ id: SchemaID, _ subject: String) throws(TextFailure) -> String {
        guard case .number = id else { return "/schemas/guids/\(id)" }
        // With a subject, the registry searches all contexts. Without one, it searches only the default context.
        let withSubject = "/schemas/ids/\(id)?subject=\(subject.percentEncoded)"
        // The producer may have registered the schema under a different subject. The registry may then report `subject`
        // as unknown or forbidden, so fall back to a request without it.
        return [400, 403, 404, 422].contains(try response(withSubject).status) ? "/schemas/ids/\(id)" : withSubject
    }

    /// Fetches referenced schemas recursively, dependencies first.
    private func fetchReferences(
        _ references: [RegistryResponse.Reference], _ seen: inout Set<RegistryResponse.Reference>,
        into schema: inout RegisteredSchema
    ) throws(TextFailure) {
        let isAvro = schema.type == "AVRO"
        for var reference in references where seen.count < Limits.schemaImports {
            // An Avro schema must be defined only once, under whichever names it is referred to.
            if isAvro { reference.name = "" }
            guard seen.insert(reference).inserted else { continue }
            // Old records may refer to a version that has since been soft-deleted.
            let path =
                "/subjects/\(reference.subject.percentEncoded)/versions/\(reference.version)?deleted=true"
            guard let lookup = try lookup(path) else {
                schema.missingReferences.append(reference)
                continue
            }
            try fetchReferences(lookup.references, &seen, into: &schema)
            if isAvro {
                schema.references.append(lookup.schema.text)
            } else if !seen.contains(where: { $0.name == reference.name && $0.version > reference.version }) {
                // Two files may import different versions of a third. The newest can read what the others describe.
                schema.imports[reference.name] = lookup.schema.text
            }
        }
    }

    /// Fetches and parses a schema. Returns nil if the registry does not have it.
    private func lookup(_ path: String) throws(TextFailure) -> RegistryResponse? {
        let response = try response(path)
        switch response.status {
        case 200:
            guard let lookup = RegistryResponse(response.body.bytes) else {
                throw recordFailure("the response is not a schema: is this the URL of a registry?")
            }
            hasReturnedSchema = true
            return lookup
        case 404:
            // A wrong URL also returns 404, and would cause every record to be rejected. A real registry's error body
            // says what is missing.
            if !hasReturnedSchema, !RegistryResponse.isNotFoundError(response.body.bytes), try !isRegistry() {
                throw recordFailure(
                    "there is no registry at this URL (for Apicurio, the URL ends with /apis/ccompat/v7)")
            }
            return nil
        case 401, 403:
            let credentials = options.token == nil ? "the username and password were" : "Kafka's token was"
            throw recordFailure("\(credentials) rejected (HTTP status \(response.status))")
        default: throw recordFailure("unexpected HTTP status \(response.status)")
        }
    }

    /// Checks whether the URL points to a registry. Called after a 404 response that lacked a registry error body. Two
    /// kinds of server pass the check. One is a file server that stands in for a registry, and so has a `/schemas/ids/`
    /// directory. The other is a real registry without the GUID route, which still returns a proper error body for an
    /// unknown numeric id.
    private func isRegistry() throws(TextFailure) -> Bool {
        if try response("/schemas/ids/").status != 404 { return true }
        let unknown = try response("/schemas/ids/\(Int32.max)")
        return withExtendedLifetime(unknown.body) { RegistryResponse.isNotFoundError(unknown.body.bytes) }
    }

    private func response(_ path: String) throws(TextFailure) -> (status: Int, body: ByteBuffer) {
        while true {
            if let response = responses[path] { return response }
            if let failure, clock() < failure.until { throw TextFailure(text: failure.message) }
            // A request for another schema may still be in flight.
            if !client.isRequestInFlight {
                if let currentToken = options.token {
                    guard let token = currentToken() else {
                        throw recordFailure("there is no valid token: rfmd gets one only when it connects to Kafka")
                    }
                    client.use(bearerToken: token)
                }
                requestedPath = path
                client.start(options.url + path)
            }
            switch client.wait(SchemaRegistry.maxWait, clock: clock) {
            case .pending: throw TextFailure(text: "no response yet")
            case .failure(let message): throw recordFailure(message)
            case .response(let status, let body): responses[requestedPath] = (status, body)
            }
        }
    }

    /// Records a failure and discards the responses so far. All requests are repeated after `retryDelay`.
    private func recordFailure(_ message: String) -> TextFailure {
        responses.removeAll()
        failure = (message, clock() + SchemaRegistry.retryDelay)
        return TextFailure(text: message)
    }
}
