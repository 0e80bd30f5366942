// Runs the scenarios of Tests/Receive/service.py, which send webhooks to the real `rfmd receive`.
import Foundation
import TestSupport
import Testing

@Suite struct ReceiverProcessTests {
    private func run(_ scenario: String) throws {
        let script = Repository.root.appending(path: "Tests/Receive/service.py").path
        let run = try Command.run(
            "env", ["RFMD_BINARY=\(try Repository.binary())", "python3", script, "Receiver.test_\(scenario)"])
        #expect(run.status == 0, "\(run.errorText)")
    }

    @Test func forgedAndOversizedWebhooksAreRefusedAndCounted() throws { try run("refusals") }
    @Test func slowClientsCannotHoldTheReceiversConnections() throws { try run("slow_clients") }
    @Test func noWebhookIsAcknowledgedUnlessKafkaHasIt() throws { try run("kafka_faults") }
    @Test func stoppingReceiverAnswersWaitingRequests() throws { try run("stop") }
    @Test func receiverReloadsAllOfItsRoutesOrNone() throws { try run("reload") }
}
