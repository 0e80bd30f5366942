// Tests that the snapshots which survive a lost cluster are used, and that no repair destroys them.
import Foundation
import KafkaTransport
import Model
import TestSupport
import Testing
import Worker

private final class Shop: ProcessShop {
    let fixture: DaemonFixture
    let files: TemporaryFolder
    var features: String
    var snapshotEvery = "1h"
    /// Every order so far, for sending them again.
    private var orders: [NewRecord] = []

    init(_ label: String, _ features: String = "") throws {
        (fixture, files, self.features) = (try DaemonFixture(label), try TemporaryFolder(), features)
        (fixture.hasIdentity, fixture.hasErasure) = (features.contains("identity"), features.contains("erasure"))
    }

    var yaml: String {
        fixture.yaml {
            ($0.clock, $0.emitFrom, $0.snapshotEvery) = ("wall", "first-start", snapshotEvery)
            $0.properties[0...1] = [("session.timeout.ms", "2000"), ("heartbeat.interval.ms", "300")]
            $0.extraYAML = """
                attributes: { marketing: consent }
                backup: { folder: "\(files.url("backups").path)" }
                cockpit: { folder: "\(files.url("cockpit").path)", socket: "\(files.url("socket").path)" }
                deliver: { folder: "\(files.url("queues").path)" }
                \(features)
                """
        }
    }

    func order(_ customers: [String], optingOut: Bool = false) throws {
        // An order from before an erasure must not count as a return.
        let time = ISO8601DateFormatter().string(from: Date().addingTimeInterval(-3_600))
        let attributes = optingOut ? #","attributes":{"marketing":false}"# : ""
        for id in customers {
            let json = """
                {"type":"purchase","event_id":"\(orders.count)","customer_id":"\(id)","order_id":"\(orders.count)",\
                "amount":"10.00","occurred_at":"\(time)"\(attributes)}
                """
            orders.append(NewRecord(id, json))
        }
        try fixture.producer().send(orders.suffix(customers.count), to: fixture.inputs[0])
    }

    func sendOrdersAgain() throws { try fixture.producer().send(orders, to: fixture.inputs[0]) }

    /// Returns each customer of a backup as `ID,ORDERS`, followed by `,false` if they have opted out.
    func customers(in path: String) throws -> Set<String> {
        let rows = try Command.run(Repository.binary(), ["query", "--state", path, "--json"]).outputText
        let fields = /"(?:customer_id|orders_total|marketing)":"?(\w+)/
        return Set(
            rows.split(separator: "\n").filter { $0.hasPrefix("{") }.map {
                $0.matches(of: fields).map(\.1).filter { $0 != "null" }.joined(separator: ",")
            })
    }

    func awaitCustomers(_ expected: some Sequence<String>, savingTo path: String? = nil) throws {
        try awaitBackup(with: Set(expected), savingTo: path, read: customers)
    }

    /// Leaves nothing in Kafka but an empty input.
    func loseCluster() throws {
        let admin = try KafkaAdmin(fixture.cluster.options)
        defer { admin.close() }
        func own() throws -> [String] { try admin.topics().keys.filter { $0.hasPrefix("\(fixture.name).") } }
        try admin.delete(own())
        try wait(for: "the topics to be deleted") { try own().isEmpty }
        try fixture.cluster.create(fixture.inputs, partitions: fixture.partitions)
    }

    func asideFolders() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: fixture.folder.url.path).filter { $0.hasSuffix(".aside") }
            .sorted().map { fixture.folder.url($0).path }
    }
}

extension BrokerTests {
    @Suite struct LostCluster {
        private let early = (0..<10).map { "c\($0)" }
        private let late = (10..<20).map { "c\($0)" }
        private var everyone: Set<String> { Set((early + late.dropLast()).map { "\($0),1" } + ["c19,1,false"]) }

        /// Ten customers order before the backup, and ten after it. The last of them opts out.
        private func tradeAndLoseCluster(_ shop: Shop) throws {
            let daemon = try shop.start()
            try shop.order(early)
            try shop.awaitCustomers(early.map { "\($0),1" }, savingTo: shop.backup)
            try shop.order(late.dropLast())
            try shop.order(["c19"], optingOut: true)
            try shop.awaitCustomers(everyone)
            try daemon.stop()
            try shop.loseCluster()
        }

        @Test func aRestoreTakesTheCustomersFromNewerSnapshots() throws {
            let shop = try Shop("lost")
            try tradeAndLoseCluster(shop)
            let saved = shop.files.url("x.rfmbackup").path
            #expect(try shop.rfmd("backup", saved, status: 1).contains("the contact ledger is not in the backup"))
            #expect(try shop.customers(in: saved) == everyone)
            #expect(try shop.rfmd("backup", shop.backup, status: 1).contains("night.rfmbackup.partial"))

            let exact = try shop.rfmd("restore", shop.backup, "--exact", "--dry-run")
            #expect(exact.contains("holds 10 customers") && exact.contains(/Set aside \d snapshots in/), "\(exact)")
            // The second run finds the first one's snapshots in place of the daemon's.
            for _ in 0..<2 {
                let plan = try shop.rfmd("restore", shop.backup, "--yes")
                #expect(plan.contains("of 2 partitions from the snapshots") && plan.contains("20 customers"), "\(plan)")
            }
            let daemon = try shop.start()
            try shop.awaitCustomers(everyone)
            try shop.sendOrdersAgain()
            try shop.order(["witness"])
            try shop.awaitCustomers(everyone.union(["witness,1"]))
            try daemon.stop()
        }

        /// The new input is intact, but has none of the twenty orders. A recount that keeps them does not change that.
        @Test func aLaterRecountDoesNotLoseTheRestoredOrders() throws {
            let shop = try Shop("outlived")
            try tradeAndLoseCluster(shop)
            try shop.rfmd("restore", shop.backup, "--yes")
            for isFirst in [true, false] {
                let daemon = try shop.start()
                try shop.awaitCustomers(everyone)
                try daemon.stop()
                let refusal = try shop.rfmd("recount", status: 1)
                #expect(refusal.contains("were replaced before a restore") && refusal.contains("--keep-orders"))
                if isFirst { #expect(try shop.rfmd("recount", "--keep-orders").contains("kept: 20 orders")) }
            }
        }

        @Test func whatARecountHasSetAsideCanBeRestored() throws {
            let shop = try Shop("aside")
            try tradeAndLoseCluster(shop)
            #expect(try shop.rfmd("recount", status: 1).contains("rfmd restore"))
            let output = try shop.rfmd("recount", "--accept-loss")
            let folder = String(
                try #require(output.firstMatch(of: /rfmd restore --snapshots '?([^' ]+)/)?.1, "\(output)"))
            #expect(try shop.customers(in: String(#require(output.firstMatch(of: /saved: (\S+)/)?.1))) == everyone)
            var daemon = try shop.start()
            try shop.order(["c19"])
            try shop.awaitCustomers((early + late.dropLast()).map { "\($0),0" } + ["c19,1,false"])
            try daemon.stop()

            try shop.rfmd("restore", "--snapshots", folder, "--yes")
            daemon = try shop.start()
            try shop.awaitCustomers(everyone.subtracting(["c19,1,false"]).union(["c19,2,false"]))
            try daemon.stop()
        }

        @Test func undoingARecountUsesItsOwnBackupAndSaysSo() throws {
            let shop = try Shop("undone")
            let daemon = try shop.start()
            try shop.order(early)
            try shop.awaitCustomers(early.map { "\($0),1" })
            try daemon.stop()
            try shop.rfmd("recount")
            let plan = try shop.rfmd("restore", "--snapshots", #require(shop.asideFolders().first), "--dry-run")
            #expect(plan.contains("Use the backup") && plan.contains("holds 10 customers"), "\(plan)")
            #expect(try shop.rfmd("restore", "--dry-run").contains("UNDO the recount of"))
        }

        @Test func aRebuildSetsTheFormerSnapshotsAside() throws {
            let shop = try Shop("rebuilt")
            var daemon = try shop.start()
            try shop.order(early)
            try shop.awaitCustomers(early.map { "\($0),1" })
            try daemon.stop()
            let admin = try KafkaAdmin(shop.fixture.cluster.options)
            defer { admin.close() }
            try admin.deleteRecords(
                before: (0..<2).map { (TopicPartition(topic: shop.fixture.outputs.journal, partition: $0), -1) })
            shop.snapshotEvery = "1s"
            daemon = try shop.start("run", ["--rebuild"])
            try wait(for: "both shards' snapshots to be set aside", context: daemon.log) {
                // A shard cleans up with the commit that follows a snapshot.
                try shop.order(late)
                return daemon.log.ranges(of: "snapshots_set_aside").count == 2
            }
            try daemon.stop()
            let (saved, folder) = (shop.files.url("aside.rfmbackup").path, try #require(shop.asideFolders().first))
            try shop.rfmd("backup", saved, "--snapshots", folder, status: 1)
            #expect(try shop.customers(in: saved) == Set(early.map { "\($0),1" }))
            for name in try FileManager.default.contentsOfDirectory(atPath: folder) where name.contains(".0000000001.")
            {
                try FileManager.default.removeItem(atPath: "\(folder)/\(name)")
            }
            let plan = try shop.rfmd("restore", "--snapshots", folder, "--dry-run")
            #expect(plan.contains("shard 1 has no usable snapshot"), "\(plan)")
        }

        @Test(arguments: [true, false]) func mergesErasuresAndRefusalsSurvive(hasBackup: Bool) throws {
            let shop = try Shop(
                "full", "partitions: 2\nidentity: {}\nerasure: {}\nwarnings: [{ name: a, when: recency > 9 }]")
            var daemon = try shop.start()
            try shop.order(["old", "kept", "gone"])
            try shop.awaitCustomers(["old,1", "kept,1", "gone,1"])
            if hasBackup { try shop.rfmd("backup") }
            try shop.order(["old", "brief", "last"])
            try shop.order(["refuses"], optingOut: true)
            try shop.awaitCustomers(["old,2", "kept,1", "gone,1", "brief,1", "last,1", "refuses,1,false"])
            try shop.rfmd("merge", "old", "kept", "--yes")
            for id in ["gone", "brief"] { try shop.rfmd("erase", id, "--yes") }
            try shop.awaitCustomers(["kept,3", "last,1", "refuses,1,false"])
            try daemon.stop()
            // This erasure is newer than every snapshot.
            daemon = try shop.start()
            let copy = try #require(
                FileManager.default.contentsOfDirectory(at: shop.fixture.folder.url, includingPropertiesForKeys: nil)
                    .first { $0.pathExtension == "topics" })
            try shop.rfmd("erase", "last", "--yes")
            try wait(for: "the erasure to reach the disk") {
                try Command.run(Repository.binary(), ["backup", "--verify", copy.path]).outputText
                    .contains(/erased ids +3/)
            }
            try daemon.kill9()
            try shop.loseCluster()

            // Only the disk has the snapshots' rules now.
            shop.features.replace("recency > 9", with: "recency > 8")
            #expect(try shop.rfmd("restore", "--yes").contains("PAUSE"))
            daemon = try shop.start()
            try shop.sendOrdersAgain()
            try shop.order(["old"])
            try shop.awaitCustomers(["kept,4", "refuses,1,false"])
            try daemon.stop()
            let refusals = try shop.fixture.read(shop.fixture.outputs.versions, partitions: 1).compactMap {
                $0.value?.withUnsafeBytes { ContactHistory(encoded: $0) }?.refusals
            }
            #expect(refusals.contains { !$0.isEmpty })

            let folder = try #require(shop.asideFolders().first)
            #expect(try shop.rfmd("erase", "--verify", "last", status: 1).contains(folder))
            for name in try FileManager.default.contentsOfDirectory(atPath: folder) {
                try FileManager.default.setAttributes(
                    [.modificationDate: Date().addingTimeInterval(-29 * 86_400)], ofItemAtPath: "\(folder)/\(name)")
            }
            if hasBackup { try shop.rfmd("backup", "--scheduled") } else { try shop.start().stop() }
            #expect(try !shop.rfmd("erase", "--verify", "last", status: 1).contains(folder))
            #expect(try shop.rfmd("recount", "--accept-loss").contains("kept: 1 merge\n  \"old\" into \"kept\""))
        }
    }
}
