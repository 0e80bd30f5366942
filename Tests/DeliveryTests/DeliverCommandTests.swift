// Runs `rfmd deliver` and its subcommands without a broker. Without a subcommand, it runs the sender, which forwards
// events to the configured destinations. Each destination has its own queue of messages.
import Foundation
import HTTPServer
import History
import Intake
import Model
import TestSupport
import Testing
import Worker

@testable import Delivery
@testable import SenderService

@Suite struct DeliverCommandTests {
    private let folder: TemporaryFolder
    private var queuePath: String { folder.url("erp.db").path }
    private var configuration: String { folder.url("rfmd.yaml").path }

    /// The secret file deliberately does not exist. Only the sender and the `test` subcommand should need it.
    private static let erp = #"{ name: erp, kind: webhook, url: "http://127.0.0.1:1/", secrets: [{ file: /nowhere }] }"#

    init() throws {
        folder = try TemporaryFolder()
        try configure([Self.erp, #"{ name: sales, kind: slack, url: "http://127.0.0.1:1/" }"#])
    }

    private func configure(_ destinations: [String], broker: String = "127.0.0.1:1") throws {
        _ = try folder.write(
            """
            kafka: { bootstrap: "\(broker)" }
            inputs: [{ topic: shop.events }]
            preset: four-tier
            deliver: { folder: "\(folder.url.path)", listen: "127.0.0.1:0" }
            \(destinations.isEmpty ? "" : "destinations: [\(destinations.joined(separator: ", "))]")

            """, to: "rfmd.yaml")
    }

    private func webhook(_ name: String, url: String = "http://127.0.0.1:1/") throws -> String {
        let secret = try folder.write("whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=", to: "secret")
        chmod(secret, 0o600)
        return #"{ name: \#(name), kind: webhook, url: "\#(url)", secrets: [{ file: "\#(secret)" }] }"#
    }

    private func deliver(_ arguments: String...) throws -> Command { try deliver(arguments) }

    private func deliver(_ arguments: [String]) throws -> Command {
        try Command.run(try Repository.binary(), ["deliver", "-c", configuration] + arguments)
    }

    /// Returns a queue in which message 1 is refused, 2 is in doubt (it may or may not have arrived) and 3 is waiting.
    /// They were queued on 1, 2 and 3 January 2026.
    private func preparedQueue() throws -> DeliveryQueue {
        let queue = try DeliveryQueue(queuePath)
        for (index, customer) in [#"a\u001b[2J"#, "b", "c"].enumerated() {
            let body = Array(
                """
                {"id":"e\(index + 1)","type":"rfm.tier.changed.v1","time":"2026-01-01T00:00:00Z",\
                "data":{"customer_id":"\(customer)"}}
                """.utf8)
            let parsed = body.withUnsafeBytes { OutputEvent($0, Document()) }
            try queue.append(
                [.init(try #require(parsed), body: body)], now: 1_767_268_800_000 + Int64(index) * 86_400_000)
        }
        let claims = try queue.ready(now: 1, limit: 2, except: [:]).map(\.claim)
        try queue.settle([(claims[0], .refused("HTTP 400")), (claims[1], .inDoubt("HTTP 504"))])
        return queue
    }

    @Test func aWebhookWithABodyCannotBeSynced() throws {
        try configure([#"{ name: sms, kind: webhook, url: "http://127.0.0.1:1/", body: ["{{ customer_id }}"] }"#])
        let result = try deliver("sync", "sms")
        #expect(result.status == 64 && result.errorText.contains("has its own body"), "\(result.errorText)")
    }

    private func messages(_ queue: DeliveryQueue) throws -> [StoredMessage] {
        var all: [StoredMessage] = []
        try queue.forEachMessage(includesOpen: true) {
            all.append($0)
            return true
        }
        return all
    }

    private func object(_ text: some StringProtocol) throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
    }

    @Test func listSelectsMessagesAndEscapesCustomers() throws {
        _ = try preparedQueue()
        let text = try deliver("list").outputText
        #expect(text.contains(#"a\u{1b}[2J  HTTP 400"#) && !text.contains("\u{1b}") && text.hasSuffix("2 messages\n"))
        func ids(_ options: String...) throws -> [String?] {
            try deliver(["list", "erp", "--json"] + options).outputText.split(separator: "\n").map {
                try object($0)["id"] as? String
            }
        }
        #expect(try ids("--all") == ["e1", "e2", "e3"])
        #expect(try ids("--state", "in_doubt") == ["e2"])
        #expect(try ids("--all", "--since", "2026-01-02") == ["e2", "e3"])
    }

    @Test func showPrintsTheEvent() throws {
        _ = try preparedQueue()
        let shown = try deliver("show", "erp", "2")
        #expect(shown.outputText.contains("HTTP 504") && shown.errorText.contains("retry erp 2"))
        let event = try object(try deliver("show", "erp", "3", "--json").outputText)["event"] as? [String: Any]
        #expect(event?["id"] as? String == "e3")
        #expect(try deliver("show", "erp", "4").status == 1)
    }

    @Test func retryResumesAndQueuesOnlyWhatIsSelected() throws {
        let queue = try preparedQueue()
        try queue.set(.goneAt, to: 1)
        #expect(try deliver("retry", "erp", "--all", "--dry-run").outputText.contains("Would queue 2 messages"))
        #expect(try deliver("retry", "erp", "1", "3").status == 1)
        #expect(try queue.value(of: .goneAt) == 1)
        #expect(try deliver("retry", "erp").outputText.contains("still has 2 refused or in-doubt messages"))
        #expect(try queue.value(of: .goneAt) == nil)
        #expect(try queue.counts().waiting == 1)
        #expect(try deliver("retry", "erp", "--all", "--state", "refused").status == 0)
        #expect(try messages(queue).map { "\($0.id) \($0.state.name)" } == ["e2 in_doubt", "e3 waiting", "e1 waiting"])
    }

    @Test func statusCountsDiscardedMessages() throws {
        let queue = try preparedQueue()
        #expect(try deliver("discard", "erp", "--all").outputText == "Discarded 2 messages for erp.\n")
        #expect(try messages(queue).map(\.id) == ["e3"])
        let all = try object(try deliver("status", "--json").outputText)["destinations"] as? [[String: Any]]
        #expect(all?.map { $0["state"] as? String } == ["stopped", "stopped"])
        let counts = all?.first?["counts"] as? [String: Int]
        #expect(counts?.filter { $0.value > 0 } == ["read": 3, "waiting": 1, "discarded": 2])
    }

    @Test func everyCommandReportsAnOrphanedQueueUntilItIsDiscarded() throws {
        let path = try Format2Queue.write("crm", in: folder, expiresAt: 4_102_444_800_000)
        try configure([try webhook("erp")])
        func reports(format: Int64) throws -> [Bool] {
            try [["validate"], ["deliver", "status"], ["deliver", "status", "--json"], ["deliver", "list"]].map {
                words in
                let result = try Command.run(try Repository.binary(), words + ["-c", configuration])
                #expect(result.status == 0, "\(result.errorText)")
                // The sender of an earlier release may still be using the file.
                if words == ["validate"] { #expect(try Database(path).number("PRAGMA user_version") == format) }
                let parts = ["2 messages wait for 'crm'", "1 action, which expires at 2100-01-01", "deliver move crm"]
                return parts.allSatisfy((result.outputText + result.errorText).contains)
            }
        }
        #expect(try reports(format: 2) == [true, true, true, true])
        #expect(try deliver("list").outputText.contains("crm  2  waiting"))
        #expect(try deliver("discard", "crm", "--all").outputText == "Discarded 0 messages for crm.\n")
        #expect(try deliver("discard", "crm", "--orphaned", "--dry-run").outputText.contains("Would discard 2"))
        #expect(try deliver("discard", "crm", "--orphaned").outputText == "Discarded 2 messages for crm.\n")
        #expect(try reports(format: 5) == [false, false, false, false])
    }

    @Test func messagesMoveOnlyToADestinationThatCanTakeThem() throws {
        let queue = try DeliveryQueue(Format2Queue.write("crm", in: folder, expiresAt: 4_102_444_800_000))
        try queue.setOwner(Destination(name: "crm", kind: .webhook), now: 0)
        #expect(try deliver("move", "crm", "sales").errorText.contains("had the kind webhook"))
        #expect(try deliver("move", "crm", "erp").errorText.contains("erp takes no actions"))
        #expect(try queue.owner().successor == nil)
    }

    @Test func eventsOfAnUnknownKindOfDestinationDoNotMoveToAMarketingSystem() throws {
        let queue = try DeliveryQueue(Format2Queue.write("crm", in: folder, expiresAt: 1))
        try configure([Self.erp, "{ name: mail, kind: klaviyo, key: { file: /nowhere } }"])
        #expect(try deliver("move", "crm", "mail").errorText.contains("did not record the kind of crm"))
        #expect(try queue.owner().successor == nil)
        let moved = try deliver("move", "crm", "erp")
        #expect(moved.status == 0 && (moved.outputText + moved.errorText).contains(/deliver .*sync erp/))
    }

    @Test func noSubcommandCreatesAQueueByAccident() throws {
        #expect(try deliver("status").status == 0)
        #expect(try deliver("list").status == 0)
        #expect(try deliver("retry", "erp").errorText.contains("no queue yet"))
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.url.path) == ["rfmd.yaml"])
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("lsit", "unknown subcommand"), ("show erp", "expected show NAME NUMBER"),
        ("show erp x", "not a message number"),
        ("list crm", "the destinations are erp, sales"), ("discard erp", "or --all"), ("--all", "needs a subcommand"),
        ("retry erp 1 --all", "either message numbers or --all"), ("retry erp --state waiting", "refused, in_doubt"),
        ("list --since soon", "neither a date"), ("test erp --json", "does not apply"), ("sync sales", "is a chat"),
        ("move erp sales", "is a configured destination"), ("discard erp --orphaned", "is a configured destination"),
        ("move ../crm erp", "no queue of a removed destination"), ("discard crm 1 --orphaned", "takes no numbers"),
    ])
    func usageErrorsSayWhatIsWrong(line: String, message: String) throws {
        let result = try deliver(line.split(separator: " ").map(String.init))
        #expect(result.status == 64 && result.errorText.contains(message), "\(result.errorText)")
    }
    #endif

    @Test func theTestSubcommandReportsTheReceiversVerdict() throws {
        let receiver = try HTTPServer(at: try #require(ListenAddress("127.0.0.1:0")), .init(acceptsPosts: true)) {
            let isSample = String(decoding: $0.body, as: UTF8.self).contains("rfm.test.v1")
            return HTTPResponse($0.path == "/hook" && isSample ? 200 : 404, "no hook at \($0.path)")
        }
        defer { withExtendedLifetime(receiver) {} }
        try configure([
            Self.erp, try webhook("good", url: "\(receiver.address)/hook"),
            try webhook("bad", url: "\(receiver.address)/private-token"),
        ])
        #expect(try deliver("test", "good").status == 0)
        let bad = try deliver("test", "bad")
        #expect(bad.status == 1 && bad.errorText.contains("HTTP 404") && !bad.errorText.contains("private-token"))
        #expect(try deliver("test", "erp").status == 78)
    }

    @Test func senderReloadsAndSurvivesADamagedQueue() throws {
        try configure([])
        let log = folder.url("log")
        let sender = try BackgroundProcess(
            try Repository.binary(), ["deliver", "-c", configuration], environment: [:], log: log)
        defer { sender.signal(SIGKILL) }
        func logged() throws -> String { try String(contentsOf: log, encoding: .utf8) }
        func reload() throws -> Command { try Command.run(try Repository.binary(), ["reload", "-c", configuration]) }
        try wait(for: "the sender") { try logged().contains("the sender is ready") }
        #expect(try deliver().errorText.contains("another sender"))

        let damage = String(repeating: "not a database ", count: 100)
        _ = try folder.write(damage, to: "erp.db")
        try configure([try webhook("erp"), try webhook("crm")])
        #expect(try reload().status == 0)
        #expect(try logged().contains("erp.db is damaged"))
        #expect(try String(contentsOfFile: queuePath, encoding: .utf8) == damage)

        try configure([Self.erp])
        #expect(try reload().errorText.contains("/nowhere"))
        try configure([], broker: "127.0.0.1:2")
        #expect(try reload().errorText.contains("kafka.bootstrap requires restarting"))
        #expect(try !logged().contains("was removed"))
        try configure([])
        #expect(try reload().status == 0)
        #expect(try logged().contains("was removed"))
        #expect(FileManager.default.fileExists(atPath: folder.url("crm.db").path))
        sender.signal(SIGTERM)
        #expect(try sender.waitForExit() == 0)
    }

    @Test func syncQueuesOnlyACompleteExportAndKeepsKnownOffsets() throws {
        let queue = try DeliveryQueue(queuePath)
        let (known, new) = (TopicPartition(topic: "known", partition: 0), TopicPartition(topic: "new", partition: 0))
        try queue.append([], offsets: [known: 3], now: 1)
        let lines =
            [#"{"next_offsets":{"known":[9],"new":[7],"other":[5]}}"#]
            + (1...2_001).map { #"{"customer_id":"c.\#($0)","tier":"gold","recency":4}"# }
        let sync = ProfileSync(ladders: ["tier"], topics: ["known", "new"], now: 1_767_268_800_000)
        let (export, bytes) = (ExportFile(), Array((lines.joined(separator: "\n") + "\n").utf8))
        for start in stride(from: 0, to: bytes.count, by: 37) { export.append(Array(bytes[start...].prefix(37))) }
        #expect(throws: TextFailure.self) { try sync.add(export, to: queue) }
        #expect(try queue.value(of: .syncedAt) == nil)
        export.append(Array("{\"end\":true,\"customers\":2001}\n".utf8))
        #expect(try sync.add(export, to: queue) == (2_001, 0))
        #expect(try queue.offsets() == [known: 3, new: 7])
        #expect(try queue.value(of: .syncedAt) == sync.now)
        #expect(try Set(messages(queue).map(\.id)).count == 2_001)
        let first = try #require(try queue.ready(now: 1, limit: 1, except: [:]).first?.message)
        #expect(first.updatesProfile && !first.sendsEvent)
        #expect(first.event(Document())?["rungs", "tier"] == .string("gold"))
    }

    @Test func endpointsNameAFailingDestinationAndDocumentedMetrics() throws {
        var status = DestinationStatus(
            name: "erp", kind: "webhook", state: "throttled", counts: QueueCounts(), lag: 2, lostAt: 1_000)
        let path = try Format2Queue.write("crm", in: folder, expiresAt: 9_000)
        let orphans = [try OrphanedMessages(of: "crm", at: path, now: 0)]
        var endpoints: DeliveryEndpoints {
            DeliveryEndpoints(statuses: [status], hasStartingOffsets: true, orphans: orphans, isActive: true)
        }
        #expect(endpoints.respond(HTTPRequest("/readyz")).status == 200)
        status.state = "failing"
        #expect(endpoints.respond(HTTPRequest("/readyz")).status == 503)
        let text = endpoints.metrics
        #expect(text.contains(#"rfmd_deliver_paused{destination="erp",reason="failing"} 1"#))
        #expect(text.contains(#"rfmd_deliver_orphaned_expiry_timestamp_seconds{destination="crm"} 9\#n"#))
        #expect(try Promtool.run(["check", "metrics"], input: text) == "")
        func names(_ text: String) -> Set<Substring> { Set(text.matches(of: /rfmd_deliver_[a-z_]+/).map(\.output)) }
        #expect(names(text) == names(try Repository.text("docs/reference/metrics.md")))
        #expect(names(text).isSuperset(of: names(try Repository.text("docs/alerts/rfmd.rules.yml"))))
    }
}
