// Tests system clock changes: a week passes while the daemon is stopped, or the clock jumps while the daemon is
// running. The tests watch customers move down a ladder (a segmentation) whose rungs (segments) depend only on idle
// time.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct ClockShifts {
        private static let day: Int64 = 86_400_000
        private static let ladderInDays = """
            ladders:
              - name: pulse
                rungs:
                  - { name: warm, when: "idle < 1d" }
                  - { name: cool, when: "idle < 3d" }
                  - { name: cold, when: "idle < 6d" }
                  - { name: gone }
            """

        private func sendClicks(_ fixture: DaemonFixture, _ idPrefix: String, count: Int) throws {
            let now = ISO8601DateFormatter().string(from: Date())
            try fixture.producer().send(
                (0..<count).map { NewRecord("\(idPrefix)\($0)", click("\(idPrefix)\($0)", "e", now)) },
                to: fixture.inputs[0])
        }

        private func timerRungChanges(_ events: [StoredRecord]) throws -> [String: [(rung: String, due: Date)]] {
            let formatter = ISO8601DateFormatter()
            formatter.formatOptions = [.withInternetDateTime, .withFractionalSeconds]
            var rungs: [String: [(rung: String, due: Date)]] = [:]
            for event in events where event.valueText.contains("\"kind\":\"deadline\"") {
                let object = try #require(
                    try JSONSerialization.jsonObject(with: Data(event.value ?? [])) as? [String: Any])
                let data = try #require(object["data"] as? [String: Any])
                let due = try #require((object["time"] as? String).flatMap(formatter.date))
                rungs[object["subject"] as? String ?? "", default: []].append((data["to"] as? String ?? "", due))
            }
            return rungs
        }

        @Test func deadlinesMissedForAWeekFireOnceInOrder() throws {
            let fixture = try DaemonFixture("week", ladders: ["pulse"])
            let options: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.extraYAML = ClockShifts.ladderInDays
            }
            try sendClicks(fixture, "c", count: 300)
            let before = try fixture.startDaemon(options).awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(before)
            try before.stop()

            let weekLater = PlannedFault(action: .shiftClock, point: "clock", milliseconds: 7 * ClockShifts.day)
            let after = try fixture.startDaemon(options, fault: weekLater)
            try fixture.awaitEvents("a week of deadlines", after) { events in
                events.filter { $0.valueText.contains("\"to\":\"gone\"") }.count == 300
            }
            // Kill the daemon while it is idle. When the clock is correct again, no customer may move back to an
            // earlier rung.
            try after.kill9()
            let last = try fixture.startDaemon(options).awaitReady()
            try sendClicks(fixture, "d", count: 10)
            try fixture.awaitDrained(last)
            try last.stop()
            try Auditor(fixture).run(collector)

            let fired = try timerRungChanges(try fixture.read("\(fixture.name).pulse"))
            #expect(fired.count == 300)
            for (customer, steps) in fired {
                #expect(steps.map(\.rung) == ["cool", "cold", "gone"], "\(customer)")
                let intervals = zip(steps, steps.dropFirst()).map {
                    Int64($1.due.timeIntervalSince($0.due) * 1_000 + 0.5)
                }
                #expect(intervals == [2 * ClockShifts.day, 3 * ClockShifts.day], "\(customer): \(steps)")
            }
        }

        @Test func clockJumpOfAYearIsIgnored() throws {
            let fixture = try DaemonFixture("jump", partitions: 1, ladders: ["pulse"])
            let options: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.inactivityRules
            }
            try sendClicks(fixture, "early", count: 20)
            let jump = PlannedFault(
                action: .shiftClock, point: "clock", every: 300, milliseconds: 366 * ClockShifts.day)
            let daemon = try fixture.startDaemon(options, fault: jump).awaitReady()
            let collector = try JournalCollector(fixture)
            try daemon.awaitLog("code=clock_jumped")
            // Time keeps advancing at its normal rate. A customer who is idle for 3 s becomes cold, and no customer
            // ages by a year.
            try sendClicks(fixture, "late", count: 20)
            try fixture.awaitEvents("the events after 3 s of inactivity", daemon, seconds: 20) { events in
                events.filter {
                    $0.valueText.contains("\"subject\":\"late") && $0.valueText.contains("\"to\":\"cold\"")
                }.count == 20
            }
            try daemon.kill9()
            let fired = try timerRungChanges(try fixture.events())
            #expect(fired.count == 40)
            for step in fired.values.joined() { #expect(abs(step.due.timeIntervalSinceNow) < 120, "\(step)") }
            try fixture.startDaemon(options).awaitReady().stop()
            try Auditor(fixture).run(collector)
        }
    }
}
