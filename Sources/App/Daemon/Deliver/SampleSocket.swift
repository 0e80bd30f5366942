// Lets the cockpit have the sender deliver a sample action, because only the sender has the destinations' secrets.
// The sender's TCP address has no authentication, so this uses a Unix socket in the sender's folder instead.
import Cockpit
import Delivery
import HTTPClient
import HTTPServer
import Intake
import Model
import Worker

struct SampleSocket {
    private let path: String

    /// How long a receiver may take, in ms. The page gives up on a whole test after 30 s.
    private static let timeout: Int64 = 10_000

    init(in folder: String) { path = "\(folder)/samples.socket" }

    /// The sender's side. A request names a destination, and can choose neither a URL nor a customer.
    func listen(find: @escaping @Sendable (_ name: String) -> Destination?) throws(HTTPFailure) -> HTTPServer {
        try HTTPServer(socket: path, .init(acceptsPosts: true)) { request in
            guard let sample = SampleAction(encoded: request.body) else { return HTTPResponse(400, "invalid request") }
            guard var destination = find(sample.destination), destination.kind != .postgres else {
                return HTTPResponse(404, "the sender does not know this destination yet. Run 'rfmd reload'")
            }
            destination.timeout = min(destination.timeout, Self.timeout)
            let verdict = destination.sendSampleAction(
                of: .init(playbook: sample.playbook, arm: sample.arm), parameters: sample.parameters,
                now: TrustedClock.systemClocks().real)
            // A chat bot accepts at most one message a second.
            if destination.kind.isChat { TrustedClock().sleep(1_100) }
            let problem = destination.problem(withSample: verdict, type: .actionDue)
            return problem.map { HTTPResponse(502, "\($0.reason). \($0.advice)") } ?? HTTPResponse(200, "")
        }
    }

    /// The cockpit's side. It returns once the destination has accepted the sample.
    func send(_ sample: SampleAction) throws(TextFailure) {
        var options = WebClient.Options(maxResponseBytes: 4_096)
        (options.socket, options.timeoutMilliseconds) = (path, 2 * Int(Self.timeout))
        guard LocalSocket.isListening(path) else {
            throw TextFailure(text: "no sender listens at \(path). Start it on the cockpit's machine, or see its log")
        }
        let response = try WebClient.response(
            to: "http://localhost/", post: sample.encoded, options, clock: TrustedClock.monotonic)
        if response.status != 200 { throw TextFailure(text: String(decoding: response.body, as: UTF8.self)) }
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
