// The statuses of a shop's services on this machine, taken together. With the key `services`, those of the whole group.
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

    /// This machine's daemon or, if it has none, another of the group.
    package let daemon: Result<DaemonReport, TextFailure>
    package let group: GroupHealth?
    /// The shards of all daemons.
    package let shards: [Int32: DaemonReport.Shard]
    package let areDaemonsReady: Bool
    /// Whether this machine's cockpit only serves a standby sender, and so leaves alerts, lists and reports to the active
    /// sender's cockpit. That is not so if the group's health shows that the active sender has none.
    package let isCockpitStandby: Bool
    package private(set) var problems: [HealthProblem]
    package private(set) var sources: SourcesReport?
    package let unknownPaths: [String]
    package let pulls: [PullProgress]
    /// Where the daemon listens, or the name of its instance if that is another.
    package var address = ""
    package var minutes: [MinuteSample] = []

    package static let unknown = ShopHealth(daemon: .failure(TextFailure(text: "the daemon's status is not available")))

    /// `daemon` and `others` are what the services on this machine have just said. They take the place of their reports
    /// in `group`, which are a few seconds older. `noticed` are the problems that the caller has found itself.
    package init(
        daemon: Result<ServiceStatus, TextFailure>, others: [ServiceName: ServiceStatus] = [:],
        group: GroupHealth? = nil,
        noticed: [HealthProblem] = []
    ) {
        var local = others
        local[.daemon] = try? daemon.get()
        let remote = (group?.running ?? []).filter { $0.instance != group?.viewer || local[$0.service] == nil }
        let (nearby, remoteDaemons) = (
            ServiceName.allCases.compactMap { local[$0] }, remote.filter { $0.service == .daemon }
        )
        let daemons = [local[.daemon]].compactMap(\.self) + remoteDaemons.map(\.status)
        let all = nearby + remote.map(\.status)
        self.group = group
        isCockpitStandby =
            group?.hasActivePairElsewhere(ownSender: local[.sender]) ?? (local[.sender]?.role == .standby)
        self.daemon = daemons.first.map { .success($0.daemon) } ?? daemon.map(\.daemon)
        if local[.daemon] == nil { address = remoteDaemons.first?.instance ?? "" }
        areDaemonsReady = !daemons.isEmpty && daemons.allSatisfy(\.daemon.failedChecks.isEmpty)
        shards = daemons.reduce([:]) { $0.merging($1.daemon.shards) { first, _ in first } }
        problems = (Self.merged(noticed + nearby.flatMap(\.problems), remote) + (group?.problems ?? [])).gravestFirst
        unknownPaths = all.flatMap(\.unknownPaths)
        let runsIntake = daemons.first { $0.sources != nil } ?? daemons.first
        (pulls, sources) = (runsIntake?.pulls ?? [], runsIntake?.sources)
        // The receiver refuses a record before the daemon can, so its reasons come first.
        sources?.refusals = all.reversed().flatMap(\.refusals)
    }

    /// Lists each problem once, although several services may see it. One that is not this machine's names its machines.
    private static func merged(_ local: [HealthProblem], _ remote: [InstanceReport]) -> [HealthProblem] {
        var distinct: [HealthProblem] = []
        for problem in local + remote.flatMap(\.status.problems) where !distinct.contains(problem) {
            distinct.append(problem)
        }
        return distinct.map { problem in
            if local.contains(problem) { return problem }
            let names = Set(remote.filter { $0.status.problems.contains(problem) }.map(\.instance)).sorted()
            return HealthProblem(
                problem.kind, about: problem.subject, "on \(names.joined(separator: ", ")): \(problem.text)",
                remedy: problem.remedy)
        }
    }

    /// While a service is absent or a daemon is not ready, a problem that is missing from the list may still exist.
    var isComplete: Bool { areDaemonsReady && !problems.contains(where: \.kind.hidesOthers) }

    /// Whether every daemon is ready, and no service has a problem.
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
        group?.write(to: json)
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

extension GroupHealth {
    /// The other instances whose senders are active, with the latest report first. One that has died reports no more.
    package var otherActiveSenders: [String] {
        running.filter { $0.status.role == .active && $0.instance != viewer }
            .sorted { $0.time.ofAnyService > $1.time.ofAnyService }.map(\.instance)
    }

    /// Whether the viewer has a sender, even a stopped one, but the active sender runs elsewhere and has a cockpit.
    fileprivate func hasActivePairElsewhere(ownSender: ServiceStatus?) -> Bool {
        let hasSender = ownSender != nil || members.contains { $0.service == .sender && $0.instance == viewer }
        let active = otherActiveSenders
        return hasSender && ownSender?.role != .active
            && running.contains { $0.service == .cockpit && active.contains($0.instance) }
    }
}
