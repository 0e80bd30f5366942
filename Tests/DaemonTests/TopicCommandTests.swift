// Runs `rfmd topic append` and `rfmd topic read` on the embedded log, as a script would.
import Config
import Foundation
import TestSupport
import Testing
import Worker

@Suite struct TopicCommandTests {
    /// `orders` is read directly and has four partitions. `hooks` goes through the intake.
    private struct Shop {
        let folder: TemporaryFolder
        let config: String

        init() throws {
            folder = try TemporaryFolder()
            let text = "data: data\nworkers: 4\ninputs: [ { topic: orders }, { topic: hooks, intake: true } ]\n"
            config = try folder.write(text, to: "rfmd.yaml")
        }

        func topic(_ arguments: String..., input: String = "") throws -> Command {
            try Command.run(try Repository.binary(), ["topic"] + arguments + ["-c", config], input: Data(input.utf8))
        }

        func envelopes(_ name: String) throws -> [[String: Any]] {
            try topic("read", name, "--envelope").output.split(separator: 0x0A).map {
                try #require(try JSONSerialization.jsonObject(with: $0) as? [String: Any])
            }
        }

        /// Starts `rfmd topic`. Its standard error goes to the file `errors`.
        func start(_ arguments: String) throws -> BackgroundProcess {
            let script = "cd \"$1\" && exec \"$0\" topic -c rfmd.yaml \(arguments)"
            return try BackgroundProcess(
                "/bin/sh", ["-c", script, try Repository.binary(), folder.url.path], environment: [:],
                log: folder.url("errors"))
        }

        func text(_ file: String) -> String { (try? String(contentsOf: folder.url(file), encoding: .utf8)) ?? "" }

        func brokers() throws -> any Brokers {
            let configuration = try Configuration.load(config)
            try configuration.prepareDataFolder()
            return configuration.brokers(instance: "test")
        }
    }

    private func click(_ customer: String) -> String {
        #"{"type":"click","event_id":"e","customer_id":"\#(customer)","occurred_at":"2025-01-01T12:00:00Z"}"#
    }

    private func numbered(_ numbers: ClosedRange<Int>) -> String { numbers.map { "{\"n\":\($0)}\n" }.joined() }

    // MARK: Appending

    @Test func ordinaryTextArrivesInOrderBeforeTheFirstStart() throws {
        let shop = try Shop()
        let input = "\u{FEFF}\t\r\n{\"n\":1}\r\n\r\n  \n{\"n\":2}\n{\"n\":3}"
        let append = try shop.topic("append", "hooks", "--backfill", input: input)
        #expect(append.status == 0 && append.outputText == "3 records were stored in 'hooks'\n", "\(append.errorText)")
        let read = try shop.topic("read", "hooks")
        #expect(read.status == 0 && read.outputText == numbered(1...3) && read.errorText == "Resume with --from 3\n")
        let last = try #require(try shop.envelopes("hooks").last)
        #expect(last["headers"] as? [[String: String]] == [["name": "rfm-backfill", "value": "true"]])
        #expect(last["key"] is NSNull && last["offset"] as? Int == 2 && last["value"] as? String == "{\"n\":3}")
        #expect(try shop.topic("append", "hooks", "-").outputText == "0 records were stored in 'hooks'\n")
    }

    @Test func onlyInputsCanBeAppendedTo() throws {
        let run = try Shop().topic("append", "rfm.journal", input: "{}\n")
        #expect(run.status == 64 && run.errorText.contains("The inputs are: orders, hooks"))
    }

    @Test(arguments: [
        ["list", "hooks"], ["read", "hooks", "--backfill"], ["append", "hooks", "--follow"],
        ["append", "hooks", "orders.ndjson"], ["read", "hooks", "--from", "1,,2"], ["read", "hooks", "--from=-1"],
    ])
    func aWrongCommandLineIsAUsageError(arguments: [String]) throws {
        #expect(try Command.run(try Repository.binary(), ["topic"] + arguments).status == 64)
    }

    /// The hashes are those of Kafka's own test of murmur2: -973932308, -790332482 and 479470107.
    @Test func aDirectInputIsKeyedAndPartitionedAsTheJavaClientDoes() throws {
        let shop = try Shop()
        let rejected = #"{"type":"purchase","customer_id":"abc","occurred_at":"yesterday"}"#
        let lines = [click("21"), click("foobar"), rejected, #"{"type":"heartbeat"}"#, #"{"type":"click"}"#]
        let append = try shop.topic("append", "orders", input: lines.joined(separator: "\n"))
        #expect(append.status == 1 && append.errorText.contains("line 5: customer_id: "), "\(append.errorText)")
        var placed: [String: Int] = [:]
        for record in try shop.envelopes("orders") {
            placed[record["key"] as? String ?? "no key"] = record["partition"] as? Int
        }
        let hashes = ["21": -973_932_308, "foobar": -790_332_482, "abc": 479_470_107]
        #expect(placed == hashes.mapValues { ($0 & 0x7FFF_FFFF) % 4 }.merging(["no key": 0]) { $1 })
    }

    /// The hashes are the CRC-32 of the ids, by zlib. murmur2 puts "foobar" into another partition.
    @Test func aDirectInputKeepsThePartitionerOfItsOtherProducers() throws {
        let shop = try Shop()
        let producer = try shop.brokers().producer(name: "test")
        func send(_ customer: String, to partition: Int32) throws {
            try Array(click(customer).utf8).withUnsafeBytes {
                try producer.send(
                    to: TopicPartition(topic: "orders", partition: partition), key: Array(customer.utf8), value: $0,
                    headers: [], timestamp: nil)
            }
            try producer.flush()
        }
        try send("123456789", to: Int32(0xCBF4_3926 as Int % 4))
        try send("foobar", to: Int32(0x9EF6_1F95 as Int % 4))
        #expect(try shop.topic("append", "orders", input: click("123456789") + "\n" + click("foobar")).status == 0)
        let places = try shop.envelopes("orders").map { "\($0["key"] ?? "") \($0["partition"] ?? "")" }
        #expect(places.count == 4 && Set(places).count == 2, "\(places)")

        try send("123456789", to: 1)
        let refused = try shop.topic("append", "orders", input: click("abc"))
        #expect(refused.status == 1 && refused.errorText.contains("a partitioner that rfmd does not recognise"))
    }

    #if SLOW_TESTS
    @Test(arguments: ["{\"n\":", "null", "[{}]", "too large"])
    func aBadLineEndsTheInputAndTheErrorSaysWhereToGoOn(line: String) throws {
        let bad = line == "too large" ? "{\"n\":\"\(String(repeating: "x", count: 5 << 20))\"}" : line
        let shop = try Shop()
        let run = try shop.topic("append", "hooks", input: "\n" + numbered(1...6_000) + bad + "\n" + numbered(1...2))
        #expect(run.status == 1 && run.output.isEmpty && run.errorText.hasPrefix("rfmd topic: line 6002: "))
        #expect(run.errorText.contains("Lines 1 to 6001 were stored in 'hooks' (6000 records), and no later line."))
        #expect(run.errorText.hasSuffix("tail -n +6002\n"), "\(run.errorText)")
        #expect(try shop.topic("read", "hooks").outputText == numbered(1...6_000))
    }

    @Test func aSlowPipeReachesAFollowerAndBothStopOnASignal() throws {
        let shop = try Shop()
        _ = try shop.topic("append", "hooks", input: numbered(1...1))
        try #require(mkfifo(shop.folder.url("pipe").path, 0o600) == 0)
        let pipe = try FileHandle(forUpdating: shop.folder.url("pipe"))
        let (appender, follower) = (try shop.start("append hooks <pipe"), try shop.start("read hooks --follow >out"))
        for number in 2...3 {
            try pipe.write(contentsOf: Data(numbered(number...number).utf8))
            try wait(for: "line \(number)", context: shop.text("errors")) { shop.text("out") == numbered(1...number) }
        }
        follower.signal(SIGINT)
        #expect(try follower.waitForExit() == 0 && shop.text("errors") == "Resume with --from 3\n")
        appender.signal(SIGTERM)
        #expect(try appender.waitForExit() == 1 && shop.text("errors").contains("Lines 1 to 2 were stored"))
    }
    #endif

    // MARK: Reading

    @Test func resumingAtAnyPositionLosesAndRepeatsNothing() throws {
        let shop = try Shop()
        let clicks = (1...12).map { click("c\($0)") }
        _ = try shop.topic("append", "orders", input: clicks.joined(separator: "\n"))
        let envelopes = try shop.envelopes("orders")
        for count in [1, 7, 12] {
            let position = try #require(envelopes[count - 1]["position"] as? String)
            let rest = try shop.topic("read", "orders", "--from", position).outputText.split(separator: "\n")
            let all = envelopes.prefix(count).compactMap { $0["value"] as? String } + rest.map { String($0) }
            #expect(all.sorted() == clicks.sorted())
        }
        let latest = try shop.topic("read", "orders", "--from", "latest")
        #expect(latest.output.isEmpty && latest.errorText == "Resume with --from \(envelopes[11]["position"] ?? "")\n")
    }

    @Test func anImpossiblePositionIsAnError() throws {
        let shop = try Shop()
        _ = try shop.topic("append", "hooks", input: numbered(1...5))
        try shop.brokers().admin().deleteRecords(before: [(TopicPartition(topic: "hooks", partition: 0), 3)])
        let errors = [
            "1": "from offset 1 to 2 have been deleted. To go on without them, pass --from 3",
            "6": "offset 6 is beyond the end of hooks[0], which is 5",
            "3,0": "the position has 2 offsets, but 'hooks' has 1 partition",
        ]
        for (position, error) in errors {
            let run = try shop.topic("read", "hooks", "--from", position)
            #expect(run.status == 1 && run.output.isEmpty && run.errorText.contains(error), "\(run.errorText)")
        }
        #expect(try shop.topic("read", "hooks").outputText == numbered(4...5))
        #expect(try shop.topic("read", "hook").errorText.contains("did you mean 'hooks'?"))
    }

    @Test func everyValueIsOneLineWithoutControlCharacters() throws {
        let shop = try Shop()
        let values = ["{\r\n\t\"a\": \"é\u{9B}\u{E0001}\"\n}", "plain 文本", "two\nlines\u{1B}[2J", ""].map {
            Array($0.utf8)
        }
        let records = (values + [[0xFF, 0]]).map { CopiedRecord(key: [0xFE], value: $0) } + [CopiedRecord()]
        let producer = try shop.brokers().transactionalProducer(name: "test", messageBytes: 1_024)
        try producer.initialize { false }
        _ = try producer.commit(records: records.map { (TopicPartition(topic: "hooks", partition: 0), $0) })
        let lines = [
            #"{"a": "é\u009b\udb40\udc01"}"#, "plain 文本", #""two\nlines\u001b[2J""#, "", "\"\u{FFFD}\\u0000\"", "null",
        ]
        #expect(try shop.topic("read", "hooks").outputText == lines.map { $0 + "\n" }.joined())
        let envelopes = try shop.envelopes("hooks")
        #expect(envelopes.compactMap { $0["value"] as? String }.map { Array($0.utf8) } == values)
        #expect(envelopes[4]["value_hex"] as? String == "ff00" && envelopes[4]["key_hex"] as? String == "fe")
        #expect(try !shop.topic("read", "hooks", "--envelope").outputText.unicodeScalars.contains("\u{9B}"))
    }

    @Test func aFailedOutputEndsTheCommandWithoutAPosition() throws {
        let shop = try Shop()
        _ = try shop.topic("append", "hooks", input: numbered(1...2))
        #expect(try shop.start("read hooks --follow | head -n 1 >out").waitForExit() == 0)
        #expect(shop.text("out") == numbered(1...1) && shop.text("errors").isEmpty)
        #expect(try shop.start("read hooks >/dev/full").waitForExit() == 1)
        #expect(shop.text("errors") == "rfmd topic: cannot write to standard output: No space left on device\n")
    }
}
