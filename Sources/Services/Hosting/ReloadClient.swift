// Asks a service in another process to reload its configuration, and waits for the result.
import Glibc
import Model
import Telemetry
import Threads

package enum ReloadClient {
    /// The timeout in milliseconds. It is longer than the daemon's broker timeout, and shorter than systemd's timeout
    /// for `rfmd reload`.
    private static let timeoutMilliseconds: Int64 = 50_000

    package enum Outcome {
        /// The notes say what the service has changed, and include its warnings.
        case applied(notes: [String])
        /// The reload has ended without changing anything.
        case rejected(TextFailure)
    }

    /// Throws if the service does not respond. Messages call the service `name`.
    package static func reload(_ process: pid_t, name: String, isDaemon: Bool) throws(TextFailure) -> Outcome {
        guard let mailbox = LocalDatagramReceiver(at: ReloadResponse.address(of: getpid())) else {
            throw TextFailure(text: "cannot listen for the daemon's response: \(String(cString: strerror(errno)))")
        }
        let turn = ReloadResponse.awaitTurn(at: process)
        defer { withExtendedLifetime(turn) {} }
        // Use sigqueue, so that the daemon can distinguish this signal from a terminal hangup.
        guard sigqueue(process, SIGHUP, sigval()) == 0 else {
            throw TextFailure(text: "cannot signal process \(process): \(String(cString: strerror(errno)))")
        }
        let until = TrustedClock.monotonic() + timeoutMilliseconds
        while TrustedClock.monotonic() < until {
            guard let response = mailbox.next(milliseconds: 200) else {
                if kill(process, 0) != 0 { throw TextFailure(text: "process \(process) has exited") }
                continue
            }
            if let notes = ReloadResponse.notes(ofApplied: response) { return .applied(notes: notes) }
            let rejection = "the new configuration was rejected" + (isDaemon ? "" : " by the \(name)")
            return .rejected(TextFailure(text: "\(rejection), and the previous one stays active:\n\(response)"))
        }
        throw TextFailure(
            text: "no response within \(timeoutMilliseconds / 1_000) s: see the \(name)'s log")
    }
}
