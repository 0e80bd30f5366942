// Checks that the HTTP server responds only to GET and HEAD requests, and that it parses and reports its listen address
// correctly.
import Foundation
import HTTPServer
import TestSupport
import Testing

@Suite struct HTTPServerTests {
    private func server(at text: String = "127.0.0.1:0") throws -> HTTPServer {
        try HTTPServer(at: #require(ListenAddress(text))) { request in
            if request.path != "/echo" { return HTTPResponse(404, "nothing\n") }
            let parameters = request.parameters.sorted { $0.key < $1.key }.map { "\($0)=\($1)" }
            return HTTPResponse(200, parameters.joined(separator: "&") + " 金卡\n")
        }
    }

    @Test func getAndHeadRequestsAreServed() throws {
        let server = try server()
        let response = try WebResponse.fetch("\(server.address)/echo?name=a%20b&flag")
        #expect(response.status == 200 && response.body == "flag=&name=a b 金卡\n")
        #expect(response.headers["Content-Type"] == "text/plain; charset=utf-8")
        #expect(try WebResponse.fetch("\(server.address)/other").status == 404)
        let head = try WebResponse.fetch("\(server.address)/echo", method: "HEAD")
        #expect(head.status == 200 && head.body.isEmpty)
    }

    @Test func aNULCutsNeitherAPathNorAQueryShort() throws {
        let server = try server()
        #expect(try WebResponse.fetch("\(server.address)/echo%00x").status == 404)
        let response = try WebResponse.fetch("\(server.address)/%65cho?id=c1%00x&n%00m=a+b%2B%2500%zz%E5%8D%A1%")
        #expect(response.body == "id=c1\0x&n\0m=a b+%00%zz卡% 金卡\n")
    }

    @Test(arguments: ["POST", "PUT", "DELETE"]) func writeMethodsAreNotAllowed(method: String) throws {
        let server = try server()
        let response = try WebResponse.fetch("\(server.address)/echo", method: method)
        #expect(response.status == 405 && response.headers["Allow"] == "GET, HEAD")
    }

    @Test func portInUseIsReported() throws {
        let first = try server()
        let address = String(first.address.dropFirst("http://".count))
        #expect(throws: HTTPFailure(text: "Address already in use")) { _ = try server(at: address) }
    }

    @Test func unixSocketReplacesAStaleSocketButNoOtherFile() throws {
        let folder = try TemporaryFolder()
        let (socket, file) = (folder.url("socket").path, try folder.write("mine", to: "file"))
        for _ in 0..<2 { _ = try HTTPServer(socket: socket) { _ in HTTPResponse(200, "") } }
        #expect(throws: HTTPFailure.self) { _ = try HTTPServer(socket: file) { _ in HTTPResponse(200, "") } }
        #expect(try Command.run("cat", [file]).outputText == "mine")
    }

    @Test(arguments: [
        ("127.0.0.1:9469", "127.0.0.1:9469"), ("localhost:80", "127.0.0.1:80"), ("[::1]:9469", "[::1]:9469"),
        ("0.0.0.0:1", "0.0.0.0:1"),
    ]) func listenAddressesAreParsed(text: String, expected: String) throws {
        let address = try #require(ListenAddress(text))
        #expect(address.text(port: address.port) == expected)
    }

    @Test(arguments: ["", "9469", ":9469", "127.0.0.1", "127.0.0.1:", "127.0.0.1:65536", "::1:9469", "example.com:80"])
    func invalidListenAddressesAreRejected(text: String) { #expect(ListenAddress(text) == nil) }
}
