// Tells a refit from a change of the rules. Both create a rules version, but only the latter is somebody's decision.
import Codec
import Model
import Worker

extension FollowedShards {
    /// Returns the names of the versions that differ from their predecessor only in the fit. `versions` is sorted
    /// newest first. A version that Kafka no longer holds counts as a change of the rules.
    package func refits(among versions: [String]) -> Set<String> {
        guard versions.count > 1 else { return [] }
        let stored = map { $0.storedVersions }.parts.max { $0.count < $1.count } ?? [:]
        let encoded = Dictionary(stored.map { ($0.key.short, $0.value) }) { $1 }
        var rules: [Version?] = versions.map { encoded[$0]?.withUnsafeBytes { Version(encoded: $0) }?.with(nil) }
        // The rules without the latest edit have a fit too.
        for index in rules.indices { rules[index]?.lastEdit = nil }
        let refits = versions.indices.dropLast().filter { rules[$0] != nil && rules[$0] == rules[$0 + 1] }
        return Set(refits.map { versions[$0] })
    }
}
