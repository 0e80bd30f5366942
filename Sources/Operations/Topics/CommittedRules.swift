// Checks a file against the rules that the daemon has committed last. This needs no running daemon, and writes nothing.
import Codec
import Config
import Model
import Offline
import Rules
import Settings
import Worker

package struct CommittedRules: Sendable {
    private let file: Configuration
    private var published: PublishedState
    /// The last rules of each shard that has customers.
    private var versions: [Version] = []

    package init(comparedTo file: Configuration, _ client: any Brokers) throws(TransportFailure) {
        self.file = file
        published = PublishedState(group: client.group)
        let existing = try client.topics()
        if existing[file.outputs.versions] == nil { return }
        // A crash may have left a transaction open, which only the next worker ends.
        let reader = try client.reader("rules-check", endsAtLastStableOffset: true)
        defer { reader.close() }
        do throws(TransportFailure) { try read(existing.partitions(of: file.outputs.journal), reader) } catch {
            // A topic that was created a moment ago may be unknown to its leader.
            if case .missing(let text) = error { throw .retriable(text) }
            throw error
        }
    }

    private mutating func read(_ journals: [TopicPartition], _ reader: any TopicReader) throws(TransportFailure) {
        var keys: Set<VersionsRecord.Key> = []
        for journal in journals {
            // A shard's clock starts with its first customer.
            if let last = try reader.lastRecord(ofJournal: journal), last.clock != nil {
                keys.insert(.rules(last.version))
            }
        }
        let (topic, group) = (file.outputs.versions, file.settings.kafka.group)
        try reader.readVersions(
            topic, group: group,
            body: { record in
                published.add(record)
                if keys.remove(record.key) != nil, let version = record.version { versions.append(version) }
            })
    }

    /// The rules of the first shard that has customers, or nil if none has any.
    package var running: VersionCompatibility.CompiledVersion? {
        versions.first.flatMap { version in (try? version.ruleset()).map { (version, $0) } }
    }

    /// Why the file must not end the cockpit's campaigns, or nil. One that is paused or already left out has no waiting
    /// actions, and is not in the committed rules.
    package var droppedCampaigns: String? {
        let kept = file.edited(by: published).configuration.version.playbooks.map(\.name)
        let ended = Set(versions.flatMap(\.playbooks).map(\.name)).subtracting(kept)
        let reasons = file.droppedCampaigns(published) { ended.contains($0.name) }
        return reasons.isEmpty
            ? nil : reasons.joined(separator: "; ") + ", or give up all edits with 'rfmd edits --discard'"
    }

    /// Returns the reasons for which a daemon that ran with `current` would refuse to reload `next`.
    package static func objections(to next: Configuration, after current: Configuration) throws(TransportFailure)
        -> [String]
    {
        let client = next.brokers(instance: next.instance)
        // If the current names lead to no state, other names may be their correction.
        let moves = next.changesBeyondRestart(after: current)
        if !moves.isEmpty, try !CommittedRules(comparedTo: current, client).versions.isEmpty { return moves }
        return try CommittedRules(comparedTo: next, client).problem.map { [$0] } ?? []
    }

    /// Why a start would refuse the file's rules or edits, or nil.
    package var problem: String? {
        conflict(withFits: needsFitExtension ? nil : published) ?? file.problem(withEdits: published)
            ?? droppedCampaigns
    }

    /// Whether a start would first add values to the fit in force.
    package var needsFitExtension: Bool {
        let next = LiveConfiguration(file).edited(by: published).compiled
        return running.map { published.fits.needsExtension(for: next.rules, after: $0) } ?? false
    }

    /// Why a shard's state cannot take the file's rules now, or nil.
    package var conflict: String? { conflict(withFits: published) }

    private func conflict(withFits fits: PublishedState?) -> String? {
        let next = LiveConfiguration(file).edited(by: published).compiled
        for version in versions {
            guard let rules = try? version.ruleset() else { continue }
            let reason = VersionCompatibility.problem(of: next, after: (version, rules), published: fits)
            if let reason { return reason }
        }
        return nil
    }
}

extension Configuration {
    /// Why a start would refuse to ignore the cockpit's edits, or to bring back overridden ones. Otherwise nil.
    package func problem(withEdits published: PublishedState) -> String? {
        settings.cockpit.allowsEditing
            ? OverrideChanges(published.edits, under: self).refusal : published.edits.problemWithoutEditing
    }
}
