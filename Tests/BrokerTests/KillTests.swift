// Kills the daemon with SIGKILL at random times, and checks that consumers see the same output as from an uninterrupted
// run.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Kills {
        private static let fromSnapshot = "from=\"snapshot of batch"
        private static let maxKills = 40

        /// Starts and kills a daemon `times` times under load: before it is ready, just after, and while it is
        /// processing. On a slow machine it continues until one recovery has started from a snapshot.
        private func killRepeatedly(
            _ scene: Scene, times: Int, _ random: inout TestRandom, _ configure: (inout Scene.Options) -> Void
        ) throws -> (collector: JournalCollector, log: String) {
            var collector: JournalCollector?
            var log = ""
            var iteration = 0
            while iteration < times || iteration < Kills.maxKills && !log.contains(Kills.fromSnapshot) {
                let daemon = try scene.start(configure)
                if iteration == 0 || random.nextInt(4) > 0 {
                    try daemon.awaitReady()
                    if collector == nil { collector = try JournalCollector(scene) }
                }
                // This sleep picks the moment of the crash. It does not wait for anything.
                usleep(UInt32(random.nextInt(1_500)) * 1_000)
                // Each extra attempt runs longer, so that even a busy machine finishes a snapshot.
                if iteration >= times { usleep(UInt32(iteration - times + 1) * 500_000) }
                try daemon.kill9()
                log += daemon.log
                iteration += 1
            }
            return (try #require(collector), log)
        }

        @Test func killsUnderLoadChangeNothing() throws {
            var random = TestRandom("killsUnderLoadChangeNothing")
            let scene = try Scene("kills", partitions: 4)
            let generator = EventGenerator(seed: random.seed, customers: 3_000, step: 120_000)
            let load = LoadGenerator(
                generator, try scene.producer(), topics: scene.inputs, count: 150_000, perSecond: 2_500)
            let (collector, log) = try killRepeatedly(
                scene, times: TestForm.choose(short: 6, long: 20), &random
            ) { _ in }
            try load.stop()
            #expect(log.contains(Kills.fromSnapshot), "no recovery started from a snapshot")
            let last = try scene.start().awaitReady()
            try scene.awaitDrained(last)
            try last.stop()
            let audit = try Auditor(scene).run(collector)
            #expect(audit.causes[.deadline, default: 0] > 0)
            #expect(audit.counts.rejected > 0 && audit.counts.duplicates > 0 && audit.counts.skipped > 0)

            let reference = try Scene("calm", inputs: scene.inputs, partitions: 4, createsInputs: false)
            let uninterrupted = try reference.start().awaitReady()
            try reference.awaitDrained(uninterrupted)
            try uninterrupted.stop()
            let withKills = decisions(try scene.events()) { $0.replacingOccurrences(of: scene.name, with: "") }
            let withoutKills = decisions(try reference.events()) {
                $0.replacingOccurrences(of: reference.name, with: "")
            }
            #expect(!withKills.isEmpty)
            #expect(difference(withKills, withoutKills) == nil, "seed \(random.seed)")
        }

        /// Uses the wall clock, two inputs, and timers that fire constantly.
        @Test func killsWithTwoInputsAndWallClockPassTheAudit() throws {
            var random = TestRandom("killsWithTwoInputsAndWallClockPassTheAudit")
            let scene = try Scene(
                "wall", inputs: ["wall-\(random.seed).clicks", "wall-\(random.seed).sales"], partitions: 3,
                ladders: ["pulse"])
            let generator = EventGenerator(seed: random.seed, customers: 400, step: nil)
            let load = LoadGenerator(
                generator, try scene.producer(), topics: scene.inputs, count: 200_000, perSecond: 1_000)
            let configure: (inout Scene.Options) -> Void = {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.idleRules
            }
            let (collector, _) = try killRepeatedly(
                scene, times: TestForm.choose(short: 3, long: 8), &random, configure)
            try load.stop()
            let last = try scene.start(configure).awaitReady()
            try scene.awaitDrained(last)
            try last.stop()
            let audit = try Auditor(scene).run(collector)
            #expect(audit.causes[.deadline, default: 0] > 100, "seed \(random.seed)")
        }
    }

    /// A ladder and a warning that react to a few seconds of inactivity.
    static let idleRules = """
        ladders:
          - name: pulse
            rungs:
              - { name: warm, when: "idle < 1s" }
              - { name: cool, when: "idle < 3s" }
              - { name: cold }
        warnings:
          - { name: quiet, severity: low, when: "idle >= 2s", cooldown: 4s }
        """
}
