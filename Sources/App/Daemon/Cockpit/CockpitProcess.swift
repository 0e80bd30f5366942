// `rfmd cockpit` runs the cockpit: a separate process that serves a web page and a query API from a read-only copy of
// the daemon's customer state.
import Config
import Glibc
import HTTPServer
import Model
import Settings
import Telemetry
import TextIO
import Worker

package struct CockpitProcess {
    private let configuration: Configuration
    private let logger: Logger
    private let notifier = ServiceNotifier()
    private let signals: StopSignals

    package init(_ configuration: Configuration) {
        self.configuration = configuration
        let logger = Logger()
        self.logger = logger
        signals = StopSignals { requester in
            logger.warning(
                .cockpitReloadUnsupported, "the cockpit cannot reload its configuration: restart it")
            ReloadResponse.send("the cockpit cannot reload its configuration: restart it", to: requester)
        }
    }

    private func fail(_ text: String) -> Int32 {
        logger.log(.error, .cockpitFatalError, "the cockpit cannot continue", [("reason", text)], id: text)
        notifier.status(text)
        return ExitCode.failure
    }

    package func run(configPath: String, printLink: (String) -> Void) -> Int32 {
        logger.notice(
            .cockpitStarting, "the cockpit is starting",
            [("version", programVersion), ("group", configuration.settings.kafka.group)])
        if let problem = ProcessSetup.checkResourceLimits() { return fail(problem) }
        if configuration.settings.data == nil { ProcessSetup.keepFreedMemory() }
        let monitor = DaemonMonitor(configuration.settings.listen.flatMap { ListenAddress($0.value) })
        let pathAdvice =
            ProcessSetup.isSystemdService
            ? nil : CockpitPathAdvice.text(configuration.settings, configuration: configPath)
        let service: CockpitService
        do throws(TextFailure) {
            service = try CockpitService(
                configuration, monitor, logger, senderStatus: SenderMonitor.fetcher(configuration))
        } catch {
            defer { pathAdvice.map(printError) }
            return fail(error.text)
        }
        pathAdvice.map(printError)
        notifier.ready()
        // Anyone with the link can sign in, so it must not end up in a log file or the systemd journal.
        var shouldPrintLink = isatty(STDERR_FILENO) == 1 && !ProcessSetup.isSystemdService
        // Print the link after the start-up log lines, which would otherwise bury it.
        let linkDueAt = TrustedClock.monotonic() + 5_000
        var nextNotifyAt: Int64 = 0
        var watcher = ConfigurationWatcher(configPath)
        while !signals.wait(milliseconds: 200) {
            service.poll()
            if shouldPrintLink, service.hasLoadedState || TrustedClock.monotonic() >= linkDueAt, let link = service.link
            {
                shouldPrintLink = false
                printLink(link)
            }
            if TrustedClock.monotonic() < nextNotifyAt { continue }
            nextNotifyAt = TrustedClock.monotonic() + 1_000
            watcher.change().map(service.apply)
            notifier.watchdog()
            notifier.status(service.statusLine)
        }
        notifier.stopping()
        service.stop()
        logger.notice(.stopped, "stopped")
        return ExitCode.success
    }
}
