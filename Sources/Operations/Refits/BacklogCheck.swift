// Checks, before a fit of the live state, that the daemon has caught up with its input topics. A model that is
// trained on a partly loaded order history would misrepresent the shop.
import Codec
import Config
import Intake
import Model
import Offline
import Settings
import Topics
import Worker

package enum BacklogCheck {
    /// How long to wait for the daemon to process the existing backlog, in ms.
    private static let timeoutMilliseconds: Int64 = 10_000

    /// Waits for the daemon to catch up. Returns why the state still lacks orders, or nil if it has them all.
    static func problem(_ configuration: Configuration) throws(TextFailure) -> String? {
        if try isPullingHistory(configuration) { return "the history of the orders has not been fetched yet" }
        return try partition(configuration).map { "the daemon has not processed the backlog in \($0) yet" }
    }

    /// Waits likewise before a manual fit. That is never refused, because a stopped daemon may need it in order to start.
    package static func warning(_ configuration: Configuration) -> String? {
        (try? problem(configuration)).map { "this fit may lack orders, because \($0)\n" }
    }

    private static func isPullingHistory(_ configuration: Configuration) throws(TextFailure) -> Bool {
        if configuration.settings.pulls.isEmpty { return false }
        let intake = IntakeTopic(name: configuration.outputs.intake, client: configuration.brokers(instance: "fit"))
        return try intake.client.ask(intake.sourceWatch(configuration)).isPullingHistory
    }

    /// Returns a partition that still has unprocessed records after the timeout, or nil if the daemon has caught up.
    package static func partition(_ configuration: Configuration) throws(TextFailure) -> TopicPartition? {
        let client = configuration.brokers(instance: "fit")
        // Check the intake (the mapping and repartition stage) first, because its output is one of the topics checked
        // next.
        if let source = try partition(of: configuration.sources.map(\.topic), client.ofIntake) { return source }
        return try partition(of: configuration.version.mappings.map(\.topic), client)
    }

    private static func partition(of topics: [String], _ client: any Brokers) throws(TextFailure)
        -> TopicPartition?
    {
        if topics.isEmpty { return nil }
        let partitions = topics.flatMap(try client.ask(client.topics()).partitions)
        let reader = try client.ask(client.reader())
        let lag = try client.ask(reader.lag(in: partitions, timeout: timeoutMilliseconds))
        for partition in partitions {
            if let offsets = lag[partition], try client.ask(hasRecord(partition, offsets, reader)) { return partition }
        }
        return nil
    }

    /// Returns true if the offset range contains a record. Lag alone does not prove that it does: an idle group does
    /// not commit past transaction markers, and offsets may also belong to aborted or deleted records.
    private static func hasRecord(
        _ partition: TopicPartition, _ offsets: Range<Int64>, _ reader: any TopicReader
    ) throws(TransportFailure) -> Bool {
        try reader.firstCommitted(in: partition, from: offsets.lowerBound, end: offsets.upperBound) != nil
    }
}
