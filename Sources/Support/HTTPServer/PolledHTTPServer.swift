// An HTTP server for untrusted clients, whose responses may be deferred. It has no thread: its owner calls `poll`.
import CMicroHTTPD
import Glibc

package final class PolledHTTPServer {
    /// The limit that ended a request. The raw value is the status of the response.
    package enum Limit: UInt32 {
        case requestTime = 408
        case bodySize = 413
        case bufferSpace = 429
        case responseTime = 503
    }

    /// One request on a connection, from before its first byte until its response has been sent.
    package final class Exchange {
        fileprivate enum Phase { case keptAlive, headers, body, suspended, responding, closing }

        fileprivate let connection: OpaquePointer
        fileprivate var phase: Phase
        /// When the current wait began, in monotonic milliseconds.
        fileprivate var since: Int64
        /// Empty until the headers have arrived.
        fileprivate var path = ""
        fileprivate var body: [UInt8] = []
        fileprivate var response: HTTPResponse?
        fileprivate var wasDeferred = false

        fileprivate init(_ connection: OpaquePointer, _ phase: Phase, since: Int64) {
            (self.connection, self.phase, self.since) = (connection, phase, since)
        }

        /// Responds, during the handler's call or later. Returns false if the request already has a response.
        @discardableResult package func respond(_ response: HTTPResponse) -> Bool {
            guard self.response == nil else { return false }
            if phase == .suspended { MHD_resume_connection(connection) }
            (self.response, phase) = (response, .responding)
            return true
        }
    }

    private static let maxConnections = 256
    /// How long a response may be deferred.
    package static let responseMilliseconds: Int64 = 3_000
    /// How long a client has for its headers, and again for its body. While every connection is in use, slow clients
    /// must make room sooner.
    private static let clientMilliseconds: (normal: Int64, crowded: Int64) = (5_000, 1_000)

    private let handler: (HTTPRequest, Exchange) -> Void
    private let onLimit: (Limit, _ path: String) -> Void
    private let maxBufferedBytes: Int
    private var daemon: OpaquePointer?
    private var exchanges: [OpaquePointer: Exchange] = [:]
    private var (now, nextSweepAt) = (Int64(0), Int64(0))
    package private(set) var address = ""

    /// `maxBufferedBytes` limits the bodies of all unfinished requests together.
    package init(
        at listen: ListenAddress, maxBufferedBytes: Int = .max, onLimit: @escaping (Limit, _ path: String) -> Void,
        handler: @escaping (HTTPRequest, Exchange) -> Void
    ) throws(HTTPFailure) {
        (self.handler, self.onLimit, self.maxBufferedBytes) = (handler, onLimit, maxBufferedBytes)
        let (context, limit) = (Unmanaged.passUnretained(self).toOpaque(), UInt32(Self.maxConnections))
        daemon = listen.withSocketAddress {
            rfmd_http_start_polled($0, limit, Self.onData, Self.onCompleted, Self.onConnection, context)
        }
        if daemon == nil { throw listen.diagnoseFailedStart() }
        address = "http://\(listen.text(port: rfmd_http_port(daemon)))"
    }

    deinit {
        // libmicrohttpd must not stop while a connection is suspended.
        for exchange in exchanges.values { exchange.respond(HTTPResponse(503, "")) }
        MHD_stop_daemon(daemon)
    }

    /// Becomes readable when `poll` has work to do.
    package var descriptor: Int32 { rfmd_http_epoll(daemon) }
    package var owesResponses: Bool { exchanges.values.contains { $0.wasDeferred } }

    /// Does the pending work without blocking. Returns how many milliseconds the caller may wait for `descriptor`.
    package func poll(at now: Int64) -> Int32 {
        self.now = now
        MHD_run(daemon)
        if now >= nextSweepAt { endOverdueExchanges() }
        var timeout = UInt64.max
        MHD_get_timeout(daemon, &timeout)
        return Int32(min(timeout, exchanges.isEmpty ? 500 : 100))
    }

    private func endOverdueExchanges() {
        nextSweepAt = now + 100
        let isCrowded = exchanges.count >= Self.maxConnections
        for exchange in exchanges.values where exchange.phase != .closing {
            let allowed =
                isCrowded && !exchange.wasDeferred ? Self.clientMilliseconds.crowded : Self.clientMilliseconds.normal
            if exchange.phase == .suspended && now - exchange.since >= Self.responseMilliseconds {
                exchange.since = now
                exchange.respond(HTTPResponse(Limit.responseTime.rawValue, "unavailable\n"))
                onLimit(.responseTime, exchange.path)
            } else if now - exchange.since >= allowed {
                close(exchange, for: [.headers, .body].contains(exchange.phase) ? .requestTime : nil)
            }
        }
    }

    /// Ends the request with the largest body, so that large ones cannot keep an ordinary webhook out.
    private func limitBufferedBodies() {
        guard exchanges.values.reduce(0, { $0 + $1.body.count }) > maxBufferedBytes,
            let largest = exchanges.values.max(by: { $0.body.count < $1.body.count })
        else { return }
        close(largest, for: .bufferSpace)
    }

    /// Writes to the socket itself, because libmicrohttpd cannot respond in the middle of a request.
    @discardableResult private func close(_ exchange: Exchange, for limit: Limit?) -> MHD_Result {
        let socket = rfmd_http_socket(exchange.connection)
        if let limit {
            onLimit(limit, exchange.path)
            let text = "HTTP/1.1 \(limit.rawValue) Refused\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
            send(socket, text, text.utf8.count, Int32(MSG_NOSIGNAL))
        }
        (exchange.phase, exchange.body) = (.closing, [])
        shutdown(socket, Int32(SHUT_RDWR))
        return .NO
    }

    private static func server(_ context: UnsafeMutableRawPointer?) -> PolledHTTPServer {
        Unmanaged.fromOpaque(context!).takeUnretainedValue()
    }

    /// Called after the headers, for each part of the body, after the body, and when a connection is resumed.
    private static let onData: MHD_AccessHandlerCallback = { context, connection, url, method, _, data, size, _ in
        let server = server(context)
        guard let connection, let url, let method, let size, let exchange = server.exchanges[connection] else {
            return .NO
        }
        switch exchange.phase {
        case .keptAlive, .headers:
            (exchange.phase, exchange.since, exchange.path) = (.body, server.now, String(cString: url))
            let length = MHD_lookup_connection_value(connection, .HEADER_KIND, "content-length").map {
                strtoul($0, nil, 10)
            }
            if length ?? 0 > HTTPServer.maxBodyBytes { return server.close(exchange, for: .bodySize) }
        case .body where size.pointee > 0:
            if exchange.body.count + size.pointee > HTTPServer.maxBodyBytes {
                return server.close(exchange, for: .bodySize)
            }
            exchange.body += UnsafeBufferPointer(
                start: UnsafeRawPointer(data)?.assumingMemoryBound(to: UInt8.self), count: size.pointee)
            size.pointee = 0
            // A small body is no threat, even on every connection.
            if exchange.body.count > 16 << 10 { server.limitBufferedBodies() }
        case .body:
            let request = HTTPRequest(connection, String(cString: method), path: exchange.path, body: exchange.body)
            (exchange.since, exchange.body) = (server.now, [])
            server.handler(request, exchange)
            if exchange.response != nil { break }
            (exchange.phase, exchange.wasDeferred) = (.suspended, true)
            MHD_suspend_connection(connection)
        case .suspended, .responding: break
        case .closing: return .NO
        }
        return exchange.response?.send(to: connection) ?? .YES
    }

    private static let onCompleted: MHD_RequestCompletedCallback = { context, connection, _, _ in
        guard let connection else { return }
        server(context).exchanges[connection] = Exchange(connection, .keptAlive, since: server(context).now)
    }

    private static let onConnection: MHD_NotifyConnectionCallback = { context, connection, _, event in
        guard let connection else { return }
        server(context).exchanges[connection] =
            event == .CONNECTION_NOTIFY_STARTED ? Exchange(connection, .headers, since: server(context).now) : nil
    }
}
