// Asks a service in another process to reload its configuration, and waits for the result.
import Glibc
import Model
import Telemetry
import Threads

package enum ReloadClient {
    /// The timeout in milliseconds. It is longer than the daemon's broker timeout, and shorter than systemd's timeout
    /// for `rfmd reload`.
    private static let timeoutMilliseconds: Int64 = 50_000

    /// Begins the failure of a reload that has ended without changing anything.
    package static let rejection = "the new configuration was rejected"

    /// Returns the service's notes on what it has changed, and its warnings. Messages call the service `name`.
    package static func reload(_ process: pid_t, name: String, isDaemon: Bool) throws(TextFailure) -> [String] {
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
            guard let notes = ReloadResponse.notes(ofApplied: response) else {
                throw TextFailure(
                    text:
                        "\(rejection)\(isDaemon ? "" : " by the \(name)"), and the previous one stays active:\n\(response)"
                )
            }
            return notes
        }
        throw TextFailure(
            text: "no response within \(timeoutMilliseconds / 1_000) s: see the \(name)'s log")
    }
}
