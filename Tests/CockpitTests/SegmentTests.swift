// Tests saving, listing and deleting segments through the API.
import Foundation
import HTTPServer
import History
import Synchronization
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct SegmentTests {
    private let folder: TemporaryFolder
    private var path: String { folder.url("segments.db").path }

    init() throws { folder = try TemporaryFolder() }

    /// Each call starts a new cockpit on the same file.
    private func shop(log: @escaping @Sendable (String) -> Void = { _ in }) throws -> TestShop {
        let plain = try TestShop(["ann": [(1, 10)]], ladders: []).cockpit
        var options = plain.options
        options.segments = SegmentStore(path)
        options.onSegmentChange = { log("\($1?.name ?? "")>\($2?.name ?? "")") }
        return TestShop(Cockpit(plain.shards, options))
    }

    private func send(_ method: String, _ parameters: [String: String], to shop: TestShop) -> UInt32 {
        var request = HTTPRequest("/v1/segments", parameters)
        request.method = method
        return shop.cockpit.handle(request).status
    }

    private func listed(_ key: String) throws -> [String?] {
        try shop().json("/v1/segments").objects("segments").map { $0.string(key) }
    }

    @Test func onlyTheVersionThatWasSeenIsReplacedOrDeleted() throws {
        let log = Mutex<[String]>([])
        let shop = try shop { line in log.withLock { $0.append(line) } }
        #expect(send("POST", ["name": "a", "where": "recency > 1"], to: shop) == 204)
        #expect(send("POST", ["name": " a ", "where": "recency > 2"], to: shop) == 409)
        #expect(send("POST", ["name": "华东'\"", "where": "churn_risk > 0.5", "id": "1"], to: shop) == 204)
        #expect(send("POST", ["name": "a", "where": "recency > 4", "id": "1"], to: shop) == 409)
        #expect(send("DELETE", ["id": "1"], to: shop) == 409)
        #expect(try listed("name") + listed("where") + listed("problem") == ["华东'\"", "churn_risk > 0.5", nil])
        #expect(send("DELETE", ["id": "2"], to: shop) == 204)
        #expect(try listed("name") == [])
        #expect(log.withLock { $0 } == [">a", "a>华东'\"", "华东'\">"])
    }

    @Test func aRuleMayBeAsLongAsTheOpenAPIDescriptionSays() throws {
        let description = try Repository.text("Sources/Insight/Cockpit/openapi.json")
        let promise = try #require(description.firstMatch(of: /A rule of at most ([\d,]+) bytes/)).1
        let limit = try #require(Int(promise.replacing(",", with: "")))
        for (bytes, status) in [(limit + 1, 422), (limit, 204)] {
            let rule = "recency >\(String(repeating: " ", count: bytes - 10))1"
            #expect(send("POST", ["name": "a", "where": rule], to: try shop()) == UInt32(status))
        }
    }

    @Test func badInputCreatesNoFile() throws {
        let shop = try shop()
        for name in [" ", "a\nb", String(repeating: "n", count: 999)] {
            #expect(send("POST", ["name": name, "where": "true"], to: shop) == 400)
        }
        for rule in [" ", "recncy > 1", "recency >\(String(repeating: " ", count: 4_096))1"] {
            #expect(send("POST", ["name": "a", "where": rule], to: shop) == 422)
        }
        #expect(send("DELETE", [:], to: shop) == 400)
        #expect(try listed("name") == [] && !FileManager.default.fileExists(atPath: path))
    }

    @Test func aRuleThatNoLongerCompilesIsListedWithItsProblem() throws {
        _ = try SegmentStore(path).replace(nil, with: .init(name: "a", rule: "club == 'gold'", author: "mei", time: 1))
        #expect(try listed("problem").first??.contains("club") == true)
        #expect(try listed("author") == ["mei"])
    }

    @Test func aDamagedFileIsReportedUntilItIsMovedAway() throws {
        let shop = try shop()
        _ = try folder.write("no database", to: "segments.db")
        #expect(send("GET", [:], to: shop) == 500)
        try FileManager.default.removeItem(atPath: path)
        #expect(send("POST", ["name": "a", "where": "true"], to: shop) == 204)
    }
}
