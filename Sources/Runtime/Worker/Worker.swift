// A worker is a thread that consumes input partitions, maintains customer state and produces events in transactions.
// The state is split into one shard per partition. The worker runs one session after another until it is stopped. The
// design is crash-only: any failure ends the session, and the next session starts with new Kafka clients, the same way
// as a new process.
import Codec
import Model
import Synchronization
import Threads

/// The state that a worker shares with other threads, which use it to control and observe the worker.
final class WorkerControl: Sendable {
    private let stopFlag = Atomic<Bool>(false)
    private let recovered = Atomic<Bool>(false)
    /// True once the worker has read `rfm.versions` for an assignment, even an empty one.
    let hasJoined = Atomic<Bool>(false)
    /// A reloaded rules version that replaces the configured one. Only workers use it.
    let nextVersion = Mailbox<(Version, EditableRules?, ruleSet: Digest?)>()
    /// Reloaded options for reading the sources. Only the intake uses them. The intake is the stage that maps and
    /// repartitions source records, and its thread is controlled in the same way as a worker.
    let nextIntakeOptions = Mailbox<IntakeOptions>()
    let statusStore: StatusStore
    let ending = Mutex<WorkerEnding?>(nil)

    init(clock: TrustedClock) { statusStore = StatusStore(clock: clock) }

    /// True once the worker has recovered shards in this process. `--rebuild` does not cover a loss that happens after
    /// that.
    var hasRecovered: Bool {
        get { recovered.load(ordering: .relaxed) }
        set { recovered.store(newValue, ordering: .relaxed) }
    }

    var stopRequested: Bool { stopFlag.load(ordering: .relaxed) }

    func requestStop() { stopFlag.store(true, ordering: .relaxed) }

    /// Sleeps for the given time, or until a stop is requested.
    func pause(_ milliseconds: Int64, _ clock: TrustedClock) {
        let until = clock.elapsed() + milliseconds
        while clock.elapsed() < until && !stopRequested {
            statusStore.feedWatchdog()
            clock.sleep(20)
        }
    }

    /// Runs one session after another. `onTransportFailure` returns how the thread ends after a failure that a new
    /// session could overcome, or nil to start one.
    func runSessions(
        as number: Int, _ clock: TrustedClock, _ observer: any WorkerObserver,
        session: () throws(WorkerFailure) -> Void,
        onTransportFailure: (TransportFailure) -> WorkerEnding?
    ) {
        var backoff = RestartBackoff()
        while true {
            let startedAt = clock.elapsed()
            do throws(WorkerFailure) {
                try session()
                return end(.stopped)
            } catch {
                switch error {
                case .refused(let text, let loss): return end(.refused(text, loss))
                case .misconfigured(let text): return end(.misconfigured(text))
                case .defect(let text): return end(.defect(text))
                // A denial is final only at startup. If the worker has run before, someone changed the brokers'
                // settings and may change them back, so the worker keeps retrying.
                case .transport(.denied(let text)) where !hasRecovered && !stopRequested: return end(.refused(text))
                case .transport(let reason):
                    if let ending = onTransportFailure(reason) { return end(ending) }
                    let delay = backoff.next(afterSessionOf: clock.elapsed() - startedAt)
                    statusStore.update {
                        $0.totals.recoveries += 1
                        $0.phase = .starting
                        $0.shards = []
                    }
                    observer.observe(.reset(reason: reason, delay: delay), worker: number)
                    pause(delay, clock)
                }
            }
        }
    }

    private func end(_ reason: WorkerEnding) {
        statusStore.update { $0.phase = .ended }
        ending.withLock { $0 = reason }
    }
}

package final class Worker: Sendable {
    /// The options for the next session.
    private let options: Mutex<WorkerOptions>
    private let number: Int
    private let ports: WorkerPorts
    private let control: WorkerControl
    /// Tells the operator how to reset all state, for a change that the existing state does not allow.
    static let resetInstructions =
        "stop every rfmd instance in the group, run 'rfmd recount' (which deletes all state) and start rfmd again"
    /// Tells the operator how to continue if only another build of rfmd can recover a shard.
    static let otherBuildInstructions =
        "If that build is a later release, install it here too. If it is an earlier one, start it again and stop it "
        + "gracefully, so that it writes a snapshot. Only if neither is possible, discard the shard's state: "
        + "'rfmd run --rebuild' rebuilds it from the records that the inputs still contain"
    /// Tells the operator how to continue if an instance cannot serve a shard with its older file.
    package static let outdatedFileInstructions =
        "Give this instance the current file. To go back to its rules instead, restart every other instance with them "
        + "(docs/operate/group.md)"

    package init(_ options: WorkerOptions, _ ports: WorkerPorts) {
        self.options = Mutex(options)
        number = options.number
        self.ports = ports
        control = WorkerControl(clock: ports.clock)
    }

    /// Switches to another rules version without interrupting processing. The effect is the same as restarting with
    /// that version. The new version must read the same topics and be compatible with the previous one (see
    /// `VersionCompatibility`).
    package func reload(_ version: Version, editing: EditableRules? = nil, ruleSet: Digest? = nil) {
        options.withLock { ($0.version, $0.editing, $0.ruleSet) = (version, editing, ruleSet) }
        control.nextVersion.put((version, editing, ruleSet))
    }

    package var status: WorkerStatus { control.statusStore.status }
    /// The time since the worker's thread last showed progress, in ms. The watchdog checks this value.
    package var millisecondsSinceProgress: Int64 { control.statusStore.millisecondsSinceProgress }
    /// The reason why the worker ended, or nil while it is running.
    package var ending: WorkerEnding? { control.ending.withLock { $0 } }

    /// Requests a graceful shutdown. `ending` is set once it is complete.
    package func requestStop() { control.requestStop() }

    package func start() { SystemThread.detached("worker-\(number)") { [self] in run() } }

    /// Runs the worker on the calling thread until it ends.
    package func run() {
        var hadUncommittedWork = false
        control.runSessions(as: number, ports.clock, ports.observer) { () throws(WorkerFailure) in
            let outcome = runSession()
            hadUncommittedWork = outcome.hadUncommittedWork
            if let failure = outcome.failure { throw failure }
        } onTransportFailure: { reason in
            if case .fenced(let text) = reason { return .fenced(text) }
            guard control.stopRequested else { return nil }
            // A stop request during recovery surfaces as a failure. It still counts as a graceful shutdown if all
            // applied work has been committed.
            return hadUncommittedWork ? .stoppedUncommitted(reason.text) : .stopped
        }
    }

    private func runSession() -> (failure: WorkerFailure?, hadUncommittedWork: Bool) {
        do throws(TransportFailure) { return try WorkerSession(options.withLock { $0 }, ports, control).run() } catch {
            return (.transport(error), false)
        }
    }
}
