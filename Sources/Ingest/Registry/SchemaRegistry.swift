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
    private static let maxReferences = 100

    private struct RequestFailure: Error {
        var message: String
    }

    private let options: RegistryOptions
    private let clock: () -> Int64
    private let client: WebClient
    private var schemas: [UInt32: RegisteredSchema] = [:]
    /// For each unknown schema id, the time until which it is not requested again.
    private var notFoundUntil: [UInt32: Int64] = [:]
    /// The responses by path. A schema with references takes several requests, whose responses are kept until it is
    /// complete.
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

    package func schema(_ id: UInt32) -> SchemaLookup {
        if let schema = schemas[id] { return .schema(schema) }
        if let until = notFoundUntil[id], clock() < until { return .unknown }
        do throws(RequestFailure) {
            guard let lookup = try lookup("/schemas/ids/\(id)") else {
                if notFoundUntil.count >= SchemaRegistry.maxCachedSchemas { notFoundUntil.removeAll() }
                notFoundUntil[id] = clock() + SchemaRegistry.notFoundCacheMilliseconds
                responses.removeAll()
                return .unknown
            }
            var schema = lookup.schema
            var seen: Set<RegistryResponse.Reference> = []
            try fetchReferences(lookup.references, &seen, &schema.references)
            if schemas.count >= SchemaRegistry.maxCachedSchemas { schemas.removeAll() }
            schemas[id] = schema
            responses.removeAll()
            return .schema(schema)
        } catch { return .unreachable("schema registry \(options.url): \(error.message)") }
    }

    /// Fetches referenced schemas recursively, dependencies first. A missing one is skipped, because the schema parser
    /// reports what is missing.
    private func fetchReferences(
        _ references: [RegistryResponse.Reference], _ seen: inout Set<RegistryResponse.Reference>,
        _ texts: inout [String]
    ) throws(RequestFailure) {
        for reference in references
        where seen.count < SchemaRegistry.maxReferences && seen.insert(reference).inserted {
            let path = "/subjects/\(SchemaRegistry.escaped(reference.subject))/versions/\(reference.version)"
            guard let lookup = try lookup(path) else { continue }
            try fetchReferences(lookup.references, &seen, &texts)
            texts.append(lookup.schema.text)
        }
    }

    /// Percent-encodes a subject, which may contain any character, including a slash.
    private static func escaped(_ subject: String) -> String {
        let digits = Array("0123456789ABCDEF")
        return subject.utf8.map { byte in
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F: String(Unicode.Scalar(byte))
            default: "%\(digits[Int(byte >> 4)])\(digits[Int(byte & 15)])"
            }
        }.joined()
    }

    /// Fetches and parses a schema. Returns nil if the registry does not have it.
    private func lookup(_ path: String) throws(RequestFailure) -> RegistryResponse? {
        let response = try response(path)
        switch response.status {
        case 200:
            guard let lookup = RegistryResponse(response.body.bytes) else {
                throw recordFailure("the response is not a schema: is this the URL of a registry?")
            }
            hasReturnedSchema = true
            return lookup
        case 404:
            // A wrong URL also returns 404, and would cause every record to be rejected. A real registry says in the
            // body what is missing, and a file server that stands in for one at least has the directory.
            if !hasReturnedSchema && !RegistryResponse.isNotFoundError(response.body.bytes) {
                guard try self.response("/schemas/ids/").status != 404 else {
                    throw recordFailure("there is no registry at this URL (Apicurio's ends with /apis/ccompat/v7)")
                }
            }
            return nil
        case 401, 403: throw recordFailure("the username and password were rejected (HTTP status \(response.status))")
        default: throw recordFailure("unexpected HTTP status \(response.status)")
        }
    }

    private func response(_ path: String) throws(RequestFailure) -> (status: Int, body: ByteBuffer) {
        while true {
            if let response = responses[path] { return response }
            if let failure, clock() < failure.until { throw RequestFailure(message: failure.message) }
            // A request for another schema may still be in flight.
            if !client.isRequestInFlight {
                requestedPath = path
                client.start(options.url + path)
            }
            switch client.wait(SchemaRegistry.maxWait, clock: clock) {
            case .pending: throw RequestFailure(message: "no response yet")
            case .failure(let message): throw recordFailure(message)
            case .response(let status, let body): responses[requestedPath] = (status, body)
            }
        }
    }

    /// Records a failure and discards the responses so far. All requests are repeated after `retryDelay`.
    private func recordFailure(_ message: String) -> RequestFailure {
        responses.removeAll()
        failure = (message, clock() + SchemaRegistry.retryDelay)
        return RequestFailure(message: message)
    }
}
