// Kills daemons on three brokers, which always return with an empty folder. Their state survives only in Kafka, and an
// erasure must reach it there.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct EmptyDiskKills {
        /// Returns the file of `rfmd init`. The oracle's rules and the test's names and ports replace its sections of
        /// the same name, except for `snapshots`, which only gets a shorter interval.
        private func initialConfiguration(_ fixture: DaemonFixture, _ settings: [String]) throws -> String {
            let path = fixture.folder.url("init.yaml").path
            let arguments = ["init", path, "--brokers", fixture.cluster.bootstrap, "--topic", fixture.inputs[0]]
            let run = try Command.run(try Repository.binary(), arguments)
            try #require(run.status == 0, "\(run.errorText)")
            let own = fixture.yaml {
                $0.instance = "INSTANCE"
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: true }"
                $0.extraYAML = (settings + ["partitions: 2", #"http: { listen: "127.0.0.1:0" }"#]).joined(
                    separator: "\n")
            }.replacing(/(?m)^snapshots:.*\n/, with: "")
            var written = try String(contentsOfFile: path, encoding: .utf8)
            for match in own.matches(of: /(?m)^(\w+):/) {
                written.replace(try Regex("(?m)^\(match.1):.*\\n(?:  .*\\n)*"), with: "")
            }
            return own
                + written.replacing(/(?m)^(snapshots:\n(?:  .*\n)*?)  folder: .*\n/) {
                    "\($0.1)  folder: FOLDER\n  every: 1s\n"
                }
        }

        @Test func daemonsThatReturnWithEmptyFoldersLoseNothingAndForgetTheErased() throws {
            var random = TestRandom("daemonsThatReturnWithEmptyFolders")
            let cluster = try TestCluster(brokers: 3, settings: TestCluster.fastCleanup)
            try cluster.start()
            let fixture = try DaemonFixture("empty-disks", cluster: cluster, ladders: ["reach"])
            (fixture.hasIdentity, fixture.hasErasure, fixture.hasCopies) = (true, true, true)
            let oracle = try OracleMerges(seed: random.seed, hasVisitors: true)
            var template = try initialConfiguration(fixture, oracle.settings)
            var folders = try [TemporaryFolder(), TemporaryFolder()]
            func yaml(_ index: Int) -> String {
                template.replacing("INSTANCE", with: "d\(index)").replacing("FOLDER", with: folders[index].url.path)
            }
            func start(_ index: Int) throws -> DaemonProcess {
                folders[index] = try TemporaryFolder()
                return try DaemonProcess(yaml(index)).awaitReady()
            }
            var daemons = [try start(0)]
            let (collector, producer) = (try JournalCollector(fixture), try fixture.producer())
            daemons.append(try start(1))
            var logs = ""
            func killOne() throws {
                let victim = random.nextInt(2)
                try daemons[victim].kill9()
                logs += daemons[victim].log
                daemons[victim] = try start(victim)
            }

            let perRound = oracle.records.count / TestMode.choose(short: 8, long: 24) + 1
            for first in stride(from: 0, to: oracle.records.count, by: perRound) {
                try producer.send(Array(oracle.records[first...].prefix(perRound)), to: fixture.inputs[0], partition: 0)
                // This sleep picks the moment of the crash. It does not wait for anything.
                usleep(UInt32(random.nextInt(3_000)) * 1_000)
                try killOne()
            }
            try fixture.awaitSettled(daemons[0])
            for daemon in daemons { try daemon.stop() }
            try oracle.check(fixture, collector)
            #expect(logs.contains("copy of batch"), "\(logs)")
            try collector.stop()

            // The events that were just checked would have expired under so short a limit.
            template.replace(/(?m)^erasure: .*$/, with: "erasure: { within: 1m }")
            let refused = try DaemonProcess(yaml(0))
            #expect(try refused.waitForExit() != 0)
            let commands = try #require(refused.log.firstMatch(of: /kafka-configs\.sh [^'"\n]*\d/)?.0, "\(refused.log)")
            let altered = try Command.run("sh", ["-c", "PATH=\(Kafka.home ?? "")/bin:$PATH; \(commands)"])
            try #require(altered.status == 0, "\(altered.errorText)")
            daemons = try [start(0), start(1)]
            let marker = "forget-me-7f3a9c51"
            var report = ""
            func verify() throws -> Int32 {
                let segments = (0..<cluster.count).flatMap { ["--log-dir", cluster.dataFolder($0)] }
                let file = try fixture.folder.write(yaml(0), to: "verify.yaml")
                let run = try Command.run(
                    try Repository.binary(), ["erase", "--verify", marker, "-c", file] + segments)
                report = run.outputText + run.errorText
                return run.status
            }
            let order = NewRecord(marker, purchase(marker, "last", "9.00", Date().ISO8601Format()))
            try producer.send([order], to: fixture.inputs[0], partition: 0)
            try wait(for: "the marker in the topic of copies, and in its segments", context: report) {
                try verify() == 1 && report.contains(try Regex("cop.* \(fixture.outputs.snapshots)\\n"))
                    && report.contains("/\(fixture.outputs.snapshots)-")
            }
            let erasure = NewRecord(marker, #"{"type":"erase","customer_id":"\#(marker)"}"#)
            try producer.send([erasure], to: fixture.inputs[0], partition: 0)
            try killOne()
            // The erasure is due in one minute, and a search may need 30 s more.
            try wait(for: "the marker to be gone", seconds: 60 + 30, context: report) { try verify() == 0 }
            for daemon in daemons { try daemon.stop() }
        }
    }
}
