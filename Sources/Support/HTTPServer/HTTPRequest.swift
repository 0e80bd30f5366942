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
    /// The headers, keyed by lower-case name. Of a repeated header, the first counts.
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

    init(_ connection: OpaquePointer, _ method: String, path: String, body: [UInt8]) {
        (self.method, self.path, self.body) = (method, HTTPRequest.unescaped(path), body)
        let query = HTTPRequest.values(.GET_ARGUMENT_KIND, connection)
        parameters = Dictionary(query.map { (HTTPRequest.unescaped($0), HTTPRequest.unescaped($1)) }) { _, last in last
        }
        headers = Dictionary(HTTPRequest.values(.HEADER_KIND, connection)) { first, _ in first }
        let socket = rfmd_http_socket(connection)
        isDisconnected = {
            var state = pollfd(fd: socket, events: HTTPRequest.peerHangUp, revents: 0)
            return poll(&state, 1, 0) > 0
        }
    }

    /// Decodes percent escapes, including that of NUL.
    private static func unescaped(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "%")) else { return text }
        var bytes = Array(text.utf8CString)
        let count = MHD_http_unescape(&bytes)
        return bytes.withUnsafeBytes { String(decoding: $0.prefix(count), as: UTF8.self) }
    }

    private static func values(_ kind: MHD_ValueKind, _ connection: OpaquePointer) -> [(String, String)] {
        var found: [(String, String)] = []
        withUnsafeMutablePointer(to: &found) { found in
            _ = MHD_get_connection_values(
                connection, kind,
                { found, kind, name, value in
                    guard let found, let name else { return .YES }
                    let key = kind == .HEADER_KIND ? HTTPRequest.lowercased(name) : String(cString: name)
                    found.assumingMemoryBound(to: [(String, String)].self).pointee
                        .append((key, value.map { String(cString: $0) } ?? ""))
                    return .YES
                }, found)
        }
        return found
    }

    /// Changes only ASCII letters, which is much faster than `String.lowercased`.
    private static func lowercased(_ name: UnsafePointer<CChar>) -> String {
        let count = strlen(name)
        return String(unsafeUninitializedCapacity: count) { bytes in
            for index in 0..<count { bytes[index] = UInt8(truncatingIfNeeded: tolower(Int32(name[index]))) }
            return count
        }
    }
}
