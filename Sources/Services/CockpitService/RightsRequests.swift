// Passes the cockpit's opt-outs and erasures to the daemon, in the same way as `rfmd erase` does.
import Cockpit
import Config
import DeadLetters
import Folders
import Intake
import Model
import Offline
import Settings
import TextIO

struct RightsRequests: CustomerRights {
    /// Whatever this reads of it needs a restart to change.
    let configuration: Configuration

    var erasureTime: Int64? { configuration.erasure?.within }

    func optOut(_ id: String) throws(TextFailure) {
        let topics = try LiveTopics(configuration, .silent, forIdentity: true)
        defer { topics.close() }
        try topics.optOut(id)
    }

    func erase(_ id: String) throws(TextFailure) -> Int64 {
        try configuration.settings.requireTrustedClock("nobody was erased")
        let topics = try LiveTopics(configuration, .silent, forIdentity: true)
        defer { topics.close() }
        return try topics.erase(id) + (erasureTime ?? 0)
    }
}
