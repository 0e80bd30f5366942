// The table that says, for each key of the configuration, whether a reload applies it. A new key in a section that is
// listed whole gets its rule, and for any other, a test fails until it is here.
// docs/operate/configure.md explains it to operators.
import Codec
import Intake
import Model
import Registry
import Settings
import Worker

/// A key may have several rules, if the services differ in what they keep of it.
struct ReloadRule: Sendable {
    /// The step from one configuration to the next, and what the daemon knows beyond them.
    struct Change {
        let old: Configuration
        let new: Configuration
        /// The topics that the daemon started with. An earlier reload may have renamed one that was not in use.
        var startedTopics: OutputTopics?
        /// The number of partitions that the topics have, if it is known.
        var partitions: Int32?
        /// Whether the daemon restarts by itself if the inputs differ only by new ones.
        var canAddInputs = false

        func alters(_ value: (Configuration) -> some Equatable) -> Bool { value(old) != value(new) }
    }

    enum Need: Sendable {
        case reload
        case restart([ServiceName], when: @Sendable (Change) -> Bool)
        /// A restart would ignore the change, or would not find the state. Returns what to do, or nil without a change.
        case otherSteps(@Sendable (Change) -> String?)
    }

    /// A whole section or one of its keys. A remark for messages may follow after a space.
    let key: String
    let need: Need

    /// `VersionCompatibility` also refuses the new values that the existing customers rule out, such as a currency.
    private static let reloadedKeys = [
        "preset", "ladders", "warnings", "attributes", "dimensions", "actions", "tags", "playbooks", "contact",
        "campaigns", "scores", "fit", "activity", "time", "money", "limits", "visitors", "backup", "outputs.profiles",
        "destinations", "deliver.cockpit_url", "receive.routes", "cockpit.lists", "cockpit.report", "pull", "heartbeat",
        "cockpit.private_addresses",
    ]

    static let table: [ReloadRule] = reloadedKeys.map { ReloadRule(key: $0, need: .reload) } + startupKeys

    private static let startupKeys: [ReloadRule] = [
        restart("instance", [.daemon]) { $0.settings.instance?.value },
        restart("data", ServiceName.allCases) { $0.settings.data?.value },
        restart("kafka.bootstrap", ServiceName.allCases) { $0.settings.kafka.bootstrap },
        restart("kafka.properties", ServiceName.allCases) { $0.settings.kafka.propertyValues },
        restart("kafka.token", ServiceName.allCases) { $0.settings.kafka.token?.value },
        restart("kafka.group", [.cockpit, .sender]) { $0.settings.kafka.group },
        restart("schema_registry", [.daemon]) {
            $0.registry.map { [$0.url, $0.username, $0.password, $0.certificates, $0.token.map { _ in "token" }] }
        },
        restart("log", [.daemon, .cockpit, .sender, .receiver]) { $0.settings.log },
        restart("http.listen", [.daemon]) { $0.settings.listen?.value },
        restart(
            "inputs (which topics are read, and which of them through the intake)", [.daemon],
            when: { $0.replacesInputs }),
        restart("identity (whether it is set)", [.daemon, .cockpit]) { $0.identity != nil },
        // The retention settings of rfmd's topics depend on `erasure.within`.
        restart("erasure (whether it is set, and erasure.within)", [.daemon, .cockpit, .sender]) { $0.erasure?.within },
        restart("cockpit.editing", [.daemon, .cockpit, .sender]) { $0.settings.cockpit.allowsEditing },
        restart("cockpit.uploads", [.daemon, .cockpit]) { $0.settings.cockpit.uploads },
        restart("outputs.topics", [.daemon], when: { $0.renamesTopicOfDaemon }),
        restart("outputs.topics", [.sender], when: { $0.renamesTopicOfSender }),
        restart("outputs.prefix", [.daemon, .cockpit, .sender]) { $0.settings.outputs.prefix },
        restart("outputs.format", [.daemon]) { $0.settings.outputs.format },
        restart("snapshots.every", [.daemon]) { $0.settings.snapshots.interval },
        restart("snapshots.keep", [.daemon]) { $0.settings.snapshots.keep },
        restart("snapshots.in_kafka", [.daemon, .cockpit]) { $0.settings.snapshots.isInKafka },
        restart("services (whether it is set)", ServiceName.allCases) { $0.settings.group != nil },
        restart("workers", [.daemon]) { $0.settings.workers },

        restart("snapshots.folder", [.cockpit]) { $0.settings.snapshots.folder.value },
        restart("cockpit.listen", [.cockpit]) { $0.settings.cockpit.listen.value },
        restart("cockpit.names", [.cockpit]) { Set($0.settings.cockpit.hostNames.map(\.value)) },
        restart("cockpit.socket", [.cockpit]) { $0.settings.cockpit.socket.value },
        restart("cockpit.folder", [.cockpit]) { $0.settings.cockpit.folder.value },
        restart("cockpit.customer_link", [.cockpit]) { $0.settings.cockpit.customerLink?.value },
        restart("cockpit.follow_up", [.cockpit]) { $0.settings.cockpit.followUp?.value },
        restart("cockpit.history", [.cockpit]) { [$0.settings.cockpit.historyDays, $0.settings.cockpit.historyBytes] },
        restart("cockpit.rights", [.cockpit]) { $0.settings.offersRights },
        restart("cockpit.ticks", [.cockpit]) { $0.settings.cockpit.acceptsFollowUpMarks },
        restart("cockpit.alerts (turning them off)", [.cockpit], when: { $0.turnsAlertsOff }),

        restart("deliver.folder", [.sender]) { $0.settings.deliver.folder.value },
        restart("deliver.failover", [.sender]) { $0.settings.deliver.failsOver },
        restart("deliver.listen", [.sender]) { $0.settings.deliver.listen.value },

        restart("receive.listen", [.receiver]) { $0.settings.receive.listen.value },
        restart("receive.monitor", [.receiver]) { $0.settings.receive.monitor.value },
        restart("receive.spool", [.receiver]) { $0.settings.receive.spool.map { [$0.folder, String($0.bytes)] } },

        ReloadRule(key: "partitions", need: .otherSteps { $0.adviceOnPartitions }),
        ReloadRule(key: "emit_from", need: .otherSteps { $0.adviceOnEmitFrom }),
        ReloadRule(key: "kafka.group", need: .otherSteps { $0.adviceOnStateNames }),
        ReloadRule(key: "snapshots.folder", need: .otherSteps { $0.adviceOnSnapshotFolder }),
    ]

    private static func restart(
        _ key: String, _ services: [ServiceName], when isChanged: @escaping @Sendable (Change) -> Bool
    ) -> ReloadRule {
        ReloadRule(key: key, need: .restart(services, when: isChanged))
    }

    private static func restart(
        _ key: String, _ services: [ServiceName],
        value: @escaping @Sendable (Configuration) -> some Equatable & Sendable
    ) -> ReloadRule {
        restart(key, services, when: { $0.alters(value) })
    }
}

extension ReloadRule.Change {
    fileprivate var replacesInputs: Bool {
        if canAddInputs && !new.inputs(addedTo: old).isEmpty { return false }
        return alters { [$0.directInputs.sorted(), $0.sources.map(\.topic).sorted()] }
    }

    fileprivate var turnsAlertsOff: Bool {
        // A cockpit that only a destination has switched on may go on publishing after that destination has left.
        let (before, after) = (old.settings.cockpit, new.settings.cockpit)
        return before.publishesAlerts && !after.publishesAlerts && before.alerts != after.alerts
    }

    fileprivate var renamesTopicOfDaemon: Bool {
        // An edit can put any topic to use.
        if new.settings.cockpit.allowsEditing && alters({ $0.settings.outputs.topics.mapValues(\.value) }) {
            return true
        }
        // Removing the last tag or playbook still emits events to its topic, so both configurations count.
        let ladders = new.version.ladders + old.version.ladders
        let optional = new.version.optionalOutputs.union(old.version.optionalOutputs)
            .union(new.settings.sharedOutputs)
        func topics(_ outputs: OutputTopics) -> [String] {
            outputs.allOutputs(ladders: ladders, using: optional, hasIntake: true).map(\.topic)
        }
        return topics(new.outputs) != topics(startedTopics ?? old.outputs)
    }

    fileprivate var renamesTopicOfSender: Bool {
        new.settings.cockpit.allowsEditing && alters(\.outputs.versions)
            || new.erasure != nil && alters(\.outputs.erased)
    }

    fileprivate var adviceOnPartitions: String? {
        guard let wanted = new.eventPartitions, wanted != old.eventPartitions, wanted != partitions else { return nil }
        return
            "'partitions: \(wanted)' needs a move, because the topics have \(partitions.map(String.init) ?? "their number") "
            + "and a restart ignores it: follow docs/operate/move.md, or revert it"
    }

    fileprivate var adviceOnEmitFrom: String? {
        alters(\.writtenEmitFrom) ? "emit_from is fixed at the first start, and a restart ignores it: revert it" : nil
    }

    fileprivate var adviceOnStateNames: String? {
        guard alters({ [$0.settings.kafka.group, $0.outputs.journal, $0.outputs.versions] }) else { return nil }
        return "a restart would not find the state under the new kafka.group or topic names: revert them, or take "
            + "the state along as docs/operate/move.md describes"
    }

    fileprivate var adviceOnSnapshotFolder: String? {
        guard alters(\.settings.snapshots.folder.value) else { return nil }
        return "a restart would not find the snapshots in the new snapshots.folder: stop rfmd, move everything in "
            + "\(old.settings.snapshots.folder.value) to \(new.settings.snapshots.folder.value), and start rfmd again"
    }
}

extension Configuration {
    /// `emit_from` as written. The resolved value is not compared, because its default depends on `time.clock`, which a
    /// reload may change.
    fileprivate var writtenEmitFrom: String? {
        switch settings.emitFrom {
        case nil: nil
        case .firstStart?: "first-start"
        case .earliest?: "earliest"
        case .timestamp(let text, _)?: text
        }
    }
}
