// Converts the parsed configuration file into the types that the daemon's components use. It also runs the checks that
// need those components, and reports each problem with its file location.
//
// A ladder is a segmentation of customers, and its rungs are the segments. `Version` is a rules version: the rules
// together with the settings that affect their results.
import Codec
import Engine
import Glibc
import HTTPServer
import Intake
import KafkaTransport
import Model
import OAuth
import Registry
import Rules
import Settings
import Worker

/// A validated configuration that is ready to run.
package struct Configuration: Sendable {
    /// The instance name, which is part of the names that identify this process to Kafka. It defaults to the host name.
    package var instance: String
    package var settings: Settings
    package private(set) var version: Version
    package var rules: Ruleset
    /// The inputs that the intake (the mapping and repartition stage) converts to native events. The topics that are
    /// read directly are listed in `version.mappings` instead. If `identity` or `erasure` is configured, the last
    /// source is the requests topic.
    package let sources: [SourceMapping]
    /// The policy for merging customer ids. If this or `erasure` is set, every input goes through the intake.
    package private(set) var identity: IdentityPolicy?
    package private(set) var erasure: ErasurePolicy?
    /// The time from which events are emitted, in milliseconds. It is `.min` for `earliest` and nil for `first-start`.
    package var emitFrom: Int64?
    /// The zones that pulls name, by topic.
    let pullZones: [String: ZoneTable]
    let signIn: KafkaSignIn

    /// Loads and validates the operator's file at `path`. Commands that use neither brokers nor snapshots pass false for
    /// `usesTopics`, which skips reading secrets and checking the broker and snapshot settings. The file may then omit
    /// `kafka` and `inputs`. `adjust` runs before validation and can fill in settings that the file omits.
    package static func load(
        _ path: String, usesTopics: Bool = true, secrets: SecretReading = .all,
        adjusting adjust: (Settings) -> Settings = { $0 }
    ) throws(SettingsProblems) -> Configuration {
        let text = try SettingsLoader.contents(of: path)
        return try load(
            text: text, file: path, origin: .operatorFile, usesTopics: usesTopics, secrets: secrets, adjusting: adjust)
    }

    package static func load(text: String, file: String, origin: TextOrigin) throws(SettingsProblems) -> Configuration {
        try load(text: Array(text.utf8), file: file, origin: origin)
    }

    /// `origin` deliberately has no default, so that every caller has to say whose text this is.
    package static func load(
        text: [UInt8], file: String, origin: TextOrigin, usesTopics: Bool = true, secrets: SecretReading = .all,
        adjusting adjust: (Settings) -> Settings = { $0 }
    ) throws(SettingsProblems) -> Configuration {
        var configuration: Configuration?
        // The checks for Kafka look at files and create a client, which only the operator may cause.
        let usesTopics = usesTopics && origin == .operatorFile
        let secrets = usesTopics ? secrets : .none
        _ = try SettingsLoader.load(text: text, file: file, origin: origin, secrets: secrets, needsKafka: usesTopics) {
            configuration = Configuration(adjust($0), $1, usesTopics: usesTopics)
        }
        guard let configuration else { preconditionFailure("loading produced neither a configuration nor a problem") }
        return configuration
    }

    /// Returns nil if there is any problem, whether it is found here or was reported earlier.
    private init?(_ settings: Settings, _ problems: Problems, usesTopics: Bool) {
        let validator = ConfigurationValidator(problems: problems)
        let zone = validator.zone(settings.time.zone)
        let money = validator.money(settings.money)
        var settings = settings
        let scores = settings.scores.map { ScoreSettings($0, exponent: money.exponent, problems) }
        if let listen = settings.listen, ListenAddress(listen.value) == nil {
            problems.add(
                at: listen,
                "'\(listen.value)' is not an address and port such as 127.0.0.1:9469 or \"[::1]:9469\"")
        }
        if ListenAddress(settings.cockpit.listen.value) == nil {
            problems.add(
                settings.cockpit.listen.location, "cockpit.listen",
                "'\(settings.cockpit.listen.value)' is not an address and port such as 127.0.0.1:9470")
        }
        var sources: [SourceMapping] = []
        for (index, input) in settings.inputs.enumerated() {
            guard let intake = input.intake else {
                validator.input(input, "inputs[\(index)]", money)
                continue
            }
            if !intake.isValid { continue }
            let mapping = MappingCompiler.mapping(
                input, intake, "inputs[\(index)]", money, calendar: zone, problems,
                direct: input.hasDirectMapping ? Configuration.directMapping(input, settings) : nil)
            if let mapping { sources.append(mapping) }
        }
        if let requests = Configuration.requestsSource(settings, money, zone, problems) { sources.append(requests) }
        sources = Configuration.connectShops(sources, settings, problems)
        sources = Configuration.connectSales(sources, settings, problems)
        signIn = KafkaSignIn(settings)
        if usesTopics {
            let environment = EnvironmentCheck(problems: problems)
            environment.properties(settings.kafka, signIn)
            if let registry = settings.schemaRegistry { environment.checkRegistry(registry, signIn) }
            environment.folder(settings.snapshots.folder)
        }
        validator.definitions(&settings, scores, money)
        Configuration.checkReceive(settings.receive, problems)
        pullZones = Configuration.checkPulls(settings, sources, problems)
        let emitFrom = validator.emitFrom(settings)
        guard problems.list.isEmpty else { return nil }
        var version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: settings.halfLives,
            zone: zone, clockMode: settings.time.usesEventClock ? .event : .wall, maxFuture: settings.time.maxFuture,
            limits: StateLimits(
                customers: settings.limits.customersPerShard ?? Limits.customersPerShard,
                bytes: settings.limits.bytesPerShard), money: money,
            mappings: Configuration.mappings(settings, sources))
        (version.scores, version.schema, version.contact) = (scores, settings.schema, ContactPolicy(settings))
        (version.mergesCustomers, version.erasesCustomers) = (settings.identity != nil, settings.erasure != nil)
        version.visitors = settings.visitors
        version.writesProfiles = settings.outputs.writesProfiles
        guard let rules = Configuration.compile(settings, into: &version, problems) else { return nil }
        (self.settings, self.version, self.emitFrom) = (settings, version, emitFrom)
        (self.sources, self.rules) = (sources, rules)
        (identity, erasure) = (settings.identityPolicy, settings.erasurePolicy)
        instance = settings.instance?.value ?? Configuration.hostName()
    }

    /// Puts the validated ladders, warnings, tags and playbooks into `version`, and compiles them.
    private static func compile(_ settings: Settings, into version: inout Version, _ problems: Problems) -> Ruleset? {
        (version.ladders, version.tags) = (settings.ladders.map(LadderSource.init), settings.tags.map(TagSource.init))
        version.warnings = settings.warnings.map(WarningSource.init)
        version.playbooks = settings.playbookSources
        do throws(RulesetProblem) {
            let rules = try version.ruleset()
            ConfigurationValidator(problems: problems).ladderNames(settings, rules)
            return validateQueries(settings.cockpit, by: rules, problems) ? rules : nil
        } catch {
            problems.add(FileLocation(line: 1, column: 1), "ladders", "\(error)")
            return nil
        }
    }

    /// Validates and compiles the rules after edits have changed `settings`. After a problem, discard this value.
    mutating func recompile(_ problems: Problems) {
        let validator = ConfigurationValidator(problems: problems, isForEdits: true)
        validator.definitions(&settings, version.scores, version.money)
        if problems.list.isEmpty { rules = Configuration.compile(settings, into: &version, problems) ?? rules }
    }

    mutating func pause(_ playbooks: [String]) {
        if playbooks.isEmpty { return }
        version.playbooks.removeAll { playbooks.contains($0.name) }
        // No rule refers to a playbook, so the rest still compiles.
        rules = (try? version.ruleset()) ?? rules
    }

    package var compiled: VersionCompatibility.CompiledVersion { (version, rules) }

    /// Adds `fit` to the rules version. A fit is a churn model with population statistics.
    package mutating func use(_ fit: Fit) {
        version.fit = fit
        do throws(RulesetProblem) { rules = try version.ruleset() } catch {
            preconditionFailure("rules that compile without a fit do not compile with one: \(error)")
        }
    }

    /// Compiles the queries that are configured for the cockpit (rfmd's web UI) against the rules. Returns true if
    /// there are no problems.
    private static func validateQueries(_ cockpit: CockpitSettings, by rules: Ruleset, _ problems: Problems) -> Bool {
        func check(_ text: Located<String>?, _ source: (String) -> Query.Source) {
            guard let text else { return }
            do throws(Query.Problem) { _ = try Query(source(text.value), against: rules) } catch {
                problems.add(
                    text.location(atByte: error.problem.offset, of: text.value), text.key, error.problem.message,
                    cause: error.problem.cause)
            }
        }
        check(cockpit.followUp) { .init(condition: $0) }
        for list in cockpit.lists {
            check(list.condition) { .init(condition: $0) }
            check(list.order) { .init(order: $0.hasPrefix("-") ? String($0.dropFirst()) : $0) }
        }
        return problems.list.isEmpty
    }

    /// Warnings about settings that are valid but questionable. For example, a setting may weaken a guarantee, or fail
    /// when rfmd runs as another user.
    package var validationWarnings: [(location: FileLocation, key: String, message: String)] {
        let clientWarnings = ClientOptions.warnings(settings.kafka.properties.map { ($0.name, $0.value.value) })
            .compactMap {
                name, message in
                settings.kafka[property: name].map {
                    (location: $0.location, key: "kafka.properties.\(name)", message: message)
                }
            }
        var noRulesWarnings: [(location: FileLocation, key: String, message: String)] = []
        if let preset = settings.preset,
            version.ladders.isEmpty && version.warnings.isEmpty && version.optionalOutputs.isEmpty
        {
            noRulesWarnings = [
                (
                    preset.location, "preset",
                    "no ladders or warnings are defined, so rfmd will emit no events about customers"
                )
            ]
        }
        let credentialWarnings = (settings.kafka.unreadCredentials + (settings.schemaRegistry?.unreadCredentials ?? []))
            .map {
                (
                    location: $0.location, key: $0.key,
                    message: "the credential '\($0.value)' was not checked: only the service can read it"
                )
            }
        return clientWarnings + signIn.warnings + cleartextPasswordWarnings + credentialWarnings + noRulesWarnings
            + unreachableRungWarnings + unpublishedAlertWarnings + changeWarnings + playbookWarnings
            + EnvironmentCheck.warnings(settings.snapshots.folder)
    }

    /// The schema registry options, or nil if no registry is configured.
    package var registry: RegistryOptions? {
        guard let registry = settings.schemaRegistry else { return nil }
        var options = RegistryOptions(
            url: registry.url.value, username: registry.username?.value, password: registry.password?.value,
            certificates: registry.certificates?.value)
        if registry.kafkaToken != nil {
            options.token = { [source = signIn.source] in source.flatMap { TokenKeeper.shared($0).token?.secret } }
        }
        return options
    }

    private var cleartextPasswordWarnings: [(location: FileLocation, key: String, message: String)] {
        guard let url = settings.schemaRegistry?.url, let registry, registry.exposesPassword else { return [] }
        return [
            (
                url.location, url.key,
                "the \(registry.token == nil ? "password" : "token") is sent unencrypted, so anyone on the network path can read it: use https"
            )
        ]
    }

    private var unreachableRungWarnings: [(location: FileLocation, key: String, message: String)] {
        settings.ladders.flatMap { written -> [(location: FileLocation, key: String, message: String)] in
            guard let ladder = rules.ladders.first(where: { $0.source.name == written.name.value }) else { return [] }
            return ladder.unreachableRungs.map { hidden in
                let (rung, above) = (written.rungs[hidden.rung], written.rungs[hidden.by])
                return (
                    rung.when?.location ?? rung.location, "ladders.\(written.name.value).\(rung.name)",
                    "this rung is unreachable: the first matching rung wins, and '\(above.name)' matches every customer that this rung does"
                )
            }
        }
    }

    static func hostName() -> String {
        var name = [CChar](repeating: 0, count: 256)
        guard gethostname(&name, name.count - 1) == 0, name[0] != 0 else { return "rfmd" }
        return KafkaNames.instance(
            ofHost: String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))
    }

    static func mapping(_ input: InputSettings) -> Mapping {
        let topic = input.topic.value
        var mapping: Mapping
        switch input.format {
        case .native: mapping = .native(topic: topic)
        case .cloudevents: mapping = .cloudEvents(topic: topic)
        case .segment: mapping = .segment(topic: topic)
        case .rudderstack: mapping = .segment(topic: topic)
        case .debezium: mapping = .debezium(topic: topic)
        case .mapped: mapping = Mapping(topic: topic, kindSource: .pointers([]), kinds: [:], fields: [:])
        }
        let isSegment = input.format == .segment || input.format == .rudderstack
        // The names configured for a kind replace the format's names for that kind only.
        let named = input.kinds.keys.compactMap { Mapping.Kind(name: $0) }
        var kinds = mapping.kinds.filter { !named.contains($0.value) }
        for (name, values) in input.kinds {
            // Segment's names are always compared loosely, so a configured name replaces the format's name even if it
            // is spelled differently.
            for value in values {
                kinds[isSegment ? mapping.normalisedKind(value.value) : value.value] = Mapping.Kind(name: name)
            }
        }
        mapping.setKinds(kinds)
        if let at = input.kindSelector {
            mapping.kindSource = source(at, mapping.normalisedKind)
            // The kind now comes from another path, so Segment's `type` must no longer cause records to be skipped.
            // Debezium's `op` still indicates whether a row was deleted.
            if isSegment { (mapping.skipPointers, mapping.skippedValues) = ([], []) }
        }
        for field in Field.allCases { if let at = input.fields[field.name] { mapping.fields[field] = source(at) } }
        mapping.amountsAreInMinorUnits = input.amountsAreInMinorUnits
        if let unit = input.timeUnit.flatMap(TimeUnit.init(rawValue:)) { mapping.timeUnit = unit }
        mapping.addsToOrder = input.addsToOrder
        mapping.clickDeduplicationMilliseconds = input.clickDeduplicationMilliseconds
        return mapping
    }

    /// Converts a field source. `constant` normalises a constant in the same way as values read from records.
    private static func source(
        _ source: InputSettings.FieldSource, _ constant: (String) -> String = { $0 }
    ) -> Mapping.Source {
        switch source {
        case .pointer(let pointer): .pointers([pointer.value])
        case .constant(let text): .constant(constant(text.value))
        }
    }
}
