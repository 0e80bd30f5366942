// Tests that `rfmd fit` computes the same churn model and statistics whether it loads the state itself or queries the
// cockpit, rfmd's web dashboard and query API.
import Foundation
import TestSupport
import Testing

extension TransportTests {
    @Suite(.prefersLog) struct LiveFit {
        @Test func theCockpitAndTheCommandAgree() throws {
            let shop = try ShopWithCockpit("live-fit")
            try shop.simulate(days: 65, customers: 120)
            let daemon = try shop.startDaemon().awaitReady()
            try shop.fixture.awaitDrained(daemon)
            let arguments = ["fit", "--output", "-", "--config", try shop.writeConfiguration()]
            let standalone = try Command.run(try Repository.binary(), arguments)
            #expect(standalone.errorText.contains("no cockpit is running"), "\(standalone.errorText)")
            #expect(standalone.outputText.contains("customers: 120\n") && standalone.outputText.contains("\nmodel:\n"))

            let cockpit = try shop.startCockpit()
            try shop.awaitExpectedState(cockpit)
            let served = try Command.run(try Repository.binary(), arguments)
            #expect(!served.errorText.contains("no cockpit is running"), "\(served.errorText)")
            #expect(served.outputText == standalone.outputText, "\(served.errorText)")
        }
    }
}
