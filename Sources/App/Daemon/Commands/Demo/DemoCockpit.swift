// The cockpit of the demo: it shows the invented shop, half a year old, until whoever looks at it has enough.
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

    /// `configuration` is the daemon's, which goes on.
    init(_ configuration: Configuration, _ daemon: Service) throws(CockpitFailure) {
        ProcessMetrics.noteStart()
        let health = HealthAnswers(loopLimit: Run.loopLimit, configuration)
        health.begin(daemon)
        let watch = DaemonWatch(at: "the demo") { path in
            let parts = path.split(separator: "?")
            let question = HTTPRequest(String(parts[0]), parts.count > 1 ? [String(parts[1]): ""] : [:])
            guard case .whole(let bytes) = health.answer(question).body else { return "" }
            return String(decoding: bytes, as: UTF8.self)
        }
        service = try CockpitService(configuration, watch, Logger(minimum: .error))
    }

    /// Until `isOver`; `show` is told the link once there is something to see.
    func run(isOver: () -> Bool, show: (String) -> Void) {
        var isShown = false
        while !isOver() {
            service.goOn()
            if !isShown, service.isCaughtUp(within: 5_000), let link = service.link {
                isShown = true
                show("This shop in the cockpit: \(link)")
                show("Ctrl-C ends it.")
            }
            usleep(100_000)
        }
        service.stop()
    }
}
