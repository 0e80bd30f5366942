// The `identity`, `erasure` and `visitors` sections, which decide who is a customer.
import Model

package struct IdentitySettings: Sendable {
    package var maxIDs: Int?
    /// Patterns for ids that do not identify a customer, such as a shared placeholder.
    package var ignored: [String] = []
    /// Patterns for the accounts in which staff order for other people.
    package var staff: [String] = []
    package var maxAddresses: Int?
    package var linksAccounts: Bool?
}

package struct ErasureSettings: Sendable {
    /// The erasure deadline: the longest that an erased id may remain stored, in milliseconds.
    package var within: Int64 = 30 * CivilTime.millisecondsPerDay
    package var maxPerHour: Int?
}

extension SettingsLoader {
    static func identity(_ root: inout Section) -> IdentitySettings? {
        guard var section = featureSection("identity", &root) else { return nil }
        var identity = IdentitySettings()
        identity.maxIDs = section.integer("max_ids", in: 2...Limits.idsPerCustomer)
        identity.maxAddresses = section.integer("max_addresses", in: 1...Limits.idsPerCustomer)
        identity.linksAccounts = section.flag("link_accounts")
        identity.ignored = idPatterns("ignore", &section)
        identity.staff = idPatterns("staff", &section)
        section.finish()
        return identity
    }

    private static func idPatterns(_ key: String, _ section: inout Section) -> [String] {
        var patterns: [String] = []
        for (index, node) in section.items(key).enumerated() {
            guard let pattern = section.text(of: node, key: "identity.\(key)[\(index)]") else { continue }
            if pattern.value.allSatisfy({ $0 == "*" || $0.isWhitespace }) {
                section.problems.add(at: pattern, "expected an id, or a pattern such as \"*@shop.example\"")
            }
            patterns.append(pattern.value)
        }
        return patterns
    }

    static func erasure(_ root: inout Section, _ snapshots: SnapshotSettings) -> ErasureSettings? {
        guard var section = featureSection("erasure", &root) else { return nil }
        var erasure = ErasureSettings()
        erasure.within = section.duration("within", in: 60_000...3_650 * CivilTime.millisecondsPerDay) ?? erasure.within
        erasure.maxPerHour = section.integer("max_per_hour", in: 1...100_000_000)
        section.finish()
        if let problem = snapshotProblem(within: erasure.within, snapshots) {
            let location = section.names.isEmpty ? root.locationOfKey("erasure") : section.locationOfKey("within")
            root.problems.add(location, "erasure.within", problem)
        }
        return erasure
    }

    static func visitors(_ root: inout Section) -> VisitorPolicy? {
        guard var section = featureSection("visitors", &root) else { return nil }
        var policy = VisitorPolicy()
        policy.keep = section.duration("keep", in: VisitorPolicy.keepRange) ?? policy.keep
        policy.clears = section.flag("clear") ?? false
        section.finish()
        return policy
    }

    /// Returns the section of an optional feature, or nil if its key is absent. The key alone turns the feature on,
    /// even if it has no value.
    private static func featureSection(_ key: String, _ root: inout Section) -> Section? {
        let node = root.node(key)
        return root.names.contains(key) ? Section(node, path: key, problems: root.problems) : nil
    }

    /// Checks that the snapshot settings can meet the erasure deadline `within`, and returns an error message if not.
    /// An erased id stays in Kafka until every retained snapshot has been replaced, plus four more snapshot intervals.
    /// An idle partition is snapshotted only 30 times per `within`, so the deadline cannot be met if more than 30
    /// intervals are needed.
    private static func snapshotProblem(within: Int64, _ snapshots: SnapshotSettings) -> String? {
        let intervals = Int64(snapshots.generations + 4)
        if intervals > 30 {
            return "cannot be met, because \(snapshots.keep) snapshots would retain an erased id for too long: "
                + "lower snapshots.keep to 26 or less"
        }
        if intervals * snapshots.interval <= within { return nil }
        let (needed, allowed) = (intervals * snapshots.interval, within / intervals / 1_000 * 1_000)
        let factor = snapshots.generations == snapshots.keep ? "(snapshots.keep + 4)" : String(intervals)
        return "cannot be met, because an erased id may be retained for \(factor) times snapshots.every: "
            + "raise erasure.within to \(Duration.text(needed)), or lower snapshots.every to \(Duration.text(allowed))"
    }
}
