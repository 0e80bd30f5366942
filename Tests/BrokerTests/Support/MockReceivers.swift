// Runs the strict mock receivers in Tests/Receivers, and reads what they have received.
import Foundation
import TestSupport

final class MockReceivers {
    /// How a receiver behaves. Tests/Receivers/receivers.py describes the fields.
    struct Mode: Encodable {
        var dead = false
        var faults: [String] = []
        var every = 1
        var enforcesRetryAfter = true
        var fast = false
        var secrets = [MockReceivers.secret]
    }

    struct Event: Decodable, Equatable {
        var customer: String
        var id: String
        /// The event's time in seconds since 1970. It identifies the event even if the vendor's format has no id.
        var second: Int
        var body: String
    }

    struct Profile: Decodable {
        var customer: String
        var tier: String?
        var tags: [String: Bool]
    }

    struct Request: Decodable {
        /// Whether the receiver acted on the request, even if the sender never saw the response.
        var taken: Bool
        var fault: String?
        var violation: String?
        var events: [Event]
        var profiles: [Profile]
        var text: String
    }

    static let secret = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
    static let nextSecret = "whsec_ICEiIyQlJicoKSorLC0uLzAxMjM0NTY3"
    static let chats = ["dingtalk", "wecom", "feishu", "slack"]
    static let marketingSystems = ["klaviyo", "customerio", "segment", "braze"]
    private static let paths = [
        "webhook": "/hook/hush-token", "dingtalk": "/robot/send?access_token=hush-token",
        "wecom": "/cgi-bin/webhook/send?key=hush-token", "feishu": "/open-apis/bot/v2/hook/hush-token",
        "slack": "/services/hush-token",
    ]

    /// The kind of each receiver, by name.
    let kinds: [String: String]
    private let folder: TemporaryFolder
    private let child: BackgroundProcess
    private var ports: [String: Int] = [:]

    /// Returns the path of the Python interpreter that has the receivers' request validation libraries installed.
    static func python() throws -> String {
        let environment = Repository.root.appending(path: ".build/receivers")
        guard FileManager.default.fileExists(atPath: environment.appending(path: "requirements.txt").path) else {
            throw UnmetExpectation("the libraries that validate requests are not installed: run `make packages-test`")
        }
        return environment.appending(path: "bin/python").path
    }

    static func script(_ name: String) -> String { Repository.root.appending(path: "Tests/Receivers/\(name)").path }

    init(_ kinds: [String: String]) throws {
        let folder = try TemporaryFolder()
        (self.kinds, self.folder) = (kinds, folder)
        child = try BackgroundProcess(
            MockReceivers.python(),
            ["-B", MockReceivers.script("receivers.py"), folder.url.path] + kinds.map { "\($0.key)=\($0.value)" },
            environment: ProcessInfo.processInfo.environment, log: folder.url("output"))
        try wait(for: "the mock receivers to start", context: text("output")) {
            ports = (try? JSONDecoder().decode([String: Int].self, from: Data(text("ports").utf8))) ?? [:]
            return !ports.isEmpty
        }
        for name in kinds.keys { try set(name, Mode()) }
    }

    private func text(_ file: String) -> String { (try? String(contentsOf: folder.url(file), encoding: .utf8)) ?? "" }

    func set(_ name: String, _ mode: Mode) throws {
        let (encoder, file) = (JSONEncoder(), folder.url("\(name).mode"))
        encoder.keyEncodingStrategy = .convertToSnakeCase
        try encoder.encode(mode).write(to: file, options: .atomic)
        try wait(for: "\(name) to change its mode", context: text("output")) {
            !FileManager.default.fileExists(atPath: file.path)
        }
    }

    /// Returns the `destinations` entry for a receiver. `options` holds additional fields in YAML flow style.
    func destination(_ name: String, _ options: String = "", secrets: [String] = [MockReceivers.secret]) throws
        -> String
    {
        func stored(_ value: String) throws -> String {
            let path = try folder.write(value + "\n", to: UUID().uuidString)
            chmod(path, 0o600)
            return "{ file: \"\(path)\" }"
        }
        guard let kind = kinds[name], let port = ports[name] else { throw UnmetExpectation("no receiver \(name)") }
        let url = try stored("http://127.0.0.1:\(port)\(MockReceivers.paths[kind] ?? "")")
        var fields = ["name: \(name)", "kind: \(kind)", "url: \(url)"]
        if kind == "webhook" { fields.append("secrets: [\(try secrets.map(stored).joined(separator: ", "))]") }
        if kind == "dingtalk" || kind == "feishu" { fields.append("secret: \(try stored("SEChush-chat"))") }
        if kind == "customerio" { fields.append("site_id: \(try stored("hush-site"))") }
        if MockReceivers.marketingSystems.contains(kind) { fields.append("key: \(try stored("hush-key"))") }
        if MockReceivers.chats.contains(kind) { fields.append("digest: 1s") }
        return "{ \((fields + (options.isEmpty ? [] : [options])).joined(separator: ", ")) }"
    }

    /// Secret strings that may appear only in requests.
    var confidentialTexts: [String] {
        ["hush-", String(MockReceivers.secret.dropFirst(6))]
            + ["hush-key:", "hush-site:hush-key"].map { Data($0.utf8).base64EncodedString() }
            + ports.values.map { "127.0.0.1:\($0)" }
    }

    /// Returns the complete lines of a receiver's log.
    func lines(_ name: String) throws -> [Data] {
        try Data(contentsOf: folder.url("\(name).log")).split(separator: 0x0A, omittingEmptySubsequences: false)
            .dropLast()
    }

    /// Returns a receiver's requests in arrival order. Throws if the receiver found any of them invalid.
    func requests(_ name: String) throws -> [Request] {
        let requests = try lines(name).map { try JSONDecoder().decode(Request.self, from: Data($0)) }
        if let violation = requests.compactMap(\.violation).first { throw UnmetExpectation("\(name): \(violation)") }
        return requests
    }

    /// Returns the requests that the receiver acted on.
    func taken(_ name: String) throws -> [Request] { try requests(name).filter(\.taken) }
    func events(_ name: String) throws -> [Event] { try taken(name).flatMap(\.events) }
}
