// Authenticates TCP requests. A user gets a session by signing in, or by opening a sign-in link that was created on
// this machine. Requests from pages of other sites are rejected.
import HTTPServer
import Model
import Synchronization
import Worker

package final class Authenticator: Sendable {
    private struct Session {
        var until: Int64
        var visitor: Principal
    }

    private struct State {
        /// The expiry time of each link token, in milliseconds on the monotonic clock.
        var links: [String: Int64] = [:]
        var sessions: [String: Session] = [:]
    }

    private let state = Mutex(State())
    private let names: Set<String>
    private static let cookie = "rfmd"
    /// The lifetimes of links and sessions, in milliseconds.
    private static let linkLife: Int64 = 15 * 60_000
    private static let sessionLife: Int64 = 12 * 3_600_000
    private static let mostOfEach = 1_000

    /// Creates an authenticator that accepts `hostNames` in the Host header, in addition to the loopback names.
    package init(names: [String]) {
        self.names = Set(["localhost", "127.0.0.1", "[::1]"] + names.map { $0.lowercased() })
    }

    private static func random() -> String {
        var source = SystemRandomNumberGenerator()
        return Digest(high: source.next(), low: source.next()).description
            + Digest(high: source.next(), low: source.next()).description
    }

    /// Creates a sign-in link and returns its path and query. The link is valid for 15 minutes.
    package func newLink() -> String {
        let token = Authenticator.random()
        let now = TrustedClock.monotonic()
        state.withLock { state in
            state.links = state.links.filter { $0.value > now }
            if state.links.count >= Authenticator.mostOfEach { state.links = [:] }
            state.links[token] = now + Authenticator.linkLife
        }
        return "/enter?token=\(token)"
    }

    /// Handles `/enter`, which starts a session if the link's token is valid.
    func enter(_ question: HTTPRequest) -> HTTPResponse {
        let now = TrustedClock.monotonic()
        let isGood = state.withLock { state in
            question.parameters["token"].flatMap { state.links[$0] }.map { $0 > now } ?? false
        }
        if !isGood {
            return HTTPResponse(
                401, "This link is invalid or has expired. Create a new one on the server: rfmd cockpit link\n")
        }
        return HTTPResponse(303, "", headers: [("Location", "/"), ("Set-Cookie", begin(.local, question))])
    }

    /// Starts a session and returns the value of its Set-Cookie header.
    func begin(_ visitor: Principal, _ question: HTTPRequest) -> String {
        let now = TrustedClock.monotonic()
        let session = Authenticator.random()
        state.withLock { state in
            state.sessions = state.sessions.filter { $0.value.until > now }
            if state.sessions.count >= Authenticator.mostOfEach,
                let oldest = state.sessions.min(by: { $0.value.until < $1.value.until })
            {
                state.sessions[oldest.key] = nil
            }
            state.sessions[session] = Session(until: now + Authenticator.sessionLife, visitor: visitor)
        }
        // Behind a proxy that terminates TLS, the browser must send the cookie over TLS only.
        let isSecure = question.headers["x-forwarded-proto"] == "https"
        return
            "\(Authenticator.cookie)=\(session); Path=/; Max-Age=\(Authenticator.sessionLife / 1_000); HttpOnly; SameSite=Lax"
            + (isSecure ? "; Secure" : "")
    }

    /// Ends the sessions that the request's cookies name.
    func end(_ question: HTTPRequest) {
        let sessions = Authenticator.sessions(question)
        state.withLock { state in for session in sessions { state.sessions[session] = nil } }
    }

    /// Ends all sessions of a user. Call it after the user's password changes or the user is removed.
    package func endAll(of name: String) {
        state.withLock { state in state.sessions = state.sessions.filter { $0.value.visitor.name != name } }
    }

    /// Checks the Host and Origin headers, which guards against DNS rebinding and cross-site requests. Returns nil if
    /// the request passes.
    func refusal(_ question: HTTPRequest) -> Problem? {
        let host = question.headers["host"]?.lowercased() ?? ""
        guard names.contains(Authenticator.name(ofHost: host)) else {
            return Problem(
                421, "unknown host name",
                "to reach this server as '\(Authenticator.name(ofHost: host))', add that name to cockpit.names")
        }
        guard question.method == "POST" else { return nil }
        guard let origin = question.headers["origin"], origin.lowercased().hasSuffix("://" + host) else {
            return Problem(403, "a POST must have this server's own address as its Origin")
        }
        return nil
    }

    private static func name(ofHost host: String) -> String {
        if host.hasPrefix("["), let end = host.firstIndex(of: "]") { return String(host[...end]) }
        return String(host.prefix { $0 != ":" })
    }

    private static func sessions(_ question: HTTPRequest) -> [String] {
        let cookies = (question.headers["cookie"] ?? "").split(separator: ";").map { $0.drop { $0 == " " } }
        return cookies.filter { $0.hasPrefix(cookie + "=") }.map { String($0.dropFirst(cookie.count + 1)) }
    }

    /// Returns the principal of the request's session, or nil if the request has no valid session.
    func visitor(_ question: HTTPRequest) -> Principal? {
        let now = TrustedClock.monotonic()
        let sessions = Authenticator.sessions(question)
        return state.withLock { state in
            let known = state.sessions
            return sessions.compactMap { known[$0] }.first { $0.until > now }?.visitor
        }
    }
}
