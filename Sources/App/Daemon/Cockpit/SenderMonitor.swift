// Fetches each destination's status from the local sender (`rfmd deliver`). Destinations are webhooks, chats and
// marketing systems. The operations view in the cockpit (rfmd's web UI) shows the result.
import Cockpit
import Config
import HTTPClient
import HTTPServer
import Model
import Settings
import Worker

enum SenderMonitor {
    /// Returns a function that fetches the sender's /status, or nil if no destination is configured.
    static func fetcher(_ configuration: Configuration) -> Cockpit.Options.SenderStatusFetcher? {
        let settings = configuration.settings
        guard !settings.destinations.isEmpty, let address = ListenAddress(settings.deliver.listen.value) else {
            return nil
        }
        let url = "http://\(address.text(port: address.port))/status"
        return {
            var options = WebClient.Options(maxResponseBytes: 4 << 20)
            options.timeoutMilliseconds = 2_000
            do throws(TextFailure) {
                let response = try WebClient.response(to: url, options, clock: TrustedClock.monotonic)
                return .success(String(decoding: response.body, as: UTF8.self))
            } catch { return .failure(error) }
        }
    }
}
