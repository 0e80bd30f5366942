// Tests configuration changes by restart and by reload, including changes that must be rejected.
import Codec
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Versions {
        private static let first = """
            warnings:
              - { name: big, severity: low, when: "spend_total >= 10" }
            """
        private static let second = """
            ladders:
              - name: tier
                rungs:
                  - { name: gold, when: "spend_total >= 10" }
                  - { name: ordinary }
            """

        @Test func newRulesAreActivatedInTheirOwnSlice() throws {
            let added = "added-\(UUID().uuidString.lowercased())"
            let scene = try Scene("rules")
            let producer = try scene.producer()
            try producer.send(
                (0..<50).map {
                    NewRecord(
                        "c\($0)", purchase("c\($0)", "e\($0)", "20.00", "2025-01-01T00:00:00Z"),
                        timestamp: 1_735_689_600_000)
                },
                to: scene.inputs[0])
            let one = try scene.start { $0.extraYAML = Versions.first }.awaitReady()
            let collector = try JournalCollector(scene)
            try scene.awaitDrained(one)
            try one.stop()
            #expect(try scene.read(scene.outputs.warnings).count == 50)

            let two = try scene.start {
                $0.extraYAML = Versions.second
                $0.properties[0] = ("session.timeout.ms", "14000")
            }.awaitReady()
            try scene.awaitEvents("the removed warning to be resolved", two) { events in
                events.filter { $0.valueText.contains("rfm.churn.warning.resolved.v1") }.count == 50
            }
            try two.stop()
            let events = try scene.events()
            let changes = events.filter { $0.valueText.contains("\"to\":\"gold\"") }
            #expect(changes.count == 50)
            #expect(changes.allSatisfy { $0.valueText.contains("\"cause\":{\"kind\":\"version\"") })
            let installs = try collector.catchUp(scene).entries.values.joined().flatMap(\.record.slices).filter(
                \.installsVersion)
            #expect(installs.count == 2)
            #expect(installs.allSatisfy { $0.ranges.allSatisfy(\.isEmpty) })

            // A new input is read from its log start offset.
            try scene.cluster.create([added], partitions: scene.partitions, configuration: [("retention.ms", "-1")])
            try producer.send(
                (0..<50).map {
                    NewRecord(
                        "d\($0)", purchase("d\($0)", "f\($0)", "20.00", "2025-02-01T00:00:00Z"),
                        timestamp: 1_738_368_000_000)
                }, to: added)
            let both = (scene.inputs + [added]).map { "  - { topic: \($0) }" }.joined(separator: "\n")
            let three = try scene.start {
                $0.extraYAML = Versions.second
                $0.inputYAML = both
            }.awaitReady()
            // A member with different inputs joins as a new member, so the group first waits for the old one to time
            // out.
            #expect(three.log.contains("code=group_waiting"))
            try scene.awaitDrained(three, inputs: scene.inputs + [added])
            try three.stop()
            let audit = try Auditor(scene, inputs: scene.inputs + [added]).run(collector)
            #expect(audit.counts.accepted == 100)

            let four = try scene.start {
                $0.extraYAML = Versions.second + "\nwarnings:\n  - { name: rare, when: \"orders(200d) < 2\" }"
                $0.inputYAML = both
            }
            #expect(try four.waitForEnd() == 78)
            #expect(!four.log.contains("code=ready"))
            #expect(four.log.contains("rare") && four.log.contains("90 days of history"), "\(four.log)")

            let five = try scene.start {
                $0.extraYAML = Versions.second + "\nmoney: { currency: JPY }"
                $0.inputYAML = both
            }
            #expect(try five.waitForEnd() == 78)
            #expect(!five.log.contains("code=ready"))
            #expect(five.log.contains("money.currency cannot change from USD to JPY"), "\(five.log)")
        }

        /// A reload activates new rules in the running process, which keeps consuming.
        @Test func reloadActivatesNewRules() throws {
            let scene = try Scene("reload")
            let producer = try scene.producer()
            func send(_ customers: Range<Int>) throws {
                try producer.send(
                    customers.map { number in
                        NewRecord(
                            "c\(number)", purchase("c\(number)", "e\(number)", "20.00", "2025-01-01T00:00:00Z"),
                            timestamp: 1_735_689_600_000)
                    }, to: scene.inputs[0])
            }
            func yaml(_ more: String) -> String {
                scene.yaml { $0.extraYAML = "http: { listen: \"127.0.0.1:0\" }\n\(more)" }
            }
            func goldCount(_ events: [StoredRecord]) -> Int {
                events.filter { $0.valueText.contains("\"to\":\"gold\"") }.count
            }
            try send(0..<50)
            let daemon = try DaemonProcess(yaml(Versions.first)).awaitReady()
            let collector = try JournalCollector(scene)
            try scene.awaitDrained(daemon)

            #expect(try daemon.reload(yaml(Versions.second)) == nil)
            try scene.awaitEvents("the removed warning to be resolved", daemon) { events in
                events.filter { $0.valueText.contains("rfm.churn.warning.resolved.v1") }.count == 50
            }
            let changes = try scene.events().filter { $0.valueText.contains("\"to\":\"gold\"") }
            #expect(changes.count == 50)
            #expect(changes.allSatisfy { $0.valueText.contains("\"cause\":{\"kind\":\"version\"") })

            // Add a ladder whose topic does not exist yet.
            let name = "vip_\(UUID().uuidString.prefix(6).lowercased())"
            let third =
                Versions.second
                + "\n  - { name: \(name), rungs: [{ name: big, when: \"spend_total > 1\" }, { name: small }] }"
            #expect(try daemon.reload(yaml(third)) == nil)
            try wait(for: "events of the new ladder", seconds: 60, context: daemon.log.suffix(4_000).description) {
                try scene.read("rfm.\(name)-changes").count == 50
            }

            let address = String(daemon.log[try #require(daemon.log.firstRange(of: #/http://127\.0\.0\.1:\d+/#))])
            func isOutdated() throws -> Bool {
                try WebResponse.fetch("\(address)/metrics").body.contains("\nrfmd_config_last_reload_successful 0\n")
            }
            #expect(try !isOutdated())
            for (broken, reason) in [
                (yaml("warnings: [{ name: odd, when: \"orders(90d) <\" }]"), "rfmd.yaml:"),
                (yaml("money: { currency: JPY }"), "money.currency cannot change from USD to JPY"),
                (scene.yaml { $0.snapshotEvery = "2s" }, "only read at start-up: http.listen, snapshots."),
            ] {
                let refusal = try #require(try daemon.reload(broken), "\(reason)")
                #expect(refusal.contains(reason), "\(refusal)")
                #expect(daemon.log.contains("code=config_rejected"))
                #expect(try isOutdated())
            }
            #expect(daemon.log.contains(#/rfmd\.yaml:\d+:\d+: error: warnings/#), "\(daemon.log.suffix(2_000))")

            // The previous rules stay active. They also survive a recovery, just like rules that were loaded at
            // start-up.
            try send(50..<80)
            try scene.awaitEvents("gold customers", daemon) { goldCount($0) == 80 }
            #expect(try daemon.reload(yaml(third)) == nil)
            #expect(try !isOutdated())
            try daemon.kill9()
            let restarted = try DaemonProcess(yaml(third)).awaitReady()
            try send(80..<90)
            try scene.awaitEvents("gold customers", restarted) { goldCount($0) == 90 }
            try restarted.stop()
            let installs = try collector.catchUp(scene).entries.values.joined().flatMap(\.record.slices).filter(
                \.installsVersion)
            #expect(installs.count == 4)
            let audit = try Auditor(scene).run(collector)
            #expect(audit.counts.accepted == 90)
        }

        /// Each customer's only record is older than the daemon's first start, so it is backfill.
        @Test func newRulesEmitEventsForBackfilledCustomers() throws {
            let scene = try Scene("history")
            try scene.producer().send(
                (0..<50).map { number in
                    NewRecord(
                        "c\(number)", purchase("c\(number)", "e\(number)", "20.00", "2025-01-01T00:00:00Z"),
                        timestamp: 1_735_689_600_000)
                }, to: scene.inputs[0])
            func yaml(_ more: String) -> String {
                scene.yaml { ($0.clock, $0.emitFrom, $0.extraYAML) = ("wall", nil, more) }
            }
            func goldCount(_ events: [StoredRecord]) -> Int {
                events.filter { $0.valueText.contains("\"to\":\"gold\"") }.count
            }
            let daemon = try DaemonProcess(yaml(Versions.first)).awaitReady()
            try scene.awaitDrained(daemon)
            #expect(goldCount(try scene.events()) == 0)
            #expect(try daemon.reload(yaml(Versions.second)) == nil)
            try scene.awaitEvents("gold customers", daemon) { goldCount($0) == 50 }
            try daemon.stop()
        }

        /// The daemon is killed before its first snapshot, so its records must be replayed, and they are in the old
        /// currency.
        @Test func currencyChangeIsRefusedBeforeProcessingStarts() throws {
            let scene = try Scene("currency", partitions: 1)
            let order = purchase("c1", "e1", "20.00", "2025-02-01T00:00:00Z")
            try scene.producer().send([NewRecord("c1", order)], to: scene.inputs[0])
            let before = try scene.start { $0.snapshotEvery = "1h" }.awaitReady()
            try scene.awaitDrained(before)
            try before.kill9()
            let after = try scene.start { $0.extraYAML = "money: { currency: JPY }" }
            #expect(try after.waitForEnd() == 78)
            #expect(after.log.contains("money.currency cannot change from USD to JPY"), "\(after.log)")
            #expect(!after.log.contains("code=ready"), "\(after.log)")
        }
    }
}
