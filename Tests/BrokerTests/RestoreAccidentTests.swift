// Tests two accidents that lose what people entered after the backup: a lost folder of the cockpit, and a lost cluster.
// The plan of the restore must name the loss, and nobody may regain access or be contacted by surprise.
// A move looks like a lost folder, but must lose no access.
import Codec
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct RestoreAccidents: ProcessShop {
        private let fixture: DaemonFixture
        let files: TemporaryFolder

        init() throws {
            let ladders = ["card", "engagement", "learner", "rfm_group", "subscription", "value_group"]
            (fixture, files) = (try DaemonFixture("accident", partitions: 1, ladders: ladders), try TemporaryFolder())
            (fixture.hasTags, fixture.hasPlaybooks) = (true, true)
        }

        var yaml: String {
            fixture.yaml {
                $0.extraYAML = """
                    cockpit:
                      editing: true
                      listen: "127.0.0.1:0"
                      folder: "\(files.url("cockpit").path)"
                      socket: "\(files.url("socket").path)"
                    deliver: { folder: "\(files.url("queues").path)" }
                    warnings: [{ name: silent, when: "orders_total > 0 && recency >= 2", cooldown: 1d }]
                    playbooks:
                      - { name: win_back, trigger: { warning: silent }, again: 60d, holdout: 0% }
                      - { name: survey, trigger: { warning: silent }, wait: 50d }
                    """
            }
        }

        private func send(_ type: String, _ ids: String..., day: Int64, to daemon: DaemonProcess) throws {
            let time = CivilTime.text(1_735_725_600_000 + day * CivilTime.millisecondsPerDay)
            let records = ids.map { id in
                NewRecord(
                    id,
                    #"{"type":"\#(type)","event_id":"\#(id)\#(day)","customer_id":"\#(id)","amount":"5","occurred_at":"\#(time)"}"#
                )
            }
            try fixture.producer().send(records, to: fixture.inputs[0])
            try fixture.awaitDrained(daemon)
        }

        /// Returns the HTTP status that a request with this token gets.
        private func status(of token: String, at cockpit: DaemonProcess) throws -> String {
            let address = try #require(cockpit.log.firstMatch(of: #/at=(http://127\.0\.0\.1:\d+)/#)).1
            let header = "Authorization: Bearer \(token.prefix { !$0.isNewline })"
            let options = ["-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", "-H", header]
            return try Command.run("curl", options + ["\(address)/v1/session"]).outputText
        }

        private func loseFolder() throws { try FileManager.default.removeItem(at: files.url("cockpit")) }

        /// Restores at a terminal, and returns what that showed.
        private func restore(answering answers: String) throws -> String {
            let script = """
                import os, pty, subprocess, sys
                master, terminal = pty.openpty()
                os.write(master, sys.argv[1].encode())
                subprocess.run(sys.argv[2:], stdin=terminal, stderr=terminal, timeout=120)
                os.set_blocking(master, False)
                sys.stdout.buffer.write(os.read(master, 65536))
                """
            let command = [try Repository.binary(), "restore", backup, "--config", files.url("rfmd.yaml").path]
            return try Command.run("python3", ["-c", script, answers] + command).outputText
        }

        @Test func aLostFolderIsNamedAndNobodyRegainsAccessUnasked() throws {
            let daemon = try start()
            try send("purchase", "ann", day: 0, to: daemon)
            var cockpit = try start("cockpit")
            let tokens = try ["leaked", "till"].map { try rfmd("cockpit", "token", "create", $0) }
            try rfmd("cockpit", "user", "mei", input: "12345678\n")
            try rfmd("backup", backup)
            try rfmd("cockpit", "token", "revoke", "leaked")
            for process in [cockpit, daemon] { try process.stop() }
            func statuses() throws -> [String] { try (tokens + ["none"]).map { try status(of: $0, at: cockpit) } }

            try loseFolder()
            let plan = try rfmd("restore", backup, "--yes")
            #expect(!plan.contains("Nothing will be missing"))
            for loss in ["saved segments", "new tokens", "new users", "follow-up marks", "cockpit token confirm"] {
                #expect(plan.contains(loss), "\(plan)")
            }
            cockpit = try start("cockpit")
            #expect(try statuses() == ["401", "401", "401"])
            #expect(try rfmd("cockpit", "token", "list").matches(of: /unconfirmed\n/).count == 2)
            try rfmd("cockpit", "token", "confirm", "till")
            try rfmd("cockpit", "user", "mei", "--confirm")
            #expect(try statuses() == ["401", "200", "401"])
            #expect(try !rfmd("cockpit", "user").contains("unconfirmed"))
            try cockpit.stop()

            try loseFolder()
            let dialogue = try restore(answering: "yes\n")
            #expect(dialogue.matches(of: /\(yes\/no\)/).count == 1, "\(dialogue)")
            let unconfirmed = dialogue.matches(of: /\S+ cockpit .*confirm.* (\w+)\n/).map(\.1)
            #expect(unconfirmed == ["mei", "leaked", "till"], "\(dialogue)")

            try loseFolder()
            try rfmd("restore", backup, "--yes", "--keep-access")
            cockpit = try start("cockpit")
            #expect(try statuses() == ["200", "200", "401"])
            #expect(try rfmd("cockpit", "user").contains(/mei +work\n/))
            try cockpit.stop()
        }

        /// Both cases begin like a move. If the services run on instead, the backup no longer knows who has access.
        @Test(arguments: [true, false]) func aBackupOfAStoppedCockpitKeepsAccessOnlyInAMove(isMove: Bool) throws {
            var daemon = try start()
            try send("purchase", "ann", day: 0, to: daemon)
            var cockpit = try start("cockpit")
            let token = try rfmd("cockpit", "token", "create", "till")
            try rfmd("cockpit", "user", "mei", input: "12345678\n")
            for process in [cockpit, daemon] { try process.stop() }
            try rfmd("backup", backup)
            if !isMove {
                (daemon, cockpit) = (try start(), try start("cockpit"))
                try send("purchase", "ann", day: 1, to: daemon)
                try rfmd("cockpit", "token", "revoke", "till")
                for process in [cockpit, daemon] { try process.stop() }
            }

            try loseFolder()
            try FileManager.default.removeItem(at: fixture.folder.url)
            let plan = try rfmd("restore", backup, "--yes")
            for words in ["KEEP ACCESS", "Nothing will be missing"] {
                #expect(plan.contains(words) == isMove, "\(plan)")
            }
            for words in ["MISSING", "stay OFF"] { #expect(plan.contains(words) != isMove, "\(plan)") }
            cockpit = try start("cockpit")
            #expect(try status(of: token, at: cockpit) == (isMove ? "200" : "401"))
            #expect(try rfmd("cockpit", "user").contains(/mei +work\n/) == isMove)
            try cockpit.stop()

            // The move's backup does not vouch for anybody a second time.
            try loseFolder()
            #expect(try rfmd("restore", backup, "--dry-run").contains("stay OFF"))
        }

        /// The daemon commits nothing after the backup, so only the cockpit's marker tells this accident from a move.
        @Test func aTokenRevokedWhileTheDaemonIsIdleStaysOff() throws {
            let daemon = try start()
            try send("purchase", "ann", day: 0, to: daemon)
            var cockpit = try start("cockpit")
            let token = try rfmd("cockpit", "token", "create", "leaked")
            for process in [cockpit, daemon] { try process.stop() }
            try rfmd("backup", backup)
            cockpit = try start("cockpit")
            try rfmd("cockpit", "token", "revoke", "leaked")
            try cockpit.stop()

            try loseFolder()
            let plan = try rfmd("restore", backup, "--yes")
            #expect(plan.contains(#"token "leaked""#), "\(plan)")
            cockpit = try start("cockpit")
            let response = try status(of: token, at: cockpit)
            #expect(response == "401")
            try cockpit.stop()
        }

        @Test func onlyAUserRemovedAfterTheBackupRulesOutAMove() throws {
            let daemon = try start()
            try send("purchase", "ann", day: 0, to: daemon)
            var cockpit = try start("cockpit")
            for name in ["li", "mei"] { try rfmd("cockpit", "user", name, input: "12345678\n") }
            try rfmd("cockpit", "user", "li", "--remove")
            for process in [cockpit, daemon] { try process.stop() }
            try rfmd("backup", backup)
            try FileManager.default.moveItem(at: files.url("cockpit"), to: files.url("aside"))
            #expect(try rfmd("restore", backup, "--dry-run").contains("KEEP ACCESS"))

            try? loseFolder()
            try FileManager.default.moveItem(at: files.url("aside"), to: files.url("cockpit"))
            cockpit = try start("cockpit")
            try rfmd("cockpit", "user", "mei", "--remove")
            try cockpit.stop()
            try loseFolder()
            #expect(try rfmd("restore", backup, "--dry-run").contains("stay OFF"))
        }

        private func pause(_ playbook: String) throws {
            let edit = Edit(object: .init(kind: .pause, name: playbook), change: .set(""))
            let revision = Revision(number: 1, nonce: .random(), author: "li", time: 1, edits: [edit])
            let (key, value) = EditLog(group: fixture.group).record(of: revision, id: revision.nonce)
            try fixture.producer().send([NewRecord(key: key, value: value)], to: fixture.outputs.versions)
        }

        private func contacted() throws -> [String] {
            try fixture.read(fixture.outputs.actions).filter { $0.valueText.contains("action.due") }
                .map { String(decoding: $0.key ?? [], as: UTF8.self) }.sorted()
        }

        /// Only the cockpit's folder survives. "known" is a customer of the backup, and "late" is not.
        @Test(.needsKafka) func aLostClusterNamesItsPausesAndRepeatsNoRecordedAction() throws {
            var daemon = try start()
            let cockpit = try start("cockpit")
            try send("purchase", "known", day: 0, to: daemon)
            try rfmd("backup", backup)
            try pause("survey")
            try send("purchase", "late", day: 0, to: daemon)
            try send("click", "x", day: 3, to: daemon)
            try wait(for: "the cockpit's record", context: cockpit.log) {
                let stored = FileManager.default.contents(atPath: files.url("cockpit/campaigns.db").path) ?? Data()
                return ["known", "late"].allSatisfy { stored.range(of: Data($0.utf8)) != nil }
            }
            #expect(try contacted() == ["known", "late"])
            for process in [cockpit, daemon] { try process.stop() }

            let admin = try fixture.brokers.admin()
            defer { admin.close() }
            func topics() throws -> [String] { try admin.topics().keys.filter { $0.hasPrefix("\(fixture.name).") } }
            try admin.delete(topics())
            try wait(for: "the loss of the topics") { try topics().isEmpty }
            try fixture.brokers.create(fixture.inputs, partitions: 1, configuration: [("retention.ms", "-1")])
            try FileManager.default.removeItem(at: fixture.folder.url)
            let plan = try rfmd("restore", backup, "--yes", "--accept-loss")
            let warnings = [
                "edits of rules, pauses of automated campaigns, and one-off campaigns", "fits", "again under new ids",
                "will RUN: win_back, survey.", "repeat any later edits and pauses",
            ]
            for warning in warnings { #expect(plan.contains(warning), "\(plan)") }

            daemon = try start()
            try daemon.awaitLog("code=actions_paused")
            try wait(for: "the end of the catch-up", context: daemon.log) {
                let probe = ["backup", files.url("probe").path, "--config", daemon.configuration]
                return try Command.run(Repository.binary(), probe).status == 0
            }
            try send("purchase", "known", "late", "new", day: 4, to: daemon)
            try pause("survey")
            let question = try rfmd("resume", "--yes")
            #expect(question.contains("will RUN: win_back.\nThese campaigns stay paused: survey."), "\(question)")
            var day: Int64 = 6
            try wait(for: "the new customer's action", context: daemon.log) {
                day += 1
                try send("click", "x", day: day, to: daemon)
                return try contacted().contains("new")
            }
            try send("click", "x", day: day + 1, to: daemon)
            #expect(try contacted() == ["new"])
            try daemon.stop()
        }
    }
}
