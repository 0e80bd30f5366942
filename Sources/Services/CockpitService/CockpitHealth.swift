// The unauthenticated endpoints of the cockpit (rfmd's web UI and query server). They report the cockpit's metrics and
// whether all shards are available. A shard is one partition's customer state. The endpoints expose no customer data.
import HTTPServer
import Hosting
import Reporting
import Synchronization
import Telemetry
import Threads
import Worker

final class CockpitHealth: Sendable {
    private let shards: FollowedShards
    private let terms: TransportTerms
    private let requestDurations = Mutex(DurationHistogram())

    init(_ shards: FollowedShards, _ terms: TransportTerms) { (self.shards, self.terms) = (shards, terms) }

    /// Handles the metrics and health routes, and passes every other request to `fallback`.
    func respond(_ request: HTTPRequest, _ fallback: () -> HTTPResponse) -> HTTPResponse {
        switch request.path {
        case "/metrics":
            let metrics = CockpitMetrics(
                followers: shards.status, requestDurations: requestDurations.withLock { $0 },
                memoryLimit: MemoryLimit.bytes())
            return HTTPResponse(200, metrics.text, type: MetricsText.contentType)
        case "/livez", "/healthz": return HealthCheck.response([], request)
        case "/readyz", "/-/ready":
            guard let limit = HealthCheck.threshold("behind", request) else {
                return HTTPResponse(400, "behind must be a number of seconds: /readyz?behind=60\n")
            }
            return HealthCheck.response(readinessChecks(maxLagSeconds: limit), request)
        default:
            guard request.path.hasPrefix("/v1/") else { return fallback() }
            let startedAt = TrustedClock.monotonic()
            defer { requestDurations.withLock { $0.add(TrustedClock.monotonic() - startedAt) } }
            return fallback()
        }
    }

    private func readinessChecks(maxLagSeconds: Int64) -> [HealthCheck] {
        let followers = shards.status
        let all = followers.flatMap(\.shards)
        let unavailable = all.filter { $0.problem != nil }
        let reason = unavailable.first.flatMap { shard in shard.problem.map { "shard \(shard.index): \($0)" } }
        var checks: [HealthCheck] = [
            .init("brokers", followers.compactMap(\.connectionProblem).first),
            .init(
                "shards",
                all.isEmpty
                    ? "none discovered yet" : reason.map { "\(unavailable.count) of \(all.count) unavailable; \($0)" }
            ),
        ]
        if !terms.describesCluster {
            checks = [.init("customers", all.isEmpty ? "not loaded yet" : unavailable.first?.problem)]
        }
        if maxLagSeconds < .max {
            let behind = (all.compactMap(\.lagMilliseconds).max() ?? 0) / 1_000
            checks.append(.init("behind", behind <= maxLagSeconds ? nil : "\(behind) s"))
        }
        return checks
    }
}
