// A worker: a thread that lives one life after the other until it is stopped. Crash-only: each failure ends a life, and the next one
// begins like a start of the process.
import Codec
import Model
import Synchronization

/// What other threads may do with a worker.
final class WorkerControl: Sendable {
    private let stops = Atomic<Bool>(false)
    private let recovered = Atomic<Bool>(false)
    /// Of workers: the version that takes the place of the one to be in force.
    let nextVersion = Mailbox<Version>()
    /// Of the intake: how its sources are read from here on.
    let nextSources = Mailbox<IntakeOptions>()
    let board: StatusBoard
    let ending = Mutex<WorkerEnding?>(nil)

    init(clock: TrustedClock) { board = StatusBoard(clock: clock) }

    /// The worker has recovered shards in this process: a loss that comes later was accepted by nobody.
    var hasRecovered: Bool {
        get { recovered.load(ordering: .relaxed) }
        set { recovered.store(newValue, ordering: .relaxed) }
    }

    var stopRequested: Bool { stops.load(ordering: .relaxed) }

    func requestStop() { stops.store(true, ordering: .relaxed) }

    /// Waits so many ms, or until a stop is asked for.
    func pause(_ milliseconds: Int64, _ clock: TrustedClock) {
        let until = clock.elapsed() + milliseconds
        while clock.elapsed() < until && !stopRequested {
            board.tick()
            clock.sleep(20)
        }
    }
}

package final class Worker: Sendable {
    /// Of the next life.
    private let options: Mutex<WorkerOptions>
    private let number: Int
    private let ports: WorkerPorts
    private let control: WorkerControl
    /// A journal is found by its name, and belongs to one group: a new group needs a new one too.
    static let howToBeginAnew =
        "stop every rfmd of the group, run 'rfmd recount', which forgets what was counted, and start again; or take another kafka.group with other "
        + "outputs.topics"
    /// The way out for whoever accepts the loss.
    static let howToAcceptALoss =
        "Bring that back, or accept the loss: 'rfmd run --rebuild' begins anew from what the inputs still hold, and sends nothing again that "
        + "was sent before"

    package init(_ options: WorkerOptions, _ ports: WorkerPorts) {
        self.options = Mutex(options)
        number = options.number
        self.ports = ports
        control = WorkerControl(clock: ports.clock)
    }

    /// Puts another version in force, as a start with it would, while everything goes on. It reads the same topics, and can follow the one before
    /// (`VersionSuccession`).
    package func take(_ version: Version) {
        options.withLock { $0.version = version }
        control.nextVersion.leave(version)
    }

    package var status: WorkerStatus { control.board.status }
    /// ms since the worker's loop last went round: what a watchdog asks for.
    package var sinceTick: Int64 { control.board.sinceTick }
    /// nil as long as the worker lives.
    package var ending: WorkerEnding? { control.ending.withLock { $0 } }

    /// Ends the worker in order; `ending` tells when that is done.
    package func requestStop() { control.requestStop() }

    package func start() { SystemThread.detached("worker-\(number)") { [self] in live() } }

    /// Lives on the calling thread until it has ended.
    package func live() {
        var delays = RestartBackoff()
        while true {
            let began = ports.clock.elapsed()
            let (failure, heldWork) = oneLife()
            if let ending = ending(of: failure, heldWork: heldWork) {
                control.board.update { $0.phase = .ended }
                control.ending.withLock { $0 = ending }
                return
            }
            guard case .transport(let reason)? = failure else {
                preconditionFailure("any other failure ends the worker")
            }
            let delay = delays.next(afterLifeOf: ports.clock.elapsed() - began)
            control.board.update {
                $0.totals.recoveries += 1
                $0.phase = .starting
                $0.shards = []
            }
            ports.observer.observe(.reset(reason: reason.text, delay: delay), worker: number)
            control.pause(delay, ports.clock)
        }
    }

    /// nil for a failure after which a new life begins.
    private func ending(of failure: WorkerFailure?, heldWork: Bool) -> WorkerEnding? {
        switch failure {
        case nil: return .stopped
        case .refused(let text)?: return .refused(text)
        case .misconfigured(let text)?: return .misconfigured(text)
        case .defect(let text)?: return .defect(text)
        case .transport(.fenced(let text))?: return .fenced(text)
        // Once it was at work somebody changed the brokers, and may change them back.
        case .transport(.denied(let text))? where !control.hasRecovered && !control.stopRequested: return .refused(text)
        case .transport(let reason)?:
            guard control.stopRequested else { return nil }
            // A stop in the middle of a recovery ends it as a failure does, but nothing was applied that is not committed: that is an orderly stop.
            return heldWork ? .stoppedUncommitted(reason.text) : .stopped
        }
    }

    private func oneLife() -> (failure: WorkerFailure?, heldWork: Bool) {
        do throws(TransportFailure) { return try WorkerSession(options.withLock { $0 }, ports, control).live() } catch {
            return (.transport(error), false)
        }
    }
}
