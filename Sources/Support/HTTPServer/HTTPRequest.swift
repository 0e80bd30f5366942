// What somebody asked over HTTP.
import CMicroHTTPD
import Glibc

package struct HTTPRequest: Sendable {
    /// GET, HEAD or POST.
    package var method = "GET"
    /// Without what follows a question mark.
    package var path: String
    /// What follows it: of a name without a value, "".
    package var parameters: [String: String]
    /// By name in lower case; those alone that somebody heeds.
    package var headers: [String: String] = [:]
    package var body: [UInt8] = []
    /// Whoever asked has gone away. Only until the question is answered.
    package var isGone: @Sendable () -> Bool = { false }

    package init(_ path: String, _ parameters: [String: String] = [:], post body: [UInt8]? = nil) {
        (self.path, self.parameters) = (path, parameters)
        if let body { (method, self.body) = ("POST", body) }
    }

    /// POLLRDHUP, which Linux has and Glibc's module does not show: the other side sends nothing more.
    private static let hungUp: Int16 = 0x2000
    private static let heeded = ["cookie", "host", "origin", "accept-language", "x-forwarded-proto"]

    init(_ connection: OpaquePointer, _ method: String, path: String, body: [UInt8]) {
        (self.method, self.path, self.body) = (method, path, body)
        parameters = HTTPRequest.parameters(connection)
        for name in HTTPRequest.heeded {
            if let value = MHD_lookup_connection_value(connection, .HEADER_KIND, name) {
                headers[name] = String(cString: value)
            }
        }
        let socket = rfmd_http_socket(connection)
        isGone = {
            var state = pollfd(fd: socket, events: HTTPRequest.hungUp, revents: 0)
            return poll(&state, 1, 0) > 0
        }
    }

    private static func parameters(_ connection: OpaquePointer) -> [String: String] {
        var found: [String: String] = [:]
        withUnsafeMutablePointer(to: &found) { found in
            _ = MHD_get_connection_values(
                connection, .GET_ARGUMENT_KIND,
                { found, _, name, value in
                    guard let found, let name else { return .YES }
                    found.assumingMemoryBound(to: [String: String].self).pointee[String(cString: name)] =
                        value.map { String(cString: $0) } ?? ""
                    return .YES
                }, found)
        }
        return found
    }
}
