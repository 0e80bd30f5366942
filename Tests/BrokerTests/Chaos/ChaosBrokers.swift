// Injects faults into the brokers of a chaos run, one at a time. The next fault waits until all replicas are in sync
// again.
import Foundation
import TestSupport

enum BrokerFault: String, CaseIterable {
    case kill = "broker killed (-9)"
    case restart = "broker restarted"
    case freeze = "broker frozen"
    case leaderChange = "leaders and coordinators moved"
    case disconnect = "broker disconnected"
    case slowNetwork = "broker's network slow and lossy"
}

final class ChaosBrokers: @unchecked Sendable {
    private let cluster: TestCluster
    private let network: TestNetwork?
    private let report: ChaosReport
    private let topics: [(name: String, partitions: Int32)]
    private var random: RandomSource

    init(
        _ cluster: TestCluster, _ network: TestNetwork?, _ report: ChaosReport,
        topics: [(name: String, partitions: Int32)], random: RandomSource
    ) {
        (self.cluster, self.network, self.report, self.topics, self.random) = (cluster, network, report, topics, random)
    }

    func injectFaults(until isOver: () -> Bool) throws {
        while !isOver() {
            pause(Double(random.int(500...4_000)) / 1_000, isOver)
            if isOver() { return }
            try inject(random.pick(BrokerFault.allCases), random.int(0...(cluster.count - 1)), isOver)
            try cluster.awaitInSync(seconds: 240)
        }
    }

    private func inject(_ fault: BrokerFault, _ broker: Int, _ isOver: () -> Bool) throws {
        if network == nil, fault == .disconnect || fault == .slowNetwork { return }
        report.note("\(fault.rawValue) (\(broker + 1))")
        report.count(fault.rawValue)
        switch fault {
        case .kill, .restart:
            try cluster.stop(broker, with: fault == .kill ? SIGKILL : SIGTERM)
            pause(Double(random.int(0...6)), isOver)
            try cluster.start()
        case .freeze:
            // The broker's controller session expires after 9 s, so it is sometimes declared dead.
            cluster.signal(broker, SIGSTOP)
            pause(Double(random.int(1...14)), isOver)
            cluster.signal(broker, SIGCONT)
        case .leaderChange: try moveLeaders()
        case .disconnect:
            network?.set(TestCluster.host(broker), TestNetwork.LinkConditions(isDisconnected: true))
            pause(Double(random.int(1...14)), isOver)
            network?.set(TestCluster.host(broker), TestNetwork.LinkConditions())
        case .slowNetwork:
            let conditions = TestNetwork.LinkConditions(
                delayMilliseconds: Int64(random.int(5...150)), lossPercent: UInt64(random.int(0...8)))
            network?.set(TestCluster.host(broker), conditions)
            pause(Double(random.int(3...10)), isOver)
            network?.set(TestCluster.host(broker), TestNetwork.LinkConditions())
        }
    }

    /// Shuffles the replicas of every partition, including the coordinators' partitions, and then elects the preferred
    /// leaders.
    private func moveLeaders() throws {
        let internalTopics: [(name: String, partitions: Int32)] = [
            ("__consumer_offsets", 4), ("__transaction_state", 4),
        ]
        var lines: [String] = []
        for topic in topics + internalTopics {
            for partition in 0..<topic.partitions {
                let replicas = (1...cluster.count).shuffled(using: &random)
                lines.append(
                    "{\"topic\":\"\(topic.name)\",\"partition\":\(partition),\"replicas\":\(replicas.description)}")
            }
        }
        let folder = try TemporaryFolder()
        let file = try folder.write(
            "{\"version\":1,\"partitions\":[\(lines.joined(separator: ","))]}", to: "replicas.json")
        let moved = try tool(
            "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
            ["--execute", "--reassignment-json-file", file])
        let elected = try tool(
            "org.apache.kafka.tools.LeaderElectionCommand",
            ["--election-type", "preferred", "--all-topic-partitions"])
        // Either request may be refused while a broker is slow. In that case no leader moves this time.
        if moved.status != 0 || elected.status != 0 {
            report.count("leader moves refused")
            report.note("refused: \((moved.outputText + moved.errorText + elected.errorText).prefix(600))")
        }
    }

    private func tool(_ name: String, _ arguments: [String]) throws -> Command {
        try Kafka.tool("kafka-run-class.sh", [name, "--bootstrap-server", cluster.bootstrap] + arguments)
    }

    private func pause(_ seconds: Double, _ isOver: () -> Bool) {
        let end = Date().addingTimeInterval(seconds)
        while Date() < end, !isOver() { usleep(20_000) }
    }

    /// Undoes the effects of any interrupted fault.
    func heal() throws {
        for broker in 0..<cluster.count {
            network?.set(TestCluster.host(broker), TestNetwork.LinkConditions())
            cluster.signal(broker, SIGCONT)
        }
        try cluster.start()
        try cluster.awaitInSync(seconds: 240)
    }
}
