// Tests that the simulated ports satisfy the same contract as the real ones, so that simulation results apply to the
// real daemon. Ports are a worker's interfaces to Kafka and the disk.
import PortContract
import Testing

@Suite struct ContractTests {
    @Test(arguments: workerContract)
    func brokers(clause: Clause<any BrokerHarness>) throws { try SimulatedHarness.run(clause) { $0 } }

    @Test(arguments: storageContract)
    func disk(clause: Clause<any StorageHarness>) throws { try SimulatedHarness.run(clause) { $0 } }
}
