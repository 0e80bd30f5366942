// The intake's thread. It runs beside the workers, and maps source records to events while the group assigns the intake
// to this process.
import Model
import Synchronization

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
    package func take(_ new: IntakeOptions) {
        options.withLock { $0 = new }
        control.nextSources.leave(new)
    }

    package var status: WorkerStatus { control.board.status }
    /// The time since the last loop iteration, in ms.
    package var sinceTick: Int64 { control.board.sinceTick }
    /// Why the intake ended, or nil while it is running.
    package var ending: WorkerEnding? { control.ending.withLock { $0 } }

    package func requestStop() { control.requestStop() }

    package func start() { SystemThread.detached("intake") { [self] in live() } }

    /// Runs one session after another until the intake is stopped or fails permanently. Each session starts from
    /// scratch, like a new process.
    package func live() {
        var delay = RestartBackoff()
        while true {
            let began = ports.clock.elapsed()
            var failure: WorkerFailure?
            do throws(WorkerFailure) { try oneLife() } catch { failure = error }
            if let ending = ending(of: failure) {
                control.board.update { $0.phase = .ended }
                control.ending.withLock { $0 = ending }
                return
            }
            let wait = delay.next(afterLifeOf: ports.clock.elapsed() - began)
            control.board.update {
                $0.totals.recoveries += 1
                $0.phase = .starting
            }
            if case .transport(let reason)? = failure {
                ports.observer.observe(.reset(reason: reason.text, delay: wait), worker: IntakeAssignment.workerNumber)
            }
            control.pause(wait, ports.clock)
        }
    }

    /// Returns why the intake must end, or nil if it should start a new session. Fencing also leads to a new session,
    /// because the process that took over the intake may give it up again.
    private func ending(of failure: WorkerFailure?) -> WorkerEnding? {
        switch failure {
        case nil: .stopped
        case .refused(let text)?: .refused(text)
        case .misconfigured(let text)?: .misconfigured(text)
        case .defect(let text)?: .defect(text)
        case .transport(.denied(let text))? where !control.hasRecovered && !control.stopRequested: .refused(text)
        case .transport?: control.stopRequested ? .stopped : nil
        }
    }

    private func oneLife() throws(WorkerFailure) {
        let life: IntakeSession
        do throws(TransportFailure) { life = try IntakeSession(options.withLock { $0 }, ports, control) } catch {
            throw .transport(error)
        }
        defer { life.close() }
        try life.live()
    }
}

/// One session of the intake. It starts with new clients, and ends with a failure or a stop request.
private final class IntakeSession {
    private var options: IntakeOptions
    private let ports: IntakePorts
    private let control: WorkerControl
    private let member: GroupMember
    private let reader: any LogReader
    /// Set while the intake is assigned to this process.
    private var turn: IntakeAssignment?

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

    func live() throws(WorkerFailure) {
        control.board.update { $0.phase = .joining }
        while !control.stopRequested {
            control.board.tick()
            if let next = control.nextSources.take() {
                options = next
                turn?.take(next)
            }
            try serveGroup()
            reader.serve()
            let didWork = try turn?.goRound() ?? false
            if !didWork { member.source.wait(timeout: 50) }
        }
        control.board.update { $0.phase = .stopping }
        turn?.finish()
    }

    private func serveGroup() throws(WorkerFailure) {
        let change: GroupChange?
        do throws(TransportFailure) { change = try member.nextChange(timeout: 0) } catch { throw .transport(error) }
        switch change {
        case nil: break
        case .revoked(let lost):
            if !lost { turn?.finish() }
            endTurn()
            member.source.unassign()
            control.board.update { $0.phase = .joining }
        case .assigned(let assignment):
            member.noteConnection(nil)
            if assignment.partitions.isEmpty {
                // Another member runs the intake. librdkafka still needs an `assign` call to complete the rebalance.
                do throws(TransportFailure) { try member.source.assign([:]) } catch { throw .transport(error) }
            } else {
                control.board.update { $0.phase = .recovering }
                turn = try IntakeAssignment(options, ports, member, control, reader, assignment.membership)
                control.hasRecovered = true
                ports.observer.observe(.intakeBegun, worker: IntakeAssignment.workerNumber)
            }
            control.board.update { $0.phase = .running }
        }
    }

    private func endTurn() {
        turn?.letGo()
        turn = nil
    }

    func close() {
        endTurn()
        member.source.close()
        reader.close()
    }
}
