// An HTTP server built on libmicrohttpd, which handles requests on its own threads.
import CMicroHTTPD
import CThread
import Glibc

package final class HTTPServer: Sendable {
    package struct Options: Sendable {
        /// Whether each connection gets its own thread, which allows slow responses and slow readers. Otherwise one
        /// thread handles all requests.
        package var usesThreadPerConnection = false
        /// Whether POST is accepted. GET and HEAD always are.
        package var acceptsPosts = false
        package var acceptsDeletes = false

        package init(usesThreadPerConnection: Bool = false, acceptsPosts: Bool = false, acceptsDeletes: Bool = false) {
            (self.usesThreadPerConnection, self.acceptsPosts) = (usesThreadPerConnection, acceptsPosts)
            self.acceptsDeletes = acceptsDeletes
        }

        var methods: [String] { ["GET", "HEAD"] + (acceptsPosts ? ["POST"] : []) + (acceptsDeletes ? ["DELETE"] : []) }
    }

    /// The state that the C callbacks need. It lives as long as libmicrohttpd's threads.
    private final class Context: Sendable {
        let options: Options
        let handler: @Sendable (HTTPRequest) -> HTTPResponse

        init(_ options: Options, _ handler: @escaping @Sendable (HTTPRequest) -> HTTPResponse) {
            (self.options, self.handler) = (options, handler)
        }
    }

    /// The part of a request body that has been received so far.
    private final class RequestBody {
        var bytes: [UInt8] = []
        var isTooLong = false
    }

    package static let maxBodyBytes = 2 << 20
    /// How long a client may pause while it reads a response. A program that loads an export stops reading whenever the
    /// system it writes to is busy.
    private static let readerPauseSeconds: UInt32 = 3_600

    private let context: Context
    private nonisolated(unsafe) let daemon: OpaquePointer
    /// The server's URL, or the path of its Unix socket.
    package let address: String

    /// Starts a server on a TCP address. `handler` is called on the server's threads. Throws the system's error message
    /// if the address cannot be bound.
    package init(
        at listen: ListenAddress, _ options: Options = Options(),
        handler: @escaping @Sendable (HTTPRequest) -> HTTPResponse
    ) throws(HTTPFailure) {
        let context = Context(options, handler)
        guard let daemon = listen.withSocketAddress({ HTTPServer.start($0, socket: -1, context) }) else {
            throw listen.diagnoseFailedStart()
        }
        (self.context, self.daemon) = (context, daemon)
        address = "http://\(listen.text(port: rfmd_http_port(daemon)))"
    }

    /// Starts a server on a Unix socket at `path`. Only the process's user and group can open the socket.
    package init(
        socket path: String, _ options: Options = Options(), handler: @escaping @Sendable (HTTPRequest) -> HTTPResponse
    ) throws(HTTPFailure) {
        let context = Context(options, handler)
        let socket = try LocalSocket.listen(at: path)
        guard let daemon = HTTPServer.start(nil, socket: socket, context) else {
            close(socket)
            throw HTTPFailure.failedStart
        }
        (self.context, self.daemon) = (context, daemon)
        address = path
    }

    deinit { MHD_stop_daemon(daemon) }

    /// Starts libmicrohttpd. Returns nil if that fails.
    private static func start(_ address: UnsafePointer<sockaddr>?, socket: Int32, _ context: Context) -> OpaquePointer?
    {
        rfmd_http_start(
            address, socket, context.options.usesThreadPerConnection ? 1 : 0, callback, onCompleted,
            Unmanaged.passUnretained(context).toOpaque())
    }

    private static let callback: MHD_AccessHandlerCallback = {
        pointer, connection, url, method, version, data, size, requestState in
        guard let pointer, let connection, let url, let method, let version, let size, let requestState else {
            return .NO
        }
        // libmicrohttpd has no callback for the start of its threads.
        rfmd_report_thread_faults()
        let context = Unmanaged<Context>.fromOpaque(pointer).takeUnretainedValue()
        let methodName = String(cString: method)
        guard context.options.methods.contains(methodName) else {
            let allowed = context.options.methods.joined(separator: ", ")
            return HTTPResponse(405, "only \(allowed) are allowed\n", headers: [("Allow", allowed)]).send(
                to: connection)
        }
        // The first call for a request happens when its headers have arrived, before any of the body.
        guard let bodyPointer = requestState.pointee else {
            requestState.pointee = Unmanaged.passRetained(RequestBody()).toOpaque()
            return .YES
        }
        let body = Unmanaged<RequestBody>.fromOpaque(bodyPointer).takeUnretainedValue()
        if size.pointee > 0 {
            if body.bytes.count + size.pointee > maxBodyBytes { body.isTooLong = true }
            if let data, !body.isTooLong {
                body.bytes.append(contentsOf: UnsafeRawBufferPointer(start: data, count: size.pointee))
            }
            size.pointee = 0
            return .YES
        }
        if body.isTooLong {
            return HTTPResponse(413, "the request body exceeds \(maxBodyBytes) bytes\n").send(to: connection)
        }
        let request = HTTPRequest(connection, methodName, path: String(cString: url), body: body.bytes)
        let response = context.handler(request)
        if context.options.usesThreadPerConnection { rfmd_http_set_timeout(connection, readerPauseSeconds) }
        return response.send(to: connection, allowsChunks: allowsChunks(String(cString: version), request))
    }

    /// Returns false if any hop used HTTP/1.0. Proxies list the earlier hops in the `Via` header.
    private static func allowsChunks(_ version: String, _ request: HTTPRequest) -> Bool {
        let hops = (request.headers["via"] ?? "").split(separator: ",").compactMap { $0.split(separator: " ").first }
        return !(hops + [version[...]]).contains { $0 == "HTTP/1.0" || $0 == "1.0" }
    }

    private static let onCompleted: MHD_RequestCompletedCallback = { _, connection, requestState, reason in
        // A connection is kept alive only after a successful request.
        if reason == .REQUEST_TERMINATED_COMPLETED_OK { rfmd_http_set_timeout(connection, RFMD_HTTP_IDLE_SECONDS) }
        guard let requestState, let bodyPointer = requestState.pointee else { return }
        Unmanaged<RequestBody>.fromOpaque(bodyPointer).release()
        requestState.pointee = nil
    }
}

package struct HTTPFailure: Error, Equatable {
    package var text: String

    static let failedStart = HTTPFailure(text: "the HTTP server did not start: check the limits on threads and files")

    package init(text: String) { self.text = text }
}
