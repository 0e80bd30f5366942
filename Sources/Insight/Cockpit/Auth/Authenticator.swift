// Authenticates TCP requests. A user gets a session by signing in, or by opening a sign-in link that was created on
// this machine. A program sends a bearer token. Cross-site requests are rejected.
import HTTPServer
import Model
import Reporting
import Synchronization
import Threads
import Worker

package final class Authenticator: Sendable {
    private struct Session {
        /// In milliseconds on the monotonic clock.
        var expiresAt: Int64
        var principal: Principal
    }

    private struct State {
        var links: [String: Session] = [:]
        var sessions: [String: Session] = [:]
    }

    /// Lets somebody choose the password of a new or an existing user.
    struct Invitation {
        let name: String
        /// Nil if the user exists, and only gets a new password.
        let role: Role?
        /// The owner who made the link.
        let author: String?
    }

    private let state = Mutex(State())
    /// They last over a weekend.
    let invitations = OneTimeLinks<Invitation>(lifetime: 3 * CivilTime.millisecondsPerDay)
    package let tokens: TokenStore?
    private let hostNames: Set<String>
    private let acceptsIPAddresses: Bool
    private let cookieName: String
    private let onRefusal: @Sendable (_ advice: String) -> Void
    /// The lifetimes of links and sessions, in milliseconds.
    private static let linkLifetime: Int64 = 15 * 60_000
    private static let sessionLifetime: Int64 = 12 * 3_600_000
    static let loopbackNames = ["localhost", "127.0.0.1", "[::1]"]
    private static let maxEntries = 1_000
    private static let maxSessionsPerCookie = 16

    /// Creates an authenticator that accepts `hostNames` and the loopback names in the `Host` header. If
    /// `acceptsIPAddresses` is true, it also accepts any IP address. This is for a server in a container, which cannot
    /// know its external address. It is safe because DNS rebinding requires a host name.
    package init(
        hostNames: [String], acceptsIPAddresses: Bool = false, cookieName: String = "rfmd", tokens: TokenStore? = nil,
        onRefusal: @escaping @Sendable (_ advice: String) -> Void = { _ in }
    ) {
        self.tokens = tokens
        self.onRefusal = onRefusal
        (self.acceptsIPAddresses, self.cookieName) = (acceptsIPAddresses, cookieName)
        self.hostNames = Set(Self.loopbackNames + hostNames.map { $0.lowercased() })
    }

    static func randomToken() -> String { "\(Digest.random())\(Digest.random())" }

    /// Creates a sign-in link and returns its path and query. The link is valid for 15 minutes.
    package func newLink(role: Role = .editor) -> String {
        newLink(role, expiresAt: TrustedClock.monotonic() + Authenticator.linkLifetime)
    }

    /// Creates a manager's link that never expires, for a server that has no way to hand out another one.
    package func newPermanentLink() -> String { newLink(.manager, expiresAt: .max) }

    private func newLink(_ role: Role, expiresAt: Int64) -> String {
        let token = Authenticator.randomToken()
        let now = TrustedClock.monotonic()
        state.withLock { state in
            state.links = state.links.filter { $0.value.expiresAt > now }
            if state.links.count >= Authenticator.maxEntries { state.links = [:] }
            state.links[token] = Session(expiresAt: expiresAt, principal: Principal(name: nil, role: role))
        }
        return "/enter?token=\(token)"
    }

    /// Handles `/enter`, which starts a session if the link's token is valid.
    func handleSignInLink(_ request: HTTPRequest) -> HTTPResponse {
        let link = state.withLock { $0.links[request.parameters["token"] ?? ""] }
        guard let link, link.expiresAt > TrustedClock.monotonic() else {
            return HTTPResponse(
                401, "This link is invalid or has expired. Create a new one on the server: rfmd cockpit link\n")
        }
        // The location is relative, because a proxy may serve the cockpit under a sub-path.
        return HTTPResponse(
            303, "", headers: [("Location", "./"), ("Set-Cookie", startSession(link.principal, request))])
    }

    /// Starts a session and returns the value of its Set-Cookie header. A browser shares the cookie among all ports
    /// and paths of a host, so the cookie keeps the sessions of other shops. Dots separate them, and the newest is first.
    func startSession(_ principal: Principal, _ request: HTTPRequest) -> String {
        let now = TrustedClock.monotonic()
        let session = Authenticator.randomToken()
        let presented = sessionTokens(request).filter { $0.count == session.count && $0.allSatisfy(\.isHexDigit) }
        let ofOtherShops = presented.filter { token in state.withLock { $0.sessions[token] == nil } }
        let value = ([session] + ofOtherShops).prefix(Authenticator.maxSessionsPerCookie).joined(separator: ".")
        state.withLock { state in
            state.sessions = state.sessions.filter { $0.value.expiresAt > now }
            if state.sessions.count >= Authenticator.maxEntries,
                let oldest = state.sessions.min(by: { $0.value.expiresAt < $1.value.expiresAt })
            {
                state.sessions[oldest.key] = nil
            }
            state.sessions[session] = Session(expiresAt: now + Authenticator.sessionLifetime, principal: principal)
        }
        // Behind a proxy that terminates TLS, the browser must send the cookie over TLS only.
        let isSecure = request.headers["x-forwarded-proto"] == "https"
        return
            "\(cookieName)=\(value); Path=/; Max-Age=\(Authenticator.sessionLifetime / 1_000); HttpOnly; SameSite=Lax"
            + (isSecure ? "; Secure" : "")
    }

    /// Ends the sessions identified by the request's cookies.
    func endSession(_ request: HTTPRequest) {
        let sessions = sessionTokens(request)
        state.withLock { state in for session in sessions { state.sessions[session] = nil } }
    }

    /// Ends all sessions of a user, and the invitations for them and by them. Call it after the user's password or role
    /// changes, or the user is removed.
    package func endSessions(of name: String) {
        invitations.revoke { $0.name == name || $0.author == name }
        state.withLock { state in state.sessions = state.sessions.filter { $0.value.principal.name != name } }
    }

    /// Checks the Host and Origin headers, which guards against DNS rebinding and cross-site requests. Returns nil if
    /// the request passes.
    func checkHostAndOrigin(_ request: HTTPRequest) -> HTTPResponse? {
        let host = request.headers["host"]?.lowercased() ?? ""
        let name = Authenticator.name(ofHost: host)
        guard hostNames.contains(name) || acceptsIPAddresses && ListenAddress("\(name):0") != nil else {
            return refuse(request, .host(name: name, acceptsIPAddresses: acceptsIPAddresses))
        }
        // A GET signs out too. Scripts send it without an Origin, and so does an image on another site's page.
        let isFromPage =
            request.headers["origin"] != nil || request.headers["sec-fetch-site"]?.hasSuffix("-site") == true
        let signsOut = isFromPage && request.path == "/v1/session/end"
        guard request.method == "POST" || request.method == "DELETE" || signsOut else { return nil }
        // A program has no origin. A browser is checked even with a token, which a proxy may have added.
        if !isFromPage, let token = bearerToken(request) {
            return tokens?.principal(token) == nil ? Problem.invalidToken.response : nil
        }
        guard let origin = request.headers["origin"], origin.lowercased().hasSuffix("://" + host) else {
            return refuse(request, .origin(request.headers["origin"], host: host))
        }
        return nil
    }

    private func refuse(_ request: HTTPRequest, _ refusal: AddressRefusal) -> HTTPResponse {
        onRefusal(refusal.advice)
        return refusal.response(to: request)
    }

    static func name(ofHost host: String) -> String {
        if host.hasPrefix("["), let closingBracket = host.firstIndex(of: "]") { return String(host[...closingBracket]) }
        return String(host.prefix { $0 != ":" })
    }

    private func sessionTokens(_ request: HTTPRequest) -> [String] {
        let cookies = (request.headers["cookie"] ?? "").split(separator: ";").map { $0.drop { $0 == " " } }
        let values = cookies.filter { $0.hasPrefix(cookieName + "=") }.map {
            String($0.dropFirst(cookieName.count + 1))
        }
        return values.flatMap { value in value.split(separator: ".").map { String($0) } }
    }

    func bearerToken(_ request: HTTPRequest) -> String? {
        guard let words = request.headers["authorization"]?.utf8.split(separator: 0x20), words.count == 2 else {
            return nil
        }
        return String(words[0])?.lowercased() == "bearer" ? String(words[1]) : nil
    }

    /// Returns the principal of the request's token or session, or nil if that is not valid. A token that is not
    /// rfmd's is ignored, because a single sign-on proxy may pass its own along with the session.
    func principal(_ request: HTTPRequest) -> Principal? {
        if let token = bearerToken(request), token.hasPrefix(TokenStore.prefix) { return tokens?.principal(token) }
        let now = TrustedClock.monotonic()
        let sessions = sessionTokens(request)
        return state.withLock { state in
            let stored = state.sessions
            return sessions.compactMap { stored[$0] }.first { $0.expiresAt > now }?.principal
        }
    }
}
