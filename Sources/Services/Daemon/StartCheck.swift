// Runs the daemon's start-up checks of the topics for `rfmd validate`, without creating anything. An operator thus learns
// of a refusal before stopping the running daemon.
import Config
import Folders
import Glibc
import LocalLog
import Model
import Offline
import Settings
import TextIO
import Threads
import Topics
import Worker

package enum StartCheck {
    /// The daemon would start, and log these warnings.
    case passed(warnings: [String])
    case refused(DaemonRefusal)
    /// The brokers could not be asked, for this reason.
    case unavailable(String)

    private static let timeoutMilliseconds: Int64 = 15_000

    /// With `createsInputs`, an input's topic may be missing, because the caller is about to create it.
    package static func run(_ configuration: Configuration, createsInputs: Bool = false) -> StartCheck {
        let kafka = configuration.settings.kafka
        if !kafka.unreadCredentials.isEmpty { return .unavailable("only the service can read the credentials") }
        if configuration.localLog()?.exists == false { return .passed(warnings: []) }
        if let reason = BrokerProbe.failure(kafka.bootstrap) { return .unavailable("\(kafka.bootstrap): \(reason)") }
        let client = configuration.brokers(instance: "validate")
        let admin: any TopicAdmin
        do throws(TransportFailure) { admin = try client.admin() } catch {
            return .unavailable(client.failure(error).text)
        }
        var preparation = TopicPreparation.dryRun(configuration, admin, client)
        preparation.createsInputs = createsInputs
        let lookup = TopicLookup(preparation)
        let deadline = TrustedClock.monotonic() + timeoutMilliseconds
        var result: StartCheck?
        var delayReason = "\(client.address) did not respond in time"
        while result == nil && TrustedClock.monotonic() < deadline {
            switch lookup.poll() {
            case .prepared(let topics, _)?: result = .passed(warnings: topics.warnings.map(\.message))
            case .refused(let refusal)?: result = .refused(refusal)
            case .noBroker(let text)?: delayReason = text
            case .retrying?, nil: usleep(20_000)
            }
        }
        // After a timeout, the lookup's thread may still use the client. Both end with the process.
        guard let result else { return .unavailable(delayReason) }
        lookup.stop()
        admin.close()
        return result
    }
}

extension TopicPreparation {
    /// Returns a preparation that makes the checks of a start, but creates nothing.
    static func dryRun(_ configuration: Configuration, _ admin: any TopicAdmin, _ client: any Brokers) -> Self {
        var preparation = TopicPreparation(configuration, admin)
        preparation.createsTopics = false
        preparation.checkIdentity = { IdentityCheck.problem(existing: $0, configuration, client) }
        return preparation
    }
}
