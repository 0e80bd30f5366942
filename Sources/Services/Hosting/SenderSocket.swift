// Lets the cockpit ask the sender for what only it can do: deliver a sample action, and say who has reached the cap.
// The sender's TCP address has no authentication, so this uses a Unix socket in the sender's folder instead.
import Cockpit
import Codec
import Delivery
import HTTPClient
import HTTPServer
import Intake
import Model
import Threads

package struct SenderSocket {
    private let path: String

    /// How long a receiver may take, in ms. The page gives up on a whole test after 30 s.
    private static let timeout: Int64 = 10_000

    package init(in folder: String) { path = "\(folder)/sender.socket" }

    // MARK: The sender's side

    package func listen(
        find: @escaping @Sendable (_ name: String) -> Destination?,
        capped: @escaping @Sendable (_ time: Int64) -> [Int64]
    ) throws(HTTPFailure) -> HTTPServer {
        try HTTPServer(socket: path, .init(usesThreadPerConnection: true, acceptsPosts: true)) { request in
            if request.path == "/capped", let time = request.parameters["at"].flatMap({ Int64($0) }),
                (0...Limits.latestTime).contains(time)
            {
                return HTTPResponse(200, capped(time).lazy.map { "\($0)\n" }.joined())
            }
            guard request.path == "/sample", let sample = SampleAction(encoded: request.body) else {
                return HTTPResponse(400, "invalid request")
            }
            return Self.deliver(sample, to: find(sample.destination))
        }
    }

    /// A sample names a destination, and can choose neither a URL nor a customer.
    private static func deliver(_ sample: SampleAction, to destination: Destination?) -> HTTPResponse {
        guard var destination, destination.kind != .postgres else {
            return HTTPResponse(404, "the sender does not know this destination yet. Run 'rfmd reload'")
        }
        if destination.bodyHasRecipient && destination.testAddress == nil {
            return HTTPResponse(
                502, "a test needs a recipient. Set the destination's test_to to your own address or number")
        }
        destination.timeout = min(destination.timeout, timeout)
        let result = destination.sendSampleAction(
            of: .init(playbook: sample.playbook, arm: sample.arm), parameters: sample.parameters,
            now: TrustedClock.systemClocks().real)
        // A chat bot accepts at most one message a second.
        if destination.kind.isChat { TrustedClock().sleep(1_100) }
        let problem = destination.problem(withSample: result, type: .actionDue)
        return problem.map { HTTPResponse(502, "\($0.reason). \($0.advice)") } ?? HTTPResponse(200, "")
    }

    // MARK: The cockpit's side

    /// Returns once the destination has accepted the sample.
    package func send(_ sample: SampleAction) throws(TextFailure) { _ = try ask("/sample", post: sample.encoded) }

    /// Returns nil if the sender does not answer.
    package func cappedInboxes(at time: Int64) -> Set<Int64>? {
        guard let lines = try? ask("/capped?at=\(time)").split(separator: UInt8(ascii: "\n")) else { return nil }
        return Set(lines.compactMap { Int64(String(decoding: $0, as: UTF8.self)) })
    }

    private func ask(_ target: String, post body: [UInt8]? = nil) throws(TextFailure) -> [UInt8] {
        guard LocalSocket.isListening(path) else {
            throw TextFailure(text: "no sender listens at \(path). Start it on the cockpit's machine, or see its log")
        }
        var options = WebClient.Options(maxResponseBytes: 256 << 20)
        (options.socket, options.timeoutMilliseconds) = (path, 2 * Int(Self.timeout))
        let response = try WebClient.response(
            to: "http://localhost\(target)", post: body, options, clock: TrustedClock.monotonic)
        if response.status != 200 { throw TextFailure(text: String(decoding: response.body, as: UTF8.self)) }
        return response.body
    }
}

extension SampleAction {
    fileprivate var encoded: [UInt8] {
        let texts = [destination, playbook, arm] + parameters.flatMap { [$0.key, $0.value] }
        return Array("[\(texts.map(\.quotedJSON).joined(separator: ","))]".utf8)
    }

    fileprivate init?(encoded: [UInt8]) {
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        let texts = encoded.withUnsafeBytes { document.read($0)?.children.compactMap(\.text) } ?? []
        guard texts.count >= 3 else { return nil }
        let pairs = stride(from: 4, to: texts.count, by: 2).map { (texts[$0 - 1], texts[$0]) }
        self.init(destination: texts[0], playbook: texts[1], arm: texts[2], parameters: Dictionary(pairs) { $1 })
    }
}
