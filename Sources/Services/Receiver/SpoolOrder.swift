// Keeps the order of arrival among the spool's topics. Otherwise a tracker's login could overtake an order from an hour
// before it, when a backlog is forwarded after an outage.
import Worker

/// The topic with the oldest record holds the others back, unless Kafka answers and still does not take that record.
struct SpoolOrder {
    /// The oldest record of a topic. `arrivedAt` is in ms.
    struct Head: Equatable {
        var topic: String
        var offset: Int64
        var arrivedAt: Int64
    }

    /// How long a record may hold the others back while Kafka answers, in ms. It exceeds the 10 s that librdkafka may take
    /// to reconnect after an outage.
    private static let patience: Int64 = 15_000
    private static let probeInterval: Int64 = 2_000

    private let brokers: any Brokers
    /// The heads that hold later records back, oldest first.
    private var holders: [Head] = []
    /// The heads that Kafka does not take, for example because their topic is missing.
    private var stuck: [String: Head] = [:]
    /// Records that arrived within this many ms may overtake each other, as vendors' requests do anyway. It grows with
    /// their age, so that the backlog of a busy day takes thousands of round trips, and not one for each second.
    private var tolerance: Int64 = 0
    /// The record that others are waiting for. The times are monotonic.
    private var awaited: (head: Head, answersSince: Int64, probedAt: Int64)?

    init(_ brokers: any Brokers) { self.brokers = brokers }

    /// Returns the latest arrival that may be sent to `topic` now.
    func limit(for topic: String) -> Int64 {
        holders.first { $0.topic != topic }.map { $0.arrivedAt + tolerance } ?? .max
    }

    /// Takes the heads of all topics that have records. During an outage, this may wait a few seconds for Kafka.
    /// `time` is from the clock of the arrivals, and `now` is monotonic.
    mutating func update(_ heads: [Head], time: Int64, now: Int64) {
        holders = heads.filter { stuck[$0.topic] != $0 }.sorted { $0.arrivedAt < $1.arrivedAt }
        tolerance = max(1_000, (time - (holders.first?.arrivedAt ?? time)) / 1_000)
        guard let oldest = holders.first, heads.contains(where: { $0.arrivedAt > limit(for: $0.topic) }) else {
            awaited = nil
            return
        }
        guard let awaited, awaited.head == oldest else {
            awaited = (oldest, now, now)
            return
        }
        if now < awaited.probedAt + Self.probeInterval { return }
        let topics = try? brokers.partitionCounter(of: [oldest.topic])()
        self.awaited = (oldest, topics == nil ? now : awaited.answersSince, now)
        if let topics, topics.isEmpty || now >= awaited.answersSince + Self.patience { stuck[oldest.topic] = oldest }
    }
}
