// Connects the cockpit's editing routes to the configuration's compiler and to Kafka, and logs each change.
import Cockpit
import Codec
import Config
import Delivery
import Model
import Reporting
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

final class CockpitEditor: RuleEditor {
    let loaded: Mutex<LiveConfiguration>
    private let catalog: FitCatalog
    private let client: any Brokers
    private let topic: String
    private let logger: Logger
    private let isRetiring = Atomic(false)

    init(_ live: LiveConfiguration, _ catalog: FitCatalog, _ client: any Brokers, _ logger: Logger) {
        loaded = Mutex(live)
        (self.catalog, self.client, topic, self.logger) = (catalog, client, live.file.outputs.versions, logger)
    }

    var file: any RuleFile { loaded.withLock { $0 } }
    var published: PublishedState? { catalog.current }
    var edited: Configuration? { published.map(loaded.withLock { $0 }.edited(by:))?.configuration }

    func publish(_ revision: Revision, after fit: FitRecord?) throws(TransportFailure) -> Bool {
        let fields = [
            ("revision", String(revision.number)), ("person", revision.author), ("objects", revision.objectList),
        ]
        let fits = fit.map { [VersionsRecord($0).encoded(group: client.group)] } ?? []
        // Reading waits for open transactions, such as that of a daemon that was killed.
        let deadline = TrustedClock.monotonic() + 90_000
        func progress() throws(TransportFailure) {
            if TrustedClock.monotonic() > deadline { throw .abort("timed out") }
        }
        do throws(TransportFailure) {
            let reader = try client.reader("edits")
            defer { reader.close() }
            let hasWon = try catalog.publish(revision, group: client.group, topic: topic, reader, progress: progress) {
                record throws(TransportFailure) in try client.write(fits + [record], to: topic)
            }
            if hasWon { logger.notice(.rulesEdited, "rules edited", fields) }
            return hasWon
        } catch {
            logger.warning(.editUnconfirmed, "an edit is not confirmed yet", fields + [("reason", error.text)])
            throw error
        }
    }

    func retireInBackground(_ cockpit: Cockpit) {
        if isRetiring.exchange(true, ordering: .acquiring) { return }
        SystemThread.detached("edits") { [self] in
            cockpit.retireFinishedCampaigns()
            isRetiring.store(false, ordering: .releasing)
        }
    }
}

extension LiveConfiguration: RuleFile {
    package var maxMovedPercent: Int { file.settings.fit.maxMovedPercent }
    package var presets: [String] { Configuration.presetNames }
    package var destinations: [(name: String, kind: String, isMarketing: Bool)] {
        file.settings.destinations.filter { $0.kind != .postgres }.map {
            ($0.name.value, $0.kind.name, $0.kind.isMarketing)
        }
    }

    package func contact(of destination: String) -> String? {
        file.settings.destinations.first { $0.name.value == destination && !$0.kind.isChat }?.contact?.value
    }

    package func hasTestAddress(_ destination: String) -> Bool {
        file.settings.destinations.contains { $0.name.value == destination && $0.testAddress != nil }
    }

    package func consent(for destination: String) -> String? { file.settings.consent(for: destination) }
    package func definitions(ofPreset name: String) -> Definitions? {
        Configuration.definitions(ofPreset: name, halfLives: file.settings.halfLives)
    }
    package func base(of object: Edit.Object) -> Digest? { file.base(of: object) }
    package var canCheckDaemonsFile: Bool { !file.settings.snapshots.isInKafka || LoadedFile(comparedTo: file).isKnown }
    package func notLoadedByDaemon(_ objects: [Edit.Object]) -> [Edit.Object] {
        objects.filter(LoadedFile(comparedTo: file).differs)
    }
    package func editsOverriddenInDaemon(in log: EditLog) -> [Edit] {
        LoadedFile(comparedTo: file).overriddenEdits(in: log)
    }
    package func definition(_ text: String, of object: Edit.Object, expandsVariables: Bool) -> String {
        file[object]?.node.json(ofEdit: text, expandsVariables: expandsVariables) ?? text
    }
    package func inForce(_ published: PublishedState) -> EditableRules.Outcome {
        guard let editing else { preconditionFailure("the editor was given a file without editing") }
        return editing.inForce(published)
    }
    package func applying(_ edits: [Edit]) -> any EditedRules { edited(edits) }

    package func applying(_ draft: [Edit], after edits: [Edit]) throws(InvalidEdit) -> any EditedRules {
        do { return try file.applying(draft, after: edits) } catch {
            throw InvalidEdit(field: error.field, reason: error.reason, cause: error.cause)
        }
    }
}

extension EditedConfiguration: EditedRules {
    package var compiled: VersionCompatibility.CompiledVersion { configuration.compiled }
    package var definitions: RuleFile.Definitions { configuration.definitions }
    package var playbookLabels: [String: String] { configuration.playbookLabels }

    package func problem(with object: Edit.Object) -> Objection? {
        guard case .unusable(let problem)? = states[object] else { return nil }
        return Objection(problem.description, cause: problem.cause)
    }

    package func destinationsSeeingHoldout(of playbook: String) -> [String] {
        configuration.destinationsSeeingHoldout(of: playbook).map(\.name.value)
    }

    /// The count is an upper bound for a destination that takes only some warnings.
    package func deliveries(of events: [ExpectedEvent: Int]) -> [(destination: String, count: Int)] {
        configuration.settings.destinations.map { destination in
            let (topics, outputs) = (configuration.topics(of: destination).events, configuration.outputs)
            let filter = destination.eventFilter
            let accepted = events.filter { event, _ in
                switch event {
                case _ where topics.contains(outputs.profiles): true
                case .move(let ladder, let from, let to):
                    topics.contains(outputs.topic(ofLadder: ladder))
                        && filter.accepts(EventType.name(ofLadder: ladder), cause: "version", move: (ladder, from, to))
                case .tag(let tag, let type):
                    topics.contains(outputs.tags) && filter.accepts(type.rawValue, cause: "version", tag: tag)
                case .warning:
                    topics.contains(outputs.warnings)
                        && [EventType.warningRaised, .warningResolved].contains {
                            filter.accepts($0.rawValue, cause: "version")
                        }
                }
            }
            return (destination.name.value, accepted.values.reduce(0, +))
        }
    }
}
