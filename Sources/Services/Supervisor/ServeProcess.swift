// `rfmd serve` runs the daemon, the cockpit, the sender and the receiver in one process, and their nightly jobs. The main
// thread only supervises: it owns the signals, reports to the service manager, and restarts a service that has failed.
import Cockpit
import CockpitService
import Config
import Daemon
import HTTPServer
import Hosting
import LocalLog
import Processes
import Receiver
import SenderService
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

package final class ServeProcess {
    /// The parts of a start that belong to the command line.
    package struct Hooks: Sendable {
        package var findRepair: @Sendable (Configuration) -> RepairSearch.Finder
        package var pageCommands: @Sendable (Configuration) -> ServerCommands
        /// Runs once, on its own thread, when every service is ready or has failed. It gets the reasons of the latter.
        package var afterStart: @Sendable (_ failures: [String: String]) -> Void

        package init(
            findRepair: @escaping @Sendable (Configuration) -> RepairSearch.Finder,
            pageCommands: @escaping @Sendable (Configuration) -> ServerCommands,
            afterStart: @escaping @Sendable ([String: String]) -> Void
        ) { (self.findRepair, self.pageCommands, self.afterStart) = (findRepair, pageCommands, afterStart) }
    }

    private let path: String
    private let hooks: Hooks
    private let host: ProcessHost
    private let (daemon, cockpit, sender, receiver): (HostedService, HostedService, HostedService, HostedService)
    private let jobs: NightlyJobs
    private var configuration: Configuration
    /// A reloaded configuration that the daemon has accepted, on its way to the main thread.
    private let accepted = Mailbox<Configuration>()
    private let pendingReloads = PendingReloads()
    /// Only the first start of the daemon may accept a loss.
    private var allowsRebuild: Bool
    /// Answers at `http.listen` while the daemon does not.
    private var standIn: HTTPServer?
    private var hasStarted = false
    private let startedAt = TrustedClock.monotonic()

    private var services: [HostedService] { [daemon, cockpit, sender, receiver] }

    /// Why /readyz fails for a service that is not ready yet.
    package static let startingReason = "it is starting"
    /// The cockpit and the sender wait this long for the daemon, in ms, so that a first start finds its topics.
    private static let headStartMilliseconds: Int64 = 3_000

    package init(_ configuration: Configuration, from path: String, allowsRebuild: Bool, _ hooks: Hooks) {
        (self.configuration, self.path, self.allowsRebuild, self.hooks) = (configuration, path, allowsRebuild, hooks)
        let routine = configuration.settings.data == nil ? [] : LogCode.clusterRoutine
        let (logger, quietLogger) = (Logger(demoting: routine), Logger(demoting: routine.union(LogCode.saidByDaemon)))
        host = ProcessHost(logger)
        (daemon, cockpit) = (HostedService("daemon", logger), HostedService("cockpit", quietLogger))
        (sender, receiver) = (HostedService("sender", quietLogger), HostedService("receiver", quietLogger))
        jobs = NightlyJobs(configPath: path, logger)
    }

    package func run() -> Int32 {
        host.onReload = { [pendingReloads] in pendingReloads.add(PendingReloads.Item(request: $0)) }
        if configuration.settings.data != nil { ProcessSetup.keepLittleFreedMemory() }
        // The receiver starts first, and needs its topics. If this fails, so will the daemon, and say why.
        try? configuration.prepareDataFolder()
        var (nextReportAt, nextTrimAt): (Int64, Int64) = (0, 0)
        repeat {
            // These come first, so that the services of a reload that has been applied start before it is answered.
            let reloads = pendingReloads.takeAll()
            configuration = accepted.take() ?? configuration
            startDueServices()
            reloads.forEach(advance)
            if !hasStarted && isStartOver { finishStart() }
            if TrustedClock.monotonic() < nextReportAt { continue }
            nextReportAt = TrustedClock.monotonic() + 1_000
            report()
            jobs.poll(configuration, isDaemonReady: daemon.phase == .ready)
            if TrustedClock.monotonic() < nextTrimAt || configuration.settings.data == nil { continue }
            nextTrimAt = TrustedClock.monotonic() + 10_000
            ProcessSetup.returnFreedMemory()
        } while !host.wait(milliseconds: hasStarted && !pendingReloads.isBusy ? 1_000 : 20)
        return stop()
    }

    // MARK: Starting

    private func startDueServices() {
        if configuration.settings.receive.routes.isEmpty {
            receiver.requestStop()
        } else {
            startIfDue(receiver) { configuration, host throws(SettingsProblems) in
                let process = ReceiverProcess(configuration, on: host)
                // Here, running out of memory would end the other services too.
                process.maxBufferedBytes = 32 << 20
                return try process.run()
            }
        }
        startDaemonIfDue()
        if daemon.phase == .starting && TrustedClock.monotonic() - startedAt < Self.headStartMilliseconds { return }
        startIfDue(cockpit) { [path, hooks] in
            CockpitProcess($0, on: $1, answersReloads: true).run(
                configPath: path, commands: hooks.pageCommands($0), printLink: nil)
        }
        startIfDue(sender) { [path] in SenderProcess(configPath: path, on: $1).run($0) }
    }

    private func startDaemonIfDue() {
        guard daemon.isDueToStart else { return standInForDaemon() }
        standIn = nil
        let (allowsRebuild, others) = (exchange(&allowsRebuild, with: false), [cockpit, sender, receiver])
        startIfDue(daemon) { [path, hooks, daemon] configuration, host in
            let process = DaemonProcess(
                configuration, from: path, allowsRebuild: allowsRebuild, on: host,
                findRepair: hooks.findRepair(configuration), onReady: {})
            process.otherChecks = { ServeProcess.checks(of: others) }
            process.restartForNewInputs(with: daemon.restart)
            return process.run()
        }
    }

    /// Each start reads the file afresh, because its user may have mended it.
    private func startIfDue(
        _ service: HostedService,
        _ body: @escaping @Sendable (Configuration, any ServiceHost) throws(SettingsProblems) -> Int32
    ) {
        guard service.isDueToStart else { return }
        service.start { [path] host in
            do throws(SettingsProblems) { return try body(Configuration.load(path), host) } catch {
                printProblems(error)
                host.notifier.status(error.text)
                return ExitCode.configuration
            }
        }
    }

    /// The sender waits half a minute for a log that cannot be read, which would hold back the daemon's reason.
    private var isStartOver: Bool {
        let awaited = daemon.problem == nil ? services : [cockpit, receiver]
        return awaited.allSatisfy { $0.phase != .starting } && [cockpit, sender].allSatisfy { $0.phase != .off }
    }

    private func finishStart() {
        hasStarted = true
        report()
        host.notifier.ready()
        var failures: [String: String] = [:]
        for service in services { failures[service.name] = service.problem }
        SystemThread.detached("after-start") { [hooks, jobs, failures] in
            hooks.afterStart(failures)
            jobs.begin()
        }
    }

    // MARK: Status

    private static func checks(of services: [HostedService]) -> [HealthCheck] {
        services.compactMap { service in
            switch service.phase {
            case .off: nil
            case .starting: HealthCheck(service.name, startingReason)
            case .ready: HealthCheck(service.name, nil)
            case .failed(let reason): HealthCheck(service.name, reason)
            }
        }
    }

    private func standInForDaemon() {
        guard standIn == nil, daemon.problem != nil, let listen = configuration.settings.listen,
            let address = ListenAddress(listen.value)
        else { return }
        // This fails if the address is the very reason why the daemon has.
        standIn = try? HTTPServer(at: address) { [services] request in
            let isLiveness = ["/livez", "/-/healthy"].contains(request.path)
            return HealthCheck.response(isLiveness ? [] : ServeProcess.checks(of: services), request)
        }
    }

    private func report() {
        showLife(extendingTimeout: !hasStarted)
        host.notifier.status((failures + (daemon.isRunning ? [daemon.status] : [])).joined(separator: "; "))
    }

    private var failures: [String] {
        services.compactMap { service in service.problem.map { "the \(service.name) is not running: \($0)" } }
    }

    /// A stalled service silences this, so that the service manager ends the process.
    private func showLife(extendingTimeout: Bool) {
        if services.contains(where: \.isStalled) { return }
        host.notifier.watchdog()
        guard extendingTimeout else { return }
        host.notifier.extendTimeout(microseconds: StartupNotifier.timeoutExtensionSeconds * 1_000_000)
    }

    // MARK: Reloading

    /// A reload begins once the daemon can take it, and is answered once new webhooks would be stored and counted.
    private func advance(_ item: PendingReloads.Item) {
        let awaited = item.notes == nil ? [daemon] : [daemon, receiver]
        if awaited.contains(where: \.isOnItsWayUp) && TrustedClock.monotonic() < item.deadline {
            return pendingReloads.add(item)
        }
        if let notes = item.notes {
            let warnings = failures.map { ReloadResponse.warningPrefix + $0 }
            return item.request.respond(([ReloadResponse.applied] + notes + warnings).joined(separator: "\n"))
        }
        if daemon.isRestarting { return pendingReloads.add(item) }
        reload(for: item.request)
    }

    /// The daemon comes first, so that no other service applies a file that it rejects.
    private func reload(for request: ReloadRequest) {
        let next: Configuration
        do throws(SettingsProblems) { next = try Configuration.load(path, usesTopics: false) } catch {
            // A running daemon logs and counts the rejection.
            return daemon.isRunning ? daemon.reload(request) : request.carryOut(host.logger) { throw error }
        }
        let wantsReceiver = !next.settings.receive.routes.isEmpty
        let others = (wantsReceiver ? [receiver] : []) + [sender, cockpit]
        Self.reload(daemon, for: request) { [accepted, pendingReloads] notes in
            accepted.put(next)
            Self.reload(others, for: PendingReloads.Item(request: request, notes: notes), then: pendingReloads)
        }
    }

    private static func reload(_ services: [HostedService], for item: PendingReloads.Item, then pending: PendingReloads)
    {
        guard let service = services.first else { return pending.add(item) }
        reload(service, for: item.request) { notes in
            let next = PendingReloads.Item(request: item.request, notes: (item.notes ?? []) + notes)
            reload(Array(services.dropFirst()), for: next, then: pending)
        }
    }

    /// Answers the request if the service rejects the file, and otherwise passes the service's notes to `onApplied`.
    private static func reload(
        _ service: HostedService, for request: ReloadRequest, onApplied: @escaping @Sendable ([String]) -> Void
    ) {
        let step = ReloadRequest { response in
            let lines = response.split(separator: "\n").map(String.init)
            guard lines.first == ReloadResponse.applied else {
                return request.respond(service.name == "daemon" ? response : "the \(service.name): \(response)")
            }
            onApplied(Array(lines.dropFirst()))
        }
        service.reload(step)
    }

    // MARK: Stopping

    /// The receiver stops last, because some shops never repeat a webhook.
    private func stop() -> Int32 {
        host.notifier.stopping()
        host.onReload = { $0.respond("rfmd is stopping") }
        jobs.stop()
        let wasDaemonRunning = daemon.isRunning
        for group in [[daemon, cockpit, sender], [receiver]] {
            for service in group { service.requestStop() }
            while group.contains(where: \.isRunning) {
                showLife(extendingTimeout: true)
                guard host.wait(milliseconds: 50) else { continue }
                host.logger.warning(.stopForced, DaemonProcess.forcedStopMessage)
                return ExitCode.failure
            }
        }
        // A copy of the stopped shop is then complete even without log.db-wal.
        try? configuration.localLog()?.checkpoint()
        host.logger.flush()
        return wasDaemonRunning && daemon.problem != nil ? ExitCode.failure : ExitCode.success
    }
}

/// The reloads that wait for the main thread. Any thread may add one.
private final class PendingReloads: Sendable {
    struct Item {
        let request: ReloadRequest
        /// What the services have said, once they have applied the file.
        var notes: [String]?
        /// A service that takes longer to start is not waited for.
        let deadline = TrustedClock.monotonic() + 15_000
    }

    private let state = Mutex<(items: [Item], busyUntil: Int64)>(([], 0))

    /// Whether a reload is likely to need the main thread soon.
    var isBusy: Bool { state.withLock { TrustedClock.monotonic() < $0.busyUntil } }

    func add(_ item: Item) { state.withLock { $0 = ($0.items + [item], TrustedClock.monotonic() + 2_000) } }

    func takeAll() -> [Item] { state.withLock { exchange(&$0.items, with: []) } }
}

extension LogCode {
    /// What a daemon reports about its place in a cluster. With one process on the embedded log, nothing of it is news.
    fileprivate static let clusterRoutine: Set<LogCode> = [
        .shardsAssigned, .shardRecovered, .shardCaughtUp, .intakeStarted, .stateUnbounded, .followerStarted,
        .rulesVersionActivated, .restoreCaughtUp,
    ]

    /// The daemon reports a start, a reload and a stop for the whole process. The other services only say where they
    /// listen, and an idle sender is normal.
    fileprivate static let saidByDaemon: Set<LogCode> = [
        .cockpitStarting, .senderStarting, .noDestinations, .configReloaded, .stopped,
    ]
}
