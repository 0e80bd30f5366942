// The environment for `rfmd demo`: a simulated shop that produces events, and a consumer of rfmd's output.
import Glibc
import Model
import Threads
import Worker

/// Runs the demo's environment. It is not thread-safe. The daemon must read `inputTopic` directly, with native records
/// and the event clock.
package final class DemoShop {
    private let inputs: [TopicPartition]
    private let producer: any PlainSink
    private let reader: any TopicReader
    private var watcher: DemoWatcher
    private var generator: ShopperGenerator
    /// The number of simulated days. The last one is the real date at the end of the run.
    private let days: Int64
    /// The customers with at least one valid record.
    private var customers: Set<[UInt8]> = []
    package private(set) var sentEvents = 0

    /// The real time that one simulated day takes, in milliseconds.
    package static let dayMilliseconds: Int64 = 100
    private static let shoppers = 400

    package var customerCount: Int { customers.count }
    package var changes: DemoChanges { watcher.changes }
    private var partitions: Int32 { Int32(inputs.count) }
    private static var now: Int64 { TrustedClock.systemClocks().real }

    /// `duration` is in milliseconds. `eventTopics` lists the topics that rfmd emits events to. All topics must exist.
    package init(_ brokers: any Brokers, duration: Int64, inputTopic: String, eventTopics: [String], seed: UInt64 = 1)
        throws(TransportFailure)
    {
        let counts = try brokers.topics()
        inputs = counts.partitions(of: inputTopic)
        producer = try brokers.producer(name: "shop")
        reader = try brokers.reader("shop")
        watcher = DemoWatcher(eventTopics.flatMap(counts.partitions))
        days = max(1, duration / DemoShop.dayMilliseconds)
        let lastDay = CivilTime.floorDivide(DemoShop.now + duration, CivilTime.millisecondsPerDay)
        // The overview compares the last 30 whole days with the 30 before, if the run is long enough to have both.
        generator = ShopperGenerator(
            seed: seed, shoppers: DemoShop.shoppers, start: (lastDay - days + 1) * CivilTime.millisecondsPerDay,
            slumpDay: days > 60 ? days - 31 : .max)
    }

    /// Sends one simulated day every `dayMilliseconds` and watches the output in between, until the simulation reaches
    /// the present or `isCancelled` returns true. Calls `show` with each line to print, and `afterDay` with each day's
    /// records, once they are stored.
    package func run(
        isCancelled: () -> Bool, show: (String) -> Void, afterDay: ([DemoRecord]) throws -> Void = { _ in }
    ) throws {
        let startedAt = TrustedClock.monotonic()
        for day in 1...days {
            if isCancelled() { break }
            var records = generator.nextDay()
            if day == days {
                let now = DemoShop.now
                records = records.filter { $0.occurredAt <= now } + generator.visits(at: now, partitions: partitions)
            }
            try send(records)
            try afterDay(records)
            let rest = startedAt + day * DemoShop.dayMilliseconds - TrustedClock.monotonic()
            if rest > 0 { usleep(UInt32(rest) * 1_000) }
            try watch(show: show)
        }
    }

    /// Simulates an email from a playbook (an automated campaign). The email reaches the shopper on the next simulated
    /// day. This method may be called from `afterDay`.
    package func mail(_ shopper: String, from playbook: String) { generator.mail(shopper, from: playbook) }

    /// Sends a few visits stamped with the current time. After `run`, they advance event time to match the wall clock.
    package func sendVisits() throws(TransportFailure) {
        try send(generator.visits(at: DemoShop.now, partitions: partitions))
    }

    /// Counts what rfmd has emitted since the last call, and shows a few of those events.
    package func watch(show: (String) -> Void) throws(TransportFailure) { try watcher.read(reader, show: show) }

    /// Returns the number of records that rfmd has not committed yet.
    package func lag() throws(TransportFailure) -> Int {
        sentEvents - Int(try reader.committed(inputs).values.reduce(0, +))
    }

    private func send(_ records: [DemoRecord]) throws(TransportFailure) {
        for record in records {
            try record.value.withUnsafeBufferPointer { value throws(TransportFailure) in
                try producer.send(
                    to: inputs[Int(record.partition(of: partitions))], key: record.key, value: .init(value),
                    headers: [], timestamp: record.occurredAt)
            }
            if record.kind != .bad { customers.insert(record.key) }
        }
        try producer.flush()
        sentEvents += records.count
    }
}
