// `rfmd cockpit` runs the cockpit: a separate process that serves a web page and a query API from a read-only copy of
// the daemon's customer state.
import Cockpit
import Config
import Hosting
import Model
import Processes
import Reporting
import Settings
import Telemetry
import TextIO
import Threads

package struct CockpitProcess {
    private let configuration: Configuration
    private let host: any ServiceHost
    /// Under `rfmd serve`, a reload brings the accepted configuration. A cockpit on its own watches the file instead.
    private let answersReloads: Bool
    private var logger: Logger { host.logger }
    private var notifier: ServiceNotifier { host.notifier }

    package init(_ configuration: Configuration, on host: any ServiceHost, answersReloads: Bool = false) {
        (self.configuration, self.host, self.answersReloads) = (configuration, host, answersReloads)
        host.onReload = { [logger = host.logger] request in
            logger.warning(.cockpitReloadUnsupported, "the cockpit cannot reload its configuration: restart it")
            request.respond("the cockpit cannot reload its configuration: restart it")
        }
    }

    private func fail(_ text: String) -> Int32 {
        logger.log(.error, .cockpitFatalError, "the cockpit cannot continue", [("reason", text)], id: text)
        notifier.status(text)
        return ExitCode.failure
    }

    package func run(
        commands: ServerCommands? = nil, settings: (any ShopSettings)? = nil, printLink: ((String) -> Void)?
    ) -> Int32 {
        logger.notice(
            .cockpitStarting, "the cockpit is starting",
            [("version", programVersion), ("group", configuration.settings.kafka.group)])
        if let problem = ProcessSetup.checkResourceLimits() { return fail(problem) }
        if configuration.settings.keepsFreedMemory { ProcessSetup.keepFreedMemory() }
        let pathAdvice =
            ProcessSetup.isSystemdService || configuration.settings.data != nil
            ? nil : CockpitPathAdvice.text(configuration.settings, configuration: configuration.settings.file)
        let service: CockpitService
        do throws(TextFailure) {
            service = try CockpitService(configuration, host.board, logger, commands: commands, shopSettings: settings)
        } catch {
            defer { pathAdvice.map(printError) }
            return fail(error.text)
        }
        pathAdvice.map(printError)
        let group = GroupLink(.cockpit, configuration, on: host) { ServiceStatus(problems: .ofKafkaToken) }
        notifier.ready()
        var shouldPrintLink = printLink != nil && ProcessSetup.mayPrintSecrets
        // Print the link after the start-up log lines, which would otherwise bury it.
        let linkDueAt = TrustedClock.monotonic() + 5_000
        var nextNotifyAt: Int64 = 0
        var watcher = answersReloads ? nil : ConfigurationWatcher(configuration)
        if answersReloads {
            host.onReload = { request in
                if case .success(let accepted)? = request.offer?.file {
                    service.apply(accepted)
                    group?.apply(accepted)
                }
                request.respond(ReloadResponse.applied)
            }
        }
        while !host.wait(milliseconds: service.hasLoadedState ? restMilliseconds : 200) {
            service.poll()
            if shouldPrintLink, service.hasLoadedState || TrustedClock.monotonic() >= linkDueAt, let link = service.link
            {
                shouldPrintLink = false
                printLink?(link)
            }
            if TrustedClock.monotonic() < nextNotifyAt { continue }
            nextNotifyAt = TrustedClock.monotonic() + 1_000
            if let changed = watcher?.change() {
                service.apply(changed)
                group?.apply(changed)
            }
            notifier.watchdog()
            notifier.status(service.statusLine)
        }
        notifier.stopping()
        service.stop()
        group?.stop(exitCode: ExitCode.success)
        logger.notice(.stopped, "stopped")
        return ExitCode.success
    }
}
