// The `services` key, with which the instances of a group share one health and number their rules
// (docs/operate/group.md).
import Model

package struct GroupSettings: Sendable {
    /// The services that the file lists.
    var listed: Set<ServiceName>
    /// Identifies the file's set of rules, which includes its inputs. It is the digest of their text, so an upgrade, a
    /// change to a preset and a fit all leave it as it is.
    package var ruleSet: Digest
    /// The digest of the inputs' text alone.
    package var inputs: Digest
}

extension Settings {
    /// The services that must exist somewhere in the group. Destinations need a sender, and routes need a receiver.
    package var requiredServices: Set<ServiceName> {
        var services = (group?.listed ?? []).union([.daemon])
        if !destinations.isEmpty { services.insert(.sender) }
        if !receive.routes.isEmpty { services.insert(.receiver) }
        return services
    }
}

extension SettingsLoader {
    /// The keys that decide what becomes of a record or a customer. Stored numbers refer to the digest of their text,
    /// so a key may be added here only together with the release that introduces it.
    private static let ruleKeys = [
        "preset", "ladders", "warnings", "attributes", "dimensions", "actions", "tags", "playbooks", "contact",
        "campaigns", "scores", "activity", "time", "money", "limits", "visitors", "identity", "erasure",
    ]

    /// Call this once the inputs have been read, because their format files count as part of their text.
    static func group(_ root: inout Section, writesProfiles: Bool) -> GroupSettings? {
        guard root.node("services") != nil else { return nil }
        let names = ServiceName.allCases.map(\.rawValue)
        let listed = root.items("services").compactMap { node -> ServiceName? in
            guard let name = root.text(of: node, key: "services") else { return nil }
            if let service = ServiceName(rawValue: name.value) { return service }
            let hint = Spelling.hint(name.value, among: names)
            root.problems.add(at: name, "'\(name.value)' is not one of \(names.joined(separator: ", "))\(hint)")
            return nil
        }
        func text(of key: String) -> String { root.node(key).map { "\(key):\($0.expandedCanonical)\n" } ?? "" }
        let files = root.problems.loaded.texts.values.map { "\(Digest(of: $0))\n" }.sorted()
        let inputs = text(of: "inputs") + files.joined()
        let rules = ruleKeys.map(text).joined() + (writesProfiles ? "profiles\n" : "") + inputs
        return GroupSettings(
            listed: Set(listed), ruleSet: Digest(of: Array(rules.utf8)), inputs: Digest(of: Array(inputs.utf8)))
    }
}
