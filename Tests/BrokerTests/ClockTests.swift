// Tests a shifted system clock: a week that passes while the daemon is stopped, and a jump while it runs.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Clocks {
        private static let day: Int64 = 86_400_000
        private static let days = """
            ladders:
              - name: pulse
                rungs:
                  - { name: warm, when: "idle < 1d" }
                  - { name: cool, when: "idle < 3d" }
                  - { name: cold, when: "idle < 6d" }
                  - { name: gone }
            """

        private func sendClicks(_ scene: Scene, _ idPrefix: String, count: Int) throws {
            let now = ISO8601DateFormatter().string(from: Date())
            try scene.producer().send(
                (0..<count).map { NewRecord("\(idPrefix)\($0)", click("\(idPrefix)\($0)", "e", now)) },
                to: scene.inputs[0])
        }

        private func rungs(_ events: [StoredRecord]) throws -> [String: [(rung: String, due: Date)]] {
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
            let scene = try Scene("week", ladders: ["pulse"])
            let options: (inout Scene.Options) -> Void = {
                $0.clock = "wall"
                $0.extraYAML = Clocks.days
            }
            try sendClicks(scene, "c", count: 300)
            let before = try scene.start(options).awaitReady()
            let collector = try JournalCollector(scene)
            try scene.awaitDrained(before)
            try before.stop()

            let later = PlannedFault(action: .shift, point: "clock", milliseconds: 7 * Clocks.day)
            let after = try scene.start(options, fault: later)
            try scene.awaitEvents("a week of deadlines", after) { events in
                events.filter { $0.valueText.contains("\"to\":\"gone\"") }.count == 300
            }
            // Kill the daemon while it is idle. When the clock is correct again, no customer may move back to an
            // earlier rung.
            try after.kill9()
            let last = try scene.start(options).awaitReady()
            try sendClicks(scene, "d", count: 10)
            try scene.awaitDrained(last)
            try last.stop()
            try Auditor(scene).run(collector)

            let fired = try rungs(try scene.read("\(scene.name).pulse"))
            #expect(fired.count == 300)
            for (customer, steps) in fired {
                #expect(steps.map(\.rung) == ["cool", "cold", "gone"], "\(customer)")
                let spans = zip(steps, steps.dropFirst()).map { Int64($1.due.timeIntervalSince($0.due) * 1_000 + 0.5) }
                #expect(spans == [2 * Clocks.day, 3 * Clocks.day], "\(customer): \(steps)")
            }
        }

        @Test func clockJumpOfAYearIsIgnored() throws {
            let scene = try Scene("jump", partitions: 1, ladders: ["pulse"])
            let options: (inout Scene.Options) -> Void = {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.idleRules
            }
            try sendClicks(scene, "early", count: 20)
            let jump = PlannedFault(action: .shift, point: "clock", every: 300, milliseconds: 366 * Clocks.day)
            let daemon = try scene.start(options, fault: jump).awaitReady()
            let collector = try JournalCollector(scene)
            try daemon.awaitLog("code=clock_jumped")
            // Time keeps advancing at its normal rate. A customer who is idle for 3 s becomes cold, and no customer
            // ages by a year.
            try sendClicks(scene, "late", count: 20)
            try scene.awaitEvents("the events after 3 s of inactivity", daemon, seconds: 20) { events in
                events.filter {
                    $0.valueText.contains("\"subject\":\"late") && $0.valueText.contains("\"to\":\"cold\"")
                }.count == 20
            }
            try daemon.kill9()
            let fired = try rungs(try scene.events())
            #expect(fired.count == 40)
            for step in fired.values.joined() { #expect(abs(step.due.timeIntervalSinceNow) < 120, "\(step)") }
            try scene.start(options).awaitReady().stop()
            try Auditor(scene).run(collector)
        }
    }
}
