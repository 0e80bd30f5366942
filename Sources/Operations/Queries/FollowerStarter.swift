// Starts the followers, the threads that keep a read-only copy of the daemon's state. They can start only once the
// daemon has created the journal, the topic of committed batches that they replay.
import Config
import Model
import Offline
import Reporting
import Telemetry
import Threads
import Worker

package final class FollowerStarter {
    private let setup: FollowerSetup
    private let partitionCounter: TopicPartitionCounter
    private var nextAttemptAt: Int64 = 0
    package private(set) var hasStarted = false
    /// The partition count of each topic, or nil until the journal exists.
    package private(set) var partitions: [String: Int32]?
    /// The time between attempts, in milliseconds.
    private static let retryIntervalMilliseconds: Int64 = 1_000

    package init(_ configuration: Configuration, reportFolder: String, _ log: FollowerLog) {
        let client = configuration.brokers(
            instance: "\(configuration.instance)-cockpit", onLog: log.logger.librdkafkaHandler())
        setup = FollowerSetup(
            configuration: configuration, client: client, reportFolder: reportFolder, observe: { log.observe($0) })
        partitionCounter = TopicPartitionCounter(client)
    }

    /// Tries to start the followers. Call it a few times a second. It blocks for several seconds if the brokers are
    /// unreachable.
    package func poll(_ shards: FollowedShards) {
        guard !hasStarted, TrustedClock.monotonic() >= nextAttemptAt else { return }
        let journal = setup.configuration.outputs.journal
        do throws(TransportFailure) {
            let partitionCounts = try partitionCounter.fetch()
            do throws(SnapshotFailure) {
                if let followers = try setup.makeFollowers(partitionCounts) {
                    shards.start(followers)
                    (hasStarted, partitions) = (true, partitionCounts)
                } else {
                    shards.wait(
                        for:
                            "there is no journal '\(journal)' yet, because the daemon has not started: 'rfmd status' says why"
                    )
                }
            } catch { shards.wait(for: error.text) }
        } catch { shards.wait(for: setup.client.failure(error).text) }
        nextAttemptAt = TrustedClock.monotonic() + FollowerStarter.retryIntervalMilliseconds
    }
}
