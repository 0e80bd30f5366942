// Frees the space of the embedded log's old records, on a thread of the daemon. Only the sweeper changes or deletes
// batches. Each of its transactions is small, so that it never keeps a webhook waiting.
import Glibc
import Model
import SQLite
import Synchronization
import Threads
import Worker

package final class Sweeper: Sendable {
    package struct Status: Sendable {
        /// The size of the log's files.
        package var bytes: Int64
        package var freeDiskBytes: Int64?
        /// Why the log needs attention, if it does.
        package var problem: String?
    }

    private let file: LogFile
    private let scrubInterval: Int64?
    private let onProblem: @Sendable (String) -> Void
    private let problem = Mutex<String?>(nil)
    private let isStopping = Atomic<Bool>(false)
    private let wakeup = Wakeup()
    private let thread = Mutex<SystemThread?>(nil)
    private let compactions = Mutex<[Int64: Compaction.Outcome]>([:])
    /// When the scrub began that has moved its batches, and still waits for a reader.
    private let unfinishedScrub = Mutex<Int64?>(nil)

    private static let intervalMilliseconds: Int64 = 60_000

    /// With a `scrubInterval`, in ms, the bytes of deleted records leave the file that often.
    package init(_ log: LocalLog, scrubInterval: Int64?, onProblem: @escaping @Sendable (String) -> Void)
        throws(TransportFailure)
    {
        (file, self.scrubInterval, self.onProblem) = (try log.open(), scrubInterval, onProblem)
    }

    /// The first sweep waits too, so that the services can catch up with what has expired while rfmd was stopped.
    package func start(clock: TrustedClock) {
        let interval = min(Self.intervalMilliseconds, scrubInterval ?? .max)
        thread.withLock {
            $0 = SystemThread("log-sweeper") { [self] in
                while true {
                    wakeup.wait(timeout: Int32(interval))
                    if isStopping.load(ordering: .relaxed) { return }
                    let problems = sweep(at: clock.now())
                    problem.withLock { $0 = problems.first }
                    problems.forEach(onProblem)
                }
            }
        }
    }

    /// Also moves the latest transactions into the main file, for whoever copies only that.
    package func stop() {
        isStopping.store(true, ordering: .relaxed)
        wakeup.signal()
        thread.withLock { $0.take() }?.join()
        _ = try? file.emptyWriteAheadLog()
    }

    package var status: Status {
        let bytes = [file.folder.logPath, file.folder.walPath].reduce(into: Int64(0)) { sum, path in
            var status = stat()
            if stat(path, &status) == 0 { sum += Int64(status.st_size) }
        }
        return Status(
            bytes: bytes, freeDiskBytes: file.folder.freeBytes, problem: file.problem ?? problem.withLock { $0 })
    }

    /// Does everything that is due at `now`, and returns the problems. A partition that fails does not hold up the rest.
    package func sweep(at now: Int64) -> [String] {
        run(Sweep(file: file, now: now) { self.isStopping.load(ordering: .relaxed) })
    }

    func run(_ sweep: Sweep) -> [String] {
        var problems: [String] = []
        func attempt(_ step: () throws -> Void) {
            do { try step() } catch is Sweep.Stopped {} catch { problems.append(failureText(error)) }
        }
        attempt {
            // The other steps know only the current table.
            try sweep.finishMove()
            try sweep.deleteOrphans()
            for partition in try file.catalog().partitions.values { attempt { try tidy(partition, sweep) } }
            if let scrubInterval { try scrub(every: scrubInterval, sweep) }
            try sweep.returnFreePages()
        }
        return problems
    }

    /// While a reader holds up the end of a scrub, each further move would add the whole log to the write-ahead log.
    private func scrub(every interval: Int64, _ sweep: Sweep) throws {
        if try unfinishedScrub.withLock({ $0 == nil }) && sweep.isScrubDue(every: interval) {
            try sweep.moveBatches()
            unfinishedScrub.withLock { $0 = sweep.now }
        }
        guard let begunAt = unfinishedScrub.withLock({ $0 }) else { return }
        try sweep.finishScrub(begunAt: begunAt)
        unfinishedScrub.withLock { $0 = nil }
    }

    private func tidy(_ partition: StoredPartition, _ sweep: Sweep) throws {
        let settings = try file.read { try $0.settings(of: partition.name.topic) }
        var unread: String?
        if settings[TopicSetting.cleanupPolicy] == "compact" {
            let compaction = Compaction(partition, settings, sweep)
            if try compaction.isDue(after: compactions.withLock { $0[partition.id] }) {
                let outcome = try compaction.run()
                compactions.withLock { $0[partition.id] = outcome }
            }
        } else {
            unread = try sweep.expire(partition, settings)
        }
        try sweep.deleteHiddenRecords(of: partition.name)
        if let unread { throw TextFailure(text: unread) }
    }
}
