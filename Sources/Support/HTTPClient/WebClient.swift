// An HTTP client on libcurl that runs one request at a time. The caller starts a request and polls until the response
// arrives. The client needs no thread of its own, and every wait has a timeout.
import CCurl
import Model

package final class WebClient {
    package struct Options: Sendable {
        package var username: String?
        package var password: String?
        /// The file of CA certificates that verify the server. nil uses the system's certificates.
        package var certificates: String?
        /// The path of a Unix socket through which to reach a server on this machine.
        package var socket: String?
        /// The maximum size of a response body.
        package var mostBytes: Int
        /// The timeout for a request, from its start to the last byte of the response.
        package var mostMilliseconds = 10_000

        package init(mostBytes: Int) { self.mostBytes = mostBytes }
    }

    package enum Outcome {
        /// The request is still in flight.
        case pending
        case answer(status: Int, body: ByteBuffer)
        /// The request failed without a response, for the given reason.
        case failure(String)
    }

    /// The timeout for establishing a connection.
    private static let mostConnectMilliseconds = 5_000

    private let questions: UnsafeMutableRawPointer
    private let question: UnsafeMutableRawPointer
    private let problem: UnsafeMutablePointer<CChar>
    private let answer: Answer
    /// The body of the current request. It is kept here because libcurl does not copy it.
    private var sent = ByteBuffer()
    package private(set) var isAsking = false

    /// The part of a response that has been received so far.
    private final class Answer {
        let mostBytes: Int
        var body = ByteBuffer()
        var isTooLong = false

        init(mostBytes: Int) { self.mostBytes = mostBytes }
    }

    package init(_ options: Options) {
        answer = Answer(mostBytes: options.mostBytes)
        guard let questions = curl_multi_init(), let question = curl_easy_init() else {
            preconditionFailure("out of memory")
        }
        (self.questions, self.question) = (questions, question)
        problem = .allocate(capacity: Int(CURL_ERROR_SIZE))
        problem.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
        rfmd_curl_set_pointer(question, CURLOPT_ERRORBUFFER, problem)
        rfmd_curl_set_text(question, CURLOPT_PROTOCOLS_STR, "http,https")
        // Use no proxy. Broker connections use none either, and proxy variables in a shell's environment are not meant
        // for a service.
        rfmd_curl_set_text(question, CURLOPT_PROXY, "")
        rfmd_curl_set_long(question, CURLOPT_NOSIGNAL, 1)
        // Without this option, ending a request would wait for a pending DNS lookup.
        rfmd_curl_set_long(question, CURLOPT_QUICK_EXIT, 1)
        rfmd_curl_set_long(question, CURLOPT_TIMEOUT_MS, options.mostMilliseconds)
        rfmd_curl_set_long(question, CURLOPT_CONNECTTIMEOUT_MS, WebClient.mostConnectMilliseconds)
        rfmd_curl_set_text(question, CURLOPT_USERAGENT, "rfmd")
        if let path = options.socket { rfmd_curl_set_text(question, CURLOPT_UNIX_SOCKET_PATH, path) }
        if let path = options.certificates { rfmd_curl_set_text(question, CURLOPT_CAINFO, path) }
        if let username = options.username {
            rfmd_curl_set_text(question, CURLOPT_USERNAME, username)
            rfmd_curl_set_text(question, CURLOPT_PASSWORD, options.password ?? "")
        }
        let take: rfmd_curl_taker = { bytes, one, count, receiver in
            guard let receiver, let bytes else { return 0 }
            let answer = Unmanaged<Answer>.fromOpaque(receiver).takeUnretainedValue()
            answer.isTooLong = answer.body.count + one * count > answer.mostBytes
            // Returning fewer bytes than were offered makes libcurl abort the request.
            if answer.isTooLong { return 0 }
            answer.body.append(contentsOf: UnsafeRawBufferPointer(start: bytes, count: one * count))
            return one * count
        }
        rfmd_curl_set_taker(question, take, Unmanaged.passUnretained(answer).toOpaque())
    }

    deinit {
        if isAsking { curl_multi_remove_handle(questions, question) }
        curl_easy_cleanup(question)
        curl_multi_cleanup(questions)
        problem.deallocate()
    }

    /// Starts a request. It is a POST if there is a `body`, and a GET otherwise.
    package func ask(_ url: String, post body: [UInt8]? = nil) {
        precondition(!isAsking, "only one request can be in flight at a time")
        (answer.body, answer.isTooLong) = (ByteBuffer(), false)
        problem[0] = 0
        rfmd_curl_set_text(question, CURLOPT_URL, url)
        if let body {
            sent = ByteBuffer(capacity: body.count + 1)
            sent.append(contentsOf: body)
            rfmd_curl_set_long(question, CURLOPT_POSTFIELDSIZE, body.count)
            rfmd_curl_set_pointer(
                question, CURLOPT_POSTFIELDS, UnsafeMutableRawPointer(mutating: sent.bytes.baseAddress))
        } else {
            rfmd_curl_set_long(question, CURLOPT_HTTPGET, 1)
        }
        curl_multi_add_handle(questions, question)
        isAsking = true
    }

    /// Waits at most `milliseconds` for the response.
    package func wait(_ milliseconds: Int64, clock: () -> Int64) -> Outcome {
        let end = clock() + milliseconds
        while true {
            var running: CInt = 0
            let code = curl_multi_perform(questions, &running)
            if code != CURLM_OK { return finish(.failure(String(cString: curl_multi_strerror(code)))) }
            var left: CInt = 0
            while let message = curl_multi_info_read(questions, &left) {
                if message.pointee.msg == CURLMSG_DONE { return finish(outcome(message.pointee.data.result)) }
            }
            let rest = end - clock()
            if rest <= 0 { return .pending }
            curl_multi_poll(questions, nil, 0, CInt(clamping: rest), nil)
        }
    }

    private func finish(_ outcome: Outcome) -> Outcome {
        curl_multi_remove_handle(questions, question)
        isAsking = false
        return outcome
    }

    private func outcome(_ code: CURLcode) -> Outcome {
        if code == CURLE_OK { return .answer(status: rfmd_curl_status(question), body: answer.body) }
        if answer.isTooLong { return .failure("the response is longer than \(answer.mostBytes) bytes") }
        return .failure(String(cString: problem[0] == 0 ? curl_easy_strerror(code) : UnsafePointer(problem)))
    }
}

extension WebClient {
    /// The reason why a request got no response.
    package struct Failure: Error {
        package var text: String

        package init(text: String) { self.text = text }
    }

    /// Sends one request and blocks until it ends, for callers that have nothing else to do in the meantime.
    package static func answer(
        to url: String, post body: [UInt8]? = nil, _ options: Options, clock: () -> Int64
    ) throws(Failure) -> (status: Int, body: [UInt8]) {
        let client = WebClient(options)
        client.ask(url, post: body)
        // The request's own timeout expires a second before this wait does.
        switch client.wait(Int64(options.mostMilliseconds) + 1_000, clock: clock) {
        case .answer(let status, let body): return (status, body.array)
        case .failure(let text): throw Failure(text: text)
        case .pending: throw Failure(text: "the request timed out")
        }
    }
}
