// An HTTP request that the server has received.
import CMicroHTTPD
import Glibc

package struct HTTPRequest: Sendable {
    /// `GET`, `HEAD`, `POST` or `DELETE`.
    package var method = "GET"
    /// The path, without the query string.
    package var path: String
    /// The query parameters. A parameter without a value maps to "".
    package var parameters: [String: String]
    /// The headers, keyed by lower-case name. Only those in `usedHeaders` are included.
    package var headers: [String: String] = [:]
    package var body: [UInt8] = []
    /// Returns whether the client has disconnected. Do not call it after the response has been sent.
    package var isDisconnected: @Sendable () -> Bool = { false }

    package init(_ path: String, _ parameters: [String: String] = [:], post body: [UInt8]? = nil) {
        (self.path, self.parameters) = (path, parameters)
        if let body { (method, self.body) = ("POST", body) }
    }

    /// `POLLRDHUP`, which means that the peer has stopped sending. Linux supports it, but the Glibc module does not
    /// export it.
    private static let peerHangUp: Int16 = 0x2000
    private static let usedHeaders = [
        "cookie", "host", "origin", "accept-language", "x-forwarded-proto", "via", "webhook-id", "webhook-timestamp",
        "webhook-signature",
    ]

    init(_ connection: OpaquePointer, _ method: String, path: String, body: [UInt8]) {
        (self.method, self.path, self.body) = (method, path, body)
        parameters = HTTPRequest.parameters(connection)
        for name in HTTPRequest.usedHeaders {
            if let value = MHD_lookup_connection_value(connection, .HEADER_KIND, name) {
                headers[name] = String(cString: value)
            }
        }
        let socket = rfmd_http_socket(connection)
        isDisconnected = {
            var state = pollfd(fd: socket, events: HTTPRequest.peerHangUp, revents: 0)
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
