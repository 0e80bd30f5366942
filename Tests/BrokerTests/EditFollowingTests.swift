// Tests that a running daemon and sender follow the published edits, across a reload, a kill and an unusable edit.
import Codec
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct EditFollowing {
        @Test func theFirstActionOfANewPlaybookIsDelivered() throws {
            let topics = try DaemonFixture(
                "edits", partitions: 1,
                ladders: ["card", "engagement", "learner", "rfm_group", "subscription", "value_group"])
            (topics.hasTags, topics.hasPlaybooks) = (true, true)
            let fixture = try DeliveryFixture(topics, ["hook": "webhook"])
            let port = try TestCluster.freePorts(1)[0]
            fixture.baseYAML = topics.yaml {
                $0.clock = "event, max_future: 1d"
                $0.extraYAML = "http: { listen: '127.0.0.1:\(port)' }\ncockpit: { editing: true }"
            }
            try fixture.add("hook", "events: [warnings]")
            let daemon = try DaemonProcess(fixture.yaml).awaitReady()
            let (sender, producer) = (try fixture.start(), try topics.producer())

            func publish(_ number: Int, _ edit: Edit) throws {
                let nonce = Digest(high: 0, low: UInt64(number))
                let revision = Revision(number: number, nonce: nonce, author: "li", time: 1, edits: [edit])
                let (key, value) = EditLog(group: topics.group).record(of: revision, id: nonce)
                try producer.send([NewRecord(key: key, value: value)], to: topics.outputs.versions)
                try daemon.awaitLog("revision=\(number) author=li")
            }
            func publish(_ number: Int, _ kind: Edit.Kind, _ name: String, _ keys: String) throws {
                try publish(
                    number, Edit(object: .init(kind: kind, name: name), change: .set("{ name: \(name), \(keys) }")))
            }
            // An action follows its trigger by up to an hour, so a click moves the clock on.
            var time = TrustedClock.systemClocks().real
            func buy(_ customer: String) throws {
                for type in ["purchase", "click"] {
                    let event = """
                        {"type":"\(type)","customer_id":"\(customer)","event_id":"1","amount":"900","occurred_at":"\(CivilTime.text(time))"}
                        """
                    try producer.send([NewRecord(customer, event)], to: topics.inputs[0])
                    time += 7_200_000
                }
                try topics.awaitDrained(daemon)
            }

            try publish(1, .tag, "big", "when: spend_total >= 500")
            try publish(2, .playbook, "thanks", "trigger: { tag: big }, holdout: 0%, to: hook")
            try publish(3, .tag, "broken", "when: spnd > 1")
            try buy("ann")
            #expect(try fixture.awaitSettled("hook", read: 1)["done"] == 1)
            try daemon.awaitLog("code=edit_unusable")
            let metrics = try WebResponse.fetch("http://127.0.0.1:\(port)/metrics").body
            #expect(metrics.contains("\nrfmd_edits_unusable 1\n") && metrics.contains("playbook=\"thanks\""))

            try sender.kill9()
            #expect(try daemon.reload(fixture.yaml + "tags: [{ name: small, when: spend_total < 5 }]\n") == nil)
            try buy("bo")
            let restarted = try fixture.start()
            try fixture.awaitSettled("hook", read: 2)
            #expect(try fixture.receivers.events("hook").map(\.customer) == ["ann", "bo"])
            #expect(!restarted.log.contains("WARN"), "\(restarted.log)")

            // The playbook moves into the file, and nobody reloads the sender.
            let moved =
                fixture.yaml + """
                    tags: [{ name: big, when: spend_total >= 500 }]
                    playbooks: [{ name: thanks, trigger: { tag: big }, holdout: 0%, to: hook }]
                    """
            try moved.write(toFile: restarted.configuration, atomically: true, encoding: .utf8)
            #expect(try daemon.reload(moved) == nil)
            let object = Edit.Object(kind: .playbook, name: "thanks")
            try publish(4, Edit(object: object, change: .revert, base: Digest(of: Array(moved.utf8))))
            try buy("cy")
            #expect(try fixture.awaitSettled("hook", read: 3)["done"] == 3)

            try daemon.stop()
            // Without editing, the presets' ladders have no topics to name.
            let unedited = topics.addedLadders.reduce(fixture.yaml.replacing("editing: true", with: "editing: false")) {
                $0.replacing("\($1): \(topics.name).\($1), ", with: "")
            }
            try DaemonProcess(unedited).awaitLog("code=edits_ignored")
        }
    }
}
