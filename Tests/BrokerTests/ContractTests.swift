// Tests that the real ports satisfy the same contract as the simulated ones (Tests/PortContract).
import PortContract
import Testing

extension BrokerTests {
    @Suite struct Contract {
        @Test(arguments: sourceContract + readerContract + sinkContract)
        func broker(clause: Clause<any BrokerBench>) throws { try clause.run(KafkaBench(Kafka.shared.get())) }
    }
}
