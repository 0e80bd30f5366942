// Checks the invariants after a simulated run. The auditor computes the expected output independently, by replaying the
// committed journal through the engine alone, and compares it with everything that a `read_committed` consumer sees.
//
// A shard is the customer state of one partition. Its journal starts with a record called the genesis, and then lists
// the input offsets of each committed batch, in steps called slices. A rebuild (`--rebuild`) starts the shard again
// from a new genesis.
//
// Some runs have an intake, the stage that maps and repartitions source topics. Some have followers, which are
// read-only replicas of the shards that answer queries.
import Codec
import Engine
import Model
import Rules
import SnapshotStore
import Worker

/// The output that a run must have produced, according to the journal replay.
struct Expected {
    struct Message: Equatable {
        var key: [UInt8]?
        var value: [UInt8]?
    }

    struct DeadLetter {
        var partition: TopicPartition
        var offset: Int64
        var entry: LogEntry
        var reason: String
    }

    /// A shard's clock advance to `endedAt`. At that point, the shard had read the intake's events up to `offset`.
    struct ClockAdvance {
        var partition: TopicPartition
        var offset: Int64
        var endedAt: Int64
        /// The shard and batch, for use in a violation message.
        var location: String
    }

    var clockAdvances: [ClockAdvance] = []
    var events: [TopicPartition: [Message]] = [:]
    var deadLetters: [Int32: [DeadLetter]] = [:]
    /// The records that each shard is expected to write to the relay topic. Each one carries a merged customer's state
    /// to the customer's new shard.
    var handovers: [Int32: [Message]] = [:]
    /// The state digest after each batch that has a snapshot or was queried on a follower. The key is the batch's chain
    /// digest, a hash of the journal up to that batch.
    var states: [Digest: Digest] = [:]
    /// The last offset of each topic that was an input at some time since its shard's last genesis.
    var offsets: [TopicPartition: Int64] = [:]
}

struct Auditor {
    /// The largest clock error that may go undetected, in ms.
    static let driftToleranceMilliseconds: Int64 = 550
    private let world: World
    /// True if the run consumed all input and then shut down gracefully.
    private let isComplete: Bool
    /// The rule set that was active at the end of the run, and its input topics.
    private let rules: Int
    private var inputs: [String] { world.options.topics(rules) }
    /// The true time at which the last idle period ended, in ms.
    private let idleEndedAt: Int64
    /// The shard states that queries saw on the followers.
    private let observations: [SimulatedCockpit.ShardObservation]

    init(
        _ world: World, isComplete: Bool, rules: Int, idleEndedAt: Int64,
        observations: [SimulatedCockpit.ShardObservation]
    ) {
        self.observations = observations
        self.world = world
        self.isComplete = isComplete
        self.rules = rules
        self.idleEndedAt = idleEndedAt
    }

    func run() {
        do throws(Violation) {
            try audit()
        } catch { world.report(error.text) }
    }

    private func audit() throws(Violation) {
        let versions = try readVersions()
        let chainsToCheck = snapshotChains().union(observations.map(\.chain))
        var expected = Expected()
        var shards: [ShardAudit] = []
        let model = world.options.hasIdentity ? IdentityModel(world) : nil
        for index in 0..<world.options.shards {
            let journal = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: index))
            var shardAudit: ShardAudit?
            var fitAudit = FitAudit(world.fitPublisher.published)
            var orderAudit = RuleOrderAudit(world)
            var revision = 0
            var readTopics: Set<String> = []
            var forgottenEvents: [TopicPartition: Int] = [:]
            for (offset, entry) in journal.everCommitted() {
                guard let value = entry.value, let record = JournalRecord(value), record.shard == index else {
                    throw Violation("\(journal.partition), offset \(offset): not a valid journal record of this shard")
                }
                try fitAudit.check(record, writtenAt: entry.timestamp, versions)
                let hasLostJournal = record.batch <= 1 && !journal.previousLogs.isEmpty
                try orderAudit.check(record, writtenAt: entry.timestamp, hasLostJournal: hasLostJournal, versions)
                for digest in record.slices.map(\.version) + [record.version] {
                    revision = try world.editPublisher.revision(of: versions[digest], from: revision)
                }
                if record.batch == (record.genesis.beginsWithState ? 1 : 0) {
                    // A second genesis is allowed if the journal was recreated: without a journal, committed offsets or
                    // snapshots, a worker cannot detect that the shard ran before.
                    if shardAudit != nil && !wasRebuilt() && !wasJournalRecreated(index) {
                        throw Violation("shard \(index) has a second genesis")
                    }
                    if record.genesis.rebuiltOffsets.isEmpty { forgottenEvents = expected.events.mapValues(\.count) }
                    try checkRebuildDoesNotRepeatTimers(record, versions, expected, skipping: forgottenEvents)
                    readTopics = []
                    if let violation = shardAudit?.suspensions.violation { throw Violation(violation) }
                    shardAudit = try ShardAudit(record, versions, model, world)
                } else {
                    guard shardAudit != nil else {
                        throw Violation("shard \(index): its journal does not begin with a genesis")
                    }
                    try checkClockReadings(record, writtenAt: entry.timestamp)
                    try shardAudit?.apply(record, writtenAt: entry.timestamp, &expected)
                    world.statistics.batches += 1
                }
                readTopics.formUnion(versions[record.version]?.mappings.map(\.topic) ?? [])
                guard let shardAudit, chainsToCheck.contains(record.chain) else { continue }
                expected.states[record.chain] = shardAudit.engine.stateDigest()
                for observation in observations where observation.chain == record.chain {
                    try shardAudit.check(observation, &expected)
                }
            }
            guard let shardAudit else {
                if isComplete { throw Violation("shard \(index) has no journal") }
                continue
            }
            for (topic, nextOffset) in shardAudit.last.offsets where readTopics.contains(topic) {
                expected.offsets[TopicPartition(topic: topic, partition: index)] = nextOffset
            }
            if isComplete { try fitAudit.checkFinal(shardAudit) }
            try ContactAudit(world).check(shardAudit)
            if isComplete {
                try orderAudit.checkFinal(versions[shardAudit.last.version], rules: rules)
                try world.editPublisher.checkFinal(versions[shardAudit.last.version])
                try ProfileAudit(world: world).check(shardAudit.engine, versions[shardAudit.last.version], shard: index)
            }
            shards.append(shardAudit)
        }
        if let model {
            if !observations.isEmpty { world.statistics[.followedRun] += 1 }
            IdentityAudit(world: world, model: model).run(shards, expected, isComplete: isComplete)
        }
        try compareEvents(expected)
        try compareHandovers(expected)
        try compareDeadLetters(expected)
        try compareOffsets(expected)
        try checkSnapshots(expected)
        try checkObservations(expected)
        if world.options.hasIntake {
            try IntakeAudit(world, model).run(
                isComplete: isComplete && inputs.contains(World.outputs.events), clockAdvances: expected.clockAdvances)
        }
        if isComplete {
            try checkLiveness(expected, shards)
            if world.options.isEventClock && world.options.topics.count == 1 && world.statistics.versions == 0
                && !wasRebuilt() && !shards.contains(where: { wasJournalRecreated($0.last.shard) })
                // With a memory limit, slice boundaries affect which records are rejected
                // (docs/development/decisions/0017), and an uninterrupted run has different slices.
                && !world.waives(.byteLimit, if: shards.contains { $0.engine.limits.bytes != nil })
            {
                for shard in shards { try compareUninterrupted(shard) }
            }
        }
    }

    /// Checks that a rebuild cannot re-emit a timer event. A rebuilt shard suppresses the timers that were due up to
    /// its genesis's `rebuiltUpTo`, so no emitted timer event may have been due later than that. `forgotten`
    /// counts the events before the last start that found no trace of the shard. No later rebuild can know of them.
    private func checkRebuildDoesNotRepeatTimers(
        _ genesis: JournalRecord, _ versions: [Digest: Version], _ expected: Expected,
        skipping forgotten: [TopicPartition: Int]
    ) throws(Violation) {
        // A ladder (segmentation) that was removed from the rules cannot emit anything again.
        let topics = versions[genesis.version].map(World.outputs.eventTopics(of:)) ?? [World.outputs.warnings]
        for (partition, events) in expected.events
        where partition.partition == genesis.shard && topics.contains(partition.topic) {
            for event in events.dropFirst(forgotten[partition] ?? 0) {
                let text = String(decoding: event.value ?? [], as: UTF8.self)
                guard let due = text.firstMatch(of: #/"kind":"deadline","due":"([^"]+)"/#)?.1,
                    let dueAt = CivilTime.parse(String(due)), dueAt > genesis.genesis.rebuiltUpTo
                else { continue }
                throw Violation(
                    "shard \(genesis.shard) was rebuilt and could re-emit the timer event that was due at \(due)")
            }
        }
    }

    private func wasRebuilt() -> Bool { world.waives(.rebuild, if: world.statistics.rebuilds > 0) }

    private func wasJournalRecreated(_ shard: Int32) -> Bool {
        let journal = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: shard))
        return world.waives(.recreatedJournal, if: !journal.previousLogs.isEmpty)
    }

    /// Checks that the worker did not trust a forward clock jump before the jump had lasted long enough.
    private func checkClockReadings(_ record: JournalRecord, writtenAt: Int64) throws(Violation) {
        let limit = writtenAt + world.maxTrustedSkew + Auditor.driftToleranceMilliseconds
        for latest in record.slices.map({ max($0.wallTime, $0.caughtUpAt ?? .min) }) where latest > limit {
            throw Violation(
                "shard \(record.shard), batch \(record.batch): the clock ran ahead: a reading of \(latest) was written at \(writtenAt)"
            )
        }
    }

    private func readVersions() throws(Violation) -> [Digest: Version] {
        var versions: [Digest: Version] = [:]
        let log = world.cluster.log(TopicPartition(topic: World.outputs.versions, partition: 0))
        for (offset, entry) in log.committed() {
            guard let record = entry.versionsRecord ?? entry.versionsRecord(of: FitPublisher.otherGroup) else {
                throw Violation("\(log.partition), offset \(offset): the key '\(entry.keyText)' is of no known kind")
            }
            guard case .rules(let digest) = record.key else { continue }
            guard let version = record.version else {
                throw Violation(
                    "\(log.partition), offset \(offset): not a valid rules version, or its digest does not match its key"
                )
            }
            versions[digest] = version
        }
        return versions
    }

    // MARK: Output topics

    private func compareEvents(_ expected: Expected) throws(Violation) {
        var ids: Set<Substring> = []
        for topic in World.eventTopics {
            for index in 0..<world.options.shards {
                let partition = TopicPartition(topic: topic, partition: index)
                let expectedEvents = expected.events[partition] ?? []
                let actual = world.cluster.log(partition).committed()
                world.statistics.events += actual.count
                if topic == World.outputs.downgrades { world.statistics.downgradeEvents += actual.count }
                if topic == World.outputs.tags { world.statistics.tagEvents += actual.count }
                if topic == World.outputs.actions { world.statistics.actionEvents += actual.count }
                for (eventIndex, (offset, entry)) in actual.enumerated() {
                    let message = Expected.Message(
                        key: entry.key.map { [UInt8]($0) }, value: entry.value.map { [UInt8]($0) })
                    let text = String(
                        decoding: entry.value ?? UnsafeRawBufferPointer(start: nil, count: 0), as: UTF8.self)
                    guard eventIndex < expectedEvents.count else {
                        throw Violation("\(partition), offset \(offset): unexpected extra event: \(text)")
                    }
                    if expectedEvents[eventIndex] != message {
                        throw Violation(
                            "\(partition), offset \(offset):\n  actual   \(text)\n  expected \(String(decoding: expectedEvents[eventIndex].value ?? [], as: UTF8.self))"
                        )
                    }
                    let id = text.dropFirst(27).prefix { $0 != "\"" }
                    if !ids.insert(id).inserted {
                        throw Violation("\(partition), offset \(offset): the id \(id) was used twice")
                    }
                }
                if actual.count < expectedEvents.count {
                    throw Violation(
                        "\(partition): \(expectedEvents.count - actual.count) events are missing; the first is \(String(decoding: expectedEvents[actual.count].value ?? [], as: UTF8.self))"
                    )
                }
            }
        }
    }

    private func compareHandovers(_ expected: Expected) throws(Violation) {
        for partition in world.relayPartitions {
            let actual = world.cluster.log(partition).committed().map { _, entry in
                Expected.Message(key: entry.key.map { [UInt8]($0) }, value: entry.value.map { [UInt8]($0) })
            }
            let handovers = expected.handovers[partition.partition] ?? []
            if actual != handovers {
                throw Violation(
                    "\(partition): the \(actual.count) relayed states differ from the \(handovers.count) expected ones")
            }
        }
    }

    private func compareDeadLetters(_ expected: Expected) throws(Violation) {
        for index in 0..<world.options.shards {
            let partition = TopicPartition(topic: World.outputs.deadLetters, partition: index)
            let expectedDeadLetters = expected.deadLetters[index] ?? []
            let actual = world.cluster.log(partition).committed().filter {
                !IntakeAudit.isSourceDeadLetter($0.entry, world)
            }
            world.statistics.deadLetters += actual.count
            if expectedDeadLetters.count != actual.count {
                throw Violation("\(partition): \(actual.count) dead letters, expected \(expectedDeadLetters.count)")
            }
            for (deadLetter, (offset, entry)) in zip(expectedDeadLetters, actual)
            where !deadLetter.isMatched(by: entry, world.options) {
                throw Violation(
                    "\(partition), offset \(offset): expected the dead letter of \(deadLetter.partition) offset \(deadLetter.offset) (\(deadLetter.reason)), found: \(entry.errorSummary)"
                )
            }
        }
    }

    /// Checks that each committed offset of the group matches the last journal record. Expired offsets are not checked.
    private func compareOffsets(_ expected: Expected) throws(Violation) {
        for (partition, nextOffset) in world.cluster.group.committed.sorted(by: {
            $0.key.description < $1.key.description
        })
        where expected.offsets[partition] != nextOffset {
            // A rebuild commits no offsets for inputs that are not listed in the current rules.
            if expected.offsets[partition] == nil && wasRebuilt() { continue }
            throw Violation(
                "\(partition): the committed offset is \(nextOffset), but the journal has \(expected.offsets[partition] ?? -1)"
            )
        }
    }

    // MARK: Snapshots

    /// The snapshot folder of each machine.
    private var storages: [FileSnapshotStorage] {
        let process = SimulatedProcess(
            world, name: "auditor", instance: "auditor", version: 0, rebuilds: false, skew: 0)
        return world.disk.machines.map { machine in
            do throws(SnapshotFailure) {
                return try FileSnapshotStorage(
                    folder: SimulatedDisk.folder, instance: "auditor", writer: "auditor",
                    calls: world.disk.calls(process, on: machine), executors: InlineExecutorFactory())
            } catch { preconditionFailure("the simulated folder cannot be used: \(error.text)") }
        }
    }

    private func copies(of shard: Int32) -> [SnapshotCopy] {
        world.options.copies == nil ? [] : CopyAudit(world: world).copies(of: shard)
    }

    /// Returns the chain digests of all readable snapshots and copies.
    private func snapshotChains() -> Set<Digest> {
        let storages = storages
        return Set(
            (0..<world.options.shards).flatMap { shard in
                storages.flatMap { $0.list(group: World.group, shard: shard).usable.map(\.chain) }
                    + copies(of: shard).map(\.identity.chain)
            })
    }

    /// Checks every published snapshot, and every copy that was ever sealed.
    private func checkSnapshots(_ expected: Expected) throws(Violation) {
        let storages = storages
        let versions = try readVersions()
        for index in 0..<world.options.shards {
            for storage in storages {
                let (usable, damaged) = storage.list(group: World.group, shard: index)
                if !damaged.isEmpty
                    && !world.waives(.damagedSnapshot, if: world.disk.flippedBits + world.disk.misnamedCopies > 0)
                {
                    throw Violation(
                        "shard \(index): a snapshot is damaged although no disk fault was injected: \(damaged[0].text)")
                }
                if world.options.copies == nil { try checkTrimming(index, usable) }
                for identity in usable {
                    try check(identity, "snapshot", mayBeDamaged: world.disk.flippedBits > 0, expected, versions) {
                        body throws(SnapshotFailure) in try storage.load(identity, body: body)
                    }
                }
            }
            if world.options.copies == nil { continue }
            let audit = CopyAudit(world: world)
            try audit.checkTrimming(of: index)
            for copy in copies(of: index) {
                try check(copy.identity, "copy", mayBeDamaged: false, expected, versions) {
                    body throws(SnapshotFailure) in try audit.load(copy, body: body)
                }
            }
        }
    }

    /// Checks that a snapshot belongs to a committed batch and holds the state after that batch.
    private func check(
        _ identity: SnapshotIdentity, _ kind: String, mayBeDamaged: Bool, _ expected: Expected,
        _ versions: [Digest: Version], load: ShardAudit.ChunkReader
    ) throws(Violation) {
        let location = "shard \(identity.shard): the \(kind) of batch \(identity.batch)"
        guard let state = expected.states[identity.chain] else {
            // A rebuild publishes its first snapshot before it commits.
            if identity.record?.slices.isEmpty == true { return }
            throw Violation("\(location) does not belong to a committed batch")
        }
        guard let record = identity.record, record.chain == identity.chain else {
            throw Violation("\(location) contains the wrong journal record")
        }
        switch ShardAudit.restore(record, versions, load: load) {
        case .success(let engine):
            if engine.stateDigest() != state { throw Violation("\(location) differs from the replayed state") }
        case .failure(let failure):
            if !world.waives(.damagedSnapshot, if: mayBeDamaged) { throw Violation("\(location): \(failure.text)") }
        }
    }

    /// Checks that at least `snapshotsKept` snapshots can still be used after the journal was trimmed. Recovery can use
    /// a snapshot only if the journal still holds that snapshot's batch.
    private func checkTrimming(_ index: Int32, _ usable: [SnapshotIdentity]) throws(Violation) {
        let journal = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: index))
        if journal.start == 0 || world.waives(.damagedSnapshot, if: world.disk.flippedBits + world.disk.wipes > 0) {
            return
        }
        let kept = journal.committed(from: journal.start).filter { _, entry in
            usable.contains { $0.journalRecord == entry.value.map { [UInt8]($0) } }
        }
        if kept.count < world.options.snapshotsKept {
            throw Violation(
                "\(journal.partition) was trimmed before \(journal.start), which leaves only \(kept.count) of \(world.options.snapshotsKept) snapshots usable"
            )
        }
    }

    /// Checks that every follower query saw the daemon's state after a committed batch.
    private func checkObservations(_ expected: Expected) throws(Violation) {
        for observation in observations where expected.states[observation.chain] != observation.state {
            throw Violation(
                "shard \(observation.shard): the follower had \(expected.states[observation.chain] == nil ? "a batch that was never committed" : "a state that differs from the replayed one")"
            )
        }
    }

    // MARK: Final state

    /// Checks that every record was applied, and that every timer that fell due during the idle period has fired.
    private func checkLiveness(_ expected: Expected, _ shards: [ShardAudit]) throws(Violation) {
        for topic in inputs {
            for index in 0..<world.options.shards {
                let partition = TopicPartition(topic: topic, partition: index)
                let log = world.cluster.log(partition)
                world.statistics.records += log.committed().count
                guard let nextOffset = expected.offsets[partition] else {
                    throw Violation("\(partition) does not appear in any journal record")
                }
                // While the workers are stopping, the intake may write a filler, which is a no-op record.
                let unapplied = log.committed(from: nextOffset).first { ControlRecord($0.entry.value)?.kind != .filler }
                if let unapplied {
                    throw Violation("\(partition): the record at \(unapplied.offset) was never applied")
                }
            }
        }
        if world.options.isEventClock { return }
        // A shard that reads the intake's output takes longer to learn that there is no more input.
        let grace: Int64 = world.options.hasIntake ? 5_000 : 2_500
        for shard in shards where shard.engine.hasDue(at: idleEndedAt - grace) {
            throw Violation(
                "shard \(shard.last.shard): a timer was due \(grace) ms before the end of an idle period and did not fire"
            )
        }
    }

    /// Checks that the events match those from a single uninterrupted run over all records. This holds only with the
    /// event clock and a single input.
    private func compareUninterrupted(_ shard: ShardAudit) throws(Violation) {
        let partition = TopicPartition(topic: world.options.topics[0], partition: shard.last.shard)
        let decisions = shard.uninterruptedEvents(world.cluster.log(partition))
        for topic in World.eventTopics {
            let actual = world.cluster.log(TopicPartition(topic: topic, partition: shard.last.shard)).committed()
            // The order matters only among the events of one customer.
            var expectedEvents = decisions[topic] ?? [:]
            for (offset, entry) in actual {
                // Skip the `id`, because it contains the genesis and the batch number.
                let text = String(decoding: entry.value ?? UnsafeRawBufferPointer(start: nil, count: 0), as: UTF8.self)
                let rest = text.dropFirst(27).drop { $0 != "\"" }
                let next = expectedEvents[entry.key.map { [UInt8]($0) } ?? []]?.popFirst()
                if next == rest { continue }
                throw Violation(
                    "\(topic)[\(shard.last.shard)], offset \(offset): an uninterrupted run emits a different event:\n  actual   \(rest)\n  expected \(next ?? "nothing")"
                )
            }
            if expectedEvents.values.contains(where: { !$0.isEmpty }) {
                throw Violation("\(topic)[\(shard.last.shard)]: an uninterrupted run emits more events")
            }
        }
    }
}

/// A violated invariant.
struct Violation: Error {
    var text: String

    init(_ text: String) { self.text = text }
}
