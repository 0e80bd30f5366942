// Who may ask over TCP: whoever signed in, or came by a link that somebody on this machine made; from a page of this server.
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
        /// Until when each is good, ms.
        var links: [String: Int64] = [:]
        var sessions: [String: Session] = [:]
    }

    private let state = Mutex(State())
    private let names: Set<String>
    private static let cookie = "rfmd"
    /// ms.
    private static let linkLife: Int64 = 15 * 60_000
    private static let sessionLife: Int64 = 12 * 3_600_000
    private static let mostOfEach = 1_000

    /// `names`: besides this machine's own.
    package init(names: [String]) {
        self.names = Set(["localhost", "127.0.0.1", "[::1]"] + names.map { $0.lowercased() })
    }

    private static func random() -> String {
        var source = SystemRandomNumberGenerator()
        return Digest(high: source.next(), low: source.next()).description
            + Digest(high: source.next(), low: source.next()).description
    }

    /// What a new link ends with. It is good for a quarter of an hour.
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

    /// Answers `/enter`: whoever has a good link gets a session.
    func enter(_ question: HTTPRequest) -> HTTPResponse {
        let now = TrustedClock.monotonic()
        let isGood = state.withLock { state in
            question.parameters["token"].flatMap { state.links[$0] }.map { $0 > now } ?? false
        }
        if !isGood {
            return HTTPResponse(
                401, "This link is not good any more. Make a new one on the server: rfmd cockpit link\n")
        }
        return HTTPResponse(303, "", headers: [("Location", "/"), ("Set-Cookie", begin(.local, question))])
    }

    /// Begins a session, and gives its cookie.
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
        // Behind a proxy that speaks TLS the browser keeps it for TLS alone.
        let isSecure = question.headers["x-forwarded-proto"] == "https"
        return
            "\(Authenticator.cookie)=\(session); Path=/; Max-Age=\(Authenticator.sessionLife / 1_000); HttpOnly; SameSite=Lax"
            + (isSecure ? "; Secure" : "")
    }

    /// Ends the session of whoever asks.
    func end(_ question: HTTPRequest) {
        let sessions = Authenticator.sessions(question)
        state.withLock { state in for session in sessions { state.sessions[session] = nil } }
    }

    /// Ends all sessions of a person: he has another password, or is gone.
    package func endAll(of name: String) {
        state.withLock { state in state.sessions = state.sessions.filter { $0.value.visitor.name != name } }
    }

    /// A page of somebody else's, or a name that he made lead here, is refused; nil: it comes from here.
    func refusal(_ question: HTTPRequest) -> Problem? {
        let host = question.headers["host"]?.lowercased() ?? ""
        guard names.contains(Authenticator.name(ofHost: host)) else {
            return Problem(
                421, "this server does not go by that name",
                "to reach it as '\(Authenticator.name(ofHost: host))', add that to cockpit.names")
        }
        guard question.method == "POST" else { return nil }
        guard let origin = question.headers["origin"], origin.lowercased().hasSuffix("://" + host) else {
            return Problem(403, "only pages of this server may ask this")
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

    /// nil if he has no session.
    func visitor(_ question: HTTPRequest) -> Principal? {
        let now = TrustedClock.monotonic()
        let sessions = Authenticator.sessions(question)
        return state.withLock { state in
            let known = state.sessions
            return sessions.compactMap { known[$0] }.first { $0.until > now }?.visitor
        }
    }
}
