// Connects a restore to the real brokers and the snapshot folder.
import Backup
import Config
import DeadLetters
import Delivery
import Disk
import Folders
import Glibc
import Intake
import Model
import Settings
import SnapshotStore
import TextIO
import Threads
import Topics
import Worker

package final class LiveRestorePorts: RestoreCluster, RestorePorts {
    package let id: String
    package let clock = TrustedClock()
    package let deletion: StateDeletion
    private let admin: any TopicAdmin
    private var partitionReader: any TopicReader
    /// Whether a missing input is created, instead of being a reason to refuse.
    package var createsInputs = false
    package var configuration: Configuration { deletion.configuration }
    package var folder: String { configuration.settings.snapshots.folder.value }
    private var keptPath: String { deletion.keptPath(of: "restore") }

    package init(_ configuration: Configuration, _ reporter: Reporter, isSupervised: Bool = false)
        throws(TransportFailure)
    {
        let client = configuration.brokers(instance: "restore")
        deletion = StateDeletion(
            configuration: configuration, client: client, reporter: reporter, isSupervised: isSupervised)
        admin = try client.admin()
        id = try admin.clusterID()
        partitionReader = try client.reader(nil, endsAtLastStableOffset: true)
    }

    package var options: RestoreOptions { RestoreOptions(configuration) }
    package var reader: any LogReader { partitionReader }
    package func topics() throws(TransportFailure) -> [String: Int32] { try admin.topics() }
    package func headers(of record: RawRecord) -> [RecordHeader] { partitionReader.headers(of: record) }
    package func offset(in partition: TopicPartition, at time: Int64) throws(TransportFailure) -> Int64? {
        try partitionReader.offset(in: partition, at: time)
    }

    package func randomID() -> Digest { .random() }
    package func sink(_ name: String) throws -> any TransactionSink {
        try DeadLetterReplay.makeProducer(deletion.client, name: name)
    }
    package func deleteConsumerGroups() throws { try deletion.deleteConsumerGroups() }
    package func deleteTopics(_ names: [String]) throws { try deletion.deleteTopics(names) }
    package func deleteRecords(before offsets: [(TopicPartition, Int64)]) throws {
        try patiently(admin.deleteRecords(before: offsets))
    }

    package func prepareTopics(partitions: Int32, using optional: OptionalOutputs) throws {
        var preparation = TopicPreparation(configuration, admin)
        preparation.optionalOutputs.formUnion(optional)
        preparation.createsInputs = createsInputs
        try patiently(preparation.prepare(partitions: partitions, ignoring: []))
        // librdkafka would keep the former partition counts for minutes.
        partitionReader = try deletion.client.reader(nil, endsAtLastStableOffset: true)
    }

    package func checkTopics(_ plan: RestorePlan) throws {
        var preparation = TopicPreparation(configuration, admin)
        (preparation.createsTopics, preparation.createsInputs) = (false, createsInputs)
        try preparation.prepare(partitions: plan.partitions, ignoring: plan.recreatedTopics)
    }

    func storage() throws -> FileSnapshotStorage {
        try ServiceFile.createFolder(folder)
        return try FileSnapshotStorage(folder: folder, instance: configuration.instance)
    }

    package func resetSnapshots() throws -> (any SnapshotStorage, ChunkSpool) {
        try deletion.setSnapshotsAside()
        return try (storage(), .file(in: folder))
    }

    package func copy(_ snapshots: [SnapshotIdentity]) throws {
        guard let topic = configuration.snapshotTopic else { return }
        let (storage, writer) = (try storage(), try patiently(CopyWriter(topic, on: deletion.client, reader: reader)))
        for snapshot in snapshots {
            // A topic that was created a moment ago may be unknown to its leader.
            _ = try range(of: topic.partition(snapshot.shard))
            try writer.copy(snapshot, from: storage, id: randomID().low, now: clock.unconfirmedNow())
        }
    }

    package func keep(_ bytes: [UInt8]) throws -> [UInt8] {
        var all: [UInt8] = []
        if access(keptPath, F_OK) == 0 { try StreamFile.copy(keptPath) { all += $0 } }
        all += bytes
        try StreamFile.write(keptPath) { sink throws(TextFailure) in
            try all.withUnsafeBufferPointer { bytes throws(TextFailure) in try sink(.init(bytes)) }
        }
        return all
    }

    /// Runs the restore, and gives what root has written to the daemon's user.
    package func run(_ restore: Restore, beforeFinish: () throws -> Void = {}) throws {
        _ = try storage()
        try restore.run(self) {
            for name in Files.names(inFolder: folder) ?? [] where name.hasSuffix(".snapshot") {
                FileOwner.handOver("\(folder)/\(name)", in: folder)
            }
            try beforeFinish()
        }
        deletion.deleteKeptFiles()
    }
}

extension RestoreOptions {
    init(_ configuration: Configuration) {
        self.init(
            group: configuration.settings.kafka.group, topics: configuration.outputs, version: configuration.version,
            sources: configuration.sources.map(\.topic))
        editing = configuration.editableRules
        (ladders, optionalOutputs) = (configuration.possibleLadders, configuration.optionalOutputs)
        (partitions, ownsInputs) = (configuration.eventPartitions, configuration.settings.ownsAllTopics)
        if configuration.settings.destinations.contains(where: { $0.kind != .postgres }) {
            contactsCustomers = true
        }
    }
}
