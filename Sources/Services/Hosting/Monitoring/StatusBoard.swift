// Where one service finds the status of another. Services that share a process post theirs here. Otherwise, they are
// asked over HTTP. Those on other machines are known through the `GroupLink` of any service on this one.
import Config
import HTTPServer
import Model
import Reporting
import Settings
import Synchronization
import Telemetry

package final class StatusBoard: Sendable {
    private struct Posted {
        var status: @Sendable () -> ServiceStatus
        var destinations: (@Sendable () -> String)?
    }

    private let hasAllServices: Bool
    private let posted = Mutex<[ServiceName: Posted]>([:])
    /// Without the group's health, a separate service that has never responded is no problem, because it may run on
    /// another machine.
    private let haveResponded = Mutex<Set<ServiceName>>([])
    private let shownState = Mutex<Int64?>(nil)
    private let links = Mutex<[ServiceName: GroupLink]>([:])

    package init(hasAllServices: Bool) { self.hasAllServices = hasAllServices }

    /// When the state that this process's cockpit shows began or was restored, in ms.
    package var shownStateTime: Int64? {
        get { shownState.withLock { $0 } }
        set { shownState.withLock { $0 = newValue } }
    }

    /// The link of a service in this process, or nil without the key `services`.
    package subscript(linkOf service: ServiceName) -> GroupLink? {
        get { links.withLock { $0[service] } }
        set { links.withLock { $0[service] = newValue } }
    }

    /// Any thread may call the closures. Only the sender has `destinations`, which is the body of its /status.
    package func post(
        _ service: ServiceName, destinations: (@Sendable () -> String)? = nil,
        status: @escaping @Sendable () -> ServiceStatus
    ) {
        posted.withLock { $0[service] = Posted(status: status, destinations: destinations) }
    }

    /// Call this when a service has ended, because its closures keep its files and its memory.
    package func withdraw(_ service: ServiceName) {
        _ = posted.withLock { $0.removeValue(forKey: service) }
        self[linkOf: service] = nil
    }

    /// `group` is for a command that has read the group's health itself.
    package func health(_ settings: Settings, group: GroupHealth? = nil) -> ShopHealth {
        func ask(_ service: ServiceName, at listen: Located<String>?) -> Result<ServiceStatus, TextFailure> {
            Result { () throws(TextFailure) in try status(of: service, at: listen) }
        }
        let daemon = ask(.daemon, at: settings.listen)
        var results = [ServiceName.daemon: daemon]
        if !settings.receive.routes.isEmpty { results[.receiver] = ask(.receiver, at: settings.receive.monitor) }
        if !settings.destinations.isEmpty { results[.sender] = ask(.sender, at: settings.deliver.listen) }
        let statuses = results.compactMapValues { try? $0.get() }
        let group =
            group ?? ServiceName.allCases.compactMap { self[linkOf: $0]?.health ?? statuses[$0]?.group }.first
        var silent: [HealthProblem] = []
        for case (let service, .failure(let failure)) in results where group == nil || group?.failure != nil {
            guard haveResponded.withLock({ $0.contains(service) }) else { continue }
            let text = "the \(service) no longer responds: \(failure.text)"
            let problem = HealthProblem(.serviceSilent, text, remedy: "see why in its log, and start it again")
            silent.append(problem)
        }
        var health = ShopHealth(
            daemon: daemon, others: statuses, group: group, noticed: silent.sorted { $0.text < $1.text } + .ofKafkaToken
        )
        if health.address.isEmpty, let address = settings.listen.flatMap({ ListenAddress($0.value) }) {
            health.address = address.text(port: address.port)
        }
        return health
    }

    /// Returns the sender's /status, or nil if no destination is configured.
    package func destinations(_ settings: Settings) -> Result<String, TextFailure>? {
        if settings.destinations.isEmpty { return nil }
        if let destinations = posted.withLock({ $0[.sender]?.destinations }) { return .success(destinations()) }
        return Result { () throws(TextFailure) in try fetch("/status", of: .sender, at: settings.deliver.listen) }
    }

    package func status(of service: ServiceName, at listen: Located<String>?) throws(TextFailure) -> ServiceStatus {
        if let status = posted.withLock({ $0[service]?.status }) { return status() }
        guard let status = ServiceStatus(decoding: try fetch("/health", of: service, at: listen)) else {
            throw TextFailure(text: "another program, or an older release of rfmd, responds instead of the \(service)")
        }
        haveResponded.withLock { _ = $0.insert(service) }
        return status
    }

    private func fetch(_ path: String, of service: ServiceName, at listen: Located<String>?) throws(TextFailure)
        -> String
    {
        if hasAllServices { throw TextFailure(text: "the \(service) is not running") }
        guard let address = listen.flatMap({ ListenAddress($0.value) }) else {
            throw TextFailure(text: "the daemon's configuration has no http.listen")
        }
        return try address.fetch(path)
    }
}

extension ServiceStatus {
    /// The response to /health.
    package var response: HTTPResponse {
        HTTPResponse(200, String(decoding: encoded, as: UTF8.self) + "\n", type: "application/json")
    }
}

extension [HealthProblem] {
    package func add(to metrics: inout MetricsText) {
        metrics.add("rfmd_health_problems", .gauge, "The problems that this service reports.", countsByKind)
    }

    package var countsByKind: [(labels: [(String, String)], value: Double)] {
        HealthProblem.Kind.allCases.map { kind in ([("kind", kind.rawValue)], Double(count { $0.kind == kind })) }
    }
}
