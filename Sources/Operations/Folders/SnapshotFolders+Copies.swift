// Relates the snapshot folder to the copies of snapshots in Kafka (`snapshots.in_kafka`).
import Backup
import Codec
import Config
import Disk
import Glibc
import Intake
import Model
import Settings
import SnapshotStore
import TextIO
import Threads
import Worker

extension Configuration {
    /// The topic of the copies, or nil unless the state is kept in Kafka.
    package var snapshotTopic: SnapshotTopic? {
        settings.snapshots.isInKafka ? SnapshotTopic(outputs.snapshots, group: settings.kafka.group) : nil
    }

    package var copySchedule: CopySchedule { CopySchedule(erasurePeriod: erasure?.period) }
}

/// The files that `SnapshotFolders.fetchCopies` has added to the folder.
package struct FetchedCopies {
    fileprivate let configuration: Configuration
    fileprivate var files: [(path: String, identity: SnapshotIdentity)] = []

    /// Deletes the files whose copies are still in the topic, as after a dry run. No erasure would reach them on a
    /// machine without a daemon.
    package func discardUnused() {
        guard !files.isEmpty, let topic = configuration.snapshotTopic,
            let reader = try? configuration.brokers(instance: "repair").reader()
        else { return }
        for file in files where access(file.path, F_OK) == 0 {
            let copies = try? topic.list(shard: file.identity.shard, reader, progress: {})
            if copies?.contains(where: { $0.identity == file.identity }) == true { unlink(file.path) }
        }
    }
}

extension SnapshotFolders {
    /// Stores each shard's newest copy as a file, unless the folder has that state or a later one. A repair that is
    /// about to delete the copies can then use them, and sets them aside like any other snapshot.
    package func fetchCopies(_ configuration: Configuration, _ reporter: Reporter) throws -> FetchedCopies {
        var fetched = FetchedCopies(configuration: configuration)
        guard let topic = configuration.snapshotTopic else { return fetched }
        let client = configuration.brokers(instance: "repair")
        let reader = try client.reader()
        for shard in try client.topics().partitions(of: topic.name).map(\.partition) {
            let copies = try topic.listOwn(shard: shard, reader).filter { $0.identity.record != nil }
            for copy in copies.sorted(by: { $0.identity.follows($1.identity) }) {
                if files(of: shard).contains(where: { !copy.identity.follows($0.identity) }) { break }
                try ServiceFile.createFolder(path)
                let storage = try FileSnapshotStorage(folder: path, instance: configuration.instance)
                if let failure = try storage.store(copy, from: topic, reader) {
                    reporter.notice("rfmd: passing over \(failure.text)\n")
                } else {
                    fetched.files += files(of: shard).filter { $0.identity == copy.identity }
                }
            }
            for file in files(of: shard) { FileOwner.handOver(file.path, in: path) }
        }
        if !fetched.files.isEmpty {
            reporter.notice("rfmd: fetched \(fetched.files.count.counted("snapshot")) from '\(topic.name)'\n")
        }
        return fetched
    }

    /// With erasure, deletes the files that are about to outlast `erasure.within`, if the topic has a later state. No
    /// snapshot would ever replace those of a shard that has moved to another machine. Returns the problems.
    package func deleteSuperseded(by topic: SnapshotTopic, shards: Int32, now: Int64, _ reader: any LogReader)
        throws(TransportFailure) -> [String]
    {
        let expired = files(of: nil).filter { expiry(of: $0.path) ?? .max < now }
        var problems: [String] = []
        for (shard, files) in Dictionary(grouping: expired, by: \.identity.shard) {
            // After a move to fewer partitions, the shard no longer exists, and any state of the group is later.
            let copies = try topic.list(shard: shard < shards ? shard : 0, reader, progress: {})
            for file in files where copies.contains(where: { $0.identity.follows(file.identity) }) {
                if unlink(file.path) == 0 || errno == ENOENT { continue }
                problems.append("cannot delete \(file.path): \(String(cString: strerror(errno)))")
            }
        }
        return problems
    }

    /// The readable snapshots of one shard, or of all.
    package func files(of shard: Int32?) -> [(path: String, identity: SnapshotIdentity)] {
        SnapshotScan.identities(in: path, group: group).filter { $0.shard == shard ?? $0.shard }.compactMap { file in
            file.identity.map { ("\(path)/\(file.name)", $0) }
        }
    }
}

extension SnapshotIdentity {
    /// Returns true if this is a later state of the shard than `other`.
    fileprivate func follows(_ other: SnapshotIdentity) -> Bool {
        guard let record, let otherRecord = other.record else { return false }
        return record.follows(state: otherRecord)
    }
}
