// Reads the configuration file and reports all of its problems at once.
import Glibc
import Model
import Synchronization
import TextIO

package enum SettingsLoader {
    package static func contents(of path: String) throws(SettingsProblems) -> [UInt8] {
        if let text = readFile(path) { return text }
        let message = "cannot be read: \(String(cString: strerror(errno)))"
        throw SettingsProblems(problems: [SettingsProblem(file: path, location: nil, key: "", message: message)])
    }

    /// Reads a file that a text names.
    static func contents(of path: String, for origin: TextOrigin) throws(TextFailure) -> [UInt8] {
        try origin.requireAccess(to: "the file '\(path)'")
        if let text = readFile(path) { return text }
        throw TextFailure(text: "'\(path)' cannot be read: \(String(cString: strerror(errno)))")
    }

    private static func readFile(_ path: String) -> [UInt8]? {
        if let text = ConfigurationFiles.inherited.withLock({ $0.texts[path] }) { return text }
        return Files.bytes(of: path, stoppingAfter: Limits.configurationBytes)
    }

    /// `check` adds the problems that only other modules can detect, so that all problems are reported together. It is
    /// called even if the settings already have problems, in which case any unreadable value is left at its default.
    ///
    /// The brokers and the inputs are required only if `needsKafka` is set.
    package static func load(
        text file: [UInt8], file name: String, origin: TextOrigin, secrets: SecretReading = .all,
        needsKafka: Bool = true,
        check: (Settings, Problems) -> Void
    ) throws(SettingsProblems) -> Settings {
        try loadMapping(text: file, file: name, origin: origin) { root in
            var settings = read(&root, secrets, origin: origin, needsKafka: needsKafka)
            settings.files = root.problems.loaded
            settings.files.texts[name] = file
            (settings.files.path, settings.files.location) = (name, ConfigurationFiles.location(of: name))
            check(settings, root.problems)
            return settings
        }
    }

    /// Parses a YAML file whose top level is a mapping, and returns the result of `read`. Throws if there are problems.
    static func loadMapping<Result>(
        text file: [UInt8], file name: String, origin: TextOrigin, read: (inout Section) -> Result
    ) throws(SettingsProblems) -> Result {
        let bytes = TextNormaliser.normalise(file)
        let text = String(decoding: bytes.prefix(Limits.configurationBytes), as: UTF8.self)
        let source = SourceText(text)
        let problems = Problems(file: name, source: source)
        var result: Result?
        if bytes.count > Limits.configurationBytes {
            problems.add("the file is larger than \(Limits.configurationBytes) bytes")
        } else if let offset = firstDifference(text.utf8, bytes) {
            problems.add(SourceText.location(ofByte: offset, in: bytes), "", TextNormaliser.notUTF8)
        } else {
            do throws(YAMLReader.Failure) {
                let node = try YAMLReader.read(bytes, source, from: origin)
                var root = Section(node, path: "", problems: problems)
                if node?.kind ?? "a mapping" == "a mapping" { result = read(&root) }
            } catch {
                if let location = error.location {
                    problems.add(location, "", error.message)
                } else {
                    problems.add(error.message)
                }
            }
        }
        if let result, problems.list.isEmpty { return result }
        throw SettingsProblems(problems: problems.list.sorted(by: isBefore))
    }

    private static func isBefore(_ one: SettingsProblem, _ other: SettingsProblem) -> Bool {
        (one.location?.file ?? 0, one.location?.line ?? 0, one.location?.column ?? 0)
            < (other.location?.file ?? 0, other.location?.line ?? 0, other.location?.column ?? 0)
    }

    /// Returns the offset of the first byte at which `text` differs from the `bytes` it was decoded from, or nil if
    /// they are equal. A difference means that decoding replaced invalid UTF-8.
    static func firstDifference(_ text: String.UTF8View, _ bytes: [UInt8]) -> Int? {
        var offset = 0
        for byte in text {
            if offset == bytes.count || byte != bytes[offset] { return offset }
            offset += 1
        }
        return offset == bytes.count ? nil : offset
    }

    private static func read(_ root: inout Section, _ secrets: SecretReading, origin: TextOrigin, needsKafka: Bool)
        -> Settings
    {
        var settings = Settings()
        settings.file = root.problems.file
        settings.instance = root.checked("instance", KafkaNames.instanceProblem)
        settings.data = dataFolder(&root, origin: origin)
        settings.kafka = kafka(&root, secrets, isRequired: needsKafka && settings.data == nil)
        settings.schemaRegistry = schemaRegistry(&root, secrets)
        settings.listen = listen(&root)
        settings.heartbeat = heartbeat(&root)
        settings.log = log(&root)
        settings.deliver = deliver(&root)
        settings.destinations = destinations(&root)
        settings.receive = receive(&root)
        settings.pulls = pulls(&root)
        settings.snapshots = snapshots(&root)
        settings.backup = backup(&root, hasData: settings.data != nil)
        settings.identity = identity(&root)
        settings.visitors = visitors(&root)
        settings.erasure = erasure(&root, settings.snapshots)
        settings.cockpit = cockpit(&root, routesCustomers: settings.routesCustomers)
        applyDataFolder(to: &settings, root.problems)
        // Read the rules before the inputs, because an input's valid fields depend on the declared attributes and
        // dimensions.
        readRules(&root, into: &settings)
        settings.inputs = inputs(&root, settings, isRequired: needsKafka)
        if settings.routesCustomers { settings.requests = nativeInput("requests", root, settings) }
        settings.playbooks = playbooks(&root, &settings.definitions[.playbooks, default: [:]])
        settings.contact = contact(&root)
        for playbook in settings.playbooks {
            let consent = (playbook.consent ?? settings.contact.consent)?.value
            for name in playbook.arms.compactMap(\.action.destination?.value) {
                settings.destinationConsents[name, default: []].insert(consent)
            }
        }
        settings.campaigns = campaigns(&root)
        settings.time = time(&root)
        settings.money = money(&root)
        settings.scores = scores(&root)
        settings.fit = fit(&root)
        settings.halfLives = halfLives(&root) ?? settings.halfLives
        settings.outputs = outputs(&root)
        settings.limits = limits(&root)
        settings.workers = root.integer("workers", in: 1...64) ?? 1
        settings.partitions = root.integer("partitions", in: 1...1_000)
        settings.emitFrom = emitFrom(&root)
        let group = group(&root, writesProfiles: settings.outputs.writesProfiles)
        // The embedded log has only one instance.
        if settings.data == nil { settings.group = group } else { settings.deliver.failsOver = false }
        root.finish(
            planned: ["tests"],
            advice: [
                "alerts": "set 'cockpit.alerts: true' to publish alerts, and list their receivers under 'destinations'",
                "webhooks":
                    "list them under 'destinations', each with 'kind: webhook', or incoming ones under 'receive'",
                "cut_points": "set 'cuts' under scores.recency, scores.frequency or scores.monetary",
                "models": "run 'rfmd fit' to train the churn model, and configure it under 'fit'",
            ])
        return settings
    }

    private static func kafka(_ root: inout Section, _ secrets: SecretReading, isRequired: Bool) -> KafkaSettings {
        var kafka = KafkaSettings()
        let message =
            "is required: the addresses of the brokers, such as \"localhost:9092\". Or set 'data' to a folder, to run without Kafka"
        guard var section = root.section("kafka") else {
            if isRequired { root.problems.add(FileLocation(line: 1, column: 1), "kafka.bootstrap", message) }
            return kafka
        }
        let bootstrap =
            isRequired ? section.required("bootstrap", at: section.location, message) : section.nonEmpty("bootstrap")
        if let bootstrap {
            kafka.bootstrap = bootstrap.value
            if let problem = KafkaNames.bootstrapProblem(bootstrap.value) {
                section.problems.add(bootstrap.location, "kafka.bootstrap", problem)
            }
        }
        kafka.group = section.checked("group", KafkaNames.groupProblem)?.value ?? kafka.group
        if let properties = section.section("properties") {
            for name in properties.namesWithValue {
                var properties = properties
                guard let node = properties.node(name) else { continue }
                guard let value = property(node, properties, name, secrets, &kafka.unreadCredentials) else { continue }
                kafka.properties.append(
                    (name, Located(value, location: properties.locationOfKey(name), key: properties.fullKey(name))))
            }
        }
        kafka.token = token(&section)
        section.finish()
        return kafka
    }

    /// Reads a value that may be a secret. It can be written as a string, `{file: path}` or `{credential: name}`.
    static func property(
        _ node: YAMLNode, _ parent: Section, _ name: String, _ secrets: SecretReading,
        _ unreadCredentials: inout [Located<String>]
    ) -> String? {
        parent.problems.loaded.secrets.insert(node.location)
        guard case .mapping = node.content else { return parent.text(of: node, key: parent.fullKey(name))?.value }
        var section = Section(node, path: parent.fullKey(name), problems: parent.problems)
        let file = section.nonEmpty("file")
        let credential = section.nonEmpty("credential")
        section.finish()
        if file != nil && credential != nil {
            parent.problems.add(node.location, section.path, "use either {file: path} or {credential: name}, not both")
            return nil
        }
        if secrets == .none && (file ?? credential) != nil { return nil }
        if secrets == .available, let credential, !SecretFile.hasCredentials {
            unreadCredentials.append(Located(credential.value, location: node.location, key: section.path))
            return nil
        }
        do throws(TextFailure) {
            if let file { return try SecretFile.read(file.value, for: node.origin) }
            if let credential { return try SecretFile.credential(credential.value, for: node.origin) }
            parent.problems.add(node.location, section.path, "expected a string, {file: path} or {credential: name}")
        } catch {
            parent.problems.add(node.location, section.path, error.text)
        }
        return nil
    }

    private static func time(_ root: inout Section) -> TimeSettings {
        enum Clock: String, CaseIterable { case wall, event }
        var time = TimeSettings()
        guard var section = root.section("time") else { return time }
        time.zone = section.nonEmpty("zone") ?? time.zone
        time.usesEventClock = section.choice("clock", Clock.self) == .event
        time.maxFuture = section.duration("max_future", in: 0...86_400_000 * 36_500) ?? time.maxFuture
        section.finish()
        return time
    }

    private static func money(_ root: inout Section) -> MoneySettings {
        var money = MoneySettings()
        guard var section = root.section("money") else { return money }
        money.currency = section.nonEmpty("currency") ?? money.currency
        if var rates = section.section("rates") {
            for name in rates.namesWithValue {
                guard let rate = rates.nonEmpty(name) else { continue }
                money.rates.append((Located(name, location: rates.locationOfKey(name), key: rates.fullKey(name)), rate))
            }
        }
        section.finish()
        return money
    }

    private static func halfLives(_ root: inout Section) -> [Int64]? {
        guard var section = root.section("activity") else { return nil }
        let nodes = section.items("half_lives")
        let location = section.locationOfKey("half_lives")
        let values = nodes.compactMap { node in
            section.text(of: node, key: "activity.half_lives").flatMap {
                section.duration($0, key: "activity.half_lives", in: 60_000...86_400_000 * 1_100)
            }
        }
        section.finish()
        guard !nodes.isEmpty, values.count == nodes.count else { return nil }
        guard values.count == 2, values[0] < values[1] else {
            root.problems.add(
                location, "activity.half_lives", "expected two durations, the shorter first, such as [7d, 28d]")
            return nil
        }
        return values
    }

    private static func outputs(_ root: inout Section) -> OutputSettings {
        var outputs = OutputSettings()
        guard var section = root.section("outputs") else { return outputs }
        if var topics = section.section("topics") {
            for key in topics.names { outputs.topics[key] = topics.checked(key, KafkaNames.topicProblem) }
        }
        outputs.prefix = section.checked("prefix", KafkaNames.prefixProblem)?.value
        outputs.format = section.choice("format", OutputSettings.Format.self) ?? .structured
        outputs.writesProfiles = section.flag("profiles") ?? false
        section.finish()
        return outputs
    }

    private static func snapshots(_ root: inout Section) -> SnapshotSettings {
        var snapshots = SnapshotSettings()
        guard var section = root.section("snapshots") else { return snapshots }
        snapshots.folder = section.nonEmpty("folder") ?? snapshots.folder
        snapshots.interval = section.duration("every", in: 1_000...86_400_000 * 7) ?? snapshots.interval
        snapshots.keep = section.integer("keep", in: 1...100) ?? snapshots.keep
        snapshots.isInKafka = section.flag("in_kafka") ?? false
        section.finish()
        return snapshots
    }

    private static func backup(_ root: inout Section, hasData: Bool) -> BackupSettings {
        var backup = BackupSettings()
        guard var section = root.section("backup") else { return backup }
        // With `${NAME:-}`, machines can share a file although only one of them makes backups.
        let isOptional = section.node("folder")?.raw.hasSuffix(":-}") == true
        let folder =
            isOptional ? section.text("folder").flatMap { $0.value.isEmpty ? nil : $0 } : section.nonEmpty("folder")
        // With Kafka, a relative path starts at the working directory, as it did in earlier releases.
        backup.folder = folder.map { hasData ? absolute($0, root.problems) : $0 }?.value
        backup.keep = section.integer("keep", in: 1...1_000) ?? backup.keep
        section.finish()
        return backup
    }

    private static func limits(_ root: inout Section) -> LimitSettings {
        var limits = LimitSettings()
        guard var section = root.section("limits") else { return limits }
        limits.customersPerShard = section.integer("customers_per_shard", in: 1...Limits.customersPerShard)
        limits.bytesPerShard = section.size("bytes_per_shard", in: 1 << 20...1 << 40)
        section.finish()
        return limits
    }

    private static func emitFrom(_ root: inout Section) -> Settings.EmitFrom? {
        guard let text = root.nonEmpty("emit_from") else { return nil }
        switch text.value {
        case "first-start": return .firstStart
        case "earliest": return .earliest
        default: return .timestamp(text.value, text.location)
        }
    }
}
