// Tells what kind of change made a rules version. A refit is nobody's decision, and a new campaign moves nobody to
// another tier.
import Codec
import Model
import Rules
import Worker

extension FollowedShards {
    /// Returns the names of the versions that differ from their predecessor only in the fit. `versions` is sorted
    /// newest first. A version that Kafka no longer holds counts as a change of the rules.
    package func refits(among versions: [String]) -> Set<String> { unchanged(among: versions) { _ in } }

    /// Like `refits`, but also returns the versions that changed only warnings, campaigns or inputs.
    package func keepingTiers(among versions: [String]) -> Set<String> {
        unchanged(among: versions) { version in
            (version.warnings, version.playbooks, version.mappings) = ([], [], [])
            (version.contact, version.writesProfiles) = (ContactPolicy(), false)
        }
    }

    /// Compares each version with its predecessor, apart from the fit and from what `ignore` clears.
    private func unchanged(among versions: [String], ignore: (inout Version) -> Void) -> Set<String> {
        guard versions.count > 1 else { return [] }
        let stored = map { $0.storedVersions }.parts.max { $0.count < $1.count } ?? [:]
        let encoded = Dictionary(stored.map { ($0.key.short, $0.value) }) { $1 }
        let rules = versions.map { name -> Version? in
            guard var version = encoded[name]?.withUnsafeBytes({ Version(encoded: $0) })?.with(nil) else { return nil }
            // The rules without the latest edit have a fit too.
            version.lastEdit = nil
            ignore(&version)
            return version
        }
        return Set(
            versions.indices.dropLast().filter { rules[$0] != nil && rules[$0] == rules[$0 + 1] }.map { versions[$0] })
    }
}
