// Isolates one test on a cluster or an embedded log, with its own consumer group, input and output topics, snapshot
// folder and configuration.
import Foundation
import TestSupport
import Worker

/// A record that was read from a topic.
struct StoredRecord {
    var partition: TopicPartition
    var offset: Int64
    var timestamp: Int64?
    var key: [UInt8]?
    var value: [UInt8]?
    var headers: [RecordHeader]

    var valueText: String { String(decoding: value ?? [], as: UTF8.self) }

    /// Returns the value from the first `marker` onwards. Foundation's string search is too slow for whole topics.
    func valueText(from marker: String) -> String? {
        let text = valueText
        return text.withCString { strstr($0, marker).map { String(cString: $0) } }
    }

    func header(_ name: String) -> String? {
        headers.first { $0.name == name }?.value.map { String(decoding: $0, as: UTF8.self) }
    }
}

/// The topics, consumer group and snapshot folder of one test. The fixture starts daemons that use these, and reads the
/// daemons' output.
final class DaemonFixture {
    let store: TopicStore
    let name: String
    let inputs: [String]
    let partitions: Int32
    let folder: TemporaryFolder
    /// The ladders (customer segmentations) that the test defines on top of the preset's. Each has its own output
    /// topic.
    let addedLadders: [String]

    var group: String { name }
    var brokers: any Brokers { store.brokers(group: group) }
    var cluster: TestCluster {
        guard case .kafka(let cluster) = store else { preconditionFailure("use `brokers`, or the trait `.needsKafka`") }
        return cluster
    }
    var outputs: OutputTopics {
        var ladders: [String: String] = [:]
        for ladder in ["tier", "lifecycle"] + addedLadders { ladders[ladder] = "\(name).\(ladder)" }
        var topics = OutputTopics(
            ladders: ladders, warnings: "\(name).warnings", deadLetters: "\(name).dead-letters",
            journal: "\(name).journal",
            versions: "\(name).versions")
        (topics.events, topics.intake) = ("\(name).mapped", "\(name).intake")
        (topics.downgrades, topics.tags) = ("\(name).downgrades", "\(name).tags")
        (topics.actions, topics.trials) = ("\(name).actions", "\(name).trials")
        (topics.identity, topics.requests) = ("\(name).identity", "\(name).requests")
        (topics.relay, topics.erased) = ("\(name).relay", "\(name).erased")
        (topics.profiles, topics.snapshots) = ("\(name).profiles", "\(name).snapshots")
        topics.health = "\(name).health"
        return topics
    }
    /// True if the test's rules delay downgrades with a grace period. The pending-downgrades topic then counts as an
    /// event topic.
    var hasGrace = false
    var hasTags = false
    var hasPlaybooks = false
    /// Adds the topic names that the `identity` setting needs. The test must still enable the feature itself.
    var hasIdentity = false
    /// Adds the topic names that the `erasure` setting needs. The test must still enable the feature itself.
    var hasErasure = false
    var hasProfiles = false
    /// Adds the name of the topic for the copies of snapshots. `Options.snapshotsInKafka` turns them on.
    var hasCopies = false
    /// Adds the name of the topic for the group's health. The key `services` turns it on.
    var hasHealth = false
    var eventTopics: [String] {
        outputs.ladders.values.sorted() + [outputs.warnings] + (hasGrace ? [outputs.downgrades] : [])
            + (hasTags ? [outputs.tags] : []) + (hasPlaybooks ? [outputs.actions, outputs.trials] : [])
            + (hasIdentity || hasErasure ? [outputs.identity] : [])
    }

    /// If `createsInputs` is true, creates any missing `inputs` as topics with unlimited retention.
    convenience init(
        _ label: String, on transport: Transport = .current, cluster: TestCluster? = nil, inputs: [String]? = nil,
        partitions: Int32 = 2, ladders: [String] = [], createsInputs: Bool = true
    ) throws {
        let store = try cluster.map(TopicStore.kafka) ?? TopicStore(transport)
        try self.init(label, store, inputs: inputs, partitions: partitions, ladders: ladders)
        if createsInputs {
            try brokers.create(self.inputs, partitions: partitions, configuration: [("retention.ms", "-1")])
        }
    }

    private init(_ label: String, _ store: TopicStore, inputs: [String]?, partitions: Int32, ladders: [String]) throws {
        self.store = store
        name = "\(label)-\(UUID().uuidString.prefix(6).lowercased())"
        self.inputs = inputs ?? ["\(name).events"]
        self.partitions = partitions
        addedLadders = ladders
        folder = try TemporaryFolder()
    }

    deinit { if case .kafka(let cluster) = store { cluster.discardTopics(withPrefix: "\(name).") } }

    /// Returns a fixture for a second run on the same inputs, with a group and outputs of its own.
    func baseline() throws -> DaemonFixture {
        try DaemonFixture("baseline", store, inputs: inputs, partitions: partitions, ladders: addedLadders)
    }

    struct Options {
        var instance = "a"
        var clock = "event"
        var emitFrom: String? = "earliest"
        var snapshotEvery = "1s"
        var snapshotsKept = 2
        var snapshotFolder: String?
        var snapshotsInKafka = false
        /// Additional YAML, such as ladders and warnings.
        var extraYAML = ""
        var inputYAML: String?
        var preset = "four-tier"
        var properties: [(String, String)] = [
            ("session.timeout.ms", "6000"), ("heartbeat.interval.ms", "1000"), ("transaction.timeout.ms", "10000"),
        ]
        var bootstrap: String?
        var group: String?
    }

    func yaml(_ configure: (inout Options) -> Void = { _ in }) -> String {
        var options = Options()
        configure(&options)
        var optional: [String: String] = [:]
        if hasIdentity || hasErasure { optional = ["identity": outputs.identity, "requests": outputs.requests] }
        if hasIdentity { optional["relay"] = outputs.relay }
        if hasErasure { optional["erased"] = outputs.erased }
        if hasProfiles { optional["profiles"] = outputs.profiles }
        if hasHealth { optional["health"] = outputs.health }
        if hasCopies { optional["snapshots"] = outputs.snapshots }
        let topics = [
            "dead_letters": outputs.deadLetters, "journal": outputs.journal, "versions": outputs.versions,
            "warnings": outputs.warnings, "events": outputs.events, "intake": outputs.intake,
            "downgrades": outputs.downgrades,
        ]
        .merging(optional) { $1 }
        .merging(hasTags ? ["tags": outputs.tags] : [:]) { $1 }
        .merging(hasPlaybooks ? ["actions": outputs.actions, "trials": outputs.trials] : [:]) { $1 }
        .merging(outputs.ladders.filter { options.preset != "none" || addedLadders.contains($0.key) }) { $1 }
        return """
            instance: \(options.instance)
            \(storeYAML(options))
            inputs:
            \(options.inputYAML ?? inputs.map { "  - { topic: \($0) }" }.joined(separator: "\n"))
            time: { clock: \(options.clock) }
            preset: \(options.preset)
            outputs: { \(hasProfiles ? "profiles: true, " : "")topics: { \(topics.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(separator: ", ")) } }
            snapshots: { folder: \(options.snapshotFolder ?? folder.url.path), every: \(options.snapshotEvery), keep: \(options.snapshotsKept)\(options.snapshotsInKafka ? ", in_kafka: true" : "") }
            \(options.emitFrom.map { "emit_from: \($0)" } ?? "")
            \(options.extraYAML)

            """
    }

    /// Returns the settings that say where the topics are.
    func storeYAML(_ options: Options = Options()) -> String {
        let group = options.group ?? group
        if brokers.isEmbedded { return "data: \(brokers.address)\nkafka: { group: \(group) }" }
        let properties = options.properties.map { "\($0.0): \"\($0.1)\"" }.joined(separator: ", ")
        let bootstrap = options.bootstrap ?? brokers.address
        return "kafka: { bootstrap: \"\(bootstrap)\", group: \(group), properties: { \(properties) } }"
    }

    func startDaemon(
        _ configure: (inout Options) -> Void = { _ in }, arguments: [String] = [], fault: PlannedFault? = nil
    ) throws -> DaemonProcess {
        try startDaemon(yaml: yaml(configure), arguments: arguments, fault: fault)
    }

    func startDaemon(yaml: String, arguments: [String] = [], fault: PlannedFault?) throws -> DaemonProcess {
        guard brokers.isEmbedded, var variables = try fault?.environment else {
            return try DaemonProcess(yaml, arguments: arguments, fault: fault)
        }
        variables["LD_PRELOAD"] = try Self.logFaults.path()
        return try DaemonProcess(yaml, arguments: arguments, variables: variables)
    }

    private static let logFaults = PreloadLibrary("Tests/BrokerTests/Support/log-faults.c", libraries: ["-lrdkafka"])

    /// How to run two shards side by side. On Kafka that takes two daemons. A log has only one, which gets two workers.
    var sharing: (instances: [String], setting: String, status: String) {
        brokers.isEmbedded
            ? (["one"], "workers: 2", "running; ") : (["one", "two"], "", "running; 1 shard, ")
    }

    func producer() throws -> any RecordProducer {
        try brokers.isEmbedded ? LogProducer(brokers) : TestProducer(cluster.bootstrap)
    }

    // MARK: Reading

    /// Returns every committed record of a topic, partition by partition.
    func read(_ topic: String, partitions: Int32? = nil) throws -> [StoredRecord] {
        let reader = try brokers.reader()
        defer { reader.close() }
        return try read(topic, partitions: partitions ?? self.partitions, reader)
    }

    private func read(_ topic: String, partitions: Int32, _ reader: any TopicReader) throws -> [StoredRecord] {
        var records: [StoredRecord] = []
        for index in 0..<partitions {
            let partition = TopicPartition(topic: topic, partition: index)
            let (first, end) = try reader.rangeAwaitingLeader(of: partition)
            try reader.read(
                partition, from: first, end: end, progress: {},
                body: { (raw: RawRecord) throws(TransportFailure) in
                    records.append(
                        StoredRecord(
                            partition: partition, offset: raw.offset, timestamp: raw.timestamp,
                            key: raw.key.map { [UInt8]($0) },
                            value: raw.value.map { [UInt8]($0) }, headers: reader.headers(of: raw)))
                })
        }
        return records
    }

    /// Returns all output events.
    func events() throws -> [StoredRecord] {
        let reader = try brokers.reader()
        defer { reader.close() }
        return try eventTopics.flatMap { try read($0, partitions: partitions, reader) }
    }

    /// Returns a function that reads a group's offsets. It returns nil while Kafka cannot tell them.
    func committedOffsets(of group: String) throws -> ([TopicPartition]) throws -> [TopicPartition: Int64]? {
        if brokers.isEmbedded { return try store.brokers(group: group).reader().committed }
        return try GroupOffsetClient(cluster.bootstrap, group: group).committed
    }

    /// Waits until the group has committed up to the end offset of every input partition. Calls `onEachPoll` before
    /// each check. Fails if no offset advances for `seconds`.
    func awaitDrained(
        _ daemon: DaemonProcess, group: String? = nil, inputs: [String]? = nil, seconds: Double = 120,
        onEachPoll: () throws -> Void = {}
    ) throws {
        let committedOffsets = try committedOffsets(of: group ?? self.group)
        let reader = try brokers.reader()
        defer { reader.close() }
        let all = (inputs ?? self.inputs).flatMap { topic in
            (0..<partitions).map { TopicPartition(topic: topic, partition: $0) }
        }
        let endOffsets = try Dictionary(
            uniqueKeysWithValues: all.map { ($0, try reader.rangeAwaitingLeader(of: $0).end) })
        var last: [TopicPartition: Int64] = [:]
        try wait(
            for: "everything to be committed", seconds: seconds, progress: Int(last.values.reduce(0, +)),
            context:
                "end offsets \(endOffsets)\ncommitted \(last)\nstatus \(daemon.status)\n\(daemon.log.suffix(4_000))"
        ) {
            try onEachPoll()
            guard let committed = try committedOffsets(all) else { return false }
            last = committed
            return endOffsets.allSatisfy { (committed[$0] ?? 0) == $1 }
        }
    }

    /// Waits until the output events satisfy `condition`.
    func awaitEvents(
        _ description: String, _ daemon: DaemonProcess, seconds: Double = 60, _ condition: ([StoredRecord]) -> Bool
    ) throws {
        try wait(for: description, seconds: seconds, context: "\(daemon.status)\n\(daemon.log.suffix(4_000))") {
            condition(try events())
        }
    }
}

extension Brokers {
    var isEmbedded: Bool { !terms.describesCluster }
}
