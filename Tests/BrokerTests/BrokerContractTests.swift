// Tests that the real ports satisfy the same contract as the simulated ones (Tests/PortContract).
import PortContract
import Testing

extension BrokerTests {
    @Suite struct BrokerContract {
        @Test(arguments: sourceContract + readerContract + sinkContract)
        func broker(clause: Clause<any BrokerHarness>) throws { try clause.run(KafkaHarness(Kafka.shared.get())) }
    }
}
