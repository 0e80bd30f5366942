// Runs the cockpit (rfmd's web UI) and the webhook sender for `rfmd demo`. The cockpit follows the simulation, and then
// shows the shop until the user stops it.
import Cockpit
import CockpitService
import Codec
import Config
import Daemon
import Demo
import Glibc
import Hosting
import Model
import Rules
import SenderService
import Telemetry
import Threads
import Worker

struct DemoCockpit {
    private let service: CockpitService
    private let sender: DeliveryService
    private let receiver: DemoReceiver
    /// The names of the customer segmentations. The page shows a trend chart for each.
    private let ladders: [String]
    /// How long to wait for the history before showing the link anyway.
    private static let maxWaitMilliseconds: Int64 = 30_000
    /// The interval between simulated visits. The visits keep the shop's event time current. A campaign waits for the
    /// next one, and the sender holds back actions whose time lags by a minute.
    private static let visitIntervalMilliseconds: Int64 = 5_000

    /// Starts a cockpit for `daemon`, which keeps running. `configuration` is the daemon's configuration, and must list
    /// `receiver` as a destination.
    init(_ configuration: Configuration, _ daemon: Service, _ page: PageServer, _ receiver: DemoReceiver)
        throws(TextFailure)
    {
        let health = HealthEndpoints(stallLimitMilliseconds: DaemonProcess.stallLimitMilliseconds, configuration)
        health.attach(daemon)
        let board = StatusBoard(hasAllServices: true)
        board.post(.daemon) { health.status }
        let logger = Logger(minimum: .error)
        let sender = try DeliveryService(configuration, logger)
        sender.post(on: board)
        do throws(TextFailure) {
            service = try CockpitService(configuration, board, logger, source: .demo, page: page.serve)
        } catch {
            sender.stop()
            throw error
        }
        (self.sender, self.receiver) = (sender, receiver)
        ladders = configuration.version.ladders.map(\.name)
    }

    /// Shows the shop as it is now, without a history. Call it a few times a second during the simulation.
    func follow() { service.follow() }

    /// Polls the sender, and shows any webhook calls that have arrived since the last poll. Call it a few times a
    /// second during the simulation.
    func pollSender(show: (String) -> Void) {
        sender.poll()
        receiver.takeReceipts().forEach(show)
    }

    /// Starts recording the history, and runs until `shouldStop` returns true. Calls `onReady` only when all of the
    /// page's data is available, because the page caches its first trend response for several minutes.
    func run(_ shop: DemoShop, shouldStop: () -> Bool, show: (String) -> Void, onReady: () -> Void) throws {
        let startedAt = TrustedClock.monotonic()
        var visitedAt = startedAt
        var isReady = false
        while !shouldStop() {
            service.poll()
            pollSender(show: show)
            let now = TrustedClock.monotonic()
            if !isReady, isComplete || now - startedAt > DemoCockpit.maxWaitMilliseconds {
                isReady = true
                onReady()
            }
            if now - visitedAt >= DemoCockpit.visitIntervalMilliseconds {
                visitedAt = now
                try shop.sendVisits()
            }
            usleep(100_000)
        }
    }

    private var isComplete: Bool {
        service.isCaughtUp(within: 5_000) && ladders.allSatisfy(service.hasTrend) && service.hasCampaignResults
    }

    func stop() {
        sender.stop()
        service.stop()
    }
}
