// A libcurl-based HTTP client that runs one request at a time. The caller starts a request and polls until the response
// arrives. The client needs no thread of its own, and every wait has a timeout.
import CCurl
import Model

package final class WebClient {
    package struct Options: Sendable {
        package var username: String?
        package var password: String?
        /// The CA certificate file used to verify the server, or nil to use the system's certificates.
        package var certificates: String?
        /// The Unix socket path for connecting to a local server.
        package var socket: String?
        /// A custom method for all requests, such as `DELETE`. If it is nil, requests use `GET` or `POST`.
        package var method: String?
        /// Further lines for the header of every request.
        package var headers: [String] = []
        /// Whether variables such as `https_proxy` apply.
        package var usesProxyVariables = false
        /// The maximum size of a response body.
        package var maxResponseBytes: Int
        /// The timeout for a request, from its start to the last byte of the response.
        package var timeoutMilliseconds = 10_000

        package init(maxResponseBytes: Int) { self.maxResponseBytes = maxResponseBytes }
    }

    package enum Outcome {
        /// The request is still in flight.
        case pending
        case response(status: Int, body: ByteBuffer)
        /// The request failed without a response, for the given reason.
        case failure(String)
    }

    /// The timeout for establishing a connection.
    private static let connectTimeoutMilliseconds = 5_000

    private let multiHandle: UnsafeMutableRawPointer
    private let easyHandle: UnsafeMutableRawPointer
    private let errorBuffer: UnsafeMutablePointer<CChar>
    private let response: PartialResponse
    /// The body of the current request. It is kept here because libcurl does not copy it.
    private var requestBody = ByteBuffer()
    private var headers: UnsafeMutablePointer<curl_slist>?
    package private(set) var isRequestInFlight = false
    private var isStreaming = false
    private var hasPart: Bool { isStreaming && response.body.count > 0 && rfmd_curl_status(easyHandle) == 200 }

    /// The part of a response that has been received so far.
    private final class PartialResponse {
        let maxResponseBytes: Int
        var body = ByteBuffer()
        var isTooLong = false

        init(maxResponseBytes: Int) { self.maxResponseBytes = maxResponseBytes }
    }

    package init(_ options: Options) {
        response = PartialResponse(maxResponseBytes: options.maxResponseBytes)
        guard let multiHandle = curl_multi_init(), let easyHandle = curl_easy_init() else {
            preconditionFailure("out of memory")
        }
        (self.multiHandle, self.easyHandle) = (multiHandle, easyHandle)
        errorBuffer = .allocate(capacity: Int(CURL_ERROR_SIZE))
        errorBuffer.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
        rfmd_curl_set_pointer(easyHandle, CURLOPT_ERRORBUFFER, errorBuffer)
        rfmd_curl_set_text(easyHandle, CURLOPT_PROTOCOLS_STR, "http,https")
        // Disable proxies. Broker connections do not use them either, and proxy variables in a shell's environment are
        // not meant for a service.
        if !options.usesProxyVariables { rfmd_curl_set_text(easyHandle, CURLOPT_PROXY, "") }
        for line in options.headers { headers = curl_slist_append(headers, line) }
        rfmd_curl_set_pointer(easyHandle, CURLOPT_HTTPHEADER, headers)
        rfmd_curl_set_long(easyHandle, CURLOPT_NOSIGNAL, 1)
        // Without this option, ending a request would wait for a pending DNS lookup.
        rfmd_curl_set_long(easyHandle, CURLOPT_QUICK_EXIT, 1)
        rfmd_curl_set_long(easyHandle, CURLOPT_TIMEOUT_MS, options.timeoutMilliseconds)
        rfmd_curl_set_long(easyHandle, CURLOPT_CONNECTTIMEOUT_MS, WebClient.connectTimeoutMilliseconds)
        rfmd_curl_set_text(easyHandle, CURLOPT_USERAGENT, "rfmd")
        if let path = options.socket { rfmd_curl_set_text(easyHandle, CURLOPT_UNIX_SOCKET_PATH, path) }
        if let method = options.method { rfmd_curl_set_text(easyHandle, CURLOPT_CUSTOMREQUEST, method) }
        if let path = options.certificates { rfmd_curl_set_text(easyHandle, CURLOPT_CAINFO, path) }
        if let username = options.username {
            rfmd_curl_set_text(easyHandle, CURLOPT_USERNAME, username)
            rfmd_curl_set_text(easyHandle, CURLOPT_PASSWORD, options.password ?? "")
        }
        let onData: rfmd_curl_write_callback = { bytes, size, count, context in
            guard let context, let bytes else { return 0 }
            let response = Unmanaged<PartialResponse>.fromOpaque(context).takeUnretainedValue()
            response.isTooLong = response.body.count + size * count > response.maxResponseBytes
            // Returning fewer bytes than were offered makes libcurl abort the request.
            if response.isTooLong { return 0 }
            response.body.append(contentsOf: UnsafeRawBufferPointer(start: bytes, count: size * count))
            return size * count
        }
        rfmd_curl_set_write_callback(easyHandle, onData, Unmanaged.passUnretained(response).toOpaque())
    }

    deinit {
        if isRequestInFlight { curl_multi_remove_handle(multiHandle, easyHandle) }
        curl_easy_cleanup(easyHandle)
        curl_multi_cleanup(multiHandle)
        curl_slist_free_all(headers)
        errorBuffer.deallocate()
    }

    /// Authenticates the following requests with this token.
    package func use(bearerToken token: String) {
        rfmd_curl_set_long(easyHandle, CURLOPT_HTTPAUTH, rfmd_curl_bearer_auth())
        rfmd_curl_set_text(easyHandle, CURLOPT_XOAUTH2_BEARER, token)
    }

    /// Starts a request. It is a POST if there is a `body`, and a GET otherwise.
    package func start(_ url: String, post body: [UInt8]? = nil) {
        precondition(!isRequestInFlight, "only one request can be in flight at a time")
        (response.body, response.isTooLong) = (ByteBuffer(), false)
        errorBuffer[0] = 0
        rfmd_curl_set_text(easyHandle, CURLOPT_URL, url)
        if let body {
            requestBody = ByteBuffer(capacity: body.count + 1)
            requestBody.append(contentsOf: body)
            rfmd_curl_set_long(easyHandle, CURLOPT_POSTFIELDSIZE, body.count)
            rfmd_curl_set_pointer(
                easyHandle, CURLOPT_POSTFIELDS, UnsafeMutableRawPointer(mutating: requestBody.bytes.baseAddress))
        } else {
            rfmd_curl_set_long(easyHandle, CURLOPT_HTTPGET, 1)
        }
        curl_multi_add_handle(multiHandle, easyHandle)
        isRequestInFlight = true
    }

    /// Waits at most `milliseconds` for the response.
    package func wait(_ milliseconds: Int64, clock: () -> Int64) -> Outcome {
        let end = clock() + milliseconds
        while true {
            var running: CInt = 0
            let code = curl_multi_perform(multiHandle, &running)
            if code != CURLM_OK { return finish(.failure(String(cString: curl_multi_strerror(code)))) }
            var queuedMessages: CInt = 0
            while let message = curl_multi_info_read(multiHandle, &queuedMessages) {
                if message.pointee.msg == CURLMSG_DONE { return finish(outcome(message.pointee.data.result)) }
            }
            let remaining = end - clock()
            if remaining <= 0 || hasPart { return .pending }
            curl_multi_poll(multiHandle, nil, 0, CInt(clamping: remaining), nil)
        }
    }

    private func finish(_ outcome: Outcome) -> Outcome {
        curl_multi_remove_handle(multiHandle, easyHandle)
        isRequestInFlight = false
        return outcome
    }

    private func outcome(_ code: CURLcode) -> Outcome {
        if code == CURLE_OK { return .response(status: rfmd_curl_status(easyHandle), body: response.body) }
        if response.isTooLong { return .failure("the response is longer than \(response.maxResponseBytes) bytes") }
        return .failure(String(cString: errorBuffer[0] == 0 ? curl_easy_strerror(code) : UnsafePointer(errorBuffer)))
    }
}

extension WebClient {
    /// Sends one request and blocks until it ends, for callers that have nothing else to do in the meantime. The result
    /// includes the values of all response headers named `header`.
    ///
    /// With `onPart`, a body with status 200 is passed on as it arrives, until `onPart` returns false. The limits of size
    /// and time then apply to each part. A body that is cut off still throws.
    package static func response(
        to url: String, post body: [UInt8]? = nil, header: String? = nil, _ options: Options, clock: () -> Int64,
        onPart: (([UInt8]) -> Bool)? = nil
    ) throws(TextFailure) -> (status: Int, body: [UInt8], headerValues: [String]) {
        let client = WebClient(options)
        client.isStreaming = onPart != nil
        if client.isStreaming { rfmd_curl_set_long(client.easyHandle, CURLOPT_TIMEOUT_MS, 0) }
        client.start(url, post: body)
        while true {
            // The request's own timeout expires a second before this wait does.
            let outcome = client.wait(Int64(options.timeoutMilliseconds) + 1_000, clock: clock)
            if case .failure(let text) = outcome { throw TextFailure(text: text) }
            if client.isRequestInFlight && !client.hasPart { throw TextFailure(text: "the request timed out") }
            guard let onPart, client.hasPart else { break }
            defer { client.response.body.removeAll() }
            guard onPart(client.response.body.array), client.isRequestInFlight else { break }
        }
        let values = header.map(client.values(ofHeader:)) ?? []
        return (rfmd_curl_status(client.easyHandle), client.response.body.array, values)
    }

    private func values(ofHeader name: String) -> [String] {
        var values: [String] = []
        var header: UnsafeMutablePointer<curl_header>?
        while curl_easy_header(easyHandle, name, values.count, UInt32(CURLH_HEADER), -1, &header) == CURLHE_OK,
            let value = header?.pointee.value
        {
            values.append(String(cString: value))
        }
        return values
    }
}
