// Tests that subscribers hear nothing of the fits that rfmd makes by itself: the first one, and that of a reload.
import Codec
import Foundation
import Model
import TestSupport
import Testing
import Threads
import Worker

extension BrokerTests {
    @Suite final class OwnFits {
        private let fixture: DaemonFixture
        private var usesIntake = false

        init() throws { fixture = try DaemonFixture("own-fit", partitions: 4, ladders: ["tier"]) }

        private func yaml(_ instance: String = "a", percent: Int = 80) -> String {
            fixture.yaml {
                ($0.instance, $0.preset, $0.clock, $0.emitFrom) = (instance, "none", "wall", nil)
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: \(usesIntake) }"
                $0.extraYAML = """
                    \(usesIntake ? "partitions: 4" : "")
                    cockpit: { socket: \(fixture.folder.url("no-cockpit").path) }
                    ladders:
                      - name: tier
                        rungs: [{ name: top, when: "spend_total > percentile(spend_total, \(percent))" }, { name: rest }]
                    """
            }
        }

        private static func order(_ customer: String, _ amount: Int, at time: Int64) -> NewRecord {
            NewRecord(customer, purchase(customer, customer, "\(amount).00", CivilTime.text(time)), timestamp: time)
        }

        /// The customer `c7` has spent 7, so the top fifth begins at `c81`.
        private func sendHistory(daysAgo: Int64 = 1) throws {
            let time = wallClockMilliseconds() - daysAgo * 86_400_000
            try fixture.producer().send(
                (1...100).map { Self.order("c\($0)", $0, at: time) }, to: fixture.inputs[0])
        }

        /// Returns each tier change as "CUSTOMER FROM TO CAUSE".
        private func tierChanges() throws -> [String] {
            try fixture.read(fixture.outputs.ladders["tier"] ?? "").map { record in
                let data = try jsonObject(String(decoding: record.value ?? [], as: UTF8.self))["data"] as? [String: Any]
                let cause = (data?["cause"] as? [String: Any])?["kind"]
                return [data?["customer_id"], data?["from"], data?["to"], cause].map { $0 as? String ?? "-" }
                    .joined(separator: " ")
            }
        }

        private func awaitTierChanges(_ expected: [String], _ daemon: DaemonProcess) throws {
            try wait(for: "the tier changes", context: "\((try? tierChanges()) ?? [])\n\(daemon.log)") {
                try tierChanges().count >= expected.count
            }
            #expect(try tierChanges().sorted() == expected.sorted())
        }

        /// Every live customer spends more than anybody before, so only a fit makes their first tier `top`.
        @Test(arguments: [false, true]) func theFirstFitPrecedesTheEventsOfSteadyTraffic(usesIntake: Bool) throws {
            self.usesIntake = usesIntake
            try sendHistory()
            let producer = try fixture.producer()
            var sentAt: [Int64] = []
            func trade() throws {
                let now = wallClockMilliseconds()
                try producer.send(
                    [Self.order("n\(sentAt.count)", 1_000 + sentAt.count, at: now)], to: fixture.inputs[0])
                sentAt.append(now)
            }
            let daemons = try ["a", "b"].map { try DaemonProcess(yaml($0)) }
            try wait(for: "the first fit", context: daemons.map(\.log).joined()) {
                try trade()
                return daemons.allSatisfy { $0.log.contains("code=fit_in_force") }
            }
            try trade()

            let reader = try fixture.brokers.reader()
            defer { reader.close() }
            let shards = try (0..<4).map { shard in
                try #require(try reader.lastJournalRecord(in: .init(topic: fixture.outputs.journal, partition: shard)))
            }
            let starts = shards.map(\.genesis.emitFrom)
            func changes(from start: Int64?) -> Set<String> {
                Set(sentAt.indices.filter { sentAt[$0] >= start ?? 0 }.map { "n\($0) - top event" })
            }
            try #require(changes(from: starts.max()).count > 3, "orders must arrive while the shards wait")
            try wait(for: "the live orders' events", context: "\((try? tierChanges()) ?? [])") {
                try changes(from: starts.max()).isSubset(of: tierChanges())
            }
            for daemon in daemons { try daemon.stop() }
            let all = try tierChanges()
            #expect(changes(from: starts.min()).isSuperset(of: all) && Set(all).count == all.count)
            #expect(!daemons.contains { $0.log.contains("code=fit_missing") })
        }

        @Test func theDeathOfTheFirstFitStopsNothing() throws {
            try sendHistory()
            let daemon = try DaemonProcess(yaml())
            let (tasks, deadline) = ("/proc/\(daemon.pid)/task", Date() + 60)
            var child: pid_t?
            while child == nil && Date() < deadline {
                let lists = try FileManager.default.contentsOfDirectory(atPath: tasks).map { "\(tasks)/\($0)/children" }
                let text = lists.compactMap { try? String(contentsOfFile: $0, encoding: .utf8) }.joined()
                child = text.split(separator: " ").first.flatMap { pid_t($0) }
                usleep(5_000)
            }
            kill(try #require(child, "\(daemon.log)"), SIGKILL)
            try daemon.awaitLog("code=job_failed")
            try fixture.producer().send([Self.order("new", 1_000, at: wallClockMilliseconds())], to: fixture.inputs[0])
            try awaitTierChanges(["new - rest event"], daemon)
            try daemon.stop()
        }

        @Test func anInstallationWithoutHistoryWaitsForNothing() throws {
            let daemon = try DaemonProcess(yaml()).awaitReady()
            try fixture.producer().send([Self.order("new", 1_000, at: wallClockMilliseconds())], to: fixture.inputs[0])
            try awaitTierChanges(["new - rest event"], daemon)
            try daemon.stop()
            #expect(!daemon.log.contains("job=fit"), "\(daemon.log)")
        }

        @Test func theReplayAfterAKillIsNoNewHistory() throws {
            try sendHistory(daysAgo: 200)
            let first = try DaemonProcess(yaml())
            try first.awaitLog("code=fit_in_force")
            try first.kill9()
            let second = try DaemonProcess(yaml()).awaitReady()
            // A changed history would cause a refit after five quiet seconds.
            sleep(12)
            try second.stop()
            #expect(!second.log.contains("job=fit"), "\(second.log)")
        }

        @Test func aHistoryThatComesAfterTheStartIsFittedAtOnce() throws {
            let daemon = try DaemonProcess(yaml()).awaitReady()
            try sendHistory(daysAgo: 200)
            try daemon.awaitLog("code=fit_in_force")
            try daemon.stop()
            #expect(try tierChanges() == [])
        }

        /// Thirty small buyers lower the 80th percentile to 74, so a new fit would promote six customers under the old
        /// rules. The 90th percentile of all 130 is the 117th amount, which is 87.
        @Test func aStricterTierPromotesNobody() throws {
            try sendHistory()
            let daemon = try DaemonProcess(yaml())
            try daemon.awaitLog("code=fit_in_force")
            let small = (1...30).map { Self.order("s\($0)", 1, at: wallClockMilliseconds()) }
            try fixture.producer().send(small, to: fixture.inputs[0])
            let arrivals = (1...30).map { "s\($0) - rest event" }
            try awaitTierChanges(arrivals, daemon)

            let draft = try fixture.folder.write(yaml(percent: 90), to: "draft.yaml")
            let preview = try Command.run(
                Repository.binary(), ["whatif", draft, "--json", "--config", daemon.configuration])
            #expect(try jsonObject(preview.outputText)["events"] as? Int == 7, "\(preview.errorText)")
            let graceful = yaml(percent: 90).replacing("- name: tier\n", with: "- name: tier\n    grace: 30d\n")
            let text = try Command.run(
                Repository.binary(),
                ["whatif", fixture.folder.write(graceful, to: "grace.yaml"), "--config", daemon.configuration])
            #expect(text.outputText.contains("top -> rest waits for its grace period"), "\(text.errorText)")
            #expect(try daemon.reload(yaml(percent: 90)) == nil)
            try awaitTierChanges(arrivals + (81...87).map { "c\($0) top rest version" }, daemon)
            try daemon.stop()
            #expect(try tierChanges().count == 37)
        }
    }
}
