// Runs the scenarios in Tests/Receive, which send webhooks to the real `rfmd receive`.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct ReceiverProcessTests {
    private func run(_ scenario: String, in file: String = "service", python: String = "python3") throws {
        let script = Repository.root.appending(path: "Tests/Receive/\(file).py").path
        let run = try Command.run(
            "env", ["RFMD_BINARY=\(try Repository.binary())", python, "-B", script, "-k", "test_\(scenario)"])
        #expect(run.status == 0, "\(run.errorText)")
    }

    @Test func forgedAndOversizedWebhooksAreRefusedAndCounted() throws { try run("refusals") }
    @Test func slowClientsCannotHoldTheReceiversConnections() throws { try run("slow_clients") }
    @Test func noWebhookIsAcknowledgedUnlessKafkaHasIt() throws { try run("kafka_faults") }
    @Test func stoppingReceiverAnswersWaitingRequests() throws { try run("stop") }
    @Test func receiverReloadsAllOfItsRoutesOrNone() throws { try run("reload") }

    /// These scenarios need the libraries that `make packages-test` installs.
    private static let python = Repository.root.appending(path: ".build/receivers/bin/python").path

    @Test(arguments: ["libraries", "gzip", "public_key"])
    func trackersSendStraightToTheReceiver(scenario: String) throws {
        try run(scenario, in: "trackers", python: Self.python)
    }

    @Test(arguments: [
        "outage_and_kill", "order_among_topics", "topic_without_a_leader", "rejected_record", "full_spool",
        "foreign_folder",
    ])
    func theSpoolKeepsWebhooksUntilKafkaHasThem(scenario: String) throws {
        try run(scenario, in: "spool", python: Self.python)
    }
}
#endif
