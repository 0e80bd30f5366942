// The state of one simulated run: the brokers, the disk, the processes, and the facts that are needed to check the
// invariants afterwards. Some runs have an intake, the stage that maps and repartitions source topics.
import Codec
import Model
import Threads
import Worker

/// This class can be `Sendable` because a simulation is single-threaded.
final class World: @unchecked Sendable {
    static let group = "shop"
    static let source = "/rfmd/simulated/shop"
    static let outputs = OutputTopics(
        ladders: [:], warnings: "rfm.churn-warnings", deadLetters: "rfm.dead-letters", journal: "rfm.journal",
        versions: "rfm.versions")
    /// The partition in which the intake stores its state.
    static let intakeStatePartition = TopicPartition(topic: outputs.intake, partition: 0)
    static let eventTopics = [
        "rfm.tier-changes", "rfm.lifecycle-changes", "rfm.value-changes", "rfm.worth-changes", "rfm.churn-warnings",
        outputs.downgrades, outputs.tags, outputs.actions, outputs.trials, outputs.identity,
    ]
    /// The true time at the start of a run. It is 20 s before midnight, so that most runs cross a day boundary.
    static let startTime: Int64 = 1_772_409_580_000

    private(set) var options: Options
    let sourceOptions: SourceOptions
    let versions: [Version]
    let trace: Trace
    let random: SeededRandom
    let scheduler: Scheduler
    let cluster: SimulatedCluster
    private(set) var disk: SimulatedDisk!
    private(set) var fitPublisher: FitPublisher!
    private(set) var editPublisher: EditPublisher!
    private(set) var ruleFiles: RuleFiles!
    let mutation: Mutation?

    private var consumers: [SimulatedSource] = []
    /// Every process that was ever started. They are kept because their timers and requests may outlive them.
    private var processes: [SimulatedProcess] = []
    /// The partitions that the workers and the intake read. A record's handle contains its partition's index in this
    /// list.
    private var inputs: [TopicPartition] = []
    /// The partitions that the intake reads.
    private(set) var sourcePartitions: [TopicPartition] = []
    /// The offsets of source records that were deleted before the intake had committed past them.
    private(set) var lostSourceRecords: [TopicPartition: [Range<Int64>]] = [:]
    /// The customers of those that were deleted before the intake's first commit. No restore can know of that loss.
    private(set) var customersLostBeforeIntake: [String] = []
    /// The true time at which each new partition was added to a source, in ms.
    private(set) var partitionCreationTimes: [TopicPartition: Int64] = [:]
    /// All responses to end offset requests, by partition.
    private(set) var endOffsetSamples: [TopicPartition: [EndOffsetSample]] = [:]
    /// The customer action in each source record, keyed by the record's Kafka timestamp. It is empty unless the run
    /// merges customer ids.
    var customerActions: [Int64: CustomerAction] = [:]
    var imports: [LogEntry] = []
    var isSendingWrongFile = false
    /// The true times at which `--rebuild` accepted a loss, or a shard began again because no trace of it was left.
    private(set) var rebuildTimes: [Int64] = []
    /// True while the schema registry is unavailable.
    var isRegistryDown = false
    /// The percentage of responses that are lost.
    var lostResponsePercent = 0
    /// The percentage of commits whose request or response is lost on every attempt.
    var inDoubtCommitPercent = 0
    /// The largest forward clock skew that a correct worker may have accepted, in ms.
    var maxTrustedSkew: Int64 = 50
    /// The note of the time that the processes share. Only a script sets it, because no random jump is a leap.
    var knownTime: KnownTime?

    // The results of the run, for the auditor and for the report.
    var statistics = Statistics()
    /// The true time of the latest disruption, in ms. A disruption is a worker starting a new session, being fenced, or
    /// detecting a hung producer. For a hung producer, the time may be in the future.
    private(set) var lastDisruption = Int64.min
    private(set) var violations: [String] = []
    var onEnd: (SimulatedProcess, [WorkerEnding]) -> Void = { _, _ in }
    var onDeath: (SimulatedProcess) -> Void = { _ in }

    init(_ options: Options, mutation: Mutation?, printTraceLine: ((String) -> Void)?) {
        self.options = options
        sourceOptions = SourceOptions(options)
        self.mutation = mutation
        versions = (0...2).map { SimulatedRules.version($0, options) }
        trace = Trace(printTraceLine: printTraceLine)
        random = SeededRandom(options.seed, 2)
        scheduler = Scheduler(from: World.startTime, random: SeededRandom(options.seed, 3), trace: trace)
        cluster = SimulatedCluster(scheduler, random: SeededRandom(options.seed, 4))
        disk = SimulatedDisk(self, random: SeededRandom(options.seed, 5))
        for topic in options.topics + World.eventTopics + [World.outputs.deadLetters, World.outputs.journal] {
            cluster.create(topic, partitions: options.shards)
        }
        cluster.create(World.outputs.versions, partitions: 1)
        if options.hasProfiles { cluster.create(World.outputs.profiles, partitions: options.shards) }
        if options.copies != nil { cluster.create(World.outputs.snapshots, partitions: options.shards) }
        cluster.messageBytes = options.messageBytes
        cluster.deadLetterTopic = World.outputs.deadLetters
        cluster.transactionMilliseconds = options.transactionMilliseconds
        cluster.group.sessionMilliseconds = options.sessionMilliseconds
        for topic in options.topics {
            cluster.group.partitions[topic] = options.shards
            for index in 0..<options.shards { inputs.append(TopicPartition(topic: topic, partition: index)) }
        }
        for partition in inputs { watch(partition) }
        // Followers (read-only replicas) also wait for records in the journal, the topic that describes each committed
        // batch.
        for index in 0..<options.shards { watch(TopicPartition(topic: World.outputs.journal, partition: index)) }
        if options.hasIntake { createSources() }
        scheduleSessionExpiry()
        fitPublisher = FitPublisher(self)
        editPublisher = EditPublisher(self)
        ruleFiles = RuleFiles(self)
    }

    /// The topics that rfmd creates, with their partition counts.
    var ownTopics: [(name: String, count: Int32)] {
        let topics = World.outputs
        var (sharded, single) = (World.eventTopics + [topics.deadLetters, topics.journal], [topics.versions])
        if options.hasIntake { (sharded, single) = (sharded + [topics.events], single + [topics.intake]) }
        if options.hasIdentity {
            (sharded, single) = (sharded + [topics.relay], single + [topics.erased, topics.requests])
        }
        if options.hasProfiles { sharded.append(topics.profiles) }
        if options.copies != nil { sharded.append(topics.snapshots) }
        return sharded.map { ($0, options.shards) } + single.map { ($0, 1) }
    }

    /// The partitions that the workload writes.
    var producedLogs: [PartitionLog] {
        (options.topics.filter { $0 != World.outputs.events } + sourceOptions.topics.map(\.name)).flatMap(cluster.logs)
    }

    func customer(of entry: LogEntry) -> String { customerActions[entry.timestamp]?.customer ?? entry.keyText }

    var importTopic: String { options.hasIdentity ? World.outputs.requests : World.outputs.events }

    func sendImport(_ entry: LogEntry) {
        guard let key = entry.key, let count = cluster.topics[importTopic] else { return }
        let log = cluster.logs(of: importTopic)[Int(KeyPartitioner.murmur2.partition(of: key, among: count))]
        trace.record(scheduler.now, "import of \(entry.timestamp) for \(entry.keyText): \(log.partition) \(log.end)")
        log.append(entry)
    }

    /// Configures another partition count. The topics report their old counts until a restore prepares them.
    func resize(to shards: Int32) {
        let counts = cluster.topics
        (options.shards, cluster.group.partitions[World.outputs.events]) = (shards, shards)
        for (name, count) in ownTopics {
            for partition in (0..<count).map({ TopicPartition(topic: name, partition: $0) })
            where cluster.logs[partition] == nil {
                cluster.create(partition)
                inputs.append(partition)
                watch(partition)
            }
        }
        cluster.topics = counts
    }

    private func watch(_ partition: TopicPartition) {
        cluster.log(partition).onStableOffsetAdvanced = { [unowned self] in
            for consumer in consumers { consumer.notifyOfRecords(partition) }
        }
    }

    // MARK: Intake sources

    private func createSources() {
        cluster.create(World.outputs.intake, partitions: 1)
        cluster.intakeGroup.sessionMilliseconds = options.sessionMilliseconds
        cluster.intakeGroup.partitions[World.outputs.intake] = 1
        for (name, partitions) in sourceOptions.topics {
            for index in 0..<partitions { addSource(TopicPartition(topic: name, partition: index)) }
        }
        if options.hasIdentity { cluster.create(World.outputs.erased, partitions: 1) }
        for partition in relayPartitions {
            cluster.create(partition)
            inputs.append(partition)
            watch(partition)
        }
        guard let growsAfter = sourceOptions.growsAfter else { return }
        scheduler.after(growsAfter) { [unowned self] in
            let new = TopicPartition(topic: sourceOptions.topics[0].name, partition: sourceOptions.topics[0].partitions)
            trace.record(scheduler.now, "\(new) is added")
            partitionCreationTimes[new] = scheduler.now
            addSource(new)
        }
    }

    private func addSource(_ partition: TopicPartition) {
        cluster.create(partition)
        inputs.append(partition)
        sourcePartitions.append(partition)
        watch(partition)
    }

    /// Returns the next offset that the intake will read from a source partition, according to its last committed
    /// state.
    func committedOffset(ofSource partition: TopicPartition) -> Int64 {
        let name = Array("positions/\(partition.topic)".utf8)
        let stateRecord = cluster.log(World.intakeStatePartition).entries.last { entry in
            entry.isVisible && entry.key.map { $0.elementsEqual(name) } == true
        }
        guard let value = stateRecord?.value else { return 0 }
        let offsets = String(decoding: value, as: UTF8.self).split(separator: " ").compactMap { Int64($0) }
        return offsets.indices.contains(Int(partition.partition)) ? offsets[Int(partition.partition)] : 0
    }

    func recordLoss(_ partition: TopicPartition, _ offsets: Range<Int64>) {
        lostSourceRecords[partition, default: []].append(offsets)
        guard cluster.everCommitted(in: World.outputs.intake).isEmpty else { return }
        let records = cluster.log(partition).committed(from: offsets.lowerBound, below: offsets.upperBound)
        customersLostBeforeIntake += records.map { customer(of: $0.entry) }
    }

    /// True if the intake has consumed every source record and every customer state relayed for a merge, and neither
    /// the relay topic nor the events topic has an open transaction.
    var hasReadSources: Bool {
        (sourcePartitions + relayPartitions).allSatisfy { partition in
            let log = cluster.log(partition)
            return log.nextCommittedOffset(from: max(log.start, committedOffset(ofSource: partition))) == nil
        }
            && relayPartitions.allSatisfy { !cluster.log($0).hasOpenTransactions }
            && (sourcePartitions.isEmpty
                || (0..<options.shards).allSatisfy {
                    !cluster.log(TopicPartition(topic: World.outputs.events, partition: $0)).hasOpenTransactions
                })
    }

    private func scheduleSessionExpiry() {
        scheduler.after(200) { [unowned self] in
            if !cluster.isDown { for group in cluster.groups { group.expireSessions() } }
            scheduleSessionExpiry()
        }
    }

    // MARK: Record handles (a RawRecord refers to its message by an opaque pointer)

    func handle(_ partition: TopicPartition, _ offset: Int64) -> OpaquePointer? {
        guard let index = inputs.firstIndex(of: partition) else { return nil }
        return OpaquePointer(bitPattern: (index + 1) << 40 | Int(offset))
    }

    func entry(_ message: OpaquePointer?) -> LogEntry? {
        guard let message else { return nil }
        let handle = Int(bitPattern: message)
        return cluster.log(inputs[handle >> 40 - 1]).originalEntries[handle & (1 << 40 - 1)]
    }

    // MARK: Notifications from the components

    func add(_ process: SimulatedProcess) { processes.append(process) }

    func add(_ consumer: SimulatedSource) { consumers.append(consumer) }

    func remove(_ consumer: SimulatedSource) { consumers.removeAll { $0 === consumer } }

    func recordEndOffset(_ partition: TopicPartition, _ sample: EndOffsetSample) {
        endOffsetSamples[partition, default: []].append(sample)
    }

    func recordEvent(_ event: WorkerEvent) {
        switch event {
        case .reset: recordDisruption()
        case .rebuilt, .sourceLost: rebuildTimes.append(scheduler.now)
        case .recovered(let shard, .newGenesis, _)
        where !cluster.logs(of: World.outputs.journal)[Int(shard)].previousLogs.isEmpty:
            rebuildTimes.append(scheduler.now)
        default: break
        }
        statistics.record(event)
    }

    func recordDisruption(for milliseconds: Int64 = 0) {
        lastDisruption = max(lastDisruption, scheduler.now + milliseconds)
    }

    func processEnded(_ process: SimulatedProcess, _ endings: [WorkerEnding]) {
        trace.record(scheduler.now, "\(process.name): ended: \(endings)")
        onEnd(process, endings)
    }

    func processDied(_ process: SimulatedProcess) { onDeath(process) }

    func report(_ violation: String) {
        trace.record(scheduler.now, "violation: \(violation)")
        violations.append(violation)
    }

    /// Ends the run: kills all processes and breaks the reference cycles.
    func dispose() {
        for process in processes {
            process.kill()
            scheduler.unwind(process)
            process.dispose()
        }
        processes = []
        consumers = []
        onEnd = { _, _ in }
        onDeath = { _ in }
        for log in cluster.logs.values + cluster.deletedLogs { log.onStableOffsetAdvanced = {} }
    }
}
