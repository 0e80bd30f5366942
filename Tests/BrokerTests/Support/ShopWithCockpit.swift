// A test shop that runs on event time by default, with a daemon and a cockpit. The cockpit serves the dashboard from
// its own copy of the daemon's state. The fixture also computes the state that both processes must eventually reach.
import Foundation
import TestSupport
import Worker

final class ShopWithCockpit: ProcessShop {
    let fixture: DaemonFixture
    let files: TemporaryFolder
    private let producer: any RecordProducer
    private var day = 0
    private var count = 0
    /// The input topics. Events are distributed over them round-robin.
    var inputs: [String]
    var clock = "event"
    /// The YAML of the mapped inputs.
    var mappedInputsYAML = ""

    init(_ label: String) throws {
        fixture = try DaemonFixture(label, partitions: 2)
        files = try TemporaryFolder()
        producer = try fixture.producer()
        inputs = fixture.inputs
    }

    /// The configuration of the daemon "a" and of the cockpit.
    var yaml: String { yaml("a") }

    private func yaml(_ instance: String) -> String {
        fixture.yaml {
            $0.instance = instance
            $0.inputYAML = inputs.map { "  - { topic: \($0) }" }.joined(separator: "\n") + mappedInputsYAML
            $0.clock = clock
            $0.extraYAML = """
                cockpit: { listen: "127.0.0.1:0", socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit-data").path)" }

                """
        }
    }

    func startDaemon(_ instance: String = "a", _ arguments: String...) throws -> DaemonProcess {
        try DaemonProcess(yaml(instance), arguments: arguments)
    }

    func startCockpit() throws -> DaemonProcess { try DaemonProcess(yaml, subcommand: "cockpit") }

    /// Adds an input that stays empty, but needs the intake (the mapping and repartition stage).
    func addSource() throws {
        let source = "\(fixture.name).source"
        try fixture.brokers.create([source], partitions: 1)
        mappedInputsYAML = """

              - topic: \(source)
                format: mapped
                events: [{ type: click, fields: { customer_id: /who, occurred_at: /at } }]
            """
    }

    // MARK: Events

    /// Produces orders and clicks for `days` days. The last event of every partition has the same timestamp.
    func simulate(days: Int, customers: Int = 40) throws {
        for _ in 0..<days {
            day += 1
            for number in 0..<customers where (number * 7 + day) % (number % 9 + 2) == 0 {
                count += 1
                try send(number, at: 9) { purchase("c\(number)", "e\(count)", "\(number * 3 + 10).50", $0) }
            }
            for number in 0..<2 {
                count += 1
                try send(number, at: 20) { click("c\(number)", "k\(count)", $0) }
            }
        }
        try producer.flush()
    }

    /// Uses the event time as the Kafka timestamp, so that records from different inputs have a well-defined order.
    private func send(_ number: Int, at hour: Int, _ json: (String) -> String) throws {
        let time = Date(timeIntervalSince1970: 1_735_689_600 + Double(day) * 86_400 + Double(hour) * 3_600)
        try producer.send(
            NewRecord(
                "c\(number)", json(time.ISO8601Format()),
                timestamp: Int64(time.timeIntervalSince1970) * 1_000),
            to: inputs[(number + day) % inputs.count], partition: Int32(number % 2))
    }

    // MARK: State

    /// Returns the state that `rfmd replay` computes from the input records, one line per customer.
    func replayedState() throws -> [String] {
        let state = files.url("state").path
        let run = try command(["replay", "--state", state] + inputs.flatMap { ["--topic", $0] })
        guard run.status == 0 else { throw UnmetExpectation("rfmd replay failed: \(run.errorText)") }
        return try String(contentsOfFile: state, encoding: .utf8).split(separator: "\n").map { String($0) }
    }

    /// Returns the cockpit's customers without their scores. The scores come from a model that the cockpit fits only
    /// for display, so a replay has none.
    func queriedState() throws -> [String] {
        let lines = try command("query", "--json", "--sort", "customer_id").outputText.split(separator: "\n")
        return lines.map { String($0.replacing(/,"scores":\{[^}]*\}/, with: "")) }
    }

    /// Returns the `as_of` time of the cockpit's result for a customer, or nil if the customer is unknown.
    func asOfTime(of customer: String) throws -> Date? {
        let result = try command("explain", customer, "--json").outputText
        guard let text = result.firstMatch(of: /"as_of":"([^"]+)"/)?.1 else { return nil }
        return try date(text)
    }

    /// Waits until the cockpit has measured each shard's lag later than `time`. The moment of a measurement is the shard's
    /// `as_of` time plus its lag.
    func awaitLagMeasurement(by cockpit: DaemonProcess, after time: Date) throws {
        let request = ["-sS", "--unix-socket", files.url("socket").path, "http://localhost/v1/status"]
        var status = ""
        try wait(for: "a lag that was measured after \(time)", context: "\(status)\n\(cockpit.log)") {
            status = try Command.run("curl", request).outputText
            let shards = status.matches(of: /"as_of":"([^"]+)","behind_seconds":([\d.]+)/)
            return try !shards.isEmpty && shards.allSatisfy { try date($0.1) + (Double($0.2) ?? 0) > time }
        }
    }

    private func date(_ text: Substring) throws -> Date {
        try Date(String(text), strategy: .iso8601.year().month().day().time(includingFractionalSeconds: true))
    }

    /// Waits until the cockpit's state equals `state`, which defaults to the result of a fresh replay. Also checks that
    /// the cockpit never logged a replay mismatch.
    func awaitExpectedState(_ cockpit: DaemonProcess, to state: [String]? = nil, seconds: Double = 60) throws {
        let expected = try state ?? replayedState()
        var result: [String] = []
        try wait(
            for: "the daemon's state in the cockpit", seconds: seconds,
            context:
                "\(cockpit.status)\n\(cockpit.log.suffix(3_000))\n\(zip(expected, result).first { $0 != $1 } as Any)"
        ) {
            result = try queriedState()
            return result == expected
        }
        if cockpit.log.contains("code=follower_replay_mismatch") {
            throw UnmetExpectation("the cockpit logged a replay mismatch: \(cockpit.log)")
        }
    }

    /// Produces events one day at a time until the first batch has been trimmed from every journal partition.
    func awaitTrimmedJournal(_ daemon: DaemonProcess) throws {
        let reader = try fixture.brokers.reader()
        defer { reader.close() }
        try wait(for: "the journal to be trimmed", context: daemon.log) {
            try simulate(days: 1)
            return try (0..<fixture.partitions).allSatisfy {
                try reader.range(of: TopicPartition(topic: fixture.outputs.journal, partition: $0)).first > 0
            }
        }
    }
}
