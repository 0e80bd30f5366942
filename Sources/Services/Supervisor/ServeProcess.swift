// `rfmd serve` runs the daemon, the cockpit, the sender and the receiver in one process, and their nightly jobs. The main
// thread only supervises: it owns the signals, reports to the service manager, and restarts a service that has failed.
import Cockpit
import CockpitService
import Config
import Daemon
import HTTPServer
import Hosting
import LocalLog
import Model
import Processes
import Receiver
import Reporting
import SenderService
import Settings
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

    private let hooks: Hooks
    private let host: ProcessHost
    private let board = StatusBoard(hasAllServices: true)
    private let (daemon, cockpit, sender, receiver): (HostedService, HostedService, HostedService, HostedService)
    private let services: HostedServices
    private let jobs: NightlyJobs
    private let undo: UndoJob
    private let accepted: AcceptedConfiguration
    private let fileCheck: ConfigurationCheck
    private let settings: ServedSettings
    /// Only the first start of the daemon may accept a loss.
    private var allowsRebuild: Bool
    /// Answers at `http.listen` while the daemon does not.
    private var standIn: HTTPServer?
    private var hasStarted = false
    private let startedAt = TrustedClock.monotonic()

    private var configuration: Configuration { accepted.current }

    /// Why /readyz fails for a service that is not ready yet.
    package static let startingReason = "it is starting"
    /// The cockpit and the sender wait this long for the daemon, in ms, so that a first start finds its topics.
    private static let headStartMilliseconds: Int64 = 3_000

    package init(_ configuration: Configuration, allowsRebuild: Bool, _ hooks: Hooks) {
        (self.allowsRebuild, self.hooks) = (allowsRebuild, hooks)
        let routine = configuration.settings.terms.describesCluster ? [] : LogCode.clusterRoutine
        let (logger, quietLogger) = (Logger(demoting: routine), Logger(demoting: routine.union(LogCode.saidByDaemon)))
        host = ProcessHost(logger)
        (daemon, cockpit) = (HostedService(.daemon, logger, board), HostedService(.cockpit, quietLogger, board))
        sender = HostedService(.sender, quietLogger, board)
        receiver = HostedService(.receiver, quietLogger, board)
        services = HostedServices(daemon: daemon, cockpit: cockpit, sender: sender, receiver: receiver)
        accepted = AcceptedConfiguration(configuration, services, logger)
        fileCheck = ConfigurationCheck(configuration)
        jobs = NightlyJobs(logger)
        settings = ServedSettings(accepted: accepted.latest, jobs)
        undo = UndoJob(services, board, jobs, logger)
    }

    package func run() -> Int32 {
        host.onReload = accepted.reload
        if !configuration.settings.keepsFreedMemory { ProcessSetup.keepLittleFreedMemory() }
        // The receiver starts first, and needs its topics. If this fails, so will the daemon, and say why.
        try? configuration.prepareDataFolder()
        var (nextReportAt, nextTrimAt): (Int64, Int64) = (0, 0)
        repeat {
            if undo.isRunning || !accepted.isReloading { undo.poll(configuration) }
            if !undo.isRunning { accepted.poll() }
            startDueServices()
            if !hasStarted && !undo.isRunning && isStartOver { finishStart() }
            if TrustedClock.monotonic() < nextReportAt { continue }
            nextReportAt = TrustedClock.monotonic() + 1_000
            report()
            // A backup does not need the daemon, and deletes expired ones. The daemon polls for the fit.
            if configuration.settings.backup.folder != nil { jobs.poll(.backup, configuration) }
            if TrustedClock.monotonic() < nextTrimAt || configuration.settings.keepsFreedMemory { continue }
            nextTrimAt = TrustedClock.monotonic() + 10_000
            ProcessSetup.returnFreedMemory()
        } while !host.wait(milliseconds: hasStarted && !accepted.isReloading && !undo.isRunning ? 1_000 : 20)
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
                process.waitsForSecrets = true
                return try process.run()
            }
        }
        startDaemonIfDue()
        if daemon.phase == .starting && TrustedClock.monotonic() - startedAt < Self.headStartMilliseconds { return }
        startIfDue(cockpit) { [hooks, settings] in
            CockpitProcess($0, on: $1, answersReloads: true).run(
                commands: hooks.pageCommands($0), settings: settings, printLink: nil)
        }
        startIfDue(sender) { SenderProcess(on: $1, waitsForSecrets: true).run($0) }
    }

    private func startDaemonIfDue() {
        guard daemon.isDueToStart, !undo.isRunning else { return standInForDaemon() }
        standIn = nil
        let (allowsRebuild, others) = (exchange(&allowsRebuild, with: false), [cockpit, sender, receiver])
        startIfDue(daemon) { [hooks, daemon, services, jobs, fileCheck] configuration, host in
            let process = DaemonProcess(
                configuration, allowsRebuild: allowsRebuild, on: host,
                findRepair: hooks.findRepair(configuration), onReady: {})
            process.otherServices = { (ServeProcess.checks(of: others), services.problems + fileCheck.problems) }
            (process.makesBackups, process.sharedJobs, process.fileCheck) = (true, jobs, fileCheck)
            process.restartForNewInputs(with: daemon.restart)
            return process.run()
        }
    }

    private func startIfDue(
        _ service: HostedService,
        _ body: @escaping @Sendable (Configuration, any ServiceHost) throws(SettingsProblems) -> Int32
    ) {
        guard service.isDueToStart else { return }
        service.start { [configuration] host in
            do throws(SettingsProblems) { return try body(configuration, host) } catch {
                printProblems(error)
                host.notifier.status(error.text)
                return ExitCode.configuration
            }
        }
    }

    /// The sender waits half a minute for a log that cannot be read, which would hold back the daemon's reason.
    private var isStartOver: Bool {
        let awaited = daemon.problem == nil ? services.all : [cockpit, receiver]
        return awaited.allSatisfy { $0.phase != .starting } && [cockpit, sender].allSatisfy { $0.phase != .off }
    }

    private func finishStart() {
        hasStarted = true
        report()
        host.notifier.ready()
        var failures: [String: String] = [:]
        for service in services.all { failures[service.name.rawValue] = service.problem }
        SystemThread.detached("after-start") { [hooks, jobs, failures] in
            hooks.afterStart(failures)
            jobs.begin()
        }
    }

    // MARK: Status

    private static func checks(of services: [HostedService]) -> [HealthCheck] {
        services.compactMap { service in
            switch service.isAwaitingStart ? .starting : service.phase {
            case .off: nil
            case .starting: HealthCheck(service.name.rawValue, startingReason)
            case .ready: HealthCheck(service.name.rawValue, nil)
            case .failed(let reason): HealthCheck(service.name.rawValue, reason)
            }
        }
    }

    private func standInForDaemon() {
        guard daemon.problem != nil else { return }
        let status: @Sendable () -> ServiceStatus = { [services, fileCheck] in
            var status = ServiceStatus(problems: services.problems + fileCheck.problems)
            status.daemon.failedChecks = ServeProcess.checks(of: services.all).compactMap(\.failure)
            return status
        }
        board.post(.daemon, status: status)
        guard standIn == nil, let listen = configuration.settings.listen, let address = ListenAddress(listen.value)
        else { return }
        // This fails if the address is the very reason why the daemon has.
        standIn = try? HTTPServer(at: address) { [services] request in
            if request.path == "/health" { return status().response }
            let isLiveness = ["/livez", "/-/healthy"].contains(request.path)
            return HealthCheck.response(isLiveness ? [] : ServeProcess.checks(of: services.all), request)
        }
    }

    private func report() {
        showLife(extendingTimeout: !hasStarted)
        host.notifier.status((services.failures + (daemon.isRunning ? [daemon.status] : [])).joined(separator: "; "))
    }

    /// A stalled service silences this, so that the service manager ends the process.
    private func showLife(extendingTimeout: Bool) {
        if services.all.contains(where: \.isStalled) { return }
        host.notifier.watchdog()
        guard extendingTimeout else { return }
        host.notifier.extendTimeout(microseconds: StartupNotifier.timeoutExtensionSeconds * 1_000_000)
    }

    // MARK: Stopping

    /// The receiver stops last, because some shops never repeat a webhook.
    private func stop() -> Int32 {
        host.notifier.stopping()
        host.onReload = { $0.respond("rfmd is stopping") }
        jobs.stop()
        undo.stop()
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

extension LogCode {
    /// What a daemon reports about its place in a cluster. With one process on the embedded log, nothing of it is news.
    fileprivate static let clusterRoutine: Set<LogCode> = [
        .shardsAssigned, .shardRecovered, .shardCaughtUp, .intakeStarted, .stateUnbounded, .followerStarted,
        .rulesVersionActivated, .restoreCaughtUp, .workerRestarting,
    ]

    /// The daemon reports a start, a reload and a stop for the whole process. The other services only say where they
    /// listen, and an idle sender is normal.
    fileprivate static let saidByDaemon: Set<LogCode> = [
        .cockpitStarting, .senderStarting, .noDestinations, .configReloaded, .stopped,
    ]
}
