// A chaos run with three brokers and two groups of two daemons under load. It injects faults for a while, lets the
// daemons recover, and then audits the output.
import Foundation
import Synchronization
import TestSupport
import Worker

/// A consumer group of two daemons that share a snapshot folder, together with its load and its journal collector.
private final class ChaosGroup {
    let scene: Scene
    let configure: (inout Scene.Options) -> Void
    let members: [ChaosMember]
    let load: LoadGenerator
    let collector: JournalCollector

    init(
        _ label: String, inputs: [String], ladders: [String], _ run: ChaosRun,
        _ generator: EventGenerator, perSecond: Int, _ configure: @escaping (inout Scene.Options) -> Void
    ) throws {
        let scene = try Scene(label, cluster: run.cluster, inputs: inputs, partitions: 4, ladders: ladders)
        let disk = SmallDisk(scene.folder.url)
        members = try (1...2).map { number in
            let name = "\(label)-\(number)"
            let yaml = scene.yaml {
                $0.instance = name
                // The journal is trimmed up to the oldest snapshot. Keep enough snapshots for the collector to read it
                // first, even over a bad network.
                $0.snapshotsKept = 10
                $0.snapshotEvery = "5s"
                configure(&$0)
            }
            return try ChaosMember(
                name, yaml, run.report, network: run.network, disk: number == 1 ? disk : nil, random: run.fork())
        }
        for member in members { try member.process.awaitReady(seconds: 180) }
        collector = try JournalCollector(scene)
        let (report, bootstrap) = (run.report, run.cluster.bootstrap)
        load = LoadGenerator(generator, try scene.producer(), topics: inputs, count: .max, perSecond: perSecond) {
            reason in
            // Replace the failed producer, as a shop would.
            report.note("\(label): replacing the load's producer: \(reason)")
            report.count("load producer replaced")
            return try TestProducer(bootstrap)
        }
        self.scene = scene
        self.configure = configure
    }

    var topics: [String] { scene.eventTopics + [scene.outputs.deadLetters] }
    var replicated: [(name: String, partitions: Int32)] {
        (scene.inputs + topics + [scene.outputs.journal]).map { ($0, scene.partitions) }
            + [(scene.outputs.versions, 1)]
    }
}

final class ChaosRun {
    let report: ChaosReport
    let cluster: TestCluster
    fileprivate let network: Network?
    private var random: RandomSource
    private var groups: [ChaosGroup] = []

    /// Sets up one cluster for both groups, so that they experience the same broker faults.
    init(seed: UInt64, minutes: Double) throws {
        report = try ChaosReport(seed: seed, minutes: minutes)
        random = RandomSource(seed: seed)
        let names = ["event-1", "event-2", "wall-1", "wall-2"]
        network = try Network.make((0..<3).map(TestCluster.host) + names)
        if network == nil { print("chaos: no root or no /dev/net/tun: skipping network faults") }
        cluster = try TestCluster(brokers: 3, network: network)
        try cluster.start()
    }

    fileprivate func fork() -> RandomSource { RandomSource(seed: random.next()) }

    /// Returns nil if the run passes. Otherwise returns the failures and the command that reproduces them.
    func run() throws -> String? {
        do {
            try startGroups()
            injectFaults()
            if !report.hasFailed { try recover() }
            if !report.hasFailed { try audit() }
        } catch { report.fail("\(error)") }
        for group in groups { for member in group.members where report.hasFailed { try member.saveLastLog() } }
        network?.close()
        print("chaos with seed \(report.seed): \(Int(report.seconds)) s; \(report.summary)")
        return try report.close(cluster)
    }

    private func startGroups() throws {
        let name = "chaos-\(report.seed)"
        // With the event clock and one input, an uninterrupted run must make the same decisions.
        let event = EventGenerator(seed: report.seed, customers: 3_000, step: 120_000)
        groups.append(
            try ChaosGroup("event", inputs: ["\(name).events"], ladders: [], self, event, perSecond: 600) { _ in })
        // With the wall clock, two inputs and frequent timers, only the journal records what the decisions were based
        // on.
        let wall = EventGenerator(seed: report.seed, customers: 400, step: nil)
        groups.append(
            try ChaosGroup(
                "wall", inputs: ["\(name).clicks", "\(name).sales"], ladders: ["pulse"], self, wall, perSecond: 200
            ) {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.idleRules
            })
    }

    // MARK: Faults

    private func injectFaults() {
        let report = self.report
        let end = Date().addingTimeInterval(report.minutes * 60)
        let isOver: @Sendable () -> Bool = { Date() > end || report.hasFailed }
        let all = DispatchGroup()
        func spawn(_ work: @escaping @Sendable () throws -> Void) {
            all.enter()
            Thread.detachNewThread {
                do { try work() } catch { report.fail("\(error)") }
                all.leave()
            }
        }
        let brokers = ChaosBrokers(
            cluster, network, report, topics: groups.flatMap(\.replicated), random: fork())
        spawn {
            try brokers.injectFaults(until: isOver)
            try brokers.heal()
        }
        for member in groups.flatMap(\.members) { spawn { try member.injectFaults(until: isOver) } }
        all.wait()
    }

    /// Checks liveness: after the faults end, the daemons must read and commit everything within a time limit.
    private func recover() throws {
        for group in groups { try group.load.stop() }
        let startedAt = Date()
        let members = groups.flatMap(\.members)
        for group in groups {
            try group.scene.awaitDrained(
                group.members[0].process, seconds: 240,
                onEachPoll: { for member in members { _ = try member.restartIfFenced() } })
        }
        for member in members { try member.awaitRunning() }
        print("chaos: caught up \(Int(Date().timeIntervalSince(startedAt))) s after the last fault")
        for member in members { try member.stop() }
    }

    // MARK: Audit

    private func audit() throws {
        // Each Java consumer is a process that costs as much as a daemon, so a short run starts only one per group.
        let isShort = report.minutes < 1
        var seen = try JavaReader.read(
            groups.flatMap { isShort ? Array($0.topics.prefix(1)) : $0.topics }, cluster.bootstrap)
        for group in groups {
            let scene = group.scene
            let audit = try Auditor(scene).run(group.collector)
            for topic in group.topics {
                let librdkafka = try scene.read(topic)
                if isShort && seen[topic] == nil {
                    seen[topic] = librdkafka
                } else {
                    compare(seen[topic] ?? [], librdkafka)
                }
            }
            let events = scene.eventTopics.reduce(0) { $0 + (seen[$1]?.count ?? 0) }
            print(
                "chaos, \(scene.name): \(audit.counts.consumed) records, \(audit.batches) batches, \(events) events, "
                    + "\(seen[scene.outputs.deadLetters]?.count ?? 0) dead letters")
            if events == 0 || audit.counts.consumed == 0 { report.fail("\(scene.name): nothing was read") }
            let read = try scene.inputs.flatMap { try scene.read($0) }.count
            if audit.counts.consumed != UInt64(read) {
                report.fail("\(scene.name): \(audit.counts.consumed) of \(read) records were consumed")
            }
        }
        try compareWithBaseline(groups[0], seen)
    }

    /// Checks that the Java consumer reads the same records as librdkafka. The auditor has already compared those with
    /// the journal.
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

    /// Checks that the decisions for each customer equal those of a daemon that ran without faults.
    private func compareWithBaseline(_ group: ChaosGroup, _ seen: [String: [StoredRecord]]) throws {
        let scene = group.scene
        let baseline = try Scene("calm", cluster: cluster, inputs: scene.inputs, partitions: 4, createsInputs: false)
        let uninterrupted = try baseline.start(group.configure).awaitReady()
        try baseline.awaitDrained(uninterrupted, seconds: 300)
        try uninterrupted.stop()
        let actual = scene.eventTopics.flatMap { seen[$0] ?? [] }
        let differences = ChaosComparison.differences(
            actual, of: scene.name, from: try baseline.events(), of: baseline.name)
        for difference in differences.prefix(20) { report.fail(difference) }
        if differences.count > 20 { report.fail("and \(differences.count - 20) more differences") }
        print("chaos: \(actual.count) decisions compared with an uninterrupted run")
    }
}
