// Looks after the snapshot folder while the daemon runs, on a thread of its own. It keeps the `TopicCopy` beside the
// snapshots and the `KnownTime` up to date, and deletes the snapshots that are no longer in use once they expire.
import Backup
import Config
import Disk
import Feed
import Folders
import Glibc
import Model
import SnapshotStore
import Telemetry
import Threads
import Worker

final class SnapshotKeeper: Sendable {
    private let folders: SnapshotFolders
    /// The place for the state that this process found at its start, in case a rebuild or a restore has replaced it.
    private let asideFolder: String
    private let topics: [(BackupTopic, String)]
    /// Nil unless the state is kept in Kafka, and erasure limits how long a snapshot may stay.
    private let supersedingCopies: SnapshotTopic?
    private let environment: Service.Environment
    private let logger: Logger
    /// How often those copies are compared with the files, in ms.
    private let sweepInterval: Int64
    private let wakeup = Wakeup()
    private let thread = FeedThread()

    private static let intervalMilliseconds: Int32 = 1_000
    /// How long a stop waits for the last read, which does not end if the brokers are gone.
    private static let stopMilliseconds: Int64 = 3_000

    init(_ configuration: Configuration, _ environment: Service.Environment, logger: Logger) {
        (self.environment, self.logger) = (environment, logger)
        folders = SnapshotFolders(configuration.settings)
        asideFolder = folders.nextFolder
        sweepInterval = configuration.copySchedule.interval
        supersedingCopies = configuration.erasure == nil ? nil : configuration.snapshotTopic
        let outputs = environment.outputs
        topics = [(.versions, outputs.versions)] + (configuration.erasure == nil ? [] : [(.erased, outputs.erased)])
    }

    func start(clock: TrustedClock) { thread.start("snapshot-keeper") { [self] in run(clock) } }

    /// Call this after the final snapshots, so that the copy has their rules and erasures.
    func stop() {
        thread.requestStop()
        wakeup.signal()
        let deadline = TrustedClock.monotonic() + Self.stopMilliseconds
        while thread.isRunning && TrustedClock.monotonic() < deadline { usleep(2_000) }
    }

    /// Sets aside the snapshots from before a shard's genesis, so that they are not pruned. They may hold customers
    /// whom the new state lacks.
    func setAside(shard: Int32, before genesis: Digest) throws(TextFailure) {
        if try folders.setAside(shard: shard, before: genesis, in: asideFolder) == 0 { return }
        logger.notice(
            .snapshotsSetAside, "the snapshots of a replaced state were set aside",
            [("shard", String(shard)), ("folder", asideFolder), ("use", "rfmd restore --snapshots \(asideFolder)")])
    }

    private func run(_ clock: TrustedClock) {
        let client = environment.client
        let reader = ReconnectingReader { () throws(TransportFailure) in
            try client.reader("keeper", endsAtLastStableOffset: true)
        }
        var copy = TopicCopy(group: client.group, clusterID: environment.cluster, shards: environment.partitions)
        var found = folders.topicCopies(in: [folders.path]).first
        var (isSaved, reported) = (true, Set<String>())
        var (nextSweepAt, sweepProblems) = (Int64.min, [String]())
        while true {
            let isLast = !thread.shouldRun
            clock.known?.follow(clock)
            var problems = folders.deleteExpired(now: clock.now())
            do {
                if let supersedingCopies, !isLast, clock.elapsed() >= nextSweepAt {
                    nextSweepAt = clock.elapsed() + sweepInterval
                    sweepProblems =
                        (try? reader.use { reader throws(TransportFailure) in
                            try folders.deleteSuperseded(
                                by: supersedingCopies, shards: environment.partitions, now: clock.now(), reader)
                        }) ?? []
                }
                problems += sweepProblems
                for (topic, name) in topics
                where try reader.use({ reader throws(TransportFailure) in
                    try copy.refresh(topic, named: name, reader)
                }) { isSaved = false }
                if !isSaved && !copy.isEmpty {
                    // The topics have been lost since, and the snapshots from before still need them.
                    if found.map(copy.includes) == false { try folders.move([folders.topicCopyName], to: asideFolder) }
                    found = nil
                    try save(copy, at: clock.unconfirmedNow())
                    isSaved = true
                }
            } catch is TransportFailure {
                // The workers use the same brokers, and log their failures.
            } catch { problems.append(failureText(error)) }
            for problem in problems where !reported.contains(problem) {
                logger.warning(
                    .snapshotFolderFailed, "the snapshot folder cannot be kept in order", [("reason", problem)])
            }
            reported = Set(problems)
            if isLast { return }
            wakeup.wait(timeout: Self.intervalMilliseconds)
        }
    }

    private func save(_ copy: TopicCopy, at time: Int64) throws(TextFailure) {
        let (path, bytes) = ("\(folders.path)/\(folders.topicCopyName)", ByteBuffer())
        try copy.write(at: time) { bytes.append(contentsOf: $0) }
        // Several instances may share the folder.
        let temporary = "\(path).\(Digest(of: Array(environment.client.instance.utf8)).short).tmp"
        if let reason = FileReplacement.write(bytes.array, to: path, via: temporary, mode: 0o600) {
            throw TextFailure(text: "cannot write \(path): \(reason)")
        }
    }
}
