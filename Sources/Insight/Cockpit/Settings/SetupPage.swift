// What answers at the cockpit's address before there is a shop. It serves the page, and lets whoever has its one link
// create the shop and its owner (docs/start/shop.md).
import HTTPServer
import Model
import Reporting
import Synchronization

package final class SetupPage: Sendable {
    /// What the owner has entered.
    package struct Claim: Sendable {
        package let name: String
        package let password: String
        package let currency: String
        package let zone: String
        /// The name under which the browser has reached the server, unless that is a name of loopback.
        package let hostName: String?
    }

    package enum State: Sendable { case waiting, claimed, expired }

    package static let lifetimeMinutes: Int64 = 30
    /// What follows the server's address in the link.
    package let path: String
    private let links = OneTimeLinks<Void>(lifetime: lifetimeMinutes * 60_000)
    /// Its lock is held while the shop is being created.
    private let isClaimed = Mutex(false)
    private let create: @Sendable (Claim) throws(Problem) -> Void

    /// If `create` throws, it must leave nothing behind, because the link stays valid.
    package init(create: @escaping @Sendable (Claim) throws(Problem) -> Void) {
        self.create = create
        path = "/" + PeopleHandlers.joinPath(links.create(()))
    }

    package var state: State { isClaimed.withLock { $0 ? .claimed : links.open.isEmpty ? .expired : .waiting } }

    /// Any host name will do, because there is no configuration to list it in, and no session that a page could borrow.
    package func handle(_ request: HTTPRequest) -> HTTPResponse {
        do throws(Problem) {
            switch (request.method, request.path) {
            case (_, "/livez"), (_, "/readyz"): return HTTPResponse(200, "waiting to be set up\n")
            case ("POST", "/v1/join/check"):
                try requireLink(in: Form(request))
                return HTTPResponse(200, #"{"kind":"setup"}"#, type: RowFormat.json.contentType)
            case ("POST", "/v1/join"): return try claim(request)
            case _ where !request.path.hasPrefix("/v1/"): return PageFiles.response(request)
            case _ where state == .claimed: throw Problem(503, "the shop is starting")
            default:
                throw Problem(401, "there is no shop yet", "open the link that rfmd has printed") {
                    $0.bool("setup", true)
                }
            }
        } catch { return error.response }
    }

    private func requireLink(in form: Form) throws(Problem) {
        if links.grant(of: try form.required("token")) == nil { throw PeopleHandlers.expiredLink }
    }

    private func claim(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let form = try Form(request)
        let host = Authenticator.name(ofHost: request.headers["host"]?.lowercased() ?? "")
        let isOwnName =
            host.wholeMatch(of: /[a-z0-9.:\[\]-]{1,255}/) != nil && !Authenticator.loopbackNames.contains(host)
        try isClaimed.withLock { isClaimed throws(Problem) in
            try requireLink(in: form)
            try create(
                Claim(
                    name: form.newName(), password: form.newPassword(), currency: form.required("currency"),
                    zone: form.required("zone"), hostName: isOwnName ? host : nil))
            links.revoke { _ in true }
            isClaimed = true
        }
        return HTTPResponse(204, "")
    }
}
