// Recomputes one shard's state and output after a simulated run, using only the brokers' logs. A shard holds the
// customers of one partition. Its journal starts with a genesis record, followed by one record per committed batch. A
// batch consists of slices, each of which lists the offset ranges that were applied in one step. The engine's decisions
// are called effects, and they become output events.
import Codec
import Engine
import Intake
import Model
import Rules
import Worker

struct ShardAudit {
    private let world: World
    private let versions: [Digest: Version]
    let engine: Engine
    private var applier: RecordApplier
    private(set) var last: JournalRecord
    private var version: Digest
    private var encoder: EventEncoder
    private var offsets: [String: Int64]
    private(set) var suspensions: SuspensionAudit

    init(_ genesis: JournalRecord, _ versions: [Digest: Version], _ model: IdentityModel?, _ world: World)
        throws(Violation)
    {
        suspensions = SuspensionAudit(genesis, model, world)
        self.world = world
        self.versions = versions
        let (version, rules) = try ShardAudit.resolveVersion(genesis.version, versions)
        engine = Engine(
            rules: rules, limits: version.limits, hashKey: genesis.genesis.hashKey, emitFrom: genesis.genesis.emitFrom,
            rebuiltUpTo: genesis.genesis.rebuiltUpTo)
        applier = RecordApplier(engine: engine, version: version, controlTopic: World.outputs.events)
        encoder = EventEncoder(source: World.source, rules: rules, version: genesis.version)
        self.version = genesis.version
        offsets = genesis.offsets
        last = genesis
        if genesis.genesis.beginsWithState {
            do {
                let chunks = world.disk.firstStates[genesis.chain] ?? []
                // A rebuilt state may begin with a sweep under the same rules, which rewrites its profiles.
                let old = chunks.first?.prefix(16).contains { $0 != 0 } == true ? rules : nil
                try chunks.first?.dropFirst(16).withUnsafeBytes { try engine.restoreHeader($0, oldRules: old) }
                for chunk in chunks.dropFirst() { try chunk.withUnsafeBytes { try engine.restoreCustomers($0) } }
                try engine.finishRestore()
            } catch { throw Violation("shard \(genesis.shard): its genesis was committed without its snapshot") }
            return
        }
        if !genesis.follows(.zero) || !genesis.slices.isEmpty || genesis.offsets != genesis.genesis.startOffsets {
            throw Violation("shard \(genesis.shard): batch 0 is not a valid genesis")
        }
        for (topic, start) in genesis.genesis.startOffsets {
            let log = world.cluster.log(TopicPartition(topic: topic, partition: genesis.shard))
            if !log.startOffsets.contains(start) {
                throw Violation(
                    "shard \(genesis.shard): its genesis starts \(topic) at \(start), which was never the log start offset"
                )
            }
        }
    }

    private static func resolveVersion(_ digest: Digest, _ versions: [Digest: Version]) throws(Violation) -> (
        Version, Ruleset
    ) {
        guard let version = versions[digest] else {
            throw Violation("the journal refers to rules version \(digest.short), which is missing from rfm.versions")
        }
        do throws(RulesetProblem) { return (version, try version.ruleset()) } catch {
            throw Violation("rules version \(digest.short): \(error)")
        }
    }

    /// Replays one batch, and adds the output that it must have produced to `expected`.
    mutating func apply(_ record: JournalRecord, writtenAt: Int64, _ expected: inout Expected) throws(Violation) {
        let location = "shard \(record.shard), batch \(record.batch)"
        if record.genesis != last.genesis || record.batch != last.batch + 1 || !record.follows(last.chain)
            || record.slices.isEmpty
        {
            throw Violation("\(location) does not follow batch \(last.batch)")
        }
        let (effects, dispositions) = (ByteBuffer(), ByteBuffer())
        var position = 0
        for (number, slice) in record.slices.enumerated() {
            SliceContacts(shard: record.shard).begin(slice, engine, ledger: nil)
            let previous = slice.installsVersion ? applier.version : nil
            if slice.installsVersion {
                try install(slice, next: record.slices[(number + 1)...].first, record)
            } else if slice.version != version {
                throw Violation("\(location), slice \(number): unexpected rules version \(slice.version.short)")
            }
            applier.noteWallTime(of: slice)
            let counts = try apply(slice, record, dispositions, &expected, location)
            let recordEffects = engine.effects.count
            engine.finishSlice(advancingTo: slice.caughtUpAt)
            suspensions.checkEffects(engine, from: recordEffects)
            for handover in exchange(&applier.handovers, with: []) {
                let value = handover.record.encoded
                dispositions.append(Digest(of: value))
                expected.handovers[record.shard, default: []].append(.init(key: handover.customer, value: value))
            }
            try checkEntryTimes(slice, location)
            try OwnFitAudit(world: world).check(
                engine, applier.version, after: previous, writtenAt: writtenAt, location)
            try collectEvents(record, &position, &expected)
            effects.append(contentsOf: engine.effects.bytes)
            engine.effects.removeAll()
            for count in [counts.accepted, counts.duplicates, counts.skipped, counts.rejected] {
                dispositions.append(count)
            }
        }
        let combinedDigests = ByteBuffer()
        combinedDigests.append(Digest(of: effects.bytes))
        combinedDigests.append(Digest(of: dispositions.bytes))
        if Digest(of: combinedDigests.bytes) != record.effects {
            throw Violation("\(location): the effects differ from those of the replay")
        }
        if record.clock != engine.clock {
            throw Violation("\(location): clock \(record.clock ?? -1), expected \(engine.clock ?? -1)")
        }
        if record.offsets != offsets {
            throw Violation("\(location): offsets \(record.offsets), expected \(offsets)")
        }
        if record.version != version {
            throw Violation("\(location): unexpected rules version \(record.version.short)")
        }
        last = record
    }

    private mutating func install(_ slice: Slice, next: Slice?, _ record: JournalRecord) throws(Violation) {
        let (new, rules) = try ShardAudit.resolveVersion(slice.version, versions)
        let isUndo =
            rules.undoesLastEdit(of: engine.rules)
            && engine.rules.lastEdit.flatMap { engine.undoPeriod(of: $0.revision) } != nil
        if isUndo { world.statistics.undos += 1 }
        suspensions.noteVersion(isUndo: isUndo)
        engine.install(rules, limits: new.limits)
        applier = RecordApplier(engine: engine, version: new, controlTopic: World.outputs.events)
        encoder = EventEncoder(source: World.source, rules: rules, version: slice.version)
        version = slice.version
        for (index, mapping) in new.mappings.enumerated() where offsets[mapping.topic] == nil {
            let nextSliceStart = next.flatMap { $0.installsVersion ? nil : $0.ranges[index].lowerBound }
            let start = nextSliceStart ?? record.offsets[mapping.topic]
            let log = world.cluster.log(TopicPartition(topic: mapping.topic, partition: record.shard))
            guard let start, log.startOffsets.contains(start) else {
                throw Violation(
                    "shard \(record.shard), batch \(record.batch): \(mapping.topic) is added at \(start ?? -1), which was never the log start offset"
                )
            }
            offsets[mapping.topic] = start
        }
    }

    /// Applies the records of a slice in the order of their Kafka timestamps. Ties are broken by topic name.
    private mutating func apply(
        _ slice: Slice, _ record: JournalRecord, _ dispositions: ByteBuffer, _ expected: inout Expected,
        _ location: String
    ) throws(Violation) -> RecordCounts {
        var counts = RecordCounts()
        var pendingByInput: [ArraySlice<(offset: Int64, entry: LogEntry)>] = []
        let partitions = applier.version.mappings.map { TopicPartition(topic: $0.topic, partition: record.shard) }
        for (partition, range) in zip(partitions, slice.ranges) {
            if range.lowerBound != offsets[partition.topic] {
                throw Violation(
                    "\(location): \(partition) continues at offset \(range.lowerBound), expected \(offsets[partition.topic] ?? -1)"
                )
            }
            offsets[partition.topic] = range.upperBound
            pendingByInput.append(
                world.cluster.log(partition).originallyCommitted(from: range.lowerBound, below: range.upperBound)[...])
            guard let endedAt = slice.caughtUpAt else { continue }
            // A process that is about to remove an input no longer fetches it, and ends the backfill without it.
            let mayBeRemoved = world.options.rules.contains { !world.options.topics($0).contains(partition.topic) }
            if mayBeRemoved && endedAt == record.genesis.emitFrom { continue }
            try checkReadToEnd(partition, range.upperBound, endedAt, location)
            if partition.topic != World.outputs.events { continue }
            expected.clockAdvances.append(
                .init(partition: partition, offset: range.upperBound, endedAt: endedAt, location: location))
        }
        while let next = pendingByInput.indices.filter({ !pendingByInput[$0].isEmpty }).min(by: {
            pendingByInput[$0].first!.entry.timestamp < pendingByInput[$1].first!.entry.timestamp
        }) {
            let head = pendingByInput[next].removeFirst()
            let earlierEffects = engine.effects.count
            let disposition = apply(head.offset, head.entry, input: next, slice, record.genesis)
            suspensions.check(head.entry, disposition, engine, from: earlierEffects)
            counts.count(disposition)
            guard case .rejected(let rejection) = disposition else { continue }
            // The workload puts a `trace` header on every record that really lies in the future.
            if rejection.reason == .tooFarInFuture && !head.entry.headers.contains(where: { $0.name == "trace" })
                && applier.version.clockMode == .wall
            {
                throw Violation("\(location): a valid record was rejected because the clock was behind")
            }
            dispositions.append(UInt8(next))
            dispositions.append(head.offset)
            dispositions.append(rejection.reason.rawValue)
            if let limit = record.genesis.rebuiltOffsets[partitions[next].topic], head.offset < limit { continue }
            expected.deadLetters[record.shard, default: []]
                .append(
                    .init(
                        partition: partitions[next], offset: head.offset, entry: head.entry,
                        reason: rejection.reason.name))
        }
        return counts
    }

    /// Checks that the clock was allowed to advance to `endedAt`. An end offset request, sent at that time or later,
    /// must have shown that there was nothing left to read.
    private func checkReadToEnd(_ partition: TopicPartition, _ offset: Int64, _ endedAt: Int64, _ location: String)
        throws(Violation)
    {
        let log = world.cluster.log(partition)
        let isConfirmed = (world.endOffsetSamples[partition] ?? []).contains { sample in
            min(sample.requestedAt, sample.sourceWatermark ?? .max) >= endedAt
                && (log.nextCommittedOffset(from: offset) ?? .max) >= sample.offset
        }
        if !isConfirmed {
            throw Violation("\(location): no end offset response shows that \(partition) was fully read at \(endedAt)")
        }
    }

    /// Checks a query that a follower (a read-only replica of the shard) evaluated as of a time later than the shard's
    /// clock. The result is correct only if no more records had arrived by that time.
    func check(_ observation: SimulatedCockpit.ShardObservation, _ expected: inout Expected) throws(Violation) {
        guard let asOf = observation.asOf, asOf > engine.clock ?? .max else { return }
        let location = "shard \(last.shard), the follower at batch \(last.batch)"
        for topic in applier.version.mappings.map(\.topic) {
            let partition = TopicPartition(topic: topic, partition: last.shard)
            guard let offset = offsets[topic] else { throw Violation("\(location): \(partition) has no offset") }
            try checkReadToEnd(partition, offset, asOf, location)
            if topic != World.outputs.events { continue }
            expected.clockAdvances.append(
                .init(partition: partition, offset: offset, endedAt: asOf, location: location))
        }
    }

    private func apply(_ offset: Int64, _ entry: LogEntry, input: Int, _ slice: Slice, _ genesis: Genesis)
        -> Disposition
    {
        var context = RecordContext(input: input, key: entry.key, timestamp: entry.sourceTimestamp, in: slice)
        if let limit = genesis.rebuiltOffsets[applier.version.mappings[input].topic] {
            context.wasSentBefore = offset < limit
        }
        context.isBackfill = entry.headers.contains { $0.name == "rfm-backfill" }
        return applier.apply(entry.value, context)
    }

    /// Checks that nobody has entered a playbook before the end of its present wait, or a one-off campaign an hour late.
    private func checkEntryTimes(_ slice: Slice, _ location: String) throws(Violation) {
        guard applier.version.edition >= .fourth else { return }
        var reader = ByteReader(engine.effects.bytes)
        while reader.remaining > 0, let effect = try? reader.readEffect() {
            guard effect.kind == .trialEntered, let trial = effect.trial,
                let playbook = applier.version.playbooks.first(where: { $0.name.utf8.elementsEqual(effect.name) })
            else { continue }
            if effect.decidedAt < trial.triggeredAt + playbook.wait {
                throw Violation("\(location): a customer entered \(playbook.name) before the end of its wait")
            }
            let delay = applier.version.clockMode == .wall ? slice.wallTime - effect.decidedAt : 0
            if playbook.onceTime != nil && delay >= PlaybookSource.maxOnceDelay {
                throw Violation("\(location): a one-off campaign was sent \(delay) ms late")
            }
        }
    }

    /// Converts the engine's effects into the expected events.
    private func collectEvents(_ record: JournalRecord, _ position: inout Int, _ expected: inout Expected)
        throws(Violation)
    {
        let prefix = Array("\(record.genesis.id)-\(record.shard)-\(record.batch)-".utf8)
        try ShardAudit.forEachEvent(engine, encoder, prefix, &position) { topic, key, value in
            expected.events[TopicPartition(topic: topic, partition: record.shard), default: []].append(
                .init(key: key, value: value))
        }
    }

    private static func forEachEvent(
        _ engine: Engine, _ encoder: EventEncoder, _ prefix: [UInt8], _ position: inout Int,
        _ body: (String, [UInt8], [UInt8]) -> Void
    ) throws(Violation) {
        let text = ByteBuffer()
        do throws(ByteReader.CorruptDataError) {
            var reader = ByteReader(engine.effects.bytes)
            while reader.remaining > 0 {
                let effect = try reader.readEffect()
                text.removeAll()
                encoder.appendStructured(effect, idPrefix: prefix, position: position, to: text)
                position += 1
                let name = String(decoding: effect.name, as: UTF8.self)
                let topic: String
                switch effect.kind {
                case .rungChanged: topic = World.outputs.topic(ofLadder: name)
                case .warningRaised, .warningResolved: topic = World.outputs.warnings
                case .downgradePending, .downgradeWithdrawn: topic = World.outputs.downgrades
                case .tagEntered, .tagLeft: topic = World.outputs.tags
                case .actionDue, .actionWithdrawn: topic = World.outputs.actions
                case .trialEntered, .trialSkipped, .feedback: topic = World.outputs.trials
                case .customerMerged, .customerErased: topic = World.outputs.identity
                }
                body(topic, [UInt8](effect.customer), text.array)
            }
        } catch { throw Violation("the engine's effects cannot be read") }
    }

    // MARK: Independent cross-checks

    /// Returns the events of one uninterrupted run over all records of one input, by topic and customer. Each event is
    /// given as the JSON text after its id.
    func uninterruptedEvents(_ log: PartitionLog) -> [String: [[UInt8]: ArraySlice<Substring>]] {
        guard let (version, rules) = try? ShardAudit.resolveVersion(last.version, versions) else { return [:] }
        // A run with merges must use the original run's hash key. Merges transfer customer state in `join` records, and
        // that state contains order ids that were hashed with this key.
        let hashKey = world.options.hasIdentity ? last.genesis.hashKey : 1
        let engine = Engine(rules: rules, limits: version.limits, hashKey: hashKey, emitFrom: last.genesis.emitFrom)
        let applier = RecordApplier(engine: engine, version: version, controlTopic: World.outputs.events)
        engine.contactMemory = ContactLedger()
        var decisions: [String: [[UInt8]: ArraySlice<Substring>]] = [:]
        var position = 0
        for (_, entry) in log.committed(from: last.genesis.startOffsets[log.partition.topic] ?? 0) {
            var context = RecordContext(
                input: 0, key: entry.key, timestamp: entry.sourceTimestamp, wallTime: entry.sourceTimestamp)
            context.isBackfill = entry.headers.contains { $0.name == "rfm-backfill" }
            _ = applier.apply(entry.value, context)
        }
        // One slice fires only a limited number of timers.
        repeat { engine.finishSlice(advancingTo: nil) } while !engine.isSettled
        guard
            (try? ShardAudit.forEachEvent(
                engine, EventEncoder(source: World.source, rules: rules, version: last.version), [], &position,
                { topic, key, value in
                    let text = String(decoding: value, as: UTF8.self)
                    decisions[topic, default: [:]][key, default: []].append(text.dropFirst(27).drop { $0 != "\"" })
                })) != nil
        else { return [:] }
        return decisions
    }

    /// Loads a snapshot into a new engine.
    static func restore(
        _ record: JournalRecord, _ versions: [Digest: Version], load: ChunkReader
    ) -> Result<Engine, SnapshotFailure> {
        guard let (version, rules) = try? resolveVersion(record.version, versions) else {
            return .failure(.damaged(file: "", reason: "its rules version is unknown"))
        }
        let engine = Engine(
            rules: rules, limits: version.limits, hashKey: record.genesis.hashKey, emitFrom: record.genesis.emitFrom,
            rebuiltUpTo: record.genesis.rebuiltUpTo)
        var hasHeader = false
        do throws(SnapshotFailure) {
            try load { (chunk: UnsafeRawBufferPointer) throws(SnapshotFailure) in
                do throws(Engine.CorruptState) {
                    if hasHeader { return try engine.restoreCustomers(chunk) }
                    hasHeader = true
                    // The digest of the previous rules version (16 bytes) precedes the engine's own header.
                    var reader = ByteReader(chunk)
                    let previousVersion = (try? reader.readDigest()) ?? .zero
                    let old = previousVersion == .zero ? nil : (try? resolveVersion(previousVersion, versions))?.1
                    try engine.restoreHeader(UnsafeRawBufferPointer(rebasing: chunk.dropFirst(16)), oldRules: old)
                } catch { throw .damaged(file: "", reason: error.reason) }
            }
            do throws(Engine.CorruptState) { try engine.finishRestore() } catch {
                throw .damaged(file: "", reason: error.reason)
            }
        } catch { return .failure(error) }
        return .success(engine)
    }
}

extension ShardAudit {
    /// Calls its argument with each chunk of a snapshot.
    typealias ChunkReader = ((UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void) throws(SnapshotFailure) -> Void
}
