// The counters and the readiness of `rfmd receive`. The metric names are a public interface, listed in docs/metrics.md.
import Delivery
import HTTPServer
import Synchronization
import Telemetry

final class ReceiverStatus: Sendable {
    struct State {
        /// Requests by route and outcome. Those that never reached a route have an empty one.
        var counts = ["": ["not_found": 0, "too_large": 0, "too_slow": 0, "unavailable": 0]]
        var neededTopics: [String] = []
        /// The topics that the brokers last listed, or nil if none responded.
        var knownTopics: [String: Int32]?
        var isEmbedded = false
        /// Why the embedded log cannot store a webhook, if it cannot.
        var logProblem: String?
    }

    let state = Mutex(State())

    /// Starts each new counter at zero, so that Prometheus sees its first increase.
    func use(_ routes: [ReceiveRoute]) {
        let outcomes = ["stored", "ping", "wrong_method"] + ReceiveRoute.Refusal.allCases.map(\.rawValue)
        for route in routes { for outcome in outcomes { count(outcome, at: route.path, by: 0) } }
        state.withLock { $0.neededTopics = routes.map(\.topic) }
    }

    func count(_ outcome: String, at path: String, by step: Int = 1) {
        state.withLock { $0.counts[path, default: [:]][outcome, default: 0] += step }
    }

    /// Why webhooks cannot be stored, or nil if the receiver is ready.
    var problem: String? {
        state.withLock { state in
            if let problem = state.logProblem { return problem }
            guard let known = state.knownTopics else { return "no broker is responding" }
            return state.neededTopics.first { known[$0] == nil }.map {
                "create the topic '\($0)', or grant Write on it"
            }
        }
    }

    var metrics: String {
        var metrics = MetricsText()
        let samples = state.withLock { $0.counts }.flatMap { path, counts in
            counts.map { (labels: [("route", path), ("outcome", $0.key)], value: Double($0.value)) }
        }
        metrics.add("rfmd_receive_requests_total", .counter, "Requests, by outcome.", samples)
        metrics.add("rfmd_receive_ready", .gauge, "1 while every topic is reachable.", problem == nil ? 1 : 0)
        ProcessMetrics.now().add(to: &metrics)
        return metrics.text
    }

    func respond(_ request: HTTPRequest) -> HTTPResponse {
        switch request.path {
        case "/metrics": HTTPResponse(200, metrics, type: MetricsText.contentType)
        case "/readyz":
            HealthCheck.response([HealthCheck(state.withLock { $0.isEmbedded } ? "log" : "kafka", problem)], request)
        default: HTTPResponse(404, "not found: the endpoints are /metrics and /readyz\n")
        }
    }
}
