// Measures the time from when a record is appended to its topic until the resulting event can be read, and compares it
// with a plain transactional copy.
import Glibc
import Model
import Synchronization
import Threads
import Worker

/// Sends records at a steady rate for a fixed time. Every record is a new customer's first purchase, so each one
/// produces an event in the tier topic.
struct LatencyBench {
    private let broker: BenchBroker
    /// Records per second.
    private let rate: Int
    /// The number of records that are sent before the timed ones.
    private let warmUpRecords: Int
    private let timedRecords: Int
    /// Whether a cockpit (rfmd's web UI and query API) runs next to the daemon and is queried once per second.
    private let queriesCockpit: Bool

    private static let warmUpSeconds = 3
    private static let seconds = 8
    private static let repetitions = 3

    /// Times `events` records, or fewer if sending them would take longer than `seconds`.
    init(rate: Int, events: Int, queriesCockpit: Bool = false, _ broker: BenchBroker) {
        (self.rate, self.queriesCockpit) = (rate, queriesCockpit)
        self.broker = broker
        timedRecords = min(events, rate * LatencyBench.seconds)
        // Always run the full warm-up, even if few records are timed, because the daemon or the copy is still starting
        // during that time.
        warmUpRecords = rate * LatencyBench.warmUpSeconds
    }

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        // Alternate between the two and take the median of three runs, because a single broker pause can determine the
        // p99 of a run.
        var (copies, daemons, responseTimes): ([Latencies], [Latencies], [Double]) = ([], [], [])
        for _ in 0..<LatencyBench.repetitions {
            copies.append(try copyLatencies())
            daemons.append(try daemonLatencies(&responseTimes))
        }
        let (copy, daemon) = (Latencies(medianOf: copies), Latencies(medianOf: daemons))
        if queriesCockpit {
            return [
                BenchMeasurement("asked_latency_rate", Double(rate), "events/s"),
                BenchMeasurement(
                    "asked_latency_p50", daemon.p50, "ms", over: copy.p50,
                    "a plain transactional copy without cockpit queries"),
                BenchMeasurement(
                    "asked_latency_p99", daemon.p99, "ms", over: copy.p99,
                    "a plain transactional copy without cockpit queries"),
                BenchMeasurement("asked_answers", Double(responseTimes.count), "answers"),
                BenchMeasurement("asked_answer_p50", Latencies(responseTimes).p50 * 1_000, "ms"),
            ]
        }
        return [
            BenchMeasurement("latency_rate", Double(rate), "events/s"),
            BenchMeasurement("latency_p50", daemon.p50, "ms", over: copy.p50, "a plain transactional copy"),
            BenchMeasurement("latency_p99", daemon.p99, "ms", over: copy.p99, "a plain transactional copy"),
            BenchMeasurement("latency_copy_p99", copy.p99, "ms"),
        ]
    }

    private func daemonLatencies(_ responseTimes: inout [Double]) throws(TextFailure) -> Latencies {
        let topic = try BenchDaemon.makeTopic(broker, usesLogAppendTime: true, ["tier"])
        let daemon = try BenchDaemon(topic, broker)
        let cockpit = queriesCockpit ? try CockpitQueryLoad(daemon) : nil
        let latencies = try run(topic, output: "\(topic).tier")
        if let cockpit { responseTimes += try cockpit.stop() }
        _ = try daemon.committedCount()
        _ = daemon.stop()
        return latencies
    }

    private func copyLatencies() throws(TextFailure) -> Latencies {
        let topic = try BenchDaemon.makeTopic(broker, usesLogAppendTime: true, ["copy"])
        let copy = try TransactionalCopy(
            topic, to: "\(topic).copy", partitions: BenchDaemon.partitions, broker.bootstrap)
        let job = BackgroundJob("copy") { () throws(TextFailure) in try copy.copyUntilStopped() }
        let latencies = try run(topic, output: "\(topic).copy")
        copy.requestStop()
        while !job.hasEnded { Machine.pause(milliseconds: 1) }
        if let failure = job.failure { throw TextFailure(text: "the baseline copy failed: \(failure)") }
        return latencies
    }

    /// Produces to `topic` on a separate thread, and reads `output` until every record has arrived.
    private func run(_ topic: String, output: String) throws(TextFailure) -> Latencies {
        let count = warmUpRecords + timedRecords
        let appended = AppendTimes(count: count)
        let load = try WorkloadProducer(
            Workload(customers: count, mixed: 0), to: topic, partitions: BenchDaemon.partitions, broker.bootstrap,
            compression: "none", linger: 1, times: appended)
        let reader = try RawReader(output, partitions: BenchDaemon.partitions, broker.bootstrap)
        let sender = BackgroundJob("load") { [rate] () throws(TextFailure) in try load.write(count, perSecond: rate) }
        var (readAt, seen) = ([Double](repeating: 0, count: count), 0)
        let deadline = Machine.seconds() + Double(LatencyBench.warmUpSeconds + LatencyBench.seconds) + 120
        while seen < count || !sender.hasEnded {
            // Keep the timeout short: librdkafka waits out the whole timeout trying to fill a batch, even if some
            // records have already arrived.
            reader.poll(timeout: 1) { value in
                guard let number = LatencyBench.number(value), number < count else { return }
                seen += 1
                readAt[number] = Machine.seconds(CLOCK_REALTIME) * 1_000
            }
            if let failure = sender.failure { throw TextFailure(text: failure) }
            if Machine.seconds() > deadline {
                throw TextFailure(text: "timed out after reading \(seen) of \(count) records from \(output)")
            }
        }
        if let failure = sender.failure { throw TextFailure(text: failure) }
        let milliseconds = (warmUpRecords..<count).map { readAt[$0] - Double(appended.time($0)) }
        guard (warmUpRecords..<count).allSatisfy({ appended.time($0) > 0 && readAt[$0] > 0 }),
            milliseconds.allSatisfy({ $0 >= 0 })
        else {
            throw TextFailure(
                text:
                    "a record in \(topic) has a missing timestamp or a negative latency: is the broker on this machine?"
            )
        }
        return Latencies(milliseconds)
    }

    /// Parses the input record's number from a field such as `"event_id":"e000000000000017"`. That field appears in
    /// both the input record and the resulting event.
    private static func number(_ value: UnsafeRawBufferPointer) -> Int? {
        let key: StaticString = "\"event_id\":\"e"
        let length = key.utf8CodeUnitCount
        let last = value.count - length
        guard let base = value.baseAddress, last >= 0,
            let found = (0...last).first(where: { memcmp(base + $0, key.utf8Start, length) == 0 })
        else { return nil }
        var (number, index) = (0, found + length)
        while index < value.count, (0x30...0x39).contains(value[index]) {
            number = number * 10 + Int(value[index] - 0x30)
            index += 1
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
    init(medianOf runs: [Latencies]) {
        p50 = Latencies.quantile(0.5, of: runs.map(\.p50).sorted())
        p99 = Latencies.quantile(0.5, of: runs.map(\.p99).sorted())
    }

    private static func quantile(_ share: Double, of sorted: [Double]) -> Double {
        sorted.isEmpty ? 0 : sorted[min(sorted.count - 1, Int(Double(sorted.count) * share))]
    }
}

extension WorkloadProducer {
    /// Sends the first `count` records at a steady rate, and waits until the brokers have acknowledged them.
    fileprivate func write(_ count: Int, perSecond rate: Int) throws(TextFailure) {
        let startTime = Machine.seconds()
        for number in 0..<count {
            while Machine.seconds() < startTime + Double(number) / Double(rate) {
                poll()
                usleep(200)
            }
            try write(number)
        }
        try flush()
    }
}

/// Runs work that can fail on a thread of its own.
private final class BackgroundJob: Sendable {
    private let outcome = Mutex<(hasEnded: Bool, failure: String?)>((false, nil))

    init(_ name: String, _ work: @escaping @Sendable () throws(TextFailure) -> Void) {
        SystemThread.detached(name) { [self] in
            var failure: String?
            do throws(TextFailure) { try work() } catch { failure = error.text }
            outcome.withLock { $0 = (true, failure) }
        }
    }

    var failure: String? { outcome.withLock { $0.failure } }
    var hasEnded: Bool { outcome.withLock { $0.hasEnded } }
}
