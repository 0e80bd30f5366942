// One session of a worker, which starts with new Kafka clients and ends with a failure or a stop request. All of this
// code runs on the worker's thread.

final class WorkerSession {
    let context: SessionContext
    private(set) var stage = SessionStage.joining(kept: [:]) {
        willSet { precondition(stage.mayBecome(newValue), "invalid transition between session stages") }
        didSet { showPhase() }
    }
    private var telling = WorkerReporter()

    init(_ options: WorkerOptions, _ ports: WorkerPorts, _ control: WorkerControl) throws(TransportFailure) {
        context = try SessionContext(options, ports, control)
    }

    /// The shards that are running or stopping.
    var shards: [ActiveShard] { stage.shards?.shards ?? [] }

    private func showPhase() {
        guard let phase = stage.phase else { return }
        context.control.board.update { $0.phase = phase }
    }

    /// Runs the session to its end. `failure` is nil after a graceful shutdown. `hadUncommittedWork` is true if some
    /// applied work is not known to be committed.
    func live() -> (failure: WorkerFailure?, heldWork: Bool) {
        var failure: WorkerFailure?
        do throws(WorkerFailure) { try run() } catch { failure = error }
        telling.tellLast(self)
        if case .transport(.fenced(let text))? = failure {
            failure = .transport(context.verdict(onFencing: text))
        }
        let shards = stage.shards
        let heldWork = context.committer.hasBatch || shards?.holdsWork == true
        shards?.letGo()
        stage = .ended
        context.close()
        return (failure, heldWork)
    }

    private func run() throws(WorkerFailure) {
        showPhase()
        guard try initialize() else { return }
        while !context.control.stopRequested { try goRound() }
        let shards = stage.shards
        stage = .stopping(shards)
        try shards?.finish()
    }

    /// Initialises the transactional producer. Returns false if a stop was requested first, in which case there is
    /// nothing to shut down.
    private func initialize() throws(WorkerFailure) -> Bool {
        context.committer.initialize()
        while !context.control.stopRequested {
            do throws(TransportFailure) {
                if try context.committer.takeReport() != nil { return true }
            } catch { throw .transport(error) }
            try serveGroup(timeout: 100)
            context.reader.serve()
            context.control.board.tick()
        }
        return false
    }

    private func goRound() throws(WorkerFailure) {
        context.control.board.tick()
        context.takeNextVersion()
        try serveGroup(timeout: 0)
        if case .assigned(let assignment, let kept) = stage { try take(assignment, kept) }
        let didWork = try stage.shards?.goRound() ?? false
        telling.tell(self)
        if !didWork { context.member.source.wait(timeout: stage.shards?.isWritingSnapshots == true ? 5 : 50) }
    }

    // MARK: Rebalancing

    private func serveGroup(timeout: Int32) throws(WorkerFailure) {
        var timeout = timeout
        while let change = try nextChange(timeout) {
            timeout = 0
            switch change {
            case .assigned(let assignment): try note(assignment)
            case .revoked(let lost): try revoke(lost: lost)
            }
        }
    }

    private func nextChange(_ timeout: Int32) throws(WorkerFailure) -> GroupChange? {
        do throws(TransportFailure) { return try context.member.nextChange(timeout: timeout) } catch {
            throw .transport(error)
        }
    }

    private func note(_ assignment: Assignment) throws(WorkerFailure) {
        context.control.board.update { $0.totals.rebalances += 1 }
        switch stage {
        case .joining(let kept), .assigned(_, let kept): stage = .assigned(assignment, kept: kept)
        case .recovering, .running, .stopping, .ended:
            throw .transport(.abort("the group assigned partitions before revoking the old ones"))
        }
    }

    private func revoke(lost: Bool) throws(WorkerFailure) {
        switch stage {
        case .running(let shards):
            context.observe(.revoked(lost: lost))
            if lost { throw .transport(.abort("the group rebalanced without this member")) }
            stage = .joining(kept: try shards.giveBack())
        case .assigned(_, let kept): stage = .joining(kept: kept)
        // No partitions are held, but the client still expects the revocation to be acknowledged.
        case .joining, .recovering, .stopping, .ended: break
        }
        context.member.source.unassign()
    }

    /// Recovers the shards of an assignment and starts fetching.
    private func take(_ assignment: Assignment, _ kept: [Int32: Shard]) throws(WorkerFailure) {
        try checkCounts(assignment.partitions)
        // While members subscribe to different topics, as during a change of inputs, an assignment can be incomplete.
        // The group rebalances when the last member with the old inputs has left.
        if let missing = assignment.missing(context.topics) {
            stage = .joining(kept: kept)
            context.observe(.assignmentUnusable(missing: missing))
            context.member.source.unassign()
            return
        }
        stage = .recovering
        telling.noteRecovery(at: context.ports.clock.elapsed())
        // The group coordinator has responded, so clear any earlier connection problem.
        context.member.noteConnection(nil)
        let recovered = try AssignmentRecovery(context, assignment).recover(kept)
        let shards = AssignedShards(context, assignment.membership, recovered)
        try shards.begin(recovered)
        if !recovered.isEmpty { context.control.hasRecovered = true }
        context.observe(.assigned(shards: assignment.shards))
        stage = .running(shards)
    }

    /// Refuses to continue if partitions were added to an input. Keys would then map to different partitions, which
    /// would split a customer's state across shards.
    private func checkCounts(_ partitions: [TopicPartition]) throws(WorkerFailure) {
        let most = context.options.partitions
        guard let added = partitions.filter({ $0.partition >= most }).map(\.topic).min() else { return }
        throw .refused(
            "the input topic '\(added)' now has more than \(most) partitions, so customers no longer map to the "
                + "partitions that hold their state. Kafka cannot remove partitions: give all inputs the same partition count, "
                + "then rebuild the state from them with a new kafka.group and new outputs.topics")
    }
}
