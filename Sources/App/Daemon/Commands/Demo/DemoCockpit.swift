// Runs the cockpit (rfmd's web UI) for `rfmd demo`. It shows half a year of the simulated shop until the user stops it.
import Cockpit
import Codec
import Glibc
import HTTPClient
import HTTPServer
import Model
import Settings
import Telemetry
import Worker

struct DemoCockpit {
    private let service: CockpitService

    /// Starts a cockpit for `daemon`, which keeps running. `configuration` is the daemon's.
    init(_ configuration: Configuration, _ daemon: Service) throws(CockpitFailure) {
        ProcessMetrics.recordStart()
        let health = HealthEndpoints(stallLimitMilliseconds: RunCommand.stallLimitMilliseconds, configuration)
        health.attach(daemon)
        let monitor = DaemonMonitor(at: "the demo") { path in
            let parts = path.split(separator: "?")
            let request = HTTPRequest(String(parts[0]), parts.count > 1 ? [String(parts[1]): ""] : [:])
            guard case .whole(let bytes) = health.respond(request).body else { return "" }
            return String(decoding: bytes, as: UTF8.self)
        }
        service = try CockpitService(configuration, monitor, Logger(minimum: .error))
    }

    /// Runs until `shouldStop` returns true. Passes the link to `show` once the cockpit has caught up.
    func run(shouldStop: () -> Bool, show: (String) -> Void) {
        var isShown = false
        while !shouldStop() {
            service.poll()
            if !isShown, service.isCaughtUp(within: 5_000), let link = service.link {
                isShown = true
                show("Open this shop in the cockpit: \(link)")
                show("Press Ctrl-C to stop.")
            }
            usleep(100_000)
        }
        service.stop()
    }
}
