// Tests that the embedded log satisfies the same contract as Kafka and the simulator (Tests/PortContract).
import PortContract
import Testing

@Suite struct LogContractTests {
    #if SLOW_TESTS
    @Test(arguments: workerContract.filter { $0.needs == nil })
    func worker(clause: Clause<any BrokerHarness>) throws { try clause.run(LogHarness()) }

    @Test(arguments: clusterContract)
    func cluster(clause: Clause<any ClusterHarness>) throws { try clause.run(LogHarness()) }
    #endif

    /// A transaction is in memory until its commit, and only one daemon runs on a folder.
    @Test func theLogSkipsOnlyWhatCannotHappenToIt() {
        let skipped = Dictionary(grouping: workerContract, by: \.needs).mapValues { $0.map(\.guarantee) }
        #expect(
            skipped.filter { $0.key != nil } == [
                .openTransactions: [
                    "a partition is reported as open while it has an open transaction",
                    "an open transaction holds back the end offset, but not the high watermark",
                    "a reader waits for open transactions below its end offset",
                ],
                .severalMembers: [
                    "members share the partitions, and each is notified of revocations",
                    "an instance is fenced when another one replaces it",
                    "offsets from an earlier generation are rejected, which fails their transaction",
                ],
            ])
    }
}
