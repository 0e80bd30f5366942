// Fetches each destination's status from the local sender (`rfmd deliver`). Destinations are webhooks, chats and
// marketing systems. The operations view in the cockpit (rfmd's web UI) shows the result.
import Cockpit
import Config
import HTTPServer
import Model
import Settings

enum SenderMonitor {
    /// Returns a function that fetches the sender's /status, or nil if no destination is configured.
    static func fetcher(_ configuration: Configuration) -> Cockpit.Options.SenderStatusFetcher? {
        let settings = configuration.settings
        guard !settings.destinations.isEmpty, let address = ListenAddress(settings.deliver.listen.value) else {
            return nil
        }
        return { Result { () throws(TextFailure) in try address.fetch("/status") } }
    }
}
