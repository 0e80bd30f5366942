// Writes a `ComposedBackup`, with at most two shards in memory: one of the base, and its snapshot.
import Codec
import Engine
import Intake
import Model
import SnapshotStore
import Worker

extension ComposedBackup {
    /// There must be a base, or a snapshot that can be loaded. The caller may add files, and finishes the writer.
    package func write(to sink: @escaping ByteSink) throws -> BackupWriter {
        // Use the oldest time of any part, because a restore takes it for the start of what may be missing.
        let time = openBase == nil ? fromSnapshots?.times.lowerBound ?? 0 : base.time
        let writer = try BackupWriter(
            time: time, group: options.group, shopID: base.shopID.isEmpty ? shopID : base.shopID, sink)
        if openBase == nil { describeMissingBase(in: &writer.manifest) } else { copyPositions(to: &writer.manifest) }
        let aliases = people.settleAliases()
        // These are written after the base's records. The histories must replace the base's copies, and the control
        // records must be applied after its events.
        var (histories, controls) = ([VersionsRecord.Encoded](), [[CopiedRecord]]())
        func writeShard(_ saved: BackupShard?, _ reader: BackupReader?) throws {
            let (shard, engine) = try state(of: writer.manifest.partitions, saved, reader, &writer.manifest)
            if chosen[writer.manifest.partitions] != nil { histories += newHistories(in: engine, of: shard) }
            let ends = chosen.isEmpty ? [] : people.endsOfMerges(in: engine, aliases)
            controls.append(ends.map { control($0.record, for: $0.id, in: shard) })
            try writer.write(shard, engine)
        }
        let reader = try openBase?()
        while let reader, let section = try reader.next() {
            switch section {
            case .shard(let saved): if hasBaseShards { try writeShard(saved, reader) }
            case .records(let topic, let partition):
                try writer.beginRecords(topic, partition: partition)
                try reader.records { (record) throws(TextFailure) in
                    if keeps(record, of: topic, partition: Int(partition)) { try writer.append(record) }
                }
            case .file(let name):
                try reader.withTemporaryFile { (path) throws(TextFailure) in
                    try writer.write(file: name, from: StreamFile.source(path))
                }
            }
        }
        while writer.manifest.partitions < count { try writeShard(nil, nil) }

        // Any partition will do, because a restore sends each record to the shard of its key.
        controls[0] += people.takeAnnouncements().map {
            control(.announcedErasure, for: $0, in: writer.manifest.shards[0])
        }
        for (partition, records) in zip(Int32(0)..., controls) where !records.isEmpty {
            try writer.beginRecords(.events, partition: partition)
            for record in records { try writer.append(record) }
        }
        try writer.write(newVersions.map { $0.encoded(group: options.group) } + histories, of: .versions)
        try writer.write(people.newErasures, of: .erased)
        try writer.write(people.intakeRecords, of: .intake)
        (writer.manifest.aliases, writer.manifest.openMerges) = (aliases.count, aliases.openMerges.count)
        writer.manifest.erased = people.erased.count
        writer.manifest.fits = max(base.fits, newVersions.count { $0.fit != nil })
        return writer
    }

    /// Returns a shard's newest state. `saved` is the base's shard, which `reader` is about to read.
    private func state(of index: Int, _ saved: BackupShard?, _ reader: BackupReader?, _ manifest: inout BackupManifest)
        throws -> (shard: BackupShard, engine: Engine)
    {
        func loadSaved() throws -> (shard: BackupShard, engine: Engine)? {
            guard let saved, let engine = try reader?.engine(of: saved) else { return nil }
            people.removeErased(from: engine, isOfBase: true)
            return (saved, engine)
        }
        guard let (shard, engine) = try chosen[index]?.load(versions: versions) else {
            if let state = try loadSaved() { return state }
            manifest.omissions.append("shard \(index) has no usable snapshot, so its customers are missing")
            return try emptyState(of: index)
        }
        people.removeErased(from: engine, isOfBase: false)
        let older = continuesBase(index) && !options.sources.isEmpty ? try loadSaved()?.engine : nil
        if marksAccounts { people.addAccounts(of: engine, since: older) }
        if let older, knowsErased, shard.version.mergesCustomers {
            try people.addUnjoined(of: older, to: engine, shard: index)
        }
        return (shard, engine)
    }

    /// Returns a shard without customers. It borrows the genesis of another shard's snapshot.
    private func emptyState(of index: Int) throws -> (shard: BackupShard, engine: Engine) {
        guard var record = chosen.min(by: { $0.key < $1.key })?.value.record else {
            preconditionFailure("a backup is composed of nothing")
        }
        let version = options.version
        (record.shard, record.version, record.clock) = (Int32(index), version.digest, nil)
        (record.slices, record.offsets, record.lastRecords) = ([], [:], [:])
        guard let shard = BackupShard(record: record.seal(after: .zero), version: version.encoded, previousVersion: nil)
        else { preconditionFailure("the configured rules are not valid") }
        return (shard, record.genesis.makeEngine(rules: try version.ruleset(), limits: version.limits))
    }

    /// Returns the records that add a snapshot's refusals and playbook entries to the contact ledger.
    private func newHistories(in engine: Engine, of shard: BackupShard) -> [VersionsRecord.Encoded] {
        let recorder = LedgerRecorder(ledger, writer: String(shard.record.shard))
        engine.contactMemory = recorder
        _ = engine.rememberEveryone()
        return recorder.records
    }

    private func control(_ control: ControlRecord, for id: [UInt8], in shard: BackupShard) -> CopiedRecord {
        var record = CopiedRecord(key: id, value: control.encoded)
        // A later time would fire the timers of the gap early.
        record.timestamp = shard.record.clock.map { max($0, 1) }
        return record
    }

    /// Returns false for a record of the base that the snapshots or the newer erasures have overtaken.
    private func keeps(_ record: CopiedRecord, of topic: BackupTopic, partition: Int) -> Bool {
        switch topic {
        case .erased, .requests: return true
        case .relay: return !people.isErasedSinceBase(record.key ?? [])
        case .events:
            let applied = chosen[partition]?.record.offsets[base.topics["events"] ?? ""] ?? 0
            let id = record.key ?? []
            let isNeeded = record.offset >= applied || people.unjoinedInFlight.contains(id)
            return continuesBase(partition) && isNeeded && !people.isErasedSinceBase(id)
        case .intake:
            if case .alias? = record.intakeState { return false }
            // The restore itself makes the owners of an erased person's orders anonymous.
            guard case .addresses(_, let entry?)? = record.intakeState else { return true }
            return !people.isErasedSinceBase(entry.id)
        case .versions:
            // This mark says that the ledger has all of a shard's histories. A snapshot from the middle of a change of
            // rules cannot list them, so the mark is dropped, and the restored shard writes them itself.
            let key = VersionsRecord(key: record.key, value: record.value, group: options.group)?.key
            if case .complete(let shard)? = key { return chosen[Int(shard)] == nil }
            return true
        }
    }

    /// Takes the base's positions. No snapshot knows how far the intake had read, so it resumes where the base ends,
    /// and the shards drop the orders that they have already. Only a direct input resumes at the snapshot's offset.
    private func copyPositions(to manifest: inout BackupManifest) {
        (manifest.clusterID, manifest.topics, manifest.omissions) = (base.clusterID, base.topics, base.omissions)
        (manifest.sources, manifest.outputs) = (base.sources, base.outputs)
        for (index, snapshot) in chosen where continuesBase(index) {
            for topic in options.directInputs where index < manifest.sources[topic]?.count ?? 0 {
                guard let offset = snapshot.record.offsets[topic] else { continue }
                // The base's fingerprint still identifies the topic, unless the base had read nothing.
                let previous = base.sources[topic]?[index].previous ?? snapshot.record.lastRecords[topic]
                manifest.sources[topic]?[index] = .init(offset: offset, previous: previous)
            }
        }
    }

    /// Without a cluster id, a restore trusts no offset: it reads all inputs from their start, and pauses actions.
    private func describeMissingBase(in manifest: inout BackupManifest) {
        manifest.topics = Dictionary(options.ownTopics) { $1 }
        for topic in options.directInputs + options.sources { manifest.sources[topic] = [.init(offset: 0)] }
        for (_, topic) in options.ownTopics { manifest.outputs[topic] = [] }
        var missing = ["the contact ledger": "only the refusals and playbook entries of current customers are known"]
        if !options.sources.isEmpty {
            missing["the intake's state"] =
                "the owners of orders, the users of email addresses, and links to visitors are lost"
        }
        if !hasNewerTopics {
            missing[options.topics.versions] = "edits and fits are lost"
            if options.version.erasesCustomers { missing[options.topics.erased] = "repeat every erasure" }
        }
        manifest.omissions = missing.map { "\($0)\(BackupManifest.fileOmission)\($1)" }.sorted()
    }
}

/// Collects the records that an engine's histories add to a ledger.
private final class LedgerRecorder: ContactMemory {
    private let ledger: ContactLedger
    private let writer: String
    private(set) var records: [VersionsRecord.Encoded] = []

    init(_ ledger: ContactLedger, writer: String) { (self.ledger, self.writer) = (ledger, writer) }

    func recall(_ id: UnsafeRawBufferPointer) -> ContactHistory? { ledger.recall(id) }

    func note(_ history: ContactHistory, for id: UnsafeRawBufferPointer) {
        if let record = ledger.add(history, for: id, writer: writer) { records.append(record) }
    }
}
