// Checks that every client can tell a complete streamed response from a truncated one, and that clients may read
// slowly.
import HTTPServer
import Synchronization
import TestSupport
import Testing

@Suite struct StreamedResponseTests {
    private let server: HTTPServer

    /// Starts a server that streams 64 KiB parts, as many as the `parts` parameter specifies. The server then ends the
    /// response, or aborts it if the path is `/broken`.
    init() throws {
        let address = try #require(ListenAddress("127.0.0.1:0"))
        server = try HTTPServer(at: address, .init(usesThreadPerConnection: true)) { request in
            let remaining = Mutex(request.parameters["parts"].flatMap { Int($0) } ?? 3)
            let body = HTTPResponse.Body.parts {
                remaining.withLock { remaining -> HTTPResponse.Part in
                    if remaining == 0 { return request.path == "/broken" ? .aborted : .end }
                    remaining -= 1
                    return .bytes([UInt8](repeating: 0x0A, count: 1 << 16))
                }
            }
            return HTTPResponse(200, body, type: "text/plain")
        }
    }

    /// Returns the status, the Content-Length and the number of bytes received, or "incomplete".
    private func fetch(_ path: String, version: String = "1.1", via: String = "", pause: Int = 0) throws -> String {
        let script = """
            import http.client, socket, sys, time
            address, path, version, via, pause = sys.argv[1:]
            connection = socket.create_connection(("127.0.0.1", int(address.split(":")[-1])), timeout=20)
            via = f"Via: {via}\\r\\n" if via else ""
            connection.sendall(f"GET {path} HTTP/{version}\\r\\nHost: localhost\\r\\n{via}\\r\\n".encode())
            response = http.client.HTTPResponse(connection)
            response.begin()
            time.sleep(int(pause))
            try:
                print(response.status, response.getheader("Content-Length"), len(response.read()), end="")
            except (http.client.IncompleteRead, ConnectionError):
                print("incomplete", end="")
            """
        let run = try Command.run("python3", ["-c", script, server.address, path, version, via, String(pause)])
        return run.outputText + run.errorText
    }

    @Test func aChunkedResponseShowsWhetherItIsComplete() throws {
        #expect(try fetch("/whole") == "200 None 196608")
        #expect(try fetch("/broken") == "incomplete")
    }

    @Test(arguments: [("1.0", ""), ("1.1", "HTTP/1.0 nginx"), ("1.1", "1.1 outer, 1.0 inner")])
    func clientWithoutChunkedEncodingGetsAContentLengthOrAnError(version: String, via: String) throws {
        #expect(try fetch("/whole", version: version, via: via) == "200 196608 196608")
        #expect(try fetch("/broken", version: version, via: via).hasPrefix("503 "))
    }

    #if SLOW_TESTS
    /// The response is larger than the socket buffers, and the pause is longer than the idle connection timeout.
    @Test func clientMayPauseWhileReading() throws {
        #expect(try fetch("/whole?parts=512", pause: 12) == "200 None 33554432")
    }
    #endif
}
