// The entry points for TCP and Unix socket requests to the cockpit, rfmd's dashboard and query server. TCP clients need
// a session or a token to read data. Any local user who can open the Unix socket has full access.
import HTTPServer
import Intake
import Model
import Reporting

package struct CockpitServer: Sendable {
    private let cockpit: Cockpit
    package let authenticator: Authenticator
    /// The users who sign in with a password, or nil if the only way to sign in is a link from `rfmd cockpit link`.
    let users: UserStore?
    /// Called after a user was removed, or their password or role was replaced.
    private let onRevocation: @Sendable () -> Void

    package init(
        _ cockpit: Cockpit, _ authenticator: Authenticator, _ users: UserStore?,
        onRevocation: @escaping @Sendable () -> Void = {}
    ) {
        (self.cockpit, self.authenticator, self.users) = (cockpit, authenticator, users)
        self.onRevocation = onRevocation
    }

    /// Handles a request that arrived over TCP.
    package func handle(_ request: HTTPRequest) -> HTTPResponse {
        if let refusal = authenticator.checkHostAndOrigin(request) { return refusal }
        return cockpit.dispatch(request, over: .tcp(self))
    }

    /// Whether any user can sign in with a name and password.
    var hasUsers: Bool { users?.isEmpty == false }

    func signIn(_ request: HTTPRequest) -> HTTPResponse {
        guard let (name, password) = CockpitServer.credentials(request), let password else {
            return Problem(400, "name and password are required", "{\"name\": \"…\", \"password\": \"…\"}").response
        }
        switch users?.signIn(name, password: password) ?? .invalidCredentials {
        case .success(let principal):
            return HTTPResponse(204, "", headers: [("Set-Cookie", authenticator.startSession(principal, request))])
        case .invalidCredentials:
            return Problem(401, "wrong name or password") { $0.bool("people", users != nil) }.response
        case .lockedOut(let seconds):
            return Problem(429, "too many wrong passwords", "try again in \(seconds) s") {
                $0.number("wait_seconds", seconds)
            }.response
        }
    }

    private static func credentials(_ request: HTTPRequest) -> (name: String, password: String?)? {
        let document = Document()
        return request.body.withUnsafeBytes { bytes in
            guard let root = document.read(bytes), let name = root.string("name") else { return nil }
            return (name, root.string("password"))
        }
    }

    // MARK: Unix socket

    /// Handles a request that arrived on the Unix socket. `address` is the base URL that browsers use.
    package func handleLocal(_ request: HTTPRequest, address: String) -> HTTPResponse {
        cockpit.dispatch(request, over: .socket(self, address: address))
    }

    /// Responds with each user's name and role.
    func listUsers() -> HTTPResponse { HTTPResponse(200, users?.listing ?? "") }

    func confirmUser(_ name: String) -> HTTPResponse { confirm(name, in: users) }
    func confirmToken(_ name: String) -> HTTPResponse { confirm(name, in: authenticator.tokens) }

    /// Gives a name the access that a restore has withheld.
    private func confirm(_ name: String, in store: (any CredentialStore)?) -> HTTPResponse {
        guard let store else { return HTTPResponse(404, "this cockpit stores no users or tokens\n") }
        do throws(TextFailure) { try store.confirm(name) } catch { return HTTPResponse(422, "\(error.text)\n") }
        return HTTPResponse(200, "")
    }

    /// Creates a user or changes their password. A request without a password removes the user.
    func changeUser(_ request: HTTPRequest) -> HTTPResponse {
        guard let users else { return Problem.unknownPath(request.path).response }
        guard let (name, password) = CockpitServer.credentials(request) else {
            return HTTPResponse(400, "a user name is required\n")
        }
        do throws(TextFailure) {
            try changingAccess(of: name) { () throws(TextFailure) in
                guard let password else { return try users.remove(name) }
                try users.set(name, password: password, role: Role(ofUser: request.parameters["may"]))
            }
        } catch { return HTTPResponse(422, "\(error.text)\n") }
        return HTTPResponse(200, "")
    }

    /// Runs a change of a user, and ends the access that they had before.
    func changingAccess(of name: String, _ change: () throws(TextFailure) -> Void) throws(TextFailure) {
        let existed = users?.role(of: name) != nil
        try change()
        authenticator.endSessions(of: name)
        if existed { onRevocation() }
    }
}
