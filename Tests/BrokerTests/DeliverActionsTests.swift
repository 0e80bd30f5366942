// Tests that `rfmd deliver` reads actions from a real broker, and does not send expired or withdrawn actions. An action
// is an event from a playbook (an automated campaign) that requests contact with a customer. Each action names an arm,
// which is a variant of the playbook and can have its own destination.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct DeliverActions {
        @Test func expiredAndWithdrawnActionsAreNotDelivered() throws {
            let fixture = try DeliveryFixture("deliver-actions", ["hook": "webhook"])
            let (topic, receivers) = ("\(fixture.topics.name).actions", fixture.receivers)
            try fixture.topics.cluster.create([topic], partitions: 2)
            fixture.baseYAML =
                fixture.baseYAML.replacing("outputs: { topics: { ", with: "outputs: { topics: { actions: \(topic), ")
                    + """

                    playbooks:
                      - { name: call, trigger: { ladder: tier, from: high_value }, arms: [{ name: coupon, to: hook }, { name: other }] }
                    """
            // The first action fills the queue, but withdrawals must still be read.
            try fixture.add("hook", "queue: 1")
            let sender = try fixture.start()
            let producer = try TestProducer(fixture.topics.cluster.bootstrap, transactionalID: fixture.topics.name)
            func commit(_ records: NewRecord..., to other: String? = nil) throws {
                try producer.begin()
                try producer.send(records, to: other ?? topic)
                try producer.commit()
            }

            try commit(DeliveryFixture.warning(0, of: "held-out"), to: fixture.topics.outputs.warnings)
            try commit(DeliveryFixture.action("due", "first"), DeliveryFixture.action("due", "elsewhere", arm: "other"))
            try fixture.awaitSettled("hook", read: 2)

            try receivers.set("hook", .init(dead: true))
            try commit(
                DeliveryFixture.action("due", "ordered"), DeliveryFixture.action("due", "slow", expiresIn: 4_000),
                DeliveryFixture.action("due", "patient"))
            try fixture.awaitStatus("hook") { $0["read"] == 5 }
            try commit(DeliveryFixture.action("withdrawn", "ordered"), DeliveryFixture.action("withdrawn", "first"))
            try fixture.awaitStatus("hook") { $0["withdrawn"] == 1 && $0["expired"] == 1 }
            try receivers.set("hook", .init())
            try fixture.run("retry", "hook")
            try fixture.awaitSettled("hook", read: 7)
            // The withdrawal for "ordered" is forwarded only if it was read while an attempt to send the action was in
            // progress. That depends on timing, so the test ignores it.
            let ids = Set(try receivers.events("hook").map(\.id)).subtracting(["withdrawn-ordered"])
            #expect(ids == ["due-first", "due-patient", "withdrawn-first"])

            try commit(DeliveryFixture.action("due", "late", age: 600_000))
            try wait(for: "the late action to be held", context: sender.log) {
                try fixture.run("list", "--all").contains("the daemon is catching up")
            }
            try commit(DeliveryFixture.action("withdrawn", "late", age: 300_000))
            try fixture.awaitStatus("hook") { $0["withdrawn"] == 2 }
            #expect(try receivers.events("hook").allSatisfy { $0.customer != "late" })

            let delivered = """
                "actions":[{"playbook":"call","phase":"0a1b2c3d","arm":"coupon","delivered":2,"skipped_again":0,"skipped_cap":0}]
                """
            #expect(try fixture.page("/status").contains(delivered))
            let metrics = try fixture.page("/metrics")
            #expect(metrics.contains(#"rfmd_deliver_finished_total{destination="hook",state="withdrawn"} 2"#))
            try sender.kill9()
            #expect(try fixture.run("status", "--json").contains(delivered))
        }
    }
}
