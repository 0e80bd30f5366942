// Tests fetching schemas by id from a schema registry, including caching and retries during an outage.
import Foundation
import Intake
import Synchronization
import TestSupport
import Testing

@testable import Registry

extension SchemaRegistry {
    fileprivate func schema(_ number: UInt32) -> SchemaLookup { answer(.number(number)) }

    /// Asks again until the request has ended, as the intake does. On a busy machine, even the mock can be slow.
    fileprivate func answer(_ id: SchemaID, subject: String = "orders-value") -> SchemaLookup {
        while true {
            let lookup = schema(id, subject: subject)
            guard case .unreachable(let reason) = lookup, reason.hasSuffix("no response yet") else { return lookup }
        }
    }
}

@Suite struct SchemaRegistryTests {
    /// A millisecond clock that tracks real time. A test can also move it forward.
    private final class Clock {
        var offset: Int64 = 0

        func now() -> Int64 { Int64(ProcessInfo.processInfo.systemUptime * 1_000) + offset }
    }

    private let clock = Clock()

    private func registry(_ options: RegistryOptions) -> SchemaRegistry { SchemaRegistry(options, clock: clock.now) }

    @Test func everyRequestHasThePresentToken() throws {
        let server = try MockSchemaRegistry(
            ["schemas/ids/7": try MockSchemaRegistry.schemaResponse("\"int\"")], ["--token", "renewed"])
        let token = Mutex<String?>(nil)
        var options = RegistryOptions(url: server.url())
        options.token = { token.withLock { $0 } }
        let registry = registry(options)
        for (present, failure) in [
            (nil, "there is no valid token: rfmd gets one only when it connects to Kafka"),
            ("old", "Kafka's token was rejected (HTTP status 401)"),
        ] {
            token.withLock { $0 = present }
            #expect(registry.schema(7) == .unreachable("schema registry \(server.url()): \(failure)"))
            clock.offset += 2_000
        }
        token.withLock { $0 = "renewed" }
        #expect(registry.schema(7) == .schema(RegisteredSchema(text: "\"int\"")))
    }

    @Test func responsesAreCached() throws {
        let server = try MockSchemaRegistry([
            "schemas/ids/7": try MockSchemaRegistry.schemaResponse("\"int\""),
            "schemas/ids/8": try MockSchemaRegistry.schemaResponse("{}", ["schemaType": "JSON"]),
        ])
        let registry = registry(RegistryOptions(url: server.url() + "/"))
        for _ in 0..<3 {
            #expect(registry.schema(7) == .schema(RegisteredSchema(text: "\"int\"")))
            #expect(registry.schema(8) == .schema(RegisteredSchema(type: "JSON", text: "{}")))
            #expect(registry.schema(99) == .unknown)
        }
        let withSubject = [7, 8, 99].map { "/schemas/ids/\($0)?subject=orders-value" }
        #expect(try server.requestedPaths() == withSubject + ["/schemas/ids/99"])
        // An unknown schema is requested again later, because it may have been registered in the meantime.
        clock.offset += 61_000
        #expect(registry.schema(99) == .unknown)
        #expect(try server.requestedPaths().count == 6)
    }

    private func reference(_ subject: String, _ version: Int) -> [String: Any] {
        ["name": "any", "subject": subject, "version": version]
    }

    @Test func referencesAreReturnedInDependencyOrder() throws {
        let server = try MockSchemaRegistry([
            "schemas/ids/7": try MockSchemaRegistry.schemaResponse(
                "order", ["references": [reference("shop/line ü", 3), reference("money", 1)]]),
            "subjects/shop%2Fline%20%C3%BC/versions/3": try MockSchemaRegistry.schemaResponse(
                "line", ["references": [reference("money", 1)]]),
            "subjects/money/versions/1": try MockSchemaRegistry.schemaResponse("money"),
        ])
        let schema = registry(RegistryOptions(url: server.url())).schema(7)
        #expect(schema == .schema(RegisteredSchema(text: "order", references: ["money", "line"])))
    }

    @Test func deletedReferenceIsFoundAndAMissingOneIsRequestedAgain() throws {
        let server = try MockSchemaRegistry(
            [
                "schemas/ids/7": try MockSchemaRegistry.schemaResponse(
                    "order", ["references": [reference("buyer", 1), reference("late", 2)]]),
                "subjects/buyer/versions/1?deleted=true": try MockSchemaRegistry.schemaResponse("buyer"),
            ], ["--exact"])
        let registry = registry(RegistryOptions(url: server.url()))
        guard case .schema(let partial) = registry.schema(7) else { return #expect(Bool(false)) }
        #expect(partial.references == ["buyer"] && partial.missingReferences.map(\.subject) == ["late"])
        try server.add(try MockSchemaRegistry.schemaResponse("late"), at: "subjects/late/versions/2?deleted=true")
        #expect(registry.schema(7) == .schema(partial))
        clock.offset += 61_000
        #expect(registry.schema(7) == .schema(RegisteredSchema(text: "order", references: ["buyer", "late"])))
    }

    /// Two registry contexts each have their own schema 7 and their own `buyer` subject.
    @Test func subjectSelectsTheContext() throws {
        let server = try MockSchemaRegistry(
            [
                "schemas/ids/7": try MockSchemaRegistry.schemaResponse("default order"),
                "schemas/ids/7?subject=orders-value": try MockSchemaRegistry.schemaResponse(
                    "order",
                    ["subject": ":.eu:orders-value", "references": [reference("buyer", 1), reference(":.all:sum", 1)]]),
                "subjects/buyer/versions/1?deleted=true": try MockSchemaRegistry.schemaResponse("default buyer"),
                "subjects/%3A.eu%3Abuyer/versions/1?deleted=true": try MockSchemaRegistry.schemaResponse("buyer"),
                "subjects/%3A.all%3Asum/versions/1?deleted=true": try MockSchemaRegistry.schemaResponse("sum"),
            ], ["--exact"])
        let registry = registry(RegistryOptions(url: server.url()))
        #expect(registry.schema(7) == .schema(RegisteredSchema(text: "order", references: ["buyer", "sum"])))
        #expect(registry.answer(.number(7), subject: "other-value") == .schema(RegisteredSchema(text: "default order")))
    }

    @Test func schemaIsFoundByGUID() throws {
        let server = try MockSchemaRegistry([
            "schemas/guids/00112233-4455-6677-8899-aabbccddeeff": try MockSchemaRegistry.schemaResponse("\"int\"")
        ])
        let registry = registry(RegistryOptions(url: server.url()))
        let lookup = registry.answer(.guid(0x0011_2233_4455_6677_8899_AABB_CCDD_EEFF))
        #expect(lookup == .schema(RegisteredSchema(text: "\"int\"")))
        #expect(registry.answer(.guid(1)) == .unknown)
    }

    /// A registry that does not support GUIDs must not be treated as unreachable, or records would wait for it forever.
    @Test func registryWithoutGUIDsIsNotMistakenForAWrongURL() throws {
        let server = try MockSchemaRegistry([:], ["--no-guids"])
        #expect(registry(RegistryOptions(url: server.url())).answer(.guid(1)) == .unknown)
    }

    @Test func failedRequestIsRetriedAfterADelay() throws {
        let server = try MockSchemaRegistry(
            ["schemas/ids/7": try MockSchemaRegistry.schemaResponse("\"int\"")], ["--failures", "1"])
        let registry = registry(RegistryOptions(url: server.url()))
        let failed = SchemaLookup.unreachable("schema registry \(server.url()): unexpected HTTP status 503")
        #expect(registry.schema(7) == failed)
        // The retry is delayed, to avoid adding load to a registry that is already failing.
        #expect(registry.schema(7) == failed)
        #expect(try server.requestedPaths().count == 1)
        clock.offset += 1_000
        #expect(registry.schema(7) == .schema(RegisteredSchema(text: "\"int\"")))
    }

    #if SLOW_TESTS
    @Test func slowResponseDoesNotBlockTheCaller() throws {
        let server = try MockSchemaRegistry(
            ["schemas/ids/7": try MockSchemaRegistry.schemaResponse("\"int\"")], ["--delay", "1.2"])
        let registry = registry(RegistryOptions(url: server.url()))
        let startedAt = clock.now()
        let lookup = registry.schema(.number(7), subject: "orders-value")
        #expect(lookup == .unreachable("schema registry \(server.url()): no response yet"))
        #expect(clock.now() - startedAt < 1_000)
        try wait(for: "the response") { registry.schema(7) == .schema(RegisteredSchema(text: "\"int\"")) }
        #expect(try server.requestedPaths().count == 1)
    }
    #endif

    /// Connects to a port that this test has bound but does not listen on.
    @Test func refusedConnectionIsReportedAsUnreachable() throws {
        let response = registry(RegistryOptions(url: "http://127.0.0.1:\(try reservePort())")).schema(7)
        guard case .unreachable(let message) = response else { return #expect(Bool(false), "\(response)") }
        #expect(message.contains("Failed to connect"), "\(message)")
    }

    /// A file server may stand in for a registry. A wrong URL must not cause every record to be rejected.
    @Test func wrongURLIsDistinguishedFromAnUnknownSchema() throws {
        let server = try MockSchemaRegistry(
            ["registry/schemas/ids/7": try MockSchemaRegistry.schemaResponse("\"int\"")], ["--plain"])
        #expect(registry(RegistryOptions(url: server.url() + "/registry")).schema(99) == .unknown)
        let wrongURLResult = registry(RegistryOptions(url: server.url())).schema(7)
        guard case .unreachable(let message) = wrongURLResult else { return #expect(Bool(false), "\(wrongURLResult)") }
        #expect(
            message.hasSuffix("there is no registry at this URL (for Apicurio, the URL ends with /apis/ccompat/v7)"))
    }

    @Test func oversizedResponseIsRejected() throws {
        let server = try MockSchemaRegistry(["schemas/ids/7": String(repeating: "x", count: 5 << 20)])
        let response = registry(RegistryOptions(url: server.url())).schema(7)
        #expect(response == .unreachable("schema registry \(server.url()): the response is longer than 4194304 bytes"))
    }

    #if SLOW_TESTS
    @Test func passwordsAndCertificatesAreUsed() throws {
        let keys = try TemporaryFolder()
        let openssl = try Command.run(
            "openssl",
            ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=localhost"]
                + ["-addext", "subjectAltName=DNS:localhost", "-keyout", keys.url("key").path]
                + ["-out", keys.url("certificate").path])
        try #require(openssl.status == 0, "\(openssl.errorText)")
        let both = try keys.write(
            String(contentsOf: keys.url("key"), encoding: .utf8)
                + String(contentsOf: keys.url("certificate"), encoding: .utf8), to: "both")
        let server = try MockSchemaRegistry(
            ["schemas/ids/7": try MockSchemaRegistry.schemaResponse("\"int\"")],
            ["--user", "shop:päss:wörd", "--certificate", both])
        func response(_ password: String?, _ certificates: String?) -> SchemaLookup {
            registry(
                RegistryOptions(
                    url: server.url("https"), username: "shop", password: password, certificates: certificates)
            ).schema(7)
        }
        let certificatePath = keys.url("certificate").path
        #expect(response("päss:wörd", certificatePath) == .schema(RegisteredSchema(text: "\"int\"")))
        #expect(
            response("wrong", certificatePath)
                == .unreachable(
                    "schema registry \(server.url("https")): the username and password were rejected (HTTP status 401)")
        )
        let untrusted = response("päss:wörd", nil)
        guard case .unreachable(let message) = untrusted else { return #expect(Bool(false), "\(untrusted)") }
        #expect(message.contains("certificate"), "\(message)")
    }
    #endif

    @Test(
        arguments: [
            ("https://registry.example:8081/apis/ccompat/v7/", nil), ("http://[::1]:8081", nil),
            ("registry.example", "is not a URL such as https://registry.example:8081"),
            ("file:///etc/passwd", "is not a URL such as https://registry.example:8081"),
            (
                "https://shop:secret@registry.example",
                "must not contain credentials: set username and password separately"
            ),
            ("https://registry.example?a=b", "must not contain a query ('?') or a fragment ('#')"),
        ] as [(String, String?)])
    func urlsAreValidated(url: String, problem: String?) { #expect(RegistryOptions.problem(url) == problem) }

    @Test(arguments: [
        ("http://registry.example", true), ("HTTPS://registry.example", false), ("http://127.0.0.1:8081", false),
        ("http://[::1]", false), ("http://localhost/api", false), ("http://LOCALHOST", false),
        ("http://127.8.9.10", false), ("http://127.1", false), ("http://127.example.com", true),
        ("http://127.0.0.1.example.com:8081", true), ("http://127.0.0.example", true), ("http://127.0.0.256", true),
        ("http://localhost.example.com", true), ("http://128.0.0.1", true),
    ])
    func passwordIsExposedOverHTTPToARemoteHost(url: String, isExposed: Bool) {
        #expect(RegistryOptions(url: url, username: "a", password: "b").exposesPassword == isExposed)
        #expect(!RegistryOptions(url: url).exposesPassword)
    }
}
