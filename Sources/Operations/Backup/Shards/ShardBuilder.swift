// Builds the shards of a restore from those of a backup, with one shard in memory at a time.
import Codec
import Engine
import Model
import Rules
import SnapshotStore
import Worker

/// Call `add` with every old shard, and then `finish`.
package final class ShardBuilder {
    /// A shard whose snapshot is published, and whose journal record remains to be committed.
    package struct Built {
        package var record: JournalRecord
        /// Its `journalRecord` is the encoded record.
        package var snapshot: SnapshotIdentity
        package var customers: Int
    }

    /// Returns a new shard's random genesis id, and its next offset in every input of the version.
    package typealias Start = (_ shard: Int32, Version) throws -> (id: Digest, offsets: [String: Int64])

    /// Says whether an id was erased after the backup.
    package var isErased: ((UnsafeRawBufferPointer) -> Bool)?
    /// The contact ledger, whose refusals may be newer than the backup.
    package var contacts: (any ContactMemory)?
    /// Whether published playbook entries are lost, so that `contacts` must supply them.
    package var lacksPlaybookEntries = false
    /// Whether an input is no longer the topic that the old shards have read.
    package var outlivesInputs = false
    /// Begins the catch-up of each new engine.
    package var prepare: (_ shard: Int32, Engine) throws -> Void = { _, _ in }

    private struct Chunk {
        var source: BackupShard
        var origin: ChunkOrigin
        var read: ChunkSpool.Retrieval
        /// The number of rules versions that the source had installed when it installed this chunk's.
        var versionNumber: UInt64

        var digest: Digest { (origin.hasOldRules ? source.previousDigest : nil) ?? source.record.version }
        var version: Version { (origin.hasOldRules ? source.previousVersion : nil) ?? source.version }
    }

    private let group: String
    private let time: Int64
    private let partitioning: Partitioning?
    private let storage: any SnapshotStorage
    private let spool: ChunkSpool
    private let pause: () throws -> Void
    private let start: Start
    private var chunks: [Int32: [Chunk]] = [:]
    private var built: [Built] = []

    /// `partitioning` comes from `ShardSurvey.change`, and nil leaves every customer in their shard. `pause` sleeps for a
    /// moment.
    package init(
        group: String, time: Int64, partitioning: Partitioning?, storage: any SnapshotStorage, spool: ChunkSpool,
        pause: @escaping () throws -> Void, start: @escaping Start
    ) {
        (self.group, self.time, self.partitioning) = (group, time, partitioning)
        (self.storage, self.spool, self.pause, self.start) = (storage, spool, pause, start)
    }

    package func add(_ shard: BackupShard, _ engine: Engine) throws {
        let index = shard.record.shard
        // A shard whose customers all stay is published as it is, unless it is in a sweep. Removing an erased customer
        // would then evaluate another one, so such a shard is taken apart and rebuilt too.
        if partitioning == nil && !engine.isSweeping {
            applyNewerFacts(to: engine, from: 0)
            try prepare(index, engine)
            return try publish(engine, as: index, after: shard, previous: nil)
        }
        let shards = partitioning.map { 0..<$0.count } ?? index..<index + 1
        try engine.divide(among: shards, by: partitioning?.shard ?? { _ in index }) { new, origin, bytes in
            let number = engine.versionNumber &- (origin.hasOldRules ? 1 : 0)
            let chunk = Chunk(source: shard, origin: origin, read: try spool.store(bytes), versionNumber: number)
            chunks[new, default: []].append(chunk)
        }
    }

    /// Returns the new shards in order.
    package func finish() throws -> [Built] {
        for (index, chunks) in exchange(&chunks, with: [:]).sorted(by: { $0.key < $1.key }) {
            try build(index, from: chunks)
        }
        return built.sorted { $0.record.shard < $1.record.shard }
    }

    /// Builds a new shard from the chunks that the old shards have for it.
    ///
    /// A backup may be made during a change of rules, so the chunks may have several rules versions. With two, the new
    /// shard begins in a sweep from the older to the newer. The daemon finishes it, and emits its events. A sweep knows
    /// only two versions, so the customers of any other are converted here.
    private func build(_ index: Int32, from chunks: [Chunk]) throws {
        let replaced = Set(chunks.map(\.source.previousDigest))
        /// Orders the versions by age. One that any shard is replacing is older than one that none is replacing.
        func rank(_ chunk: Chunk) -> (Int, UInt64) {
            (chunk.origin.hasOldRules ? 0 : replaced.contains(chunk.digest) ? 1 : 2, chunk.versionNumber)
        }
        guard let newest = chunks.max(by: { rank($0) < rank($1) }) else { return }
        let older = chunks.first { $0.digest != newest.digest }
        var rest = chunks
        func adopt(like first: Chunk, into engine: Engine? = nil) throws -> Engine {
            let (genesis, version) = (newest.source.record.genesis, first.version)
            let engine = try engine ?? genesis.makeEngine(rules: version.ruleset(), limits: version.limits)
            let before = engine.customerCount
            for chunk in rest where chunk.digest == first.digest { try engine.adopt(chunk.read(), from: chunk.origin) }
            rest.removeAll { $0.digest == first.digest }
            applyNewerFacts(to: engine, from: before)
            return engine
        }
        let sweeping = try older.map { try adopt(like: $0) }
        sweeping?.beginSweep(to: try newest.version.ruleset(), limits: newest.version.limits)
        let engine = try adopt(like: newest, into: sweeping)
        try prepare(index, engine)
        while let other = rest.first {
            let before = engine.customerCount
            try engine.adopt(converting: adopt(like: other))
            // The new rules may declare another consent.
            applyNewerFacts(to: engine, from: before)
        }
        try publish(engine, as: index, after: newest.source, previous: older?.digest)
    }

    /// Applies the consents and erasures since the backup to the customers from `ordinal` on.
    private func applyNewerFacts(to engine: Engine, from ordinal: Int) {
        if let contacts { engine.recallConsents(from: ordinal, in: contacts, withEntries: lacksPlaybookEntries) }
        if let isErased { _ = engine.removeErased(from: ordinal, isErased) }
    }

    private func publish(_ engine: Engine, as index: Int32, after old: BackupShard, previous: Digest?) throws {
        let (id, offsets) = try start(index, old.version)
        let topics = old.version.mappings.map(\.topic)
        for topic in topics where offsets[topic] == nil { throw TextFailure(text: "'\(topic)' has no start offset") }
        var genesis = Genesis(id: id, group: group, createdAt: time, emitFrom: engine.emitFrom, startOffsets: [:])
        genesis.outlivesInputs = outlivesInputs
        let (record, identity) = try storage.publishFirstBatch(
            engine, of: genesis, after: old.record.genesis, shard: index, offsets: offsets,
            version: (old.record.version, previous, topics), pause: pause)
        built.append(Built(record: record, snapshot: identity, customers: engine.customerCount))
    }
}
