// Stores webhooks in the embedded log, on a thread of its own. The records that arrive during one sync share the next,
// so a burst needs few syncs and a single webhook waits for no timer.
import Synchronization
import Threads
import Worker

final class LocalConfirmingSink: ConfirmingSink {
    private struct Waiting {
        var id: Int
        var partition: TopicPartition
        var record: CopiedRecord
    }

    /// What the owner shares with the writing thread.
    private final class Shared: Sendable {
        let waiting = Mutex<[Waiting]>([])
        let outcomes = Mutex<[(id: Int, failure: TransportFailure?)]>([])
        let wakeup = Wakeup()
        /// Keeps the file open between two webhooks.
        let file = Mutex<LogFile?>(nil)
    }

    private let log: LocalLog
    private let shared = Shared()
    private let executor = ThreadExecutorFactory().makeExecutor("webhook-writer", .normal)
    private var completions: [Int: (bytes: Int, call: (TransportFailure?) -> Void)] = [:]
    private var unconfirmedBytes = 0
    private var lastID = 0

    /// Bounds the memory while the disk does not respond.
    private static let maxUnconfirmedBytes = 32 << 20

    init(_ log: LocalLog) { self.log = log }

    deinit { executor.end() }

    var hasFailed: Bool { false }

    func send(_ record: CopiedRecord, to partition: TopicPartition, completion: @escaping (TransportFailure?) -> Void) {
        guard unconfirmedBytes < Self.maxUnconfirmedBytes else {
            return completion(.retriable("the disk of \(log.folder) is too slow"))
        }
        lastID += 1
        completions[lastID] = (record.value?.count ?? 0, completion)
        unconfirmedBytes += record.value?.count ?? 0
        let isFirst = shared.waiting.withLock { [lastID] waiting in
            waiting.append(Waiting(id: lastID, partition: partition, record: record))
            return waiting.count == 1
        }
        guard isFirst else { return }
        executor.run { [log, shared] in
            let waiting = shared.waiting.withLock { exchange(&$0, with: []) }
            let outcomes = Self.store(waiting, in: log, shared)
            shared.outcomes.withLock { $0 += outcomes }
            shared.wakeup.signal()
        }
    }

    private static func store(_ waiting: [Waiting], in log: LocalLog, _ shared: Shared)
        -> [(id: Int, failure: TransportFailure?)]
    {
        let pending = PendingRecords()
        for each in waiting {
            each.record.withBytes { key, value in
                pending.add(
                    to: pending.run(for: each.partition), key: key, value: value,
                    headers: RecordBatch.encode(each.record.headers), timestamp: each.record.timestamp)
            }
        }
        do throws(TransportFailure) {
            let file = try log.open()
            shared.file.withLock { $0 = file }
            try file.appendInput(pending)
            return waiting.map { ($0.id, nil) }
        } catch {
            // One record that cannot be stored must not fail the others.
            return waiting.count == 1 ? [(waiting[0].id, error)] : waiting.flatMap { store([$0], in: log, shared) }
        }
    }

    func poll(timeout: Int32, orReadable descriptor: Int32) {
        shared.wakeup.wait(timeout: timeout, orReadable: descriptor)
        for (id, failure) in shared.outcomes.withLock({ exchange(&$0, with: []) }) {
            guard let completion = completions.removeValue(forKey: id) else { continue }
            unconfirmedBytes -= completion.bytes
            completion.call(failure)
        }
    }
}
