// Tests that neither a renamed destination nor a merged customer strands a message of the sender, `rfmd deliver`.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct DeliverChanges {
        private static func playbook(to name: String) -> String {
            "playbooks: [{ name: call, trigger: { ladder: tier, from: high_value }, arms: [{ name: coupon, to: \(name) }] }]\n"
        }

        private func send(_ type: String, _ customers: String..., in fixture: DeliveryFixture) throws {
            let records = customers.map { DeliveryFixture.action(type, $0) }
            try fixture.topics.producer().send(records, to: fixture.topics.outputs.actions)
        }

        @Test func aRenamedDestinationsActionsAreReportedAndMoved() throws {
            let topics = try DaemonFixture("deliver-renamed")
            topics.hasPlaybooks = true
            try topics.brokers.create(topics.eventTopics, partitions: 2)
            let fixture = try DeliveryFixture(topics, ["crm": "webhook", "crm9": "webhook", "erp": "webhook"])
            func configure(_ name: String?) throws {
                fixture.baseYAML = topics.yaml() + (name.map(Self.playbook) ?? "")
                fixture.destinations = [try fixture.receivers.destination(name ?? "erp", "")]
            }
            try configure("crm")
            try fixture.receivers.set("crm", .init(dead: true))
            let first = try fixture.start()
            try send("due", "a", "b", in: fixture)
            try fixture.awaitStatus("crm") { $0["waiting"] == 2 }

            try configure("crm9")
            let answer = try first.runReload(fixture.yaml).errorText
            #expect(answer.contains("warning: 2 messages wait for 'crm'") && answer.contains("2 actions, which expire"))
            try first.awaitLog("code=messages_orphaned")

            // Nobody has read these when the name changes again, this time across a restart.
            try first.stop()
            try send("due", "c", "d", in: fixture)
            try send("withdrawn", "d", in: fixture)
            try configure("erp")
            let second = try fixture.start()
            func awaitOrphans(_ expected: [String]) throws {
                try wait(for: "the orphans \(expected)", context: second.log) {
                    try fixture.page("/metrics").matches(of: /orphaned_messages\{destination="(\w+)"\} (\d+)/)
                        .map { "\($0.1) \($0.2)" } == expected
                }
            }
            try awaitOrphans(["crm 2", "crm9 1"])
            try send("due", "e", in: fixture)
            for name in ["crm", "crm9"] { try fixture.run("move", name, "erp") }
            try awaitOrphans([])
            try fixture.awaitStatus("erp") { $0["done"] == 4 }

            // The destination loses its last arm, but still gets the withdrawals.
            try configure(nil)
            #expect(try second.reload(fixture.yaml) == nil)
            try wait(for: "the destination to restart", context: second.log) {
                second.log.ranges(of: "code=destination_started").count == 2
            }
            try send("withdrawn", "a", in: fixture)
            try fixture.awaitStatus("erp") { $0["done"] == 5 }
            let ids = try fixture.receivers.events("erp").map(\.id)
            #expect(ids.sorted() == ["due-a", "due-b", "due-c", "due-e", "withdrawn-a"])

            // A name that returns takes its queue back.
            try configure("crm9")
            #expect(try second.reload(fixture.yaml) == nil)
            try send("due", "f", in: fixture)
            try fixture.awaitStatus("crm9") { $0["done"] == 1 }
            #expect(try fixture.receivers.events("crm9").map(\.id) == ["due-f"])
            try second.stop()
        }

        @Test func messagesOfAMergedCustomerFindTheirContact() throws {
            let shop = try ShopWithCockpit("deliver-merged")
            (shop.fixture.hasPlaybooks, shop.fixture.hasIdentity) = (true, true)
            let fixture = try DeliveryFixture(shop.fixture, ["crm": "webhook"])
            fixture.baseYAML = shop.yaml + "identity: {}\nattributes: { email: contact }\n" + Self.playbook(to: "crm")
            try fixture.add("crm", "events: [warnings], contact: email")
            let daemon = try DaemonProcess(fixture.yaml).awaitReady()
            let cockpit = try DaemonProcess(fixture.yaml, subcommand: "cockpit").awaitReady()
            let (sender, producer) = (try fixture.start(), try shop.fixture.producer())
            func record(_ id: String, _ members: String) throws {
                let json = #"{"customer_id":"\#(id)","occurred_at":"2025-01-01T10:00:00Z",\#(members)}"#
                try producer.send([NewRecord(id, json)], to: shop.inputs[0])
            }
            func awaitSurvivor(_ survivor: String, of id: String) throws {
                let arguments = [
                    "-s", "--unix-socket", shop.files.url("socket").path, "http://localhost/v1/customers/\(id)",
                ]
                try wait(for: "\(id) to be \(survivor)", context: daemon.log + cockpit.log) {
                    try Command.run("curl", arguments).outputText.contains(#""customer_id":"\#(survivor)""#)
                }
            }
            for id in ["ann", "first", "account"] {
                try record(
                    id,
                    #""type":"purchase","event_id":"\#(id)","amount":"9.00","attributes":{"email":"\#(id)@shop.example"}"#
                )
            }
            try awaitSurvivor("ann", of: "ann")
            try send("due", "ann", in: fixture)
            try fixture.awaitStatus("crm") { $0["done"] == 1 }

            try record("ann", #""type":"merge","into":"first""#)
            try record("first", #""type":"merge","into":"account""#)
            try awaitSurvivor("account", of: "ann")
            try send("withdrawn", "ann", in: fixture)
            try producer.send([DeliveryFixture.warning(0, of: "ann")], to: shop.fixture.outputs.warnings)
            #expect(try fixture.awaitSettled("crm", read: 3)["refused"] == 0)
            let arrived = try fixture.receivers.events("crm").map { event in
                let owner = event.body.firstMatch(of: /(\w+)@shop/)?.1 ?? "nobody"
                return "\(event.id) to \(owner)"
            }
            #expect(
                arrived.sorted() == [
                    "\(DeliveryFixture.id(0)) to account", "due-ann to ann", "withdrawn-ann to ann",
                ])
            for process in [sender, cockpit, daemon] { try process.stop() }
        }
    }
}
