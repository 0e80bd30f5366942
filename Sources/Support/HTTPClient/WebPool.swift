// An HTTP client that uses libcurl's multi interface to run many concurrent requests on one thread.
import CCurl
import Synchronization
import Threads

/// Sends many requests at once. Except for `wake`, the pool must be used from a single thread.
package final class WebPool {
    package struct Options: Sendable {
        /// The timeout for a request, from its start to the last byte of the response.
        package var timeoutMilliseconds: Int64 = 20_000
        /// The CA certificate file used to verify the server, or nil to use the system's certificates.
        package var certificates: String?
        package var proxy: String?
        /// Whether every connection must use https, and go to a public address.
        package var requiresPublicAddress = false
        /// Whether connections are kept open for later requests. libcurl silently retries a request if a reused
        /// connection closes without a response. Disabling reuse prevents these retries.
        package var reusesConnections = true
        /// It applies to the body after decompression.
        package var maxResponseBytes = 1 << 20
        package var acceptsCompression = false
        /// The names of the headers that `Response.headers` holds.
        package var keptHeaders: [String] = []

        package init() {}
    }

    package struct Request: Sendable {
        /// A GET request is sent without its body.
        package var method = "POST"
        package var url: String
        package var headers: [(name: String, value: String)]
        package var body: [UInt8]

        package init(url: String, headers: [(name: String, value: String)], body: [UInt8]) {
            (self.url, self.headers, self.body) = (url, headers, body)
        }
    }

    package struct Response: Sendable {
        package var status: Int
        /// The start of the body. Anything beyond `Options.maxResponseBytes` is dropped.
        package var body: [UInt8]
        /// The `Retry-After` header, converted to ms.
        package var retryAfter: Int64?
        /// The raw value of the `X-RateLimit-Reset` header of a 429 response.
        package var rateLimitReset: Int64?
        /// The values of `Options.keptHeaders`, under the names as they are spelt there.
        package var headers: [String: String] = [:]

        /// The server's time in ms, if the `Date` header is kept and valid.
        package var date: Int64? {
            let seconds = headers["Date"].map { curl_getdate($0, nil) } ?? -1
            return seconds > 0 && seconds <= UInt32.max ? Int64(seconds) * 1_000 : nil
        }

        package init(status: Int, body: [UInt8] = [], retryAfter: Int64? = nil, rateLimitReset: Int64? = nil) {
            (self.status, self.body, self.retryAfter, self.rateLimitReset) = (status, body, retryAfter, rateLimitReset)
        }
    }

    /// The result of a request. Its error messages never contain any part of the URL.
    package enum Outcome: Sendable {
        case response(Response)
        /// The request definitely did not reach the server, for example because there was no connection.
        case notSent(String)
        /// The server may have received the request, but no complete response arrived.
        case unanswered(String)
        /// The address, the URL or the server's certificate is not acceptable.
        case forbidden(String)
        /// `Options.requiresPublicAddress` has blocked the address. `AddressCheck.notPublic` says so in words.
        case notPublic
    }

    /// The part of a pool that other threads may use.
    private final class Wakeup: Sendable {
        /// The multi handle is nil once the pool is gone.
        let state: Mutex<(multiHandle: UInt?, isPending: Bool)>

        init(_ multiHandle: UnsafeMutableRawPointer) { state = Mutex((UInt(bitPattern: multiHandle), false)) }

        func signal() {
            state.withLock { state in
                guard let handle = state.multiHandle, !state.isPending else { return }
                state.isPending = true
                curl_multi_wakeup(UnsafeMutableRawPointer(bitPattern: handle))
            }
        }

        /// Returns whether there was a signal since the last call.
        func take() -> Bool { state.withLock { exchange(&$0.isPending, with: false) } }
    }

    private let options: Options
    private let multiHandle: UnsafeMutableRawPointer
    private let wakeup: Wakeup
    /// The requests in flight, keyed by easy handle.
    private var active: [UnsafeMutableRawPointer: (tag: Int, transfer: Transfer)] = [:]
    private var idle: [Transfer] = []
    /// The outcomes that `poll` has not returned yet.
    private var ended: [(tag: Int, outcome: Outcome)] = []
    /// The last request's URL and its check result. Most destinations use a single URL, so it is parsed only once.
    private var lastURL: (text: String, check: URLCheck)?

    package init(_ options: Options) {
        guard let multiHandle = curl_multi_init() else { preconditionFailure("out of memory") }
        (self.options, self.multiHandle, wakeup) = (options, multiHandle, Wakeup(multiHandle))
    }

    deinit {
        wakeup.state.withLock { $0.multiHandle = nil }
        for handle in active.keys { curl_multi_remove_handle(multiHandle, handle) }
        curl_multi_cleanup(multiHandle)
    }

    /// Returns the reason why a URL is rejected, or nil if it is allowed. No DNS lookup is made, and the reason never
    /// quotes the URL.
    package static func problem(withURL url: String) -> String? {
        if case .refused(let problem) = URLCheck(url) { problem } else { nil }
    }

    /// Starts a request. Its outcome comes back from `poll` with the same `tag`.
    package func start(_ request: Request, tag: Int) {
        let check = lastURL.flatMap { $0.text == request.url ? $0.check : nil } ?? URLCheck(request.url)
        lastURL = (request.url, check)
        switch check {
        case .refused(let problem): ended.append((tag, .forbidden(problem)))
        case .accepted(let isEncrypted):
            let transfer = idle.popLast() ?? makeTransfer()
            var failure = transfer.prepare(request, isEncrypted: isEncrypted)
            if failure == nil {
                let code = curl_multi_add_handle(multiHandle, transfer.handle)
                if code != CURLM_OK { failure = .notSent(String(cString: curl_multi_strerror(code))) }
            }
            if let failure {
                ended.append((tag, failure))
                idle.append(transfer)
            } else {
                active[transfer.handle] = (tag, transfer)
            }
        }
    }

    private func makeTransfer() -> Transfer {
        // Raise the size of the connection cache. By default libcurl closes connections whenever few requests happen to
        // be in flight.
        rfmd_curl_set_max_connections(multiHandle, active.count + 1)
        return Transfer(options)
    }

    /// Makes progress, and returns the requests that have ended. If there are none, it waits up to `milliseconds` for a
    /// request to end or for `wake` to be called.
    package func poll(_ milliseconds: Int64) -> [(tag: Int, outcome: Outcome)] {
        let start = ContinuousClock.now
        while true {
            perform()
            if wakeup.take() || !ended.isEmpty { break }
            let remaining = milliseconds - Int64((ContinuousClock.now - start) / .milliseconds(1))
            if remaining <= 0 { break }
            if curl_multi_poll(multiHandle, nil, 0, CInt(clamping: remaining), nil) != CURLM_OK { break }
        }
        return exchange(&ended, with: [])
    }

    /// A function that interrupts the current or the next `poll`. Any thread may call it, even after the pool is gone.
    package var wake: @Sendable () -> Void { { [wakeup] in wakeup.signal() } }

    private func perform() {
        var count: CInt = 0
        let code = curl_multi_perform(multiHandle, &count)
        while let message = curl_multi_info_read(multiHandle, &count)?.pointee {
            if message.msg == CURLMSG_DONE { finish(message.easy_handle) { $0.outcome(message.data.result) } }
        }
        guard code != CURLM_OK else { return }
        // After a multi handle error, the state of every transfer is undefined.
        for handle in Array(active.keys) { finish(handle) { $0.failure(String(cString: curl_multi_strerror(code))) } }
    }

    private func finish(_ handle: UnsafeMutableRawPointer, _ outcome: (Transfer) -> Outcome) {
        guard let (tag, transfer) = active.removeValue(forKey: handle) else { return }
        ended.append((tag, outcome(transfer)))
        curl_multi_remove_handle(multiHandle, handle)
        idle.append(transfer)
    }
}
