// Asks another of rfmd's services on this machine for its status.
import HTTPClient
import HTTPServer
import Model
import Threads

extension ListenAddress {
    /// Returns the body of the response to a GET request for `path`.
    package func fetch(_ path: String, timeoutMilliseconds: Int = 2_000) throws(TextFailure) -> String {
        var options = WebClient.Options(maxResponseBytes: 16 << 20)
        options.timeoutMilliseconds = timeoutMilliseconds
        let response = try WebClient.response(
            to: "http://\(text(port: port))\(path)", options, clock: TrustedClock.monotonic)
        return String(decoding: response.body, as: UTF8.self)
    }
}
