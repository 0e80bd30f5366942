// The main loop of a worker. It joins the consumer group, recovers a shard for each assigned partition, and runs those
// shards. A shard is the partition's customer state. A session starts with new Kafka clients and ends with a failure or
// a stop request. All of this code runs on the worker's thread.
import Model
import Threads

final class WorkerSession {
    let context: SessionContext
    private(set) var stage = SessionStage.joining(retained: [:]) {
        willSet { precondition(stage.mayBecome(newValue), "invalid transition between session stages") }
        didSet { publishPhase() }
    }
    private var reporter = WorkerReporter()
    /// With the state in Kafka, the shards of the previous assignment until the next one runs. Each instance that stops
    /// causes a rebalance, so the others are often stopped in the middle of one, and must still save their state.
    private var revokedShards: AssignedShards?

    init(_ options: WorkerOptions, _ ports: WorkerPorts, _ control: WorkerControl) throws(TransportFailure) {
        context = try SessionContext(options, ports, control)
    }

    /// The shards that are running or stopping.
    var shards: [ActiveShard] { stage.shards?.shards ?? [] }

    private func publishPhase() {
        guard let phase = stage.phase else { return }
        context.control.statusStore.update { $0.phase = phase }
    }

    /// Runs the session until it ends. `failure` is nil after a graceful shutdown. `hadUncommittedWork` is true if some
    /// applied work may not have been committed.
    func run() -> (failure: WorkerFailure?, hadUncommittedWork: Bool) {
        var failure: WorkerFailure?
        do throws(WorkerFailure) { try runUntilStopped() } catch { failure = error }
        reporter.reportFinal(self)
        if case .transport(.fenced(let text))? = failure {
            failure = .transport(context.diagnosis(ofFencing: text))
        }
        if context.control.stopRequested { revokedShards.take()?.writeLastSnapshots() }
        let shards = stage.shards
        let hadUncommittedWork = context.committer.hasBatchInFlight || shards?.hasPendingWork == true
        shards?.releaseResources()
        stage = .ended
        // With the state in Kafka, any instance can take over at once. Otherwise the shards wait for their snapshots.
        var leavesGroup = context.ports.copier != nil
        // Another instance may have the snapshots, and would otherwise get the shard only after the session timeout.
        if case .refused(_, .shard?)? = failure { leavesGroup = true }
        if leavesGroup { context.member.leaveIfEnding(after: failure) }
        context.close()
        return (failure, hadUncommittedWork)
    }

    private func runUntilStopped() throws(WorkerFailure) {
        publishPhase()
        guard try initialize() else { return }
        while !context.control.stopRequested { try runIteration() }
        let shards = stage.shards
        stage = .stopping(shards)
        try shards?.shutDown()
    }

    /// Initialises the transactional producer. Returns false if a stop was requested first, in which case there is
    /// nothing to shut down.
    private func initialize() throws(WorkerFailure) -> Bool {
        context.control.statusStore.update { $0.awaitsTransactions = true }
        defer { context.control.statusStore.update { $0.awaitsTransactions = false } }
        context.committer.initialize()
        while !context.control.stopRequested {
            do throws(TransportFailure) {
                if try context.committer.takeReport() != nil { return true }
            } catch { throw .transport(error) }
            try pollGroup(timeout: 100)
            context.reader.serveCallbacks()
            context.control.statusStore.feedWatchdog()
        }
        return false
    }

    private func runIteration() throws(WorkerFailure) {
        context.control.statusStore.feedWatchdog()
        context.takeReloadedVersion()
        try pollGroup(timeout: 0)
        if case .assigned(let assignment, let retained) = stage { try recoverAndStart(assignment, retained) }
        let didWork = try stage.shards?.runIteration() ?? false
        reporter.report(self)
        if didWork { return }
        let source = context.member.source
        if stage.shards?.isWritingSnapshots == true { source.wait(timeout: 5) } else { source.idle(timeout: 50) }
    }

    // MARK: Rebalancing

    private func pollGroup(timeout: Int32) throws(WorkerFailure) {
        var timeout = timeout
        while let change = try nextChange(timeout) {
            timeout = 0
            switch change {
            case .assigned(let assignment): try handleAssignment(assignment)
            case .revoked(let lost): try handleRevocation(lost: lost)
            }
        }
    }

    private func nextChange(_ timeout: Int32) throws(WorkerFailure) -> GroupChange? {
        do throws(TransportFailure) { return try context.member.nextChange(timeout: timeout) } catch {
            throw .transport(error)
        }
    }

    private func handleAssignment(_ assignment: Assignment) throws(WorkerFailure) {
        context.control.statusStore.update { $0.totals.rebalances += 1 }
        switch stage {
        case .joining(let retained), .assigned(_, let retained): stage = .assigned(assignment, retained: retained)
        case .recovering, .running, .stopping, .ended:
            throw .transport(.abort("the group assigned partitions before revoking the old ones"))
        }
    }

    private func handleRevocation(lost: Bool) throws(WorkerFailure) {
        switch stage {
        case .running(let shards):
            context.observe(.revoked(lost: lost))
            if lost { throw .transport(.abort("the group rebalanced without this member")) }
            stage = .joining(retained: try shards.revoke())
            if context.ports.copier != nil { revokedShards = shards }
        case .assigned(_, let retained): stage = .joining(retained: retained)
        // No partitions are held, but the client still expects the revocation to be acknowledged.
        case .joining, .recovering, .stopping, .ended: break
        }
        context.member.source.unassign()
    }

    /// Recovers the shards of an assignment and starts fetching.
    private func recoverAndStart(_ assignment: Assignment, _ retained: [Int32: Shard]) throws(WorkerFailure) {
        try checkPartitionCounts(assignment.partitions)
        // An assignment can be incomplete if members subscribe to different topics, as happens while the inputs are
        // being changed. The group rebalances when the last member with the old inputs has left.
        if let missing = assignment.missingPartition(context.topics) {
            stage = .joining(retained: retained)
            context.observe(.assignmentUnusable(missing: missing))
            context.member.source.unassign()
            return
        }
        stage = .recovering
        reporter.noteRecovery(at: context.ports.clock.elapsed(), context.options)
        // The group coordinator has responded, so clear any earlier connection problem.
        context.member.noteConnection(nil)
        let recovered = try AssignmentRecovery(context, assignment).recover(retained)
        let shards = AssignedShards(context, assignment.membership, recovered)
        try shards.start(recovered)
        if !recovered.isEmpty { context.control.hasRecovered = true }
        context.observe(.assigned(shards: assignment.shards))
        (stage, revokedShards) = (.running(shards), nil)
    }

    /// Refuses to continue if partitions were added to an input. Keys would then map to different partitions, which
    /// would split a customer's state across shards.
    private func checkPartitionCounts(_ partitions: [TopicPartition]) throws(WorkerFailure) {
        let expectedCount = context.options.partitions
        guard let added = partitions.filter({ $0.partition >= expectedCount }).map(\.topic).min() else { return }
        throw .refused(
            "the input topic '\(added)' now has more than \(expectedCount.counted("partition")), so customers no longer map to the "
                + "partitions that hold their state. Kafka cannot remove partitions, so first give all inputs the same count",
            .partitioning)
    }
}
