// Tests that nothing in a request can reach the cockpit's variables, files or credentials, and that no response shows
// a secret of the operator's file. The requests are derived from the route table, so a new route is covered by itself.
import Foundation
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

/// Every value that must stay hidden contains this word, and no request does.
private let secret = "canarysecret"

private struct CanaryRequest: Encodable {
    var method: String
    var path: String
    var parameters: [String: String] = [:]
    var headers: [String: String] = [:]
    var body = ""
}

private struct CanaryResponse: Decodable {
    var status: Int
    /// The headers, except for the date, and the body.
    var text: String
}

/// A variable, a file and a credential. All three are called `name`.
private struct Canaries {
    static let (present, absent) = ("canary_1", "canary_2")

    let name: String
    let folder: String

    private var file: String { "\(folder)/\(name)" }
    private var upwardPath: String { String(repeating: "../", count: 12) + file.dropFirst() }
    private var references: [String] { ["${\(name)}", upwardPath, "{ credential: \(name) }"] }

    /// The loader reports all problems at once, so one body can try many keys.
    private var bodies: [String] {
        let deployment = """
            kafka: { bootstrap: "${\(name)}", properties: { a: { file: \(file) }, b: { credential: \(name) } } }
            schema_registry: { url: "http://127.0.0.1:1", username: { file: \(file) }, password: { credential: \(name) } }
            inputs: [{ topic: a, format: \(file) }, { topic: b, format: \(upwardPath) }]
            destinations: [{ name: a, kind: webhook, url: { file: \(file) }, secrets: [{ credential: \(name) }] }]

            """
        let rules = """
            preset: ["${\(name)}", "$\(name)", "${\(name):-none}", \(file)]
            time: { zone: \(upwardPath) }
            tags: [{ name: a, when: "${\(name)}" }]
            """
        func draft(_ kind: String, _ object: String, _ definition: String) -> String {
            #"{"revision":0,"changes":[{"kind":"\#(kind)","name":"\#(object)","definition":{\#(definition)}}]}"#
        }
        let trigger = #""trigger":{"warning":"overdue"}"#
        return [
            deployment + rules, deployment, draft("tag", name, #""when":"${\#(name)}""#),
            // This draft is valid, so a manager applies it, and later responses describe it.
            draft("playbook", name, #"\#(trigger),"with":{"code":"${\#(name)}"}"#),
            // This one tries to move a variable of the operator's playbook to a key whose error would quote it.
            draft("playbook", "back", #"\#(trigger),"wait":"${COUPON}","with":{"code":"${COUPON}"}"#),
            #"{"ladders":{"tier":{"high_value":"${\#(name)}"}},"name":"${\#(name)}","customers":["\#(file)"]}"#,
        ]
    }

    func requests(to route: Route) -> [CanaryRequest] {
        func path(_ id: String) -> String { route.path.replacing("{id}", with: id) }
        let plain = CanaryRequest(method: route.method.rawValue, path: path("c1"))
        var requests: [CanaryRequest] = []
        func add(_ change: (inout CanaryRequest) -> Void) {
            requests.append(plain)
            change(&requests[requests.count - 1])
        }
        for reference in references {
            if route.path.contains("{id}") { add { $0.path = path(reference) } }
            for parameter in route.parameters { add { $0.parameters = [parameter: reference] } }
        }
        let headers = ["Accept", "Accept-Language", "Content-Type", "Cookie", "Referer", "X-Forwarded-Proto"]
        add { for header in headers { $0.headers[header] = references.joined(separator: ", ") } }
        // Most other routes compute a whole report whatever the body says, so they get only the first.
        for body in route.method == .post ? bodies : [bodies[0]] { add { $0.body = body } }
        return requests
    }
}

/// Sends requests to the cockpit as an ordinary client would, over TCP or over its socket.
private struct CanaryClient {
    /// A host and port, or the path of the socket.
    let address: String
    var token = ""

    private static let script = """
        import http.client, json, socket, sys, urllib.parse
        address, token, responses = sys.argv[1], sys.argv[2], []
        for request in json.load(open(sys.argv[3])):
            connection = http.client.HTTPConnection("localhost" if "/" in address else address, timeout=60)
            if "/" in address:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.connect(address)
            access = {"Authorization": "Bearer " + token} if token else {"Origin": "http://" + address}
            target = urllib.parse.quote(request["path"]) + "?" + urllib.parse.urlencode(request["parameters"])
            connection.request(request["method"], target, request["body"].encode(), request["headers"] | access)
            response = connection.getresponse()
            headers = [header for header in response.getheaders() if header[0] != "Date"]
            responses.append({"status": response.status, "text": f"{headers} {response.read().decode(errors='replace')}"})
            connection.close()
        json.dump(responses, sys.stdout)
        """

    func send(_ requests: [CanaryRequest]) throws -> [CanaryResponse] {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        try JSONEncoder().encode(requests).write(to: folder.url("requests"))
        let run = try Command.run("python3", ["-c", Self.script, address, token, folder.url("requests").path])
        try #require(run.status == 0, "\(run.errorText)")
        return try JSONDecoder().decode([CanaryResponse].self, from: Data(run.output))
    }
}

/// Notices when any process opens a file in a folder.
private final class OpenWatch {
    private let descriptor = inotify_init1(Int32(IN_NONBLOCK | IN_CLOEXEC))

    init(_ folder: String) { inotify_add_watch(descriptor, folder, UInt32(IN_OPEN)) }
    deinit { close(descriptor) }

    /// Returns whether a file has been opened since the last call.
    func hasSeenOpen() -> Bool {
        var (events, hasSeen) = ([UInt8](repeating: 0, count: 4_096), false)
        while read(descriptor, &events, events.count) > 0 { hasSeen = true }
        return hasSeen
    }
}

extension TransportTests {
    @Suite(.prefersLog) struct RequestCanaries {
        /// Starts a cockpit whose own file holds secrets too, and returns once it has the shop's state.
        private func startCockpit(of shop: ShopWithCockpit, credentials: String) throws -> DaemonProcess {
            let yaml =
                shop.yaml.replacing("cockpit: { ", with: "cockpit: { editing: true, ") + """
                    destinations: [{ name: crm, kind: slack, url: "http://127.0.0.1:1/\(secret)" }]
                    playbooks: [{ name: back, trigger: { warning: overdue }, to: crm, with: { code: "${COUPON}" } }]
                    """
            let variables = [Canaries.present: secret, "COUPON": secret, "CREDENTIALS_DIRECTORY": credentials]
            let cockpit = try DaemonProcess(yaml, subcommand: "cockpit", variables: variables).awaitReady()
            try shop.awaitExpectedState(cockpit)
            return cockpit
        }

        private func clients(of shop: ShopWithCockpit, _ cockpit: DaemonProcess) throws -> [(Role, CanaryClient)] {
            let address = String(try #require(cockpit.log.firstMatch(of: #/http://(127\.0\.0\.1:\d+)/#)).1)
            let local = CanaryClient(address: shop.files.url("socket").path)
            let withTokens = try [Role.viewer, .editor, .manager].map { role in
                let parameters = ["id": "\(role)", "role": "\(role)"]
                let created = try local.send([CanaryRequest(method: "POST", path: "/tokens", parameters: parameters)])
                let token = try #require(created[0].text.firstMatch(of: /rfmd_\w+/)).0
                return (role, CanaryClient(address: address, token: String(token)))
            }
            return [(.anyone, CanaryClient(address: address))] + withTokens + [(.administrator, local)]
        }

        /// Returns what is wrong with the responses to two requests that differ only in whether their canaries exist.
        private func fault(present: CanaryResponse, absent: CanaryResponse) -> String? {
            if (present.text + absent.text).contains(secret) { return "shows a secret" }
            // A successful response may describe what the previous request has stored. Errors are compared without
            // their digits, in which the canaries' names and the numbers of revisions differ.
            let hasSameError =
                present.status < 400 || present.text.filter { !$0.isNumber } == absent.text.filter { !$0.isNumber }
            return present.status == absent.status && hasSameError ? nil : "shows whether the canaries exist"
        }

        @Test func noRouteReachesAVariableAFileOrACredential() throws {
            let (shop, folder) = (try ShopWithCockpit("canaries"), try TemporaryFolder())
            let file = try folder.write(secret + "\n", to: Canaries.present)
            chmod(file, 0o600)
            try shop.simulate(days: 3, customers: 10)
            let daemon = try shop.startDaemon().awaitReady()
            try shop.fixture.awaitDrained(daemon)
            let cockpit = try startCockpit(of: shop, credentials: folder.url.path)
            let watch = OpenWatch(folder.url.path)

            let routes = Route.table + [Route.pageFile]
            let (present, absent) = (
                Canaries(name: Canaries.present, folder: folder.url.path),
                Canaries(name: Canaries.absent, folder: folder.url.path)
            )
            let probes = routes.flatMap { route in
                zip(present.requests(to: route), absent.requests(to: route)).map { (route: route, pair: [$0, $1]) }
            }
            var faults: [String: String] = [:]
            for (role, client) in try clients(of: shop, cockpit) {
                let responses = try client.send(probes.flatMap(\.pair))
                var unreached = Set(routes.filter { $0.role <= role && $0.listener == nil }.map(\.path))
                for (index, probe) in probes.enumerated() {
                    let (one, other) = (responses[2 * index], responses[2 * index + 1])
                    if ![401, 403, 421, 503].contains(one.status) { unreached.remove(probe.route.path) }
                    guard let fault = fault(present: one, absent: other) else { continue }
                    faults["\(role): \(probe.pair[0].method) \(probe.route.path) \(fault)"] = one.text + other.text
                }
                #expect(unreached.isEmpty, "as \(role), these routes refused every request, so they were not tested")
            }
            #expect(faults.keys.sorted() == [], "\(faults.values.first ?? "")")
            #expect(!cockpit.log.contains(secret))
            #expect(!watch.hasSeenOpen(), "the cockpit has opened a file that a request named")
            _ = try Data(contentsOf: URL(filePath: file))
            #expect(watch.hasSeenOpen(), "the watch does not work")
            try daemon.stop()
            try cockpit.stop()
        }
    }
}
