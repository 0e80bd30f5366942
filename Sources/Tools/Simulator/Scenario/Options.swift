// What one seed decides before anything happens: the configuration, the bounds, the speed of things, and which faults there are.
import Model
import Worker

/// Some of the faults are drawn for each seed, so that runs differ in kind and not only in detail.
enum Fault: CaseIterable {
    /// kill -9, between two steps or at a call of a port; started again after a while.
    case kill, killAtPoint
    /// Every process dies, and the disk loses what was not synced.
    case powerLoss
    /// SIGSTOP, and SIGCONT after longer than a session.
    case pause
    /// One process, or every one, reaches no broker for a while.
    case cutOff, brokersAway
    /// Answers are lost, so that questions are asked again; nobody learns what became of a commit.
    case lostAnswers, doubtfulCommits
    /// A client waits for ever, or for longer than anybody, before it ends a transaction.
    case silentClient
    case slowMarkers
    /// The broker completes aborts without their markers, as one with single replicas may (docs/development/decisions/0010).
    case skippedMarkers
    /// A process is stopped in order and started again; one more joins; another takes over the name of one that is stopped as a zombie.
    case restart, scale, takeOver
    case diskFull, diskBroken, diskUnreadable, slowDisk, bitRot
    /// A snapshot lies in the folder under a name that is not its own.
    case misnamedFile
    /// Inputs lose what was read, or more; the group's positions expire.
    case retention, unreadLost, expiredPositions
    /// Somebody deletes the journal's topic, or an input's, and makes it anew.
    case journalRenewed, inputRenewed
    case clockJump
    case newVersion
    /// All snapshots are deleted.
    case wipe
    /// A request to join the group, or to begin to produce, arrives once more, behind its repetition.
    case lateRequest
    /// A machine begins with a clock that is days behind, and is told the time a little later.
    case lateClock
    /// The schema registry does not answer.
    case registryAway
    /// A replay of dead letters is killed before it commits, and what it wrote to the intake's events stays open.
    case replayKilled

    /// Drawn from dice of their own, so that all else of a seed is as it was without them.
    static let later: [Fault] = [
        .skippedMarkers, .silentClient, .lateRequest, .lateClock, .registryAway, .replayKilled,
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
    /// The Kafka timestamps are the producers' and not the broker's.
    var hasCreateTime: Bool
    var emitFrom: Int64?
    var snapshotEvery: Int64
    var snapshotsKept: Int
    var bounds = BatchBounds()
    /// Waits last so many times longer than asked for: a slow machine.
    var slowness: Int64
    /// Most that a question or an answer is on its way, ms.
    var latency: Int64
    var agreement: Int64
    var sessionMilliseconds: Int64
    var transactionMilliseconds: Int64
    var messageBytes: Int
    /// Which sets of rules, in the order in which they come into force.
    var rules: [Int]
    /// Of each set of rules.
    var limits: [StateLimits]
    var customers: Int
    var records: Int
    var faults: [Fault]
    /// Between two faults, ms.
    var faultMilliseconds: Int64
    var chaosMilliseconds: Int64
    /// An operator starts again with --rebuild what refuses.
    var rebuilds: Bool
    /// Rules 0 read one input less than the others: versions add and remove an input.
    var variesInputs: Bool

    /// The inputs that rules of this number read.
    func topics(_ rules: Int) -> [String] {
        if !variesInputs || rules != 0 { return topics }
        // The intake is there from the beginning, or comes and goes with the rules.
        return hasIntake && SeededRandom(seed, 16).one(in: 2) ? Array(topics.dropFirst()) : topics.dropLast()
    }

    /// The last of the inputs is what the intake makes of sources.
    var hasIntake: Bool { topics.last == World.outputs.events }

    init(seed: UInt64) {
        let dice = SeededRandom(seed, 1)
        self.seed = seed
        processes = dice.pick([1, 1, 2, 2, 3])
        workers = dice.pick([1, 1, 2])
        shards = Int32(dice.pick([1, 1, 2, 3]))
        topics = Array(["in.a", "in.b", "in.c"].prefix(dice.pick([1, 1, 2, 3])))
        isEventClock = dice.chance(30)
        isTransactionalUpstream = dice.chance(35)
        hasCreateTime = dice.chance(40)
        emitFrom = isEventClock || dice.chance(70) ? .min : nil
        snapshotEvery = dice.pick([100, 400, 1_000, 3_000, 30_000])
        snapshotsKept = dice.pick([1, 2, 2, 3])
        bounds.recordsPerSlice = dice.pick([1, 3, 10, 20_000])
        bounds.recordsWaiting = bounds.recordsPerSlice * SeededRandom(seed, 9).pick([1, 2])
        bounds.slices = dice.pick([1, 3, 256])
        bounds.records = dice.pick([4, 20, 400_000])
        bounds.effectBytes = dice.pick([200, 32 << 20])
        bounds.milliseconds = dice.pick([50, 1_000])
        bounds.recordsOfFullRound = SeededRandom(seed, 10).pick([1, 10, 4_000])
        bounds.snapshotBufferBytes = dice.pick([512, 4_096, 64 << 20])
        bounds.snapshotPartBytes = dice.pick([64, 512, 256 << 10])
        slowness = dice.pick([1, 3, 6, 10])
        latency = dice.pick([2, 10, 60])
        agreement = dice.pick([1_000, 3_000])
        sessionMilliseconds = dice.pick([1_500, 3_000])
        transactionMilliseconds = dice.pick([1_500, 4_000])
        messageBytes = dice.pick([1_500, 1 << 20, 1 << 20])
        rules = [dice.int(0...2)]
        // From dice of their own, so that a seed from before there were limits still gives the same run.
        let limited = SeededRandom(seed, 7)
        limits = (0...2).map { _ in
            guard limited.chance(25) else { return StateLimits() }
            return StateLimits(
                customers: limited.pick([2, 6, Limits.customersPerShard]), bytes: limited.pick([nil, 600, 2_000]))
        }
        customers = dice.pick([2, 5, 12, 30])
        records = dice.pick([20, 40, 80, 160])
        faults = Fault.allCases.filter { !Fault.later.contains($0) && dice.chance(35) }
        if SeededRandom(seed, 11).chance(20) {
            faults.append(.silentClient)
            bounds.commitMilliseconds = 5_000
        }
        let late = SeededRandom(seed, 12)
        if late.chance(20) { faults.append(.lateClock) }
        // Alone it ends nobody; beside others a transaction may time out meanwhile, which looks like a second process.
        if late.chance(20) { faults = late.one(in: 3) ? [.lateRequest] : faults + [.lateRequest] }
        // Only the producer that left a transaction open can end it. With several workers another one may have the shard by then, and would wait for
        // ever.
        if processes == 1 && workers == 1 && SeededRandom(seed, 8).chance(50) {
            faults.removeAll { $0 == .scale }
            faults.append(.skippedMarkers)
            // No letter may be refused here: its transaction would be aborted in the middle of a life, and only a recovery looks for what is left
            // open.
            messageBytes = 1 << 20
        }
        if faults.contains(.newVersion) { rules += [dice.int(0...2), dice.int(0...2)] }
        faultMilliseconds = dice.pick([200, 600, 2_000])
        chaosMilliseconds = dice.int64(4_000...14_000)
        rebuilds = dice.chance(70)
        variesInputs = faults.contains(.newVersion) && topics.count > 1 && dice.chance(50)
        // Two processes of one name whose inputs differ are not told apart by the group (docs/development/decisions/0007).
        if variesInputs { faults.removeAll { $0 == .takeOver } }
    }
}

/// What the intake of a run reads. From dice of its own, so that all else of the seed is as it would be without.
struct SourceOptions {
    /// How many partitions each source has at first.
    var topics: [(name: String, partitions: Int32)] = []
    /// The first gets a further partition so many ms after the beginning.
    var growsAfter: Int64?
    /// Some records can only be read with a schema.
    var hasRegistry = false

    /// Without an intake there are none.
    init(_ options: Options) {
        guard options.hasIntake else { return }
        let dice = SeededRandom(options.seed, 15)
        topics = (0..<dice.int(1...2)).map { ("src.\($0)", Int32(dice.int(1...3))) }
        if dice.one(in: 3) { growsAfter = dice.int64(0...options.chaosMilliseconds) }
        hasRegistry = options.faults.contains(.registryAway)
    }

    /// True for a third of all seeds. With these dice for none that once found something without an intake (Tests/SimulatorTests/SeedTests.swift).
    static func areDrawn(_ seed: UInt64) -> Bool { SeededRandom(seed, 39).one(in: 3) }
}
