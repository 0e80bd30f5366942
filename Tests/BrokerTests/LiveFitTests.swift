// Tests that `rfmd fit` computes the same fit (churn model and statistics) whether it queries the cockpit (rfmd's web
// dashboard and query API) or loads the state itself.
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    @Suite struct LiveFit {
        @Test func theCockpitAndTheCommandAgree() throws {
            let shop = try ShopWithCockpit("live-fit")
            try shop.simulate(days: 65, customers: 120)
            let daemon = try shop.startDaemon().awaitReady()
            try shop.fixture.awaitDrained(daemon)
            let arguments = ["fit", "--output", "-", "--config", try shop.writeConfiguration()]
            let alone = try Command.run(try Repository.binary(), arguments)
            #expect(alone.errorText.contains("no cockpit is running"), "\(alone.errorText)")
            #expect(alone.outputText.contains("customers: 120\n") && alone.outputText.contains("\nmodel:\n"))

            let cockpit = try shop.startCockpit()
            try shop.awaitExpectedState(cockpit)
            let served = try Command.run(try Repository.binary(), arguments)
            #expect(!served.errorText.contains("no cockpit is running"), "\(served.errorText)")
            #expect(served.outputText == alone.outputText, "\(served.errorText)")
        }
    }
}
