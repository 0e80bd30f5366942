// Tests `rfmd init`, which writes a configuration to suit the records in a topic. The configuration may enable the
// intake, the stage that maps and repartitions records.
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    @Suite struct Init {
        private func run(_ fixture: DaemonFixture, _ topic: String, _ options: String...) throws -> (Command, String) {
            let path = fixture.folder.url("\(UUID().uuidString.prefix(6)).yaml").path
            let arguments = ["init", path, "--brokers", fixture.cluster.bootstrap, "--topic", topic] + options
            return (try Command.run(try Repository.binary(), arguments), path)
        }

        private func text(_ path: String) throws -> String { try String(contentsOfFile: path, encoding: .utf8) }

        @Test func theLatestRecordsDecideTheSettings() throws {
            let fixture = try DaemonFixture("init", partitions: 3)
            let producer = try fixture.producer()
            for number in 0..<3_000 {
                let currency = ",\"currency\":\"\(number < 1_800 ? "EUR" : "GBP")\""
                let event = purchase("c1", "e\(number)", "9.00", "2025-01-01T00:00:00Z", extraFields: currency)
                try producer.send(NewRecord("e\(number)", event), to: fixture.inputs[0], partition: Int32(number % 3))
            }
            try producer.flush()
            let (result, path) = try run(fixture, fixture.inputs[0])
            try #require(result.status == 0, "\(result.errorText)")
            #expect(result.outputText.contains("999"), "\(result.outputText)")
            let text = try text(path)
            #expect(text.contains("\n    format: native\n    intake: true\n") && text.contains("currency: \"GBP\""))
            #expect(!text.contains("EUR"))
        }

        /// The second topic has the same keys as the first, or keys that are not its customers.
        @Test(arguments: [("c1", "no", false), ("c1", "", true), ("other", "no", true)])
        func severalTopicsAreReadDirectlyOnlyOnRequest(key: String, answer: String, hasErasure: Bool) throws {
            let names = ["orders", "clicks"].map { "\($0)-\(UUID().uuidString.prefix(6))" }
            let fixture = try DaemonFixture("init-several", inputs: names)
            for (topic, key) in zip(names, ["c1", key]) {
                let record = NewRecord(key, purchase("c1", topic, "9.00", "2025-01-01T00:00:00Z"))
                try fixture.producer().send([record], to: topic)
            }
            let path = fixture.folder.url("asked.yaml").path
            let command =
                "'\(try Repository.binary())' init '\(path)' --brokers \(fixture.cluster.bootstrap) --name \(fixture.name)"
                + names.map { " --topic \($0)" }.joined()
            let asked = try Command.run("script", ["-qec", command, "/dev/null"], input: Data("\(answer)\n".utf8))
            try #require(asked.status == 0, "\(asked.outputText)")
            #expect(asked.outputText.contains(/a\s+third\s+of/) == (key == "c1"), "\(asked.outputText)")
            #expect(try text(path).matches(of: /- topic: "(.*)"/).map { String($0.1) } == names)
            for key in ["identity", "erasure"] { #expect(try text(path).contains("\n\(key):") == hasErasure) }
            #expect(
                try text(run(fixture, names[0], "--topic", names[1]).1).contains("\nerasure:"), "a script is not asked")
        }

        /// The statuses are numbers, so only the user can say what they mean.
        @Test func ownRecordsNeedAnswersBeforeTheDaemonStarts() throws {
            let fixture = try DaemonFixture("init-own")
            let (topic, binary) = (fixture.inputs[0], try Repository.binary())
            let rows = [(1, 2, 4_890), (2, 2, 12_000), (2, 9, 12_000), (3, 2, 7_550)].map { order, status, cents in
                let row =
                    #"{"id":\#(order),"user_id":7,"status":\#(status),"total":\#(cents),"created_at":"2025-04-01T10:00:00Z"}"#
                return NewRecord("7", row)
            }
            try fixture.producer().send(rows, to: topic)
            let (unasked, unfinished) = try run(fixture, topic, "--name", fixture.name, "--currency", "EUR")
            #expect(unasked.status == 0 && unasked.errorText.contains("unit: minor"), "\(unasked.errorText)")
            let refused = try Command.run(binary, ["run", "--config", unfinished])
            #expect(refused.status == 78 && refused.errorText.contains("unfinished"), "\(refused.errorText)")

            let path = fixture.folder.url("asked.yaml").path
            let command =
                "'\(binary)' init '\(path)' --brokers \(fixture.cluster.bootstrap) --name \(fixture.name) --currency EUR --topic \(topic)"
            let asked = try Command.run(
                "script", ["-qec", command, "/dev/null"], input: Data("2=order 9=cancelled\nyes\nyes\n".utf8))
            try #require(asked.status == 0, "\(asked.outputText)")
            let validated = try Command.run(binary, ["validate", "--config", path, "--topic", topic])
            for output in [asked.outputText, validated.outputText] {
                #expect(output.contains("2 orders and 0 clicks of 1 customer, for 124.40 EUR"), "\(output)")
            }
        }

        /// `ssh -t` and `docker run -t` give a script a terminal at which nobody types. 0.7.0 read both records rightly.
        @Test(arguments: [
            (purchase("c1", "e1", "9.00", "2025-01-01T00:00:00Z"), false),
            (#"{"order_id":1,"customer_id":7,"amount":"9.00","created_at":"2025-04-01T10:00:00Z"}"#, true),
        ])
        func aScriptWithATerminalGetsItsFile(record: String, isAsked: Bool) throws {
            let fixture = try DaemonFixture("init-unattended")
            try fixture.producer().send([NewRecord("other", record)], to: fixture.inputs[0])
            let unattended = """
                import os, subprocess, sys
                master, terminal = os.openpty()
                status = subprocess.run(sys.argv[1:], stdin=terminal, stderr=terminal, timeout=150).returncode
                sys.stderr.buffer.write(os.read(master, 65536))
                sys.exit(status)
                """
            let path = fixture.folder.url("unattended.yaml").path
            let options = [
                "--brokers", fixture.cluster.bootstrap, "--name", fixture.name, "--topic", fixture.inputs[0],
            ]
            let result = try Command.run(
                "python3", ["-c", unattended, try Repository.binary(), "init", path, "--currency", "EUR"] + options)
            try #require(result.status == 0, "\(result.errorText)")
            #expect(result.errorText.contains("Nobody has answered") == isAsked, "\(result.errorText)")
            #expect(result.outputText.contains("1 order and 0 clicks of 1 customer"), "\(result.outputText)")
            #expect(try text(path).contains(fixture.inputs[0]) && !text(path).contains("unfinished"))
        }

        @Test func addCreatesTheTopicOfASecondSourceAndNamesTheNextSteps() throws {
            let fixture = try DaemonFixture("init-add")
            let (topic, path) = ("\(fixture.inputs[0])-hooks", try run(fixture, fixture.inputs[0]).1)
            let added = try Command.run(
                try Repository.binary(), ["add", "source", "woocommerce", "--topic", topic, "-c", path])
            #expect(added.status == 0 && added.errorText.contains(" receive --config \(path)"), "\(added.errorText)")
            #expect(try run(fixture, topic).0.status == 0)
        }

        @Test func aMissingTopicIsCreatedOnlyOnRequest() throws {
            let fixture = try DaemonFixture("init-missing")
            let topic = String(fixture.inputs[0].dropLast())
            let (refused, absent) = try run(fixture, topic)
            #expect(refused.status == 1 && refused.errorText.contains("did you mean '\(fixture.inputs[0])'?"))
            #expect(!FileManager.default.fileExists(atPath: absent))
            let (created, path) = try run(fixture, topic, "--create-topic")
            #expect(created.status == 0 && created.outputText.contains("Created the topic"), "\(created.errorText)")
            #expect(try !text(path).contains("\n    intake: true"))
            let again = try run(fixture, topic).0
            #expect(again.outputText.contains("has no records yet"), "\(again.outputText)\(again.errorText)")
            #expect(created.errorText.contains("the format is only a guess"))
            let (chosen, file) = try run(fixture, topic, "--format", "shopify")
            #expect(try text(file).contains("format: shopify\n") && !chosen.errorText.contains("guess"))
        }

        @Test func anInstallationOnTheClusterIsNoticedAndAScriptGoesOn() throws {
            let fixture = try DaemonFixture("init-second")
            let (topic, name) = (fixture.inputs[0], "shop-\(UUID().uuidString.prefix(6))")
            let first = try run(fixture, topic, "--name", name).0
            #expect(first.status == 0 && !first.errorText.contains("already has"), "\(first.errorText)")
            try fixture.cluster.create(["\(name).rfm.journal"], partitions: 1, configuration: [])
            let (second, path) = try run(fixture, topic, "--name", name)
            #expect(second.status == 0 && second.errorText.contains(/already\shas\san/), "\(second.errorText)")
            #expect(try text(path).contains("group: \"\(name).rfmd\""))
        }

        @Test func aCompactedTopicGoesThroughTheIntake() throws {
            let fixture = try DaemonFixture("init-compacted", createsInputs: false)
            try fixture.cluster.create(fixture.inputs, partitions: 1, configuration: [("cleanup.policy", "compact")])
            #expect(try text(run(fixture, fixture.inputs[0]).1).contains("\n    intake: true\n"))
        }
    }
}
