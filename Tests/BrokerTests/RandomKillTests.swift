// Kills the daemon with SIGKILL at random times, and checks that consumers see the same output as in an uninterrupted
// run.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite struct RandomKills {
        private static let snapshotRecoveryLog = "from=\"snapshot of batch"
        private static let maxKills = 40

        /// Starts and kills a daemon `times` times under load. A kill can come before the daemon is ready, just after,
        /// or while it is processing. On a slow machine, the kills continue until at least one recovery has started
        /// from a snapshot.
        private func killRepeatedly(
            _ fixture: DaemonFixture, times: Int, _ random: inout TestRandom,
            _ configure: (inout DaemonFixture.Options) -> Void
        ) throws -> (collector: JournalCollector, log: String) {
            var collector: JournalCollector?
            var log = ""
            var iteration = 0
            while iteration < times
                || iteration < RandomKills.maxKills && !log.contains(RandomKills.snapshotRecoveryLog)
            {
                let daemon = try fixture.startDaemon(configure)
                if iteration == 0 || random.nextInt(4) > 0 {
                    try daemon.awaitReady()
                    if collector == nil { collector = try JournalCollector(fixture) }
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

        @Test(arguments: Transport.available)
        func killsUnderLoadChangeNothing(on transport: Transport) throws {
            var random = TestRandom("killsUnderLoadChangeNothing")
            let fixture = try DaemonFixture("kills", on: transport, partitions: 4)
            // The quick form has a tenth of the records, over the same span of event time.
            let scale = TestMode.isQuick ? 1 : 10
            let generator = EventGenerator(
                seed: random.seed, customers: 300 * scale, meanInterval: Int64(1_200_000 / scale))
            // The backlog spans 41 days, and the preset's timers begin to fire after 30.
            let load = LoadGenerator(
                generator, try fixture.producer(), topics: fixture.inputs, count: 18_000 * scale,
                perSecond: 250 * scale, backlog: 3_000 * scale)
            let (collector, log) = try killRepeatedly(
                fixture, times: TestMode.choose(quick: 4, short: 6, long: 20), &random
            ) { _ in }
            try load.stop()
            #expect(log.contains(RandomKills.snapshotRecoveryLog), "expected at least one recovery from a snapshot")
            let last = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(last)
            try last.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.causes[.deadline, default: 0] > 0)
            #expect(audit.counts.rejected > 0 && audit.counts.duplicates > 0 && audit.counts.skipped > 0)

            let baseline = try fixture.baseline()
            let uninterrupted = try baseline.startDaemon().awaitReady()
            try baseline.awaitDrained(uninterrupted)
            try uninterrupted.stop()
            let withKills = eventsByCustomer(try fixture.events()) {
                $0.replacingOccurrences(of: fixture.name, with: "")
            }
            let withoutKills = eventsByCustomer(try baseline.events()) {
                $0.replacingOccurrences(of: baseline.name, with: "")
            }
            #expect(!withKills.isEmpty)
            #expect(firstDifference(withKills, withoutKills) == nil, "seed \(random.seed)")
        }

        /// Uses the wall clock, two inputs, and timers that fire constantly.
        @Test(arguments: Transport.available)
        func killsWithTwoInputsAndWallClockPassTheAudit(on transport: Transport) throws {
            var random = TestRandom("killsWithTwoInputsAndWallClockPassTheAudit")
            let fixture = try DaemonFixture(
                "wall", on: transport, inputs: ["wall-\(random.seed).clicks", "wall-\(random.seed).sales"],
                partitions: 3,
                ladders: ["pulse"])
            let generator = EventGenerator(seed: random.seed, customers: 400, meanInterval: nil)
            let load = LoadGenerator(
                generator, try fixture.producer(), topics: fixture.inputs, count: 200_000, perSecond: 1_000)
            let configure: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.inactivityRules
            }
            let (collector, _) = try killRepeatedly(
                fixture, times: TestMode.choose(short: 3, long: 8), &random, configure)
            try load.stop()
            let last = try fixture.startDaemon(configure).awaitReady()
            try fixture.awaitDrained(last)
            try last.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.causes[.deadline, default: 0] > 100, "seed \(random.seed)")
        }
    }
}

extension BrokerTests {
    /// A segmentation and a warning that react to a few seconds of inactivity.
    static let inactivityRules = """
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
