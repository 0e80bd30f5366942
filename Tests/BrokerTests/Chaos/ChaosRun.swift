// A chaos run with three brokers and two consumer groups of two daemons each, all under load. It injects faults for a
// while, lets the daemons recover, and then audits the output.
//
// The auditor recomputes the output from the journal, the topic that describes each committed batch. A journal
// collector reads that topic during the run, before the daemons trim it.
import Foundation
import Synchronization
import TestSupport
import Worker

/// A consumer group of two daemons that share a snapshot folder, together with its load and its journal collector.
private final class ChaosGroup {
    let fixture: DaemonFixture
    let configure: (inout DaemonFixture.Options) -> Void
    let daemons: [ChaosDaemon]
    let load: LoadGenerator
    let collector: JournalCollector

    init(
        _ label: String, inputs: [String], ladders: [String], _ run: ChaosRun,
        _ generator: EventGenerator, perSecond: Int, _ configure: @escaping (inout DaemonFixture.Options) -> Void
    ) throws {
        let fixture = try DaemonFixture(label, cluster: run.cluster, inputs: inputs, partitions: 4, ladders: ladders)
        let disk = SmallDisk(fixture.folder.url)
        daemons = try (1...2).map { number in
            let name = "\(label)-\(number)"
            let yaml = fixture.yaml {
                $0.instance = name
                // The journal is trimmed up to the oldest snapshot. Keep enough snapshots for the collector to read the
                // journal before it is trimmed, even over a bad network.
                $0.snapshotsKept = 10
                $0.snapshotEvery = "5s"
                configure(&$0)
            }
            return try ChaosDaemon(
                name, yaml, run.report, network: run.network, disk: number == 1 ? disk : nil, random: run.forkRandom())
        }
        for daemon in daemons { try daemon.process.awaitReady(seconds: 180) }
        collector = try JournalCollector(fixture)
        let (report, bootstrap) = (run.report, run.cluster.bootstrap)
        load = LoadGenerator(generator, try fixture.producer(), topics: inputs, count: .max, perSecond: perSecond) {
            reason in
            // Replace the failed producer, as a shop would.
            report.note("\(label): replacing the load's producer: \(reason)")
            report.count("load producer replaced")
            return try TestProducer(bootstrap)
        }
        self.fixture = fixture
        self.configure = configure
    }

    var topics: [String] { fixture.eventTopics + [fixture.outputs.deadLetters] }
    var replicatedTopics: [(name: String, partitions: Int32)] {
        (fixture.inputs + topics + [fixture.outputs.journal]).map { ($0, fixture.partitions) }
            + [(fixture.outputs.versions, 1)]
    }
}

final class ChaosRun {
    let report: ChaosReport
    let cluster: TestCluster
    fileprivate let network: TestNetwork?
    private var random: RandomSource
    private var groups: [ChaosGroup] = []

    /// Sets up one cluster for both groups, so that they experience the same broker faults.
    init(seed: UInt64, minutes: Double) throws {
        report = try ChaosReport(seed: seed, minutes: minutes)
        random = RandomSource(seed: seed)
        let names = ["event-1", "event-2", "wall-1", "wall-2"]
        network = try TestNetwork.make((0..<3).map(TestCluster.host) + names)
        if network == nil { print("chaos: skipping network faults, which need root and /dev/net/tun") }
        cluster = try TestCluster(brokers: 3, network: network)
        try cluster.start()
    }

    fileprivate func forkRandom() -> RandomSource { RandomSource(seed: random.next()) }

    /// Returns nil if the run passes. Otherwise returns the failures and the command that reproduces them.
    func run() throws -> String? {
        do {
            try startGroups()
            injectFaults()
            if !report.hasFailed { try recover() }
            if !report.hasFailed { try audit() }
        } catch { report.fail("\(error)") }
        for group in groups { for daemon in group.daemons where report.hasFailed { try daemon.saveLastLog() } }
        network?.close()
        print("chaos with seed \(report.seed): \(Int(report.seconds)) s; \(report.summary)")
        return try report.close(cluster)
    }

    private func startGroups() throws {
        let name = "chaos-\(report.seed)"
        // With the event clock and one input, an uninterrupted run must emit the same events.
        let eventTimeGenerator = EventGenerator(seed: report.seed, customers: 3_000, meanInterval: 120_000)
        groups.append(
            try ChaosGroup("event", inputs: ["\(name).events"], ladders: [], self, eventTimeGenerator, perSecond: 600) {
                _ in
            })
        // With the wall clock, two inputs and frequent timers, the events depend on timing. They can be checked only
        // against the journal, not against a second run.
        let wallClockGenerator = EventGenerator(seed: report.seed, customers: 400, meanInterval: nil)
        groups.append(
            try ChaosGroup(
                "wall", inputs: ["\(name).clicks", "\(name).sales"], ladders: ["pulse"], self, wallClockGenerator,
                perSecond: 200
            ) {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.inactivityRules
            })
    }

    // MARK: Faults

    private func injectFaults() {
        let report = self.report
        let end = Date().addingTimeInterval(report.minutes * 60)
        let isOver: @Sendable () -> Bool = { Date() > end || report.hasFailed }
        let threads = DispatchGroup()
        func spawn(_ work: @escaping @Sendable () throws -> Void) {
            threads.enter()
            Thread.detachNewThread {
                do { try work() } catch { report.fail("\(error)") }
                threads.leave()
            }
        }
        let brokers = ChaosBrokers(
            cluster, network, report, topics: groups.flatMap(\.replicatedTopics), random: forkRandom())
        spawn {
            try brokers.injectFaults(until: isOver)
            try brokers.heal()
        }
        for daemon in groups.flatMap(\.daemons) { spawn { try daemon.injectFaults(until: isOver) } }
        threads.wait()
    }

    /// Checks liveness: after the faults end, the daemons must read and commit everything within a time limit.
    private func recover() throws {
        for group in groups { try group.load.stop() }
        let startedAt = Date()
        let daemons = groups.flatMap(\.daemons)
        for group in groups {
            try group.fixture.awaitDrained(
                group.daemons[0].process, seconds: 240,
                onEachPoll: { for daemon in daemons { _ = try daemon.restartIfFenced() } })
        }
        for daemon in daemons { try daemon.awaitRunning() }
        print("chaos: caught up \(Int(Date().timeIntervalSince(startedAt))) s after the last fault")
        for daemon in daemons { try daemon.stop() }
    }

    // MARK: Audit

    private func audit() throws {
        // Each Java consumer is a process that costs as much as a daemon, so a short run starts only one per group.
        let isShort = report.minutes < 1
        var recordsByTopic = try JavaConsoleConsumer.read(
            groups.flatMap { isShort ? Array($0.topics.prefix(1)) : $0.topics }, cluster.bootstrap)
        for group in groups {
            let fixture = group.fixture
            let audit = try Auditor(fixture).run(group.collector)
            for topic in group.topics {
                let librdkafka = try fixture.read(topic)
                if isShort && recordsByTopic[topic] == nil {
                    recordsByTopic[topic] = librdkafka
                } else {
                    compare(recordsByTopic[topic] ?? [], librdkafka)
                }
            }
            let events = fixture.eventTopics.reduce(0) { $0 + (recordsByTopic[$1]?.count ?? 0) }
            print(
                "chaos, \(fixture.name): \(audit.counts.consumed) records, \(audit.batches) batches, \(events) events, "
                    + "\(recordsByTopic[fixture.outputs.deadLetters]?.count ?? 0) dead letters")
            if events == 0 || audit.counts.consumed == 0 { report.fail("\(fixture.name): nothing was read") }
            let read = try fixture.inputs.flatMap { try fixture.read($0) }.count
            if audit.counts.consumed != UInt64(read) {
                report.fail("\(fixture.name): \(audit.counts.consumed) of \(read) records were consumed")
            }
        }
        try compareWithBaseline(groups[0], recordsByTopic)
    }

    /// Checks that the Java consumer reads the same records as librdkafka. The auditor has already compared
    /// librdkafka's records with the journal.
    private func compare(_ java: [StoredRecord], _ librdkafka: [StoredRecord]) {
        for (left, right) in zip(java, librdkafka)
        where left.partition != right.partition || left.offset != right.offset || left.key != right.key
            || left.value != right.value
        {
            report.fail(
                "Java reads \(left.partition) offset \(left.offset) where librdkafka reads "
                    + "\(right.partition) offset \(right.offset):\n  \(left.valueText)\n  \(right.valueText)")
            return
        }
        if java.count != librdkafka.count, let topic = (java.first ?? librdkafka.first)?.partition.topic {
            report.fail("\(topic): Java reads \(java.count) records, librdkafka \(librdkafka.count)")
        }
    }

    /// Checks that each customer's events match the events from a daemon that ran without faults.
    private func compareWithBaseline(_ group: ChaosGroup, _ recordsByTopic: [String: [StoredRecord]]) throws {
        let fixture = group.fixture
        let baseline = try DaemonFixture(
            "baseline", cluster: cluster, inputs: fixture.inputs, partitions: 4, createsInputs: false)
        let uninterrupted = try baseline.startDaemon(group.configure).awaitReady()
        try baseline.awaitDrained(uninterrupted, seconds: 300)
        try uninterrupted.stop()
        let actual = fixture.eventTopics.flatMap { recordsByTopic[$0] ?? [] }
        let differences = ChaosComparison.differences(
            actual, of: fixture.name, from: try baseline.events(), of: baseline.name)
        for difference in differences.prefix(20) { report.fail(difference) }
        if differences.count > 20 { report.fail("and \(differences.count - 20) more differences") }
        print("chaos: \(actual.count) events compared with an uninterrupted run")
    }
}
