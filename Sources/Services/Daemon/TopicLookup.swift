// Prepares a configuration's topics in the background, with retries, and reports when the brokers are unreachable.
import Folders
import Synchronization
import Telemetry
import Threads
import Topics
import Worker

/// Runs a `TopicPreparation` on a separate thread, because the brokers may respond slowly and signals must still be
/// handled.
package final class TopicLookup {
    /// The result of one attempt.
    package enum Outcome {
        case prepared(TopicPreparation.Result, cluster: String)
        /// No broker responded. The attempt will be retried.
        case noBroker(String)
        /// The check failed, but will be retried in case the brokers' metadata is incomplete.
        case retrying(String)
        case refused(DaemonRefusal)
    }

    private let executor = ThreadExecutorFactory().makeExecutor("question", .normal)
    private let box = ResponseBox()
    private let preparation: TopicPreparation
    private var retryAt: Int64?
    private var failingSince: Int64?
    /// How long a check must keep failing before the failure is final, in milliseconds. A broker's metadata may lack
    /// some topics if it has just started, or if an update has not reached it yet.
    private static let failureGraceMilliseconds: Int64 = 3_000

    private final class ResponseBox: Sendable {
        let response = Mutex<TopicPreparation.Outcome?>(nil)
    }

    package init(_ preparation: TopicPreparation) {
        self.preparation = preparation
        startAttempt()
    }

    private func startAttempt() {
        executor.run { [preparation, box] in
            let response = preparation.prepare()
            box.response.withLock { $0 = response }
        }
    }

    /// Returns the result of the latest attempt, or nil if there is no new result. Call it several times a second.
    package func poll() -> Outcome? {
        let now = TrustedClock.monotonic()
        if let at = retryAt, now >= at {
            retryAt = nil
            startAttempt()
        }
        let response = box.response.withLock { response in
            defer { response = nil }
            return response
        }
        switch response {
        case nil: return nil
        case .success(let (result, cluster)): return .prepared(result, cluster: cluster)
        case .failure(.transport(.retriable(let text))):
            retryAt = now + 500
            return .noBroker(text)
        case .failure(.upgradeRefused(let refusal)): return .refused(refusal)
        case .failure(.refused(let text, let loss)):
            let since = failingSince ?? now
            if now - since >= TopicLookup.failureGraceMilliseconds { return .refused(DaemonRefusal(text, loss: loss)) }
            (failingSince, retryAt) = (since, now + 500)
            return .retrying(text)
        case .failure(.transport(.abort(let text))), .failure(.transport(.fenced(let text))),
            .failure(.transport(.missing(let text))), .failure(.transport(.fatal(let text))),
            .failure(.transport(.denied(let text))):
            return .refused(DaemonRefusal(text))
        }
    }

    package func stop() { executor.end() }
}

/// Reports that the brokers are unreachable, and rate-limits the log message.
final class BrokerWaitReporter {
    private let bootstrap: String
    private let logger: Logger
    private let notifier: ServiceNotifier
    private var reminder = Reminder()
    private var reason: String?
    /// Whether a connection problem has been reported.
    private(set) var isWaiting = false

    init(_ bootstrap: String, _ logger: Logger, _ notifier: ServiceNotifier) {
        (self.bootstrap, self.logger, self.notifier) = (bootstrap, logger, notifier)
    }

    func report(_ problem: String) {
        (reason, isWaiting) = (problem, true)
        notifier.status("waiting for the brokers at \(bootstrap): \(problem)")
        guard reminder.isDue(at: TrustedClock.monotonic()) else { return }
        logger.warning(
            .brokersUnreachable, "no broker can be reached: waiting", [("bootstrap", bootstrap), ("problem", problem)])
    }

    /// Reports that the wait continues. Any previously reported problem, such as a connection error from librdkafka, is
    /// repeated instead of `problem`, which may be just a request timeout.
    func reportAgain(_ problem: String) { report(reason ?? problem) }

    func finish() { if reminder.end() { logger.notice(.brokersReachable, "brokers can be reached") } }
}
