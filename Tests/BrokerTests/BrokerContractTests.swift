// Tests the Kafka consumer, partition reader and transactional producer against a real broker. The checks are in
// Tests/PortContract, and the simulator's replacements for these clients must pass them too.
import PortContract
import Testing

extension BrokerTests {
    @Suite struct BrokerContract {
        @Test(arguments: sourceContract + readerContract + sinkContract)
        func broker(clause: Clause<any BrokerHarness>) throws { try clause.run(KafkaHarness(Kafka.shared.get())) }
    }
}
