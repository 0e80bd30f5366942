// A libcurl easy handle in a `WebPool`. It runs one request at a time and reports the outcome.
import CCurl
import Glibc
import Model

final class Transfer {
    /// The state of the current request, which the callbacks update.
    private struct Progress {
        var isEncrypted = false
        /// The reason why one of the host's addresses was refused, if any.
        var refusal: WebPool.Outcome?
        /// Whether at least one of the host's addresses was allowed.
        var hasAllowedAddress = false
        /// Whether any part of the request may have been sent. It is set before the first byte is written, and stays
        /// set if libcurl then tries another connection.
        var mayHaveSent = false
        var body: [UInt8] = []
        var isBodyTruncated = false
    }

    private static let connectTimeoutMilliseconds = 10_000

    let handle: UnsafeMutableRawPointer
    private let options: WebPool.Options
    private var progress = Progress()
    /// The request body and headers are kept here, because libcurl does not copy them.
    private let requestBody = ByteBuffer()
    private var headers: UnsafeMutablePointer<curl_slist>?
    private let headerLine = ByteBuffer()

    init(_ options: WebPool.Options) {
        guard let handle = curl_easy_init() else { preconditionFailure("out of memory") }
        (self.handle, self.options) = (handle, options)
        rfmd_curl_set_text(handle, CURLOPT_PROTOCOLS_STR, "http,https")
        // Use HTTP/1.1, because with HTTP/2 libcurl would retry a request whose stream was refused.
        rfmd_curl_set_long(handle, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        // Empty strings keep libcurl from reading the proxy environment variables.
        rfmd_curl_set_text(handle, CURLOPT_PROXY, options.proxy ?? "")
        rfmd_curl_set_text(handle, CURLOPT_NOPROXY, "")
        rfmd_curl_set_long(handle, CURLOPT_NOSIGNAL, 1)
        // Without this option, ending a request would wait for a pending DNS lookup.
        rfmd_curl_set_long(handle, CURLOPT_QUICK_EXIT, 1)
        rfmd_curl_set_long(handle, CURLOPT_TIMEOUT_MS, Int(min(max(1, options.timeoutMilliseconds), Int64(CInt.max))))
        rfmd_curl_set_long(handle, CURLOPT_CONNECTTIMEOUT_MS, Transfer.connectTimeoutMilliseconds)
        rfmd_curl_set_long(handle, CURLOPT_FORBID_REUSE, options.reusesConnections ? 0 : 1)
        rfmd_curl_set_text(handle, CURLOPT_USERAGENT, "rfmd")
        // An empty string stands for every encoding that libcurl can decode.
        if options.acceptsCompression { rfmd_curl_set_text(handle, CURLOPT_ACCEPT_ENCODING, "") }
        if let path = options.certificates {
            rfmd_curl_set_text(handle, CURLOPT_CAINFO, path)
            // The system's certificate directory would otherwise be trusted too.
            rfmd_curl_set_text(handle, CURLOPT_CAPATH, nil)
        }
        let context = Unmanaged.passUnretained(self).toOpaque()
        rfmd_curl_set_open_socket_callback(
            handle, { context, _, address in address.flatMap { Transfer.of(context)?.openSocket($0) } ?? -1 }, context)
        rfmd_curl_set_prerequest_callback(
            handle,
            { context, _, _, _, _ in
                Transfer.of(context)?.progress.mayHaveSent = true
                return CURL_PREREQFUNC_OK
            }, context)
        rfmd_curl_set_write_callback(
            handle,
            { bytes, size, count, context in
                Transfer.of(context)?.receive(UnsafeRawBufferPointer(start: bytes, count: size * count)) ?? 0
            }, context)
    }

    deinit {
        curl_easy_cleanup(handle)
        curl_slist_free_all(headers)
    }

    // MARK: The request

    /// Sets the handle up for a request. Returns an outcome if the request cannot be made.
    func prepare(_ request: WebPool.Request, isEncrypted: Bool) -> WebPool.Outcome? {
        progress = Progress(isEncrypted: isEncrypted)
        curl_slist_free_all(headers)
        // An empty `Expect:` header suppresses libcurl's default, which waits for `100 Continue` before sending a large
        // body.
        headers = curl_slist_append(nil, "Expect:")
        for (name, value) in request.headers {
            guard !name.isEmpty, name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: ":") }),
                value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F })
            else {
                return .forbidden("a header contains a line break or another forbidden character; check the API key")
            }
            headerLine.removeAll()
            headerLine.append(text: name)
            // libcurl sends `NAME;` as a header with an empty value.
            headerLine.append(text: value.isEmpty ? ";" : ": ")
            headerLine.append(text: value)
            headerLine.append(UInt8(0))
            headers = curl_slist_append(headers, headerLine.bytes.baseAddress?.assumingMemoryBound(to: CChar.self))
            precondition(headers != nil, "out of memory")
        }
        rfmd_curl_set_pointer(handle, CURLOPT_HTTPHEADER, headers)
        requestBody.removeAll()
        requestBody.append(contentsOf: request.body)
        rfmd_curl_set_long(handle, CURLOPT_POSTFIELDSIZE, request.body.count)
        rfmd_curl_set_pointer(
            handle, CURLOPT_POSTFIELDS, UnsafeMutableRawPointer(mutating: requestBody.bytes.baseAddress))
        if request.method == "GET" { rfmd_curl_set_long(handle, CURLOPT_HTTPGET, 1) }
        // The handle is reused, and would otherwise keep the method of an earlier request.
        rfmd_curl_set_text(handle, CURLOPT_CUSTOMREQUEST, request.method)
        let code = rfmd_curl_set_text(handle, CURLOPT_URL, request.url)
        return code == CURLE_OK ? nil : outcome(code)
    }

    // MARK: Callbacks

    private static func of(_ context: UnsafeMutableRawPointer?) -> Transfer? {
        context.map { Unmanaged<Transfer>.fromOpaque($0).takeUnretainedValue() }
    }

    /// Opens a socket for a resolved address. When a proxy is used, this is the proxy's address. Returns -1 to refuse
    /// the address.
    private func openSocket(_ target: UnsafeMutablePointer<curl_sockaddr>) -> curl_socket_t {
        // The field is declared as a `sockaddr`, but holds a full `sockaddr_in` or `sockaddr_in6`.
        guard let field = target.pointer(to: \.addr).map(UnsafeRawPointer.init) else { return -1 }
        let address: [UInt8]? =
            switch target.pointee.family {
            case AF_INET: withUnsafeBytes(of: field.loadUnaligned(as: sockaddr_in.self).sin_addr) { Array($0) }
            case AF_INET6: withUnsafeBytes(of: field.loadUnaligned(as: sockaddr_in6.self).sin6_addr) { Array($0) }
            default: nil
            }
        if options.requiresPublicAddress && !(progress.isEncrypted && address.map(AddressCheck.isPublic) == true) {
            progress.refusal = .notPublic
            return -1
        }
        if let address, let problem = AddressCheck.problem(with: address, isEncrypted: progress.isEncrypted) {
            progress.refusal = .forbidden(problem)
            return -1
        }
        progress.hasAllowedAddress = true
        let type = target.pointee.socktype | CInt(SOCK_CLOEXEC.rawValue)
        return socket(target.pointee.family, type, target.pointee.protocol)
    }

    /// Appends to the response body, and returns the number of bytes kept. Returning less than `bytes.count` makes
    /// libcurl abort the transfer.
    private func receive(_ bytes: UnsafeRawBufferPointer) -> Int {
        let kept = bytes.prefix(options.maxResponseBytes - progress.body.count)
        progress.body.append(contentsOf: kept)
        if kept.count < bytes.count { progress.isBodyTruncated = true }
        return kept.count
    }

    // MARK: The outcome

    /// Converts libcurl's result code into an outcome. The error messages are fixed strings, because libcurl's detailed
    /// messages name the host.
    func outcome(_ code: CURLcode) -> WebPool.Outcome {
        if code == CURLE_OK || progress.isBodyTruncated { return .response(takeResponse()) }
        if !progress.mayHaveSent {
            if let refusal = progress.refusal, !progress.hasAllowedAddress { return refusal }
            let status = rfmd_curl_connect_status(handle)
            if status >= 300 {
                let text = "the proxy answered HTTP \(status)"
                return status >= 500 || [408, 425, 429].contains(status)
                    ? .notSent(text) : .forbidden("\(text); check `proxy`")
            }
            switch code {
            case CURLE_PEER_FAILED_VERIFICATION:
                return .forbidden(
                    "the server's certificate is untrusted, expired or for another host; for a private CA, set `certificates` "
                        + "in the configuration, or add the CA to the system with update-ca-certificates")
            case CURLE_SSL_CACERT_BADFILE: return .forbidden("cannot read the CA certificate file")
            case CURLE_URL_MALFORMAT, CURLE_UNSUPPORTED_PROTOCOL:
                return .forbidden("the URL or the proxy address is not valid")
            default: break
            }
        }
        return failure(String(cString: curl_easy_strerror(code)))
    }

    /// Returns the outcome of a request that ended without a response.
    func failure(_ text: String) -> WebPool.Outcome { progress.mayHaveSent ? .unanswered(text) : .notSent(text) }

    private func takeResponse() -> WebPool.Response {
        var response = WebPool.Response(status: rfmd_curl_status(handle), body: exchange(&progress.body, with: []))
        // libcurl also reports 0 when the header is missing or invalid.
        let seconds = rfmd_curl_retry_after(handle)
        if seconds != 0 || header("Retry-After")?.first == "0" {
            response.retryAfter = min(max(0, seconds), Int64(Int32.max)) * 1_000
        }
        if response.status == 429 { response.rateLimitReset = header("X-RateLimit-Reset").flatMap { Int64($0) } }
        for name in options.keptHeaders { response.headers[name] = header(name) }
        return response
    }

    private func header(_ name: String) -> String? {
        var header: UnsafeMutablePointer<curl_header>?
        guard curl_easy_header(handle, name, 0, UInt32(CURLH_HEADER), -1, &header) == CURLHE_OK else { return nil }
        return header?.pointee.value.map { String(cString: $0) }
    }
}
