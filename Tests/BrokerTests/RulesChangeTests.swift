// Tests configuration changes that are applied by a restart or a reload, including changes that must be rejected. The
// rules define ladders, which are segmentations whose rungs are the segments. Each shard records a change of rules in
// its journal (the log of its committed batches), in a slice: one step of a batch.
import Codec
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct RulesChanges {
        private static let rulesWithWarning = """
            warnings:
              - { name: big, severity: low, when: "spend_total >= 10" }
            """
        private static let rulesWithGoldTier = """
            ladders:
              - name: tier
                rungs:
                  - { name: gold, when: "spend_total >= 10" }
                  - { name: ordinary }
            """

        @Test(.needsKafka) func restartActivatesNewRulesInTheirOwnJournalSlice() throws {
            let added = "added-\(UUID().uuidString.lowercased())"
            let fixture = try DaemonFixture("rules")
            let producer = try fixture.producer()
            try producer.send(
                (0..<50).map {
                    NewRecord(
                        "c\($0)", purchase("c\($0)", "e\($0)", "20.00", "2025-01-01T00:00:00Z"),
                        timestamp: 1_735_689_600_000)
                },
                to: fixture.inputs[0])
            let original = try fixture.startDaemon { $0.extraYAML = RulesChanges.rulesWithWarning }.awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(original)
            try original.stop()
            #expect(try fixture.read(fixture.outputs.warnings).count == 50)

            let withNewRules = try fixture.startDaemon {
                $0.extraYAML = RulesChanges.rulesWithGoldTier
                // The next daemon must start and wait for 5 s within this time, also on a busy machine.
                $0.properties[0] = ("session.timeout.ms", "40000")
            }.awaitReady()
            try fixture.awaitEvents("the removed warning to be resolved", withNewRules) { events in
                events.filter { $0.valueText.contains("rfm.churn.warning.resolved.v1") }.count == 50
            }
            try withNewRules.stop()
            let events = try fixture.events()
            let changes = events.filter { $0.valueText.contains("\"to\":\"gold\"") }
            #expect(changes.count == 50)
            #expect(changes.allSatisfy { $0.valueText.contains("\"cause\":{\"kind\":\"version\"") })
            let installs = try collector.catchUp(fixture).entries.values.joined().flatMap(\.record.slices).filter(
                \.installsVersion)
            #expect(installs.count == 2)
            #expect(installs.allSatisfy { $0.ranges.allSatisfy(\.isEmpty) })

            // A new input is read from its log start offset.
            try fixture.brokers.create([added], partitions: fixture.partitions, configuration: [("retention.ms", "-1")])
            try producer.send(
                (0..<50).map {
                    NewRecord(
                        "d\($0)", purchase("d\($0)", "f\($0)", "20.00", "2025-02-01T00:00:00Z"),
                        timestamp: 1_738_368_000_000)
                }, to: added)
            let bothInputs = (fixture.inputs + [added]).map { "  - { topic: \($0) }" }.joined(separator: "\n")
            let withAddedInput = try fixture.startDaemon {
                $0.extraYAML = RulesChanges.rulesWithGoldTier
                $0.inputYAML = bothInputs
            }.awaitReady()
            // A member with different inputs joins as a new member, so the group first waits for the old member to time
            // out.
            #expect(withAddedInput.log.contains("code=group_waiting"))
            try fixture.awaitDrained(withAddedInput, inputs: fixture.inputs + [added])
            try withAddedInput.stop()
            let audit = try Auditor(fixture, inputs: fixture.inputs + [added]).run(collector)
            #expect(audit.counts.accepted == 100)

            let withLongerWindow = try fixture.startDaemon {
                $0.extraYAML =
                    RulesChanges.rulesWithGoldTier + "\nwarnings:\n  - { name: rare, when: \"orders(500d) < 2\" }"
                $0.inputYAML = bothInputs
            }
            #expect(try withLongerWindow.waitForExit() == 78)
            #expect(!withLongerWindow.log.contains("code=ready"))
            #expect(
                withLongerWindow.log.contains("rare") && withLongerWindow.log.contains("400 days of retained history"),
                "\(withLongerWindow.log)")

            let withOtherCurrency = try fixture.startDaemon {
                $0.extraYAML = RulesChanges.rulesWithGoldTier + "\nmoney: { currency: JPY }"
                $0.inputYAML = bothInputs
            }
            #expect(try withOtherCurrency.waitForExit() == 78)
            #expect(!withOtherCurrency.log.contains("code=ready"))
            #expect(
                withOtherCurrency.log.contains("money.currency cannot change from USD to JPY"),
                "\(withOtherCurrency.log)")
        }

        /// A reload activates new rules in the running process, which keeps consuming.
        @Test func reloadActivatesNewRules() throws {
            let fixture = try DaemonFixture("reload")
            let producer = try fixture.producer()
            func send(_ customers: Range<Int>) throws {
                try producer.send(
                    customers.map { number in
                        NewRecord(
                            "c\(number)", purchase("c\(number)", "e\(number)", "20.00", "2025-01-01T00:00:00Z"),
                            timestamp: 1_735_689_600_000)
                    }, to: fixture.inputs[0])
            }
            func yaml(_ extraYAML: String) -> String {
                fixture.yaml { $0.extraYAML = "http: { listen: \"127.0.0.1:0\" }\n\(extraYAML)" }
            }
            func goldCount(_ events: [StoredRecord]) -> Int {
                events.filter { $0.valueText.contains("\"to\":\"gold\"") }.count
            }
            try send(0..<50)
            let daemon = try DaemonProcess(yaml(RulesChanges.rulesWithWarning)).awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)

            #expect(try daemon.reload(yaml(RulesChanges.rulesWithGoldTier)) == nil)
            try fixture.awaitEvents("the removed warning to be resolved", daemon) { events in
                events.filter { $0.valueText.contains("rfm.churn.warning.resolved.v1") }.count == 50
            }
            let changes = try fixture.events().filter { $0.valueText.contains("\"to\":\"gold\"") }
            #expect(changes.count == 50)
            #expect(changes.allSatisfy { $0.valueText.contains("\"cause\":{\"kind\":\"version\"") })

            // Add a ladder whose topic does not exist yet.
            let name = "vip_\(UUID().uuidString.prefix(6).lowercased())"
            let rulesWithNewLadder =
                RulesChanges.rulesWithGoldTier
                + "\n  - { name: \(name), rungs: [{ name: big, when: \"spend_total > 1\" }, { name: small }] }"
            #expect(try daemon.reload(yaml(rulesWithNewLadder)) == nil)
            try wait(for: "the new ladder's events", seconds: 60, context: daemon.log.suffix(4_000).description) {
                try fixture.read("rfm.\(name)-changes").count == 50
            }

            let address = String(daemon.log[try #require(daemon.log.firstRange(of: #/http://127\.0\.0\.1:\d+/#))])
            func lastReloadFailed() throws -> Bool {
                try WebResponse.fetch("\(address)/metrics").body.contains("\nrfmd_config_last_reload_successful 0\n")
            }
            #expect(try !lastReloadFailed())
            // A mistake that nobody reloads would stop the next start.
            try "wokers: 2\n".write(toFile: daemon.configuration, atomically: true, encoding: .utf8)
            try wait(for: "the problem", seconds: 30, context: daemon.log.suffix(2_000).description) {
                try WebResponse.fetch("\(address)/metrics").body.contains(#"{kind="configuration_invalid"} 1"#)
            }
            for (broken, reason) in [
                (yaml("warnings: [{ name: odd, when: \"orders(90d) <\" }]"), "rfmd.yaml:"),
                (yaml("money: { currency: JPY }"), "money.currency cannot change from USD to JPY"),
                (fixture.yaml { $0.snapshotEvery = "2s" }, "only read at start-up: http.listen, snapshots."),
            ] {
                let refusal = try #require(try daemon.reload(broken), "\(reason)")
                #expect(refusal.contains(reason), "\(refusal)")
                #expect(daemon.log.contains("code=config_rejected"))
                #expect(try lastReloadFailed())
            }
            #expect(daemon.log.contains(#/rfmd\.yaml:\d+:\d+: error: warnings/#), "\(daemon.log.suffix(2_000))")

            // The previous rules stay active. They also survive a recovery, just like rules that were loaded at
            // start-up.
            try send(50..<80)
            try fixture.awaitEvents("gold customers", daemon) { goldCount($0) == 80 }
            #expect(try daemon.reload(yaml(rulesWithNewLadder)) == nil)
            #expect(try !lastReloadFailed())
            try daemon.kill9()
            let restarted = try DaemonProcess(yaml(rulesWithNewLadder)).awaitReady()
            try send(80..<90)
            try fixture.awaitEvents("gold customers", restarted) { goldCount($0) == 90 }
            try restarted.stop()
            let installs = try collector.catchUp(fixture).entries.values.joined().flatMap(\.record.slices).filter(
                \.installsVersion)
            #expect(installs.count == 4)
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.counts.accepted == 90)
        }

        /// Each customer's only record is older than the daemon's first start, so it is backfill, which updates the
        /// state without emitting events.
        @Test func newRulesEmitEventsForBackfilledCustomers() throws {
            let fixture = try DaemonFixture("history")
            try fixture.producer().send(
                (0..<50).map { number in
                    NewRecord(
                        "c\(number)", purchase("c\(number)", "e\(number)", "20.00", "2025-01-01T00:00:00Z"),
                        timestamp: 1_735_689_600_000)
                }, to: fixture.inputs[0])
            func yaml(_ extraYAML: String) -> String {
                fixture.yaml { ($0.clock, $0.emitFrom, $0.extraYAML) = ("wall", nil, extraYAML) }
            }
            func goldCount(_ events: [StoredRecord]) -> Int {
                events.filter { $0.valueText.contains("\"to\":\"gold\"") }.count
            }
            let daemon = try DaemonProcess(yaml(RulesChanges.rulesWithWarning)).awaitReady()
            try fixture.awaitDrained(daemon)
            #expect(goldCount(try fixture.events()) == 0)
            #expect(try daemon.reload(yaml(RulesChanges.rulesWithGoldTier)) == nil)
            try fixture.awaitEvents("gold customers", daemon) { goldCount($0) == 50 }
            try daemon.stop()
        }

        /// The shards read nothing but backfill, and their input is then switched to the intake (the mapping and
        /// repartition stage). After the switch, the shards no longer fetch that input themselves.
        @Test(arguments: [false, true]) func backfilledShardsContinueAfterTheirInputMovesToTheIntake(changesRules: Bool)
            throws
        {
            let fixture = try DaemonFixture("moved", partitions: 1)
            let producer = try fixture.producer()
            let old = purchase("old", "e1", "20.00", "2025-01-01T00:00:00Z")
            try producer.send([NewRecord("old", old, timestamp: 1_735_689_600_000)], to: fixture.inputs[0])
            func start(_ rules: String, usesIntake: Bool) throws -> DaemonProcess {
                try fixture.startDaemon {
                    ($0.clock, $0.emitFrom, $0.extraYAML) = ("wall", nil, "partitions: 1\n" + rules)
                    $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: \(usesIntake) }"
                }.awaitReady()
            }
            let direct = try start(
                changesRules ? RulesChanges.rulesWithWarning : RulesChanges.rulesWithGoldTier, usesIntake: false)
            try fixture.awaitDrained(direct)
            try direct.stop()
            let moved = try start(RulesChanges.rulesWithGoldTier, usesIntake: true)
            let new = purchase("new", "e2", "20.00", ISO8601DateFormatter().string(from: Date()))
            try producer.send([NewRecord("new", new)], to: fixture.inputs[0])
            try fixture.awaitEvents("gold customers", moved) {
                $0.count { $0.valueText.contains("\"to\":\"gold\"") } == (changesRules ? 2 : 1)
            }
            try moved.stop()
        }

        /// The daemon is killed before its first snapshot, so recovery has to replay records that are in the old
        /// currency.
        @Test func currencyChangeIsRefusedBeforeProcessingStarts() throws {
            let fixture = try DaemonFixture("currency", partitions: 1)
            let order = purchase("c1", "e1", "20.00", "2025-02-01T00:00:00Z")
            try fixture.producer().send([NewRecord("c1", order)], to: fixture.inputs[0])
            let before = try fixture.startDaemon { $0.snapshotEvery = "1h" }.awaitReady()
            try fixture.awaitDrained(before)
            try before.kill9()
            let after = try fixture.startDaemon { $0.extraYAML = "money: { currency: JPY }" }
            #expect(try after.waitForExit() == 78)
            #expect(after.log.contains("money.currency cannot change from USD to JPY"), "\(after.log)")
            #expect(!after.log.contains("code=ready"), "\(after.log)")
        }
    }
}
