// Explains why a worker cannot begin transactions although the brokers respond. The usual cause is a cluster with fewer
// brokers than Kafka's internal topics need, which librdkafka reports only as a timeout. The worker keeps waiting,
// because the other brokers may still be starting.
import Model
import Synchronization
import Telemetry
import Threads
import Worker

final class TransactionWatch: Sendable {
    private struct State {
        var nextLookupAt: Int64?
        var isLookingUp = false
        /// Whether the brokers responded to the previous lookup of this wait.
        var hasResponded = false
        var problem: String?
        var reminder = Reminder()
    }

    private let state = Mutex(State())
    private let brokers: any Brokers
    private let logger: Logger

    /// The time before each lookup, in ms. It takes two responses in a row to report a problem, so that a worker has
    /// time to notice brokers that have just come back.
    private static let lookupMilliseconds: Int64 = 5_000
    /// The brokers' settings that say how many brokers the transaction log and the groups' offsets need.
    private static let settings = [
        "transaction.state.log.replication.factor", "transaction.state.log.min.isr", "offsets.topic.replication.factor",
    ]

    init(_ brokers: any Brokers, _ logger: Logger) { (self.brokers, self.logger) = (brokers, logger) }

    /// Says that transactions cannot begin, and why. It is nil if they can, and while the brokers do not respond.
    var status: String? { state.withLock { $0.problem.map { "transactions cannot begin: \($0)" } } }

    /// Updates `status` and logs it. Call it about once a second.
    func update(_ workers: [WorkerStatus]) {
        let now = TrustedClock.monotonic()
        state.withLock { state in
            guard workers.contains(where: \.awaitsTransactions) else {
                state = State()
                return
            }
            if let problem = state.problem, state.reminder.isDue(at: now) {
                logger.warning(.transactionsUnavailable, "transactions cannot begin: waiting", [("reason", problem)])
            }
            let lookupAt = state.nextLookupAt ?? now + Self.lookupMilliseconds
            state.nextLookupAt = lookupAt
            if now < lookupAt || state.isLookingUp { return }
            state.isLookingUp = true
            SystemThread.detached("broker-count") { [self] in lookUp() }
        }
    }

    private func lookUp() {
        var cause: String?
        if let admin = try? brokers.admin(), let count = admin.brokerCount() {
            cause = Self.cause(brokers: count, admin.brokerConfiguration() ?? [:])
        }
        state.withLock { state in
            // The wait has ended in the meantime.
            guard state.isLookingUp else { return }
            state.problem = state.hasResponded ? cause : nil
            (state.hasResponded, state.isLookingUp) = (cause != nil, false)
            state.nextLookupAt = TrustedClock.monotonic() + Self.lookupMilliseconds
        }
    }

    /// `configuration` is empty if rfmd may not read the brokers' settings.
    static func cause(brokers count: Int, _ configuration: [String: String]) -> String {
        let cluster = "the cluster has \(count.counted("broker"))"
        let values = settings.compactMap { name in configuration[name].flatMap { Int($0) }.map { (name, $0) } }
        if values.isEmpty {
            return
                "\(cluster), and rfmd may not read the brokers' settings. Check that none of these is above \(count): "
                + "\(settings.joined(separator: ", ")). Kafka's defaults need 3 brokers"
        }
        func list(_ values: [(String, Int)]) -> String { values.map { "\($0)=\($1)" }.joined(separator: ", ") }
        let tooHigh = values.filter { $0.1 > count }
        if tooHigh.isEmpty {
            return
                "the transaction coordinator is not ready, although \(cluster), which is enough for \(list(values)). "
                + "See the brokers' log"
        }
        return
            "\(cluster), which is too few for \(list(tooHigh)). Start more brokers, or set each of these to \(count) "
            + "in the brokers' configuration"
    }
}
