// The daemon's HTTP endpoints: metrics, health, liveness and readiness.
import Codec
import Config
import Disk
import Folders
import HTTPServer
import Hosting
import LocalLog
import Model
import Poller
import Processes
import Reporting
import Settings
import SnapshotStore
import Synchronization
import Telemetry
import Threads
import Worker

/// Handles requests on the HTTP server's thread. It reads only the status that the workers publish, so a request never
/// blocks a worker.
package final class HealthEndpoints: Sendable {
    /// Under `rfmd serve`, the daemon also reports whether the other services run.
    package typealias OtherServices = @Sendable () -> (checks: [HealthCheck], problems: [HealthProblem])

    /// The running service, or nil until the brokers have responded for the first time.
    private let service = Mutex<Service?>(nil)
    private let settings: Mutex<DaemonMetrics.Settings>
    /// The liveness check fails if the main loop of a worker or of the intake (the mapping and repartition stage) has
    /// not completed an iteration for this many milliseconds.
    private let stallLimitMilliseconds: Int64
    private let log: LocalLog?
    private let terms: TransportTerms
    private let stateFolder: String
    private let makesBackups: Bool
    private let otherServices: OtherServices

    package init(
        stallLimitMilliseconds: Int64, _ configuration: Configuration, makesBackups: Bool = false,
        otherServices: @escaping OtherServices = { ([], []) }
    ) {
        self.makesBackups = makesBackups
        self.otherServices = otherServices
        self.stallLimitMilliseconds = stallLimitMilliseconds
        log = configuration.localLog()
        terms = configuration.settings.terms
        stateFolder = configuration.settings.stateFolder
        settings = Mutex(DaemonMetrics.Settings(configuration))
    }

    func recordReload(_ configuration: Configuration) {
        settings.withLock { settings in
            let watch = exchange(&settings, with: DaemonMetrics.Settings(configuration)).backups
            if watch?.folder.path == configuration.settings.backup.folder { settings.backups = watch }
        }
    }

    func recordFailedReload() { settings.withLock { $0.lastReloadFailed = true } }

    package func attach(_ service: Service) { self.service.withLock { $0 = service } }

    package var status: ServiceStatus {
        // The progress is read first, so that the lag is not from before a history that has just ended.
        let service = service.withLock { $0 }
        let pulls = service?.pollers.progress(service?.intake?.status.intake) ?? []
        var status = metrics.status
        status.pulls = pulls
        return status
    }

    private var metrics: DaemonMetrics {
        let (service, settings) = (service.withLock { $0 }, settings.withLock { $0 })
        let checks = livenessChecks(service) + readinessChecks(service, maxLag: .max)
        var metrics = DaemonMetrics(
            workers: service?.workers.map(\.status) ?? [], intake: service?.intake?.status,
            failedChecks: checks.compactMap(\.failure), settings: settings, fits: service?.fitStatus,
            areActionsPaused: service?.areActionsPaused, edits: service?.editStatus, log: service?.sweeper?.status,
            backups: settings.backups?.status(makesBackups: makesBackups),
            otherProblems: diskProblems + .ofKafkaToken + otherServices().problems)
        (metrics.rulesNumbers, metrics.group) = (service?.numbering?.numbers, service?.numbering?.link.health)
        metrics.holdsEverything = service?.fits.current?.pause.holdsEverything == true
        metrics.otherProblems += service?.clock.problems ?? []
        metrics.otherProblems += service.map { $0.inputWatch.problems(of: $0) } ?? []
        metrics.otherProblems += service.map { $0.unreadWatch.problems + $0.startWatch.problems } ?? []
        metrics.otherProblems += service?.pollers.problems ?? []
        metrics.otherProblems += service?.copying.problems(trimDenial: service?.trimmer.denial) ?? []
        metrics.otherProblems += metrics.fits?.problems ?? []
        if case .failure(let missing)? = service?.configuration.heartbeatURL() {
            metrics.otherProblems.append(missing.problem)
        }
        metrics.copies = service?.copying.copier?.status
        if let service, terms.describesCluster {
            (metrics.groupShards, metrics.unserved) = (service.environment.partitions, service.shardWatch.finding)
        }
        if let version = service?.edited.compiled.version {
            metrics.settings.playbooks = version.playbooks
            metrics.usesWallClock = version.clockMode == .wall
        }
        return metrics
    }

    private var diskProblems: [HealthProblem] {
        var problems: [HealthProblem] = []
        if let damage = log?.problem, !LocalLog.isDiskFull(at: stateFolder) {
            problems.append(
                HealthProblem(.logDamaged, damage, remedy: "follow docs/operate/serve.md to restore the log"))
        }
        if let free = Folder.freeBytes(at: stateFolder), free < 1 << 30 {
            let text = "only \(free >> 20) MiB is free on the disk of \(stateFolder)"
            problems.append(
                HealthProblem(.diskNearlyFull, text, remedy: "free some space before \(terms.harmOfFullDisk)"))
        }
        return problems
    }

    package func respond(_ request: HTTPRequest) -> HTTPResponse {
        let service = service.withLock { $0 }
        switch request.path {
        case "/metrics": return HTTPResponse(200, metrics.text, type: MetricsText.contentType)
        case "/health": return status.response
        case "/livez", "/-/healthy":
            return HealthCheck.response(livenessChecks(service), request)
        case "/readyz", "/-/ready":
            guard let limit = HealthCheck.threshold("lag", request) else {
                return HTTPResponse(400, "lag must be a number of records: /readyz?lag=10000\n")
            }
            return HealthCheck.response(livenessChecks(service) + readinessChecks(service, maxLag: limit), request)
        case "/version": return HTTPResponse(200, "\(programVersion)\n")
        case "/":
            return HTTPResponse(200, "rfmd \(programVersion)\n/metrics\n/health\n/livez\n/readyz?verbose\n/version\n")
        default:
            return HTTPResponse(404, "not found: the endpoints are /metrics, /health, /livez, /readyz and /version\n")
        }
    }

    private func livenessChecks(_ service: Service?) -> [HealthCheck] {
        let stall = service?.longestStallMilliseconds ?? 0
        return [.init("loops", stall < stallLimitMilliseconds ? nil : "a loop has been stalled for \(stall / 1_000) s")]
    }

    private func readinessChecks(_ service: Service?, maxLag: Int64) -> [HealthCheck] {
        guard let service else {
            return [
                log.map { .init("log", $0.problem ?? "it is not open yet") }
                    ?? .init("brokers", "no broker has responded yet")
            ]
        }
        let workers = service.workers.map(\.status)
        let otherPhases = Set(workers.map(\.phase)).subtracting([.running]).map(\.rawValue).sorted()
        var checks: [HealthCheck] = [
            .init(terms.daemonCheck, service.sweeper?.status.problem ?? workers.compactMap(\.connectionProblem).first),
            .init(
                "recovered",
                otherPhases.isEmpty ? nil : service.transactions.status ?? otherPhases.joined(separator: ", ")),
        ]
        let catchingUp = workers.flatMap(\.shards).count(where: \.isCatchingUp)
        if catchingUp > 0 {
            checks.append(.init("restore", terms.clusterDetail("\(catchingUp.counted("shard")) ") + "catching up"))
        }
        if let intake = service.intake?.status {
            let isRunning = intake.phase == .running
            checks.append(.init("intake", isRunning ? intake.intake?.problem : intake.phaseAndProgress))
        }
        if maxLag < .max {
            let lags = workers.flatMap(\.shards).map(\.lag)
            let lag = lags.contains(nil) ? nil : lags.compactMap { $0 }.reduce(0, +)
            checks.append(.init("lag", lag.map { $0 <= maxLag ? nil : $0.counted("record") } ?? "not known yet"))
        }
        return checks + otherServices().checks
    }
}
