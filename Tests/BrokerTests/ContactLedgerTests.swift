// Tests that refusals and playbook entries outlive a recount and a rebuild, although the input no longer holds them, and
// that actions pause if the ledger is lost too.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct ContactLedgerRecovery {
        private let fixture: DaemonFixture

        init() throws {
            fixture = try DaemonFixture("ledger", partitions: 1)
            fixture.hasPlaybooks = true
        }

        /// The event clock runs from 2025, and only a recount needs `emit_from: first-start`.
        private func configure(_ options: inout DaemonFixture.Options) {
            options.snapshotEvery = "1h"
            options.extraYAML = """
                attributes: { marketing: consent, email: contact }
                warnings: [{ name: silent, when: "orders_total > 0 && recency >= 2", cooldown: 1d }]
                playbooks: [{ name: win_back, trigger: { warning: silent }, again: 60d }]
                cockpit:
                  socket: "\(fixture.folder.url("socket").path)"
                  lists: [{ name: everybody, where: "orders_total > 0", contactable: true }]
                \(fixture.hasIdentity ? "identity: {}\nerasure: { within: 3650d }\npartitions: 1" : "")
                """
        }

        private func event(_ type: String, _ id: String, day: Int64, _ more: String = "") -> NewRecord {
            let time = CivilTime.text(1_735_725_600_000 + day * CivilTime.millisecondsPerDay)
            return NewRecord(
                id,
                #"{"type":"\#(type)","event_id":"\#(id)\#(day)","customer_id":"\#(id)","amount":"5","occurred_at":"\#(time)"\#(more)}"#
            )
        }

        private func refuses(_ id: String) -> NewRecord {
            event("profile", id, day: 0, #","attributes":{"marketing":false}"#)
        }

        private func send(_ records: [NewRecord], _ daemon: DaemonProcess) throws {
            try fixture.producer().send(records, to: fixture.inputs[0])
            try fixture.awaitDrained(daemon, group: fixture.hasIdentity ? "\(fixture.group)-intake" : nil)
        }

        /// Returns the command's errors.
        @discardableResult private func run(_ arguments: String..., succeeds: Bool = true) throws -> String {
            let yaml = fixture.yaml {
                configure(&$0)
                $0.emitFrom = "first-start"
            }
            let path = try fixture.folder.write(yaml, to: "rfmd.yaml")
            let result = try Command.run(try Repository.binary(), arguments + ["--config", path])
            try #require((result.status == 0) == succeeds, "\(result.errorText)")
            return result.errorText
        }

        /// Returns the customer of each trial event, with the reason if they were skipped.
        private func trials(_ count: Int, _ daemon: DaemonProcess) throws -> [String] {
            try fixture.awaitEvents("\(count) trials", daemon) {
                $0.count { $0.partition.topic == fixture.outputs.trials } >= count
            }
            return try fixture.read(fixture.outputs.trials).map {
                let reason = $0.valueText.firstMatch(of: /"reason":"([a-z]*)"/)?.1 ?? "entered"
                return "\(String(decoding: $0.key ?? [], as: UTF8.self)) \(reason)"
            }.sorted()
        }

        /// Nobody enters a playbook before a recount has caught up, and no later record would advance the event clock.
        private func awaitCatchUp(_ daemon: DaemonProcess) throws { try daemon.awaitLog("code=restore_caught_up") }

        private func expireInput() throws { try fixture.brokers.expire(fixture.inputs[0]) }

        private func contactOneAndCrash() throws {
            let daemon = try fixture.startDaemon(configure).awaitReady()
            try send([event("purchase", "met", day: 0), refuses("no"), event("click", "x", day: 3)], daemon)
            #expect(try trials(1, daemon) == ["met entered"])
            try daemon.kill9()
            try expireInput()
        }

        @Test(arguments: [false, true]) func refusalsAndEntriesOutliveTheState(isRebuild: Bool) throws {
            try contactOneAndCrash()
            if isRebuild {
                try fixture.brokers.delete(fixture.outputs.journal)
            } else {
                try run("recount", "--accept-loss")
            }
            var daemon = try fixture.startDaemon(configure, arguments: isRebuild ? ["--rebuild"] : []).awaitReady()
            if !isRebuild { try awaitCatchUp(daemon) }
            try send(["met", "no", "new"].map { event("purchase", $0, day: 5) }, daemon)
            // The replay must take what was recalled from the journal.
            try daemon.kill9()
            daemon = try fixture.startDaemon(configure).awaitReady()
            try send([event("click", "x", day: 8)], daemon)
            #expect(try trials(4, daemon) == ["met again", "met entered", "new entered", "no consent"])
            try daemon.stop()
        }

        @Test func withoutTheLedgerActionsWaitForTheOperator() throws {
            try contactOneAndCrash()
            try fixture.brokers.delete(fixture.outputs.versions)
            try run("recount", "--accept-loss")
            var daemon = try fixture.startDaemon(configure).awaitReady()
            try send(["no", "new"].map { event("purchase", $0, day: 5) } + [event("click", "x", day: 8)], daemon)
            try daemon.kill9()
            daemon = try fixture.startDaemon(configure).awaitReady()
            try daemon.awaitLog("code=actions_paused")
            try send([event("click", "x", day: 9), refuses("no")], daemon)
            #expect(try trials(1, daemon) == ["met entered"])
            try run("resume", "--yes")
            var day: Int64 = 9
            try wait(for: "the daemon to resume", seconds: 60, context: daemon.log) {
                day += 1
                try send([event("click", "x", day: day)], daemon)
                return try trials(1, daemon).count > 1
            }
            #expect(try trials(3, daemon) == ["met entered", "new entered", "no consent"])
            try daemon.stop()
        }

        @Test func noListOfPeopleToContactIsExportedDuringAPauseWithoutADaemon() throws {
            try contactOneAndCrash()
            try fixture.brokers.delete(fixture.outputs.versions)
            try run("recount", "--accept-loss")
            let daemon = try fixture.startDaemon(configure).awaitReady()
            try daemon.awaitLog("code=actions_paused")
            try daemon.stop()
            #expect(
                try run("query", "--list", "everybody", "--csv", succeeds: false).contains("may have lost opt-outs"))
            try run("resume", "--yes")
            try run("query", "--list", "everybody", "--csv")
        }

        @Test(.needsKafka) func aRecountAfterAReturnToTheFirstEditionPausesActions() throws {
            var daemon = try fixture.startDaemon(configure).awaitReady()
            try daemon.stop()
            let older = try OlderEngineWorker(fixture, edition: .first)
            try send([refuses("no")], daemon)
            try older.stop()
            try run("recount")
            daemon = try fixture.startDaemon(configure).awaitReady()
            try daemon.awaitLog("code=actions_paused")
            try daemon.stop()
        }

        @Test func addressesOutliveACrashAndARecount() throws {
            // Erasure, which is turned on later, needs outputs that expire.
            try fixture.brokers.create(
                fixture.eventTopics + [fixture.outputs.deadLetters], partitions: 1,
                configuration: [
                    ("retention.ms", "86400000"), ("message.timestamp.type", "LogAppendTime"),
                    ("max.message.bytes", "4000000"),
                ])
            var daemon = try fixture.startDaemon(configure).awaitReady()
            try send([event("purchase", "Gone@x.org", day: 0), refuses("7")], daemon)
            try daemon.stop()
            (fixture.hasIdentity, fixture.hasErasure) = (true, true)
            daemon = try fixture.startDaemon(configure).awaitReady()
            try send(
                [
                    event("erase", "gone@x.org", day: 0), event("click", "7", day: 0, #","also":["a@x.org"]"#),
                    event("purchase", "8", day: 0, #","attributes":{"email":"b@x.org"}"#),
                ], daemon)
            try daemon.kill9()
            daemon = try fixture.startDaemon(configure).awaitReady()
            try send([refuses("B@x.org"), event("click", "x", day: 3)], daemon)
            #expect(try trials(1, daemon) == ["8 consent"])
            try daemon.stop()
            try expireInput()
            try run("recount", "--accept-loss")
            daemon = try fixture.startDaemon(configure).awaitReady()
            try awaitCatchUp(daemon)
            try send(
                [
                    event("purchase", "a@x.org", day: 5), event("purchase", "new", day: 5),
                    event("purchase", "9", day: 5, #","attributes":{"email":"b@x.org"}"#), event("click", "x", day: 8),
                ], daemon)
            #expect(try trials(4, daemon) == ["8 consent", "9 consent", "a@x.org consent", "new entered"])
            try daemon.stop()
            let stored = try fixture.read(fixture.outputs.versions).flatMap { ($0.key ?? []) + ($0.value ?? []) }
            #expect(!String(decoding: stored, as: UTF8.self).contains("x.org"))
        }
    }
}
