// Asking the brokers for the topics that a configuration needs, and what is said as long as none answers.
import Synchronization
import Telemetry
import Worker

/// Asks on a thread of its own: an answer may take long, and a signal is to be heard meanwhile.
final class TopicLookup {
    /// What came of it.
    enum Word {
        case prepared(TopicPreparation.Result, cluster: String)
        /// They are asked again.
        case noBroker(String)
        /// The same, in case they do not know everything yet.
        case looksAgain(String)
        case refused(String)
    }

    private let lane = ThreadExecutorFactory().lane("question", .normal)
    private let found = Found()
    private let preparation: TopicPreparation
    private var askAgainAt: Int64?
    private var refusedSince: Int64?
    /// How long a refusal must stand, ms: a broker that has just started, or heard late of a topic, does not know them all.
    private static let refusalMilliseconds: Int64 = 3_000

    private final class Found: Sendable {
        let answer = Mutex<TopicPreparation.Answer?>(nil)
    }

    init(_ preparation: TopicPreparation) {
        self.preparation = preparation
        ask()
    }

    private func ask() {
        lane.run { [preparation, found] in
            let answer = preparation.answer()
            found.answer.withLock { $0 = answer }
        }
    }

    /// To be called several times a second; nil as long as there is nothing new.
    func word() -> Word? {
        let now = TrustedClock.monotonic()
        if let at = askAgainAt, now >= at {
            askAgainAt = nil
            ask()
        }
        let answer = found.answer.withLock { answer in
            defer { answer = nil }
            return answer
        }
        switch answer {
        case nil: return nil
        case .success(let (result, cluster)): return .prepared(result, cluster: cluster)
        case .failure(.transport(.retriable(let text))):
            askAgainAt = now + 500
            return .noBroker(text)
        case .failure(.refused(let text)):
            let since = refusedSince ?? now
            if now - since >= TopicLookup.refusalMilliseconds { return .refused(text) }
            (refusedSince, askAgainAt) = (since, now + 500)
            return .looksAgain(text)
        case .failure(.transport(.abort(let text))), .failure(.transport(.fenced(let text))),
            .failure(.transport(.missing(let text))), .failure(.transport(.fatal(let text))),
            .failure(.transport(.denied(let text))):
            return .refused(text)
        }
    }

    func end() { lane.end() }
}

/// Says so not more often than somebody needs to hear it.
final class WaitingForBrokers {
    private let bootstrap: String
    private let logger: Logger
    private let notifier: ServiceNotifier
    private var reminder = Reminder()
    private var reason: String?
    /// Somebody was told so.
    private(set) var isWaiting = false

    init(_ bootstrap: String, _ logger: Logger, _ notifier: ServiceNotifier) {
        (self.bootstrap, self.logger, self.notifier) = (bootstrap, logger, notifier)
    }

    func tell(_ problem: String) {
        (reason, isWaiting) = (problem, true)
        notifier.status("waiting for the brokers at \(bootstrap): \(problem)")
        guard reminder.isDue(at: TrustedClock.monotonic()) else { return }
        logger.warning("no broker can be reached: waiting", [("bootstrap", bootstrap), ("problem", problem)])
    }

    /// Tells why brokers cannot be reached, if librdkafka has said it, rather than that a question was not answered.
    func tellAgain(_ problem: String) { tell(reason ?? problem) }

    func end() { if reminder.end() { logger.notice("brokers can be reached") } }
}
