// One of the four services on a thread of `rfmd serve`. It plays the part that systemd plays for a separate process: it
// passes on stops and reloads, receives the notifications, and decides when a service that has failed starts again.
import Config
import Daemon
import Hosting
import Model
import Processes
import Reporting
import Synchronization
import Telemetry
import Threads

struct HostedServices: Sendable {
    let daemon, cockpit, sender, receiver: HostedService

    var all: [HostedService] { [daemon, cockpit, sender, receiver] }

    var failures: [String] {
        all.compactMap { service in service.problem.map { "the \(service.name) is not running: \($0)" } }
    }

    var problems: [HealthProblem] {
        failures.map { HealthProblem(.serviceStopped, $0, remedy: "fix the cause, and run 'rfmd reload'") }
    }
}

final class HostedService: Sendable {
    enum Phase: Equatable {
        case off
        case starting
        case ready
        case failed(reason: String)
    }

    fileprivate struct State {
        var phase = Phase.off
        /// The latest status line. A service that fails leaves its reason here.
        var status = ""
        /// These times are monotonic, in ms.
        var aliveAt: Int64 = 0
        var retryAt: Int64 = 0
        var retryDelay = HostedService.retryDelays.lowerBound
        var isStopping = false
        var hasUnseenStop = false
        /// Whether the service is stopping, or has stopped, only to start again.
        var isRestarting = false
        var reloads: [ReloadRequest] = []

        var isRunning: Bool { phase == .starting || phase == .ready }
    }

    let name: ServiceName
    private let logger: Logger
    fileprivate let board: StatusBoard
    fileprivate let state = Mutex(State())
    fileprivate let wakeup = Wakeup()

    /// The wait before a restart doubles with each failure, in ms.
    private static let retryDelays: ClosedRange<Int64> = 5_000...300_000

    init(_ name: ServiceName, _ logger: Logger, _ board: StatusBoard) {
        (self.name, self.logger, self.board) = (name, logger, board)
    }

    var phase: Phase { state.withLock(\.phase) }
    var isRunning: Bool { state.withLock(\.isRunning) }
    var isRestarting: Bool { state.withLock(\.isRestarting) }
    var isOnItsWayUp: Bool { state.withLock { $0.isRestarting || $0.phase == .starting } }
    /// Whether the service is wanted, but has not had its turn to start.
    var isAwaitingStart: Bool { state.withLock { $0.phase == .off && !$0.isStopping } }
    var status: String { state.withLock(\.status) }

    var problem: String? { if case .failed(let reason) = phase { reason } else { nil } }

    var isStalled: Bool {
        state.withLock { $0.isRunning && TrustedClock.monotonic() - $0.aliveAt > DaemonProcess.stallLimitMilliseconds }
    }

    var isDueToStart: Bool { state.withLock { !$0.isRunning && TrustedClock.monotonic() >= $0.retryAt } }

    /// Runs `body` on a new thread. It returns the exit code that the service would have as a process.
    func start(_ body: @escaping @Sendable (any ServiceHost) -> Int32) {
        state.withLock { $0 = State(phase: .starting, aliveAt: TrustedClock.monotonic(), retryDelay: $0.retryDelay) }
        SystemThread.detached(name.rawValue) { [self] in end(with: body(ThreadHost(self, logger))) }
    }

    private func end(with code: Int32) {
        logger.flush()
        board.withdraw(name)
        let unanswered = state.withLock { state in
            state.phase = code == ExitCode.success ? .off : .failed(reason: state.status)
            if code != ExitCode.success {
                state.isRestarting = false
                // As under systemd, starting again cannot fix a configuration.
                state.retryAt = code == ExitCode.configuration ? .max : TrustedClock.monotonic() + state.retryDelay
                state.retryDelay = min(2 * state.retryDelay, Self.retryDelays.upperBound)
            }
            return exchange(&state.reloads, with: [])
        }
        for request in unanswered { request.respond("the \(name) has stopped: \(status)") }
    }

    /// Also forgets a failure, because the service is no longer wanted.
    func requestStop() {
        state.withLock { state in
            if !state.isRunning { state.phase = .off }
            if !exchange(&state.isStopping, with: true) { state.hasUnseenStop = true }
        }
        wakeup.signal()
    }

    /// Stops the service, which is then due to start.
    func restart() {
        state.withLock { $0.isRestarting = true }
        requestStop()
    }

    /// Passes the request on. A service that is not running gets the configuration when it starts, which is now due.
    func reload(_ request: ReloadRequest) {
        let isRunning = state.withLock { state in
            if state.isRunning { state.reloads.append(request) }
            state.retryAt = 0
            return state.isRunning
        }
        if isRunning { return wakeup.signal() }
        request.respond(request.offer?.objections.first ?? ReloadResponse.applied)
    }

    fileprivate func receive(_ name: String, _ value: String) {
        state.withLock { state in
            state.aliveAt = name == "STATUS" ? state.aliveAt : TrustedClock.monotonic()
            if name == "STATUS" { state.status = value }
            if name == "READY" { (state.phase, state.retryDelay) = (.ready, Self.retryDelays.lowerBound) }
        }
    }
}

private final class ThreadHost: ServiceHost {
    let logger: Logger
    let notifier: ServiceNotifier
    var onReload: (ReloadRequest) -> Void = { _ in }
    private let service: HostedService

    var board: StatusBoard { service.board }

    init(_ service: HostedService, _ logger: Logger) {
        (self.service, self.logger) = (service, logger)
        notifier = ServiceNotifier(supervisor: service.receive)
    }

    func wait(milliseconds: Int) -> Bool {
        service.wakeup.wait(timeout: Int32(milliseconds))
        let (stops, reloads) = service.state.withLock { state in
            (exchange(&state.hasUnseenStop, with: false), exchange(&state.reloads, with: []))
        }
        reloads.forEach(onReload)
        return stops
    }
}
