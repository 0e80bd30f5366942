// Checks that the HTTP server responds to GET and HEAD requests only, and how it parses and reports its listen address.
import HTTPServer
import TestSupport
import Testing

@Suite struct HTTPServerTests {
    private func server(at text: String = "127.0.0.1:0") throws -> HTTPServer {
        try HTTPServer(at: #require(ListenAddress(text))) { question in
            if question.path != "/echo" { return HTTPResponse(404, "nothing\n") }
            let parameters = question.parameters.sorted { $0.key < $1.key }.map { "\($0)=\($1)" }
            return HTTPResponse(200, parameters.joined(separator: "&") + " 金卡\n")
        }
    }

    @Test func questionsAreAnswered() throws {
        let server = try server()
        let answer = try Web.ask("\(server.address)/echo?name=a%20b&flag")
        #expect(answer.status == 200 && answer.body == "flag=&name=a b 金卡\n")
        #expect(answer.headers["Content-Type"] == "text/plain; charset=utf-8")
        #expect(try Web.ask("\(server.address)/other").status == 404)
        let head = try Web.ask("\(server.address)/echo", method: "HEAD")
        #expect(head.status == 200 && head.body.isEmpty)
    }

    @Test(arguments: ["POST", "PUT", "DELETE"]) func nobodyChangesAnything(method: String) throws {
        let server = try server()
        let answer = try Web.ask("\(server.address)/echo", method: method)
        #expect(answer.status == 405 && answer.headers["Allow"] == "GET, HEAD")
    }

    @Test func aPortThatIsTakenIsTold() throws {
        let first = try server()
        let address = String(first.address.dropFirst("http://".count))
        #expect(throws: HTTPFailure(text: "Address already in use")) { _ = try server(at: address) }
    }

    @Test(arguments: [
        ("127.0.0.1:9469", "127.0.0.1:9469"), ("localhost:80", "127.0.0.1:80"), ("[::1]:9469", "[::1]:9469"),
        ("0.0.0.0:1", "0.0.0.0:1"),
    ]) func addressesAreRead(text: String, written: String) throws {
        let address = try #require(ListenAddress(text))
        #expect(address.text(port: address.port) == written)
    }

    @Test(arguments: ["", "9469", ":9469", "127.0.0.1", "127.0.0.1:", "127.0.0.1:65536", "::1:9469", "example.com:80"])
    func whatIsNoAddress(text: String) { #expect(ListenAddress(text) == nil) }
}
