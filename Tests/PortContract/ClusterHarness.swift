// The test environment for an implementation of `Brokers`, which Kafka and the embedded log have and the simulator lacks.
import Threads
import Worker

package protocol ClusterHarness: BrokerHarness {
    /// The clause's consumer group, and the prefix of its topics.
    var name: String { get }
    var trustedClock: TrustedClock { get }
    /// The harness stops these when it is released.
    var watches: [any IntakeWatch] { get set }

    func brokers(_ instance: String) -> any Brokers
    /// Returns once the topics can be written.
    func create(_ topics: [String], partitions: Int32, configuration: [(String, String)]) throws
    /// Starts `rfmd run` on `input` in the clause's group, calls `body` once it is working, and then stops it. Its only
    /// worker has the same producer name as `sink(instance)`.
    func whileDaemonRuns(_ instance: String, _ body: () throws -> Void) throws
}

extension ClusterHarness {
    package var input: String { "\(name).in" }
    package var output: String { "\(name).out" }
    package var sizeLimited: String { "\(name).size-limited" }
    package var clock: Int64 { trustedClock.now() }

    /// Creates the topics that every clause begins with.
    package func createTopics() throws {
        try create([input, output], partitions: 2, configuration: [])
        try create([sizeLimited], partitions: 2, configuration: [("max.message.bytes", "2000")])
    }

    package func source(_ instance: String) throws -> any RecordSource {
        try brokers(instance).consumer(
            name: "\(instance)-0", joining: Subscription([input]), prefetch: PrefetchLimits(partitions: 64),
            intake: nil, clock: trustedClock)
    }

    package func sink(_ instance: String) throws -> any TransactionSink {
        try brokers(instance).transactionalProducer(name: "\(instance)-0", messageBytes: 1 << 20)
    }

    package func reader() throws -> any LogReader { try topicReader() }

    package func deleteRecords(before offset: Int64, of partition: TopicPartition) throws {
        try admin().deleteRecords(before: [(partition, offset)])
    }

    package func createIntakeTopics() throws -> OutputTopics {
        var topics = OutputTopics(ladders: [:], warnings: "", deadLetters: "", journal: "", versions: "")
        (topics.events, topics.intake) = ("\(name).events", "\(name).intake")
        try create([topics.events, topics.intake], partitions: 1, configuration: [])
        return topics
    }

    package func follower(watching topics: OutputTopics) throws -> any RecordSource {
        let brokers = brokers("follower")
        let watch = brokers.watchIntake(topics, isDormant: false)
        watches.append(watch)
        return try brokers.consumer(
            name: "follower", prefetch: PrefetchLimits(followedPartitions: 2), intake: watch, clock: trustedClock)
    }

    package func pause() { trustedClock.sleep(15) }

    func admin() throws -> any TopicAdmin { try brokers("admin").admin() }

    func topicReader() throws -> any TopicReader { try brokers("reader").reader() }

    /// Returns all records of a partition, with their headers.
    func readWithHeaders(_ partition: TopicPartition) throws -> [ReadRecord] {
        let reader = try topicReader()
        var found: [ReadRecord] = []
        try reader.read(
            partition, from: 0, end: reader.range(of: partition).end, progress: {},
            body: { found.append(ReadRecord($0, headers: reader.headers(of: $0))) })
        return found
    }
}
