// Finds the configuration changes that a reload cannot apply, and says what applies them instead.
import Codec
import Intake
import Settings
import Worker

extension Configuration {
    /// Returns why a daemon that runs with `running` cannot reload this configuration. `started` and `partitions`
    /// describe the topics that it writes to.
    package func reloadProblems(
        after running: Configuration, writingTo started: OutputTopics, partitions: Int32, canAddInputs: Bool = false
    ) -> [String] {
        let problems = changesBeyondRestart(after: running, partitions: partitions)
        let keys = keysRequiringRestart(after: running, writingTo: started, canAddInputs: canAddInputs)
        // A restart would apply the other changes too, so it is advised only once they are gone.
        if !problems.isEmpty || keys.isEmpty { return problems }
        let advice =
            "these keys are only read at start-up: \(keys.joined(separator: ", ")). Restart rfmd, or revert them"
        if settings.address == running.settings.address { return [advice] }
        if settings.data != nil || running.settings.data != nil {
            return ["\(advice). To take the state along, follow docs/tasks/move.md instead"]
        }
        return ["\(advice). If the new brokers are another cluster, follow docs/tasks/move.md instead"]
    }

    /// Returns the topics of the new inputs, or none if an input of `running` is gone or is read in another way.
    package func inputs(addedTo running: Configuration) -> [String] {
        let (direct, mapped) = (directInputs, inputSources.map(\.topic))
        let (oldDirect, oldMapped) = (running.directInputs, running.inputSources.map(\.topic))
        guard oldDirect.allSatisfy(direct.contains), oldMapped.allSatisfy(mapped.contains) else { return [] }
        return (direct + mapped).filter { !(oldDirect + oldMapped).contains($0) }
    }

    /// Describes the changes that a restart would ignore, or after which it would not find the state. `partitions` is
    /// the number that the topics have, if it is known.
    package func changesBeyondRestart(after running: Configuration, partitions: Int32? = nil) -> [String] {
        var problems: [String] = []
        if let wanted = eventPartitions, wanted != running.eventPartitions, wanted != partitions {
            problems.append(
                "'partitions: \(wanted)' needs a move, because the topics have \(partitions.map(String.init) ?? "their number") "
                    + "and a restart ignores it: follow docs/tasks/move.md, or revert it")
        }
        if writtenEmitFrom != running.writtenEmitFrom {
            problems.append("emit_from is fixed at the first start, and a restart ignores it: revert it")
        }
        if stateNames != running.stateNames {
            problems.append(
                "a restart would not find the state under the new kafka.group or outputs.topics: revert them, or take "
                    + "the state along as docs/tasks/move.md describes")
        }
        let (old, new) = (running.settings.snapshots.folder.value, settings.snapshots.folder.value)
        if old != new {
            problems.append(
                "a restart would not find the snapshots in the new snapshots.folder: stop rfmd, move everything in "
                    + "\(old) to \(new), and start rfmd again")
        }
        return problems
    }

    /// The names under which Kafka holds the state.
    private var stateNames: [String] { [settings.kafka.group, outputs.journal, outputs.versions] }

    /// Returns the keys that differ from `running` and require a restart. Rules and input mappings can be reloaded. The
    /// keys of `cockpit`, `deliver` and `destinations` that only other processes read are not compared. `started`
    /// holds the topic names that the process started with and still writes to. They can differ from those in
    /// `running`, because an earlier reload may have renamed a topic that was not in use at the time. `canAddInputs`
    /// says that the daemon restarts by itself if the inputs differ only by new ones.
    package func keysRequiringRestart(
        after running: Configuration, writingTo started: OutputTopics? = nil, canAddInputs: Bool = false
    ) -> [String] {
        var keys: [String] = []
        func compare<Value: Equatable>(_ key: String, _ value: (Configuration) -> Value) {
            if value(self) != value(running) { keys.append(key) }
        }
        compare("instance") { $0.settings.instance?.value }
        compare("data") { $0.settings.data?.value }
        compare("kafka.bootstrap") { $0.settings.kafka.bootstrap }
        compare("kafka.properties") {
            $0.settings.kafka.properties.map { [$0.name, $0.value.value] }.sorted { $0[0] < $1[0] }
        }
        compare("schema_registry") { configuration in
            configuration.settings.schemaRegistry.map { registry in
                [registry.url, registry.username, registry.password, registry.certificates].map { $0?.value }
            }
        }
        compare("http.listen") { $0.settings.listen?.value }
        if !canAddInputs || inputs(addedTo: running).isEmpty {
            compare("inputs (which topics are read, and which of them through the intake)") {
                [$0.directInputs.sorted(), $0.sources.map(\.topic).sorted()]
            }
        }
        compare("identity (whether it is set)") { $0.identity != nil }
        // The retention settings of rfmd's topics depend on `erasure.within`.
        compare("erasure (whether it is set, and erasure.within)") { $0.erasure?.within }
        let ladders = version.ladders + running.version.ladders
        // Compare the optional topics of both configurations, because removing the last tag or playbook still emits
        // events to its topic.
        let optional = version.optionalOutputs.union(running.version.optionalOutputs)
        func topics(_ outputs: OutputTopics) -> [String] {
            outputs.allOutputs(ladders: ladders, using: optional, hasIntake: true).map(\.topic)
        }
        compare("cockpit.editing") { $0.settings.cockpit.allowsEditing }
        compare("cockpit.uploads") { $0.settings.cockpit.uploads }
        // An edit can put any topic to use.
        let renamed = settings.outputs.topics.mapValues(\.value) != running.settings.outputs.topics.mapValues(\.value)
        if topics(outputs) != topics(started ?? running.outputs) || settings.cockpit.allowsEditing && renamed {
            keys.append("outputs.topics")
        }
        compare("outputs.format") { $0.settings.outputs.format }
        compare("snapshots") { [$0.settings.snapshots.interval, Int64($0.settings.snapshots.keep)] }
        compare("workers") { $0.settings.workers }
        return keys
    }

    /// `emit_from` as written. The resolved value is not compared, because its default depends on `time.clock`, which a
    /// reload may change.
    private var writtenEmitFrom: String? {
        switch settings.emitFrom {
        case nil: nil
        case .firstStart?: "first-start"
        case .earliest?: "earliest"
        case .timestamp(let text, _)?: text
        }
    }
}
