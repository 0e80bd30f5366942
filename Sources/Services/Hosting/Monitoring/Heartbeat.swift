// Calls the heartbeat's address while the shop has no problem. An outside service raises an alarm when the calls stop,
// which also covers what no alert can report: a stopped rfmd, a lost machine and a full disk.
import Config
import Feed
import HTTPClient
import Reporting
import Settings
import Telemetry
import Threads
import Webhooks

package final class Heartbeat: Sendable {
    private let board: StatusBoard
    private let logger: Logger
    private let configuration: @Sendable () -> Configuration
    private let thread = FeedThread()

    /// `configuration` returns the latest one.
    package init(_ board: StatusBoard, _ logger: Logger, configuration: @escaping @Sendable () -> Configuration) {
        (self.board, self.logger, self.configuration) = (board, logger, configuration)
    }

    /// Starts the thread once a heartbeat is configured. Call it about once a second.
    package func poll() {
        guard configuration().settings.heartbeat != nil else { return }
        thread.start("heartbeat") { [self] in
            var calledAt = Int64.min / 2
            thread.repeatUntilStopped(pause: 1_000) {
                let configuration = configuration()
                guard let every = configuration.settings.heartbeat?.every, TrustedClock.monotonic() - calledAt >= every,
                    board.health(configuration.settings).isWell, case .success(let url)? = configuration.heartbeatURL()
                else { return }
                calledAt = TrustedClock.monotonic()
                call(url)
            }
        }
    }

    package func stop() { thread.requestStop() }

    /// A failure is no problem in the health, because that would stop the next call.
    private func call(_ url: Secret) {
        let pool = WebPool(WebPool.Options())
        var request = WebPool.Request(url: url.revealed(), headers: [], body: [])
        request.method = "GET"
        pool.start(request, tag: 0)
        var outcome: WebPool.Outcome?
        while outcome == nil && thread.shouldRun { outcome = pool.poll(1_000).first?.outcome }
        let reason: String
        switch outcome {
        case nil: return
        case .response(let response)?:
            if (200..<300).contains(response.status) { return }
            reason = "HTTP \(response.status)"
        // The text of these errors may quote the address.
        case .notSent?, .unanswered?, .forbidden?, .notPublic?: reason = "the address cannot be reached"
        }
        logger.log(.warning, .heartbeatFailed, "the heartbeat was not received", [("reason", reason)], id: "heartbeat")
    }
}
