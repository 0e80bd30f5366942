// Tests that the commands work with the cockpit's edits, although the configuration file does not mention them.
import Codec
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct EditCommands {
        @Test func anEditIsFittedListedRestoredAndDiscarded() throws {
            let fixture = try DaemonFixture(
                "edited", partitions: 1,
                ladders: ["card", "engagement", "learner", "rfm_group", "subscription", "value_group"])
            (fixture.hasTags, fixture.hasPlaybooks) = (true, true)
            let yaml = fixture.yaml { $0.extraYAML = "cockpit: { editing: true, folder: \(fixture.folder.url.path) }" }
            let path = try fixture.folder.write(yaml, to: "rfmd.yaml")
            @discardableResult func rfmd(_ arguments: String...) throws -> String {
                let result = try Command.run(try Repository.binary(), arguments + ["--config", path])
                try #require(result.status == 0, "\(result.errorText)")
                return result.outputText
            }
            let (daemon, producer) = (try DaemonProcess(yaml).awaitReady(), try fixture.producer())
            let orders = (1...300).map {
                NewRecord(
                    "c\($0)",
                    #"{"type":"purchase","customer_id":"c\#($0)","event_id":"1","amount":"\#($0)","occurred_at":"2025-01-01T10:00:00Z"}"#
                )
            }
            try producer.send(orders, to: fixture.inputs[0])
            try fixture.awaitDrained(daemon)
            let edit = Edit(object: .init(kind: .tag, name: "big"), change: .set("when: spend(90d) > mean(spend(90d))"))
            let revision = Revision(number: 1, nonce: Digest(of: []), author: "li\nx:", time: 0, edits: [edit])
            let (key, value) = EditLog(group: fixture.group).record(of: revision, id: revision.nonce)
            try producer.send([NewRecord(key: key, value: value)], to: fixture.outputs.versions)

            #expect(try rfmd("validate", "--connect").contains("revision 1: left out"))
            #expect(try rfmd("fit", "--scheduled").contains("Published the fit"))
            let printed = try rfmd("edits")
            #expect(printed.split(separator: "\n").drop { $0.hasPrefix("#") }.starts(with: ["tags:", "  - name: big"]))
            try rfmd("backup", path + ".backup")
            try daemon.stop()
            try fixture.cluster.delete(fixture.outputs.versions)
            try rfmd("restore", path + ".backup", "--yes", "--accept-loss")
            #expect(try rfmd("edits") == printed)

            // Without editing, the presets' ladders have no topics to name.
            func withoutEditing(_ yaml: String) -> String {
                fixture.addedLadders.reduce(yaml.replacing("editing: true", with: "editing: false")) {
                    $0.replacing("\($1): \(fixture.name).\($1), ", with: "")
                }
            }
            let off = withoutEditing(yaml)
            try off.write(toFile: path, atomically: true, encoding: .utf8)
            for command in [["validate", "--connect"], ["restore", path + ".backup", "--yes", "--accept-loss"]] {
                let result = try Command.run(try Repository.binary(), command + ["--config", path])
                #expect(result.status != 0 && result.errorText.contains("cockpit.editing: true"), "\(result.errorText)")
            }
            #expect(try rfmd("edits") == printed)
            try rfmd("edits", "--discard", "--yes")
            let running = try DaemonProcess(off).awaitReady()

            // A later edit keeps a second daemon from starting. The first one survives that rebalance.
            let later = Revision(number: 3, nonce: Digest(of: [3]), author: "li", time: 0, edits: [edit])
            let record = EditLog(group: fixture.group).record(of: later, id: later.nonce)
            try fixture.producer().send([NewRecord(key: record.key, value: record.value)], to: fixture.outputs.versions)
            let refused = try DaemonProcess(withoutEditing(fixture.yaml { $0.instance = "second" }))
            #expect(try refused.waitForExit() != 0 && refused.log.contains("rfmd edits --discard"))
            try running.awaitLog("restart this daemon with 'cockpit.editing: true'")
            try running.stop()
        }
    }
}
