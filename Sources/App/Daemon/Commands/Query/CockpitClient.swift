// Sends HTTP requests to the cockpit on this machine through its Unix socket.
import Cockpit
import HTTPClient
import HTTPServer
import Model
import Settings
import Telemetry
import Worker

struct CockpitFailure: Error {
    var text: String
}

struct CockpitClient {
    struct Answer {
        var status: Int
        var body: [UInt8]

        var text: String { String(decoding: body, as: UTF8.self) }
    }

    private let configuration: Configuration
    private static let mostBytes = 1 << 30
    /// The timeout of one request, in milliseconds.
    private static let patience = 120_000

    init(_ configuration: Configuration) { self.configuration = configuration }

    private var socket: String { configuration.settings.cockpit.socket.value }

    /// Whether a cockpit accepts connections on the socket.
    var isAnswered: Bool { LocalSocket.isAnswered(socket) }

    /// Explains why the cockpit cannot be reached.
    var whyNot: String {
        LocalSocket.isForbidden(socket) ? "this user may not open \(socket)" : "no cockpit is running on this machine"
    }

    func ask(_ question: HTTPRequest) throws(CockpitFailure) -> Answer {
        guard isAnswered else {
            throw CockpitFailure(
                text:
                    "cannot reach the cockpit at \(socket): start it (systemctl start rfmd-cockpit, or rfmd cockpit), or run this command as a user who may open the socket"
            )
        }
        var options = WebClient.Options(mostBytes: CockpitClient.mostBytes)
        (options.socket, options.mostMilliseconds) = (socket, CockpitClient.patience)
        let parameters = question.parameters.sorted { $0.key < $1.key }.map {
            "\(CockpitClient.encoded($0.key))=\(CockpitClient.encoded($0.value))"
        }
        let path = question.path.split(separator: "/").map { CockpitClient.encoded(String($0)) }.joined(separator: "/")
        let url = "http://localhost/\(path)?\(parameters.joined(separator: "&"))"
        do throws(WebClient.Failure) {
            let answer = try WebClient.answer(
                to: url, post: question.method == "POST" ? question.body : nil, options,
                clock: TrustedClock.monotonic)
            return Answer(status: answer.status, body: answer.body)
        } catch { throw CockpitFailure(text: "the cockpit at \(socket): \(error.text)") }
    }

    private static func encoded(_ text: String) -> String {
        let plain = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~".utf8)
        let digits = Array("0123456789ABCDEF")
        return text.utf8.map { byte in
            plain.contains(byte)
                ? String(UnicodeScalar(byte)) : "%\(digits[Int(byte >> 4)])\(digits[Int(byte & 15)])"
        }.joined()
    }
}
