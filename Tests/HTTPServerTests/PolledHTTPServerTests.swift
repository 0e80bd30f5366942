// Checks that unfinished requests cannot fill the memory of the server for webhooks, or keep a small request out.
import Foundation
import HTTPServer
import Testing

@Suite struct PolledHTTPServerTests {
    /// A connection that has announced a body of 100,000 bytes.
    private final class Upload {
        private let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)

        init(to server: PolledHTTPServer, target: String = "/") throws {
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_addr.s_addr = inet_addr("127.0.0.1")
            address.sin_port = try #require(server.address.split(separator: ":").last.flatMap { UInt16($0) }).bigEndian
            let result = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
            try #require(result == 0)
            write("POST \(target) HTTP/1.1\r\nHost: shop\r\nContent-Length: 100000\r\n\r\n", to: server)
        }

        deinit { close(descriptor) }

        func write(kilobytes: Int, to server: PolledHTTPServer) {
            for _ in 0..<kilobytes { write(String(repeating: "x", count: 1_000), to: server) }
        }

        private func write(_ text: String, to server: PolledHTTPServer) {
            send(descriptor, text, text.utf8.count, Int32(MSG_NOSIGNAL))
            for _ in 0..<5 { _ = server.poll(at: 0) }
        }

        func statusLine(from server: PolledHTTPServer) -> String {
            var bytes = [UInt8](repeating: 0, count: 12)
            for _ in 0..<1_000 where recv(descriptor, &bytes, bytes.count, Int32(MSG_DONTWAIT | MSG_PEEK)) < 0 {
                _ = server.poll(at: 0)
                usleep(1_000)
            }
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    @Test func aNULCutsNeitherAPathNorAQueryShort() throws {
        var received: [String?] = []
        let server = try PolledHTTPServer(
            at: #require(ListenAddress("127.0.0.1:0")), onLimit: { _, _ in },
            handler: { request, exchange in
                received = [request.path, request.parameters["token"]]
                exchange.respond(HTTPResponse(200, ""))
            })
        let upload = try Upload(to: server, target: "/shop%00x?token=a%00%2541")
        upload.write(kilobytes: 100, to: server)
        #expect(upload.statusLine(from: server) == "HTTP/1.1 200")
        #expect(received == ["/shop\0x", "a\0%41"])
    }

    @Test(arguments: [(150_000, "HTTP/1.1 429"), (Int.max, "HTTP/1.1 200")])
    func theLargestBodyMakesRoom(limit: Int, statusOfLargest: String) throws {
        let server = try PolledHTTPServer(
            at: #require(ListenAddress("127.0.0.1:0")), maxBufferedBytes: limit, onLimit: { _, _ in },
            handler: { _, exchange in exchange.respond(HTTPResponse(200, "")) })
        let (first, second) = (try Upload(to: server), try Upload(to: server))
        first.write(kilobytes: 99, to: server)
        second.write(kilobytes: 100, to: server)
        #expect(second.statusLine(from: server) == "HTTP/1.1 200")
        first.write(kilobytes: 1, to: server)
        #expect(first.statusLine(from: server) == statusOfLargest)
    }
}
