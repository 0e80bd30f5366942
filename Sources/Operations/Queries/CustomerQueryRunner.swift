// Runs customer queries for commands. It sends them to the running cockpit (rfmd's query server) or, if there is none,
// loads the state into this process and runs them there. The state is divided into shards, one for each partition.
import Cockpit
import Config
import Glibc
import HTTPServer
import History
import Intake
import Model
import Reporting
import Settings
import Telemetry
import TextIO
import Threads
import Topics
import Worker

package final class CustomerQueryRunner {
    /// What a query of the running shop needs, or nil when a state file is queried.
    private let live: (client: CockpitClient, configuration: Configuration, reporter: Reporter)?
    private var local: (shards: FollowedShards, cockpit: Cockpit)?
    /// The time that the state file has reached, in ms, or nil when a daemon's state is queried.
    package private(set) var stateTime: Int64?
    package private(set) var stateKind = "replay"
    /// The caveats of all responses so far, without duplicates.
    private var caveats: [String] = []
    private static let progressIntervalMilliseconds: Int64 = 2_000
    /// How long a problem may block loading before the query fails, in milliseconds.
    private static let blockedLimitMilliseconds: Int64 = 15_000

    package init(_ configuration: Configuration, _ reporter: Reporter) {
        live = (CockpitClient(configuration), configuration, reporter)
    }

    /// Queries the result of a replay, instead of a daemon.
    package init(_ shard: StaticShard) {
        live = nil
        let shards = FollowedShards()
        shards.start([shard])
        stateTime = shard.status.shards.first?.asOf
        local = (shards, CustomerQueryRunner.cockpit(shards, .init()))
    }

    package init(_ backup: BackedUpShop) {
        live = nil
        (local, stateTime, stateKind) = ((backup.shards, backup.cockpit), backup.time, "backup")
    }

    /// Creates an in-process cockpit for a single command. It fits the churn model on demand, because the command does
    /// not run long enough to do so in the background.
    private static func cockpit(_ shards: FollowedShards, _ options: Cockpit.Options) -> Cockpit {
        var options = options
        options.fitsOnDemand = true
        return Cockpit(shards, options)
    }

    deinit { local?.shards.stop() }

    package func send(_ request: HTTPRequest, to sink: CockpitClient.Sink? = nil) throws(TextFailure)
        -> CockpitClient.Response
    {
        let response = try response(to: request, sink)
        caveats += response.caveats.filter { !caveats.contains($0) }
        return response
    }

    /// Collects an export in a temporary file, for commands that must not act on a part of it.
    package func download(_ request: HTTPRequest) throws(TextFailure) -> ExportFile {
        let spool = ExportFile()
        _ = try send(request, to: { spool.append($0) }).successText()
        return spool
    }

    private func response(to request: HTTPRequest, _ sink: CockpitClient.Sink?) throws(TextFailure)
        -> CockpitClient.Response
    {
        if local == nil, let live, live.client.isReachable { return try live.client.send(request, to: sink) }
        let response = try loadLocalState().handle(request)
        let caveats = response.headers.filter { $0.name == Cockpit.caveatHeader }.map(\.value)
        var result = CockpitClient.Response(status: Int(response.status), body: [], caveats: caveats)
        func receive(_ bytes: [UInt8]) -> Bool {
            if let sink, response.status == 200 { return sink(bytes) }
            result.body += bytes
            return true
        }
        switch response.body {
        case .whole(let bytes): _ = receive(bytes)
        case .parts(let next):
            var part = next()
            while case .bytes(let bytes) = part, receive(bytes) { part = next() }
            if case .aborted = part {
                throw TextFailure(text: "some customers became unavailable or the rules changed: try again")
            }
        }
        return result
    }

    /// Warns if the results are stale, or if shards, orders or the model are missing. Without a warning, the results
    /// would look current and complete.
    package func reportWarnings(to warn: (String) -> Void) {
        for caveat in caveats { warn(caveat + "\n") }
        guard local != nil || live?.client.isReachable == true, let status = try? send(HTTPRequest("/v1/status")).text
        else { return }
        Document.reading(Array(status.utf8)) { reportWarnings(status: $0, to: warn) }
    }

    private func reportWarnings(status: Node, to warn: (String) -> Void) {
        let away = status.elements("shards").count { $0.string("state") == "away" }
        let unavailable = Caveats.sentence(unavailableShards: away)
        if let unavailable, !caveats.contains(unavailable) { warn(unavailable + "\n") }
        if status.member("import_awaited")?.asText == "true" {
            warn("some customers lack orders since the recount, so the results are incomplete until the import\n")
        }
        if status.member("orders_are_stale")?.asText == "true", let known = status.string("orders_known_until") {
            warn("the results lack the orders after \(known), because no later file has been imported\n")
        }
        guard let seconds = status.member("behind_seconds")?.measurement.map(Int64.init), seconds > 10 else { return }
        warn(
            "results are as of \(CivilTime.text(TrustedClock.systemClocks().real - seconds * 1_000)): there has been no update from the daemon since then\n"
        )
    }

    private func loadLocalState() throws(TextFailure) -> Cockpit {
        if let local { return local.cockpit }
        guard let live else { preconditionFailure("a state file is loaded in the initialiser") }
        let configuration = live.configuration
        let settings = configuration.settings
        if let reason = BrokerProbe.failure(settings.kafka.bootstrap) {
            throw TextFailure(
                text: "\(live.client.unreachableReason), and rfmd cannot connect to \(settings.address): \(reason)")
        }
        live.reporter.notice(
            "\(live.client.unreachableReason): loading the state from the snapshots and the journal, which may take a while\n"
        )
        let shards = FollowedShards()
        let cockpit = CustomerQueryRunner.cockpit(shards, .init(configuration))
        local = (shards, cockpit)
        let starter = FollowerStarter(configuration, reportFolder: "/tmp", FollowerLog(logger: Logger(minimum: .error)))
        var nextProgressAt = TrustedClock.monotonic() + CustomerQueryRunner.progressIntervalMilliseconds
        var blockedSince: Int64?
        while !shards.haveAppliedJournal {
            starter.poll(shards)
            usleep(50_000)
            // Without a timeout, a problem that only the operator can fix would block forever.
            let now = TrustedClock.monotonic()
            if let problem = shards.blockingProblem {
                let since = blockedSince ?? now
                blockedSince = since
                if now - since > CustomerQueryRunner.blockedLimitMilliseconds { throw TextFailure(text: problem) }
            } else {
                blockedSince = nil
            }
            if TrustedClock.monotonic() < nextProgressAt { continue }
            nextProgressAt = TrustedClock.monotonic() + CustomerQueryRunner.progressIntervalMilliseconds
            live.reporter.notice("\(shards.loadingLine)\n")
        }
        return cockpit
    }
}
