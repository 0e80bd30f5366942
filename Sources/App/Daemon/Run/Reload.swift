// Handles `systemctl reload`. A new configuration replaces the running one completely or not at all.
import Codec
import Glibc
import KafkaTransport
import Model
import Rules
import Settings
import Telemetry
import Worker

/// The state of configuration reloads. Only the main thread uses it.
final class Reload {
    private let path: String
    private var running: Configuration
    private let logger: Logger
    private let notifier: ServiceNotifier
    private let start: StartNotice
    /// The components that a new configuration is applied to. This is nil until the brokers have responded at start-up.
    private var target: (service: Service, health: HealthAnswers)?
    private var isAsked = false
    /// The processes that are waiting for the result.
    private var askers: [pid_t] = []
    private var attempt: Attempt?

    /// A new configuration whose topics are being created or checked.
    private struct Attempt {
        let next: Configuration
        let admin: KafkaAdmin
        let question: TopicLookup
        let endsAt: Int64
    }

    /// How long the brokers may take to respond, in milliseconds. It is limited because the requester is waiting.
    private static let patience: Int64 = 20_000

    init(
        _ running: Configuration, from path: String, _ logger: Logger, _ notifier: ServiceNotifier, _ start: StartNotice
    ) {
        (self.running, self.path) = (running, path)
        (self.logger, self.notifier, self.start) = (logger, notifier, start)
    }

    func begin(_ service: Service, _ health: HealthAnswers) { target = (service, health) }

    func ask(by process: pid_t) {
        isAsked = true
        askers.append(process)
    }

    /// Advances a pending reload. Call it several times a second.
    func goOn() {
        if isAsked {
            isAsked = false
            endAttempt()
            read()
        }
        guard let attempt else { return }
        attempt.admin.poll()
        switch attempt.question.word() {
        case .prepared?: take(attempt.next)
        case .refused(let text)?: refuse([text])
        case nil, .noBroker?, .looksAgain?:
            if TrustedClock.monotonic() >= attempt.endsAt {
                refuse(["no broker responds: cannot create the topics of the new ladders"])
            }
        }
    }

    // MARK: Validation

    private func read() {
        if start.isOver { notifier.reloading() }
        let next: Configuration
        do throws(SettingsProblems) { next = try Configuration.load(path) } catch {
            return refuse(error.problems.map(\.description))
        }
        guard let target else {
            return refuse(["rfmd is still starting: restart it to use the new configuration"])
        }
        let keys = next.keysThatWantARestart(after: running)
        if !keys.isEmpty {
            return refuse([
                "these keys are only read at start-up: \(keys.joined(separator: ", ")). Restart rfmd, or revert them"
            ])
        }
        let problem = VersionSuccession.problem(
            of: (next.version, next.rules), after: (running.version, running.rules))
        if let problem {
            return refuse([problem + ". If there are no customers yet, a restart applies the change"])
        }
        let known = running.version.ladders.map(\.name)
        if next.version.ladders.allSatisfy({ known.contains($0.name) }) { return take(next) }
        do throws(TransportFailure) {
            let admin = try KafkaAdmin(target.service.environment.client)
            attempt = Attempt(
                next: next, admin: admin, question: TopicLookup(TopicPreparation(next, admin)),
                endsAt: TrustedClock.monotonic() + Reload.patience)
        } catch { refuse([error.text]) }
    }

    // MARK: Outcome

    private func take(_ next: Configuration) {
        guard let target else { preconditionFailure("a configuration was applied before the service started") }
        next.logWarnings(to: logger)
        if next.version.limits != running.version.limits {
            MemoryLimit.tellBudget(
                next.version.limits, partitions: Int(target.service.environment.partitions), logger)
        }
        target.service.take(next)
        target.health.noteTaken(next)
        running = next
        logger.notice(.configReloaded, "configuration reloaded", [("rules", next.version.digest.short)])
        end(ReloadAnswer.taken)
    }

    private func refuse(_ reasons: [String]) {
        for reason in reasons {
            logger.log(
                .error, .configRejected, "new configuration rejected: the previous one stays active",
                [("reason", reason)],
                id: "refused \(reason)")
        }
        target?.health.noteRefused()
        end(reasons.joined(separator: "\n"))
    }

    private func end(_ answer: String) {
        endAttempt()
        if start.isOver { notifier.ready() }
        for process in askers { ReloadAnswer.send(answer, to: process) }
        askers = []
    }

    private func endAttempt() {
        attempt?.question.end()
        attempt?.admin.close()
        attempt = nil
    }
}
