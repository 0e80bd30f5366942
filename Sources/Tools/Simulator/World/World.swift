// The state of one run: the brokers, the disk, the processes, and the facts that the auditor needs about them.
import Codec
import Model
import Worker

/// This class can be `Sendable` because a simulation is single-threaded.
final class World: @unchecked Sendable {
    static let group = "shop"
    static let source = "/rfmd/simulated/shop"
    static let outputs = OutputTopics(
        ladders: [:], warnings: "rfm.churn-warnings", deadLetters: "rfm.dead-letters", journal: "rfm.journal",
        versions: "rfm.versions")
    /// The partition in which the intake stores its state.
    static let intakeNotes = TopicPartition(topic: outputs.intake, partition: 0)
    static let eventTopics = ["rfm.tier-changes", "rfm.lifecycle-changes", "rfm.value-changes", "rfm.churn-warnings"]
    /// The true time at the start of a run. It is 20 s before midnight, so that most runs cross a day boundary.
    private static let begin: Int64 = 1_772_409_580_000

    let options: Options
    let sourceOptions: SourceOptions
    let versions: [Version]
    let trace: Trace
    let dice: SeededRandom
    let schedule: Schedule
    let cluster: SimulatedCluster
    private(set) var disk: SimulatedDisk!
    let mutation: Mutation?

    private var sources: [SimulatedSource] = []
    /// Every process that was ever started. They are kept because their timers and requests may outlive them.
    private var processes: [SimulatedProcess] = []
    private var inputs: [TopicPartition] = []
    /// The partitions that the intake reads.
    private(set) var sourcePartitions: [TopicPartition] = []
    /// The offsets of source records that were deleted before the intake had committed them as read.
    private(set) var losses: [TopicPartition: [Range<Int64>]] = [:]
    /// The true time at which each new partition was added to a source, in ms.
    private(set) var births: [TopicPartition: Int64] = [:]
    /// All responses to end offset requests, by partition.
    private(set) var answers: [TopicPartition: [EndAnswer]] = [:]
    /// True while the schema registry is unavailable.
    var isRegistryAway = false
    /// The percentage of responses that are lost. `inDoubtCommitPercent` is the percentage of commits whose request or
    /// response is lost on every attempt.
    var lostAnswers = 0
    var doubtfulCommits = 0
    /// The maximum by which a clock that a worker may rightly trust is ahead of true time, in ms.
    var mostSkew: Int64 = 50

    // The results of the run, for the auditor and for the report.
    var statistics = Statistics()
    /// The true time of the latest disruption, in ms: a worker started a new session, was fenced, or will have detected
    /// that its producer hangs.
    private(set) var lastTrouble = Int64.min
    private(set) var problems: [String] = []
    var onEnd: (SimulatedProcess, [WorkerEnding]) -> Void = { _, _ in }
    var onDeath: (SimulatedProcess) -> Void = { _ in }

    init(_ options: Options, mutation: Mutation?, show: ((String) -> Void)?) {
        self.options = options
        sourceOptions = SourceOptions(options)
        self.mutation = mutation
        versions = (0...2).map { Rulebook.version($0, options) }
        trace = Trace(show: show)
        dice = SeededRandom(options.seed, 2)
        schedule = Schedule(from: World.begin, dice: SeededRandom(options.seed, 3), trace: trace)
        cluster = SimulatedCluster(schedule, dice: SeededRandom(options.seed, 4))
        disk = SimulatedDisk(self, dice: SeededRandom(options.seed, 5))
        for topic in options.topics + World.eventTopics + [World.outputs.deadLetters, World.outputs.journal] {
            cluster.create(topic, partitions: options.shards)
        }
        cluster.create(World.outputs.versions, partitions: 1)
        cluster.messageBytes = options.messageBytes
        cluster.letters = World.outputs.deadLetters
        cluster.transactionMilliseconds = options.transactionMilliseconds
        cluster.group.sessionMilliseconds = options.sessionMilliseconds
        for topic in options.topics {
            cluster.group.partitions[topic] = options.shards
            for index in 0..<options.shards { inputs.append(TopicPartition(topic: topic, partition: index)) }
        }
        for partition in inputs { watch(partition) }
        // Followers also wait for records in the journal.
        for index in 0..<options.shards { watch(TopicPartition(topic: World.outputs.journal, partition: index)) }
        if options.hasIntake { beginSources() }
        keepSessions()
    }

    private func watch(_ partition: TopicPartition) {
        cluster.log(partition).onStable = { [unowned self] in
            for source in sources { source.noteArrival(partition) }
        }
    }

    // MARK: Intake sources

    private func beginSources() {
        cluster.create(World.outputs.intake, partitions: 1)
        cluster.intakeGroup.sessionMilliseconds = options.sessionMilliseconds
        cluster.intakeGroup.partitions[World.outputs.intake] = 1
        for (name, partitions) in sourceOptions.topics {
            for index in 0..<partitions { addSource(TopicPartition(topic: name, partition: index)) }
        }
        guard let growsAfter = sourceOptions.growsAfter else { return }
        schedule.after(growsAfter) { [unowned self] in
            let new = TopicPartition(topic: sourceOptions.topics[0].name, partition: sourceOptions.topics[0].partitions)
            trace.note(schedule.now, "\(new) is added")
            births[new] = schedule.now
            addSource(new)
        }
    }

    private func addSource(_ partition: TopicPartition) {
        cluster.create(partition)
        inputs.append(partition)
        sourcePartitions.append(partition)
        watch(partition)
    }

    /// Returns the next offset that the intake reads from a source partition, according to its last committed state.
    func position(ofSource partition: TopicPartition) -> Int64 {
        let name = Array("positions/\(partition.topic)".utf8)
        let note = cluster.log(World.intakeNotes).entries.last { entry in
            entry.isVisible && entry.key.map { $0.elementsEqual(name) } == true
        }
        guard let value = note?.value else { return 0 }
        let offsets = String(decoding: value, as: UTF8.self).split(separator: " ").compactMap { Int64($0) }
        return offsets.indices.contains(Int(partition.partition)) ? offsets[Int(partition.partition)] : 0
    }

    func noteLoss(_ partition: TopicPartition, _ offsets: Range<Int64>) {
        losses[partition, default: []].append(offsets)
    }

    /// True if the intake has consumed every source record, and no open transaction hides any of its events.
    var hasReadSources: Bool {
        sourcePartitions.allSatisfy { partition in
            let log = cluster.log(partition)
            return log.next(from: max(log.start, position(ofSource: partition))) == nil
        }
            && (sourcePartitions.isEmpty
                || (0..<options.shards).allSatisfy {
                    !cluster.log(TopicPartition(topic: World.outputs.events, partition: $0)).hasOpenTransactions
                })
    }

    private func keepSessions() {
        schedule.after(200) { [unowned self] in
            if !cluster.isAway { for group in cluster.groups { group.expireSessions() } }
            keepSessions()
        }
    }

    // MARK: Record handles (a RawRecord refers to its message by an opaque pointer)

    func number(_ partition: TopicPartition, _ offset: Int64) -> OpaquePointer? {
        guard let index = inputs.firstIndex(of: partition) else { return nil }
        return OpaquePointer(bitPattern: (index + 1) << 40 | Int(offset))
    }

    func entry(_ message: OpaquePointer?) -> LogEntry? {
        guard let message else { return nil }
        let number = Int(bitPattern: message)
        return cluster.log(inputs[number >> 40 - 1]).original[number & (1 << 40 - 1)]
    }

    // MARK: Notifications from the components

    func add(_ process: SimulatedProcess) { processes.append(process) }

    func add(_ source: SimulatedSource) { sources.append(source) }

    func remove(_ source: SimulatedSource) { sources.removeAll { $0 === source } }

    func noteAnswer(_ partition: TopicPartition, _ answer: EndAnswer) { answers[partition, default: []].append(answer) }

    func noteEvent(_ event: WorkerEvent) {
        if case .reset = event { noteTrouble() }
        statistics.note(event)
    }

    func noteTrouble(for milliseconds: Int64 = 0) { lastTrouble = max(lastTrouble, schedule.now + milliseconds) }

    func processEnded(_ process: SimulatedProcess, _ endings: [WorkerEnding]) {
        trace.note(schedule.now, "\(process.name): ended: \(endings)")
        onEnd(process, endings)
    }

    func processDied(_ process: SimulatedProcess) { onDeath(process) }

    func report(_ problem: String) {
        trace.note(schedule.now, "violation: \(problem)")
        problems.append(problem)
    }

    /// Ends the run: kills all processes and breaks the reference cycles.
    func dispose() {
        for process in processes {
            process.kill()
            schedule.unwind(process)
            process.dispose()
        }
        processes = []
        sources = []
        onEnd = { _, _ in }
        onDeath = { _ in }
        for log in cluster.logs.values { log.onStable = {} }
    }
}

/// Counters that show how much of the possible behaviour a run has covered.
public struct Statistics: Sendable {
    public var seeds = 0
    public var steps = 0
    public var milliseconds: Int64 = 0
    public var records = 0
    public var events = 0
    public var letters = 0
    public var batches = 0
    public var kills = 0
    public var resets = 0
    public var fromSnapshot = 0
    public var fromGenesis = 0
    public var fromMemory = 0
    public var redone = 0
    public var snapshots = 0
    public var unusable = 0
    public var rebuilds = 0
    public var refusals = 0
    public var jumps = 0
    public var versions = 0
    /// How often a process became the intake, had to wait at a source record, and skipped lost source records.
    public var intakes = 0
    public var intakeWaits = 0
    public var sourcesLost = 0
    /// How often a follower was queried, and how often it dropped a shard.
    public var asked = 0
    public var letGo = 0

    public init() {}

    mutating func note(_ event: WorkerEvent) {
        switch event {
        case .reset: resets += 1
        case .recovered(_, let point, let batches):
            redone += batches
            switch point {
            case .newGenesis: break
            case .genesis: fromGenesis += 1
            case .snapshot: fromSnapshot += 1
            case .memory: fromMemory += 1
            }
        case .rebuilt: rebuilds += 1
        case .snapshotWritten: snapshots += 1
        case .snapshotUnusable, .snapshotFailed: unusable += 1
        case .clockJumped: jumps += 1
        case .versionInForce: versions += 1
        case .intakeBegun: intakes += 1
        case .intakeWaits: intakeWaits += 1
        case .sourceLost: sourcesLost += 1
        default: break
        }
    }

    private static var fields: [WritableKeyPath<Statistics, Int>] {
        [
            \.seeds, \.steps, \.records, \.events, \.letters, \.batches, \.kills, \.resets, \.fromSnapshot,
            \.fromGenesis, \.fromMemory, \.redone, \.snapshots, \.unusable, \.rebuilds, \.refusals, \.jumps,
            \.versions, \.intakes, \.intakeWaits, \.sourcesLost, \.asked, \.letGo,
        ]
    }

    public mutating func add(_ other: Statistics) {
        for field in Statistics.fields { self[keyPath: field] += other[keyPath: field] }
        milliseconds += other.milliseconds
    }

    /// The counters as a flat list, which a child process passes to its parent.
    public var numbers: [Int] { Statistics.fields.map { self[keyPath: $0] } + [Int(milliseconds)] }

    /// Restores the counters from `numbers`. Returns nil if the list has the wrong length.
    public init?(numbers: [Int]) {
        guard numbers.count == Statistics.fields.count + 1 else { return nil }
        for (field, number) in zip(Statistics.fields, numbers) { self[keyPath: field] = number }
        milliseconds = Int64(numbers[numbers.count - 1])
    }

    public var text: String {
        "\(milliseconds / 1_000) s of simulated time in \(steps) steps; \(records) records, \(batches) batches, \(events) events, "
            + "\(letters) dead letters; \(kills) kills, \(resets) resets; recovered \(fromSnapshot) times from a snapshot, \(fromGenesis) from the "
            + "genesis, \(fromMemory) from memory, \(redone) batches replayed; \(snapshots) snapshots written, \(unusable) lost or unusable; "
            + "the intake started \(intakes) times, waited \(intakeWaits) times and skipped lost records \(sourcesLost) times; "
            + "followers were queried \(asked) times and dropped \(letGo) shards; \(versions) rules versions, \(jumps) clock jumps, \(refusals) refusals, \(rebuilds) rebuilds"
    }
}
