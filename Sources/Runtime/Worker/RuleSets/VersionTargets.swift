// Decides which rules version each shard should run. That is the configured version, unless the shard's rules have a
// higher number than those of this instance's file (see `RuleSets`). The shard then keeps its rules.
//
// A worker reads the numbers after it has read a shard's journal, and a version's origin is committed with the first
// batch that uses it. So the worker knows every number that the shard's earlier owners have acted on.
import Codec
import Engine
import Model
import Rules

/// A worker creates one for each session. Only the worker's thread uses it.
final class VersionTargets {
    private struct Target {
        var version: KnownVersion
        var refusal: String?
    }

    /// The set of this instance's file. Nil if the group does not number its rules.
    var ruleSet: Digest?
    private let versions: VersionCache
    private let topics: OutputTopics
    private let group: String
    /// The sets that gave the versions of this session, which `rfm.versions` may not show yet.
    private var ownOrigins: [Digest: Set<Digest>] = [:]
    private var written: Set<VersionsRecord.Key> = []
    /// The target for each version that a shard has, and what these were derived from.
    private var targets: [Digest: Target] = [:]
    private var basis: (end: Int64?, configured: Digest, set: Digest)?

    init(_ options: WorkerOptions, _ versions: VersionCache) {
        (ruleSet, self.versions, topics, group) = (options.ruleSet, versions, options.topics, options.group)
    }

    func version(for shard: Shard) -> KnownVersion { target(for: shard)?.version ?? versions.configured }

    /// Throws if the shard has newer rules that use other topics than this instance's file names.
    func checkTopics(of shard: Shard) throws(WorkerFailure) {
        if let reason = target(for: shard)?.refusal { throw .misconfigured("shard \(shard.index) \(reason)") }
    }

    /// Returns the number of a version, or nil if the group does not number its rules.
    func number(of version: Digest) -> Int? {
        guard update() != nil, let sets = versions.published?.ruleSets else { return nil }
        return origins(of: version).map(sets.number).max() ?? 0
    }

    /// Says that a version is newer than this instance's file, if it is. The text follows the name of a shard.
    func lead(of version: Digest) -> String? {
        guard let set = update(), let own = versions.published?.ruleSets.number(of: set),
            let number = number(of: version), number > own
        else { return nil }
        return "has rules \(number), which are newer than rules \(own) of this instance's file"
    }

    /// Returns the origins of `digests` that the next batch must write to `rfm.versions`, and marks them as written.
    func takeUnwritten(_ digests: Set<Digest>) -> [VersionsRecord.Encoded] {
        guard update() != nil else { return [] }
        let records = digests.flatMap { digest in
            ownOrigins[digest, default: []].compactMap { set -> VersionsRecord.Encoded? in
                let key = VersionsRecord.Key.origin(version: digest, set: set)
                guard let known = versions[digest], written.insert(key).inserted else { return nil }
                return VersionsRecord(key, text: outputs(of: known.version)).encoded(group: group)
            }
        }
        return records.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    /// Forgets the targets if the file or the published state has changed. Returns the file's set.
    private func update() -> Digest? {
        guard let ruleSet else { return nil }
        let current = (versions.published?.end, versions.configured.digest, ruleSet)
        if let basis, basis == current { return ruleSet }
        (basis, targets) = (current, [:])
        ownOrigins[versions.configured.digest, default: []].insert(ruleSet)
        return ruleSet
    }

    private func origins(of version: Digest) -> Set<Digest> {
        ownOrigins[version, default: []].union((versions.published?.ruleSets.origins(of: version) ?? [:]).keys)
    }

    private func outputs(of version: Version) -> String {
        (topics.eventTopics(of: version) + (version.writesProfiles ? [topics.profiles] : [])).joined(separator: " ")
    }

    private func target(for shard: Shard) -> Target? {
        guard update() != nil else { return nil }
        let digest = shard.lastVersion
        if let target = targets[digest] { return target }
        var target = Target(version: versions.configured)
        if let lead = lead(of: digest), let kept = versions[digest], let published = versions.published {
            target.version = updated(kept, by: published)
            if !usesOwnTopics(kept, published.ruleSets) {
                target.refusal = "\(lead), and use other topics. \(Worker.outdatedFileInstructions)"
            }
        }
        targets[digest] = target
        return target
    }

    private func usesOwnTopics(_ kept: KnownVersion, _ sets: RuleSets) -> Bool {
        let named = sets.origins(of: kept.digest).values
        return kept.version.mappings.map(\.topic) == versions.configured.version.mappings.map(\.topic)
            && (named.isEmpty || named.contains(outputs(of: kept.version)))
    }

    /// Gives rules that a shard keeps what they can get without their file: this build's engine, the fit in force, and
    /// the pauses of campaigns. Other edits, and the end of a pause, wait for an owner that has the file.
    private func updated(_ kept: KnownVersion, by published: PublishedState) -> KnownVersion {
        var version = kept.version.with(
            published.fits.inForce(for: (kept.version, kept.rules))?.fit ?? kept.version.fit)
        (version.engineNumber, version.programLimits) = (Engine.revision, Version.builtInLimits)
        let paused = published.edits.revisions.latestEdits.map(\.object).filter { $0.kind == .pause }.map(\.name)
        version.playbooks.removeAll { published.pause.dropsWaits || paused.contains($0.name) }
        guard version != kept.version, let known = try? versions.add(version, bytes: version.encoded) else {
            return kept
        }
        ownOrigins[known.digest, default: []].formUnion(origins(of: kept.digest))
        return known
    }
}
