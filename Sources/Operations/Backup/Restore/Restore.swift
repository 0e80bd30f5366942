// Replaces a group's state with a backup. Creating a `Restore` verifies the file and plans, and writes nothing.
//
// These files use three terms:
// - The *gap* is the time since the backup. rfmd may have gone on working in it, and published events.
// - The *origin* is the cluster that holds what rfmd wrote in the gap. It is the restored cluster, except in a move.
// - An *announcement* is an event that subscribers have received. The restored shards read the inputs of the gap again
//   without emitting events, and then emit only what differs from the announcements (decision 0061).
//
// From the restore's first write to its last, a marker keeps the daemon out. A killed restore is run again from the
// start, so no step may destroy what a later run needs, or add anything twice.
import Codec
import Engine
import Intake
import Model
import Rules
import SnapshotStore
import Threads
import Worker

package final class Restore {
    package let plan: RestorePlan
    package var erased: ErasedList { lasting.erased }
    /// The fits, edits and pauses that will be in force.
    package var published: PublishedState { lasting.published }
    /// The entries into playbooks after `plan.gapStart` that the outputs no longer show.
    package var recordedEntries: [RecordedEntry] = []
    /// For each output partition of the origin, the offsets at which the cockpit and the sender would continue.
    package var readerOffsets: [TopicPartition: Set<Int64>] = [:]
    /// The offsets in the copied outputs that correspond to those.
    var copiedOffsets: [TopicPartition: [Int64: Int64]] = [:]
    let options: RestoreOptions
    let cluster: any RestoreCluster
    let origin: any RestoreCluster
    /// The origin's topics, by their keys in `outputs.topics`.
    let formerNames: [String: String]
    package let open: () throws -> BackupReader
    let erasedInBackup: ErasedList
    /// The ids that were erased in the gap, and that the restore has found in the backup or in rfmd's topics. The
    /// erased list has only digests, so the intake announces any other erasure when an input names its id (decision
    /// 0072).
    var newlyErased: Set<[UInt8]> = []
    /// The ids that have events from a state that began after the backup, such as that of a recount which this restore
    /// undoes.
    private var announcedByLaterState: Set<[UInt8]> = []
    var lasting: LastingRecords
    /// The imports that this restore takes back.
    package private(set) var undone: UndoneImport?
    var backup: BackupManifest { plan.backup }
    var topics: OutputTopics { options.topics }

    /// `open` is called for each pass over the file. `onFile` may read a file's section during the first.
    package init(
        _ options: RestoreOptions, _ cluster: any RestoreCluster, formerCluster: (any RestoreCluster)? = nil,
        open: @escaping () throws -> BackupReader, onFile: (String, BackupReader) throws -> Void = { _, _ in }
    ) throws {
        (self.cluster, self.open, origin) = (cluster, open, formerCluster ?? cluster)
        var (survey, saved) = (ShardSurvey(), LastingRecords(group: options.group))
        var placement: KeyPartitioner?
        let reader = try open()
        let writer = reader.manifest.group
        while let section = try reader.next() {
            switch section {
            case .file(let name): try onFile(name, reader)
            case .shard(let shard):
                survey.add(shard, try reader.engine(of: shard))
                for bytes in shard.encoded.dropFirst() { saved.add(VersionsRecord(encodedVersion: bytes)) }
            case .records(let topic, _):
                try reader.records {
                    if topic == .versions || topic == .erased { saved.add($0, of: topic, writer: writer) }
                    if topic == .intake, case .placement(let stored)? = $0.intakeState { placement = stored }
                }
            }
        }
        let backup = reader.manifest
        let versions = backup.shards.flatMap { [$0.version, $0.previousVersion ?? $0.version] }
        let used = OptionalOutputs(versions.map(\.optionalOutputs)).subtracting([.identity, .erasure, .profiles])
        var options = options
        options.optionalOutputs.formUnion(used)
        // With editing on, a user may have started a playbook since the backup, so there may be actions to pause.
        if options.editing != nil { options.contactsCustomers = true }
        self.options = options
        let added = options.former.map {
            $0.allOutputs(ladders: $1, using: used.union($2), hasIntake: false)
        }
        formerNames = backup.topics.merging(Dictionary(added ?? []) { $1 }) { name, _ in name }
        try require(backup.partitions > 0, "the backup holds no shard")
        try require(
            formerCluster == nil || origin.id == backup.clusterID,
            "--old-config leads to the cluster '\(origin.id)', but the backup is from '\(backup.clusterID)'")
        plan = try RestorePlan(backup, survey, placement: placement, options, cluster, origin: origin)
        (lasting, erasedInBackup) = (saved, saved.erased)
        _ = try readLastingRecords()
        if options.undoesImports { undone = try undoImports() }
        try checkUndoneImports()
        try checkConfiguration()
    }

    /// Refuses now what the daemon would refuse afterwards.
    private func checkConfiguration() throws {
        let (version, published) = (options.version, lasting.published)
        let next = try options.editing?.inForce(published).compiled ?? (version: version, rules: version.ruleset())
        func check(_ condition: Bool, _ problem: String) throws {
            try require(condition, "the configuration does not fit the backup: \(problem)")
        }
        for shard in backup.shards where shard.record.clock != nil {
            let problem = VersionCompatibility.problem(
                of: next, after: (shard.version, try shard.version.ruleset()), published: published,
                offersRecount: options.isRecount)
            try check(problem == nil, problem ?? "")
        }
        try check(
            options.editing != nil || published.edits.problemWithoutEditing == nil, "it needs 'cockpit.editing: true'")
        let hasFixedHashKey = backup.shards.allSatisfy(\.record.genesis.hasFixedHashKey)
        try check(hasFixedHashKey || !version.mergesCustomers, VersionCompatibility.identityNeedsRecount)
        try check(backup.aliases == 0 || version.mergesCustomers, "customers have been merged, so add 'identity'")
        try check(erased.isEmpty || version.erasesCustomers, "customers have been erased, so add 'erasure'")
        try check(backup.records["intake"] == nil || !options.sources.isEmpty, "it has an intake, so set intake: true")
        try check(
            backup.records["requests"] == nil || options.sources.contains(topics.requests),
            "it has unread requests, so add 'identity' or 'erasure'")
    }

    /// Adds the records of both clusters to `lasting`, and returns those that the restored topics hold.
    private func readLastingRecords() throws -> LastingRecords {
        let (group, names) = (options.group, formerNames)
        let stored = try LastingRecords(
            group: group, cluster, versions: topics.versions, erased: topics.erased, writer: group)
        var all = stored
        if origin.id == backup.clusterID {
            let erased = names["erased"] ?? topics.erased
            all.unite(
                with: try .init(group: group, origin, versions: names["versions"], erased: erased, writer: backup.group)
            )
        }
        all.unite(with: lasting)
        // An erasure stores each source's offsets, which say what had been read before it. They stay valid only in the
        // sources whose records have kept their offsets.
        let kept = options.sources.filter {
            $0 == topics.requests ? sameOffsets($0) != nil : !plan.renumbered.contains($0)
        }
        if !options.isRecount { all.erased.keepOffsets(in: kept) }
        if let undone { all.erased.forgetReturns(at: undone.offsets, of: topics.requests, since: erasedInBackup) }
        all.erased.expectAnnouncements(since: erasedInBackup)
        lasting = all
        return stored
    }

    /// Returns the events in the alerts topic since the backup. It begins ten minutes early, because the brokers'
    /// clocks may differ from the one that dated the backup.
    package func publishedAlerts() throws -> [[UInt8]] {
        var events: [[UInt8]] = []
        for (source, topic) in [(origin, options.former?.0.alerts ?? topics.alerts), (cluster, topics.alerts)] {
            try source.scan(topic, from: source.offsets(in: topic, at: backup.time - 600_000)) { record, _ in
                events.append(record.value ?? [])
            }
        }
        return events
    }

    package func checkLosses() throws {
        try require(
            plan.losses.isEmpty || options.acceptsLoss,
            "records would be lost: use a newer backup, or --accept-loss to continue without them")
    }

    /// Stops if records that the plan counts on have been deleted since, so that the next plan can report the loss.
    /// `trimmed` names the topics in which the restore itself has deleted records.
    func checkGap(except trimmed: [String] = []) throws {
        let expired = try plan.gapWatch.expiredTopics(except: plan.recreatedTopics + trimmed)
        // Once the marker is set, the next plan takes a deletion in `rfm.events` for this run's own, and only notes it.
        let advice =
            expired.contains(topics.events) ? ", and then repeat any 'rfmd import --send' since \(backup.timeText)" : ""
        try require(
            expired.isEmpty,
            "\(expired.joined(separator: ", ")) lost records during the restore: run the restore again\(advice)")
    }

    /// Carries out the plan. `beforeFinish` runs just before the daemon is let in.
    package func run(_ ports: any RestorePorts, beforeFinish: () throws -> Void = {}) throws {
        try checkLosses()
        try ports.deleteConsumerGroups()
        // An intake that was only frozen could wake up and commit, even without its consumer group. Opening a producer
        // with its transactional id fences it.
        if !options.sources.isEmpty { try ports.sink("intake").close() }
        let sink = try ports.sink("restore")
        defer { sink.close() }
        let writer = RecordWriter(sink)
        let kept = options.ownTopics.map(\.topic).filter { !plan.recreatedTopics.contains($0) }
        // Wait before the marker is set. If a transaction hangs, the daemon can then still start and abort it.
        try cluster.awaitTransactions(in: kept)
        if origin.id != cluster.id { try origin.awaitTransactions(in: backup.outputs.keys.sorted()) }
        let stored = try readLastingRecords()
        let owners = options.undoesImports ? [] : try keepImportedOwners(ports)
        // The plan may have waited long for its confirmation, and the state is still untouched.
        try checkGap()

        // The marker must be set before any topic is deleted, unless the topic for the marker has to be created first.
        let canMark = try !cluster.partitions(of: topics.versions).isEmpty
        if !canMark { try recreateTopics(ports) }
        try writer.add(RestoreMarker.record(group: options.group, isSet: true), to: topics.versions)
        // Commit the pause with the marker. After a kill, the next run would find the lost topics recreated, and would
        // no longer see a reason to pause.
        var pause = lasting.published.pause
        var begun = plan.pausesActions ? [pause.beginAfterRestore()] : []
        if plan.holdsEverything { begun.append(pause.hold) }
        for (key, value) in begun { try writer.add((key, value), to: topics.versions) }
        try writer.commit()
        // A daemon may have started since the first check, before the marker was set. This call fails if one runs.
        try ports.deleteConsumerGroups()
        for (key, value) in begun {
            lasting.add(CopiedRecord(key: key, value: value), of: .versions, writer: options.group)
        }
        if canMark { try recreateTopics(ports) }
        addRecordedEntriesToLedger()
        try lasting.write(over: stored, topics, writer)
        for input in plan.movedInputs { try copyUnreadRecords(of: input, writer) }

        var offsets = plan.offsets
        if !options.sources.isEmpty {
            offsets[topics.events] = try restoreEvents(writer, ports)
            if options.sources.contains(topics.requests) { offsets[topics.requests] = try restoreRequests(writer) }
            try restoreIntake(offsets, importedOwners: owners, writer)
        }
        let shards = try buildShards(offsets, published: options.isRecount ? nil : gatherOutputs(writer), ports)
        // Only these snapshots hold the restored state, and the daemon may start on another machine.
        if options.optionalOutputs.contains(.snapshots) { try ports.copy(shards.map(\.snapshot)) }
        try announceErasures(writer)
        try announceMerges(writer)
        try writer.commit()
        try beforeFinish()

        for shard in shards {
            try writer.add(
                CopiedRecord(key: nil, value: shard.snapshot.journalRecord), to: topics.journal, shard.record.shard)
        }
        // The intake's `group` record comes last, because an intake checks the marker only while that is missing.
        if !options.sources.isEmpty { try add(.group(options.group), writer) }
        try writer.add(RestoreMarker.record(group: options.group, isSet: false), to: topics.versions)
        try writer.commit()
    }

    /// Adds `recordedEntries` to the contact ledger. It first drops those of erased people, and the invalid ones that a
    /// damaged file may have supplied.
    private func addRecordedEntriesToLedger() {
        recordedEntries.removeAll { !$0.isValid || erased[$0.customer] != nil }
        if recordedEntries.isEmpty { return }
        let ledger = lasting.ledger
        for (key, value) in recordedEntries.compactMap({ $0.add(to: ledger) }) {
            lasting.add(CopiedRecord(key: key, value: value), of: .versions, writer: options.group)
        }
    }

    private func recreateTopics(_ ports: any RestorePorts) throws {
        try ports.deleteTopics(plan.recreatedTopics)
        try ports.prepareTopics(partitions: plan.partitions, using: options.optionalOutputs)
    }

    /// Returns true if everything that the backup holds under this id belongs to an erased person.
    ///
    /// An erased id can order again, and is then a new customer. If Ann was erased in March and returned in April, a
    /// backup from May holds the new customer, who stays. They go only if the id was erased again after that backup.
    func isErased(_ id: UnsafeRawBufferPointer) -> Bool {
        guard let erasure = erased[id] else { return false }
        noteIfNewlyErased(id)
        return erasedInBackup[id].map {
            $0.returnedAt == nil || ($0.cutoff, $0.count) < (erasure.cutoff, erasure.count)
        } ?? true
    }

    func noteIfNewlyErased(_ id: UnsafeRawBufferPointer) {
        if erased.hasUnannounced && erased.isUnannounced(Array(id)) { newlyErased.insert(Array(id)) }
    }

    /// Makes the shards announce the erasures of the gap. The intake will skip their requests, because the erased list
    /// has them already, and the lost shards may never have announced them.
    private func announceErasures(_ writer: RecordWriter) throws {
        for id in newlyErased.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            let (count, notes) = lasting.erased.takeUnannounced(id)
            // Another spelling of an erased address has no count of its own.
            for _ in 0..<max(1, count) { try send(.announcedErasure, to: id, writer) }
            for (key, value) in notes { try writer.add((key, value), to: topics.erased) }
        }
    }

    /// Announces again the merges that a later state has undone. For example, the backup has `guest` merged into `ann`,
    /// and a recount in the gap made `guest` a customer again, with events. Subscribers must now hear of the merge once
    /// more.
    ///
    /// The shard emits the event only if subscribers know the id as a customer. The intake ignores the shard's reply,
    /// because the merge is closed.
    private func announceMerges(_ writer: RecordWriter) throws {
        if announcedByLaterState.isEmpty || backup.aliases == 0 { return }
        var saved: [Digest: AliasTable.Alias] = [:]
        try forEachSaved(.intake) { record, _ in
            if case .alias(let key, let alias)? = record.intakeState { saved[key] = alias }
        }
        let aliases = AliasTable(saved.values)
        for id in announcedByLaterState.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            guard let alias = aliases[id], alias.openMerge == nil, !id.withUnsafeBytes(isErased) else { continue }
            var leave = ControlRecord(.leave)
            leave.survivor = aliases.survivor(of: id)
            // A merge that is dated before `emitFrom` would be backfill, and would emit no event.
            try send(leave, to: id, notBefore: backup.shards.map(\.record.genesis.emitFrom).max() ?? 1, writer)
        }
    }

    private func send(_ control: ControlRecord, to id: [UInt8], notBefore: Int64 = 1, _ writer: RecordWriter) throws {
        var record = CopiedRecord(key: id, value: control.encoded)
        // Date the record at the earliest clock of the shards. A later time would advance a clock, and fire the timers
        // of the gap before its inputs have been read.
        record.timestamp = backup.shards.compactMap(\.record.clock).min().map { max($0, notBefore, 1) }
        try writer.add(record, to: topics.events, id.withUnsafeBytes(plan.partitioning.shard))
    }

    private func buildShards(
        _ offsets: [String: [Int64]], published: [String: [Int64]]?, _ ports: any RestorePorts
    ) throws -> [ShardBuilder.Built] {
        let (storage, spool) = try ports.resetSnapshots()
        let (clock, configured, now) = (cluster.clock, options.version, cluster.clock.now())
        let builder = ShardBuilder(
            group: options.group, time: now, partitioning: plan.movesCustomers ? plan.partitioning : nil,
            storage: storage, spool: spool, pause: { clock.sleep(1) },
            start: { shard, version in
                let inputs = (version.mappings + configured.mappings).map(\.topic)
                return (
                    ports.randomID(),
                    Dictionary(inputs.map { ($0, offsets[$0]?.dropFirst(Int(shard)).first ?? 0) }) { $1 }
                )
            })
        builder.outlivesInputs = !options.isRecount && !plan.renumbered.isEmpty && backup.customers > 0
        let ledger = lasting.ledger
        if !erased.isEmpty { builder.isErased = isErased }
        if !ledger.isEmpty { builder.contacts = ledger }
        builder.lacksPlaybookEntries = plan.lacksPlaybookEntries
        if let published { builder.prepare = try catchUp(with: published, spool, now: now) }
        // The whole gap has been read by now.
        try checkGap(except: [topics.events])
        let reader = try open()
        while let section = try reader.next() {
            if case .shard(let shard) = section { try builder.add(shard, reader.engine(of: shard)) }
        }
        return try builder.finish()
    }

    /// Reads the events of the gap, and sorts them by their new shard. Returns a function that begins a shard's
    /// catch-up with its share of them. They wait in `spool`, because they may not fit into memory.
    private func catchUp(with published: [String: [Int64]], _ spool: ChunkSpool, now: Int64) throws -> (Int32, Engine)
        throws -> Void
    {
        let buffers = (0..<plan.partitions).map { _ in ByteBuffer() }
        var chunks = buffers.map { _ in [ChunkSpool.Retrieval]() }
        func store(_ shard: Int) throws(TransportFailure) {
            do { chunks[shard].append(try spool.store(buffers[shard])) } catch {
                throw .fatal(failureText(error))
            }
            buffers[shard].removeAll()
        }
        var erasedInUndo: Set<[UInt8]> = []
        var isComplete = plan.unreadable.allSatisfy([backup.topics["versions"], backup.topics["erased"]].contains)
        for partition in 0..<plan.partitions {
            let starts = published.map {
                (TopicPartition(topic: $0, partition: partition), $1.dropFirst(Int(partition)).first ?? 0)
            }
            for (output, _) in starts.sorted(by: { $0.0.topic < $1.0.topic }) { _ = try cluster.range(of: output) }
            let events = try cluster.patiently(
                PublishedEvents(
                    starts: Dictionary(starts) { $1 }, backedUp: backup.shards.map(\.record), reader: cluster.reader))
            isComplete = isComplete && events.incomplete.isEmpty
            func add(_ id: UnsafeRawBufferPointer, _ event: Announcement) throws(TransportFailure) {
                let shard = Int(
                    plan.movesCustomers || !options.sources.isEmpty ? plan.partitioning.shard(of: id) : partition)
                // If `ann@mail.example` was erased, `Ann@mail.example` may have become a new customer afterwards. Its
                // events then call for no announcement of the erasure.
                let isNewcomer = id.respelledAddress != nil && erased[id]?.covers(event.decidedAt) == false
                if !isNewcomer || event.kind == .customerErased { noteIfNewlyErased(id) }
                if event.order.genesis > events.createdAt { announcedByLaterState.insert(Array(id)) }
                if options.undoesImports && erased[id] != nil { erasedInUndo.insert(Array(id)) }
                buffers[shard].appendLengthPrefixed(id)
                [event].encoded.withUnsafeBytes(buffers[shard].appendLengthPrefixed)
                if buffers[shard].count > 1 << 18 { try store(shard) }
            }
            try events.read(cluster.reader, headers: cluster.headers, progress: {}, body: add)
        }
        let lacksInputs = plan.mayLackInputs
        let stillErased = announcedByLaterState.union(erasedInUndo).filter { id in
            erased[exactly: id].map { $0.returnedAt == nil } ?? false
        }
        return { [self] shard, engine in
            engine.beginCatchUp(restoredAt: now, isComplete: isComplete, isErased: isErased)
            if let undone { engine.undoImports(in: undone.period) }
            for chunk in chunks[Int(shard)] + [{ buffers[Int(shard)] }] {
                try chunk().array.withUnsafeBytes {
                    var reader = ByteReader($0)
                    while let id = try? reader.readLengthPrefixed() {
                        // An id whose inputs may be lost becomes a customer at the end of the gap. That must not happen
                        // to an erased id, nor to an address in an unusual spelling, which an erasure in the gap would
                        // miss because it searches only the customers for other spellings.
                        // An undo keeps no customer for such an id, so neither matters there.
                        let mayBeLost =
                            options.undoesImports || lacksInputs && erased[id] == nil && id.respelledAddress == nil
                        try engine.addAnnouncements(reader.readLengthPrefixed(), for: id, mayBeLost: mayBeLost)
                    }
                }
            }
            // Every shard gets all entries, and ignores those of other shards' ids. rfmd cannot sort them by shard,
            // because the producers of a direct input may use any partitioner.
            for entry in recordedEntries { try entry.announce(to: engine) }
            for id in stillErased { id.withUnsafeBytes(engine.noteErased) }
            engine.forgetLadders(otherThan: options.ladders)
            engine.dateTriggers { try? lasting.version(named: $0)?.ruleset() }
        }
    }
}
