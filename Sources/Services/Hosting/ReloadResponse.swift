// Carries a request to reload to a service, and the result back to `rfmd reload`.
import Config
import Glibc
import Model
import Settings
import Telemetry

/// The result of a reload, which the daemon reports to the process that sent it SIGHUP.
package enum ReloadResponse {
    /// The first line of the response to a successful reload. Each further line describes a change, or is a warning.
    package static let applied = "taken"
    package static let warningPrefix = "warning: "

    /// Returns the lines that follow the first, or nil if the response is a rejection.
    package static func notes(ofApplied response: String) -> [String]? {
        let lines = response.split(separator: "\n").map(String.init)
        return lines.first == applied ? Array(lines.dropFirst()) : nil
    }

    package static func address(of process: pid_t) -> String { "@rfmd-reload-\(process)" }

    /// Two signals that are pending together arrive as one, and only one sender would get a response. So each holds this
    /// address while it waits. Any user could take it, so after ten seconds the caller goes on without it.
    package static func awaitTurn(at service: pid_t) -> LocalDatagramReceiver? {
        for _ in 0..<200 {
            if let turn = LocalDatagramReceiver(at: "\(address(of: service))-turn") { return turn }
            usleep(50_000)
        }
        return nil
    }
}

/// Somebody who waits for the result of a reload.
package struct ReloadRequest: Sendable {
    /// Under `rfmd serve`, the supervisor reads the file once for all services.
    package struct Offer: Sendable {
        package let file: Result<Configuration, SettingsProblems>
        /// Why another service could not apply the file.
        package var objections: [String] = []

        package init(_ file: Result<Configuration, SettingsProblems>) { self.file = file }
    }

    package let respond: @Sendable (String) -> Void
    package var offer: Offer?

    package init(respond: @escaping @Sendable (String) -> Void) { self.respond = respond }

    private static let maxBytes = 32_000

    /// Returns the configuration that is to replace `running`. Without an offer, that is what its file says now.
    package func configuration(after running: Configuration, secrets: SecretReading = .all) throws(SettingsProblems)
        -> Configuration
    {
        if let offer { return try offer.file.get() }
        return try Configuration.load(running.settings.file, secrets: secrets)
    }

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
