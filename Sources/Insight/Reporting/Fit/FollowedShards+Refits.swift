// Tells what kind of change made a rules version. A refit is nobody's decision, and a new campaign moves nobody to
// another tier.
import Codec
import Model
import Rules
import Worker

/// The names of rules versions, by how they differ from their predecessor.
package struct VersionChanges {
    /// These differ only in the fit.
    package var refits: Set<String> = []
    /// These are the refits, and the versions that also changed warnings, campaigns or inputs, but nothing else.
    package var keepingTiers: Set<String> = []
}

extension FollowedShards {
    /// `versions` is sorted newest first. A version that Kafka no longer holds counts as a change of the rules.
    package func changes(among versions: [String]) -> VersionChanges {
        var changes = VersionChanges()
        guard versions.count > 1 else { return changes }
        let stored = map { $0.storedVersions }.parts.max { $0.count < $1.count } ?? [:]
        let encoded = Dictionary(stored.map { ($0.key.short, $0.value) }) { $1 }
        let rules = versions.map { name in encoded[name]?.withUnsafeBytes { Version(encoded: $0) }?.withoutFits }
        for (index, name) in versions.dropLast().enumerated() {
            guard let version = rules[index], let predecessor = rules[index + 1] else { continue }
            if version == predecessor { changes.refits.insert(name) }
            if version.tierRules == predecessor.tierRules { changes.keepingTiers.insert(name) }
        }
        return changes
    }
}

extension Version {
    fileprivate var withoutFits: Version {
        var version = with(nil)
        // The rules without the latest edit have a fit too.
        version.lastEdit = nil
        return version
    }

    fileprivate var tierRules: Version {
        var version = self
        (version.warnings, version.playbooks, version.mappings) = ([], [], [])
        (version.contact, version.writesProfiles) = (ContactPolicy(), false)
        return version
    }
}
