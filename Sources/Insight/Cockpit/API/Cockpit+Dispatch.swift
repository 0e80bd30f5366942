// Dispatches requests in the cockpit, rfmd's dashboard and query server: finds a request's route, validates the request
// against it and calls the route's handler.
import HTTPServer
import Model
import Reporting

extension Cockpit {
    /// Checks the session (401), the role (403), the parameters (400), the method (405) and the password (403), in that
    /// order.
    func dispatch(_ request: HTTPRequest, over transport: RouteCall.Transport) -> HTTPResponse {
        let route = Route.find(request, on: transport.listener)
        let principal = transport.authenticate(request)
        if principal.role == .anyone && route.role != .anyone {
            let token = transport.server?.authenticator.bearerToken(request)
            if token?.hasPrefix(TokenStore.prefix) == true { return Problem.invalidToken.response }
            return Problem.authenticationRequired(hasUsers: transport.hasUsers).response
        }
        do throws(Problem) {
            if principal.role < route.role {
                if route.role == .owner { throw Problem(403, "only an owner can do this", "ask one, or an operator") }
                let advice = "an operator can change that with 'rfmd cockpit user' or 'rfmd cockpit token'"
                throw Problem(
                    403, principal.canEdit ? "only a manager can do this" : "your account is read-only", advice)
            }
            try route.validate(request)
            let id = route.pathID(in: request.path) ?? request.parameters["id"] ?? ""
            let call = RouteCall(cockpit: self, request: request, transport: transport, principal: principal, id: id)
            if route.needsPassword { try call.confirmPassword() }
            let response = try route.handler(call)
            if route.method != .get && request.path.hasPrefix("/v1/campaigns") && request.parameters["preview"] == nil {
                options.onCampaignChange(principal.name, request.method, request.parameters["name"] ?? id)
            }
            return response
        } catch {
            let isForTerminal = request.path.hasSuffix(".txt") || ["text", "binary"].contains(request.parameters["as"])
            return isForTerminal ? error.textResponse(input: request.parameters) : error.response
        }
    }
}

extension Route {
    /// Returns the route that handles a request. If only the path matches, `validate` decides whether the route accepts
    /// the method.
    static func find(_ request: HTTPRequest, on listener: Listener) -> Route {
        let method = Method(of: request)
        let candidates = table.lazy.filter { $0.matches(request.path, on: listener) }
        if let route = candidates.first(where: { $0.method == method }) { return route }
        if let route = candidates.first(where: { $0.compatibility != .legacyParametersOr404 }) { return route }
        return listener == .tcp && !request.path.hasPrefix("/v1/") ? pageFile : notFound
    }

    /// Throws if the request has a parameter or a method that the route does not accept. Unknown parameters are
    /// rejected because a misspelled filter would otherwise select all customers.
    func validate(_ request: HTTPRequest) throws(Problem) {
        if let name = request.parameters.keys.sorted().first(where: { !accepts(parameter: $0) }) {
            throw Problem(
                400, "unknown parameter", "'\(name)' is not accepted here; to filter a list, use 'where'",
                parameter: name)
        }
        guard accepts(method: Method(of: request)) else {
            throw Problem(405, "method not allowed", "use \(method.rawValue), as described in /v1/openapi.json")
        }
    }
}

/// A request that has passed its route's checks, together with everything that the handler needs.
struct RouteCall {
    /// How a request reached the cockpit.
    enum Transport {
        case tcp(CockpitServer)
        /// `address` is the base URL that browsers use.
        case socket(CockpitServer, address: String)
        /// A direct call from a command or benchmark that runs without a server.
        case inProcess

        var listener: Route.Listener {
            switch self {
            case .tcp: .tcp
            case .socket, .inProcess: .socket
            }
        }

        var server: CockpitServer? {
            switch self {
            case .tcp(let server), .socket(let server, _): server
            case .inProcess: nil
            }
        }

        var hasUsers: Bool { server?.hasUsers ?? false }

        func authenticate(_ request: HTTPRequest) -> Principal {
            guard case .tcp(let server) = self else { return .localProcess }
            return server.authenticator.principal(request) ?? Principal(name: nil, role: .anyone)
        }
    }

    let cockpit: Cockpit
    let request: HTTPRequest
    let transport: Transport
    let principal: Principal
    /// The value of the `{id}` path placeholder, falling back to the `id` query parameter, or empty if there is
    /// neither.
    let id: String

    /// Returns the server, or throws a 404 for an in-process call. The routes that manage users and sign-in links exist
    /// only on a server.
    func requireServer() throws(Problem) -> CockpitServer {
        guard let server = transport.server else { throw Problem.unknownPath(request.path) }
        return server
    }

    /// Lists, creates or revokes tokens, depending on the method.
    func manageTokens() throws(Problem) -> HTTPResponse {
        guard let tokens = try requireServer().authenticator.tokens else { throw Problem.unknownPath(request.path) }
        do throws(TextFailure) {
            if request.method == "POST" {
                let role = try grantedRole() ?? .viewer
                return HTTPResponse(200, try tokens.create(id, role: role, now: cockpit.options.now()) + "\n")
            }
            if request.method == "DELETE" { try tokens.revoke(id, now: cockpit.options.now()) }
            return HTTPResponse(200, tokens.listing)
        } catch { return HTTPResponse(422, "\(error.text)\n") }
    }

    func createLink() throws(Problem) -> HTTPResponse {
        guard case .socket(let server, let address) = transport else { throw Problem.unknownPath(request.path) }
        do throws(TextFailure) {
            return HTTPResponse(200, address + server.authenticator.newLink(role: try grantedRole() ?? .editor) + "\n")
        } catch { return HTTPResponse(422, "\(error.text)\n") }
    }

    private func grantedRole() throws(TextFailure) -> Role? {
        let word = request.parameters["role"]
        guard Role(ofUser: word) == .owner else { return Role(granted: word) }
        throw TextFailure(text: "no token or link can be an owner: use 'rfmd cockpit user NAME --role owner'")
    }

    /// Writes to the log that the caller has done something. `subject` is never a customer, who may be erased later.
    func log(_ action: String, _ subject: String = "") { cockpit.options.onAction(principal.name, action, subject) }

    /// Starts a session. Local clients do not need one, so for them this is a no-op.
    func signIn() -> HTTPResponse {
        guard case .tcp(let server) = transport else { return HTTPResponse(204, "") }
        return server.signIn(request)
    }

    func signOut() -> HTTPResponse {
        if case .tcp(let server) = transport { server.authenticator.endSession(request) }
        return HTTPResponse(204, "")
    }
}

extension Problem {
    static let invalidToken = Problem(401, "unknown or revoked token", "create one with 'rfmd cockpit token create'")

    static func unknownPath(_ path: String) -> Problem {
        Problem(404, "unknown path \(path)", "the API is described in /v1/openapi.json")
    }

    /// Returns the 401 error. Its `people` field says whether any users with passwords exist, which tells the web page
    /// whether to show the sign-in form.
    static func authenticationRequired(hasUsers: Bool) -> Problem {
        let advice =
            hasUsers
            ? "sign in with your name and password"
            : "run 'rfmd cockpit link' on the server and open the link in this browser"
        return Problem(401, "authentication required", advice, extraMembers: { $0.bool("people", hasUsers) })
    }
}
