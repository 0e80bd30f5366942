// The environment for `rfmd demo`, which consists of a broker, a simulated shop that produces events, and a consumer of
// rfmd's output.
import CRDKafka
import Glibc
import Model

/// Runs the demo's environment. It is not thread-safe. To use it:
///
/// 1. Create a shop.
/// 2. Start a worker that connects to `bootstrap` and reads `inputTopic`, with native records, the event clock and the
///    same partition count for all topics.
/// 3. Call `run`, then call `watch` until the journal's offsets reach `sent.endOffsets`.
/// 4. Read `sent` and `changes`.
package final class DemoShop {
    package let partitions: Int32
    package let inputTopic: String
    let cluster: MockCluster
    private let producer: DemoProducer
    private let watcher: DemoWatcher
    private var generator: ShopperGenerator
    /// The number of simulated days. The last one is the real date at the end of the run.
    private let days: Int64

    /// The real time that one simulated day takes, in milliseconds.
    package static let dayMilliseconds: Int64 = 100

    package var bootstrap: String { cluster.bootstrap }
    package var sent: DemoSentCounts { producer.sent }
    package var changes: DemoChanges { watcher.changes }

    /// Starts the broker and creates all topics. `duration` is in milliseconds. `eventTopics` lists the topics that
    /// rfmd emits events to. `otherTopics` lists the other topics that rfmd writes, with their partition counts.
    package init(
        duration: Int64, partitions: Int32 = 4, inputTopic: String, eventTopics: [String],
        otherTopics: [(name: String, partitions: Int32)],
        seed: UInt64 = 1
    ) throws(TextFailure) {
        days = max(1, duration / DemoShop.dayMilliseconds)
        self.partitions = partitions
        self.inputTopic = inputTopic
        cluster = try MockCluster()
        try cluster.createTopics([inputTopic] + eventTopics, partitions: partitions)
        for (name, partitions) in otherTopics { try cluster.createTopics([name], partitions: partitions) }
        producer = try DemoProducer(cluster, topic: inputTopic, partitions: partitions)
        watcher = try DemoWatcher(cluster, topics: eventTopics, partitions: partitions)
        let lastDay = CivilTime.floorDivide(Clock.wall + duration, CivilTime.millisecondsPerDay)
        generator = ShopperGenerator(
            seed: seed, shoppers: DemoShop.shoppers(duration: duration),
            start: (lastDay - days + 1) * CivilTime.millisecondsPerDay)
    }

    package func addTopics(_ names: [String]) throws(TextFailure) {
        try cluster.createTopics(names, partitions: partitions)
    }

    /// Returns a shopper count that keeps a run of `duration` well within the mock cluster's retention limit.
    static func shoppers(duration: Int64) -> Int { Int(max(40, min(400, 400 * 60_000 / max(1, duration)))) }

    /// Sends one simulated day every `dayMilliseconds` and watches the output in between, until the simulation reaches
    /// the present or `isCancelled` returns true. Calls `show` with each line to print, and `afterDay` with each day's
    /// records. All records have been delivered when it returns.
    package func run(
        isCancelled: () -> Bool, show: (String) -> Void, afterDay: ([DemoRecord]) -> Void = { _ in }
    ) throws(TextFailure) {
        let startedAt = Clock.milliseconds
        for day in 1...days {
            if isCancelled() { break }
            var records = generator.nextDay()
            if day == days {
                let now = Clock.wall
                records = records.filter { $0.occurredAt <= now } + generator.visits(at: now, partitions: partitions)
            }
            try producer.send(records)
            afterDay(records)
            watch(milliseconds: startedAt + day * DemoShop.dayMilliseconds - Clock.milliseconds, show: show)
        }
        try producer.finish()
    }

    /// Simulates an email from a playbook (an automated campaign). The email reaches the shopper on the next simulated
    /// day. This method may be called from `afterDay`.
    package func mail(_ shopper: String, from playbook: String) { generator.mail(shopper, from: playbook) }

    /// Sends a few visits stamped with the current time. After `run`, they advance event time to match the wall clock.
    package func sendVisits() throws(TextFailure) {
        try producer.send(generator.visits(at: Clock.wall, partitions: partitions))
    }

    /// Watches the output topics for `milliseconds`. If the duration is zero or negative, it polls once without
    /// waiting.
    package func watch(milliseconds: Int64, show: (String) -> Void) {
        for line in watcher.watch(milliseconds: max(0, milliseconds)) { show(line) }
    }
}

enum Clock {
    /// The monotonic clock, in milliseconds.
    static var milliseconds: Int64 { read(CLOCK_MONOTONIC) }
    /// The UTC time, in milliseconds.
    static var wall: Int64 { read(CLOCK_REALTIME) }

    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000
    }
}
