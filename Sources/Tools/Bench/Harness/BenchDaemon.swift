// Runs the daemon as a user would: this executable as a child process, configured with one input topic.
import Glibc
import KafkaTransport
import Model
import SnapshotStore
import Worker

final class BenchDaemon {
    static let partitions = 4
    /// The settings of `rfmd init` that a direct input can have too, apart from the profiles and the snapshots' copies.
    static let initSettings = "visitors: { keep: 30d }\nservices: [daemon]\n"
    /// The settings with which `rfmd init` sends every record through the intake.
    static let intakeSettings = "identity: {}\nerasure: { within: 30d }\n"

    /// One of several machines that keep their state in Kafka, and share no folder.
    struct Host {
        var instance: String
        var folder: String
    }

    let process: ChildProcess
    private let log: String
    let configuration: String
    /// The Unix socket that this configuration assigns to the cockpit (rfmd's web UI and query API).
    let socket: String
    private let offsets: GroupOffsets
    /// The offsets in the topics between the intake and the shards, if the daemon has an intake.
    private var innerOffsets: [GroupOffsets] = []

    /// Starts a daemon with one worker that processes `topic` exactly once. `name` is used as the consumer group and as
    /// the output topic prefix. It defaults to `topic`. The preset is `four-tier`, or with `isAdaptive` it is `adaptive`,
    /// whose fit must have been published. With `intakeShards`, the intake passes the records on to so many shards.
    /// `extraYAML` is appended to the configuration.
    init(
        _ topic: String, as name: String? = nil, isAdaptive: Bool = false, intakeShards: Int? = nil,
        extraYAML: String = "", emitFrom: String = "earliest", properties: String = "", writesProfiles: Bool = false,
        host: Host? = nil, _ broker: BenchBroker
    ) throws(TextFailure) {
        let name = name ?? topic
        let files = "\(broker.folder.path)/\(host?.folder ?? name)"
        (configuration, socket, log) = (files + ".yaml", files + ".socket", files + ".log")
        let preset = "preset: \(isAdaptive ? "adaptive" : "four-tier")\nemit_from: \(emitFrom)\n"
        let intake = intakeShards.map { BenchDaemon.intakeSettings + "partitions: \($0)\n" } ?? ""
        let kafka = "kafka: { bootstrap: \"\(broker.bootstrap)\", group: \(name), properties: { \(properties) } }\n"
        let local = """
            instance: \(host?.instance ?? "bench")
            snapshots: { folder: \(files), in_kafka: \(host != nil) }
            cockpit: { listen: "127.0.0.1:0", socket: "\(socket)" }

            """
        try BenchBroker.write(
            BenchDaemon.yaml(topic, name, writesProfiles) + local + kafka + preset + intake + extraYAML,
            to: configuration)
        unlink(log)
        process = try ChildProcess("/proc/self/exe", ["run", "--config", configuration], log: log)
        func watch(_ topic: String, _ group: String, _ partitions: Int) throws(TextFailure) -> GroupOffsets {
            try GroupOffsets(broker.bootstrap, group: group, topic: topic, partitions: partitions)
        }
        offsets = try watch(topic, intakeShards == nil ? name : "\(name)-intake", BenchDaemon.partitions)
        if let intakeShards {
            // A merge passes through the events topic, then the relay topic, and then the events topic again.
            let events = try watch("\(name).events", name, intakeShards)
            innerOffsets = [events, try watch("\(name).relay", "\(name)-intake", intakeShards), events]
        }
    }

    /// True if the shards have committed everything that the intake has passed on.
    func isDrained() -> Bool { innerOffsets.allSatisfy { $0.isAtEnd() } }

    /// Returns the sum of the committed offsets. Throws if the daemon has exited.
    func committedCount() throws(TextFailure) -> Int {
        try requireRunning()
        return offsets.sum()
    }

    func isReady() throws(TextFailure) -> Bool { try hasLogged("code=ready") }

    func runsIntake() throws(TextFailure) -> Bool { try hasLogged("code=intake_started") }

    private func hasLogged(_ text: String) throws(TextFailure) -> Bool {
        try requireRunning()
        return BenchBroker.lines(of: log).contains { $0.contains(text) }
    }

    func requireRunning() throws(TextFailure) {
        if !process.isRunning() {
            throw TextFailure(text: "the daemon exited: \(BenchBroker.lastLine(of: log))")
        }
    }

    func startCockpit() throws(TextFailure) -> ChildProcess {
        try ChildProcess("/proc/self/exe", ["cockpit", "--config", configuration], log: "\(configuration).cockpit.log")
    }

    func stop() -> ChildProcess.Usage { process.wait(after: SIGTERM) }

    /// Returns the number of emitted events, which the daemon logs when it stops.
    func emittedEventCount() throws(TextFailure) -> Double {
        let last = BenchBroker.lastLine(of: log)
        let word = last.split(separator: " ").first { $0.hasPrefix("events=") }
        guard let number = word.flatMap({ Double($0.dropFirst("events=".count)) }) else {
            throw TextFailure(text: "the daemon did not shut down cleanly: \(last)")
        }
        return number
    }

    /// Creates an input topic with a random name, and one more topic for each of `suffixes`. With `usesLogAppendTime`,
    /// the broker sets the timestamps of the input records. Retries for 60 s, because a broker does not respond while
    /// it is starting.
    static func makeTopic(
        _ broker: BenchBroker, usesLogAppendTime: Bool = false, _ suffixes: [String] = []
    ) throws(TextFailure) -> String {
        let topic = "rfmd-bench-\(UInt32.random(in: 0 ... .max))"
        broker.topicPrefixes.append(topic)
        let deadline = Machine.seconds() + 60
        while true {
            do throws(TransportFailure) {
                let admin = try ClientOptions(bench: broker.bootstrap).admin()
                try admin.create(
                    ([topic] + suffixes.map { "\(topic).\($0)" }).map {
                        TopicSpecification(
                            name: $0, partitions: Int32(partitions),
                            configuration: usesLogAppendTime && $0 == topic
                                ? [("message.timestamp.type", "LogAppendTime")] : [])
                    })
                return topic
            } catch {
                if Machine.seconds() > deadline { throw TextFailure(text: "\(broker.bootstrap): \(error.text)") }
                Machine.pause(milliseconds: 200)
            }
        }
    }

    private static func yaml(_ topic: String, _ name: String, _ profiles: Bool) -> String {
        let outputs = [
            "tier", "lifecycle", "warnings", "downgrades", "tags", "dead_letters", "journal", "versions", "events",
            "intake", "identity", "requests", "relay", "erased", "profiles", "snapshots", "health",
        ]
        .map { "\($0): \(name).\($0)" }.joined(separator: ", ")
        return """
            inputs: [ { topic: \(topic) } ]
            time: { clock: event }
            outputs: { profiles: \(profiles), topics: { \(outputs) } }

            """
    }
}
