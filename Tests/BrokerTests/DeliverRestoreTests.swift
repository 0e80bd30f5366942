// Tests what a marketing system that cannot drop repeats receives after `rfmd restore`.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct DeliverRestore {
        @Test func theGapIsInDoubtAndNewEventsWaitForTheOperator() throws {
            let (shop, files) = (try ShopWithCockpit("deliver-restore"), try TemporaryFolder())
            shop.clock = "wall"
            let fixture = try DeliveryFixture(shop.fixture, ["braze": "braze"])
            fixture.baseYAML =
                shop.yaml.replacing("topics: { ", with: "topics: { tags: \(shop.fixture.name).tags, ")
                + "tags: [{ name: buyer, when: \"orders(90d) >= 1\" }]\n"
            try fixture.add("braze", "events: [tags]")
            let (config, backup) = (try files.write(fixture.yaml, to: "rfmd.yaml"), files.url("backup").path)
            func rfmd(_ arguments: String..., status: Int32 = 0) throws {
                let run = try Command.run(Repository.binary(), arguments + ["--config", config])
                try #require(run.status == status, "\(arguments): \(run.outputText)\(run.errorText)")
            }
            let producer = try shop.fixture.producer()
            func order(_ id: String) throws { try producer.send([purchase(id)], to: shop.inputs[0]) }
            var (daemon, sender) = (try DaemonProcess(fixture.baseYAML).awaitReady(), try fixture.start())
            try order("before")
            try fixture.awaitSettled("braze", read: 1)
            try rfmd("backup", backup)
            try order("gap")
            try fixture.awaitSettled("braze", read: 2)
            try daemon.stop()
            try rfmd("restore", backup, "--yes", status: 1)
            try sender.stop()

            try FileManager.default.removeItem(at: fixture.queues.url)
            try shop.fixture.brokers.admin().delete([shop.fixture.outputs.versions])
            try rfmd("restore", backup, "--yes")
            daemon = try DaemonProcess(fixture.baseYAML).awaitReady()
            sender = try fixture.start()
            try daemon.awaitLog("code=actions_paused")
            try order("after")
            try wait(for: "a held message") { try fixture.run("list", "braze", "--all").contains("rfmd resume") }
            try rfmd("resume", "--yes")
            #expect(try fixture.awaitSettled("braze", read: 3)["in_doubt"] == 1)
            #expect(try fixture.receivers.events("braze").map(\.customer) == ["before", "gap", "after"])
            for process in [sender, daemon] { try process.stop() }
        }

        @Test func theBacklogFollowsRenamedTopicsIntoFewerPartitions() throws {
            let (shop, files) = (try DaemonFixture("deliver-renamed"), try TemporaryFolder())
            shop.hasTags = true
            let fixture = try DeliveryFixture(shop, ["braze": "braze"])
            fixture.baseYAML = shop.yaml {
                $0.clock = "wall"
                $0.inputYAML = "  - { topic: \(shop.inputs[0]), intake: true }"
                $0.extraYAML = """
                    partitions: 2
                    cockpit: { folder: "\(files.url("cockpit").path)", socket: "\(files.url("socket").path)" }
                    tags: [{ name: buyer, when: "orders(90d) >= 1" }]
                    """
            }
            try fixture.add("braze", "events: [tags]")
            func rfmd(_ arguments: String...) throws -> String {
                let config = try files.write(fixture.yaml, to: "rfmd.yaml")
                let run = try Command.run(
                    Repository.binary(), arguments + [files.url("backup").path, "--config", config])
                try #require(run.status == 0, "\(run.errorText)")
                return run.outputText
            }
            let (producer, ids) = (try shop.producer(), "abcdefgh".map(String.init))
            var (daemon, sender) = (try DaemonProcess(fixture.baseYAML).awaitReady(), try fixture.start())
            try producer.send([NewRecord("a", "unreadable")] + ids.prefix(4).map(purchase), to: shop.inputs[0])
            try fixture.awaitSettled("braze", read: 4)
            try sender.stop()
            try producer.send(ids.suffix(4).map(purchase), to: shop.inputs[0])
            try wait(for: "the backlog") { try shop.read(shop.outputs.tags).count == 8 }
            try daemon.stop()
            _ = try rfmd("backup")

            fixture.baseYAML.replace("partitions: 2", with: "partitions: 1")
            for topic in shop.eventTopics + [shop.outputs.deadLetters, shop.outputs.events] {
                fixture.baseYAML.replace(topic, with: "\(topic)2")
            }
            let plan = try rfmd("restore", "--yes")
            #expect(plan.contains("the dead letters stay") && !plan.contains("PAUSE"))
            daemon = try DaemonProcess(fixture.baseYAML).awaitReady()
            sender = try fixture.start()
            try fixture.awaitSettled("braze", read: 8)
            #expect(try fixture.receivers.events("braze").compactMap(\.customer).sorted() == ids)
            for process in [sender, daemon] { try process.stop() }
        }

        private func purchase(_ id: String) -> NewRecord {
            let now = ISO8601DateFormatter().string(from: Date())
            return NewRecord(
                id,
                #"{"type":"purchase","customer_id":"\#(id)","occurred_at":"\#(now)","event_id":"\#(id)","amount":"9.00"}"#
            )
        }
    }
}
