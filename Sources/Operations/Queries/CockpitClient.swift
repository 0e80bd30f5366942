// Sends HTTP requests over a Unix socket to the local cockpit (rfmd's web UI and query server).
import Cockpit
import Config
import HTTPClient
import HTTPServer
import Model
import Processes
import Settings
import Threads
import Worker

package struct CockpitClient {
    /// Receives a successful response's body in parts, instead of `Response.body`. It returns false to stop reading.
    package typealias Sink = ([UInt8]) -> Bool

    package struct Response {
        package var status: Int
        package var body: [UInt8]
        /// Warnings about the result in `body`, as sentences for the user.
        package var caveats: [String]

        package init(status: Int, body: [UInt8], caveats: [String]) {
            self.status = status
            self.body = body
            self.caveats = caveats
        }

        package var text: String { String(decoding: body, as: UTF8.self) }

        /// Returns the text of a successful response. Any other response is thrown as an error message.
        package func successText() throws(TextFailure) -> String {
            if status == 200 { return text }
            throw TextFailure(text: text.hasSuffix("\n") ? String(text.dropLast()) : text)
        }

        /// The error for a fit, backtest or report whose response cannot be used.
        package var analysisFailure: TextFailure {
            let otherVersion = "the cockpit is running a different version of rfmd: restart it"
            let message = text.split(separator: "\n").joined(separator: "\n")
            return TextFailure(text: [200, 404].contains(status) ? otherVersion : message)
        }
    }

    private let configuration: Configuration
    private static let maxResponseBytes = 1 << 30
    /// The timeout for a request, or for each part of a streamed response, in milliseconds.
    private static let timeoutMilliseconds = 120_000

    package init(_ configuration: Configuration) { self.configuration = configuration }

    private var socket: String { configuration.settings.cockpit.socket.value }

    /// Whether a cockpit accepts connections on the socket.
    package var isReachable: Bool { LocalSocket.isListening(socket) }

    /// Explains why the cockpit cannot be reached.
    package var unreachableReason: String {
        LocalSocket.isForbidden(socket)
            ? "this user does not have permission to open \(socket)" : "no cockpit is running on this machine"
    }

    package func send(_ request: HTTPRequest, to sink: Sink? = nil) throws(TextFailure) -> Response {
        guard isReachable else {
            let commands = Installation.waysToStart(configuration.settings.terms.cockpitService)
            throw TextFailure(
                text:
                    "cannot reach the cockpit at \(socket): start it (\(commands)), or run this command as a user with permission to open the socket"
            )
        }
        var options = WebClient.Options(maxResponseBytes: CockpitClient.maxResponseBytes)
        (options.socket, options.timeoutMilliseconds) = (socket, CockpitClient.timeoutMilliseconds)
        if request.method == "DELETE" { options.method = request.method }
        let parameters = request.parameters.sorted { $0.key < $1.key }.map {
            "\($0.key.percentEncoded)=\($0.value.percentEncoded)"
        }
        let path = request.path.split(separator: "/").map { String($0).percentEncoded }.joined(separator: "/")
        let url = "http://localhost/\(path)?\(parameters.joined(separator: "&"))"
        do throws(TextFailure) {
            let response = try WebClient.response(
                to: url, post: request.method == "POST" ? request.body : nil, header: Cockpit.caveatHeader, options,
                clock: TrustedClock.monotonic, onPart: sink)
            return Response(status: response.status, body: response.body, caveats: response.headerValues)
        } catch { throw TextFailure(text: "the request to the cockpit at \(socket) failed: \(error.text)") }
    }
}
