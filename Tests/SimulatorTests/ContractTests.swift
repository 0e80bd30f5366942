// Tests that the simulated ports satisfy the same contract as the real ones, so that simulation results apply to the
// real daemon.
import PortContract
import Testing

@Suite struct ContractTests {
    @Test(arguments: sourceContract + readerContract + sinkContract)
    func brokers(clause: Clause<any BrokerBench>) throws { try SimulatedBench.run(clause) { $0 } }

    @Test(arguments: vaultContract)
    func disk(clause: Clause<any VaultBench>) throws { try SimulatedBench.run(clause) { $0 } }
}
