// `rfmd deliver` without a subcommand runs the sender, which delivers events to webhooks, chats and marketing systems.
// The sender runs until it is stopped, and reloads on SIGHUP.
import Config
import Delivery
import HTTPServer
import Hosting
import Model
import Processes
import Reporting
import Settings
import Telemetry
import Threads

package final class SenderProcess {
    private let host: any ServiceHost
    private var logger: Logger { host.logger }
    private var notifier: ServiceNotifier { host.notifier }
    private var service: DeliveryService?
    /// Whether a destination whose secret cannot be read waits, instead of stopping the start.
    private let waitsForSecrets: Bool

    package init(on host: any ServiceHost, waitsForSecrets: Bool = false) {
        (self.host, self.waitsForSecrets) = (host, waitsForSecrets)
    }

    package func run(_ configuration: Configuration) -> Int32 {
        host.onReload = { [unowned self] in reload(for: $0, after: configuration) }
        let destinations: [ConfiguredDestination]
        do throws(SettingsProblems) { destinations = try configuration.destinations(mayWait: waitsForSecrets) } catch {
            printProblems(error)
            notifier.status(error.text)
            return ExitCode.configuration
        }
        let settings = configuration.settings.deliver
        logger.notice(
            .senderStarting, "the sender is starting", [("version", programVersion), ("folder", settings.folder.value)])
        if let problem = ProcessSetup.checkResourceLimits() { return fail(problem) }
        guard let address = ListenAddress(settings.listen.value) else {
            preconditionFailure("deliver.listen is invalid although the configuration was validated")
        }
        let service: DeliveryService
        do throws(TextFailure) { service = try DeliveryService(configuration, destinations, logger) } catch {
            return fail(error.text)
        }
        self.service = service
        let server: HTTPServer
        do throws(HTTPFailure) {
            server = try HTTPServer(at: address) { [board = host.board] in
                board[linkOf: .sender]?.respond($0) ?? service.endpoints.respond($0)
            }
        } catch {
            service.stop()
            return fail("deliver.listen: cannot listen on \(settings.listen.value): \(error.text)")
        }
        service.post(on: host.board)
        let link = GroupLink(.sender, configuration, on: host) { service.endpoints.status }
        serve(service, at: server.address)
        notifier.stopping()
        service.stop()
        link?.stop(exitCode: ExitCode.success)
        withExtendedLifetime(server) { logger.flush() }
        logger.notice(.stopped, "stopped")
        return ExitCode.success
    }

    private func serve(_ service: DeliveryService, at address: String) {
        let startup = StartupNotifier(notifier)
        var (isReady, nextNotifyAt) = (false, Int64(0))
        while !host.wait(milliseconds: isReady && service.isSettled ? restMilliseconds : 100) {
            service.poll()
            let now = TrustedClock.monotonic()
            if !isReady {
                isReady = service.hasStartingOffsets
                startup.poll(at: now, brokersUnreachable: !isReady)
                if isReady {
                    logger.notice(.ready, "the sender is ready", [("at", address)])
                    startup.complete()
                }
            }
            if now < nextNotifyAt { continue }
            nextNotifyAt = now + 1_000
            notifier.watchdog()
            notifier.status((service.isActive == false ? "standing by; " : "") + Self.statusLine(service.statuses))
        }
    }

    private static func statusLine(_ statuses: [DestinationStatus]) -> String {
        let waiting = statuses.reduce(Int64(0)) { $0 + ($1.counts?.waiting ?? 0) }
        let problems = statuses.filter { $0.problem != nil }.map { "; \($0.name) is \($0.state)" }
        return "\(statuses.count.counted("destination")), \(waiting.counted("message")) waiting" + problems.joined()
    }

    private func reload(for request: ReloadRequest, after running: Configuration) {
        request.carryOut(logger) {
            let next = try request.configuration(after: running)
            try service?.reload(next, waitsForSecrets: waitsForSecrets)
            host.board[linkOf: .sender]?.apply(next)
            return service?.orphans.map(\.text) ?? []
        }
    }

    private func fail(_ text: String) -> Int32 {
        logger.log(.error, .senderFatalError, "the sender cannot continue", [("reason", text)], id: text)
        notifier.status(text)
        return ExitCode.failure
    }
}
