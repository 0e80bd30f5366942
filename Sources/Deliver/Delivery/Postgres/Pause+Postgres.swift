// Decides whether an error of PostgreSQL passes by itself, or needs the operator.
import SQLClient

extension Pause {
    static func after(_ error: PostgresError, of destination: Destination) -> Pause {
        let text = error.text { destination.redacted($0) }
        guard case .reported(let code, let message) = error else { return .failing(text) }
        if code == "42501" { return .misconfigured("\(text). Grant the privileges that docs/events/profiles.md lists") }
        if message.contains("statement pooling") {
            return .misconfigured("\(text). Set the pooler's pool_mode to transaction or session, or bypass it")
        }
        // The server has become read-only, and the next connection looks for a host that is not.
        if code == "25006" { return .failing(text) }
        // These classes concern connections, deadlocks, resources, locks, shutdowns and I/O.
        return ["08", "40", "53", "55", "57", "58"].contains(code.prefix(2)) ? .failing(text) : .misconfigured(text)
    }
}
