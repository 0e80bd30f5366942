// Tests contact lookups, and checks that contacts never leak to a read-only user. Contacts are personal data such as
// names and email addresses.
import Codec
import Engine
import Foundation
import HTTPServer
import Model
import Rules
import Synchronization
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct ContactTests {
    private func response(
        _ shop: TestShop, _ route: Route, _ parameters: [String: String], canEdit: Bool,
        body: String = #"{"ids":["007"]}"#
    ) -> String {
        let authenticator = Authenticator(hostNames: [])
        var request = HTTPRequest(route.path.replacingOccurrences(of: "{id}", with: "007"), parameters)
        request.method = route.method.rawValue
        if route.method == .post { request.body = Array(body.utf8) }
        request.headers = ["host": "localhost", "origin": "http://localhost"]
        let cookie = authenticator.startSession(Principal(name: "mei", role: canEdit ? .editor : .viewer), request)
        request.headers["cookie"] = cookie
        switch CockpitServer(shop.cockpit, authenticator, nil).handle(request).body {
        case .whole(let bytes): return String(decoding: bytes, as: UTF8.self)
        case .parts(let next):
            var all: [UInt8] = []
            while case .bytes(let bytes) = next() { all += bytes }
            return String(decoding: all, as: UTF8.self)
        }
    }

    private func route(_ path: String) throws -> Route { try #require(Route.table.first { $0.path == path }) }

    #if SLOW_TESTS
    /// The name and email address of customer "007" both contain "arker".
    @Test func noRouteShowsAContactToAReadOnlyUser() throws {
        let shop = try NamedShop.make()
        let variants: [[String: String]] = [
            [:], ["id": "007"], ["id": "007", "as": "text"], ["page": "2", "limit": "1"], ["region": "name"],
            ["where": "has(customer.name)"], ["sort": "customer.name"],
        ]
        var revealing = Set<String>()
        for route in Route.table {
            for parameters in variants {
                // Send the editor's request first, so that the caches already hold contacts.
                if response(shop, route, parameters, canEdit: true).contains("arker") { revealing.insert(route.path) }
                #expect(!response(shop, route, parameters, canEdit: false).contains("arker"), "\(route.path)")
            }
        }
        let lists = ["", ".csv", ".txt"].flatMap { ["/v1/customers\($0)", "/v1/follow-up\($0)"] }
        let others = ["/v1/customers.ndjson", "/v1/customers/{id}", "/v1/customer", "/v1/changes", "/v1/contacts"]
        #expect(revealing == Set(lists + others))
    }
    #endif

    @Test(arguments: ["/v1/customers", "/v1/count", "/v1/portraits"])
    func aReadOnlyUserCannotSearchContacts(path: String) throws {
        let (shop, route) = (try NamedShop.make(), try route(path))
        #expect(response(shop, route, ["q": "marker"], canEdit: true).contains("\"total\":1,"))
        #expect(response(shop, route, ["q": "marker"], canEdit: false).contains("\"total\":0,"))
        #expect(response(shop, route, ["q": "007"], canEdit: false).contains("\"total\":1,"))
    }

    @Test func aWhatIfCannotReadAContactAsText() throws {
        var candidate = NamedShop.version
        candidate.schema.attributes[1].type = .text
        candidate.tags.append(TagSource(name: "named", rule: "has(customer.name)"))
        let text = response(try NamedShop.make(candidate: candidate), try route("/v1/whatif"), [:], canEdit: false)
        #expect(text.contains(#""events":0,"#) && text.contains(#""tags":[],"#) && text.contains("retyped"))
    }

    @Test func theAuditLogHidesTheSearchText() throws {
        let exports = Mutex<[String]>([])
        let shop = try NamedShop.make(onExport: { query in exports.withLock { $0.append(query) } })
        _ = try shop.text("/v1/customers.csv", ["q": "marker@x.org"])
        let audited = exports.withLock { $0 }
        #expect(audited == ["/v1/customers.csv q=(hidden)"])
    }

    @Test func theInitialLoadHasTagsAndConsentsButNoContacts() throws {
        let text = response(try NamedShop.make(), try route("/v1/customers.ndjson"), ["offsets": "1"], canEdit: true)
        #expect(text.contains(#""consents":{"marketing":true,"sms":false},"tags":["regular","east"]}"#))
        #expect(!text.contains("arker"))
    }

    @Test func aLookupSeparatesKnownFromUnknownCustomers() throws {
        let text = try NamedShop.make().text("/v1/contacts", post: #"{"ids":["bo","nobody","bo"]}"#)
        let expected =
            #""complete":true,"behind_ms":0,"customers":[{"customer_id":"bo","display_name":"=cmd;@x","#
            + #""contacts":{"email":"=cmd;@x","name":null},"consents":{"marketing":null,"sms":null},"tags":[]}],"#
            + #""unknown":["nobody"],"pending":[]}"#
        #expect(text.hasSuffix(expected))
    }

    @Test func aCustomerIsNotUnknownWhileAShardIsLoading() throws {
        let shards = FollowedShards()
        let engine = Engine(rules: try NamedShop.version.ruleset(), limits: StateLimits(), hashKey: 1)
        shards.start([StaticShard(engine, NamedShop.version), LoadingShard()])
        let request = HTTPRequest("/v1/contacts", [:], post: Array(#"{"ids":["bo"]}"#.utf8))
        guard case .whole(let bytes) = Cockpit(shards, try NamedShop.make().cockpit.options).handle(request).body
        else { throw CancellationError() }
        #expect(String(decoding: bytes, as: UTF8.self).hasSuffix(#""unknown":[],"pending":["bo"]}"#))
    }

    @Test(arguments: [
        "", "{}", #"{"ids":[7]}"#, #"{"ids":[\#((0...1_000).map { "\"\($0)\"" }.joined(separator: ","))]}"#,
    ])
    func anInvalidLookupIsRefused(body: String) throws {
        let request = HTTPRequest("/v1/contacts", [:], post: Array(body.utf8))
        #expect(try NamedShop.make().cockpit.handle(request).status == 400)
    }
}
