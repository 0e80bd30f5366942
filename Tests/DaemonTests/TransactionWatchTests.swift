// Tests the explanation of transactions that cannot begin, where the brokers' settings do not show the cause.
import Testing

@testable import Daemon

@Suite struct TransactionWatchTests {
    private let defaults = [
        "transaction.state.log.replication.factor": "3", "transaction.state.log.min.isr": "2",
        "offsets.topic.replication.factor": "3",
    ]

    @Test func onlyTheSettingsThatAreTooHighAreBlamed() {
        let two = TransactionWatch.cause(brokers: 2, defaults)
        #expect(two.contains("too few for transaction.state.log.replication.factor=3, offsets.topic"))
        #expect(!two.contains("min.isr"))
        let three = TransactionWatch.cause(brokers: 3, defaults)
        #expect(three.contains("has 3 brokers, which is enough") && !three.contains("too few"))
    }

    @Test func settingsThatCannotBeReadAreNamedWithoutValues() {
        let cause = TransactionWatch.cause(brokers: 1, [:])
        #expect(cause.contains("has 1 broker,") && defaults.keys.allSatisfy(cause.contains) && !cause.contains("="))
    }
}
