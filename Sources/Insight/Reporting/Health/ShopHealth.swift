// The statuses of a shop's services on this machine, taken together.
import Model

package struct ShopHealth: Sendable {
    package struct MinuteSample: Sendable {
        /// The sample's timestamp, in milliseconds.
        package var at: Int64
        package var recordsPerSecond: Double
        package var lagSeconds: Double?

        package init(at: Int64, recordsPerSecond: Double, lagSeconds: Double?) {
            (self.at, self.recordsPerSecond, self.lagSeconds) = (at, recordsPerSecond, lagSeconds)
        }
    }

    package let daemon: Result<DaemonReport, TextFailure>
    package private(set) var problems: [HealthProblem]
    package private(set) var sources: SourcesReport?
    package let unknownPaths: [String]
    package let pulls: [PullProgress]
    /// Where the daemon listens.
    package var address = ""
    package var minutes: [MinuteSample] = []

    package static let unknown = ShopHealth(daemon: .failure(TextFailure(text: "the daemon's status is not available")))

    /// `others` are the statuses of the other services.
    package init(daemon: Result<ServiceStatus, TextFailure>, others: [ServiceStatus] = []) {
        let own = (try? daemon.get()) ?? ServiceStatus()
        let all = others + [own]
        self.daemon = daemon.map(\.daemon)
        // Services on one machine may see the same problem.
        problems = (others.flatMap(\.problems).filter { !own.problems.contains($0) } + own.problems).gravestFirst
        unknownPaths = all.flatMap(\.unknownPaths)
        pulls = own.pulls
        sources = own.sources
        sources?.refusals = all.flatMap(\.refusals)
    }

    /// While a service is absent or the daemon is not ready, a problem that is missing from the list may still exist.
    var isComplete: Bool {
        (try? daemon.get())?.failedChecks.isEmpty == true && !problems.contains { $0.kind == .serviceSilent }
    }

    /// Whether the daemon is ready, and no service has a problem.
    package var isWell: Bool { isComplete && problems.isEmpty }

    /// Adds what the intake has stored about the sources, in case it runs on another machine.
    package func completed(by stored: SourcesReport?) -> ShopHealth {
        guard sources == nil, let stored else { return self }
        var health = self
        health.sources = stored
        health.problems += stored.problems
        return health
    }

    package func write(to json: JSONWriter, now: Int64) {
        problems.write(to: json)
        switch daemon {
        case .success(let report):
            json.string("daemon_problem", nil)
            json.object("daemon") {
                json.string("address", address)
                report.write(to: json)
            }
        case .failure(let failure):
            json.string("daemon_problem", failure.text)
            json.string("daemon", nil)
        }
        json.objects("minutes", minutes) { minute in
            json.timestamp("at", minute.at)
            json.measurement("records_per_second", minute.recordsPerSecond)
            json.measurement("lag_seconds", minute.lagSeconds)
        }
        guard let sources else { return json.string("sources", nil) }
        json.object("sources") { sources.write(to: json, now: now) }
    }
}
