// Loads the daemon's committed shards from the real topics and the snapshots.
import SnapshotStore
import Threads
import Worker

extension CommittedShards {
    /// `progress` is called repeatedly while a shard is loaded.
    package init(
        _ topics: OutputTopics, _ client: any Brokers, _ reader: any LogReader, _ storage: FileSnapshotStorage,
        copies: SnapshotTopic?,
        progress: @escaping () -> Void
    ) {
        let clock = TrustedClock()
        self.init(
            group: client.group, topics: topics, storage: storage, copies: copies, reader: reader,
            makeSource: { () throws(TransportFailure) in
                try client.consumer(name: "backup", prefetch: PrefetchLimits(followedPartitions: 2), clock: clock)
            }, executors: ThreadExecutorFactory(), clock: clock, progress: progress)
    }
}
