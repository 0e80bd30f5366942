// Tests the Kafka clients against a real broker. The checks are in Tests/PortContract, and the embedded log and the
// simulator must pass them too.
import PortContract
import Testing

extension BrokerTests {
    @Suite struct BrokerContract {
        @Test(arguments: workerContract)
        func broker(clause: Clause<any BrokerHarness>) throws { try clause.run(KafkaHarness(Kafka.shared.get())) }

        @Test(arguments: clusterContract)
        func cluster(clause: Clause<any ClusterHarness>) throws { try clause.run(KafkaHarness(Kafka.shared.get())) }
    }
}
