// The cockpit's unauthenticated endpoints: its metrics, and whether all shards are available. They expose no customer
// data.
import Cockpit
import HTTPServer
import Synchronization
import Telemetry
import Worker

final class CockpitHealth: Sendable {
    private let shards: FollowedShards
    private let questions = Mutex(DurationHistogram())

    init(_ shards: FollowedShards) { self.shards = shards }

    /// Handles the metrics and readiness routes, and passes every other request to `fallback`.
    func answer(_ question: HTTPRequest, _ others: () -> HTTPResponse) -> HTTPResponse {
        switch question.path {
        case "/metrics":
            let metrics = CockpitMetrics(
                followers: shards.status, questions: questions.withLock { $0 }, memoryLimit: MemoryLimit.bytes())
            return HTTPResponse(200, metrics.text, type: MetricsText.type)
        case "/readyz", "/-/ready":
            guard let most = HealthCheck.most("behind", question) else {
                return HTTPResponse(400, "behind must be a number of seconds: /readyz?behind=60\n")
            }
            return HealthCheck.answer(ready(mostBehind: most), question)
        default:
            guard question.path.hasPrefix("/v1/") else { return others() }
            let began = TrustedClock.monotonic()
            defer { questions.withLock { $0.add(TrustedClock.monotonic() - began) } }
            return others()
        }
    }

    private func ready(mostBehind: Int64) -> [HealthCheck] {
        let followers = shards.status
        let all = followers.flatMap(\.shards)
        let away = all.filter { $0.problem != nil }
        let reason = away.first.flatMap { shard in shard.problem.map { "shard \(shard.index): \($0)" } }
        var checks: [HealthCheck] = [
            .init("brokers", followers.compactMap(\.connectionProblem).first),
            .init(
                "shards",
                all.isEmpty ? "none is known yet" : reason.map { "\(away.count) of \(all.count) unavailable; \($0)" }
            ),
        ]
        if mostBehind < .max {
            let behind = (all.compactMap(\.behind).max() ?? 0) / 1_000
            checks.append(.init("behind", behind <= mostBehind ? nil : "\(behind) s"))
        }
        return checks
    }
}
