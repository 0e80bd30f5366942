// Tests `rfmd restore`: its refusals, and that neither the gap nor an interruption loses or repeats anything.
import Codec
import Foundation
import Model
import TestSupport
import Testing
import Threads
import Worker

private final class Shop: ProcessShop {
    let fixture: DaemonFixture
    let files: TemporaryFolder
    var features: String
    var hasIntake: Bool
    private let producer: any RecordProducer
    private var orders = 0
    private let isEditable: Bool
    /// The event topics that a restore moves to new names.
    var renamed: [String] = []

    init(_ label: String, _ features: String = "", isEditable: Bool = false) throws {
        let ladders = isEditable ? ["card", "engagement", "learner", "rfm_group", "subscription", "value_group"] : []
        (fixture, files) = (try DaemonFixture(label, ladders: ladders), try TemporaryFolder())
        (self.isEditable, fixture.hasTags, fixture.hasPlaybooks) = (isEditable, isEditable, isEditable)
        (self.features, hasIntake, producer) = (features, !features.isEmpty, try fixture.producer())
        fixture.hasIdentity = features.contains("identity")
        fixture.hasErasure = features.contains("erasure")
    }

    var yaml: String {
        let yaml = fixture.yaml {
            $0.clock = "wall"
            if hasIntake { $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: true }" }
            $0.extraYAML = """
                cockpit: { editing: \(isEditable), folder: "\(files.url("cockpit").path)", socket: "\(files.url("socket").path)" }
                deliver: { folder: "\(files.url("queues").path)" }
                \(features)
                """
        }
        return renamed.reduce(yaml) { $0.replacing($1, with: $1 + "2") }
    }

    func publish(_ number: Int, _ changes: [(Edit.Kind, String, String?)]) throws {
        let edits = changes.map { Edit(object: .init(kind: $0, name: $1), change: $2.map { .set($0) } ?? .revert) }
        let revision = Revision(number: number, nonce: Digest(of: [UInt8(number)]), author: "", time: 1, edits: edits)
        let (key, value) = EditLog(group: fixture.group).record(of: revision, id: revision.nonce)
        try producer.send([NewRecord(key: key, value: value)], to: fixture.outputs.versions)
    }

    func order(_ customers: String...) throws {
        for id in customers {
            orders += 1
            let json = """
                {"type":"purchase","event_id":"\(orders)","customer_id":"\(id)","order_id":"\(orders)","amount":"10.00",\
                "occurred_at":"\(ISO8601DateFormatter().string(from: Date()))"}
                """
            try producer.send([NewRecord(id, json)], to: fixture.inputs[0])
        }
    }

    /// Waits until a new backup has these order counts.
    func awaitOrders(_ expected: String, savingTo path: String? = nil) throws {
        try awaitBackup(with: expected, savingTo: path) { file in
            let query = ["query", "--state", file, "--json"]
            let rows = try Command.run(Repository.binary(), query).outputText.split(whereSeparator: \.isNewline)
            return rows.compactMap { $0.firstMatch(of: /"customer_id":"(\w+)".*"orders_total":(\d+)/) }.map {
                "\($0.1),\($0.2)"
            }.sorted().joined(separator: " ")
        }
    }

    /// The customer of each published event.
    func announced(partitions: Int32 = 2) throws -> [String] {
        try fixture.eventTopics.flatMap { try fixture.read($0, partitions: partitions) }
            .map { String(decoding: $0.key ?? [], as: UTF8.self) }.sorted()
    }
}

extension TransportTests {
    @Suite(.prefersLog) struct RestoreCommand {
        @Test func aDirectInputIsRestoredOnlyAfterEveryCheck() throws {
            let shop = try Shop("restored")
            var daemon = try shop.start()
            try shop.order("a", "b")
            try shop.awaitOrders("a,1 b,1", savingTo: shop.backup)
            try shop.order("a", "c", "d", "e")
            try shop.awaitOrders("a,2 b,1 c,1 d,1 e,1")
            try daemon.stop()
            let announced = try shop.announced()
            let journal = try shop.fixture.read(shop.fixture.outputs.journal).map(\.value)

            let truncated = shop.files.url("truncated")
            try Data(contentsOf: URL(fileURLWithPath: shop.backup)).dropLast().write(to: truncated)
            #expect(try shop.rfmd("restore", truncated.path, "--yes", status: 1).contains("is damaged"))
            #expect(try shop.rfmd("restore", shop.backup, status: 64).contains("add --yes"))
            #expect(try shop.rfmd("restore", shop.backup, "--dry-run").contains("Nothing will be missing"))
            shop.features = "money: { currency: JPY }"
            #expect(try shop.rfmd("restore", shop.backup, "--yes", status: 1).contains("money.currency cannot change"))
            shop.features = ""
            #expect(try shop.fixture.read(shop.fixture.outputs.journal).map(\.value) == journal)

            try shop.rfmd("restore", shop.backup, "--yes")
            daemon = try shop.start()
            try shop.awaitOrders("a,2 b,1 c,1 d,1 e,1")
            try daemon.stop()
            #expect(try shop.announced() == announced)

            let input = shop.fixture.inputs[0]
            let admin = try shop.fixture.brokers.admin()
            try admin.grow(input, to: 3)
            #expect(try shop.rfmd("restore", shop.backup, "--yes", status: 1).contains("set intake: true"))
            let ends = try shop.fixture.read(input).map { ($0.partition, $0.offset + 1) }
            try admin.deleteRecords(before: Array(Dictionary(ends, uniquingKeysWith: max)))
            let refusal = try shop.rfmd("restore", shop.backup, "--yes", "--exact", status: 1)
            #expect(
                refusal.contains(/records between 20\S+Z and 20\S+Z were deleted/) && refusal.contains("--accept-loss"))
            try shop.rfmd("restore", shop.backup, "--yes", "--exact", "--accept-loss")
            daemon = try shop.start()
            try shop.awaitOrders("a,1 b,1 c,0 d,0 e,0")
            try daemon.stop()
        }

        @Test func whatTheEditsOfTheGapPublishedIsNotRepeated() throws {
            let hook =
                "destinations: [{ name: hook, kind: webhook, url: 'http://127.0.0.1:9/', secrets: [{ file: /none }] }]"
            let shop = try Shop("reedited", hook, isEditable: true)
            shop.hasIntake = false
            let topics = ["card", "tags", "warnings", "trials", "actions"].map { "\(shop.fixture.name).\($0)" }
            func counts() throws -> [Int] {
                try topics.map { try shop.fixture.read(shop.renamed.isEmpty ? $0 : $0 + "2").count }
            }
            var daemon = try shop.start()
            try shop.order("a")
            try shop.awaitOrders("a,1", savingTo: shop.backup)
            let (rule, soon) = ("when: orders_total > 0", CivilTime.text(TrustedClock.systemClocks().real))
            try shop.publish(
                1,
                [
                    (.ladder, "card", "rungs: [{ name: gold, \(rule) }, { name: plain }]"), (.tag, "kept", rule),
                    (.tag, "undone", rule), (.warning, "undone", "{ severity: low, \(rule) }"),
                    (.playbook, "sale", "{ trigger: { once: '\(soon)' }, holdout: 0%, to: hook }"),
                ])
            try wait(for: "the edits' events", context: daemon.log) { try counts() == [1, 2, 1, 1, 1] }
            try shop.publish(2, [(.tag, "undone", nil), (.warning, "undone", nil)])
            let published = [1, 3, 2, 1, 1]
            try wait(for: "the removals' events", context: daemon.log) { try counts() == published }
            try daemon.stop()

            for renamed in [[], topics] {
                shop.renamed = renamed
                #expect(try shop.rfmd("restore", shop.backup, "--yes").contains("Nothing will be missing"))
                daemon = try shop.start()
                try shop.awaitOrders("a,1")
                try daemon.stop()
                #expect(try counts() == published)
            }
        }

        @Test func anInterruptedRestoreKeepsTheDaemonOutAndLosesNoImport() throws {
            let shop = try Shop("interrupted", "partitions: 2")
            var daemon = try shop.start()
            try shop.order("a", "b")
            try shop.awaitOrders("a,1 b,1", savingTo: shop.backup)
            let export = "customer_id,order_id,date,amount\nb,901,2024-01-20,5.00\nold,902,2024-01-21,6.00\n"
            try shop.rfmd("import", shop.files.write(export, to: "orders.csv"), "--send", "--currency", "USD")
            try shop.awaitOrders("a,1 b,2 old,1")
            try daemon.stop()

            // Snapshots that cannot be set aside stop the restore after it has replaced the topics.
            let plan = try shop.rfmd("restore", shop.backup, "--dry-run")
            let obstacle = URL(fileURLWithPath: String(try #require(plan.firstMatch(of: /\/\S+\.aside/)?.0)))
            try Data().write(to: obstacle)
            #expect(try shop.rfmd("restore", shop.backup, "--yes", status: 1).contains("has not finished"))
            try FileManager.default.removeItem(at: obstacle)
            daemon = try DaemonProcess(shop.yaml, arguments: ["--rebuild"])
            #expect(try daemon.waitForExit() == 1 && daemon.log.contains("a restore of this group has not finished"))

            // The rerun cannot tell whether the first run has copied the import, so it warns without pausing.
            let rerun = try shop.rfmd("restore", shop.backup, "--yes")
            #expect(rerun.contains("repeat any 'rfmd import --send'") && !rerun.contains("PAUSE"), "\(rerun)")
            daemon = try shop.start()
            try shop.awaitOrders("a,1 b,2 old,1")
            // Imports and lag monitors need committed offsets, even for an idle source.
            try shop.fixture.awaitDrained(daemon, group: "\(shop.fixture.group)-intake")
            try daemon.stop()

            try shop.fixture.brokers.delete(shop.fixture.outputs.events)
            #expect(try shop.rfmd("restore", shop.backup, "--dry-run").contains("repeat any 'rfmd import --send'"))
        }

        @Test(.needsKafka) func mergesAndErasuresOfTheGapSurviveARepartitioning() throws {
            let shop = try Shop("regrown", "partitions: 2\nidentity: {}\nerasure: {}")
            shop.fixture.hasProfiles = true
            var daemon = try shop.start()
            mkdir(shop.files.url("cockpit").path, 0o700)
            _ = try shop.files.write("ann\twork\thash\n", to: "cockpit/people")
            _ = try shop.files.write("till\tviewer\t1\t\(String(repeating: "0", count: 32))\n", to: "cockpit/tokens")
            try shop.order("a", "b", "gone")
            try shop.awaitOrders("a,1 b,1 gone,1", savingTo: shop.backup)
            try FileManager.default.removeItem(at: shop.files.url("cockpit"))
            try shop.rfmd("merge", "a", "b", "--yes")
            try shop.rfmd("erase", "gone", "--yes")
            try shop.order("c")
            try shop.awaitOrders("b,2 c,1")
            let plan = try shop.rfmd("restore", shop.backup, "--dry-run")
            #expect(plan.contains(/stay OFF.*\n  user "ann", token "till"\n\n.*Stop every daemon/), "\(plan)")
            try daemon.stop()
            let announced = try shop.announced()

            shop.features.replace("partitions: 2", with: "partitions: 1")
            #expect(try shop.rfmd("restore", shop.backup, "--yes", status: 1).contains("rfmd cannot reduce"))
            shop.features.replace("partitions: 1", with: "partitions: 3")
            let regrown = try shop.rfmd("restore", shop.backup, "--yes")
            #expect(!regrown.contains(/These (will|may) be/) && regrown.contains("  new tokens\n"), "\(regrown)")
            daemon = try shop.start()
            try shop.awaitOrders("b,2 c,1")
            try shop.fixture.awaitProfiles(["b 2", "c 1"], partitions: 3)
            try daemon.stop()
            let profiles = shop.fixture.outputs.profiles
            #expect(try !shop.fixture.read(profiles, partitions: 3).contains { $0.valueText.contains("gone") })
            #expect(
                try shop.rfmd("erase", "--verify", "b", "--json", status: 1).contains(
                    Regex("\(profiles)\",\"copies\":[1-9]")))

            #expect(!daemon.log.contains("partitions_ignored"))
            shop.features.replace("partitions: 3", with: "partitions: 4")

            // A deleted topic is filled again, and with erasure one that is switched off is emptied.
            try shop.fixture.brokers.delete(profiles)
            for rows: Set in [["b 2", "c 1"], []] {
                shop.fixture.hasProfiles = !rows.isEmpty
                daemon = try shop.start()
                try shop.fixture.awaitProfiles(rows, partitions: 3)
                try daemon.stop()
            }
            #expect(
                try shop.fixture.read(shop.fixture.outputs.versions, partitions: 1).contains {
                    $0.valueText.hasPrefix("fill ")
                })
            #expect(try shop.announced(partitions: 3) == announced)
            #expect(daemon.log.contains("'partitions: 4' is ignored, because the existing topics have 3"))
        }
    }
}

extension TransportTests {
    @Suite struct RestoreWithoutImports {
        @Test func theDocumentedStepsTakeBackAnImportForGood() throws {
            let shop = try Shop("unimported", "identity: {}\npartitions: 2")
            let export = "customer_id,order_id,date,amount\nb,901,2024-01-20,5.00\nold,902,2024-01-21,6.00\n"
            let (file, between) = (try shop.files.write(export, to: "orders.csv"), shop.files.url("between").path)
            var daemon = try shop.start()
            try shop.order("a", "b")
            try shop.awaitOrders("a,1 b,1", savingTo: shop.backup)
            try shop.rfmd("import", file, "--send", "--currency", "USD")
            try shop.order("a")
            try shop.awaitOrders("a,2 b,2 old,1", savingTo: between)
            try daemon.stop()

            #expect(try shop.rfmd("restore", shop.backup, "--without-imports", "--yes").contains("TAKE BACK"))
            daemon = try shop.start()
            try shop.awaitOrders("a,2 b,1")
            try daemon.stop()

            #expect(try shop.rfmd("restore", between, "--yes", status: 1).contains("was taken back"))
            try shop.rfmd("restore", shop.backup, "--yes")
            daemon = try shop.start()
            try shop.awaitOrders("a,2 b,1")
            try shop.rfmd("import", file, "--send", "--currency", "USD")
            try shop.awaitOrders("a,2 b,2 old,1")
            try daemon.stop()
        }
    }
}
