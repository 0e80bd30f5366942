// Saves a shop's whole state as a backup. It only reads from the topics. If they have lost the journal, it saves what
// the snapshots hold.
import Backup
import Config
import Disk
import Folders
import Glibc
import Intake
import Model
import Offline
import Processes
import Settings
import SnapshotStore
import TextIO
import Threads
import Topics
import Worker

package struct BackupSaving {
    package typealias Saved = (path: String, manifest: BackupManifest)

    /// A lenient backup has found nothing to save.
    struct NoState: Error, CustomStringConvertible { let description: String }
    /// A strict backup must wait until the daemon has caught up after a restore or a recount.
    struct CatchingUp: Error, CustomStringConvertible { let description: String }

    private let reporter: Reporter

    package init(_ reporter: Reporter) { self.reporter = reporter }

    /// Writes a backup to a file or a stream. With `snapshots`, it reads only that folder, and no topic.
    package func save(_ configuration: Configuration, to file: String, fromSnapshotsIn snapshots: String?) throws
        -> Saved
    {
        let saved = try replace(file) { path in
            if let snapshots {
                let found = try SnapshotFolders(configuration.settings).require(in: snapshots)
                return try write(path, configuration, from: found)
            }
            if try hasLostJournal(configuration) { return try salvage(to: path, configuration) }
            return try write(path, configuration, isLenient: false)
        }
        if saved.manifest.omissions.isEmpty { BackupFolder(configuration.settings).noteBackupElsewhere() }
        return saved
    }

    /// Writes to a file of the operator's choice. An incomplete backup does not replace an earlier one, but stays beside it.
    private func replace(_ path: String, write: (String) throws -> BackupManifest) throws -> Saved {
        var status = stat()
        guard !StreamFile.isStream(path), stat(path, &status) == 0, status.st_size > 0 else {
            return (path, try write(path))
        }
        guard BackupReader.isBackup(path) else {
            throw TextFailure(text: "'\(path)' exists and is not a backup: choose another name")
        }
        let target = resolvedPath(path) ?? path
        let partial = "\(target).partial"
        let manifest = try write(partial)
        guard manifest.omissions.isEmpty else { return (partial, manifest) }
        if FileReplacement.rename(partial, to: target) { return (path, manifest) }
        throw TextFailure(text: "cannot rename \(partial) to \(target): \(String(cString: strerror(errno)))")
    }

    /// Writes a backup into `backup.folder`. With `isLenient`, it saves what is left of a damaged state.
    package func save(_ configuration: Configuration, isLenient: Bool, label: String? = nil) throws -> Saved {
        let (folder, now) = (BackupFolder(configuration.settings), TrustedClock().now())
        let (partial, complete) = (
            try folder.newPath(at: now, label: "partial"), try folder.newPath(at: now, label: label)
        )
        let manifest = try write(partial, configuration, isLenient: isLenient)
        FileOwner.handOver(partial, in: folder.path ?? "")
        return (
            manifest.omissions.isEmpty && FileReplacement.rename(partial, to: complete) ? complete : partial, manifest
        )
    }

    /// With `isLenient`, the snapshots alone are saved if Kafka has too little left to load any shard.
    func write(_ path: String, _ configuration: Configuration, isLenient: Bool) throws -> BackupManifest {
        do { return try writeFromKafka(path, configuration, isLenient: isLenient) } catch let error as NoState {
            guard let found = SnapshotFolders(configuration.settings).current else { throw error }
            do { return try write(path, configuration, from: found) } catch let cause {
                throw NoState(description: "\(error); \(failureText(cause))")
            }
        }
    }

    private func write(_ path: String, _ configuration: Configuration, from found: SnapshotFolders.Found) throws
        -> BackupManifest
    {
        let folders = SnapshotFolders(configuration.settings)
        let composed = try folders.compose(configuration, base: nil, with: found)
        for problem in composed.problems { reporter.notice("rfmd: passing over a snapshot: \(problem)\n") }
        return try composed.write(toFile: path) { writer in
            writer.manifest.omissions += try ServiceFile.backUp(configuration.settings, to: writer)
        }
    }

    /// Whether the daemon has left snapshots or copies of them, but Kafka has no journal.
    package func hasLostJournal(_ configuration: Configuration) throws -> Bool {
        let client = configuration.brokers(instance: "backup")
        let hasFiles = SnapshotFolders(configuration.settings).current?.newest.isDaemonsWork == true
        guard try hasFiles || client.ask(client.hasCopies(in: configuration.snapshotTopic)) else { return false }
        return try !client.ask(client.hasJournal(configuration.outputs))
    }

    private func salvage(to path: String, _ configuration: Configuration) throws -> BackupManifest {
        reporter.notice("rfmd backup: the journal is empty, missing or may not be read, so the snapshots are saved\n")
        guard StreamFile.isStream(path) else { return try write(path, configuration, isLenient: true) }
        // The first attempt may fail halfway, and what has gone into a pipe cannot be taken back.
        return try withExtendedLifetime(ScratchFolder()) { scratch in
            let manifest = try write("\(scratch.path)/backup", configuration, isLenient: true)
            try StreamFile.write(path) { sink throws(TextFailure) in
                try StreamFile.copy("\(scratch.path)/backup", to: sink)
            }
            return manifest
        }
    }

    func writeFromKafka(_ path: String, _ configuration: Configuration, isLenient: Bool) throws -> BackupManifest {
        let client = configuration.brokers(instance: "backup")
        // Try again if the daemon deletes records before they are copied. A pipe allows only one attempt.
        var attempts = StreamFile.isStream(path) ? 1 : 5
        let shopID = try client.ask(ShopID(configuration, client).read())
        while true {
            var (isOvertaken, isEmpty, isCatchingUp) = (false, false, false)
            do {
                return try StreamFile.write(path) { (sink) throws(TextFailure) in
                    let writer = try BackupWriter(time: TrustedClock().now(), group: client.group, shopID: shopID, sink)
                    do throws(TransportFailure) {
                        try cut(configuration, client, to: writer, isLenient: isLenient, isCatchingUp: &isCatchingUp)
                    } catch {
                        guard case .abort = error else { throw client.failure(error) }
                        isOvertaken = true
                        throw TextFailure(text: "\(error.text). If this keeps happening, raise snapshots.every")
                    }
                    isEmpty = writer.manifest.shards.isEmpty
                    if isEmpty { throw TextFailure(text: writer.manifest.omissions.joined(separator: "; ")) }
                    // The files come last, so that the cockpit and the sender have had time to read the events of the
                    // saved batches.
                    let problems = try ServiceFile.backUp(configuration.settings, to: writer)
                    writer.manifest.omissions += problems
                    try writer.finish()
                    return writer.manifest
                }
            } catch {
                if isEmpty && isLenient { throw NoState(description: failureText(error)) }
                if isCatchingUp && !isLenient { throw CatchingUp(description: failureText(error)) }
                attempts -= 1
                if !isOvertaken || attempts == 0 { throw error }
            }
        }
    }

    private func cut(
        _ configuration: Configuration, _ client: any Brokers, to writer: BackupWriter, isLenient: Bool,
        isCatchingUp: inout Bool
    ) throws(TransportFailure) {
        let (topics, snapshots, admin) = (configuration.outputs, configuration.settings.snapshots, try client.admin())
        let partitions = try admin.topics()
        writer.manifest.release = programVersion
        writer.manifest.clusterID = (try? admin.clusterID()) ?? ""
        var options = BackupCut.Options(topics: topics, version: configuration.version, partitions: partitions)
        (options.ladders, options.optionalOutputs) = (configuration.possibleLadders, configuration.optionalOutputs)
        (options.snapshotInterval, options.isLenient) = (snapshots.interval, isLenient)
        options.isSource = configuration.sources.map(\.topic).contains
        options.patience = max(options.patience, 2 * client.transactionTimeoutMilliseconds)
        let storage: FileSnapshotStorage
        do { storage = try .init(following: snapshots.folder.value, diagnosticsFolder: "") } catch {
            throw .denied(error.text)
        }
        if isLenient && options.shards == 0 {
            while !storage.list(group: client.group, shard: options.shards).usable.isEmpty { options.shards += 1 }
            if snapshots.isInKafka { options.shards = max(options.shards, partitions[topics.snapshots] ?? 0) }
        }
        if options.shards == 0 || partitions[topics.versions] == nil {
            return writer.manifest.omissions.append(
                "there is no state to save: '\(topics.journal)' or '\(topics.versions)' does not exist, or may not be read"
            )
        }
        let (reader, clock, line) = (try client.reader(), TrustedClock(), reporter.makeProgressLine())
        defer { line?.end() }
        let shards = CommittedShards(topics, client, reader, storage, copies: configuration.snapshotTopic) {
            line?.show("reading part \(writer.manifest.partitions + 1) of \(options.shards)")
        }
        let backupCut = BackupCut(options, reader, clock, writer) { line?.show("reading \($0)") }
        defer { isCatchingUp = backupCut.isCatchingUp }
        try backupCut.run(shards)
    }
}
