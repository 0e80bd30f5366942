// A worker as a member of the consumer group: what the group decides, and whether another process has taken this one's place.

/// What the group dealt out to this worker.
struct Assignment {
    var partitions: [TopicPartition]
    var membership: any Membership

    /// A shard is one partition index of every input.
    var shards: [Int32] { Set(partitions.map(\.partition)).sorted() }

    /// The input of one of its shards that is not among its partitions, if there is one.
    func missing(_ topics: [String]) -> TopicPartition? {
        for index in shards {
            for topic in topics {
                let wanted = TopicPartition(topic: topic, partition: index)
                if !partitions.contains(wanted) { return wanted }
            }
        }
        return nil
    }
}

enum GroupChange {
    case assigned(Assignment)
    /// All partitions are taken away. `lost`: the group went on without this member, which can commit nothing any more.
    case revoked(lost: Bool)
}

final class GroupMember {
    let source: any RecordSource
    private let control: WorkerControl
    private let clock: TrustedClock
    private let observe: (WorkerEvent) -> Void
    /// The group said that another process of this name has taken over.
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

    /// The next change, waited for at most `timeout` ms.
    func nextChange(timeout: Int32) throws(TransportFailure) -> GroupChange? {
        var timeout = timeout
        while let event = source.poll(timeout: timeout) {
            timeout = 0
            switch event {
            case .assigned(let partitions, let membership):
                return .assigned(Assignment(partitions: partitions, membership: membership))
            case .revoked(let lost): return .revoked(lost: lost)
            case .connection(let problem): noteConnection(problem)
            case .failed(let failure): throw noted(failure)
            }
        }
        return nil
    }

    /// Between the steps of what takes long, as a recovery: throws if it has become useless.
    func serveWhileBusy() throws(TransportFailure) {
        control.board.tick()
        if control.stopRequested { throw .abort("stopping") }
        if try nextChange(timeout: 0) != nil { throw .abort("the group changed while shards were recovered") }
    }

    /// The same, after a little wait: between two tries.
    func pauseWhileBusy() throws(TransportFailure) {
        source.wait(timeout: 100)
        try serveWhileBusy()
    }

    private func noted(_ failure: TransportFailure) -> TransportFailure {
        if case .fenced = failure { isReplaced = true }
        return failure
    }

    func noteConnection(_ problem: String?) {
        guard control.board.status.connectionProblem != problem else { return }
        control.board.update { $0.connectionProblem = problem }
        observe(.connection(problem: problem))
    }

    /// What a fenced producer means. It was fenced by another one of its name, but perhaps by a broker only that gave up its transaction, or by a
    /// request of its own that came late. There is a second process of this name only if the group says within `limit` ms that this one was replaced.
    func verdict(onFencing text: String, within limit: Int64) -> TransportFailure {
        let until = clock.elapsed() + limit
        while clock.elapsed() < until && !control.stopRequested {
            control.board.tick()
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
