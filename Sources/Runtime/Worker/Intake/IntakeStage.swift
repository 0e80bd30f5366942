// The intake: a thread beside the workers that turns the records of any source into events, for as long as the group leaves it to this process.
import Model
import Synchronization

package final class IntakeStage: Sendable {
    /// Of the next life.
    private let options: Mutex<IntakeOptions>
    private let ports: IntakePorts
    private let control: WorkerControl

    package init(_ options: IntakeOptions, _ ports: IntakePorts) {
        self.options = Mutex(options)
        self.ports = ports
        control = WorkerControl(clock: ports.clock)
    }

    /// Reads the same sources in another way, from the next record on.
    package func take(_ new: IntakeOptions) {
        options.withLock { $0 = new }
        control.nextSources.leave(new)
    }

    package var status: WorkerStatus { control.board.status }
    /// ms since the loop last went round.
    package var sinceTick: Int64 { control.board.sinceTick }
    /// nil as long as it lives.
    package var ending: WorkerEnding? { control.ending.withLock { $0 } }

    package func requestStop() { control.requestStop() }

    package func start() { SystemThread.detached("intake") { [self] in live() } }

    /// One life after the other, each like a start of the process, until it is stopped.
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

    /// nil for a failure after which a new life begins. Also when it was fenced: another process has the intake then, and may leave it again.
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

/// One life: from new clients to the failure or the stop that ends it.
private final class IntakeSession {
    private var options: IntakeOptions
    private let ports: IntakePorts
    private let control: WorkerControl
    private let member: GroupMember
    private let reader: any LogReader
    /// While this process has the intake.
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
                // Another one of the group has it. The client waits for an answer all the same.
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
