// One shard as a follower has it: a recovery that goes on as the journal grows. Whatever stands in its way is only a doubt, and then it begins anew.
import Codec
import Engine
import Model

final class FollowedShard {
    /// Why a shard cannot be followed at the moment.
    struct Doubt: Error {
        var reason: String
        /// It tells against the daemon.
        var isDifference = false
    }

    let index: Int32
    private let context: RecoveryContext
    private let journal: TopicPartition
    /// nil: its state is not there.
    private(set) var shard: Shard?
    /// Records of the journal that were heard, and not redone yet.
    private var heard: [JournalRecord] = []
    /// The last that was heard of the journal, and where reading it goes on.
    private var last: JournalRecord?
    private var journalPosition: Int64 = 0
    /// Where the journal's records lie whose batches are not in the state yet.
    private var awaited: [(batch: UInt64, offset: Int64)] = []
    /// A batch that differed: nothing is made from before it, or it would be told again and again.
    private var differedAt: (genesis: Digest, batch: UInt64)?
    private(set) var problem: String? = FollowerStatus.Shard.beginning
    private var nextTry: Int64 = 0
    private var delay = FollowedShard.shortestDelay
    /// When nothing of the journal was left to redo, ms.
    private(set) var caughtUpAt: Int64 = .min
    private(set) var compared: UInt64 = 0
    /// The inputs that are to be read are others than before.
    var needsReading = false

    /// Between two tries, ms.
    private static let shortestDelay: Int64 = 500
    private static let longestDelay: Int64 = 15_000

    init(_ index: Int32, _ context: RecoveryContext) {
        (self.index, self.context) = (index, context)
        journal = TopicPartition(topic: context.topics.journal, partition: index)
    }

    var isDue: Bool { shard == nil && context.clock.elapsed() >= nextTry }
    var isUntried: Bool { shard == nil && nextTry == 0 }

    // MARK: From what is committed

    /// Makes the state again from the newest snapshot that the journal holds, or from the genesis.
    func begin() throws(Doubt) -> RecoveryPoint {
        // Before the journal is read: the daemon goes on meanwhile, and what it writes later is of a batch that was not read.
        let found = context.vault.list(group: context.group, shard: index)
        let history: JournalHistory
        do throws(WorkerFailure) {
            history = try JournalHistory.read(
                journal, of: context.group, context.reader, progress: context.progress)
        } catch { throw FollowedShard.doubt(error) }
        guard let last = history.last?.record else {
            throw Doubt(reason: "its journal holds nothing yet: no rfmd of the group '\(context.group)' has run")
        }
        do throws(TransportFailure) { try readVersions() } catch { throw Doubt(reason: error.text) }
        var restore = ShardRestore(context, shard: index, history, found)
        if let differedAt, last.genesis.id == differedAt.genesis,
            !restore.snapshots.contains(where: { $0.batch >= differedAt.batch && history.index(of: $0) != nil })
        {
            throw FollowedShard.waitsBehind(differedAt.batch)
        }
        let (made, point): (Shard, RecoveryPoint)
        do throws(RecoveryError) { (made, point) = try restore.restore(upTo: last) } catch {
            throw FollowedShard.doubt(error)
        }
        // That snapshot may have turned out to be of no use.
        if let differedAt, last.genesis.id == differedAt.genesis, made.sealed.batch < differedAt.batch {
            throw FollowedShard.waitsBehind(differedAt.batch)
        }
        (shard, problem, heard) = (made, nil, [])
        (self.last, journalPosition) = (last, history.end)
        // Where the others lie is not known: none of them counts before the last one is there.
        awaited = [(last.batch, 0)]
        delay = FollowedShard.shortestDelay
        needsReading = true
        return point
    }

    private static func waitsBehind(_ batch: UInt64) -> Doubt {
        Doubt(reason: "batch \(batch) differed: this goes on from a snapshot behind it, as soon as there is one")
    }

    private static func doubt(_ failure: WorkerFailure) -> Doubt {
        switch failure {
        case .transport(let failure): Doubt(reason: failure.text)
        case .refused(let text), .misconfigured(let text), .defect(let text): Doubt(reason: text)
        }
    }

    private static func doubt(_ obstacle: RecoveryError) -> Doubt {
        switch obstacle {
        case .lost(let reason): Doubt(reason: reason)
        case .otherEngine(let reason, _):
            Doubt(reason: "\(reason): the daemon and whoever follows it must be of one version; restart the older one")
        case .failure(let failure): doubt(failure)
        }
    }

    private func readVersions() throws(TransportFailure) {
        try context.versions.readStored(context.topics.versions, context.reader, progress: context.progress)
    }

    /// Lets go of the state; it is made again a little later.
    func letGo(_ doubt: Doubt, release: (ArraySlice<RawRecord>) -> Void) {
        if doubt.isDifference, let shard { differedAt = (shard.genesis.id, shard.sealed.batch + 1) }
        if shard != nil { needsReading = true }
        shard?.forgetRecords(release: release)
        (shard, problem, heard) = (nil, doubt.reason, [])
        nextTry = context.clock.elapsed() + delay
        delay = min(2 * delay, FollowedShard.longestDelay)
    }

    // MARK: What is read

    /// Where reading goes on, of the journal and of every input that is needed.
    var positions: [TopicPartition: Int64] {
        guard let shard, let last else { return [:] }
        let topics = context.versions[last.version]?.version.mappings.map(\.topic) ?? []
        var positions = shard.readPositions(Set(topics), context.versions)
        positions[journal] = journalPosition
        return positions
    }

    /// Takes what was added to the journal. False if that is nothing.
    private func hear(_ source: any RecordSource) throws(Doubt) -> Bool {
        var records: [RawRecord] = []
        defer { source.release(records[...]) }
        let end: Int64?
        do throws(TransportFailure) {
            end = try source.take(journal, limit: FollowedShard.heardAtOnce, into: &records)
        } catch { throw Doubt(reason: "its journal cannot be read on: \(error.text)") }
        for raw in records {
            try take(raw)
            if let last { awaited.append((last.batch, raw.offset)) }
            journalPosition = raw.offset + 1
        }
        if let end { journalPosition = max(journalPosition, end) }
        return !records.isEmpty
    }

    private static let heardAtOnce = 1_000

    private func take(_ raw: RawRecord) throws(Doubt) {
        guard let value = raw.value, let record = JournalRecord(value), record.shard == index, let last else {
            throw Doubt(reason: "\(journal), offset \(raw.offset): this is no journal record of this rfmd")
        }
        // Two groups that begin at once both write a genesis: the other's is passed over.
        if record.genesis.group != context.group && record.batch == 0 { return }
        guard record.genesis.id == last.genesis.id else {
            throw Doubt(reason: "the daemon began anew, with a new genesis")
        }
        guard record.batch == last.batch + 1, record.follows(last.chain) else {
            throw Doubt(
                reason: "\(journal), offset \(raw.offset): batch \(record.batch) does not follow batch \(last.batch)")
        }
        heard.append(record)
        self.last = record
    }

    // MARK: Following

    /// Redoes the next slice, or reads on. False if there was nothing to do.
    func advance(_ source: any RecordSource) throws(Doubt) -> Bool {
        guard let shard else { return false }
        let didHear = try hear(source)
        if !shard.isRedoing && !heard.isEmpty { try plan(shard) }
        if !shard.isRedoing {
            caughtUpAt = context.clock.elapsed()
            return try read(shard, source) || didHear
        }
        switch shard.redo(context.versions, headers: source.headers, release: source.release) {
        case .waits: return try read(shard, source) || didHear
        case .applied, .done:
            if shard.pending.isEmpty { compared += 1 }
            return true
        case .differs(let committed, let made): throw try difference(committed, made, shard)
        }
    }

    private func read(_ shard: Shard, _ source: any RecordSource) throws(Doubt) -> Bool {
        do throws(TransportFailure) { return try shard.read(from: source) } catch {
            throw Doubt(reason: error.text)
        }
    }

    private func plan(_ shard: Shard) throws(Doubt) {
        guard let last = heard.last else { return }
        let named = Set(heard.flatMap { $0.slices.map(\.version) } + [last.version])
        do throws(TransportFailure) {
            // Read after the journal: whatever that names was written with it, or before.
            if named.contains(where: { context.versions[$0] == nil && context.versions.stored[$0] == nil }) {
                try readVersions()
            }
        } catch { throw Doubt(reason: error.text) }
        do throws(RecoveryError) { _ = try context.planRedo(shard, heard[...], upTo: last) } catch {
            throw FollowedShard.doubt(error)
        }
        // Which inputs are read may change with it.
        if heard.contains(where: { $0.slices.contains(where: \.installs) }) { needsReading = true }
        heard = []
    }

    /// It is the daemon's, or this one's, only if every record of the batch was still there to be read.
    private func difference(_ committed: JournalRecord, _ made: JournalRecord, _ shard: Shard) throws(Doubt) -> Doubt {
        for (slice, number) in zip(committed.slices, 0...) {
            guard let version = context.versions[slice.version]?.version else { continue }
            for (mapping, range) in zip(version.mappings, slice.ranges) where !range.isEmpty {
                let partition = TopicPartition(topic: mapping.topic, partition: index)
                let first: Int64
                // A topic that was made anew in between ends before what the daemon had read.
                let readUpTo = last?.positions[mapping.topic] ?? range.upperBound
                do throws(RecoveryError) { first = try context.range(of: partition, readUpTo: readUpTo).first } catch {
                    throw FollowedShard.doubt(error)
                }
                if first > range.lowerBound {
                    return Doubt(
                        reason:
                            "batch \(committed.batch), slice \(number): records before \(first) of \(partition) were deleted"
                    )
                }
            }
        }
        let text = MismatchReport.keep(expected: committed, made: made, shard, context.vault, group: context.group)
        return Doubt(reason: text, isDifference: true)
    }

    /// All that the journal holds before this offset is in the state. Called now and then, it also forgets what is done.
    func journalDone() -> Int64 {
        guard let shard else { return 0 }
        awaited.removeFirst(awaited.prefix { $0.batch <= shard.sealed.batch }.count)
        return awaited.first?.offset ?? journalPosition
    }

    // MARK: Being asked

    /// The state is that of a batch, and not of a part of one.
    var isBetweenBatches: Bool { shard?.pending.isEmpty ?? true }

    /// The latest instant at which the state is known to be the daemon's: its clock, or, where all is quiet, when the inputs were last known to hold
    /// nothing that the journal had not taken, and no deadline was due. nil before the first accepted record.
    func instant(_ source: any RecordSource) -> Int64? {
        guard let shard, let clock = shard.engine.clock else { return nil }
        guard shard.applier.version.clockMode == .wall, heard.isEmpty, !shard.isRedoing else { return clock }
        let now = context.clock.now()
        var quiet = Int64.max
        for input in shard.inputs {
            guard input.waiting == 0, let ended = input.endedAt(source.end(of: input.partition), reading: now) else {
                return clock
            }
            quiet = min(quiet, ended)
        }
        return quiet <= clock || shard.engine.hasDue(at: quiet) ? clock : quiet
    }

    /// ms that the state is behind the daemon's; nil if it is not there.
    func behind(_ source: any RecordSource) -> Int64? {
        guard let shard else { return nil }
        if shard.applier.version.clockMode == .wall, let instant = instant(source) {
            return max(0, context.clock.now() - instant)
        }
        return sinceJournal
    }

    /// ms since all that the journal told was in the state; nil if it is not there.
    var sinceJournal: Int64? { shard == nil ? nil : max(0, context.clock.elapsed() - max(caughtUpAt, 0)) }
}
