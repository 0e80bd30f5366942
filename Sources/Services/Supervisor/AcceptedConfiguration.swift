// Holds the one configuration that everything under `rfmd serve` runs with, and replaces it on a reload.
//
// A reload reads the file once, and checks it for the receiver, the sender and the cockpit. The daemon has the last word,
// because only it knows the state. When it accepts the file, the others apply it. While the daemon is down,
// the file is checked against the rules that it has committed. Reloads run one at a time.
import Config
import Folders
import Hosting
import Model
import Processes
import Settings
import Synchronization
import Telemetry
import Threads
import Topics
import Worker

/// Only the supervisor's thread uses it.
final class AcceptedConfiguration {
    /// The deadlines are monotonic, in ms. A service that takes longer to start is not waited for.
    private enum Stage {
        case idle
        case awaitingDaemon(deadline: Int64)
        case asking(HostedService, response: Mailbox<String>)
        /// A reload is answered once new webhooks would be stored and counted.
        case awaitingStarts(deadline: Int64)
    }

    /// The daemon's thread sets this before that daemon ends, so that one that restarts for a new input gets it.
    private final class Value: Sendable {
        let configuration: Mutex<Configuration>
        /// Lets commands use the configuration too.
        private let offer: Mutex<MemoryFile?>
        /// The errors of the secrets that could not be read when the configuration was accepted.
        let awaitedSecrets: Mutex<[String]>

        init(_ configuration: Configuration) {
            self.configuration = Mutex(configuration)
            awaitedSecrets = Mutex(configuration.unreadableSecrets.map(\.message))
            offer = Mutex(AcceptedFiles.offer(configuration.settings.files))
        }

        func accept(_ next: Configuration) {
            configuration.withLock { $0 = next }
            awaitedSecrets.withLock { $0 = next.unreadableSecrets.map(\.message) }
            offer.withLock { $0 = AcceptedFiles.offer(next.settings.files) }
        }
    }

    private let value: Value
    private let services: HostedServices
    private let logger: Logger
    /// The first is being served.
    private var requests: [ReloadRequest] = []
    private var stage = Stage.idle
    /// The services that have yet to apply the accepted file, and what the others have said.
    private var remaining: [HostedService] = []
    private var notes: [String] = []

    private static let patienceMilliseconds: Int64 = 15_000

    init(_ configuration: Configuration, _ services: HostedServices, _ logger: Logger) {
        value = Value(configuration)
        self.services = services
        self.logger = logger
    }

    var current: Configuration { latest() }
    /// Any thread may call the result.
    var latest: @Sendable () -> Configuration { { [value] in value.configuration.withLock { $0 } } }
    var isReloading: Bool { !requests.isEmpty }

    func reload(for request: ReloadRequest) { requests.append(request) }

    /// Takes at most one step. The caller starts the services that are due between two calls.
    func poll() {
        let (now, daemon) = (TrustedClock.monotonic(), services.daemon)
        switch stage {
        case .idle:
            if isReloading { stage = .awaitingDaemon(deadline: now + Self.patienceMilliseconds) }
        case .awaitingDaemon(let deadline):
            if daemon.isRestarting || daemon.isOnItsWayUp && now < deadline { return }
            offerFile()
        case .asking(let service, let mailbox):
            // This is read first, because a service may respond and then stop.
            let silence = service.isRunning ? nil : "the \(service.name) has stopped: \(service.status)"
            if let response = mailbox.take() ?? silence { proceed(after: response, of: service) }
        case .awaitingStarts(let deadline):
            if (daemon.isOnItsWayUp || services.receiver.isOnItsWayUp) && now < deadline { return }
            let warnings = services.failures.map { ReloadResponse.warningPrefix + $0 }
            finish().respond(([ReloadResponse.applied] + notes + warnings).joined(separator: "\n"))
        }
    }

    private func offerFile() {
        var offer = ReloadRequest.Offer(
            Result { () throws(SettingsProblems) in try Configuration.load(current.settings.file) })
        switch offer.file {
        case .failure(let problems):
            offer.objections = [problems.text]
        case .success(let next):
            remaining =
                (next.settings.receive.routes.isEmpty ? [] : [services.receiver]) + [services.sender, services.cockpit]
            offer.objections = objections(of: remaining, to: next)
        }
        notes = []
        // A running daemon also gets a file that it must reject, because its metrics report the rejection.
        if services.daemon.isRunning || offer.objections.isEmpty { return ask(services.daemon, offer) }
        finish().carryOut(logger) { throw TextFailure(text: offer.objections.joined(separator: "\n")) }
    }

    /// One of `others` that has failed has no say, so that it never keeps the rest from being corrected.
    private func objections(of others: [HostedService], to next: Configuration) -> [String] {
        do throws(SettingsProblems) {
            if services.receiver.problem == nil { _ = try next.receiveRoutes(mayWait: true) }
            if services.sender.problem == nil { _ = try next.destinations(mayWait: true) }
        } catch { return [error.text] }
        // Secrets can be entered one at a time after a restore, but a file that names a further missing one has a slip.
        let awaited = value.awaitedSecrets.withLock { $0 }
        let slips = next.unreadableSecrets.filter { !awaited.contains($0.message) }
        if !slips.isEmpty { return [SettingsProblems(problems: slips).text] }
        let problems = next.reloadProblems(of: others.filter(\.isRunning).map(\.name), after: current)
        if !problems.isEmpty || services.daemon.isRunning { return problems }
        return objectionsOfStoppedDaemon(to: next)
    }

    /// The accepted file may be the very reason why the daemon is down, so it counts only if the state cannot be read.
    /// This blocks the supervisor, so that no daemon starts between the check and the decision.
    private func objectionsOfStoppedDaemon(to next: Configuration) -> [String] {
        let objections = SystemThread.withTimeout("rules-check") { [current] in
            try? CommittedRules.objections(to: next, after: current)
        }
        if case let objections?? = objections { return objections }
        if VersionCompatibility.problem(of: next.compiled, after: current.compiled) == nil { return [] }
        return ["this change must be checked against the state, which cannot be read: restart rfmd, or revert it"]
    }

    private func ask(_ service: HostedService, _ offer: ReloadRequest.Offer) {
        let mailbox = Mailbox<String>()
        var request = ReloadRequest { [value] response in
            if ReloadResponse.notes(ofApplied: response) != nil, case .success(let next) = offer.file {
                value.accept(next)
            }
            mailbox.put(response)
        }
        request.offer = offer
        stage = .asking(service, response: mailbox)
        service.reload(request)
    }

    private func proceed(after response: String, of service: HostedService) {
        if let said = ReloadResponse.notes(ofApplied: response) {
            notes += said
        } else if service === services.daemon {
            return finish().respond(response)
        } else {
            // The service has failed since the check, or a secret's file has changed. It is too late to reject the file.
            let reason = response.replacing("\n", with: " ")
            notes.append("\(ReloadResponse.warningPrefix)reload again for the \(service.name): \(reason)")
        }
        if remaining.isEmpty {
            stage = .awaitingStarts(deadline: TrustedClock.monotonic() + Self.patienceMilliseconds)
        } else {
            ask(remaining.removeFirst(), ReloadRequest.Offer(.success(current)))
        }
    }

    /// Ends the reload, and returns the request that must be answered.
    private func finish() -> ReloadRequest {
        stage = .idle
        return requests.removeFirst()
    }
}
