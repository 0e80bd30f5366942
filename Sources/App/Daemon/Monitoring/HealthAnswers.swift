// The daemon's HTTP endpoints: metrics, liveness and readiness.
import HTTPServer
import Synchronization
import Telemetry
import Worker

/// Responds on the HTTP server's thread from the status that the workers publish, so that a request never blocks a
/// worker.
final class HealthAnswers: Sendable {
    /// The running service, or nil until the brokers have responded for the first time.
    private let service = Mutex<Service?>(nil)
    private let settings: Mutex<DaemonMetrics.Settings>
    /// A loop that has not completed an iteration for this many milliseconds fails the liveness check.
    private let loopLimit: Int64

    init(loopLimit: Int64, _ configuration: Configuration) {
        self.loopLimit = loopLimit
        settings = Mutex(DaemonMetrics.Settings(configuration))
    }

    func noteTaken(_ configuration: Configuration) { settings.withLock { $0 = DaemonMetrics.Settings(configuration) } }

    func noteRefused() { settings.withLock { $0.isOutdated = true } }

    func begin(_ service: Service) { self.service.withLock { $0 = service } }

    func answer(_ question: HTTPRequest) -> HTTPResponse {
        let service = service.withLock { $0 }
        switch question.path {
        case "/metrics":
            let isReady = (live(service) + ready(service, mostLag: .max)).allSatisfy { $0.problem == nil }
            let metrics = DaemonMetrics(
                workers: service?.workers.map(\.status) ?? [], intake: service?.intake?.status, isReady: isReady,
                settings: settings.withLock { $0 })
            return HTTPResponse(200, metrics.text, type: MetricsText.type)
        case "/livez", "/-/healthy":
            return HealthCheck.answer(live(service), question)
        case "/readyz", "/-/ready":
            guard let most = HealthCheck.most("lag", question) else {
                return HTTPResponse(400, "lag must be a number of records: /readyz?lag=10000\n")
            }
            return HealthCheck.answer(live(service) + ready(service, mostLag: most), question)
        case "/version": return HTTPResponse(200, "\(programVersion)\n")
        case "/": return HTTPResponse(200, "rfmd \(programVersion)\n/metrics\n/livez\n/readyz?verbose\n/version\n")
        default: return HTTPResponse(404, "not found: the endpoints are /metrics, /livez, /readyz and /version\n")
        }
    }

    private func live(_ service: Service?) -> [HealthCheck] {
        let stood = service?.longestSinceTick ?? 0
        return [.init("loops", stood < loopLimit ? nil : "a loop has been stalled for \(stood / 1_000) s")]
    }

    private func ready(_ service: Service?, mostLag: Int64) -> [HealthCheck] {
        guard let service else { return [.init("brokers", "no broker has responded yet")] }
        let workers = service.workers.map(\.status)
        let busy = Set(workers.map(\.phase)).subtracting([.running]).map(\.rawValue).sorted()
        var checks: [HealthCheck] = [
            .init("brokers", workers.compactMap(\.connectionProblem).first),
            .init("recovered", busy.isEmpty ? nil : busy.joined(separator: ", ")),
        ]
        if let intake = service.intake?.status {
            let isAtWork = intake.phase == .running
            checks.append(.init("intake", isAtWork ? intake.intake?.problem : intake.phase.rawValue))
        }
        if mostLag < .max {
            let lags = workers.flatMap(\.shards).map(\.lag)
            let lag = lags.contains(nil) ? nil : lags.compactMap { $0 }.reduce(0, +)
            checks.append(.init("lag", lag.map { $0 <= mostLag ? nil : "\($0) records" } ?? "not known yet"))
        }
        return checks
    }
}
