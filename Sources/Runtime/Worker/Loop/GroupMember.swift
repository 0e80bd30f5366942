// A worker's membership of the consumer group. It reports rebalances and detects when another process has replaced this
// static member.
import Threads

/// The partitions that the group assigned to this worker.
struct Assignment {
    var partitions: [TopicPartition]
    var membership: any Membership

    /// The indexes of the assigned shards. A shard consists of the partition with that index in every input topic.
    var shards: [Int32] { Set(partitions.map(\.partition)).sorted() }

    /// Returns the first partition that a shard needs but is missing from the assignment, or nil if the assignment
    /// covers all `topics`.
    func missingPartition(_ topics: [String]) -> TopicPartition? {
        for index in shards {
            for topic in topics {
                let needed = TopicPartition(topic: topic, partition: index)
                if !partitions.contains(needed) { return needed }
            }
        }
        return nil
    }
}

enum GroupChange {
    case assigned(Assignment)
    /// All partitions are revoked. If `lost` is true, the group has already rebalanced without this member, which can
    /// no longer commit.
    case revoked(lost: Bool)
}

final class GroupMember {
    let source: any RecordSource
    private let control: WorkerControl
    private let clock: TrustedClock
    private let observe: (WorkerEvent) -> Void
    /// True once the group has reported that another process with the same instance name has taken over.
    private(set) var isReplaced = false

    init(
        _ source: any RecordSource, _ control: WorkerControl, _ clock: TrustedClock,
        observe: @escaping (WorkerEvent) -> Void
    ) {
        self.source = source
        self.control = control
        self.clock = clock
        self.observe = observe
    }

    /// Returns the next assignment or revocation, waiting at most `timeout` ms.
    func nextChange(timeout: Int32) throws(TransportFailure) -> GroupChange? {
        var timeout = timeout
        while let event = source.poll(timeout: timeout) {
            timeout = 0
            switch event {
            case .assigned(let partitions, let membership):
                return .assigned(Assignment(partitions: partitions, membership: membership))
            case .revoked(let lost): return .revoked(lost: lost)
            case .connection(let problem): noteConnection(problem)
            case .failed(let failure): throw noteFencing(failure)
            }
        }
        return nil
    }

    /// Polls the group between the steps of a long operation such as recovery. Throws if a stop request or a rebalance
    /// has made the operation pointless.
    func pollWhileBusy() throws(TransportFailure) {
        control.statusStore.feedWatchdog()
        if control.stopRequested { throw .abort("stopping") }
        if try nextChange(timeout: 0) != nil { throw .abort("the group rebalanced during recovery") }
    }

    /// Waits briefly and then calls `pollWhileBusy`. Use it between retries.
    func pauseWhileBusy() throws(TransportFailure) {
        source.wait(timeout: 100)
        try pollWhileBusy()
    }

    /// Leaves the group if no further session will follow this one, which has ended with `failure`.
    func leaveIfEnding(after failure: WorkerFailure?) {
        if case .transport? = failure, !control.stopRequested { return }
        control.statusStore.feedWatchdog()
        if !isReplaced && control.statusStore.status.connectionProblem == nil { source.leave() }
    }

    private func noteFencing(_ failure: TransportFailure) -> TransportFailure {
        if case .fenced = failure { isReplaced = true }
        return failure
    }

    func noteConnection(_ problem: String?) {
        guard control.statusStore.status.connectionProblem != problem else { return }
        control.statusStore.update { $0.connectionProblem = problem }
        observe(.connection(problem: problem))
    }

    /// Finds out why the producer was fenced, by polling the group for up to `timeout` ms.
    ///
    /// Fencing does not prove that a second process exists. The broker may have timed out the transaction, or one of
    /// this producer's own requests may have arrived late. The result is `.fenced` only if the group reports that this
    /// member was replaced too. Any other consumer failure is returned unchanged. If the consumer reports no failure,
    /// the result is `.abort`.
    func diagnosis(ofFencing text: String, within timeout: Int64) -> TransportFailure {
        let until = clock.elapsed() + timeout
        while clock.elapsed() < until && !control.stopRequested {
            control.statusStore.feedWatchdog()
            guard let event = source.poll(timeout: 100) else { continue }
            switch event {
            case .failed(let failure): return failure
            case .revoked: source.unassign()
            case .assigned, .connection: break
            }
        }
        return .abort(text)
    }
}
