// Tests what a marketing system that cannot drop repeats receives after `rfmd restore`.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct DeliverRestore {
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
            let now = ISO8601DateFormatter().string(from: Date())
            func order(_ id: String) throws {
                let json = """
                    {"type":"purchase","customer_id":"\(id)","occurred_at":"\(now)","event_id":"\(id)","amount":"9.00"}
                    """
                try producer.send([NewRecord(id, json)], to: shop.inputs[0])
            }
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
            try KafkaAdmin(shop.fixture.cluster.options).delete([shop.fixture.outputs.versions])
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
    }
}
