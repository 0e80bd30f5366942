// Carries the result of a reload from a service to `rfmd reload`.
import Glibc
import Model
import Settings
import Telemetry

/// The result of a reload, which the daemon reports to the process that sent it SIGHUP.
package enum ReloadResponse {
    /// The first line of the response to a successful reload. Each further line describes a change, or is a warning.
    package static let applied = "taken"
    package static let warningPrefix = "warning: "
    private static let maxBytes = 32_000

    package static func address(of process: pid_t) -> String { "@rfmd-reload-\(process)" }

    /// Runs a reload that needs no broker, and logs and sends its result. `reload` returns its warnings.
    static func report(to process: pid_t, _ logger: Logger, _ reload: () throws -> [String]) {
        do {
            let warnings = try reload().map { warningPrefix + $0 }
            logger.notice(.configReloaded, "configuration reloaded")
            send(([applied] + warnings).joined(separator: "\n"), to: process)
        } catch {
            let problems = (error as? SettingsProblems)?.problems.map(\.description).joined(separator: "\n")
            let text = problems ?? (error as? TextFailure)?.text ?? "\(error)"
            let message = "new configuration rejected: the previous one stays active"
            logger.log(.error, .configRejected, message, [("reason", text)], id: text)
            send(text, to: process)
        }
    }

    /// Sends the response. It is dropped if the signal came from a program that is not listening, such as `kill`.
    static func send(_ text: String, to process: pid_t) {
        _ = LocalDatagram.send(String(decoding: text.utf8.prefix(maxBytes), as: UTF8.self), to: address(of: process))
    }
}
