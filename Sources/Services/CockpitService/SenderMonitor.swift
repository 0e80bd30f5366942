// Fetches each destination's status from the local sender (`rfmd deliver`). Destinations are webhooks, chats and
// marketing systems. The operations view in the cockpit (rfmd's web UI) shows the result.
import Config
import HTTPServer
import Hosting
import Model
import Settings
import Synchronization

final class SenderMonitor: Sendable {
    private let address: ListenAddress?
    private let hasDestinations = Atomic(false)

    init(_ configuration: Configuration) {
        address = ListenAddress(configuration.settings.deliver.listen.value)
        apply(configuration)
    }

    func apply(_ configuration: Configuration) {
        hasDestinations.store(!configuration.settings.destinations.isEmpty, ordering: .relaxed)
    }

    /// Returns the sender's /status, or nil if no destination is configured.
    func fetch() -> Result<String, TextFailure>? {
        guard hasDestinations.load(ordering: .relaxed), let address else { return nil }
        return Result { () throws(TextFailure) in try address.fetch("/status") }
    }
}
