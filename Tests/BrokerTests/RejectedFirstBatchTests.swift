// Tests the case where a broker rejects a producer's first batch for a partition and stores the second. librdkafka then
// reports both batches as delivered.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct RejectedFirstBatch {
        /// Forces small batches, which is the only way to have several in flight for one partition.
        private let smallBatches = ("batch.num.messages", "1")

        private func firstBatchRejection(of topic: String) -> PlannedFault {
            PlannedFault(action: .rejectBatch, point: "batch to \(topic)", milliseconds: 500)
        }

        @Test(arguments: [false, true]) func noTransactionIsCommittedWithoutItsFirstBatch(inIntake: Bool) throws {
            let fixture = try DaemonFixture("first-batch", partitions: 1)
            let customers = (10..<30).map { "c\($0)" }
            try fixture.producer().send(
                customers.map { NewRecord($0, purchase($0, "e-\($0)", "10", "2025-01-01T00:00:00Z")) },
                to: fixture.inputs[0])
            let tiers = try #require(fixture.outputs.ladders["tier"])
            let daemon = try fixture.startDaemon(
                {
                    $0.properties.append(smallBatches)
                    $0.inputYAML = "  - { topic: \(fixture.inputs[0]), intake: true }"
                    $0.extraYAML = "partitions: 1"
                }, fault: firstBatchRejection(of: inIntake ? fixture.outputs.events : tiers)
            ).awaitReady()
            try fixture.awaitDrained(daemon, group: "\(fixture.group)-intake")
            try fixture.awaitDrained(daemon, inputs: [fixture.outputs.events])
            try daemon.stop()
            #expect(try fixture.read(tiers).map { String(decoding: $0.key ?? [], as: UTF8.self) } == customers)
            #expect(daemon.log.contains("no broker acknowledged it"))
        }

        @Test func importFailsIfItsFirstBatchIsLost() throws {
            let fixture = try DaemonFixture("first-orders", partitions: 1)
            let folder = try TemporaryFolder()
            let yaml = fixture.yaml {
                $0.properties.append(smallBatches)
                $0.extraYAML = "money: { currency: EUR }"
            }
            let orders = "order no,date,customer,total\n" + (1...20).map { "\($0),2025-03-14,\($0),30.00\n" }.joined()
            let command = [
                try Repository.binary(), "import", try folder.write(orders, to: "orders.csv"), "--zone", "UTC",
                "--send",
                "--config", try folder.write(yaml, to: "rfmd.yaml"),
            ]
            let fault = try firstBatchRejection(of: fixture.inputs[0]).environment.map { "\($0)=\($1)" }
            let first = try Command.run("env", fault + command)
            #expect(first.status == 1 && first.errorText.contains("Run the same command again"), "\(first.errorText)")
            #expect(try Command.run("env", command).status == 0)
            #expect(try Set(fixture.read(fixture.inputs[0]).map(\.key)).count == 20)
        }
    }
}
