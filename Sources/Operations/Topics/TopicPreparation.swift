// Checks the input topics, and creates or checks rfmd's own topics, before any worker starts. Workers read some inputs
// directly. The others, called sources, first go through the intake, a stage that maps their records and repartitions
// them by customer. The journal is the topic that records each committed batch.
import Config
import Folders
import Glibc
import Intake
import Model
import Processes
import Rules
import Settings
import SnapshotStore
import Telemetry
import Worker

package struct TopicPreparation: Sendable {
    /// A problem that prevents start-up.
    package enum Problem: Error {
        case refused(String, Loss? = nil)
        /// The existing state cannot be taken over. Trying again would only repeat a long replay.
        case upgradeRefused(DaemonRefusal)
        /// A request to the brokers failed. The caller retries if the failure is retriable.
        case transport(TransportFailure)
    }

    /// A problem that does not prevent start-up.
    package struct Warning: Equatable {
        package var code: LogCode
        package var message: String
    }

    package struct Result {
        package var partitions: Int32
        /// The total partition count of the topics that the intake reads.
        package var sourcePartitions = 0
        /// The largest message that any input accepts, in bytes. It is capped so that rfmd can still produce such a
        /// message with dead-letter headers added.
        package var maxInputMessageBytes: Int
        /// The largest record batch that all output topics accept, in bytes.
        package var maxBatchBytes = Int.max
        package var warnings: [Warning] = []

        /// Raises `maxInputMessageBytes` to an input topic's `max.message.bytes`, because any of the topic's records
        /// may become a dead letter.
        mutating func updateMaxInputMessageBytes(_ configuration: [String: String]) {
            let largest = Int(configuration["max.message.bytes"] ?? "") ?? TopicPreparation.defaultMessageBytes
            maxInputMessageBytes = min(
                max(maxInputMessageBytes, largest), OutputMessage.maxBytes - Limits.deadLetterMarginBytes)
        }
    }

    /// The topics that workers read directly, excluding the intake's output topic.
    let inputs: [String]
    /// The topics that the intake reads, excluding those that rfmd creates.
    let sources: [String]
    /// The partition count for the intake's output topic. It applies only if there are no direct inputs.
    var eventPartitions: Int32?
    let outputs: OutputTopics
    let ladders: [LadderSource]
    package var optionalOutputs: OptionalOutputs
    /// The snapshot interval in milliseconds.
    let snapshotIntervalMilliseconds: Int64
    /// How much older than the newest snapshot the newest copy in Kafka may be, in milliseconds.
    var copyIntervalMilliseconds: Int64 = 0
    let admin: any TopicAdmin
    /// Runs before any topic is created, if the group may have state. It receives the journal's partition count.
    package var checkUpgrade: @Sendable (Int32) -> Problem? = { _ in nil }
    /// Runs before any topic is created. It receives the partition counts of the existing topics.
    package var checkIdentity: @Sendable ([String: Int32]) -> Problem? = { _ in nil }
    /// Runs last, once the topics exist and every other check has passed. Returns a reason to refuse the file.
    package var checkEdits: @Sendable () throws(TransportFailure) -> String? = { nil }
    /// Runs after that if the journal existed already. It receives the journal's partition count.
    package var readJournal: @Sendable (Int32) throws(TransportFailure) -> Void = { _ in }
    /// Runs at the very end of a preparation that has succeeded.
    package var finish: @Sendable () -> Void = {}
    /// Runs first, with the existing topics.
    package var lostTopicCheck: LostTopicCheck?
    var retention: ErasureRetention?
    /// Set on the embedded log, where no operator looks after the topics.
    var local: Configuration?
    /// Receives the partition counts of the existing topics.
    var checkShards: @Sendable ([String: Int32]) -> Warning? = { _ in nil }
    /// If this is false, the existing topics are only checked.
    package var createsTopics = true
    /// Set for a move from the embedded log, whose inputs nobody but rfmd has had to create.
    package var createsInputs = false

    package static let defaultPartitions: Int32 = 12
    /// Kafka's default for `max.message.bytes`.
    package static let defaultMessageBytes = 1_048_588

    package typealias Outcome = Swift.Result<(Result, cluster: String), Problem>

    /// Creates or checks the topics. Blocks until the brokers respond or the requests time out.
    package func prepare() -> Outcome {
        do throws(TransportFailure) {
            if createsTopics { try local?.prepareDataFolder() }
            let cluster = try admin.clusterID()
            let existing = try admin.topics()
            if let problem = try lostTopicCheck?.problem(existing) { return .failure(problem) }
            return try check(existing).map { ($0, cluster) }
        } catch { return .failure(.transport(error)) }
    }

    /// Prepares the topics for a restore, which may add partitions to them. `ignored` are about to be deleted.
    package mutating func prepare(partitions: Int32, ignoring ignored: [String]) throws {
        eventPartitions = partitions
        if createsTopics && createsInputs { try createMissingInputs(partitions: partitions) }
        var existing = try admin.topics().filter { !ignored.contains($0.key) }
        for topic in specifications(Result(partitions: partitions, maxInputMessageBytes: 0), [:])
        where existing[topic.name] ?? .max < topic.partitions {
            existing[topic.name] = partitions
            guard createsTopics else { continue }
            try admin.grow(topic.name, to: partitions)
            for _ in 0..<Self.maxMetadataPolls where try admin.topics()[topic.name] != partitions { usleep(100_000) }
        }
        if case .failure(.refused(let text, _)) = try check(existing) { throw TextFailure(text: text) }
    }

    /// They keep their records for as long as on the embedded log, so that erasure still reaches them.
    private func createMissingInputs(partitions: Int32) throws(TransportFailure) {
        let existing = try admin.topics()
        let missing = (inputs + sources).filter { existing[$0] == nil }
        if missing.isEmpty { return }
        try TopicCreation(admin: admin, brokers: admin.brokerConfiguration() ?? [:])
            .create(missing.map { TopicSpecification(input: $0, partitions: partitions, retention) })
        try awaitTopics(missing)
    }

    private func check(_ existing: [String: Int32]) throws(TransportFailure) -> Swift.Result<Result, Problem> {
        var result = Result(partitions: 0, maxInputMessageBytes: 0)
        // On the embedded log, a start creates the missing inputs.
        let requiresInputs = local == nil && !createsInputs
        let inputs = inputs.filter { requiresInputs || existing[$0] != nil }
        for input in inputs {
            guard let partitions = existing[input] else {
                return .failure(
                    .refused(
                        "the input topic '\(input)' does not exist\(hint(input, existing)): create it, with as many partitions as the other inputs. If the brokers use ACLs, this user "
                            + "may not be allowed to see it: docs/operate/secure.md lists the required ACLs"
                    ))
            }
            if result.partitions == 0 { result.partitions = partitions }
            if partitions != result.partitions {
                return .failure(
                    .refused(
                        "the input topic '\(input)' has \(partitions.counted("partition")), but '\(inputs[0])' has \(result.partitions): inputs that are read directly "
                            + "must have the same number of partitions and be keyed by customer id. Set intake: true on inputs that do not qualify"
                    ))
            }
            let configuration = try admin.configuration(of: input)
            result.updateMaxInputMessageBytes(configuration)
            if let problem = compactionProblem(input, configuration) { return .failure(.refused(problem)) }
        }
        for source in sources where requiresInputs || existing[source] != nil {
            guard let partitions = existing[source] else {
                return .failure(
                    .refused(
                        "the input topic '\(source)' does not exist\(hint(source, existing)): create it. If the brokers use ACLs, this user may not be allowed to see "
                            + "it: docs/operate/secure.md lists the required ACLs"))
            }
            result.sourcePartitions += Int(partitions)
            result.updateMaxInputMessageBytes(try admin.configuration(of: source))
        }
        if inputs.isEmpty {
            // No direct input determines the partition count, so use the first count that is known. The intake's output
            // topic must keep its count. The journal exists if these inputs used to be read directly. The dead-letter
            // topic survives even after the state is deleted.
            //
            // With `identity` or `erasure`, the journal's count takes precedence over the `partitions` setting. These
            // features move direct inputs to the intake, and the setting never applied to direct inputs.
            let routesCustomers = !optionalOutputs.isDisjoint(with: [.identity, .erasure])
            let counts: [Int32?] = [
                existing[outputs.events], routesCustomers ? existing[outputs.journal] : nil, eventPartitions,
                existing[outputs.journal], existing[outputs.deadLetters], local?.defaultLocalPartitions,
            ]
            result.partitions = counts.compactMap(\.self).first ?? TopicPreparation.defaultPartitions
            if routesCustomers { result.sourcePartitions += 1 }
            if optionalOutputs.contains(.identity) { result.sourcePartitions += Int(result.partitions) }
        } else if let events = existing[outputs.events], !sources.isEmpty, events != result.partitions {
            return .failure(
                .refused(
                    "the input topic '\(inputs[0])' has \(result.partitions.counted("partition")), but '\(outputs.events)', which holds the events of other inputs, "
                        + "has \(events): set intake: true on that input. To give rfmd more partitions, follow docs/operate/move.md"
                ))
        }
        if let journal = existing[outputs.journal], journal < result.partitions {
            return .failure(
                .refused(
                    "the inputs have \(result.partitions.counted("partition")), but had \(journal) when the journal '\(outputs.journal)' was created: "
                        + "customers no longer map to the partitions that hold their state", .partitioning))
        }
        if let eventPartitions, eventPartitions != result.partitions {
            let message =
                "'partitions: \(eventPartitions)' is ignored, because the \(inputs.isEmpty ? "existing topics" : "inputs that are read directly") "
                + "have \(result.partitions): to change the number, follow docs/operate/move.md"
            result.warnings.append(Warning(code: .partitionsIgnored, message: message))
        }
        if let warning = checkShards(existing) { result.warnings.append(warning) }
        let brokers = admin.brokerConfiguration() ?? [:]
        let requiredTopics = specifications(result, brokers)
        if createsTopics { try local?.applyTopicSettings(own: requiredTopics) }
        // A start changes the settings of the embedded log's topics, so their present ones are no reason to refuse.
        let retention = local == nil ? retention : nil
        var configurations: [String: [String: String]] = [:]
        for topic in requiredTopics {
            guard let partitions = existing[topic.name] else { continue }
            if partitions != topic.partitions {
                return .failure(
                    .refused(
                        "the topic '\(topic.name)' has \(partitions.counted("partition")), but must have \(topic.partitions)"
                            + (topic.partitions == 1 ? "" : ", like the inputs")
                            + ": delete it, or choose another topic in outputs.topics"))
            }
            let configuration = try admin.configuration(of: topic.name)
            if let problem = ownTopicProblem(topic.name, configuration) { return .failure(.refused(problem)) }
            configurations[topic.name] = configuration
        }
        if let problem = checkIdentity(existing) { return .failure(problem) }
        if let problem = retention?.problem(configurations) { return .failure(.refused(problem)) }
        if let shards = existing[outputs.journal], existing[outputs.versions] != nil, let problem = checkUpgrade(shards)
        {
            return .failure(problem)
        }
        let missingTopics = requiredTopics.filter { existing[$0.name] == nil }
        if createsTopics && !missingTopics.isEmpty {
            let changes = try TopicCreation(admin: admin, brokers: brokers).create(missingTopics)
            if !changes.isEmpty {
                let message = "the brokers limit topic settings: \(changes.joined(separator: "; "))"
                result.warnings.append(Warning(code: .topicSettingsLimited, message: message))
            }
            try awaitTopics(missingTopics.map(\.name))
            // Some brokers silently ignore the settings that they do not know.
            for topic in missingTopics {
                let configuration = try admin.configuration(of: topic.name)
                if let problem = ownTopicProblem(topic.name, configuration) { return .failure(.refused(problem)) }
                configurations[topic.name] = configuration
            }
            if let problem = retention?.problem(configurations) { return .failure(.refused(problem)) }
        }
        limitMessageSizes(of: &result, configurations)
        if let message = retention?.tieringWarning(configurations) {
            result.warnings.append(Warning(code: .topicTieredStorage, message: message))
        }
        result.warnings += TopicPreparation.durabilityWarnings(
            requiredTopics.map(\.name), try admin.minReplicaCounts(), configurations)
        if let reason = try checkEdits() {
            return .failure(.upgradeRefused(DaemonRefusal(reason, exitCode: ExitCode.configuration)))
        }
        if let shards = existing[outputs.journal] { try readJournal(shards) }
        finish()
        return .success(result)
    }

    private func limitMessageSizes(of result: inout Result, _ configurations: [String: [String: String]]) {
        let limits = configurations.compactMapValues { Int($0["max.message.bytes"] ?? "") }
        result.maxBatchBytes = limits.values.min() ?? .max
        let needed = result.maxInputMessageBytes + Limits.deadLetterMarginBytes
        guard let limit = limits[outputs.deadLetters], limit < needed else { return }
        let message =
            "max.message.bytes of '\(outputs.deadLetters)' is \(limit), so the dead letters of the largest input records would be truncated. "
            + "Raise it to \(needed)"
        result.warnings.append(Warning(code: .deadLetterTopicTooSmall, message: message))
    }

    /// Waits until the new topics appear in the metadata. Otherwise a client could request a topic that no broker knows
    /// yet, and conclude that the brokers are unreachable.
    private func awaitTopics(_ names: [String]) throws(TransportFailure) {
        for _ in 0..<TopicPreparation.maxMetadataPolls {
            let known = try admin.topics()
            if names.allSatisfy({ known[$0] != nil }) { return }
            usleep(100_000)
        }
    }

    /// How many times `awaitTopics` polls the metadata, at 100 ms intervals.
    private static let maxMetadataPolls = 50

    /// Sets `min.insync.replicas=2` if the brokers default to three or more replicas. With Kafka's default of 1, a
    /// write may be acknowledged when only the leader has it.
    static func withDurableReplication(_ topic: TopicSpecification, _ brokers: [String: String]) -> TopicSpecification {
        guard let replicas = Int32(brokers["default.replication.factor"] ?? ""), replicas >= 3,
            brokers["min.insync.replicas"] == "1"
        else { return topic }
        var topic = topic
        topic.replicas = replicas
        topic.configuration.append(("min.insync.replicas", "2"))
        return topic
    }

    /// Returns a warning for each setting of rfmd's own topics that weakens exactly-once delivery.
    static func durabilityWarnings(
        _ ownTopics: [String], _ replicas: [String: Int32], _ configurations: [String: [String: String]]
    ) -> [Warning] {
        func warning(_ code: LogCode, _ weakness: String, _ isWeak: (String) -> Bool) -> Warning? {
            let names = ownTopics.filter(isWeak)
            if names.isEmpty { return nil }
            let message =
                "\(names.map { "'\($0)'" }.joined(separator: ", ")) \(names.count == 1 ? "has" : "have") \(weakness): if a broker stops, "
                + "events can be lost or duplicated. Exactly-once delivery needs three replicas and min.insync.replicas=2 (docs/operate/kafka.md)"
            return Warning(code: code, message: message)
        }
        return [
            warning(.topicSingleReplica, "one replica") { replicas[$0] == 1 },
            warning(.topicMinInsyncReplicas, "min.insync.replicas=1") {
                replicas[$0, default: 0] > 1 && configurations[$0]?["min.insync.replicas"] == "1"
            },
            warning(.topicUncleanElection, "unclean.leader.election.enable=true") {
                replicas[$0, default: 0] > 1 && configurations[$0]?["unclean.leader.election.enable"] == "true"
            },
        ].compactMap(\.self)
    }

    private func hint(_ topic: String, _ existing: [String: Int32]) -> String {
        Spelling.hint(topic, among: existing.keys.sorted())
    }

    private func compactionProblem(_ input: String, _ configuration: [String: String]) -> String? {
        guard configuration["cleanup.policy"]?.contains("compact") ?? false else { return nil }
        let needed = 2 * (snapshotIntervalMilliseconds + copyIntervalMilliseconds)
        if let lag = Int64(configuration["min.compaction.lag.ms"] ?? ""), lag > needed { return nil }
        let copies = copyIntervalMilliseconds > 0 ? ", and twice the time between copies" : ""
        return
            "the input topic '\(input)' is compacted, so its records could not be read again after a crash: set its cleanup.policy to delete, "
            + "or its min.compaction.lag.ms to more than \(needed) (twice snapshots.every\(copies))"
    }

    /// Validates the configuration of one of rfmd's own topics. Returns an error message, or nil if the topic is
    /// usable.
    func ownTopicProblem(_ name: String, _ configuration: [String: String]) -> String? {
        func value(_ key: String) -> String { configuration[key] ?? "" }
        let holdsCopies = name == outputs.snapshots && optionalOutputs.contains(.snapshots)
        if name == outputs.journal || holdsCopies,
            value("cleanup.policy") != "delete" || value("retention.ms") != "-1" || value("retention.bytes") != "-1"
        {
            return
                "the \(holdsCopies ? "topic" : "journal") '\(name)' must retain all records until rfmd trims it: set cleanup.policy=delete, retention.ms=-1, retention.bytes=-1 "
                + "(currently \(value("cleanup.policy")), \(value("retention.ms")), \(value("retention.bytes")))"
        }
        if name == outputs.events,
            value("retention.ms") != "-1" || value("retention.bytes") != "-1"
                || value("message.timestamp.type") != "CreateTime"
        {
            return
                "the topic '\(name)' holds the intake's events from all sources, and must keep them with their original timestamps: set retention.ms=-1, "
                + "retention.bytes=-1, message.timestamp.type=CreateTime (currently \(value("retention.ms")), \(value("retention.bytes")), "
                + "\(value("message.timestamp.type")))"
        }
        let isCompacted =
            name == outputs.versions || name == outputs.intake
            || name == outputs.erased && optionalOutputs.contains(.erasure)
            || name == outputs.profiles && optionalOutputs.contains(.profiles)
            || name == outputs.health && optionalOutputs.contains(.health)
            || name == outputs.deliveries && optionalOutputs.contains(.deliveries)
        if isCompacted, value("cleanup.policy") != "compact" {
            return
                "the topic '\(name)' must be compacted, or rfmd loses the data that it stores there: set cleanup.policy=compact (currently "
                + "\(value("cleanup.policy")))"
        }
        if !isCompacted, value("cleanup.policy").contains("compact") {
            return
                "the topic '\(name)' is compacted, so a customer's earlier events are lost and dead letters without a key are rejected: set "
                + "cleanup.policy=delete"
        }
        return nil
    }

    func specifications(_ result: Result, _ brokers: [String: String]) -> [TopicSpecification] {
        OwnTopics(
            outputs: outputs, ladders: ladders, optionalOutputs: optionalOutputs, hasIntake: !sources.isEmpty,
            retention: retention
        )
        .specifications(
            partitions: result.partitions, maxInputMessageBytes: result.maxInputMessageBytes, brokers
        )
        .map { local?.withLocalSettings($0) ?? $0 }
    }
}

extension TopicPreparation {
    package init(_ configuration: Configuration, _ admin: any TopicAdmin) {
        self.init(
            inputs: configuration.directInputs, sources: configuration.inputSources.map(\.topic),
            eventPartitions: configuration.eventPartitions, outputs: configuration.outputs,
            ladders: configuration.possibleLadders, optionalOutputs: configuration.optionalOutputs,
            snapshotIntervalMilliseconds: configuration.settings.snapshots.interval, admin: admin)
        retention = ErasureRetention(configuration)
        if configuration.settings.snapshots.isInKafka { copyIntervalMilliseconds = configuration.copySchedule.interval }
        lostTopicCheck = LostTopicCheck(configuration: configuration)
        local = configuration.settings.ownsAllTopics ? configuration : nil
        checkShards = { Self.fewerShardsWarning(configuration, existing: $0) }
    }

    /// Names a topic that would leave a new installation with fewer shards than the default, although nobody has asked
    /// for that. A monitor's subscription may have created it. `existing` are the partition counts of all topics.
    package static func fewerShardsWarning(_ configuration: Configuration, existing: [String: Int32]) -> Warning? {
        let outputs = configuration.outputs
        let isChosen = configuration.eventPartitions != nil || !configuration.directInputs.isEmpty
        guard !isChosen, !configuration.settings.ownsAllTopics, existing[outputs.journal] == nil,
            let topic = [outputs.events, outputs.deadLetters].first(where: { existing[$0] != nil }),
            let count = existing[topic], count < defaultPartitions
        else { return nil }
        let message =
            "the existing topic '\(topic)' has \(count.counted("partition")), so rfmd takes \(count.counted("shard")) instead of "
            + "\(defaultPartitions), and no more workers than that can share the load. Before the first start, delete that topic or give it "
            + "\(defaultPartitions) partitions, or accept this with 'partitions: \(count)'. After it, follow docs/operate/move.md"
        return Warning(code: .fewerShards, message: message)
    }
}
