// Counts what happened in simulated runs, which shows how much of the possible behaviour they have covered.
import Worker

public struct Statistics: Sendable {
    public var seeds = 0
    public var steps = 0
    public var milliseconds: Int64 = 0
    public var records = 0
    public var events = 0
    public var deadLetters = 0
    public var batches = 0
    public var kills = 0
    public var resets = 0
    public var fromSnapshot = 0
    public var fromCopy = 0
    public var fromGenesis = 0
    public var fromMemory = 0
    public var replayedBatches = 0
    public var snapshots = 0
    public var unusableSnapshots = 0
    public var copies = 0
    public var lostDisks = 0
    /// The number of times that old copies were deleted from Kafka.
    public var trimmedCopies = 0
    public var rebuilds = 0
    public var refusals = 0
    public var restores = 0
    /// The number of restores that used the snapshots which had survived a lost cluster.
    public var salvages = 0
    public var recounts = 0
    public var clockJumps = 0
    public var versions = 0
    /// The number of fits (sets of estimated rule parameters) that workers had to adopt.
    public var fits = 0
    public var edits = 0
    /// The undos that have restored the customers of a shard.
    public var undos = 0
    /// The number of events about pending downgrades.
    public var downgradeEvents = 0
    public var tagEvents = 0
    public var actionEvents = 0
    public var profiles = 0
    /// The number of times that a process was assigned the intake.
    public var intakes = 0
    /// The number of times that the intake was blocked on a source record.
    public var intakeWaits = 0
    /// The number of times that the intake skipped lost source records.
    public var sourcesLost = 0
    /// The number of times that the intake told the shards that orders may be missing.
    public var outages = 0
    /// The number of those outages in which an import released actions.
    public var filesWhileTimeStands = 0
    /// The number of times that a follower was queried.
    public var followerQueries = 0
    /// The number of times that a follower dropped a shard.
    public var droppedShards = 0
    private var situations = [Int](repeating: 0, count: IdentitySituation.allCases.count)
    /// The number of runs in which any waiver applied, and in which each one did.
    var waivedRuns = 0
    private var waivers = [Int](repeating: 0, count: Waiver.allCases.count)

    subscript(waiver: Waiver) -> Int {
        get { waivers[waiver.rawValue] }
        set { waivers[waiver.rawValue] = newValue }
    }

    subscript(situation: IdentitySituation) -> Int {
        get { situations[situation.rawValue] }
        set { situations[situation.rawValue] = newValue }
    }

    public init() {}

    mutating func record(_ event: WorkerEvent) {
        switch event {
        case .reset: resets += 1
        case .recovered(_, let point, let batches):
            replayedBatches += batches
            switch point {
            case .newGenesis: break
            case .genesis: fromGenesis += 1
            case .snapshot: fromSnapshot += 1
            case .copy: fromCopy += 1
            case .memory: fromMemory += 1
            }
        case .rebuilt: rebuilds += 1
        case .snapshotWritten: snapshots += 1
        case .snapshotCopied: copies += 1
        case .snapshotUnusable, .snapshotFailed: unusableSnapshots += 1
        case .clockJumped: clockJumps += 1
        case .versionInstalled: versions += 1
        case .intakeStarted: intakes += 1
        case .intakeBlocked: intakeWaits += 1
        case .sourceLost: sourcesLost += 1
        default: break
        }
    }

    private static var fields: [WritableKeyPath<Statistics, Int>] {
        let counters: [WritableKeyPath<Statistics, Int>] = [
            \.seeds, \.steps, \.records, \.events, \.deadLetters, \.batches, \.kills, \.resets, \.fromSnapshot,
            \.fromGenesis, \.fromMemory, \.replayedBatches, \.snapshots, \.unusableSnapshots, \.rebuilds, \.refusals,
            \.clockJumps, \.restores, \.salvages, \.recounts, \.profiles,
            \.versions, \.fits, \.edits, \.undos, \.downgradeEvents, \.tagEvents, \.actionEvents, \.intakes,
            \.intakeWaits,
            \.sourcesLost, \.outages, \.filesWhileTimeStands,
            \.followerQueries,
            \.droppedShards, \.waivedRuns, \.fromCopy, \.copies, \.lostDisks, \.trimmedCopies,
        ]
        return counters + IdentitySituation.allCases.indices.map { index in \Statistics.situations[index] }
            + Waiver.allCases.indices.map { index in \Statistics.waivers[index] }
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

    public var summary: String {
        let merges = self[.mergeInOneShard] + self[.mergeAcrossShards]
        let erasures = self[.erasure] + self[.erasureWithAliases]
        return
            "\(milliseconds / 1_000) s of simulated time in \(steps) steps; \(records) records, \(batches) batches, \(events) events, "
            + "\(deadLetters) dead letters; \(kills) kills, \(resets) resets; recovered \(fromSnapshot) times from a snapshot, \(fromGenesis) from the "
            + "genesis, \(fromMemory) from memory, \(replayedBatches) batches replayed; \(snapshots) snapshots written, \(unusableSnapshots) lost or unusable; "
            + "\(copies) copies in Kafka, trimmed \(trimmedCopies) times and recovered from \(fromCopy) times; \(lostDisks) disks lost; "
            + "the intake started \(intakes) times, waited \(intakeWaits) times and skipped lost records \(sourcesLost) times; "
            + "\(merges) merges, \(erasures) erasures; "
            + "followers were queried \(followerQueries) times and dropped \(droppedShards) shards; \(versions) rules versions, \(fits) fits, \(edits) edits, \(undos) undos, "
            + "\(downgradeEvents) events about pending downgrades, \(tagEvents) about tags, \(actionEvents) about actions, \(clockJumps) clock jumps, \(refusals) refusals, \(restores) restores (\(salvages) with surviving snapshots), \(recounts) recounts, \(profiles) profiles, \(rebuilds) rebuilds"
    }
}
