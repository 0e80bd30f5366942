// Tests who can sign in to `rfmd cockpit` (the web dashboard), and from where, while no broker is reachable.
import Foundation
import HTTPServer
import TestSupport
import Testing

@Suite struct CockpitCommandTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func configuration(listen: String) throws -> String {
        try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1" }
            inputs: [{ topic: t }]
            snapshots: { folder: \(folder.url("snapshots").path) }
            cockpit: { listen: "\(listen)", socket: \(folder.url("socket").path), folder: \(folder.url("kept").path) }
            """, to: "rfmd.yaml")
    }

    private func withCockpit(listen: String, _ body: (_ path: String, _ log: () -> String) throws -> Void) throws {
        let path = try configuration(listen: listen)
        let log = folder.url("log")
        let child = try BackgroundProcess(
            Repository.binary(), ["cockpit", "--config", path], environment: [:], log: log)
        defer {
            child.signal(SIGKILL)
            child.process.pollUntilExit()
        }
        try wait(for: "the socket", seconds: 20) {
            try Command.run(Repository.binary(), ["cockpit", "link", "--config", path]).status == 0
        }
        try body(path) { (try? String(contentsOf: log, encoding: .utf8)) ?? "" }
    }

    private func user(_ path: String, _ arguments: String..., password: String = "") throws -> Command {
        let file = try folder.write(password + "\n", to: "password")
        let command = ([try Repository.binary(), "cockpit", "user"] + arguments + ["--config", path]).map { "'\($0)'" }
        return try Command.run("sh", ["-c", "\(command.joined(separator: " ")) < '\(file)'"])
    }

    #if SLOW_TESTS
    @Test func usersSignInWithTheirRoles() throws {
        try withCockpit(listen: "127.0.0.1:0") { path, log in
            let found = try #require(log().firstRange(of: #/http://127\.0\.0\.1:\d+/#))
            let address = String(log()[found])
            #expect(try WebResponse.fetch("\(address)/v1/session").body.contains("\"people\":false"))
            #expect(try user(path, "mei", password: "short").status == 1)
            #expect(try user(path, "mei", password: "a longer one").status == 0)
            #expect(try user(path, "bo", "--look", password: "only looks").status == 0)
            #expect(try user(path).outputText == "name  may\nbo    look\nmei   work\n")
            #expect(try WebResponse.fetch("\(address)/v1/session").body.contains("\"people\":true"))
            let script = """
                import http.client, json, sys
                def request(method, path, body=None, cookie=""):
                    connection = http.client.HTTPConnection(sys.argv[1], timeout=20)
                    headers = {"Origin": "http://" + sys.argv[1], "Cookie": cookie}
                    connection.request(method, path, body, headers)
                    response = connection.getresponse()
                    return response.status, (response.getheader("Set-Cookie") or "").split(";")[0], response.read().decode()
                def enter(name, password):
                    return request("POST", "/v1/session", json.dumps({"name": name, "password": password}))
                print(enter("mei", "wrong")[0], enter("nobody", "a longer one")[0])
                status, cookie, _ = enter("bo", "only looks")
                print(status, json.loads(request("GET", "/v1/session", cookie=cookie)[2])["may"])
                print(request("GET", "/v1/customers.csv", cookie=cookie)[0], request("POST", "/v1/follow-up/a", "{}", cookie)[0])
                print(request("POST", "/v1/session/end", "", cookie)[0], request("GET", "/v1/session", cookie=cookie)[0])
                print([enter("bo", "wrong")[0] for _ in range(6)], enter("bo", "only looks")[0])
                """
            let host = String(address.dropFirst("http://".count))
            let run = try Command.run("python3", ["-c", script, host])
            #expect(
                run.outputText == """
                    401 401
                    204 ['look']
                    403 403
                    204 401
                    [401, 401, 401, 401, 401, 429] 429

                    """, "\(run.errorText)")
            #expect(try user(path, "bo", "--remove").status == 0)
            #expect(try user(path, "bo", "--remove").errorText.contains("there is no user called 'bo'"))
        }
    }

    @Test func onlyWhoeverIsGivenTheRoleIsAManager() throws {
        try withCockpit(listen: "127.0.0.1:0") { path, _ in
            #expect(try user(path, "li", "--role", "manager", password: "the first one").status == 0)
            #expect(try user(path, "li", password: "the second one").status == 0)
            for role in [[], ["--role", "manager"]] {
                let output = try Command.run(Repository.binary(), ["cockpit", "link", "-c", path] + role).outputText
                let link = try #require(output.firstMatch(of: #/(http://[^/]+)\S+/#))
                let urls = [String(link.0), "\(link.1)/v1/session"]
                let session = try Command.run("curl", ["-s", "--noproxy", "*", "-b", ""] + urls).outputText
                #expect(session.contains("\"can_manage\":\(!role.isEmpty)"))
            }
        }
        try FileManager.default.removeItem(at: folder.url("log"))
        try withCockpit(listen: "127.0.0.1:0") { path, _ in
            let listing = try user(path).outputText
            #expect(listing == "name  may\nli    manage\n")
        }
    }

    @Test func aTokenSurvivesAKillAndEndsWhenItIsRevoked() throws {
        func cockpit(_ words: String) throws -> Command {
            try Command.run(
                Repository.binary(),
                ["cockpit", "-c", folder.url("rfmd.yaml").path] + words.components(separatedBy: " "))
        }
        var token = ""
        try withCockpit(listen: "127.0.0.1:0") { _, log in
            let output = try cockpit("token create shop --role editor").outputText
            token = String(try #require(output.wholeMatch(of: /(rfmd_[0-9a-f]{64})\n/)).1)
            #expect(try cockpit("token list").outputText.contains("\nshop  editor  20"))
            for words in ["token create shop", "token create a\tb", "token revoke other"] {
                #expect(try cockpit(words).status == 1, "\(words)")
            }
            for words in [
                "token create", "token create a --role boss", "token list a", "user --role viewer",
                "user a --look --role manager", "link --role administrator",
            ] {
                #expect(try cockpit(words).errorText.contains("--role"), "\(words)")
            }
            try wait(for: "the log", seconds: 20) { log().contains("name=shop access=editor") }
            let stored = try String(contentsOf: folder.url("kept/tokens"), encoding: .utf8)
            #expect(!(log() + stored).contains(token.suffix(32)))
        }
        try FileManager.default.removeItem(at: folder.url("log"))
        try withCockpit(listen: "127.0.0.1:0") { _, log in
            let address = try #require(log().firstMatch(of: #/http://127\.0\.0\.1:\d+/#)).0
            let request = ["-si", "--noproxy", "*", "-H", "Authorization: bearer \(token)", "\(address)/v1/session"]
            #expect(try WebResponse.fetch("\(address)/healthz").status == 200)
            #expect(try Command.run("curl", request).outputText.contains(#""name":"token:shop""#))
            let revocation = try cockpit("token revoke shop")
            #expect(revocation.status == 0 && revocation.outputText == "The token 'shop' is revoked.\n")
            #expect(try cockpit("token create shop").status == 0)
            #expect(try Command.run("curl", request).outputText.contains("WWW-Authenticate: Bearer"))
        }
    }
    #endif

    @Test func commandsThatUseOnlyTheSocketNeedNoSecret() throws {
        var withCredential = ""
        try withCockpit(listen: "127.0.0.1:0") { path, _ in
            withCredential = try folder.write(
                try String(contentsOfFile: path, encoding: .utf8).replacing(
                    ":1\" }", with: ":1\", properties: { sasl.password: { credential: absent } } }"), to: "secret.yaml")
            for command in [["cockpit", "link"], ["cockpit", "user"], ["query"], ["explain", "ann"], ["fit"]] {
                let run = try Command.run(Repository.binary(), command + ["--config", withCredential])
                #expect(run.status != 78 && !run.errorText.contains("credential"), "\(command): \(run.errorText)")
            }
        }
        let withoutCockpit = try Command.run(Repository.binary(), ["query", "--config", withCredential])
        #expect(withoutCockpit.status == 78 && withoutCockpit.errorText.contains("there is no credential 'absent'"))
    }

    /// A stand-in for the cockpit lists customers, and fails every other request.
    @Test(arguments: ["cockpit link", "cockpit user", "query"])
    func anErrorResponseIsNotPrintedAsAResult(command: String) throws {
        let server = try HTTPServer(socket: folder.url("socket").path) { request in
            if request.path == "/v1/customers.txt" { return HTTPResponse(200, "customer_id\nann\n") }
            return HTTPResponse(503, "try again later\n")
        }
        defer { withExtendedLifetime(server) {} }
        let path = try configuration(listen: "127.0.0.1:0")
        let run = try Command.run(Repository.binary(), command.components(separatedBy: " ") + ["--config", path])
        #expect(run.status == 1 && run.output.isEmpty, "\(run.outputText)")
        #expect(run.errorText.hasSuffix("try again later\n"), "\(run.errorText)")
    }

    /// If there are no users, the cockpit refuses to listen on a non-loopback address.
    @Test func publicAddressRequiresAtLeastOneUser() throws {
        try withCockpit(listen: "0.0.0.0:0") { _, log in
            #expect(log().contains("code=cockpit_no_users"))
            #expect(!log().contains("code=cockpit_listening"))
        }
    }
}
