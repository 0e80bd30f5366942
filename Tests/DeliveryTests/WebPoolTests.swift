// Tests `WebPool`, the HTTP client of `rfmd deliver`, against loopback servers that respond, stall, throttle and drop
// connections.
import Foundation
import HTTPClient
import TestSupport
import Testing

@Suite struct WebPoolTests {
    /// A running instance of `pool_server.py`.
    private final class Server {
        struct ReceivedRequest: Decodable {
            var line: String
            /// The client's port, which identifies the connection.
            var port: Int
            var headers: [String: String]
        }

        private let folder: TemporaryFolder
        private let child: BackgroundProcess
        private(set) var url = ""

        /// Starts the server. If `address` is given, the server uses TLS with a self-signed certificate for that IP
        /// address.
        init(certifiedFor address: String? = nil) throws {
            folder = try TemporaryFolder()
            let files = address == nil ? [] : [folder.url("certificate").path, folder.url("key").path]
            if let address {
                let options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext"
                let made = try Command.run(
                    "openssl",
                    options.components(separatedBy: " ")
                        + ["subjectAltName=IP:\(address)", "-out", files[0], "-keyout", files[1]])
                try #require(made.status == 0, "\(made.errorText)")
            }
            child = try BackgroundProcess(
                "/usr/bin/env",
                ["python3", Repository.root.appending(path: "Tests/DeliveryTests/pool_server.py").path] + files,
                environment: ProcessInfo.processInfo.environment, log: folder.url("log"))
            try wait(for: "the server to start", context: lines.joined(separator: "\n")) {
                Int(lines.first ?? "") != nil
            }
            url = "\(address == nil ? "http" : "https")://127.0.0.1:\(lines[0])"
        }

        deinit { child.signal(SIGKILL) }

        var certificate: String { folder.url("certificate").path }

        private var lines: [Substring] {
            ((try? String(contentsOf: folder.url("log"), encoding: .utf8)) ?? "").split(separator: "\n")
        }

        var received: [ReceivedRequest] {
            lines.compactMap { try? JSONDecoder().decode(ReceivedRequest.self, from: Data($0.utf8)) }
        }
    }

    private func pool(_ change: (inout WebPool.Options) -> Void = { _ in }) -> WebPool {
        var options = WebPool.Options()
        change(&options)
        return WebPool(options)
    }

    private func post(
        _ pool: WebPool, _ url: String, _ body: String = "", headers: [(name: String, value: String)] = []
    ) throws -> WebPool.Outcome {
        pool.start(WebPool.Request(url: url, headers: headers, body: Array(body.utf8)), tag: 7)
        let ended = pool.poll(60_000)
        try #require(ended.map(\.tag) == [7])
        #expect(!ended[0].outcome.text.contains("127.0.0.1"))
        return ended[0].outcome
    }

    @Test func concurrentRequestsKeepTheirTagsAndReuseConnections() throws {
        let (server, pool) = (try Server(), pool())
        for round in 0..<3 {
            let tags = (8 * round)..<(8 * round + 8)
            for tag in tags {
                pool.start(WebPool.Request(url: "\(server.url)/echo", headers: [], body: [UInt8(tag)]), tag: tag)
            }
            var bodies: [Int: [UInt8]] = [:]
            try wait(for: "the responses") {
                for (tag, outcome) in pool.poll(1_000) { bodies[tag] = outcome.response?.body ?? [] }
                return bodies.count == tags.count
            }
            #expect(bodies == Dictionary(uniqueKeysWithValues: tags.map { ($0, [UInt8($0)]) }))
        }
        #expect(server.received.count == 24)
        #expect(Set(server.received.map(\.port)).count <= 8)
    }

    @Test func theMethodBelongsToOneRequest() throws {
        let (server, pool) = (try Server(), pool { $0.keptHeaders = ["Date"] })
        var request = WebPool.Request(url: "\(server.url)/echo", headers: [], body: [])
        request.method = "GET"
        for _ in 0..<2 {
            pool.start(request, tag: 1)
            let response = try #require(pool.poll(60_000).first?.outcome.response)
            #expect(response.body == Array("none".utf8) && response.date == 1_767_225_600_000)
            #expect(try post(pool, request.url, "a").response?.body == Array("a".utf8))
        }
    }

    @Test func headersBelongToOneRequest() throws {
        let (server, pool) = (try Server(), pool())
        _ = try post(pool, "\(server.url)/echo", headers: [("X-One", "a b"), ("X-Empty", "")])
        _ = try post(pool, "\(server.url)/echo")
        #expect(server.received.map(\.line) == ["POST /echo HTTP/1.1", "POST /echo HTTP/1.1"])
        #expect(server.received.map { $0.headers["x-one"] } == ["a b", nil])
        #expect(server.received.map { $0.headers["x-empty"] } == ["", nil])
    }

    @Test func headerCannotInjectALine() throws {
        let (server, pool) = (try Server(), pool())
        for header in [("A", "b\r\nC: d"), ("A", "b\n"), ("A", "b\0c"), ("A\r\nC", "d"), ("A: b", "c"), ("", "a")] {
            #expect(try post(pool, "\(server.url)/echo", headers: [header]).name == "forbidden")
        }
        #expect(try post(pool, "\(server.url)/echo").name == "200")
        #expect(server.received.count == 1)
    }

    @Test func largeRequestDoesNotWaitAndLargeResponseIsTruncated() throws {
        let (server, pool) = (try Server(), pool())
        let outcome = try post(pool, "\(server.url)/echo", String(repeating: "x", count: 3 << 20))
        #expect(outcome.name == "200" && outcome.response?.body.count == 1 << 20)
        #expect(server.received.map { $0.headers["expect"] } == [nil])
        #expect(try post(pool, "\(server.url)/drop").name == "unanswered")
    }

    #if SLOW_TESTS
    @Test(arguments: ["stall", "drop", "half"]) func incompleteResponseIsUnanswered(action: String) throws {
        let server = try Server()
        let pool = pool { if action == "stall" { $0.timeoutMilliseconds = 1_000 } }
        #expect(try post(pool, "\(server.url)/\(action)").name == "unanswered")
        try wait(for: "the request") { server.received.count == 1 }
    }
    #endif

    /// The server dies on the second request. libcurl retries the request on a new connection, and reports only that
    /// the new connection was refused. The request must still count as sent.
    @Test func refusedConnectionMeansUnsentOnlyOnTheFirstAttempt() throws {
        let (server, pool) = (try Server(), pool())
        #expect(try post(pool, "\(server.url)/echo").name == "200")
        #expect(try post(pool, "\(server.url)/die").name == "unanswered")
        #expect(try post(pool, "\(server.url)/echo").name == "notSent")
    }

    @Test(arguments: [false, true]) func requestIsRetriedOnlyOnAReusedConnection(reuses: Bool) throws {
        let (server, pool) = (try Server(), pool { $0.reusesConnections = reuses })
        #expect(try post(pool, "\(server.url)/echo").name == "200")
        #expect(try post(pool, "\(server.url)/drop").name == "unanswered")
        #expect(server.received.count == (reuses ? 3 : 2))
    }

    @Test func redirectIsNotFollowed() throws {
        let server = try Server()
        #expect(try post(pool(), "\(server.url)/redirect").name == "307")
        #expect(server.received.count == 1)
    }

    @Test func retryAfterIsReadAsSecondsAndAsADate() throws {
        let (server, pool) = (try Server(), pool())
        func response(_ action: String, _ body: String) throws -> WebPool.Response {
            try #require(try post(pool, "\(server.url)/\(action)", body).response)
        }
        #expect(try response("throttle", "120").retryAfter == 120_000)
        #expect(try response("echo", "").retryAfter == nil)
        #expect(try response("throttle", "0").retryAfter == 0)
        #expect(try response("throttle", "soon").retryAfter == nil)
        #expect(try response("throttle", "\(Int64.max)").retryAfter == Int64(Int32.max) * 1_000)
        #expect(try response("throttle", "1").rateLimitReset == 1_767_225_600)
        #expect((3_500_000...3_601_000).contains(try response("date", "3600").retryAfter ?? 0))
        #expect(try response("date", "-3600").retryAfter == 0)
    }

    @Test func certificateIsVerified() throws {
        let (server, other) = (try Server(certifiedFor: "127.0.0.1"), try Server(certifiedFor: "127.0.0.2"))
        #expect(try post(pool(), "\(server.url)/echo").name == "forbidden")
        #expect(try post(pool { $0.certificates = server.certificate + "x" }, "\(server.url)/echo").name == "forbidden")
        #expect(try post(pool { $0.certificates = other.certificate }, "\(other.url)/echo").name == "forbidden")
        #expect(try post(pool { $0.certificates = server.certificate }, "\(server.url)/echo").name == "200")
        #expect(server.received.count == 1 && other.received.isEmpty)
    }

    @Test func configuredProxyCarriesTheRequest() throws {
        let (server, proxy) = (try Server(), try Server())
        #expect(try post(pool { $0.proxy = proxy.url }, "\(server.url)/echo").name == "200")
        #expect(proxy.received.map(\.line) == ["POST \(server.url)/echo HTTP/1.1"] && server.received.isEmpty)
    }

    @Test func aProxyThatWantsAPasswordIsAConfigurationError() throws {
        let (server, proxy) = (try Server(), try Server())
        defer { withExtendedLifetime(proxy) {} }
        #expect(
            try post(pool { $0.proxy = proxy.url }, server.url.replacing("http", with: "https")).name == "forbidden")
        #expect(server.received.isEmpty)
    }

    @Test func otherSchemeIsForbidden() throws {
        let server = try Server()
        #expect(try post(pool(), server.url.replacing("http", with: "ftp")).name == "forbidden")
        #expect(server.received.isEmpty)
    }

    /// Without the wakeups, these polls would never return.
    @Test func wakeInterruptsAPollAndOutlivesThePool() {
        var pool: WebPool? = pool()
        guard let wake = pool?.wake else { return }
        wake()
        #expect(pool?.poll(.max).isEmpty == true)
        DispatchQueue.global().asyncAfter(deadline: .now() + 0.05, execute: wake)
        #expect(pool?.poll(.max).isEmpty == true)
        pool = nil
        wake()
    }
}

extension WebPool.Outcome {
    fileprivate var response: WebPool.Response? { if case .response(let response) = self { response } else { nil } }

    /// The HTTP status if there was a response, and otherwise the name of the case.
    fileprivate var name: String {
        switch self {
        case .response(let response): "\(response.status)"
        case .notSent: "notSent"
        case .unanswered: "unanswered"
        case .forbidden: "forbidden"
        case .notPublic: "notPublic"
        }
    }

    fileprivate var text: String {
        switch self {
        case .response, .notPublic: ""
        case .notSent(let text), .unanswered(let text), .forbidden(let text): text
        }
    }
}
