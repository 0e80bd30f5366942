// Checks the intake's consumer lag before an import is sent. The intake is the mapping and repartition stage. The
// import must reuse the customer ids from the live topics, and those ids are not known until the intake has caught up.
import Glibc
import Intake
import KafkaTransport
import Model
import Settings
import Worker

struct IntakeLag {
    private let configuration: Configuration
    /// How long to wait for the intake to read records that have just arrived, in milliseconds.
    private static let timeoutMilliseconds: Int64 = 5_000

    init(_ configuration: Configuration) { self.configuration = configuration }

    /// Returns the total number of records that the intake has not read, along with one of the lagging input topics.
    /// Returns nil if there is no lag.
    func unreadRecords(in live: LiveTopics) throws(CommandFailure) -> (topic: String, count: Int64)? {
        do throws(TransportFailure) { return try waitForIntake(live) } catch {
            throw LiveTopics.failure(error, configuration.settings.kafka.bootstrap)
        }
    }

    private func waitForIntake(_ live: LiveTopics) throws(TransportFailure) -> (topic: String, count: Int64)? {
        let partitions = configuration.inputSources.flatMap { source in
            (0..<(live.partitions(of: source.topic) ?? 0)).map { TopicPartition(topic: source.topic, partition: $0) }
        }
        if partitions.isEmpty { return nil }
        var client = ClientOptions(configuration, instance: "import")
        client.group = Service.intakeGroup(client.group)
        let reader = try PartitionReader(client, name: client.instance)
        defer { reader.close() }
        var lagging: [TopicPartition: (first: Int64, end: Int64)] = [:]
        for (partition, end) in try reader.lastStableOffsets(of: partitions) {
            let first = try reader.range(of: partition).first
            if first < end { lagging[partition] = (first, end) }
        }
        let until = TrustedClock.monotonic() + IntakeLag.timeoutMilliseconds
        while true {
            let offsets = try reader.committed(Array(lagging.keys))
            lagging = lagging.filter { offsets[$0.key, default: 0] < $0.value.end }
            if lagging.isEmpty { return nil }
            if TrustedClock.monotonic() > until {
                let count = lagging.reduce(0) { sum, input in
                    sum + input.value.end - max(input.value.first, offsets[input.key, default: 0])
                }
                return (lagging.keys.map(\.topic).min() ?? "", count)
            }
            usleep(200_000)
        }
    }
}
