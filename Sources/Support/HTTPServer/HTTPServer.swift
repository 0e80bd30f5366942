// Answers questions over HTTP, on threads of its own.
import CMicroHTTPD
import Glibc

package final class HTTPServer: Sendable {
    package struct Options: Sendable {
        /// Each connection has a thread, so that an answer may take its time. Otherwise one thread answers all.
        package var answersMayLast = false
        /// GET and HEAD are always answered.
        package var acceptsPosts = false

        package init(answersMayLast: Bool = false, acceptsPosts: Bool = false) {
            (self.answersMayLast, self.acceptsPosts) = (answersMayLast, acceptsPosts)
        }
    }

    /// What a callback needs; it lives as long as the library's threads.
    private final class Context: Sendable {
        let options: Options
        let answer: @Sendable (HTTPRequest) -> HTTPResponse

        init(_ options: Options, _ answer: @escaping @Sendable (HTTPRequest) -> HTTPResponse) {
            (self.options, self.answer) = (options, answer)
        }
    }

    /// What has come of a question's body.
    private final class Body {
        var bytes: [UInt8] = []
        var isTooLong = false
    }

    private static let mostBodyBytes = 2 << 20

    private let context: Context
    private nonisolated(unsafe) let daemon: OpaquePointer
    /// Where it can be asked.
    package let address: String

    /// `answer` is called on the server's threads. Throws the system's reason if the address cannot be had.
    package init(
        at listen: ListenAddress, _ options: Options = Options(),
        answer: @escaping @Sendable (HTTPRequest) -> HTTPResponse
    ) throws(HTTPFailure) {
        let context = Context(options, answer)
        guard let daemon = listen.withSocketAddress({ HTTPServer.start($0, socket: -1, context) }) else {
            throw HTTPServer.lastFailure()
        }
        (self.context, self.daemon) = (context, daemon)
        address = "http://\(listen.text(port: rfmd_http_port(daemon)))"
    }

    /// Answers whoever may open the file `path`, a socket that is made for this user and his group alone.
    package init(
        socket path: String, _ options: Options = Options(), answer: @escaping @Sendable (HTTPRequest) -> HTTPResponse
    ) throws(HTTPFailure) {
        let context = Context(options, answer)
        let socket = try LocalSocket.listen(at: path)
        guard let daemon = HTTPServer.start(nil, socket: socket, context) else {
            let failure = HTTPServer.lastFailure()
            close(socket)
            throw failure
        }
        (self.context, self.daemon) = (context, daemon)
        address = path
    }

    deinit { MHD_stop_daemon(daemon) }

    /// nil with errno where the address cannot be had.
    private static func start(_ address: UnsafePointer<sockaddr>?, socket: Int32, _ context: Context) -> OpaquePointer?
    {
        errno = 0
        return rfmd_http_start(
            address, socket, context.options.answersMayLast ? 1 : 0, callback, ended,
            Unmanaged.passUnretained(context).toOpaque())
    }

    private static func lastFailure() -> HTTPFailure {
        HTTPFailure(text: String(cString: strerror(errno == 0 ? EADDRNOTAVAIL : errno)))
    }

    private static let callback: MHD_AccessHandlerCallback = { pointer, connection, url, method, _, data, size, seen in
        guard let pointer, let connection, let url, let method, let size, let seen else { return .NO }
        let context = Unmanaged<Context>.fromOpaque(pointer).takeUnretainedValue()
        let verb = String(cString: method)
        guard ["GET", "HEAD"].contains(verb) || verb == "POST" && context.options.acceptsPosts else {
            let allowed = context.options.acceptsPosts ? "GET, HEAD, POST" : "GET, HEAD"
            return HTTPResponse(405, "only \(allowed) are answered\n", headers: [("Allow", allowed)]).send(
                to: connection)
        }
        // The first call comes with the headers, before a body has arrived.
        guard let known = seen.pointee else {
            seen.pointee = Unmanaged.passRetained(Body()).toOpaque()
            return .YES
        }
        let body = Unmanaged<Body>.fromOpaque(known).takeUnretainedValue()
        if size.pointee > 0 {
            if body.bytes.count + size.pointee > mostBodyBytes { body.isTooLong = true }
            if let data, !body.isTooLong {
                body.bytes.append(contentsOf: UnsafeRawBufferPointer(start: data, count: size.pointee))
            }
            size.pointee = 0
            return .YES
        }
        if body.isTooLong {
            return HTTPResponse(413, "more than \(mostBodyBytes) bytes were sent\n").send(to: connection)
        }
        let question = HTTPRequest(connection, verb, path: String(cString: url), body: body.bytes)
        return context.answer(question).send(to: connection)
    }

    private static let ended: MHD_RequestCompletedCallback = { _, _, seen, _ in
        guard let seen, let known = seen.pointee else { return }
        Unmanaged<Body>.fromOpaque(known).release()
        seen.pointee = nil
    }
}

package struct HTTPFailure: Error, Equatable {
    package var text: String

    package init(text: String) { self.text = text }
}
