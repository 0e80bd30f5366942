// Tests `rfmd erase`, `rfmd erase --verify` and `rfmd merge`, and that no other command undoes an erasure.
import Foundation
import TestSupport
import Testing
import Worker

/// A test installation with one Shopify input and one shard. The commands under test talk to its daemon and its cockpit
/// (the process that serves the web UI and queries).
private final class Shop: ProcessShop {
    let fixture: DaemonFixture
    let files: TemporaryFolder
    private let producer: any RecordProducer
    let yaml: String

    init(_ label: String, _ features: String, cluster: TestCluster? = nil) throws {
        let (fixture, files) = (try DaemonFixture(label, cluster: cluster, partitions: 1), try TemporaryFolder())
        (self.fixture, self.files, producer) = (fixture, files, try fixture.producer())
        let base = fixture.yaml {
            ($0.clock, $0.emitFrom) = ("wall", "first-start")
            $0.inputYAML = "  - { topic: \(fixture.inputs[0]), format: shopify }"
            $0.extraYAML = """
                partitions: 1
                warnings: [{ name: once, severity: low, when: "orders_total == 1" }]
                cockpit: { listen: "127.0.0.1:0", socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit").path)", follow_up: "recency >= 0" }
                \(features)
                """
        }
        let added = ["identity", "requests", "relay", "erased"].filter { !base.contains("\($0): \(fixture.name).") }
        let topics = added.map { "\($0): \(fixture.name).\($0), " }.joined()
        let queues = features.contains("deliver:") ? "" : "deliver: { folder: \"\(files.url("queues").path)\" }\n"
        yaml = base.replacingOccurrences(of: "outputs: { topics: { ", with: "outputs: { topics: { " + topics) + queues
    }

    func order(_ number: Int, of customer: String, at time: Date, currency: String = "USD") throws {
        let at = ISO8601DateFormatter().string(from: time)
        let json = """
            {"id":\(number),"customer":{"id":"\(customer)"},"financial_status":"paid","total_price":"10.50",\
            "currency":"\(currency)","processed_at":"\(at)","updated_at":"\(at)"}
            """
        try producer.send([NewRecord("order-\(number)", json)], to: fixture.inputs[0])
    }

    func has(_ customer: String, orders: Int) throws -> Bool {
        try command("explain", customer, "--json").outputText.contains("\"orders_total\":\(orders),")
    }

    func awaitCustomer(_ customer: String, orders: Int) throws {
        try wait(for: "\(orders) orders of \(customer)") { try has(customer, orders: orders) }
    }
}

extension TransportTests {
    @Suite(.prefersLog) struct IdentityCommands {
        /// A distinctive customer id that can be searched for in raw files and logs.
        private let marker = "marker-5f0c7d1e9ab3"
        private let yesterday = Date().addingTimeInterval(-86_400)

        /// The output of `rfmd erase --verify --json`.
        private struct Report: Decodable {
            struct StorageLocation: Decodable {
                var kind: String
                var name: String
                var copies: Int
            }

            var places: [StorageLocation]
        }

        @Test(.needsKafka) func anErasedIDIsRemovedFromEveryStore() throws {
            let cluster = try TestCluster(brokers: 1, settings: TestCluster.fastCleanup)
            try cluster.start()
            let data = cluster.dataFolder(0)
            let (ports, folder) = (try [reservePort(), reservePort()], try TemporaryFolder())
            let url = try folder.write("http://127.0.0.1:\(ports[0])/hook", to: "url")
            let secret = try folder.write(MockReceivers.secret, to: "secret")
            for path in [url, secret] { chmod(path, 0o600) }
            let features = """
                erasure: { within: 1m }
                deliver: { folder: "\(folder.url("queues").path)", listen: "127.0.0.1:\(ports[1])" }
                destinations: [{ name: dead, kind: webhook, url: { file: "\(url)" }, secrets: [{ file: "\(secret)" }] }]
                """
            let shop = try Shop("marker", features, cluster: cluster)
            let processes = try ["run", "cockpit", "deliver"].map { try shop.start($0) }
            try shop.order(1, of: marker, at: yesterday)
            try shop.order(2, of: "bystander", at: yesterday)
            try shop.awaitCustomer(marker, orders: 1)
            let mark = try Command.run(
                "curl",
                [
                    "-sS", "--fail-with-body", "--unix-socket", shop.files.url("socket").path, "--json",
                    #"{"done":true,"note":"called"}"#, "http://localhost/v1/follow-up?id=\(marker)",
                ])
            #expect(mark.status == 0, "\(mark.outputText)")

            var output = ""
            try wait(for: "the marker in every kind of store", context: output) {
                let arguments = ["--verify", marker, "--log-dir", data, "--json"]
                let search = try DaemonProcess(shop.yaml, subcommand: "erase", arguments: arguments)
                // The events topic is trimmed within seconds, so the order is sent again for as long as the search takes.
                try wait(for: "the search to end", seconds: 180) {
                    try shop.order(1, of: marker, at: yesterday)
                    usleep(250_000)
                    return !search.isRunning
                }
                output = search.log
                let json = try #require(output.split(separator: "\n").first { $0.hasPrefix("{") }, "\(output)")
                let found = try JSONDecoder().decode(Report.self, from: Data(json.utf8)).places.filter { $0.copies > 0 }
                let files = ["history.db", "ticks.db", "dead.db", ".intake-0/", ".mapped-0/"]
                return try search.waitForExit() == 1
                    && Set(found.map(\.kind)) == ["state", "snapshot", "topic", "database", "segment"]
                    && files.allSatisfy { file in found.contains { $0.name.contains(file) } }
            }
            let erase = try shop.command("erase", marker, "--yes")
            #expect(erase.status == 0 && erase.outputText.contains("erased: \(marker)"), "\(erase.errorText)")
            // The erasure is due in one minute, and a search may need 20 s more. Nothing more is sent, so the cleanup
            // must work on an idle shard.
            try wait(for: "the marker to be gone", seconds: 60 + 20, context: output) {
                let run = try shop.command("erase", "--verify", marker, "--log-dir", data)
                output = run.outputText
                return run.status == 0
            }
            #expect(try shop.has("bystander", orders: 1))
            for process in processes { #expect(!process.log.contains(marker)) }
        }

        @Test(.needsKafka) func onlyANewOrderBringsAnErasedIDBack() throws {
            let shop = try Shop("erased", "erasure: { within: 30d }")
            var daemon = try shop.start()
            var cockpit = try shop.start("cockpit")
            try shop.order(1, of: marker, at: yesterday, currency: "CHF")
            try shop.order(2, of: marker, at: yesterday)
            try shop.awaitCustomer(marker, orders: 1)
            #expect(try shop.command("dlq", "show", "0:0").outputText.contains(marker))
            #expect(try shop.command("erase", marker).status == 64)

            try daemon.stop()
            #expect(try shop.command("erase", marker, "--yes").errorText.contains("stays queued"))
            #expect(try shop.command("recount").errorText.contains("has not been carried out"))
            daemon = try shop.start()
            #expect(try shop.command("erase", marker, "--yes").status == 0)

            #expect(try shop.command("dlq", "show", "0:0").errorText.contains("refers to an erased customer"))
            #expect(try shop.command("dlq", "replay", "--all").outputText.contains("1 skipped: it refers to an erased"))
            #expect(try shop.command("dlq", "replay", "--all", "--force").status == 0)
            try shop.order(2, of: marker, at: yesterday)
            let export = try shop.files.write(
                "order_id,customer_id,date,total\n90,\(marker),2025-01-02,5.00\n91,imported,2025-01-03,6.00\n",
                to: "orders.csv")
            let sent = try shop.command("import", export, "--zone", "UTC", "--currency", "USD", "--send")
            #expect(sent.status == 0, "\(sent.errorText)")
            try shop.awaitCustomer("imported", orders: 1)
            #expect(try shop.command("explain", marker).status == 1)

            for (number, recounts) in [(10, false), (11, true)] {
                try cockpit.stop()
                try daemon.stop()
                if recounts {
                    let recount = try shop.command("recount")
                    let deleted = try #require(recount.outputText.firstMatch(of: /deleted: the former state .*/)).0
                    #expect(deleted.contains(".requests") && !deleted.contains(".erased"), "\(deleted)")
                } else {
                    for name in try FileManager.default.contentsOfDirectory(atPath: shop.fixture.folder.url.path)
                    where name.hasSuffix(".snapshot") {
                        try FileManager.default.removeItem(at: shop.fixture.folder.url(name))
                    }
                }
                daemon = try shop.start("run", recounts ? [] : ["--rebuild"])
                cockpit = try shop.start("cockpit")
                try shop.order(number, of: "witness-\(number)", at: yesterday)
                try shop.awaitCustomer("witness-\(number)", orders: 1)
                #expect(try shop.command("explain", marker).status == 1)
            }
            try shop.order(20, of: marker, at: Date())
            try shop.awaitCustomer(marker, orders: 1)
            for process in [cockpit, daemon] { try process.stop() }
        }

        @Test func anEmailAddressIsErasedRegardlessOfLetterCaseAndEvenIfIgnored() throws {
            let shop = try Shop("spelling", "erasure: { within: 30d }\nidentity: { ignore: [\"till@*\"] }")
            let (daemon, cockpit) = (try shop.start(), try shop.start("cockpit"))
            try shop.order(1, of: "ann@example.org", at: yesterday)
            try shop.awaitCustomer("ann@example.org", orders: 1)
            #expect(
                try shop.command("merge", "ann@example.org", "till@example.org").errorText.contains("identity.ignore"))
            #expect(try shop.command("erase", "till@example.org", "--yes").status == 0)
            #expect(try shop.command("erase", "Ann@Example.org", "--yes").status == 0)
            try wait(for: "the erasure") { try shop.command("explain", "ann@example.org").status == 1 }
            for process in [cockpit, daemon] { try process.stop() }
        }

        @Test(.needsKafka) func identityAloneEnablesMergesButNotErasures() throws {
            let shop = try Shop("merged", "identity: { max_ids: 2 }")
            let (daemon, cockpit) = (try shop.start(), try shop.start("cockpit"))
            try shop.order(1, of: "old", at: yesterday)
            try shop.order(2, of: "new", at: yesterday)
            try shop.awaitCustomer("new", orders: 1)
            let preview = try shop.command("merge", "old", "new", "--dry-run")
            #expect(
                preview.outputText.contains("21.00") && preview.outputText.contains("Undoing a merge needs a recount"),
                "\(preview.errorText)")
            #expect(try shop.command("merge", "old", "new").status == 64)
            #expect(try shop.command("merge", "old", "new", "--yes").outputText.contains("merged: old into new"))
            try shop.awaitCustomer("new", orders: 2)
            #expect(try shop.command("merge", "new", "old").outputText.contains("already belong"))
            #expect(try shop.command("merge", "third", "old", "--yes").errorText.contains("max_ids"))

            #expect(try shop.command("erase", "new", "--yes").status == 78)
            try daemon.stop()
            let lost = try shop.command("recount", "--undo-merge", "old").outputText
            #expect(lost.contains("merge --yes") && lost.contains(" old new\n"), "\(lost)")
            let restarted = try shop.start()
            let request = NewRecord("new", #"{"type":"erase","event_id":"e1","customer_id":"new"}"#)
            try shop.fixture.producer().send([request], to: "\(shop.fixture.name).requests")
            try wait(for: "a dead letter") { try shop.command("dlq", "list").outputText.contains("erasure_off") }
            withExtendedLifetime([cockpit, restarted]) {}
        }

        @Test func anOldImportedOrderMovesToAnotherCustomerWithoutTheOtherOrders() throws {
            let shop = try Shop("moved", "identity: {}")
            let (daemon, cockpit) = (try shop.start(), try shop.start("cockpit"))
            func send(_ rows: String) throws {
                let export = try shop.files.write("order_id,customer_id,date,total\n" + rows, to: "orders.csv")
                let sent = try shop.command("import", export, "--zone", "UTC", "--currency", "USD", "--send")
                #expect(sent.status == 0, "\(sent.errorText)")
            }
            let rows = "90,giver,2020-01-01,5.00\n91,giver,2020-01-02,10.50\n"
            try send(rows)
            try shop.awaitCustomer("giver", orders: 2)
            // This time is after the end of the export, and within a day of the order's date in the file.
            try shop.order(91, of: "friend", at: Date(timeIntervalSince1970: 1_578_009_600))
            try shop.awaitCustomer("friend", orders: 1)
            try shop.awaitCustomer("giver", orders: 1)
            try send(rows + "92,giver,2020-01-01,7.00\n")
            try shop.awaitCustomer("giver", orders: 2)
            #expect(try shop.has("friend", orders: 1))
            for process in [cockpit, daemon] { try process.stop() }
        }
    }
}
