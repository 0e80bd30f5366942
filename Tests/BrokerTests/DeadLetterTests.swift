// Tests `rfmd dlq`, which lists and shows dead letters and sends each one back to its input exactly once.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct DeadLetters {
        private static let noon = 1_735_732_800_000 as Int64
        private static let noonText = "2025-01-01T12:00:00Z"

        /// A shop that sends purchases in a currency whose exchange rate is not configured yet, plus one record that no
        /// configuration can fix.
        private struct Shop {
            let fixture: DaemonFixture
            let folder: TemporaryFolder
            let configWithoutRate: String
            let configWithRate: String

            init(_ label: String) throws {
                fixture = try DaemonFixture(label, partitions: 2)
                folder = try TemporaryFolder()
                configWithoutRate = try folder.write(
                    fixture.yaml { $0.extraYAML = "money: { currency: CNY }" }, to: "no-rate.yaml")
                configWithRate = try folder.write(
                    fixture.yaml { $0.extraYAML = "money: { currency: CNY, rates: { SEK: \"0.7\" } }" },
                    to: "with-rate.yaml")
            }

            func dlq(_ arguments: [String], config: String? = nil) throws -> Command {
                try Command.run(
                    try Repository.binary(), ["dlq"] + arguments + ["--config", config ?? configWithRate])
            }

            /// Runs the daemon until it has committed `records` records and has no lag.
            func drain(_ records: Int, withRate: Bool) throws {
                let daemon = try fixture.startDaemon {
                    $0.extraYAML =
                        withRate ? "money: { currency: CNY, rates: { SEK: \"0.7\" } }" : "money: { currency: CNY }"
                }.awaitReady()
                try daemon.awaitStatus("lag 0; records \(records),")
                try daemon.stop()
            }

            /// Produces `count` purchases in SEK, and one record from c1 that is not valid JSON.
            func sendRejectedRecords(_ count: Int) throws {
                let producer = try fixture.producer()
                for number in 0..<count {
                    let trace = RecordHeader(name: "trace", value: Array("t\(number)".utf8))
                    try producer.send(
                        NewRecord(
                            "s\(number)",
                            purchase(
                                "s\(number)", "e\(number)", "100", DeadLetters.noonText,
                                extraFields: ",\"currency\":\"SEK\""),
                            timestamp: DeadLetters.noon + Int64(number), headers: [trace]), to: fixture.inputs[0])
                }
                try producer.send(
                    [NewRecord("c1", "{\"broken\u{1B}[2J", timestamp: DeadLetters.noon)], to: fixture.inputs[0])
            }
        }

        @Test func replayedDeadLettersAreProcessedLikeNewRecords() throws {
            let shop = try Shop("dlq")
            try shop.sendRejectedRecords(20)
            try shop.drain(21, withRate: false)
            let before = try shop.fixture.events().count
            #expect(before == 0)

            let list = try shop.dlq(["list"])
            #expect(list.status == 0, "\(list.errorText)")
            #expect(list.outputText.hasSuffix("21 dead letters: 20 unknown_currency, 1 not_json; 0 replayed\n"))
            let locations = list.outputText.split(separator: "\n").filter { $0.contains("not_json:") }
                .compactMap { $0.split(separator: " ").first.map(String.init) }
            #expect(locations.count == 1)
            let shown = try shop.dlq(["show"] + locations)
            #expect(shown.outputText.contains("reason     not_json: "))
            // Control characters from a record are escaped before they reach the terminal.
            #expect(shown.outputText.contains("{\"broken\\u{1b}[2J") && !shown.outputText.contains("\u{1B}"))
            #expect(try shop.dlq(["show", "--value"] + locations).output == Data("{\"broken\u{1B}[2J".utf8))

            let dryRun = try shop.dlq(["replay", "--reason", "unknown_currency", "--dry-run"])
            #expect(dryRun.outputText == "20 dead letters would be replayed\n", "\(dryRun.errorText)")
            let replay = try shop.dlq(["replay", "--reason", "unknown_currency"])
            #expect(replay.status == 0 && replay.outputText == "20 dead letters replayed\n")
            let again = try shop.dlq(["replay", "--all", "--json"])
            #expect(
                again.outputText == "{\"replayed\":1,\"dry_run\":false,\"skipped\":{\"replayedBefore\":20}}\n",
                "\(again.errorText)")

            try shop.drain(21, withRate: true)
            let tiers = try shop.fixture.read("\(shop.fixture.name).tier")
            #expect(Set(tiers.map(\.key)).count == 20 && tiers.count == 20)
            #expect(tiers.allSatisfy { $0.valueText.contains("\"spend\":{\"90d\":\"70.00\"}") })
            // A replayed record keeps its value, headers and timestamp, and gains a header that names its origin.
            let inputs = try shop.fixture.read(shop.fixture.inputs[0])
            let sent = inputs.filter { $0.header("rfmd-replayed-from") != nil && $0.header("trace") != nil }
            #expect(sent.count == 20)
            for record in sent {
                let original = inputs.first { $0.key == record.key && $0.offset < record.offset }
                #expect(original?.value == record.value && original?.timestamp == record.timestamp)
                #expect(record.headers.count == 2 && record.header("trace") == original?.header("trace"))
            }
            // The record that is still invalid becomes a new dead letter.
            #expect(
                try shop.dlq(["list"]).outputText
                    .hasSuffix("22 dead letters: 20 unknown_currency, 2 not_json; 21 replayed\n"))
        }

        @Test func aDismissedDeadLetterIsReplayedOnlyByForce() throws {
            let shop = try Shop("dlq-dismiss")
            try shop.sendRejectedRecords(2)
            try shop.drain(3, withRate: false)
            func output(_ arguments: String...) throws -> String { try shop.dlq(arguments).outputText }
            #expect(try output("dismiss", "--all", "--dry-run") == "3 dead letters would be dismissed\n")
            #expect(try output("dismiss", "--reason", "not_json") == "1 dead letter dismissed\n")
            #expect(try output("dismiss", "--reason", "not_json", "--json") == "{\"dismissed\":0,\"dry_run\":false}\n")
            #expect(try output("list").hasSuffix("1 not_json; 0 replayed, 1 dismissed\n"))
            #expect(
                try output("replay", "--all", "--json")
                    == "{\"replayed\":2,\"dry_run\":false,\"skipped\":{\"dismissed\":1}}\n")
            #expect(try output("replay", "--reason", "not_json", "--force") == "1 dead letter replayed\n")
            #expect(try output("list").hasSuffix("1 not_json; 3 replayed\n"))
        }

        @Test func aRebuildSupersedesTheDeadLettersThatItReadsAgain() throws {
            let shop = try Shop("dlq-rebuild")
            try shop.sendRejectedRecords(2)
            try shop.drain(3, withRate: false)
            try shop.fixture.brokers.delete(shop.fixture.outputs.journal)
            try shop.fixture.startDaemon({ $0.extraYAML = "money: { currency: CNY }" }, arguments: ["--rebuild"])
                .awaitReady().stop()
            let replay = try shop.dlq(["replay", "--all", "--dry-run", "--json"])
            #expect(
                replay.outputText == "{\"replayed\":0,\"dry_run\":true,\"skipped\":{\"rebuilt\":3}}\n",
                "\(replay.errorText)")
        }

        /// Each dead letter is sent exactly once, no matter when a replay is killed and the next one takes over.
        @Test(.needsKafka) func aReplayThatIsKilledSendsNothingTwice() throws {
            let shop = try Shop("dlq-kill")
            try shop.sendRejectedRecords(3_000)
            try shop.drain(3_001, withRate: false)
            let arguments = ["dlq", "replay", "--all", "--config", shop.configWithRate]
            var ended = false
            var kills = 0
            for delay in stride(from: 0.05, through: 3, by: 0.15) where !ended {
                let process = Process()
                process.executableURL = URL(fileURLWithPath: try Repository.binary())
                process.arguments = arguments
                process.standardOutput = FileHandle.nullDevice
                process.standardError = FileHandle.nullDevice
                try process.run()
                let until = Date() + delay
                while process.isRunning && Date() < until { usleep(2_000) }
                if process.isRunning {
                    kill(process.processIdentifier, SIGKILL)
                    kills += 1
                }
                process.pollUntilExit()
                ended = process.terminationReason == .exit && process.terminationStatus == 0
            }
            #expect(kills > 0)
            let last = try shop.dlq(["replay", "--all"])
            #expect(last.status == 0, "\(last.errorText)")
            let inputs = try shop.fixture.read(shop.fixture.inputs[0]).filter { $0.header("rfmd-replayed-from") != nil }
            #expect(inputs.count == 3_001)
            #expect(Set(inputs.map { $0.header("rfmd-replayed-from") }).count == 3_001)
        }

        /// Covers a record that already has dead-letter headers, as it would if it was copied back by hand, and a dead
        /// letter that is named twice on the command line.
        @Test func existingErrorHeadersDoNotRedirectAReplay() throws {
            let shop = try Shop("dlq-headers")
            let errorHeaders = [("topic", "other"), ("partition", "-1"), ("offset", "zz"), ("reason", "none")].map {
                RecordHeader(name: "__rfmd.errors.\($0.0)", value: Array($0.1.utf8))
            }
            try shop.fixture.producer().send(
                [
                    NewRecord(
                        "c1", purchase("c1", "e", "100", DeadLetters.noonText, extraFields: ",\"currency\":\"SEK\""),
                        timestamp: DeadLetters.noon, headers: errorHeaders)
                ], to: shop.fixture.inputs[0])
            try shop.drain(1, withRate: false)
            let list = try shop.dlq(["list"])
            #expect(list.outputText.contains("\(shop.fixture.inputs[0])["), "\(list.outputText)")
            #expect(list.outputText.hasSuffix("1 dead letter: 1 unknown_currency; 0 replayed\n"), "\(list.outputText)")
            let location = String(list.outputText.prefix { $0 != " " })
            let replay = try shop.dlq(["replay", location, location])
            #expect(replay.outputText == "1 dead letter replayed\n", "\(replay.errorText)")
            let records = try shop.fixture.read(shop.fixture.inputs[0])
            #expect(records.count == 2 && Set(records.map(\.partition)).count == 1)
            #expect(records.last?.headers.map(\.name) == ["rfmd-replayed-from"])
        }

        /// The dead letter contains only a reference, so the full record is read from the input topic.
        @Test(.needsKafka) func truncatedDeadLetterIsReplayedInFull() throws {
            let shop = try Shop("dlq-truncated")
            try shop.fixture.brokers.create(
                [shop.fixture.outputs.deadLetters], partitions: 2, configuration: [("max.message.bytes", "40000")])
            var random = RandomSource(seed: 7)
            let noise = String(decoding: (0..<100_000).map { _ in UInt8(random.int(97...122)) }, as: UTF8.self)
            let json = purchase(
                "big", "e", "100", DeadLetters.noonText, extraFields: ",\"currency\":\"SEK\",\"noise\":\"\(noise)\"")
            let producer = try shop.fixture.producer()
            try producer.send([NewRecord("big", json, timestamp: DeadLetters.noon)], to: shop.fixture.inputs[0])
            try shop.drain(1, withRate: false)
            #expect(try shop.dlq(["list", "--json"]).outputText.contains("\"truncated\":true,\"replayed\":false"))
            let replay = try shop.dlq(["replay", "--input", shop.fixture.inputs[0]])
            #expect(replay.outputText == "1 dead letter replayed\n", "\(replay.errorText)")
            let sent = try shop.fixture.read(shop.fixture.inputs[0]).filter { $0.header("rfmd-replayed-from") != nil }
            #expect(sent.count == 1 && sent.first?.value == Array(json.utf8))
        }

        /// A replay writes the record to its input, and a marker to the dead-letter topic, in one transaction. Here the
        /// broker accepts the marker but not the record, so the transaction must be aborted. Otherwise `read_committed`
        /// consumers of the dead-letter topic would block.
        @Test(.needsKafka) func replayRefusedByTheInputLeavesNoOpenTransaction() throws {
            let shop = try Shop("dlq-large")
            let (input, deadLetterTopic) = (shop.fixture.inputs[0], shop.fixture.outputs.deadLetters)
            var random = RandomSource(seed: 7)
            let noise = String(decoding: (0..<100_000).map { _ in UInt8(random.int(97...122)) }, as: UTF8.self)
            let json = purchase(
                "big", "e", "100", DeadLetters.noonText, extraFields: ",\"currency\":\"SEK\",\"noise\":\"\(noise)\"")
            try shop.fixture.producer().send([NewRecord("big", json, timestamp: DeadLetters.noon)], to: input)
            try shop.drain(1, withRate: false)
            let change = try Kafka.tool(
                "kafka-configs.sh",
                [
                    "--bootstrap-server", shop.fixture.cluster.bootstrap, "--alter", "--topic", input, "--add-config",
                    "max.message.bytes=40000",
                ])
            #expect(change.status == 0, "\(change.errorText)")
            let replay = try shop.dlq(["replay", "--all"])
            #expect(replay.outputText.hasPrefix("0 dead letters replayed"), "\(replay.outputText)")
            #expect(replay.errorText.contains("it is too large for the input topic"), "\(replay.errorText)")
            let partitions = (0..<2).map { TopicPartition(topic: deadLetterTopic, partition: $0) }
            #expect(try shop.fixture.cluster.reader().openTransactions(in: partitions) == [])
        }

        @Test func invalidDLQRequestsAreExplained() throws {
            let shop = try Shop("dlq-usage")
            let none = try shop.dlq(["list"])
            #expect(
                none.status == 1 && none.errorText.contains("there is no topic '\(shop.fixture.outputs.deadLetters)'"))
            try shop.sendRejectedRecords(1)
            try shop.drain(2, withRate: false)
            let missing = try shop.dlq(["show", "0:999"])
            #expect(missing.status == 1 && missing.errorText.contains("there is no dead letter at 0:999"))
            for (arguments, fragment) in [
                (["replay"], "replay needs dead letter ids"), (["show"], "show needs dead letter ids"),
                (["show", "7"], "'7' is not a dead letter id"),
                (["unknown"], "'unknown' is not one of list, show, replay"),
                (["list", "--reason", "bad"], "--reason: 'bad' is not one of not_json, "),
                (["replay", "0:1", "--all"], "not both"), (["list", "--all"], "list has no option --all"),
                (["show", "0:1", "--dry-run"], "show has no option --dry-run"),
                (["replay", "--input", "shop.typo"], "'shop.typo' is not a configured input"),
            ] {
                let result = try shop.dlq(arguments)
                #expect(result.status == 64 && result.errorText.contains(fragment), "\(arguments): \(result.errorText)")
            }
            let typo = try shop.dlq(["list", "--input", "shop.typo"])
            #expect(typo.status == 0 && typo.errorText.contains("'shop.typo' is not a configured input"))
            let other = try shop.folder.write(
                shop.fixture.yaml { $0.inputYAML = "  - { topic: elsewhere }" }, to: "other.yaml")
            let skipped = try shop.dlq(["replay", "--all"], config: other)
            #expect(skipped.status == 0)
            #expect(skipped.errorText.contains(/skipped \d+:\d+: its topic is no longer a configured input/))
            #expect(skipped.outputText.hasPrefix("0 dead letters replayed"))
        }
    }
}
