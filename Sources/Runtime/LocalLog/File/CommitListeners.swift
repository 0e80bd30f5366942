// Wakes the consumers of this process as soon as it appends to their partitions. They find the records of other
// processes when their wait times out.
import Synchronization
import Threads
import Worker

final class CommitListener: Sendable {
    let wakeup = Wakeup()
    private let hasNews = Atomic<Bool>(false)

    /// Returns whether one of the partitions has grown since the last call.
    func takeNews() -> Bool { hasNews.load(ordering: .relaxed) && hasNews.exchange(false, ordering: .acquiring) }

    fileprivate func notify() {
        hasNews.store(true, ordering: .releasing)
        wakeup.signal()
    }
}

final class CommitListeners: Sendable {
    private let all = Mutex<[ObjectIdentifier: (listener: CommitListener, partitions: Set<TopicPartition>)]>([:])

    /// Replaces the listener's partitions. Without any, it is forgotten.
    func set(_ partitions: Set<TopicPartition>, for listener: CommitListener) {
        all.withLock { $0[ObjectIdentifier(listener)] = partitions.isEmpty ? nil : (listener, partitions) }
    }

    func notify(of grown: [TopicPartition]) {
        all.withLock { all in
            for (listener, partitions) in all.values where grown.contains(where: partitions.contains) {
                listener.notify()
            }
        }
    }
}
