// Serves the cockpit (rfmd's web UI and query server) for `rfmd demo` and `rfmd explore`. Anyone with the sign-in link
// has access. This server has no user accounts, no Unix socket and no files.
import Cockpit
import HTTPServer
import Options
import Synchronization

/// Listens until the instance is deallocated.
final class PageServer {
    /// Passes requests to the cockpit once there is one.
    private final class Handler: Sendable {
        let server = Mutex<CockpitServer?>(nil)

        func respond(_ request: HTTPRequest) -> HTTPResponse {
            if request.path == "/livez" { return HTTPResponse(200, "ok\n") }
            if let server = server.withLock({ $0 }) {
                return request.path == "/readyz" ? HTTPResponse(200, "ok\n") : server.handle(request)
            }
            return HTTPResponse(
                503, "The cockpit is starting. This page will reload automatically.\n",
                headers: [("Retry-After", "2"), ("Refresh", "2")])
        }
    }

    private let handler: Handler
    private let listener: HTTPServer
    private let authenticator: Authenticator
    /// A sign-in link that stays valid as long as the process runs.
    let link: String

    /// Validates `--listen` and binds immediately, so that a port conflict is reported before any slow work starts.
    /// Requests get a 503 response until `serve` is called.
    init(_ invocation: Invocation) throws {
        let text = invocation.value("listen") ?? (ListenAddress.listensOnAll ? "9470" : "0")
        guard let address = ListenAddress(text) ?? ListenAddress("127.0.0.1:\(text.drop { $0 == ":" })") else {
            throw invocation.usageError(
                "--listen: expected a port, or an IP address with a port, such as 9470 or 0.0.0.0:9470, but got '\(text)'"
            )
        }
        let handler = Handler()
        let listener: HTTPServer
        do throws(HTTPFailure) {
            listener = try HTTPServer(
                at: address.published, .init(usesThreadPerConnection: true, acceptsPosts: true, acceptsDeletes: true)
            ) {
                handler.respond($0)
            }
        } catch {
            throw invocation.failure(
                "cannot listen on \(address.text(port: address.port)): \(error.text). "
                    + "Choose another address with --listen.")
        }
        let port = listener.address.split(separator: ":").last ?? ""
        // Browsers share cookies across all ports on a host, and this temporary server leaves a shop's cookie alone.
        let authenticator = Authenticator(hostNames: [], acceptsIPAddresses: true, cookieName: "rfmd-\(port)")
        link = ListenAddress.browsable(listener.address) + authenticator.newPermanentLink()
        (self.handler, self.listener, self.authenticator) = (handler, listener, authenticator)
    }

    func serve(_ cockpit: Cockpit) {
        let server = CockpitServer(cockpit, authenticator, nil)
        handler.server.withLock { $0 = server }
    }
}
