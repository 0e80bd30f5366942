// Checks, before a fit of the live state, that the daemon has caught up with its input topics. A model that is
// trained on a partly loaded order history would misrepresent the shop.
import Codec
import Config
import Intake
import Model
import Offline
import Settings
import Threads
import Topics
import Worker

package enum BacklogCheck {
    /// How long to wait for the daemon to process the existing backlog, in ms.
    private static let timeoutMilliseconds: Int64 = 10_000

    /// Waits for the daemon to catch up. Returns why the state still lacks orders, or nil if it has them all.
    package static func problem(_ configuration: Configuration) throws(TextFailure) -> String? {
        if try isPullingHistory(configuration) { return "the history of the orders has not been fetched yet" }
        let partition = try partition(configuration, countsHeldRecords: false)
        return partition.map { "the daemon has not processed the backlog in \($0) yet" }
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
    package static func partition(_ configuration: Configuration, countsHeldRecords: Bool = true) throws(TextFailure)
        -> TopicPartition?
    {
        let client = configuration.brokers(instance: "fit")
        // Check the intake (the mapping and repartition stage) first, because its output is one of the topics checked
        // next.
        if let source = try partition(of: configuration.sources.map(\.topic), client.ofIntake) { return source }
        let inputs = configuration.version.mappings.map(\.topic)
        return try partition(of: inputs, client, heldBy: countsHeldRecords ? nil : configuration.outputs)
    }

    /// With `outputs`, a partition counts as read once its shard holds the next record back for the first fit.
    private static func partition(of topics: [String], _ client: any Brokers, heldBy outputs: OutputTopics? = nil)
        throws(TextFailure) -> TopicPartition?
    {
        if topics.isEmpty { return nil }
        let partitions = topics.flatMap(try client.ask(client.topics()).partitions)
        let reader = try client.ask(client.reader())
        defer { reader.close() }
        let deadline = TrustedClock.monotonic() + timeoutMilliseconds
        var lag = try client.ask(reader.lag(in: partitions, timeout: 0))
        for partition in partitions {
            while let offsets = lag[partition], try client.ask(reader.hasBacklog(in: partition, offsets, outputs)) {
                if TrustedClock.monotonic() > deadline { return partition }
                lag = try client.ask(reader.unread(of: lag, timeout: 200))
            }
        }
        return nil
    }
}

extension TopicReader {
    /// Returns true if the offset range contains a record. Lag alone does not prove that it does: an idle group does
    /// not commit past transaction markers, and offsets may also belong to aborted or deleted records.
    fileprivate func hasBacklog(in partition: TopicPartition, _ offsets: Range<Int64>, _ outputs: OutputTopics?)
        throws(TransportFailure) -> Bool
    {
        var wait: FirstFitWait?
        if let outputs {
            let last = try lastJournalRecord(in: TopicPartition(topic: outputs.journal, partition: partition.partition))
            wait = last.flatMap { FirstFitWait($0.genesis, clock: $0.clock, now: TrustedClock().now()) }
        }
        let mayBeControl = partition.topic == outputs?.events
        let isHeld = try firstCommitted(
            in: partition, from: offsets.lowerBound, end: offsets.upperBound,
            decode: { wait?.holds($0, mayBeControl: mayBeControl, headers: headers) == true })
        return isHeld == false
    }
}
