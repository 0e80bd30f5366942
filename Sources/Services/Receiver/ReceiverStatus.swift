// The counters and the readiness of `rfmd receive`. The metric names are a public interface, listed in
// docs/reference/metrics.md.
import Folders
import HTTPServer
import Hosting
import LocalLog
import Model
import Reporting
import Synchronization
import Telemetry
import Threads
import Webhooks
import Worker

final class ReceiverStatus: Sendable {
    private typealias Samples = [(labels: [(String, String)], value: Double)]

    struct State {
        /// Requests by route and outcome. Those that never reached a route have an empty one.
        var counts = ["": ["not_found": 0, "too_large": 0, "too_slow": 0, "unavailable": 0]]
        /// The refused requests by topic and outcome.
        var refusals: [String: [String: Int]] = [:]
        /// When a request was last refused and stored, in ms, by topic.
        var (refusedAt, storedAt): ([String: Int64], [String: Int64]) = ([:], [:])
        /// The latest POST to an unknown path, by the reason for its refusal. There is one reason more than there are routes.
        var unknownPaths: [String: (path: String, time: Int64)] = [:]
        var neededTopics: [String] = []
        /// The topics that the brokers last listed, or nil if none responded.
        var knownTopics: [String: Int32]?
        var missingSecrets: [HealthProblem] = []
        /// Why the embedded log cannot store a webhook, if it cannot.
        var logProblem: String?
        var spool: Spool?
    }

    let state = Mutex(State())
    let watch: WebhookWatch
    let clock: TrustedClock
    private var problems: [HealthProblem] {
        watch.problems(now: clock.now()) + state.withLock(\.missingSecrets) + .ofKafkaToken
    }
    private let terms: TransportTerms
    private var spool: Spool? { state.withLock { $0.spool } }

    init(_ notes: WebhookNotes? = nil, terms: TransportTerms = .kafka, clock: TrustedClock = TrustedClock()) {
        self.clock = clock
        watch = WebhookWatch(notes)
        self.terms = terms
    }

    /// Starts each new counter at zero, so that Prometheus sees its first increase.
    func use(_ routes: [ReceiveRoute]) {
        let refusals = ["wrong_method"] + ReceiveRoute.Refusal.allCases.map(\.rawValue)
        state.withLock { state in
            for route in routes {
                for outcome in ["stored", "ping"] + refusals {
                    state.counts[route.path, default: [:]][outcome, default: 0] += 0
                }
                for outcome in refusals + ["too_slow", "unavailable"] {
                    state.refusals[route.topic, default: [:]][outcome, default: 0] += 0
                }
            }
            (state.neededTopics, state.unknownPaths) = (routes.map(\.topic), [:])
        }
    }

    /// `path` is the route's label, and `topic` is nil unless the request is known to be for a route.
    func count(_ outcome: String, at path: String, topic: String?) {
        let now = TrustedClock.systemClocks().real
        state.withLock { state in
            state.counts[path, default: [:]][outcome, default: 0] += 1
            guard let topic, outcome != "ping" else { return }
            if outcome == "stored" {
                state.storedAt[topic] = now
            } else {
                state.refusals[topic, default: [:]][outcome, default: 0] += 1
                state.refusedAt[topic] = now
            }
        }
    }

    /// Why webhooks cannot be stored, or nil if the receiver is ready. With a spool, that does not depend on Kafka,
    /// because a load balancer would otherwise keep the webhooks away.
    var problem: String? {
        if let spool { spool.problem } else { topicProblem }
    }

    /// Why the routes' topics cannot take records, or nil if they can.
    var topicProblem: String? {
        state.withLock { state in
            if let problem = state.logProblem { return problem }
            guard let known = state.knownTopics else { return "no broker is responding" }
            return state.neededTopics.first { known[$0] == nil }.map {
                "create the topic '\($0)', or grant Write on it"
            }
        }
    }

    var metrics: String {
        func samples(_ counts: [String: [String: Int]], by label: String) -> Samples {
            counts.flatMap { name, counts in counts.map { ([(label, name), ("outcome", $0.key)], Double($0.value)) } }
        }
        func seconds(_ times: [String: Int64]) -> Samples {
            times.map { ([("topic", $0.key)], Double($0.value) / 1_000) }
        }
        var metrics = MetricsText()
        let state = state.withLock { $0 }
        metrics.add(
            "rfmd_receive_requests_total", .counter, "Requests, by outcome.", samples(state.counts, by: "route"))
        metrics.add(
            "rfmd_receive_refused_total", .counter, "Requests to a topic's routes that did not get 200.",
            samples(state.refusals, by: "topic"))
        metrics.add(
            "rfmd_receive_last_refused_timestamp_seconds", .gauge, "When a request last failed.",
            seconds(state.refusedAt))
        metrics.add(
            "rfmd_receive_last_stored_timestamp_seconds", .gauge, "When a webhook was last stored.",
            seconds(state.storedAt))
        metrics.add("rfmd_receive_ready", .gauge, "1 while webhooks can be stored.", problem == nil ? 1 : 0)
        problems.add(to: &metrics)
        if let spool = state.spool {
            let lengths = (try? spool.lengths()) ?? [:]
            func records(rejected: Bool) -> Samples {
                Set(state.neededTopics + lengths.keys.map(\.topic)).map { topic in
                    let length = lengths.first { $0.key.topic == topic && $0.key.isRejected == rejected }?.value
                    return ([("topic", topic)], Double(length ?? 0))
                }
            }
            var oldest: [String: Int64] = [:]
            for (queue, length) in lengths where length > 0 && !queue.isRejected {
                oldest[queue.topic] = try? spool.head(of: queue, bytes: 1).first?.timestamp
            }
            metrics.add("rfmd_receive_spool_records", .gauge, "Records that wait for Kafka.", records(rejected: false))
            metrics.add(
                "rfmd_receive_spool_rejected_records", .gauge,
                "Records that were set aside because Kafka will not accept them.", records(rejected: true))
            metrics.add(
                "rfmd_receive_spool_oldest_timestamp_seconds", .gauge, "When the oldest waiting record arrived.",
                seconds(oldest))
            metrics.add("rfmd_receive_spool_bytes", .gauge, "The size of the spool.", Double(spool.bytes))
            metrics.add(
                "rfmd_receive_spool_limit_bytes", .gauge, "The spool's size limit (receive.spool.bytes).",
                Double(spool.maxBytes))
        }
        ProcessMetrics.now().add(to: &metrics)
        return metrics.text
    }

    /// One line for each queue of the spool that is not empty, and one for the cause if it is known.
    private var backlog: String {
        guard let spool else { return "" }
        let lines = ((try? spool.lengths()) ?? [:]).filter { $0.value > 0 }.map { queue, length in
            "\(queue.topic): \(length.counted("record")) \(queue.isRejected ? "set aside" : "waiting for Kafka")"
        }
        return (lines.sorted() + [topicProblem].compactMap { $0 }).map { "[!]spool: \($0)\n" }.joined()
    }

    /// One sentence for each unknown path of the last day.
    private var unknownPaths: [String] {
        let since = TrustedClock.systemClocks().real - CivilTime.millisecondsPerDay
        return state.withLock { $0.unknownPaths }.filter { $0.value.time > since }.map { reason, latest in
            "\(latest.path) was refused at \(CivilTime.text(latest.time)), because \(reason)"
        }.sorted()
    }

    var report: ServiceStatus {
        var report = ServiceStatus(problems: problems)
        report.unknownPaths = unknownPaths
        for (topic, counts) in state.withLock(\.refusals) {
            for (reason, count) in counts.sorted(by: <) where count > 0 {
                report.refusals.append(.init(topic: topic, reason: reason, count: Int64(count)))
            }
        }
        return report
    }

    func respond(_ request: HTTPRequest) -> HTTPResponse {
        switch request.path {
        case "/metrics": return HTTPResponse(200, metrics, type: MetricsText.contentType)
        case "/health": return report.response
        case "/livez": return HealthCheck.response([], request)
        case "/readyz":
            let store = spool != nil ? "spool" : terms.receiverCheck
            let paths = request.parameters["verbose"] == nil ? [] : unknownPaths
            let notes = backlog + paths.map { "[!]webhook: \($0)\n" }.joined()
            return HealthCheck.response([HealthCheck(store, problem)], request, notes: notes)
        default: return HTTPResponse(404, "not found: the endpoints are /metrics, /health, /livez and /readyz\n")
        }
    }
}
