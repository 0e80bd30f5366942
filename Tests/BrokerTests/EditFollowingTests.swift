// Tests that a running daemon and sender follow the published edits, across a reload, a kill and an unusable edit.
import Codec
import Config
import Foundation
import Model
import Settings
import TestSupport
import Testing
import Threads
import Worker

/// A daemon with editing on, and the configuration of its sender.
private struct EditedShop {
    let fixture: DeliveryFixture
    let daemon: DaemonProcess
    let port: Int
    private var revision = 0
    private(set) var time = TrustedClock.systemClocks().real

    init(_ kinds: [String: String], _ configure: (DeliveryFixture) throws -> Void) throws {
        let topics = try DaemonFixture(
            "edits", partitions: 1,
            ladders: ["card", "engagement", "learner", "rfm_group", "subscription", "value_group"])
        (topics.hasTags, topics.hasPlaybooks) = (true, true)
        let (port, folder) = (try reservePort(), topics.folder.url.path)
        (fixture, self.port) = (try DeliveryFixture(topics, kinds), port)
        fixture.baseYAML = topics.yaml {
            $0.clock = "event, max_future: 1d"
            $0.extraYAML = """
                http: { listen: '127.0.0.1:\(port)' }
                cockpit: { editing: true, listen: '127.0.0.1:0', folder: \(folder)/cockpit, socket: \(folder)/socket }
                """
        }
        try configure(fixture)
        daemon = try DaemonProcess(fixture.yaml).awaitReady()
    }

    mutating func publish(_ kind: Edit.Kind, _ name: String, _ change: Edit.Change) throws {
        revision += 1
        let file = try Configuration.load(
            text: Array(fixture.yaml.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        let (nonce, object) = (Digest(high: 0, low: UInt64(revision)), Edit.Object(kind: kind, name: name))
        let edit = Edit(object: object, change: change, base: file.base(of: object))
        let (key, value) = EditLog(group: fixture.topics.group).record(
            of: Revision(number: revision, nonce: nonce, author: "li", time: time, edits: [edit]), id: nonce)
        try fixture.topics.producer().send([NewRecord(key: key, value: value)], to: fixture.topics.outputs.versions)
        try daemon.awaitLog("revision=\(revision) author=li")
    }

    /// An action follows its trigger by up to an hour, so a click moves the clock on.
    mutating func buy(_ customer: String) throws {
        let producer = try fixture.topics.producer()
        for type in ["purchase", "click"] {
            let event = """
                {"type":"\(type)","customer_id":"\(customer)","event_id":"1","amount":"900","occurred_at":"\(CivilTime.text(time))"}
                """
            try producer.send([NewRecord(customer, event)], to: fixture.topics.inputs[0])
            time += 7_200_000
        }
        try fixture.topics.awaitDrained(daemon)
    }
}

extension TransportTests {
    @Suite(.prefersLog) struct EditFollowing {
        @Test func labelsLaddersAndTagsReachARunningSender() throws {
            let database = try TestPostgres()
            var shop = try EditedShop(["chat": "slack", "crm": "customerio"]) { fixture in
                let profiles = "outputs: { profiles: true, topics: { profiles: \(fixture.topics.name).profiles,"
                fixture.baseYAML.replace("outputs: { topics: {", with: profiles)
                try fixture.add("chat", "events: [tier]")
                try fixture.add("crm", "events: [warnings]")
                fixture.destinations.append("{ name: bi, kind: postgres, url: '\(database.url("admin"))' }")
            }
            let (fixture, sender) = (shop.fixture, try shop.fixture.start())
            let cockpit = try DaemonProcess(fixture.yaml, subcommand: "cockpit").awaitReady()
            func awaitRow(_ row: String) throws {
                try wait(for: row, context: sender.log) {
                    (try? database.run("SELECT tier, card, tags FROM rfm_profiles")) == row
                }
            }
            try shop.publish(.ladder, "tier", .set("rungs: [{ name: all, label: { en: Patrons } }]"))
            try shop.buy("ann")
            try fixture.awaitSettled("chat", read: 1)
            #expect(try fixture.receivers.taken("chat").first?.text.contains("Patrons") == true)

            try shop.publish(.ladder, "card", .set("rungs: [{ name: gold }]"))
            try shop.publish(.tag, "big", .set("when: spend_total >= 500"))
            try awaitRow("all|gold|{big}")
            try shop.publish(.ladder, "card", .remove)
            try awaitRow("all||{big}")

            // A sender that starts with a queued profile must read the edits first.
            try sender.stop()
            try fixture.run("sync", "crm")
            let restarted = try fixture.start()
            try fixture.awaitSettled("crm", read: 1)
            #expect(try fixture.receivers.taken("crm").flatMap(\.profiles).map(\.tags) == [["big": true]])
            withExtendedLifetime((shop, cockpit, restarted)) {}
        }

        @Test func aWithdrawnActionLeavesTheRecipientsFile() throws {
            var shop = try EditedShop(["hook": "webhook"]) { try $0.add("hook", "events: [warnings]") }
            let cockpit = try DaemonProcess(shop.fixture.yaml, subcommand: "cockpit").awaitReady()
            let socket = shop.fixture.topics.folder.url("socket").path
            func awaitFile(_ lines: [Substring]) throws {
                let url = "http://localhost/v1/campaigns/Sale/recipients?columns=mail"
                try wait(for: "\(lines)", context: cockpit.log) {
                    try Command.run("curl", ["-s", "--unix-socket", socket, url]).outputText
                        .trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline) == lines
                }
            }
            try shop.buy("ann")
            let trigger = #""trigger":{"once":"\#(CivilTime.text(shop.time - 3_600_000))"}"#
            try shop.publish(.playbook, "sale", .set(#"{\#(trigger),"holdout":0,"to":"hook","with":{"label":"Sale"}}"#))
            try shop.buy("ann")
            try awaitFile(["customer_id", "ann"])
            try shop.publish(.playbook, "sale", .revert)
            try awaitFile(["customer_id"])
            withExtendedLifetime(shop) {}
        }

        @Test(arguments: [true, false]) func actionsThatNameAMissingDestinationWaitForIt(hasQueue: Bool) throws {
            var shop = try EditedShop(["old": "webhook", "new": "webhook"]) { fixture in
                fixture.baseYAML += """

                    tags: [{ name: big, when: spend_total >= 500 }]
                    playbooks: [{ name: thanks, trigger: { tag: big }, holdout: 0%, to: old }]
                    """
                try fixture.add("old")
            }
            let fixture = shop.fixture
            if hasQueue { try fixture.start().stop() }
            try shop.publish(.playbook, "thanks", .remove)
            try shop.publish(.playbook, "edited", .set("{ trigger: { tag: big }, holdout: 0%, to: old }"))
            try shop.buy("ann")
            try shop.publish(.playbook, "thanks", .revert)
            try shop.publish(.playbook, "edited", .revert)
            try shop.buy("bo")

            let (baseYAML, destinations) = (fixture.baseYAML, fixture.destinations)
            fixture.baseYAML.replace("to: old", with: "to: new")
            fixture.destinations = [try fixture.receivers.destination("new", "start: earliest")]
            let sender = try fixture.start()
            try fixture.awaitSettled("new", read: 3)
            #expect(try fixture.receivers.events("new").isEmpty)
            #expect(sender.log.contains(/code=destination_unknown.*destination=old/))
            #expect(sender.log.contains(/code=destination_removed.*restore the name/) == hasQueue)
            try sender.awaitLog("1 message waits for 'old'")
            #expect(try fixture.run("list").contains(/old  \d  waiting .* bo/))
            let file = try fixture.topics.folder.write(fixture.yaml, to: "renamed.yaml")
            let status = try Command.run(try Repository.binary(), ["status", "--config", file])
            #expect(status.errorText.contains("warning: 1 message waits for 'old'"), "\(status.errorText)")

            try sender.stop()
            (fixture.baseYAML, fixture.destinations) = (baseYAML, destinations)
            let restored = try fixture.start()
            try fixture.awaitSettled("old", read: 3)
            #expect(try fixture.receivers.events("old").count { $0.customer == "bo" } == 1)
            try restored.stop()
        }

        /// No cockpit runs.
        @Test func aMovedEditNeverReturnsUnnoticed() throws {
            var shop = try EditedShop(["hook": "webhook"]) { try $0.add("hook", "events: [warnings]") }
            let (yaml, daemon, folder) = (shop.fixture.yaml, shop.daemon, shop.fixture.topics.folder)
            func rfmd(_ arguments: String..., on file: String) throws -> String {
                let result = try Command.run(
                    try Repository.binary(), arguments + ["--config", try folder.write(file, to: "first.yaml")])
                return result.outputText + result.errorText
            }
            func edited() throws -> [Substring] { try rfmd("edits", on: yaml).matches(of: /(\w+) \(revision/).map(\.1) }
            func file(_ tags: String...) -> String {
                yaml + "tags:\n" + tags.map { "  - { name: \($0), when: spend_total > 5 }\n" }.joined()
            }
            let playbook = "trigger: { ladder: tier, to: high_value }, to: hook"
            let playbooks = "playbooks: [{ name: thanks, \(playbook) }]\n"
            for name in ["one", "two"] { try shop.publish(.tag, name, .set("when: spend_total > 5")) }
            try shop.publish(.playbook, "thanks", .set("{ \(playbook) }"))
            let moved = file("one", "two") + playbooks
            #expect(
                try rfmd("whatif", folder.write(moved, to: "next.yaml"), on: yaml).contains("edit of the tag 'one'"))
            let prompt = try rfmd("edits", "--discard", on: yaml)
            #expect(prompt.contains("'rfmd reload'") && !prompt.contains("cannot be undone"))
            #expect(try rfmd("edits", "--discard", "--overridden", "--yes", on: moved).contains("'one' stays"))
            let elsewhere = moved.replacing(
                "snapshots: { folder: \(folder.url.path)", with: "snapshots: { folder: other")
            #expect(try rfmd("edits", "--discard", "--overridden", "--yes", on: elsewhere).contains("cannot tell"))

            #expect(try daemon.reload(moved) == nil)
            try daemon.awaitLog("code=edit_overridden", count: 3)
            #expect(try edited() == ["one", "two", "thanks"], "a daemon with the first file still needs them")
            #expect(!daemon.log.contains("is added"))
            #expect(try daemon.reload(file("two") + playbooks) == nil)
            #expect(daemon.log.contains(/code=edit_returned.*the tag 'one'/))

            let refusal = "overridden edit of the campaign 'thanks'"
            #expect(try daemon.reload(file("two"))?.contains(refusal) == true)
            #expect(try rfmd("validate", "--connect", on: yaml).contains(refusal))
            try daemon.stop()
            let refused = try DaemonProcess(yaml)
            #expect(try refused.waitForExit() == 78 && refused.log.contains(refusal))

            let withoutTags = try DaemonProcess(yaml + playbooks).awaitReady()
            try withoutTags.stop()
            #expect(withoutTags.log.contains(/code=edit_returned.*the tag 'two'/))
            #expect(try rfmd("edits", "--discard", "--overridden", "--yes", on: yaml).contains("Discarded 1 "))
            #expect(try edited() == ["one", "two"])
            try DaemonProcess(yaml).awaitReady().stop()
        }

        @Test func anActionGoesWhereTheRulesThatMadeItSay() throws {
            var shop = try EditedShop(["hook": "webhook", "other": "webhook"]) { fixture in
                for name in ["hook", "other"] { try fixture.add(name, "events: [warnings]") }
            }
            let (fixture, daemon, port) = (shop.fixture, shop.daemon, shop.port)
            let sender = try fixture.start()
            func customers(read count: Int) throws -> [[String]] {
                try ["hook", "other"].map { name in
                    try fixture.awaitSettled(name, read: count)
                    return try fixture.receivers.events(name).map(\.customer)
                }
            }

            try shop.publish(.tag, "big", .set("when: spend_total >= 500"))
            try shop.publish(.playbook, "thanks", .set("{ trigger: { tag: big }, holdout: 0%, to: hook }"))
            try shop.publish(.tag, "broken", .set("when: spnd > 1"))
            try shop.buy("ann")
            #expect(try customers(read: 1) == [["ann"], []])
            try daemon.awaitLog("code=edit_unusable")
            let metrics = try WebResponse.fetch("http://127.0.0.1:\(port)/metrics").body
            #expect(metrics.contains("\nrfmd_edits_unusable 1\n") && metrics.contains("playbook=\"thanks\""))

            try sender.kill9()
            #expect(try daemon.reload(fixture.yaml + "tags: [{ name: small, when: spend_total < 5 }]\n") == nil)
            try shop.buy("bo")
            try shop.publish(.playbook, "thanks", .set("{ trigger: { tag: big }, holdout: 0%, to: other }"))
            try shop.buy("cy")
            let restarted = try fixture.start()
            #expect(try customers(read: 3) == [["ann", "bo"], ["cy"]])
            #expect(!restarted.log.contains("WARN"), "\(restarted.log)")

            // The playbook moves into the daemon's file, but not into the sender's.
            let moved =
                fixture.yaml + """
                    tags: [{ name: big, when: spend_total >= 500 }]
                    playbooks: [{ name: thanks, trigger: { tag: big }, holdout: 0%, to: hook }]
                    """
            #expect(try daemon.reload(moved) == nil)
            try shop.publish(.playbook, "thanks", .revert)
            try shop.buy("di")
            #expect(try customers(read: 4) == [["ann", "bo", "di"], ["cy"]])

            // Each withdrawal follows its action, and an action that was not sent yet is dropped.
            try restarted.stop()
            try shop.buy("ed")
            #expect(try daemon.reload(fixture.yaml) == nil)
            try shop.buy("flo")
            let last = try fixture.start()
            #expect(
                try customers(read: 10).map { $0.sorted() } == [["ann", "ann", "bo", "bo", "di", "di"], ["cy", "cy"]])
            try last.stop()

            try daemon.stop()
        }
    }
}
