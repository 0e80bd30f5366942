// HTTP handlers with which owners manage the users, and users choose their passwords (docs/cockpit/access.md).
import HTTPServer
import Model
import Reporting

extension RouteCall {
    func people() throws(Problem) -> PeopleHandlers {
        let server = try requireServer()
        guard let users = server.users else { throw Problem(code: .turnedOff, "this cockpit stores no users") }
        return PeopleHandlers(call: self, server: server, users: users)
    }

    /// A wrong password counts like one at signing in. A client of the Unix socket has none, and needs none.
    func confirmPassword() throws(Problem) {
        if principal.isLocalProcess { return }
        let password = try Form(request).required("password")
        switch transport.server?.users?.signIn(principal.name ?? "", password: password) ?? .invalidCredentials {
        case .success: return
        case .invalidCredentials: throw Problem(code: .wrongPassword, "the password is wrong", field: "password")
        case .lockedOut(let seconds):
            throw Problem(code: .lockedOut, "too many wrong passwords: try again in \(seconds) s", field: "password")
        }
    }
}

struct PeopleHandlers {
    let call: RouteCall
    let server: CockpitServer
    let users: UserStore

    private var invitations: OneTimeLinks<Authenticator.Invitation> { server.authenticator.invitations }

    // MARK: For owners

    func list() -> HTTPResponse {
        let invited = invitations.open.compactMap { link in link.role.map { (link.name, $0, "invited") } }
        let rows =
            users.users.map { ($0.name, $0.role, $0.isConfirmed ? "active" : "unconfirmed") }
            + invited.sorted { $0.0 < $1.0 }
        return call.cockpit.json { json in
            json.objects("people", rows) { name, role, state in
                json.string("name", name)
                json.string("role", "\(role)")
                json.string("state", state)
            }
        }
    }

    func invite() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        let (name, role) = (try form.newName(), try role(in: form))
        // An invitation for exactly this name is replaced.
        let taken = users.users.map(\.name) + invitations.open.map(\.name).filter { $0 != name }
        if let other = taken.first(where: name.differsAtMostInCase) {
            throw Problem(code: .nameTaken, "there is already a user called '\(other)'", field: "name")
        }
        call.log("user_invited", "\(name): \(role)")
        return link(for: name, role)
    }

    /// The former password works until the link is used, so that a reset by mistake locks nobody out.
    func reset() throws(Problem) -> HTTPResponse {
        let name = try otherName(in: Form(call.request))
        guard users.role(of: name) != nil else { throw Self.unknown(name) }
        call.log("password_reset_begun", name)
        return link(for: name, nil)
    }

    func changeRole() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        let (name, role) = (try otherName(in: form), try role(in: form))
        guard users.role(of: name) != nil else { throw Self.unknown(name) }
        try change(name) { () throws(TextFailure) in try users.setRole(of: name, to: role) }
        call.log("role_changed", "\(name): \(role)")
        return list()
    }

    /// Also withdraws an invitation.
    func remove() throws(Problem) -> HTTPResponse {
        let name = try otherName(in: Form(call.request))
        let exists = users.role(of: name) != nil
        guard exists || invitations.open.contains(where: { $0.name == name }) else { throw Self.unknown(name) }
        try change(name) { () throws(TextFailure) in if exists { try users.remove(name, keepsOwner: true) } }
        call.log("user_removed", name)
        return list()
    }

    /// A new link replaces an earlier one for the same name.
    private func link(for name: String, _ role: Role?) -> HTTPResponse {
        invitations.revoke { $0.name == name }
        let token = invitations.create(.init(name: name, role: role, author: call.principal.name))
        return call.cockpit.json { json in
            json.string("link", Self.joinPath(token))
            json.timestamp("expires", call.cockpit.options.now() + invitations.lifetime)
        }
    }

    /// Owners cannot demote or remove themselves.
    private func otherName(in form: Form) throws(Problem) -> String {
        let name = try form.required("name")
        if name != call.principal.name { return name }
        throw Problem(code: .ownAccount, "only another owner can do this to your account", field: "name")
    }

    private func role(in form: Form) throws(Problem) -> Role {
        if let role = Role(ofUser: try form.required("role")) { return role }
        throw Problem(code: .invalid, "expected viewer, editor, manager or owner", field: "role")
    }

    private static func unknown(_ name: String) -> Problem {
        Problem(code: .gone, "there is no user called '\(name)'", field: "name")
    }

    // MARK: For everybody

    /// The token is in the fragment, so no proxy logs it, and a mail program that previews the link does not use it up.
    static func joinPath(_ token: String) -> String { "#/join?token=\(token)" }

    static let expiredLink = Problem(code: .linkExpired, "this link has expired, or has been used")

    func describeLink() throws(Problem) -> HTTPResponse {
        guard let invitation = invitations.grant(of: try Form(call.request).required("token")) else {
            throw Self.expiredLink
        }
        return call.cockpit.json { json in
            json.string("kind", invitation.role == nil ? "reset" : "invitation")
            json.string("name", invitation.name)
        }
    }

    func join() throws(Problem) -> HTTPResponse {
        let form = try Form(call.request)
        // A password that is too short must not use the link up.
        let (token, password) = (try form.required("token"), try form.newPassword())
        guard let invitation = invitations.redeem(token) else { throw Self.expiredLink }
        return try setPassword(password, of: invitation.name, newUsersRole: invitation.role)
    }

    func changeOwnPassword() throws(Problem) -> HTTPResponse {
        try setPassword(Form(call.request).newPassword(), of: call.principal.name ?? "", newUsersRole: nil)
    }

    /// Signs the user in here, and out everywhere else.
    private func setPassword(_ password: String, of name: String, newUsersRole: Role?) throws(Problem) -> HTTPResponse {
        try change(name) { () throws(TextFailure) in
            guard let newUsersRole else { return try users.setPassword(of: name, to: password) }
            try users.set(name, password: password, role: newUsersRole)
        }
        guard let role = users.role(of: name) else { throw Self.unknown(name) }
        let cookie = server.authenticator.startSession(Principal(name: name, role: role), call.request)
        call.cockpit.options.onAction(name, "password_set", name)
        return HTTPResponse(204, "", headers: [("Set-Cookie", cookie)])
    }

    private func change(_ name: String, _ body: () throws(TextFailure) -> Void) throws(Problem) {
        try Problem.ifFailing { try server.changingAccess(of: name, body) }
    }
}
