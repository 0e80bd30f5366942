// Connects `rfmd backup`, `restore` and `recount` to the simulated cluster and disk. Backup files are kept in memory.
import Backup
import Codec
import Engine
import Model
import SnapshotStore
import Threads
import Worker

struct SimulatedCommand: RestoreCluster, RestorePorts {
    let process: SimulatedProcess
    private let logReader: SimulatedReader
    /// The cluster that is read. Only the world's own cluster is written.
    private let cluster: SimulatedCluster
    /// Called when the restore has begun to delete the state.
    var onDeletion: () -> Void = {}

    init(_ process: SimulatedProcess, reading cluster: SimulatedCluster? = nil) {
        (self.process, self.cluster) = (process, cluster ?? process.world.cluster)
        logReader = SimulatedReader(process.world, process, cluster: self.cluster)
    }

    private var world: World { process.world }
    var id: String { "cluster-\(cluster.number)" }
    var reader: any LogReader { logReader }
    var clock: TrustedClock { process.clock }

    var shards: CommittedShards {
        CommittedShards(
            group: World.group, topics: World.outputs, storage: process.makeStorage(), copies: process.copies,
            reader: reader,
            makeSource: process.makeSourceWithoutGroup,
            executors: SimulatedExecutorFactory(world: world, process: process), clock: clock, progress: {})
    }

    private var options: RestoreOptions {
        let hasIntake = world.options.topics(process.version).contains(World.outputs.events)
        var options = RestoreOptions(
            group: World.group, topics: World.outputs, version: world.versions[process.version],
            sources: hasIntake ? world.sourceOptions.topics.map(\.name) : [])
        (options.partitions, options.acceptsLoss) = (world.options.shards, true)
        if world.options.copies != nil { options.optionalOutputs.insert(.snapshots) }
        options.editing = world.editPublisher.rules(process.version)
        return options
    }

    private static func opener(_ file: [UInt8]) -> () throws -> BackupReader {
        return {
            var rest = file[...]
            return try BackupReader(name: "backup") { buffer in
                let part = rest.prefix(buffer.count)
                buffer.copyBytes(from: part)
                rest = rest.dropFirst(part.count)
                return part.count
            }
        }
    }

    /// A lenient backup also saves a state that is damaged, or is still catching up.
    func backUp(isLenient: Bool = false) throws -> [UInt8] {
        let file = ByteBuffer()
        let writer = try BackupWriter(time: clock.now(), group: World.group) { file.append(contentsOf: $0) }
        writer.manifest.clusterID = id
        var options = BackupCut.Options(
            topics: World.outputs, version: world.versions[process.version], partitions: try topics())
        (options.snapshotInterval, options.isLenient) = (world.options.snapshotEvery, isLenient)
        try BackupCut(options, logReader, clock, writer).run(shards)
        try writer.finish()
        return file.array
    }

    /// Returns the copy of the rules and the erased list that a daemon keeps beside its snapshots.
    func copyTopics() throws -> [UInt8] {
        var copy = TopicCopy(group: World.group, clusterID: id, shards: world.options.shards)
        _ = try copy.refresh(.versions, named: World.outputs.versions, reader)
        if world.options.hasIdentity { _ = try copy.refresh(.erased, named: World.outputs.erased, reader) }
        let file = ByteBuffer()
        try copy.write(at: clock.now()) { file.append(contentsOf: $0) }
        return file.array
    }

    /// Adds the surviving snapshots and the copy of the topics to a backup.
    func compose(_ backup: [UInt8], copy: [UInt8]) throws -> [UInt8] {
        // The operator has gathered the files of all machines.
        let storages = world.disk.machines.map(process.makeStorage(on:))
        let found = SnapshotSet(group: World.group, shards: world.options.shards, in: storages)
        // Like `rfmd restore FILE`, this uses no snapshots from after another restore.
        let snapshots = try found.continues(Self.opener(backup)().verify()) ? found : nil
        let composed = try ComposedBackup(
            options, base: Self.opener(backup), snapshots: snapshots, copies: [TopicCopy(Self.opener(copy)())])
        let file = ByteBuffer()
        try composed.write { file.append(contentsOf: $0) }.finish()
        return file.array
    }

    /// Returns the backup that a recount restores. Like the command, it stops if the state is damaged, or has
    /// not caught up since a restore.
    func reduceState() throws -> [UInt8] {
        let open = Self.opener(try backUp(isLenient: true))
        let manifest = try open().verify()
        if let omission = manifest.stateOmissions.first { throw TextFailure(text: omission) }
        if manifest.partitions == 0 { throw TextFailure(text: "there is no state") }
        let (version, published) = (world.versions[process.version], world.published)
        let edited = try options.editing?.inForce(published).compiled ?? (version: version, rules: version.ruleset())
        var options = options
        options.acceptsLoss = false
        let file = ByteBuffer()
        var backup = RecountBackup(
            of: manifest, version: edited.version.with(published.fits.inForce(for: edited)?.fit),
            erased: world.erasedList, options, self
        )
        if let patience = world.options.importPatience {
            backup.deletesImports = true
            backup.importPatience = patience
        }
        if world.mutation == .announcementsForgotten {
            backup.keepOrders = { $1.beginRecount(at: manifest.time, announcedUpTo: manifest.time, isComplete: true) }
        }
        try backup.write(
            from: open, to: BackupWriter(time: clock.now(), group: World.group) { file.append(contentsOf: $0) })
        return file.array
    }

    /// Deletes the state, and restores the result of `reduceState`. The requests stay, in place of the merges that the
    /// command sends again. `onPlan` is called once it is settled where the inputs begin.
    func recount(from file: [UInt8], onPlan: @escaping () -> Void) throws {
        // No daemon is started yet. Unlike a real one, it would join the group before it sees the marker, and a
        // succession of them could keep the restore waiting for ever.
        var quiet = self
        quiet.onDeletion = {}
        var steps = RecountSteps(World.outputs)
        steps.hasCopies = world.options.copies != nil
        try steps.run(quiet) {
            var options = options
            options.isRecount = true
            let restore = try Restore(options, self, open: Self.opener(file))
            onPlan()
            try restore.run(self)
        }
    }

    func plan(_ file: [UInt8], former: SimulatedCluster?) throws -> Restore {
        var options = options
        options.undoesImports = world.options.undoesImport
        options.former = former.map { _ in (World.outputs, options.ladders, options.optionalOutputs) }
        let formerCluster = former.map { SimulatedCommand(process, reading: $0) }
        return try Restore(options, self, formerCluster: formerCluster, open: Self.opener(file))
    }

    func topics() throws(TransportFailure) -> [String: Int32] { try process.request("topics") { cluster.topics } }
    func headers(of record: RawRecord) -> [RecordHeader] { logReader.headers(of: record) }
    func randomID() -> Digest { Digest(high: world.random.next(), low: world.random.next()) }
    /// Simulated imports register no owners, so there is nothing to keep.
    func keep(_ bytes: [UInt8]) -> [UInt8] { bytes }

    func offset(in partition: TopicPartition, at time: Int64) throws(TransportFailure) -> Int64? {
        let log = cluster.log(partition)
        return try process.request("offset") { log.committed(from: log.start).first { $1.timestamp >= time }?.offset }
    }

    /// Responds at once. A simulated request would draw random numbers, and so change the run of every regression seed.
    func logStart(of partition: TopicPartition) -> Int64 { cluster.log(partition).start }

    func sink(_ name: String) throws -> any TransactionSink {
        let sink = SimulatedSink(world, process, id: "\(World.group)/\(name)")
        try sink.initialize { false }
        return sink
    }

    func deleteConsumerGroups() throws {
        while try process.request("members", { cluster.groups.contains { $0.anyMembership != nil } }) {
            clock.sleep(500)
        }
        try process.request("delete groups") { for group in cluster.groups { group.removeOffsets() } }
    }

    func deleteTopics(_ names: [String]) throws {
        for name in names { try process.request("delete a topic") { cluster.delete(name) } }
        // A daemon rightly starts on a cluster that has no trace of rfmd.
        if cluster.topics[World.outputs.versions] != nil { onDeletion() }
    }

    func prepareTopics(partitions: Int32, using optional: OptionalOutputs) throws {
        // The operator must delete a topic of the wrong size before turning profiles on again.
        let profiles = World.outputs.profiles
        if !optional.contains(.profiles) && cluster.topics[profiles] != partitions { cluster.delete(profiles) }
        for (name, count) in world.ownTopics { try process.request("create a topic") { cluster.topics[name] = count } }
    }

    func deleteRecords(before offsets: [(TopicPartition, Int64)]) throws {
        for (partition, end) in offsets { try process.request("trim") { cluster.log(partition).delete(before: end) } }
    }

    func copy(_ snapshots: [SnapshotIdentity]) throws {
        guard let copies = world.options.copies, world.mutation != .restoreNotCopied else { return }
        let (writer, storage) = (process.makeCopyWriter(copies, reader), process.makeStorage())
        for snapshot in snapshots { try writer.copy(snapshot, from: storage, id: randomID().low, now: clock.now()) }
    }

    func resetSnapshots() throws -> (any SnapshotStorage, ChunkSpool) {
        // On a machine of its own, the command has an empty folder, and the daemons keep their old files.
        if !process.isDead && world.options.copies == nil { world.disk.wipe() }
        return (SlowSnapshotStorage(process.makeStorage(), world, process), .memory)
    }
}

/// The drill keeps the reduced backup in memory, and replays no dead letter, so some steps have nothing to do.
extension SimulatedCommand: RecountPorts {
    func setRestoreMarker(_ isSet: Bool) throws {
        let writer = RecordWriter(try sink("recount"))
        let marker = RestoreMarker.record(group: World.group, isSet: isSet)
        try writer.add(CopiedRecord(key: marker.key, value: marker.value), to: World.outputs.versions)
        try writer.commit()
    }

    func setSnapshotsAside() throws { _ = try resetSnapshots() }
    func noteBeginning(hasRestore: Bool) {}
    func carryOver() {}
    func supersedeDeadLetters() {}
    func noteEnd() {}
}
