// Measures the time from when a record is appended to its topic until the resulting event can be read, and compares it
// with a plain transactional copy.
import Glibc
import Model
import Synchronization
import Worker

/// Sends records at a steady rate for a fixed time. Every record is a new customer's first purchase, so each one
/// produces an event in the tier topic.
struct LatencyBench {
    private let broker: BenchBroker
    /// Records per second.
    private let rate: Int
    /// The number of warm-up records, which are sent before the `timed` records.
    private let warmUp: Int
    private let timed: Int
    /// Whether a cockpit follows the daemon and is queried once per second.
    private let isAsked: Bool

    private static let warmUpSeconds = 3
    private static let seconds = 8
    private static let turns = 3

    /// Times `events` records, or fewer if sending them would take longer than `seconds`.
    init(rate: Int, events: Int, isAsked: Bool = false, _ broker: BenchBroker) {
        (self.rate, self.isAsked) = (rate, isAsked)
        self.broker = broker
        timed = min(events, rate * LatencyBench.seconds)
        // Always warm up in full, however few records are timed, because the daemon or the copy is still starting
        // during that time.
        warmUp = rate * LatencyBench.warmUpSeconds
    }

    func measure() throws(BenchFailure) -> [Figure] {
        // Alternate between the two and take the median of three runs, because a single broker pause can determine the
        // p99 of a run.
        var (copies, daemons, answers): ([Latencies], [Latencies], [Double]) = ([], [], [])
        for _ in 0..<LatencyBench.turns {
            copies.append(try copyLatencies())
            daemons.append(try daemonLatencies(&answers))
        }
        let (copy, daemon) = (Latencies(middleOf: copies), Latencies(middleOf: daemons))
        if isAsked {
            return [
                Figure("asked_latency_rate", Double(rate), "events/s"),
                Figure("asked_latency_p50", daemon.p50, "ms", over: copy.p50, "a plain copy beside which nobody asks"),
                Figure("asked_latency_p99", daemon.p99, "ms", over: copy.p99, "a plain copy beside which nobody asks"),
                Figure("asked_answers", Double(answers.count), "answers"),
                Figure("asked_answer_p50", Latencies(answers).p50 * 1_000, "ms"),
            ]
        }
        return [
            Figure("latency_rate", Double(rate), "events/s"),
            Figure("latency_p50", daemon.p50, "ms", over: copy.p50, "a plain transactional copy"),
            Figure("latency_p99", daemon.p99, "ms", over: copy.p99, "a plain transactional copy"),
            Figure("latency_copy_p99", copy.p99, "ms"),
        ]
    }

    private func daemonLatencies(_ answers: inout [Double]) throws(BenchFailure) -> Latencies {
        let topic = try BenchDaemon.makeTopic(broker, isStamped: true, ["tier"])
        let daemon = try BenchDaemon(topic, broker)
        let cockpit = isAsked ? try AskedCockpit(daemon) : nil
        let latencies = try run(topic, output: "\(topic).tier")
        if let cockpit { answers += try cockpit.stop() }
        _ = try daemon.position()
        _ = daemon.stop()
        return latencies
    }

    private func copyLatencies() throws(BenchFailure) -> Latencies {
        let topic = try BenchDaemon.makeTopic(broker, isStamped: true, ["copy"])
        let copy = try TransactionalCopy(
            topic, to: "\(topic).copy", partitions: BenchDaemon.partitions, broker.bootstrap)
        copy.start()
        let latencies = try run(topic, output: "\(topic).copy")
        if let failure = copy.stop() { throw BenchFailure(message: "the baseline copy failed: \(failure)") }
        return latencies
    }

    /// Produces to `topic` on a separate thread, and reads `output` until every record has arrived.
    private func run(_ topic: String, output: String) throws(BenchFailure) -> Latencies {
        let count = warmUp + timed
        let appended = AppendTimes(count: count)
        let load = try KafkaLoad(
            Workload(customers: count, mixed: 0), to: topic, partitions: BenchDaemon.partitions, broker.bootstrap,
            compression: "none", linger: 1, times: appended)
        let reader = try RawReader(output, partitions: BenchDaemon.partitions, broker.bootstrap)
        let sending = Sending(load, count: count, rate: rate)
        sending.start()
        var (readAt, seen) = ([Double](repeating: 0, count: count), 0)
        let until = Machine.seconds() + Double(LatencyBench.warmUpSeconds + LatencyBench.seconds) + 120
        while seen < count || !sending.hasEnded {
            // Keep the timeout short: librdkafka waits for all of it to fill a batch, even if some records have already
            // arrived.
            reader.poll(timeout: 1) { value in
                guard let number = LatencyBench.number(value), number < count else { return }
                seen += 1
                readAt[number] = Machine.seconds(CLOCK_REALTIME) * 1_000
            }
            if let failure = sending.failure { throw BenchFailure(message: failure) }
            if Machine.seconds() > until {
                throw BenchFailure(message: "timed out after reading \(seen) of \(count) records from \(output)")
            }
        }
        if let failure = sending.failure { throw BenchFailure(message: failure) }
        let milliseconds = (warmUp..<count).map { readAt[$0] - Double(appended.time($0)) }
        guard (warmUp..<count).allSatisfy({ appended.time($0) > 0 && readAt[$0] > 0 }),
            milliseconds.allSatisfy({ $0 >= 0 })
        else {
            throw BenchFailure(
                message:
                    "a record of \(topic) has no timestamp or a negative latency: is the broker on this machine?")
        }
        return Latencies(milliseconds)
    }

    /// Returns the number of the input record from `"event_id":"e000000000000017"`. That field appears both in the
    /// record and in the event that it caused.
    private static func number(_ value: UnsafeRawBufferPointer) -> Int? {
        let key: StaticString = "\"event_id\":\"e"
        let length = key.utf8CodeUnitCount
        let last = value.count - length
        guard let base = value.baseAddress, last >= 0,
            let found = (0...last).first(where: { memcmp(base + $0, key.utf8Start, length) == 0 })
        else { return nil }
        var (number, at) = (0, found + length)
        while at < value.count, (0x30...0x39).contains(value[at]) {
            number = number * 10 + Int(value[at] - 0x30)
            at += 1
        }
        return number
    }
}

/// The median and the 99th percentile of a set of latencies.
struct Latencies {
    let p50: Double
    let p99: Double

    init(_ milliseconds: [Double]) {
        let sorted = milliseconds.sorted()
        (p50, p99) = (Latencies.quantile(0.5, of: sorted), Latencies.quantile(0.99, of: sorted))
    }

    /// Takes the median of each percentile over an odd number of runs.
    init(middleOf runs: [Latencies]) {
        p50 = Latencies.quantile(0.5, of: runs.map(\.p50).sorted())
        p99 = Latencies.quantile(0.5, of: runs.map(\.p99).sorted())
    }

    private static func quantile(_ share: Double, of sorted: [Double]) -> Double {
        sorted.isEmpty ? 0 : sorted[min(sorted.count - 1, Int(Double(sorted.count) * share))]
    }
}

/// Sends records at a steady rate from its own thread.
///
/// It is `Sendable` because only that thread uses `load`.
private final class Sending: @unchecked Sendable {
    private let load: KafkaLoad
    private let count: Int
    private let rate: Int
    private let ending = Mutex<(hasEnded: Bool, failure: String?)>((false, nil))

    init(_ load: KafkaLoad, count: Int, rate: Int) {
        self.load = load
        self.count = count
        self.rate = rate
    }

    var failure: String? { ending.withLock { $0.failure } }

    /// Whether sending has finished. If there is no `failure`, the brokers have acknowledged every record.
    var hasEnded: Bool { ending.withLock { $0.hasEnded } }

    func start() { SystemThread.detached("load") { [self] in send() } }

    private func send() {
        let began = Machine.seconds()
        var failure: String?
        do throws(BenchFailure) {
            for number in 0..<count {
                let due = began + Double(number) / Double(rate)
                while Machine.seconds() < due {
                    load.serve()
                    usleep(200)
                }
                try load.write(number)
            }
            try load.flush()
        } catch { failure = error.message }
        ending.withLock { $0 = (true, failure) }
    }
}
