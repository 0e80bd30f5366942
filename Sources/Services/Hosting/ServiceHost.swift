// What the daemon, the cockpit, the sender and the receiver need from their surroundings. Each runs the same loop whether
// it has a process to itself, or a thread of `rfmd serve`.
import Glibc
import Processes
import Telemetry

/// How long a service's loop waits while nothing is changing. Each wake-up adds to what an idle process costs.
package let restMilliseconds = 500

/// Only the service's own thread may use its host.
package protocol ServiceHost: AnyObject {
    var logger: Logger { get }
    var notifier: ServiceNotifier { get }
    var board: StatusBoard { get }
    /// `wait` calls this for each request to reload the configuration.
    var onReload: (ReloadRequest) -> Void { get set }
    /// Returns true if a request to stop arrives within the timeout.
    func wait(milliseconds: Int) -> Bool
}

/// The host of a service that has the process to itself. Create it before any thread starts, so that only the main
/// thread receives the signals.
package final class ProcessHost: ServiceHost {
    package let logger: Logger
    package let notifier = ServiceNotifier()
    package let board = StatusBoard(hasAllServices: false)
    package var onReload: (ReloadRequest) -> Void = { _ in }
    private var signals: StopSignals?

    package init(_ logger: Logger = Logger()) {
        self.logger = logger
        logger.reportTokenFailures()
        signals = StopSignals { [unowned self] in onReload(ReloadRequest(from: $0)) }
    }

    package func wait(milliseconds: Int) -> Bool { signals?.wait(milliseconds: milliseconds) == true }
}
