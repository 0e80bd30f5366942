// Runs temporary KRaft brokers from $KAFKA_HOME on free loopback ports, and stops them by process id.
import Foundation
import KafkaTransport
import Synchronization
import TestSupport
import Worker

enum Kafka {
    static let home = ProcessInfo.processInfo.environment["KAFKA_HOME"].flatMap { $0.isEmpty ? nil : $0 }
    static let skipReason: String =
        "no broker: to run these tests, set KAFKA_HOME to a Kafka distribution (tested with 4.3.1 and Java 17)"

    /// The broker that most tests share. Tests/run.py starts one for all its processes. Otherwise it is started on first use.
    static let shared = Shared()

    final class Shared: Sendable {
        private let cluster = Mutex<TestCluster?>(nil)

        func get() throws -> TestCluster {
            try cluster.withLock { cluster in
                if let cluster { return cluster }
                let port = ProcessInfo.processInfo.environment["RFMD_TEST_BROKER_PORT"].flatMap { Int($0) }
                let new = try port.map { try TestCluster(runningAt: $0) } ?? TestCluster(brokers: 1)
                try new.start()
                cluster = new
                return new
            }
        }
    }

    static func tool(_ name: String, _ arguments: [String], input: String = "") throws -> Command {
        try Command.run("\(home ?? "")/bin/\(name)", arguments, input: Data(input.utf8))
    }
}

/// A cluster of one broker, or of three brokers with a replication factor of 3.
final class TestCluster: @unchecked Sendable {
    private let folder: TemporaryFolder
    private let ports: [(client: Int, controller: Int)]
    private var brokers: [BackgroundProcess?]
    private let replicas: Int
    /// If set, each broker runs on its own host in this network.
    private let network: TestNetwork?
    /// The SASL port of a single-broker cluster. Clients must authenticate as the user `rfmd` with a password. Each
    /// connection expires after 3 s, so the client must reconnect.
    private let saslPort: Int
    private var password: String?
    /// Further broker properties.
    private var settings: [(String, String)]
    /// A Java source file that starts each broker, in place of Kafka's script.
    var mainProgram: String?

    var count: Int { ports.count }
    var bootstrap: String { ports.indices.map { "\(address($0)):\(ports[$0].client)" }.joined(separator: ",") }
    var options: ClientOptions { ClientOptions(bootstrap: bootstrap, group: "tests", instance: "tests") }

    var saslBootstrap: String { "127.0.0.1:\(saslPort)" }

    /// Settings with which brokers delete and compact segments almost immediately.
    static let fastCleanup = [
        "retention.check.interval", "cleaner.backoff", "initial.task.delay", "segment.delete.delay",
    ]
    .map { ("log.\($0).ms", "500") }

    init(brokers count: Int, network: TestNetwork? = nil, password: String? = nil, settings: [(String, String)] = [])
        throws
    {
        self.network = network
        self.settings = settings
        folder = try TemporaryFolder()
        (saslPort, self.password) = (try reservePort(), password)
        ports = try (0..<count).map { _ in (try reservePort(), try reservePort()) }
        brokers = Array(repeating: nil, count: count)
        replicas = min(count, 3)
        let id = TestCluster.randomClusterID()
        for broker in 0..<count {
            let path = try folder.write(properties(broker), to: "broker-\(broker).properties")
            let format = try Kafka.tool("kafka-storage.sh", ["format", "-t", id, "-c", path])
            guard format.status == 0 else {
                throw UnmetExpectation("cannot format the broker's storage: \(format.errorText)\(format.outputText)")
            }
        }
    }

    /// Uses a loopback broker that another process owns. A test cannot stop or signal it.
    fileprivate init(runningAt port: Int) throws {
        folder = try TemporaryFolder()
        ports = [(client: port, controller: 0)]
        brokers = []
        replicas = 1
        network = nil
        saslPort = 0
        settings = []
    }

    func dataFolder(_ broker: Int) -> String { folder.url("data-\(broker)").path }

    static func host(_ broker: Int) -> String { "broker-\(broker)" }

    private func address(_ broker: Int) -> String { network?.address(TestCluster.host(broker)) ?? "127.0.0.1" }

    private func properties(_ broker: Int) throws -> String {
        let voters = ports.enumerated().map { "\($0 + 1)@\(address($0)):\($1.controller)" }.joined(separator: ",")
        let lines: [(String, String)] = [
            ("node.id", "\(broker + 1)"),
            (
                "listeners",
                "PLAINTEXT://\(address(broker)):\(ports[broker].client),CONTROLLER://\(address(broker)):\(ports[broker].controller)"
            ),
            ("advertised.listeners", "PLAINTEXT://\(address(broker)):\(ports[broker].client)"),
            ("controller.quorum.voters", voters), ("log.dirs", dataFolder(broker)),
            ("default.replication.factor", "\(replicas)"), ("min.insync.replicas", replicas == 3 ? "2" : "1"),
            ("offsets.topic.replication.factor", "\(replicas)"),
            ("transaction.state.log.replication.factor", "\(replicas)"),
            ("transaction.state.log.min.isr", replicas == 3 ? "2" : "1"),
        ]
        let all = (password.map { withPassword($0, lines) } ?? lines) + settings
        return try Repository.text("Tests/broker.properties") + all.map { "\($0.0)=\($0.1)\n" }.joined()
    }

    private func withPassword(_ password: String, _ lines: [(String, String)]) -> [(String, String)] {
        lines.map { name, value in
            name.hasSuffix("listeners") ? (name, "\(value),SASL_PLAINTEXT://127.0.0.1:\(saslPort)") : (name, value)
        } + [
            (
                "listener.security.protocol.map",
                "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT"
            ),
            ("sasl.enabled.mechanisms", "PLAIN"), ("connections.max.reauth.ms", "3000"),
            (
                "listener.name.sasl_plaintext.plain.sasl.jaas.config",
                "org.apache.kafka.common.security.plain.PlainLoginModule required user_rfmd=\"\(password)\";"
            ),
        ]
    }

    /// Changes the password and restarts the broker to apply it.
    func setPassword(_ new: String) throws {
        password = new
        _ = try folder.write(properties(0), to: "broker-0.properties")
        try stop(0, with: SIGTERM)
        try start()
    }

    /// Replaces the further properties of a single broker. They apply from its next start.
    func setSettings(_ new: [(String, String)]) throws {
        settings = new
        _ = try folder.write(properties(0), to: "broker-0.properties")
    }

    /// Starts the brokers that are not running and waits until all of them respond.
    func start() throws {
        for broker in brokers.indices where !(brokers[broker]?.process.isRunning ?? false) { try launch(broker) }
        try waitUntilReady()
    }

    private func launch(_ broker: Int) throws {
        var environment = ProcessInfo.processInfo.environment
        environment["LOG_DIR"] = folder.url("logs").path
        environment["KAFKA_HEAP_OPTS"] = "-Xms128m -Xmx512m"
        var command = (
            program: "\(Kafka.home ?? "")/bin/kafka-server-start.sh",
            arguments: [folder.url("broker-\(broker).properties").path]
        )
        if let mainProgram {
            let java = [
                "java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-cp", "\(Kafka.home ?? "")/libs/*", mainProgram,
            ]
            command = ("/usr/bin/env", java + command.arguments)
        }
        if let network {
            command = network.command(on: TestCluster.host(broker), command.program, command.arguments)
        }
        brokers[broker] = try BackgroundProcess(
            command.program, command.arguments, environment: environment, log: folder.url("broker-\(broker).log"))
    }

    private func waitUntilReady() throws {
        let admin = try KafkaAdmin(options)
        defer { admin.close() }
        let probe = brokers.isEmpty ? "probe" : "probe-\(UUID().uuidString)"
        // A fully replicated topic can be created only after every broker has joined.
        try wait(for: "the brokers at \(bootstrap)", seconds: 180, context: self.log) {
            do throws(TransportFailure) {
                try admin.create([TopicSpecification(name: probe, partitions: 1, configuration: [])])
                return true
            } catch { return false }
        }
    }

    /// Waits until all replicas of every partition are in sync. After that, it is safe to kill the next broker.
    func awaitInSync(seconds: Double = 90) throws {
        try wait(for: "replicas in sync", seconds: seconds, context: self.log) {
            try minInSyncReplicas(bootstrap) == replicas
        }
    }

    private var log: String {
        brokers.indices.map { broker in
            let text = (try? String(contentsOf: folder.url("broker-\(broker).log"), encoding: .utf8)) ?? ""
            return text.suffix(2_000).description
        }.joined(separator: "\n")
    }

    /// Sends SIGTERM or SIGKILL and waits until the process has exited.
    func stop(_ broker: Int, with signal: Int32) throws {
        guard let child = brokers[broker] else { return }
        child.signal(signal)
        _ = try child.waitForExit(seconds: 60, context: { self.log })
        brokers[broker] = nil
    }

    func signal(_ broker: Int, _ number: Int32) { brokers[broker]?.signal(number) }

    /// Copies the brokers' data and logs to `destination`.
    func copyFiles(to destination: URL) throws { try FileManager.default.copyItem(at: folder.url, to: destination) }

    deinit { for broker in brokers { broker?.signal(SIGKILL) } }

    func create(_ topics: [String], partitions: Int32, configuration: [(String, String)] = []) throws {
        try options.create(topics, partitions: partitions, configuration: configuration)
    }

    func delete(_ topic: String) throws { try options.delete(topic) }

    /// Keeps the broker of Tests/run.py small, because many clients fetch the list of all its topics.
    func discardTopics(withPrefix prefix: String) {
        guard brokers.isEmpty, let admin = try? KafkaAdmin(options) else { return }
        defer { admin.close() }
        try? admin.delete(admin.topics().keys.filter { $0.hasPrefix(prefix) })
    }

    func reader() throws -> PartitionReader {
        try PartitionReader(options, name: "tests-\(UUID().uuidString.prefix(8))")
    }

    /// Returns a cluster id: 16 random bytes in URL-safe Base64, as Kafka writes them.
    private static func randomClusterID() -> String {
        var bytes = withUnsafeBytes(of: UUID().uuid) { Data($0) }
        // A leading "-" would be parsed as an option.
        bytes[0] &= 0x7F
        return bytes.base64EncodedString().replacingOccurrences(of: "+", with: "-")
            .replacingOccurrences(of: "/", with: "_").replacingOccurrences(of: "=", with: "")
    }
}
