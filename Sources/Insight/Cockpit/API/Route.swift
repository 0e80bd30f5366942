// Describes an HTTP route: what it accepts, who may call it and which handler serves it. RouteTable.swift lists all
// routes.
import HTTPServer
import Reporting

struct Route: Sendable {
    typealias Handler = @Sendable (RouteCall) throws(Problem) -> HTTPResponse

    enum Method: String, Sendable {
        case get = "GET"
        case post = "POST"
        case delete = "DELETE"

        /// Treats HEAD as GET. The HTTP server rejects all other methods before they get here.
        init(of request: HTTPRequest) { self = Method(rawValue: request.method) ?? .get }
    }

    enum Listener: Sendable {
        case tcp, socket
    }

    /// What a route accepts beyond its declared method and parameters. Version 1 of the API promises not to break
    /// clients, so routes that were published with looser checks keep those checks. New routes must be `strict`.
    enum Compatibility: Sendable {
        /// Accepts only the declared method and parameters.
        case strict
        /// Also accepts `legacyParameters`, and both GET and POST unless the undeclared method has its own route.
        case legacy
        /// Also accepts `legacyParameters`. An undeclared method gets a 405.
        case legacyParametersOnly
        /// Also accepts `legacyParameters`. An undeclared method gets a 404.
        case legacyParametersOr404
        /// Also accepts any parameter, and both GET and POST unless the undeclared method has its own route.
        case unchecked
    }

    /// The parameters that every legacy route accepts, even if it ignores them. Do not add to this set.
    static let legacyParameters: Set<String> = [
        "where", "q", "sort", "sum", "page", "limit", "moved", "on", "from", "to", "offsets", "period", "compare",
        "ladder", "days", "customer", "warning", "reason", "due", "id", "as", "token",
    ]

    let method: Method
    /// The exact path. It may contain one `{id}` placeholder, which matches any text, including slashes.
    let path: String
    /// The names of the query parameters.
    let parameters: [String]
    let role: Role
    /// Whether the body must repeat the user's password, so that an unattended browser is not enough.
    let needsPassword: Bool
    /// The only listener on which the route exists, or nil if it exists on both.
    let listener: Listener?
    let compatibility: Compatibility
    let handler: Handler

    /// `role` deliberately has no default, so that the author of every route has to choose one.
    init(
        _ method: Method, _ path: String, parameters: [String], role: Role, needsPassword: Bool = false,
        only listener: Listener? = nil,
        compatibility: Compatibility = .strict, handler: @escaping Handler
    ) {
        self.method = method
        self.path = path
        self.parameters = parameters
        self.role = role
        self.needsPassword = needsPassword
        self.listener = listener
        self.compatibility = compatibility
        self.handler = handler
    }

    private static let placeholder = "{id}"

    /// Returns the part of `requestPath` that `{id}` matches, or nil if there is no such part.
    func pathID(in requestPath: String) -> String? {
        guard let start = path.utf8.firstIndex(of: UInt8(ascii: "{")) else { return nil }
        let (prefix, suffix) = (path.utf8[..<start], path.utf8[start...].dropFirst(Route.placeholder.count))
        guard requestPath.utf8.starts(with: prefix) else { return nil }
        let rest = requestPath.utf8.dropFirst(prefix.count)
        guard rest.suffix(suffix.count).elementsEqual(suffix) else { return nil }
        return String(decoding: rest.dropLast(suffix.count), as: UTF8.self)
    }

    func matches(_ requestPath: String, on requestListener: Listener) -> Bool {
        guard listener == nil || listener == requestListener else { return false }
        return requestPath == path || pathID(in: requestPath) != nil
    }

    func accepts(method requestMethod: Method) -> Bool {
        switch compatibility {
        case .legacy, .unchecked: requestMethod != .delete
        case .strict, .legacyParametersOnly, .legacyParametersOr404: requestMethod == method
        }
    }

    func accepts(parameter name: String) -> Bool {
        switch compatibility {
        case .strict: parameters.contains(name)
        case .legacy, .legacyParametersOnly, .legacyParametersOr404:
            parameters.contains(name) || Route.legacyParameters.contains(name)
        case .unchecked: true
        }
    }
}
