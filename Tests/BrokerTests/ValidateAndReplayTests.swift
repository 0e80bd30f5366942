// Tests `rfmd validate --topic` and `rfmd replay --topic`, which preview how a live topic would be processed. Neither
// command changes anything in Kafka.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct ValidateAndReplay {
        private struct Shop: ProcessShop {
            let fixture: DaemonFixture
            let files: TemporaryFolder
            let yaml: String

            /// `inputs` takes the fixture's topic names and returns the YAML for the configuration's inputs.
            init(_ label: String, _ inputs: ([String]) -> String) throws {
                let name = "\(label)-\(UUID().uuidString.prefix(6).lowercased())"
                fixture = try DaemonFixture(label, inputs: ["\(name).orders", "\(name).clicks"], partitions: 3)
                files = try TemporaryFolder()
                let inputYAML = inputs(fixture.inputs)
                yaml = fixture.yaml { $0.inputYAML = inputYAML }
            }

            /// Lists the topics and consumer groups, which are the only things that a command could leave behind in
            /// Kafka. The broker expires groups from earlier tests, so only additions to the list matter.
            func topicsAndGroups() throws -> Set<String> {
                let server = ["--bootstrap-server", fixture.cluster.bootstrap, "--list"]
                let groups = try Kafka.tool("kafka-consumer-groups.sh", server).outputText.components(separatedBy: "\n")
                let admin = try KafkaAdmin(fixture.cluster.options)
                defer { admin.close() }
                // Kafka creates its offsets topic on first use, so that topic is ignored.
                return try Set(groups).union(admin.topics().keys).subtracting(["__consumer_offsets"])
            }
        }

        /// All inputs share one clock. A customer who clicked is not inactive, even though the clicks are in another
        /// topic.
        @Test func topicsAreReplayedInTheOrderOfTheirEvents() throws {
            let shop = try Shop("replayed") { $0.map { "  - topic: \($0)" }.joined(separator: "\n") }
            let producer = try shop.fixture.producer()
            let days = (1...28).map { "2025-02-\($0 < 10 ? "0" : "")\($0)T" }
            for (number, day) in days.enumerated() {
                for customer in (0..<12).map({ "c\($0)" }) {
                    try producer.send(
                        NewRecord(customer, click(customer, "k\(number)", "\(day)09:00:00Z")),
                        to: shop.fixture.inputs[1])
                    if number % 7 != 0 { continue }
                    try producer.send(
                        NewRecord(customer, purchase(customer, "\(customer)-\(number)", "10.00", "\(day)10:00:00Z")),
                        to: shop.fixture.inputs[0])
                }
            }
            try producer.send(
                [NewRecord("order-1", click("c1", "e", "2025-02-01T09:00:00Z"))], to: shop.fixture.inputs[1])
            let before = try shop.topicsAndGroups()
            let state = shop.files.url("state").path
            let fromTopics = try shop.command(
                "replay", "--topic", shop.fixture.inputs[0], "--topic", shop.fixture.inputs[1], "--state", state)
            #expect(fromTopics.status == 0, "\(fromTopics.errorText)")
            #expect(fromTopics.errorText.contains("{\"consumed\":385,\"accepted\":384,"), "\(fromTopics.errorText)")
            #expect(fromTopics.errorText.contains("\"reason\":\"key_mismatch\""))
            let customers = try String(contentsOfFile: state, encoding: .utf8).split(separator: "\n")
            #expect(customers.count == 12)
            #expect(
                customers.allSatisfy {
                    $0.contains("\"orders_total\":4,\"spend_total\":\"40.00\"")
                        && $0.contains("\"last_event\":\"2025-02-28T09:00:00.000Z\"")
                }, "\(customers)")
            // Files give the same result as topics. They are matched to inputs by name, in any argument order.
            var files: [String] = []
            for (number, topic) in shop.fixture.inputs.enumerated() {
                let lines = try shop.fixture.read(topic).filter { $0.key != Array("order-1".utf8) }.map(\.valueText)
                let sorted = lines.sorted { time($0) < time($1) }
                files.append(try shop.files.write(sorted.joined(separator: "\n"), to: "events-\(number)"))
            }
            let fromFiles = try shop.command(
                "replay", "--input", "\(shop.fixture.inputs[1])=\(files[1])", "--input",
                "\(shop.fixture.inputs[0])=\(files[0])")
            #expect(fromFiles.status == 0 && !fromFiles.outputText.isEmpty, "\(fromFiles.errorText)")
            #expect(changes(fromFiles) == changes(fromTopics))
            let after = try shop.topicsAndGroups()
            #expect(after.subtracting(before) == [])
        }

        private func time(_ line: String) -> Substring {
            line.range(of: "\"occurred_at\":\"").map { line[$0.upperBound...].prefix(20) } ?? ""
        }

        /// Returns the customer, time and new segment of each segment change.
        private func changes(_ command: Command) -> [String] {
            command.outputText.split(separator: "\n").compactMap { line in
                line.firstMatch(of: /"subject":"(\w+)","time":"([^"]*)".*"to":"(\w+)"/).map {
                    "\($0.1) \($0.2) \($0.3)"
                }
            }.sorted()
        }

        @Test func validateSamplesTheFirstRecordsOfATopic() throws {
            let shop = try Shop("validated") {
                "  - topic: \($0[0])\n  - topic: \($0[1])\n    intake: true"
            }
            let producer = try shop.fixture.producer()
            let order = purchase("c7", "e1", "10.00", "2025-02-01T10:00:00Z")
            for topic in shop.fixture.inputs {
                try producer.send([NewRecord("order-1", order)], to: topic, partition: 2)
            }
            let before = try shop.topicsAndGroups()
            let direct = try shop.command("validate", "--topic", shop.fixture.inputs[0])
            #expect(direct.status == 0 && direct.outputText.hasSuffix("\n    intake: true\n"), "\(direct.errorText)")
            #expect(direct.outputText.contains("\n\(shop.fixture.inputs[0])[2]@0\n"), "\(direct.outputText)")
            let mapped = try shop.command("validate", "--topic", shop.fixture.inputs[1])
            #expect(mapped.status == 0 && mapped.outputText.hasSuffix("\n1 record:\n     1  purchase\n"))
            let none = try shop.command("replay", "--topic", shop.fixture.inputs[0])
            #expect(none.status == 1)
            #expect(none.errorText.contains("no record could be used (1 rejected: key_mismatch)"))
            let other = try shop.command("validate", "--topic", "nowhere", "--input", shop.fixture.inputs[0])
            #expect(other.status == 1 && other.errorText.contains("there is no topic 'nowhere'"))
            let after = try shop.topicsAndGroups()
            #expect(after.subtracting(before) == [])
        }
    }
}
