// The scenario of a simulated run, derived from its seed before the run starts: configuration, batch size limits,
// timings and enabled faults. Some runs have an intake, the stage that maps source topics to events and repartitions
// them.
import Model
import Worker

/// A kind of fault. Each seed enables a random subset, so that runs cover very different scenarios.
enum Fault: CaseIterable {
    /// A process gets SIGKILL, either between scheduler steps (`kill`) or during a Kafka or disk call (`killAtPoint`).
    /// It is restarted after a delay.
    case kill, killAtPoint
    /// Every process dies, and the disk may lose any data that was not synced.
    case powerLoss
    /// A process gets SIGSTOP, and later SIGCONT. Half of the pauses outlast the session timeout.
    case pause
    /// The brokers are temporarily unreachable from one process (`cutOff`) or from all of them (`brokersDown`).
    case cutOff, brokersDown
    /// Responses are lost, so requests are retried.
    case lostResponses
    /// The outcome of a commit stays unknown.
    case inDoubtCommits
    /// A producer hangs before it commits, either forever or until its worker has stopped waiting.
    case hungProducer
    /// The brokers write transaction markers up to 2 s late.
    case slowMarkers
    /// The broker completes aborts without writing their markers, which can happen with a single replica
    /// (docs/development/decisions/0010).
    case skippedMarkers
    /// A process restarts gracefully.
    case restart
    /// A process is added or removed.
    case scale
    /// A second process takes the name of a paused process, which becomes a zombie.
    case takeOver
    case diskFull, diskBroken, diskUnreadable, slowDisk, bitRot
    /// A snapshot file is copied to a name that does not match its contents.
    case misnamedFile
    /// Retention deletes consumed input records.
    case retention
    /// Retention deletes unread input records as well.
    case unreadDeleted
    /// The group's committed offsets expire.
    case expiredOffsets
    /// The journal or an input is deleted and recreated. The journal is the topic that describes each committed batch.
    case journalRecreated, inputRecreated
    case clockJump
    /// The operator deploys the next rule set.
    case newVersion
    /// All snapshots are deleted.
    case wipe
    /// A delayed JoinGroup or InitProducerId request arrives after its own retry.
    case lateRequest
    /// A machine starts with its clock an hour or several days behind, and the clock is corrected shortly afterwards.
    case lateClock
    /// The schema registry does not respond.
    case registryDown
    /// A dead-letter replay is killed before it commits, and leaves a transaction open in the intake's events topic.
    case replayKilled
    /// A process is killed, and its machine loses its disk for good. Only runs with the state in Kafka have this.
    case diskLost
    /// A machine restarts with an earlier file. Only runs that number their rules have this.
    case staleFile

    /// The faults that are drawn from separate random generators, so that they do not change the rest of a seed's
    /// scenario.
    static let drawnSeparately: [Fault] = [
        .skippedMarkers, .hungProducer, .lateRequest, .lateClock, .registryDown, .replayKilled, .diskLost, .staleFile,
    ]
}

struct Options {
    var seed: UInt64
    var processes: Int
    var workers: Int
    var shards: Int32
    var topics: [String]
    var isEventClock: Bool
    var isTransactionalUpstream: Bool
    /// True if Kafka timestamps are set by the producer (CreateTime) instead of by the broker.
    var hasCreateTime: Bool
    var emitFrom: Int64?
    /// The interval between snapshots, in ms.
    var snapshotEvery: Int64
    var snapshotsKept: Int
    var bounds = BatchBounds()
    /// A multiplier for wait times, which simulates a slow machine.
    var slowness: Int64
    /// The maximum one-way latency of a request or a response, in ms.
    var latency: Int64
    /// How long a clock jump must last before a worker accepts it, in ms.
    var agreement: Int64
    var sessionMilliseconds: Int64
    var transactionMilliseconds: Int64
    var messageBytes: Int
    /// The rule sets that the run deploys, in order. There are three rule sets, numbered 0 to 2 (`SimulatedRules`).
    var rules: [Int]
    /// The state limits of each rule set.
    var limits: [StateLimits]
    var customers: Int
    var records: Int
    var faults: [Fault]
    /// The mean interval between faults, in ms.
    var faultMilliseconds: Int64
    /// The duration of the fault injection phase, in ms.
    var chaosMilliseconds: Int64
    /// True if the operator restarts with `--rebuild` after a process has refused to start.
    var rebuilds: Bool
    /// True if rule set 0 reads one input fewer than the others, so that a new rules version can add or remove an
    /// input.
    var variesInputs: Bool
    /// True if the rules need fits, which are then published during the run. A fit is a set of parameters estimated
    /// from the order history. These rules also delay downgrades with a grace period and a margin.
    var hasFits = false
    /// Nil unless rfmd makes the fits itself.
    var ownFits: OwnFits?
    var hasEdits = false
    /// True if the instances number their rules, and may have different files.
    var numbersRules = false
    /// True if two of the rule sets declare portraits (customer attributes), tags and playbooks (automated campaigns).
    var hasPortraits = false
    /// True if `identity` (merging of customer ids) and `erasure` are configured. The intake's events are then the only
    /// input.
    var hasIdentity = false
    /// True if two of the rule sets keep visitors, and the direct inputs carry anonymous clicks.
    var hasVisitors = false
    /// True if `contact.wait_for_orders` is set, and a source sometimes sends several unusable orders in a row.
    var waitsForOrders = false
    /// The rule sets that have `outputs.profiles` on.
    var profileRules: [Int] = []
    var hasProfiles: Bool { !profileRules.isEmpty }
    /// Nil unless the state is kept in Kafka.
    var copies: CopyOptions?
    /// The disasters after which a backup is restored.
    var disasters: [RestoreDrill.Disaster] = []
    var hasRestores: Bool { !disasters.isEmpty }
    /// How long a recount waits for the imports in ms, or nil if it does not wait.
    var importPatience: Int64?
    /// Whether a run with restores has backfill in its inputs, and orders from `rfmd import --send`.
    var hasBackfill = false
    var hasImports = false
    /// Whether the restore takes back a wrong file.
    var undoesImport = false
    var limitsBytes: Bool { rules.contains { limits[$0].bytes != nil } }
    var hasLimits: Bool { rules.contains { limits[$0] != StateLimits() } }

    /// Returns the input topics of the rule set with the given number.
    func topics(_ rules: Int) -> [String] {
        if !variesInputs || rules != 0 { return topics }
        // The intake either runs from the start, or is added and removed together with the rules.
        return hasIntake && SeededRandom(seed, 16).one(in: 2) ? Array(topics.dropFirst()) : topics.dropLast()
    }

    /// True if the last input is the intake's output topic.
    var hasIntake: Bool { topics.last == World.outputs.events }

    init(seed: UInt64) {
        let random = SeededRandom(seed, 1)
        self.seed = seed
        processes = random.pick([1, 1, 2, 2, 3])
        workers = random.pick([1, 1, 2])
        shards = Int32(random.pick([1, 1, 2, 3]))
        topics = Array(["in.a", "in.b", "in.c"].prefix(random.pick([1, 1, 2, 3])))
        isEventClock = random.chance(30)
        isTransactionalUpstream = random.chance(35)
        hasCreateTime = random.chance(40)
        emitFrom = isEventClock || random.chance(70) ? .min : nil
        snapshotEvery = random.pick([100, 400, 1_000, 3_000, 30_000])
        snapshotsKept = random.pick([1, 2, 2, 3])
        bounds.recordsPerSlice = random.pick([1, 3, 10, 20_000])
        bounds.maxBufferedRecords = bounds.recordsPerSlice * SeededRandom(seed, 9).pick([1, 2])
        bounds.maxSlices = random.pick([1, 3, 256])
        bounds.maxRecords = random.pick([4, 20, 400_000])
        bounds.maxEffectBytes = random.pick([200, 32 << 20])
        bounds.maxAgeMilliseconds = random.pick([50, 1_000])
        bounds.recordsPerFullIteration = SeededRandom(seed, 10).pick([1, 10, 4_000])
        bounds.snapshotBufferBytes = random.pick([512, 4_096, 64 << 20])
        bounds.snapshotChunkTargetBytes = random.pick([64, 512, 256 << 10])
        slowness = random.pick([1, 3, 6, 10])
        latency = random.pick([2, 10, 60])
        agreement = random.pick([1_000, 3_000])
        sessionMilliseconds = random.pick([1_500, 3_000])
        transactionMilliseconds = random.pick([1_500, 4_000])
        messageBytes = random.pick([1_500, 1 << 20, 1 << 20])
        rules = [random.int(0...2)]
        // Use a separate generator, so that a seed that predates state limits still produces the same run.
        let limitsRandom = SeededRandom(seed, 7)
        limits = (0...2).map { _ in
            guard limitsRandom.chance(25) else { return StateLimits() }
            return StateLimits(
                customers: limitsRandom.pick([2, 6, Limits.customersPerShard]),
                bytes: limitsRandom.pick([nil, 600, 2_000]))
        }
        customers = random.pick([2, 5, 12, 30])
        records = random.pick([20, 40, 80, 160])
        faults = Fault.allCases.filter { !Fault.drawnSeparately.contains($0) && random.chance(35) }
        if SeededRandom(seed, 11).chance(20) {
            faults.append(.hungProducer)
            bounds.commitMilliseconds = 5_000
        }
        let lateRandom = SeededRandom(seed, 12)
        if lateRandom.chance(20) { faults.append(.lateClock) }
        // In some runs, a late request is the only fault, and it must then not end any process. With other faults, a
        // transaction may time out at the same moment, and a worker may then conclude that a second process has fenced
        // it.
        if lateRandom.chance(20) { faults = lateRandom.one(in: 3) ? [.lateRequest] : faults + [.lateRequest] }
        // Only the producer that left a transaction hanging can end it. With several workers, another worker may own
        // the shard by then and would wait forever.
        if processes == 1 && workers == 1 && SeededRandom(seed, 8).chance(50) {
            faults.removeAll { $0 == .scale }
            faults.append(.skippedMarkers)
            // Avoid oversized dead letters here. One would cause a transaction to be aborted mid-session, and only
            // recovery checks for hanging transactions.
            messageBytes = 1 << 20
        }
        if faults.contains(.newVersion) { rules += [random.int(0...2), random.int(0...2)] }
        faultMilliseconds = random.pick([200, 600, 2_000])
        chaosMilliseconds = random.int64(4_000...14_000)
        rebuilds = random.chance(70)
        variesInputs = faults.contains(.newVersion) && topics.count > 1 && random.chance(50)
        // The group cannot detect two processes with the same name if their inputs differ
        // (docs/development/decisions/0007).
        if variesInputs { faults.removeAll { $0 == .takeOver } }
    }
}

/// The source topics of the intake. They are drawn from a separate generator, so that they do not change the rest of a
/// seed's scenario.
struct SourceOptions {
    /// The name and initial partition count of each source.
    var topics: [(name: String, partitions: Int32)] = []
    /// The delay before a partition is added to the first source, in ms from the start of the run.
    var growsAfter: Int64?
    /// True if some records can only be decoded with a schema from the registry.
    var hasRegistry = false

    /// Draws the sources. A run without an intake has none.
    init(_ options: Options) {
        guard options.hasIntake else { return }
        let random = SeededRandom(options.seed, 15)
        topics = (0..<random.int(1...2)).map { ("src.\($0)", Int32(random.int(1...3))) }
        if options.hasIdentity { topics.append((World.outputs.requests, 1)) }
        if random.one(in: 3) { growsAfter = random.int64(0...options.chaosMilliseconds) }
        hasRegistry = options.faults.contains(.registryDown)
    }

    /// Returns true if this seed's run has an intake, which is the case for one seed in three. The random stream number
    /// was chosen so that regression seeds that found a bug without an intake still run without one
    /// (Tests/SimulatorTests/SeedTests.swift).
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 39).one(in: 3) }
}
