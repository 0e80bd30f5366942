// One question by HTTP at a time, with libcurl: it is asked, and looked at again until the answer is there. No thread, and no wait without an end.
import CCurl
import Model

package final class WebClient {
    package struct Options: Sendable {
        package var username: String?
        package var password: String?
        /// Authorities of which one signed the server's certificate; nil: the system's.
        package var certificates: String?
        /// A socket in the file system, by which the server on this machine is reached.
        package var socket: String?
        /// Of an answer.
        package var mostBytes: Int
        /// Of a question, from its beginning to the last byte of the answer, ms.
        package var mostMilliseconds = 10_000

        package init(mostBytes: Int) { self.mostBytes = mostBytes }
    }

    package enum Outcome {
        /// The question goes on.
        case pending
        case answer(status: Int, body: ByteBuffer)
        /// There is no answer, and why.
        case failure(String)
    }

    /// Until a connection is there, ms.
    private static let mostConnectMilliseconds = 5_000

    private let questions: UnsafeMutableRawPointer
    private let question: UnsafeMutableRawPointer
    private let problem: UnsafeMutablePointer<CChar>
    private let answer: Answer
    /// What is sent with the question; libcurl does not copy it.
    private var sent = ByteBuffer()
    package private(set) var isAsking = false

    /// What has come of an answer.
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
        // Brokers are reached without a proxy too, and what a shell's environment says is not meant for a service.
        rfmd_curl_set_text(question, CURLOPT_PROXY, "")
        rfmd_curl_set_long(question, CURLOPT_NOSIGNAL, 1)
        // Else the end of a question waits for the name server.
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
            // Less than was offered ends the question.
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

    /// With `body` it is a POST.
    package func ask(_ url: String, post body: [UInt8]? = nil) {
        precondition(!isAsking, "one question at a time")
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

    /// Waits for the answer, at most so many ms.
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
        if answer.isTooLong { return .failure("the answer is longer than \(answer.mostBytes) bytes") }
        return .failure(String(cString: problem[0] == 0 ? curl_easy_strerror(code) : UnsafePointer(problem)))
    }
}

extension WebClient {
    /// There is no answer, and why.
    package struct Failure: Error {
        package var text: String

        package init(text: String) { self.text = text }
    }

    /// One question, for a program that has nothing else to do meanwhile.
    package static func answer(
        to url: String, post body: [UInt8]? = nil, _ options: Options, clock: () -> Int64
    ) throws(Failure) -> (status: Int, body: [UInt8]) {
        let client = WebClient(options)
        client.ask(url, post: body)
        // The question ends by itself a moment earlier.
        switch client.wait(Int64(options.mostMilliseconds) + 1_000, clock: clock) {
        case .answer(let status, let body): return (status, body.array)
        case .failure(let text): throw Failure(text: text)
        case .pending: throw Failure(text: "no answer in time")
        }
    }
}
