// Creates the followers, the threads that keep a read-only copy of the daemon's state for queries. They need only the
// Kafka and snapshot settings, and read everything else from the journal, the topic in which the daemon records each
// committed batch.
import Config
import Folders
import Glibc
import Settings
import SnapshotStore
import Threads
import Worker

struct FollowerSetup {
    let configuration: Configuration
    let client: any Brokers
    /// The folder for replay mismatch reports.
    let reportFolder: String
    let observe: @Sendable (FollowerEvent) -> Void

    /// Returns the followers, or nil if the journal topic does not exist yet.
    func makeFollowers(_ partitions: [String: Int32]) throws(SnapshotFailure) -> [Follower]? {
        let topics = configuration.outputs
        guard let count = partitions[topics.journal], count > 0 else { return nil }
        let clock = TrustedClock(configuration.settings)
        let storage = try FileSnapshotStorage(
            following: configuration.settings.snapshots.folder.value, diagnosticsFolder: reportFolder)
        // The daemon may later get an intake, the stage that maps source records and repartitions them by customer.
        let intake = client.watchIntake(topics, isDormant: configuration.sources.isEmpty)
        let threads = min(Int32(max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)))), count)
        return (0..<threads).map { [client, observe] number in
            var options = FollowerOptions(
                number: Int(number), shards: stride(from: number, to: count, by: Int(threads)).map { $0 },
                group: client.group, topics: topics)
            options.bounds.maxBufferedBytes = max(FollowerSetup.maxBufferedBytes / Int(count), 64 << 10)
            let name = "\(client.instance)-\(number)"
            let prefetch = PrefetchLimits(followedPartitions: options.shards.count * 2)
            var ports = FollowerPorts(
                source: { () throws(TransportFailure) in
                    try client.consumer(name: name, prefetch: prefetch, intake: intake, clock: clock)
                },
                reader: { () throws(TransportFailure) in try client.reader("\(number)-reader") },
                executors: ThreadExecutorFactory(), storage: storage, clock: clock, observe: observe)
            ports.copies = configuration.snapshotTopic
            return Follower(options, ports)
        }
    }

    /// The buffer limit, across all shards, for fetched records that are not yet part of a batch.
    private static let maxBufferedBytes = 64 << 20
}
