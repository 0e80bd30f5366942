// The steps with which `rfmd recount` and `rfmd restore` delete a group's state. Each can safely be repeated.
import Config
import DeadLetters
import Folders
import Glibc
import LocalLog
import Model
import Offline
import Settings
import TextIO
import Threads
import Worker

package struct StateDeletion {
    let configuration: Configuration
    package let client: any Brokers
    let reporter: Reporter
    /// Whether `rfmd serve` may be running, because it keeps its daemon stopped for this command.
    var isSupervised = false

    /// Fails while a daemon runs, because a group that has members cannot be deleted.
    func deleteConsumerGroups() throws(TransportFailure) {
        let admin = try client.admin()
        try waitWhile { (group) throws(TransportFailure) in try admin.delete(group: group.group) == .isInUse }
    }

    package func awaitEmptyGroup() throws(TransportFailure) {
        try waitWhile { (group) throws(TransportFailure) in try group.groupHasMembers() }
    }

    private func waitWhile(_ isInUse: (any Brokers) throws(TransportFailure) -> Bool) throws(TransportFailure) {
        let until = TrustedClock.monotonic() + configuration.sessionTimeoutMilliseconds + 15_000
        var hasReportedWait = false
        let log = client as? LocalLog
        for group in [client, client.ofIntake] {
            while try isInUse(group) || !isSupervised && log?.isServed == true {
                if let log {
                    throw .fatal("rfmd is running on \(log.folder): stop it, and run this command again")
                }
                if TrustedClock.monotonic() > until {
                    throw .fatal(
                        "the group '\(client.group)' still has members: stop all rfmd instances first. If they are already stopped, their sessions have not timed out yet: try again in a minute"
                    )
                }
                if !hasReportedWait {
                    reporter.notice(
                        "waiting for the members to leave the consumer group: all rfmd instances must be stopped\n")
                }
                hasReportedWait = true
                usleep(500_000)
            }
        }
    }

    /// Deletes those of the topics that exist.
    func deleteTopics(_ names: [String]) throws(TransportFailure) {
        let admin = try client.admin()
        let topics = names.filter(try admin.topics().keys.contains)
        try admin.delete(topics)
        // Wait until the topics are gone. Otherwise the next start would reuse a topic that is still being deleted.
        let until = TrustedClock.monotonic() + 60_000
        while try admin.topics().contains(where: { topics.contains($0.key) }) {
            if TrustedClock.monotonic() > until {
                throw .fatal("the topics \(topics.joined(separator: ", ")) still exist after they were deleted")
            }
            usleep(200_000)
        }
        if !topics.isEmpty { reporter.result("deleted: the former state (\(topics.joined(separator: ", ")))\n") }
    }

    /// Marks as superseded the dead letters whose records the daemon will read again. It reads from `offsets`, and
    /// every other partition from its oldest record.
    package func supersedeDeadLetters(from offsets: [TopicPartition: Int64] = [:]) throws(TransportFailure) {
        do { try write(RecountMarker(firstOffsets: offsets, isRestore: !offsets.isEmpty)) } catch {
            guard case .denied(let text) = error else { throw error }
            reporter.notice(
                "rfmd: cannot mark the existing dead letters as superseded, so do not replay them: \(text)\n")
        }
    }

    private func write(_ marker: RecountMarker) throws(TransportFailure) {
        let outputs = configuration.outputs
        let topics = try client.topics()
        let reader = try client.reader()
        defer { reader.close() }
        var used: [TopicPartition] = []
        for partition in topics.partitions(of: outputs.deadLetters) {
            if try reader.range(of: partition).end > 0 { used.append(partition) }
        }
        if used.isEmpty { return }
        var marker = marker
        for partition in configuration.inputTopics.flatMap(topics.partitions) {
            let first = try reader.range(of: partition).first
            if first > marker.firstOffsets[partition] ?? 0 { marker.firstOffsets[partition] = first }
        }
        let producer = try DeadLetterReplay.makeProducer(client)
        defer { producer.close() }
        if case .refused = try producer.commit(records: used.map { ($0, CopiedRecord(headers: marker.headers)) }) {
            throw .fatal("'\(outputs.deadLetters)' rejected the recount marker: raise its max.message.bytes")
        }
        reporter.result("superseded: the dead letters whose records will be read again\n")
    }

    /// The file from which an interrupted command resumes.
    func keptPath(of command: String) -> String {
        "\(configuration.settings.snapshots.folder.value)/\(command)-\(Digest(of: Array(client.group.utf8)).short)"
    }

    /// Either command can end what the other began. A power cut can also leave temporary files with these prefixes.
    /// The note goes too, so that `rfmd status` does not name the finished repair again. So does the backup from before
    /// the latest import, because returning to it would also undo this repair.
    func deleteKeptFiles() {
        RefusalNote(configuration.settings).remove()
        let folder = configuration.settings.snapshots.folder.value
        for path in (Files.names(inFolder: folder) ?? []).map({ "\(folder)/\($0)" })
        where ["recount", "restore"].map(keptPath).contains(where: path.hasPrefix) && !path.hasSuffix(".snapshot") {
            unlink(path)
        }
        let point = UndoPoint(configuration.settings)
        // An undo keeps its request until its result is shown.
        if isSupervised { point.discardBackup() } else { point.discard() }
    }

    /// The snapshots may be the last copy of something, so they are never deleted at once.
    func setSnapshotsAside() throws(TextFailure) {
        let folders = SnapshotFolders(configuration.settings)
        let (description, folder) = (folders.describeCurrent(now: TrustedClock().now()), folders.nextFolder)
        try folders.setAside()
        unlink(configuration.portraitNamesPath)
        if let description { reporter.result("set aside: \(description). \(StateDeletion.use(of: folder))\n") }
    }

    static func use(of folder: String) -> String {
        "'rfmd restore --snapshots \(ShellText.word(folder))' returns to them."
    }
}

extension Configuration {
    /// A sentence that says whose state a command is about to delete.
    package var stateOwner: String {
        let place = settings.terms.describesCluster ? "of the group '\(settings.kafka.group)' at" : "in"
        return "This is the shop \(place) \(settings.address), configured by \(absolutePath(settings.file))."
    }

    /// A stopped instance is a static member, which remains in its group for this long.
    package var sessionTimeoutMilliseconds: Int64 {
        settings.kafka[property: "session.timeout.ms"].flatMap { Int64($0.value) } ?? 45_000
    }
}
