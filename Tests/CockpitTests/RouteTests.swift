// Tests the route table of the cockpit (rfmd's web dashboard and query API): who may call each route, what each route
// accepts, and whether openapi.json describes the same API.
import Foundation
import HTTPServer
import Model
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

/// The requests are passed directly to a server that has no shards, so most permitted requests return 503.
@Suite struct RouteTests {
    /// The role that each route requires. A new route fails the tests until it is listed here.
    private static let expectedRoles: [String: Role] = [
        "GET /enter": .anyone,
        "POST /v1/session": .anyone,
        "POST /v1/join/check": .anyone,
        "POST /v1/join": .anyone,

        "GET /v1/session": .viewer,
        "POST /v1/session/end": .viewer,
        "POST /v1/password": .viewer,
        "GET /v1/overview": .viewer,
        "GET /v1/tiers": .viewer,
        "GET /v1/revenue": .viewer,
        "GET /v1/cohorts": .viewer,
        "GET /v1/portraits": .viewer,
        "GET /v1/trend": .viewer,
        "GET /v1/changes": .viewer,
        "GET /v1/customers": .viewer,
        "GET /v1/customers.txt": .editor,
        "GET /v1/customers/{id}": .viewer,
        "GET /v1/customer": .viewer,
        "GET /v1/profiles/{id}": .viewer,
        "GET /v1/segments": .viewer,
        "GET /v1/count": .viewer,
        "GET /v1/count.txt": .viewer,
        "GET /v1/follow-up": .viewer,
        "GET /v1/calls": .viewer,
        "GET /v1/follow-up.txt": .editor,
        "GET /v1/rules": .viewer,
        "POST /v1/rules/preview": .viewer,
        "GET /v1/edits": .viewer,
        "POST /v1/edits/preview": .viewer,
        "POST /v1/whatif": .viewer,
        "POST /v1/fit": .viewer,
        "GET /v1/backtest": .viewer,
        "POST /v1/backtest": .viewer,
        "GET /v1/suggest": .viewer,
        "POST /v1/suggest": .viewer,
        "GET /v1/campaigns": .viewer,
        "GET /v1/playbooks/reach": .viewer,
        "GET /v1/report": .viewer,
        "GET /v1/operations": .viewer,
        "GET /v1/names": .viewer,
        "GET /v1/status": .viewer,
        "GET /v1/openapi.json": .viewer,

        "GET /v1/customers.csv": .editor,
        "GET /v1/customers.ndjson": .editor,
        "GET /v1/follow-up.csv": .editor,
        "POST /v1/edits": .editor,
        "POST /v1/contacts": .editor,
        "POST /v1/customer/opt-out": .editor,
        "POST /v1/segments": .editor,
        "DELETE /v1/segments": .editor,
        "POST /v1/calls": .editor,
        "DELETE /v1/calls": .editor,
        "POST /v1/follow-up": .editor,
        "POST /v1/follow-up/{id}": .editor,
        "POST /v1/campaigns": .editor,
        "GET /v1/campaigns/{id}/recipients": .editor,
        "POST /v1/campaigns/{id}/recipients": .editor,
        "DELETE /v1/campaigns/{id}": .editor,

        "POST /v1/edits/test": .manager,
        "GET /v1/uploads": .manager,
        "POST /v1/uploads": .manager,
        "GET /v1/uploads/{id}": .manager,
        "DELETE /v1/uploads/{id}": .manager,
        "POST /v1/uploads/{id}/bytes": .manager,
        "POST /v1/uploads/{id}/read": .manager,
        "POST /v1/uploads/{id}/confirm": .manager,
        "POST /v1/uploads/{id}/undo": .manager,

        "GET /v1/customer/data": .owner,
        "POST /v1/customer/erase": .owner,
        "GET /v1/people": .owner,
        "POST /v1/people/invite": .owner,
        "POST /v1/people/reset": .owner,
        "POST /v1/people/role": .owner,
        "POST /v1/people/remove": .owner,
        "GET /v1/settings": .owner,
        "POST /v1/settings/connect": .owner,
        "POST /v1/settings/secrets": .owner,
        "POST /v1/settings/test": .owner,
        "POST /v1/settings/disconnect": .owner,
        "POST /v1/settings/cap": .owner,
        "POST /v1/settings/quiet-hours": .owner,
        "POST /v1/settings/test-to": .owner,
        "POST /v1/settings/resume": .owner,
        "POST /v1/settings/backup": .owner,

        "GET /link": .administrator,
        "GET /people": .administrator,
        "POST /people": .administrator,
        "POST /people/confirm": .administrator,
        "POST /tokens/confirm": .administrator,
        "GET /tokens": .administrator,
        "POST /tokens": .administrator,
        "DELETE /tokens": .administrator,
    ]

    private static let viewer = Principal(name: "bo", role: .viewer)
    private static let editor = Principal(name: "mei", role: .editor)

    private let folder: TemporaryFolder
    private let authenticator: Authenticator
    private let server: CockpitServer

    init() throws {
        let folder = try TemporaryFolder()
        let authenticator = Authenticator(hostNames: [], tokens: try TokenStore(folder.url("tokens").path))
        let failure = TextFailure(text: "not available in this test")
        let options = Cockpit.Options(
            version: "test", startedAt: 0, compileRules: { _ in .failure(failure) },
            fetchEndOffsets: { _ in .failure(failure) })
        let users = try UserStore(folder.url("people").path)
        self.folder = folder
        self.authenticator = authenticator
        server = CockpitServer(Cockpit(FollowedShards(), options), authenticator, users)
    }

    private func name(of route: Route) -> String { "\(route.method.rawValue) \(route.path)" }

    /// Builds a request from a line such as "GET /v1/customers/{id}".
    private func makeRequest(_ line: String, _ parameters: [String: String] = [:]) -> HTTPRequest {
        let path = String(line.drop(while: { $0 != "/" })).replacingOccurrences(of: "{id}", with: "c1")
        var request = HTTPRequest(path, parameters)
        request.method = String(line.prefix(while: { $0 != " " }))
        if request.method == "POST" { request.body = Array("{}".utf8) }
        request.headers = ["host": "localhost", "origin": "http://localhost"]
        return request
    }

    /// Returns the status of a request over TCP. Each request gets its own session, because one route signs out.
    private func status(_ line: String, _ parameters: [String: String] = [:], from principal: Principal?) -> UInt32 {
        var request = makeRequest(line, parameters)
        if let principal {
            let cookie = authenticator.startSession(principal, request)
            request.headers["cookie"] = cookie
        }
        return server.handle(request).status
    }

    private func socketStatus(_ line: String) -> UInt32 {
        server.handleLocal(makeRequest(line), address: "http://localhost").status
    }

    @Test func everyRouteHasTheExpectedRole() {
        #expect(Route.table.map { name(of: $0) }.sorted() == RouteTests.expectedRoles.keys.sorted())
        for route in Route.table {
            #expect(route.role == RouteTests.expectedRoles[name(of: route)], "\(name(of: route))")
        }
    }

    @Test func aViewerIsRefusedOnEditorRoutesAndAllowedOnTheOthers() {
        let refusals: [UInt32] = [401, 403, 405]
        // Skip `/enter`, which needs a token. The test for clients without a session covers it.
        for (line, role) in RouteTests.expectedRoles where role != .administrator && line != "GET /enter" {
            let viewerStatus = status(line, from: RouteTests.viewer)
            let editorStatus = status(line, from: RouteTests.editor)
            #expect(role >= .manager ? editorStatus == 403 : !refusals.contains(editorStatus), "\(line)")
            let expected: UInt32 = role == .editor ? 403 : editorStatus
            #expect(viewerStatus == expected, "\(line)")
        }
    }

    @Test func onlyAnOwnerGetsPastTheRoleOfAnOwnersRoute() {
        for (line, role) in RouteTests.expectedRoles where role == .owner {
            #expect(status(line, from: Principal(name: "li", role: .manager)) == 403, "\(line)")
            #expect(![401, 403, 405].contains(status(line, from: Principal(name: "ada", role: .owner))), "\(line)")
        }
    }

    @Test func theseRoutesAskForThePasswordAgain() {
        let paths = Route.table.filter(\.needsPassword).map(\.path)
        #expect(
            paths == [
                "/v1/customer/erase", "/v1/password", "/v1/people/invite", "/v1/people/reset", "/v1/people/role",
                "/v1/people/remove", "/v1/settings/connect", "/v1/settings/secrets", "/v1/settings/test-to",
                "/v1/settings/disconnect", "/v1/settings/resume", "/v1/settings/backup",
            ])
    }

    @Test(arguments: ["own", "owner"]) func noTokenOrLinkCanBeAnOwner(word: String) {
        for line in ["GET /link", "POST /tokens"] {
            let request = makeRequest(line, ["id": "shop", "role": word])
            #expect(server.handleLocal(request, address: "http://localhost").status == 422)
        }
    }

    @Test(arguments: ["en", "zh-CN"]) func thePageHasWordsForEachRefusal(language: String) throws {
        let catalog = try Repository.text("Sources/Page/\(language).json")
        for code in RefusalCode.allCases { #expect(catalog.contains("\"refused.\(code.rawValue)\":"), "\(code)") }
    }

    private func status(_ line: String, token: String, _ headers: [String: String] = [:]) -> UInt32 {
        var request = makeRequest(line)
        request.headers = headers.merging(["host": "localhost", "authorization": "Bearer \(token)"]) { own, _ in own }
        return server.handle(request).status
    }

    @Test(arguments: [viewer, editor, Principal(name: "li", role: .manager)]) func aTokenMayDoWhatAUserOfItsRoleMay(
        user: Principal
    ) throws {
        let tokens = try #require(authenticator.tokens)
        let token = try tokens.create("shop", role: user.role, now: 1)
        for line in RouteTests.expectedRoles.keys {
            #expect(status(line, token: token) == status(line, from: user), "\(line)")
        }
        try tokens.revoke("shop", now: 2)
        for line in RouteTests.expectedRoles.keys where line.contains("/v1/") {
            #expect(status(line, token: token) == 401, "\(line)")
        }
    }

    @Test func aBearerHeaderLiftsNoCheckOfABrowser() throws {
        let token = try #require(authenticator.tokens).create("shop", role: .editor, now: 1)
        let cookie = ["cookie": authenticator.startSession(RouteTests.editor, makeRequest("GET /"))]
        #expect(status("POST /v1/status", token: token, ["origin": "http://shop.example"]) == 403)
        #expect(status("POST /v1/status", token: token, ["sec-fetch-site": "cross-site"]) == 403)
        #expect(status("GET /v1/status", token: token, ["host": "shop.example"]) == 421)
        #expect(status("GET /v1/status", token: token + "0", cookie) == 401)
        #expect(status("POST /v1/status", token: "of-a-proxy", cookie) == 401)
        #expect(status("GET /v1/status", token: "of-a-proxy", cookie) == 200)
    }

    @Test func withoutASessionOnlyThePageAndSigningInAreAvailable() {
        for (line, role) in RouteTests.expectedRoles where (Role.viewer ... .owner).contains(role) {
            #expect(status(line, from: nil) == 401, "\(line)")
        }
        #expect(status("GET /v1/unknown", from: nil) == 401)
        #expect(status("GET /", from: nil) == 200)
        // The request reaches the handler, which rejects it because the body has no credentials.
        #expect(status("POST /v1/session", from: nil) == 400)
        let token = String(authenticator.newLink().drop(while: { $0 != "=" }).dropFirst())
        #expect(status("GET /enter", ["token": token], from: nil) == 303)
        #expect(status("GET /enter", ["token": "wrong"], from: nil) == 401)
    }

    @Test func administrationIsOnlyAvailableOnTheSocket() {
        for (line, role) in RouteTests.expectedRoles where role == .administrator {
            #expect(status(line, from: RouteTests.editor) == (line.hasPrefix("DELETE") ? 405 : 404), "\(line)")
        }
        #expect(socketStatus("GET /link") == 200)
        #expect(socketStatus("GET /people") == 200)
        #expect(socketStatus("POST /people") == 400)
        #expect(socketStatus("GET /enter") == 404)
        #expect(socketStatus("POST /v1/session") == 204)
        #expect(socketStatus("POST /v1/session/end") == 204)
    }

    @Test(arguments: [
        "POST /v1/customers.csv", "POST /v1/customers.ndjson", "POST /v1/customers.txt",
        "POST /v1/follow-up.csv", "POST /v1/follow-up.txt",
    ])
    func anotherMethodNeedsTheSameRole(line: String) {
        #expect(status(line, from: RouteTests.viewer) == 403)
        #expect(status(line, from: RouteTests.editor) != 403)
    }

    @Test func legacyRoutesKeepTheirLooserChecks() {
        let viewer = RouteTests.viewer
        #expect(status("GET /v1/status", ["where": "ignored"], from: viewer) == 200)
        #expect(status("POST /v1/status", from: viewer) == 200)
        #expect(status("HEAD /v1/status", from: viewer) == 200)
        #expect(status("GET /v1/status", ["tier": "lost"], from: viewer) == 400)
        #expect(status("GET /v1/session", ["tier": "lost"], from: viewer) == 200)
        #expect(status("GET /v1/session/end", from: viewer) == 204)
        #expect(status("GET /v1/whatif", from: viewer) == 405)
        #expect(status("GET /v1/rules/preview", from: viewer) == 405)
        #expect(status("GET /v1/follow-up/c1", from: viewer) == 404)
        #expect(status("GET /v1/unknown", from: viewer) == 404)
        #expect(status("GET /v1/unknown", ["tier": "lost"], from: viewer) == 400)
    }

    @Test(arguments: [["origin": "http://shop.example"], ["sec-fetch-site": "same-site"], [:]])
    func anotherSiteCannotSignAUserOut(headers: [String: String]) {
        var request = makeRequest("GET /v1/session/end")
        let cookie = authenticator.startSession(RouteTests.editor, request)
        request.headers = headers.merging(["host": "localhost", "cookie": cookie]) { $1 }
        #expect(server.handle(request).status == (headers.isEmpty ? 204 : 403))
    }

    @Test func deleteRequiresTheSameOriginAndReachesNoOtherRoute() {
        var request = makeRequest("DELETE /v1/campaigns/spring")
        let cookie = authenticator.startSession(RouteTests.editor, request)
        request.headers["cookie"] = cookie
        // The request reaches the handler, which returns 404 because this cockpit stores no campaigns.
        #expect(server.handle(request).status == 404)
        request.headers["origin"] = "http://shop.example"
        #expect(server.handle(request).status == 403)
        for path in ["/v1/status", "/v1/follow-up", "/v1/session/end", "/v1/campaigns"] {
            #expect(status("DELETE \(path)", from: RouteTests.editor) == 405, "\(path)")
        }
    }

    @Test func aNewRouteAcceptsOnlyWhatItDeclares() {
        let route = Route(.get, "/v1/new", parameters: ["days"], role: .viewer) { _ in HTTPResponse(200, "") }
        func rejection(_ line: String, _ parameters: [String: String]) -> UInt32? {
            do throws(Problem) { try route.validate(makeRequest(line, parameters)) } catch { return error.status }
            return nil
        }
        #expect(rejection("GET /v1/new", ["days": "7"]) == nil)
        #expect(rejection("GET /v1/new", ["where": "recency > 7"]) == 400)
        #expect(rejection("POST /v1/new", [:]) == 405)
        // The number of legacy routes with looser checks must never grow.
        #expect(Route.table.filter { $0.compatibility != .strict }.count == 31)
    }

    /// Compares methods, paths and parameters. `everyResponseMatchesTheOpenAPIDescription` checks the responses of a
    /// running server.
    @Test func theTableAgreesWithTheOpenAPIDescription() throws {
        let text = try Repository.text("Sources/Insight/Cockpit/openapi.json")
        let document = try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        let components = try #require(document["components"] as? [String: Any])
        let shared = try #require(components["parameters"] as? [String: Any])
        let paths = try #require(document["paths"] as? [String: Any])
        var described: [String: [String]] = [:]
        for (path, item) in paths {
            let operations = try #require(item as? [String: Any])
            for (method, operation) in operations {
                let fields = try #require(operation as? [String: Any])
                let parameters = fields["parameters"] as? [[String: Any]] ?? []
                var names: [String] = []
                for var parameter in parameters {
                    if let reference = parameter["$ref"] as? String {
                        let key = String(reference.dropFirst("#/components/parameters/".count))
                        parameter = try #require(shared[key] as? [String: Any])
                    }
                    let parameterName = try #require(parameter["name"] as? String)
                    if (parameter["in"] as? String) == "query" { names.append(parameterName) }
                }
                described["\(method.uppercased()) \(path)"] = names.sorted()
            }
        }
        let routes = Route.table.filter { $0.path.hasPrefix("/v1/") }
        #expect(routes.map { name(of: $0) }.sorted() == described.keys.sorted())
        for route in routes { #expect(route.parameters.sorted() == described[name(of: route)], "\(name(of: route))") }
    }
}
