// Runs the intake on its own thread. The intake is the stage that maps records from source topics to rfmd's events and
// repartitions them by customer for the workers. Only one process of a group runs the intake at a time, and a consumer
// group decides which one.
import Model
import Synchronization
import Threads

package final class IntakeStage: Sendable {
    /// The options for the next session.
    private let options: Mutex<IntakeOptions>
    private let ports: IntakePorts
    private let control: WorkerControl

    package init(_ options: IntakeOptions, _ ports: IntakePorts) {
        self.options = Mutex(options)
        self.ports = ports
        control = WorkerControl(clock: ports.clock)
    }

    /// Applies new mappings for the same sources, starting with the next record.
    package func reconfigure(_ new: IntakeOptions) {
        options.withLock { $0 = new }
        control.nextIntakeOptions.put(new)
    }

    package var status: WorkerStatus { control.statusStore.status }
    /// The time since the last loop iteration, in ms.
    package var millisecondsSinceProgress: Int64 { control.statusStore.millisecondsSinceProgress }
    /// Why the intake ended, or nil while it is running.
    package var ending: WorkerEnding? { control.ending.withLock { $0 } }

    package func requestStop() { control.requestStop() }

    package func start() { SystemThread.detached("intake") { [self] in run() } }

    /// Runs one session after another until the intake is stopped or fails permanently. Each session starts from
    /// scratch, like a new process.
    package func run() {
        control.runSessions(as: IntakeAssignment.workerNumber, ports.clock, ports.observer, session: runUntilStopped) {
            _ in
            // Fencing also leads to a new session, because the process that took over the intake may give it up again.
            control.stopRequested ? .stopped : nil
        }
    }

    /// Takes part in the intake's group, except while it stands back.
    private func runUntilStopped() throws(WorkerFailure) {
        repeat {
            if ports.standsBack() {
                control.statusStore.update { ($0.phase, $0.connectionProblem) = (.running, nil) }
                control.pause(200, ports.clock)
            } else {
                try runSession()
            }
        } while !control.stopRequested
    }

    private func runSession() throws(WorkerFailure) {
        let session: IntakeSession
        do throws(TransportFailure) { session = try IntakeSession(options.withLock { $0 }, ports, control) } catch {
            throw .transport(error)
        }
        defer { session.close() }
        var failure: WorkerFailure?
        do { try session.run() } catch { failure = error }
        session.leaveIfEnding(after: failure)
        if let failure { throw failure }
    }
}

/// One session of the intake. It starts with new clients, and ends with a failure, with a stop request, or
/// when this instance stands back.
private final class IntakeSession {
    private var options: IntakeOptions
    private let ports: IntakePorts
    private let control: WorkerControl
    private let member: GroupMember
    private let reader: any LogReader
    /// Set while the intake is assigned to this process.
    private var activeAssignment: IntakeAssignment?

    init(_ options: IntakeOptions, _ ports: IntakePorts, _ control: WorkerControl) throws(TransportFailure) {
        (self.options, self.ports, self.control) = (options, ports, control)
        let source = try ports.source()
        member = GroupMember(source, control, ports.clock) { event in
            ports.observer.observe(event, worker: IntakeAssignment.workerNumber)
        }
        do throws(TransportFailure) { reader = try ports.reader() } catch {
            source.close()
            throw error
        }
    }

    func run() throws(WorkerFailure) {
        control.statusStore.update { $0.phase = .joining }
        while !control.stopRequested && !ports.standsBack() {
            control.statusStore.feedWatchdog()
            if let next = control.nextIntakeOptions.take() {
                options = next
                activeAssignment?.reconfigure(next)
            }
            try serveGroup()
            reader.serveCallbacks()
            let didWork = try activeAssignment?.runIteration() ?? false
            if !didWork { member.source.idle(timeout: 50) }
        }
        control.statusStore.update { $0.phase = .stopping }
        activeAssignment?.finish()
    }

    private func serveGroup() throws(WorkerFailure) {
        let change: GroupChange?
        do throws(TransportFailure) { change = try member.nextChange(timeout: 0) } catch { throw .transport(error) }
        switch change {
        case nil: break
        case .revoked(let lost):
            if !lost { activeAssignment?.finish() }
            endAssignment()
            member.source.unassign()
            control.statusStore.update { $0.phase = .joining }
        case .assigned(let assignment):
            member.noteConnection(nil)
            if assignment.partitions.isEmpty {
                // Another member runs the intake. librdkafka still needs an `assign` call to complete the rebalance.
                do throws(TransportFailure) { try member.source.assign([:]) } catch { throw .transport(error) }
            } else {
                control.statusStore.update { $0.phase = .recovering }
                activeAssignment = try IntakeAssignment(options, ports, member, control, reader, assignment.membership)
                control.hasRecovered = true
                ports.observer.observe(.intakeStarted, worker: IntakeAssignment.workerNumber)
            }
            control.statusStore.update { $0.phase = .running }
        }
    }

    private func endAssignment() {
        activeAssignment?.close()
        activeAssignment = nil
    }

    func leaveIfEnding(after failure: WorkerFailure?) {
        // A member that stands back has to leave, or the group would keep the intake for it.
        guard options.leavesGroup || failure == nil && !control.stopRequested else { return }
        endAssignment()
        member.leaveIfEnding(after: failure)
    }

    func close() {
        endAssignment()
        member.source.close()
        reader.close()
    }
}
