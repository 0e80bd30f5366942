// `rfmd cockpit` runs the cockpit: a separate process that keeps a read-only copy of the daemon's customer state, and
// serves a web page and a query API from it.
import HTTPServer
import Options
import Settings
import Telemetry
import Worker

struct CockpitCommand {
    private let configuration: Configuration
    private let logger: Logger
    private let notifier = ServiceNotifier()
    private let signals: StopSignals

    static func run(_ invocation: Invocation) -> Int32 {
        // The subcommands use only the socket, so they need no secrets.
        let path = invocation.value("config") ?? OptionTable.defaultConfig
        guard let configuration = loadConfiguration(path, isForKafka: invocation.operands.isEmpty) else {
            return ExitCode.configuration
        }
        switch invocation.operands.first {
        case nil: return CockpitCommand(configuration: configuration).run()
        case "link": return link(configuration)
        case "user": return UserCommand.run(invocation, configuration)
        case let other?:
            printError("rfmd cockpit: unknown subcommand '\(other)': expected link or user\n")
            return ExitCode.usage
        }
    }

    private static func link(_ configuration: Configuration) -> Int32 {
        do throws(CockpitFailure) {
            let response = try CockpitClient(configuration).send(HTTPRequest("/link"))
            printOut(response.text)
            return ExitCode.success
        } catch {
            printError("rfmd cockpit link: \(error.text)\n")
            return ExitCode.failure
        }
    }

    private init(configuration: Configuration) {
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

    private func run() -> Int32 {
        logger.notice(
            .cockpitStarting, "the cockpit is starting",
            [("version", programVersion), ("group", configuration.settings.kafka.group)])
        if let problem = ProcessSetup.checkResourceLimits() { return fail(problem) }
        ProcessSetup.keepFreedMemory()
        let monitor = DaemonMonitor(configuration.settings.listen.flatMap { ListenAddress($0.value) })
        let service: CockpitService
        do throws(CockpitFailure) { service = try CockpitService(configuration, monitor, logger) } catch {
            return fail(error.text)
        }
        notifier.ready()
        var nextNotifyAt: Int64 = 0
        while !signals.wait(milliseconds: 200) {
            service.poll()
            if TrustedClock.monotonic() < nextNotifyAt { continue }
            nextNotifyAt = TrustedClock.monotonic() + 1_000
            notifier.watchdog()
            notifier.status(service.statusLine)
        }
        notifier.stopping()
        service.stop()
        logger.notice(.stopped, "stopped")
        return ExitCode.success
    }
}
