// Tests the trailer line that marks an export as complete, and checks which exports are audited.
import Foundation
import HTTPServer
import Rules
import Synchronization
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct ExportTests {
    private let shop: TestShop

    init() throws { shop = try TestShop(["ann": [(3, 10)], "bo": [(5, 20)]], ladders: []) }

    @Test func theEndLineIsAddedOnlyOnRequest() throws {
        let plain = try shop.text("/v1/customers.ndjson")
        #expect(try shop.text("/v1/customers.ndjson", ["end": "1"]) == plain + "{\"end\":true,\"customers\":2}\n")
        #expect(!plain.contains("\"end\""))
        #expect(shop.cockpit.handle(HTTPRequest("/v1/customers.ndjson", ["end": "0"])).status == 400)
    }

    @Test(arguments: [true, false]) func onlyACompleteStreamGetsTheEndLine(isComplete: Bool) {
        let parts = Mutex<[HTTPResponse.Part]>([.bytes(Array("{}\n{}\n".utf8)), isComplete ? .end : .aborted])
        let body = EndLine.append(to: .parts { parts.withLock { $0.removeFirst() } }, headerLines: 1)
        var text = ""
        if case .parts(let next) = body {
            while case .bytes(let bytes) = next() { text += String(decoding: bytes, as: UTF8.self) }
        }
        #expect(text == "{}\n{}\n" + (isComplete ? "{\"end\":true,\"customers\":1}\n" : ""))
    }

    @Test(arguments: ["/v1/customers.txt", "/v1/follow-up.txt"]) func tablesAreAuditedOverTCP(path: String) throws {
        let exports = Mutex<[String]>([])
        var options = shop.cockpit.options
        options.onExport = { _, query, _ in exports.withLock { $0.append(query) } }
        let (folder, authenticator) = (try TemporaryFolder(), Authenticator(hostNames: []))
        let server = CockpitServer(
            Cockpit(shop.cockpit.shards, options), authenticator, try UserStore(folder.url("people").path))
        var request = HTTPRequest(path)
        let cookie = authenticator.startSession(Principal(name: nil, role: .editor), request)
        request.headers = ["host": "localhost", "cookie": cookie]
        #expect(server.handleLocal(request, address: "").status == 200 && server.handle(request).status == 200)
        let audited = exports.withLock { $0 }
        #expect(audited == ["\(path) "])
    }
}
