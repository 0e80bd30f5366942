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

    package static func address(of process: pid_t) -> String { "@rfmd-reload-\(process)" }
}

/// Somebody who waits for the result of a reload.
package struct ReloadRequest: Sendable {
    package let respond: @Sendable (String) -> Void

    package init(respond: @escaping @Sendable (String) -> Void) { self.respond = respond }

    private static let maxBytes = 32_000

    /// Runs a reload that needs no broker, and logs and sends its result. `reload` returns its warnings.
    package func carryOut(_ logger: Logger, _ reload: () throws -> [String]) {
        do {
            let warnings = try reload().map { ReloadResponse.warningPrefix + $0 }
            logger.notice(.configReloaded, "configuration reloaded")
            respond(([ReloadResponse.applied] + warnings).joined(separator: "\n"))
        } catch {
            let text = (error as? SettingsProblems)?.text ?? (error as? TextFailure)?.text ?? "\(error)"
            let message = "new configuration rejected: the previous one stays active"
            logger.log(.error, .configRejected, message, [("reason", text)], id: text)
            respond(text)
        }
    }
}

extension ReloadRequest {
    /// The response is dropped if the signal came from a program that is not listening, such as `kill`.
    init(from process: pid_t) {
        self.init { text in
            let shortened = String(decoding: text.utf8.prefix(ReloadRequest.maxBytes), as: UTF8.self)
            _ = LocalDatagram.send(shortened, to: ReloadResponse.address(of: process))
        }
    }
}
