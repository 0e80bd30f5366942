// Keeps each ladder, warning, tag and playbook as it was written, so that edits can replace it and be printed.
import Model

package enum RuleSection: String, CaseIterable, Sendable { case ladders, warnings, tags, playbooks }

package struct Definition: Sendable {
    package var node: YAMLNode
    package var preset: String?

    /// Identifies what the file says. A preset counts by its name, so an upgrade that changes it overrides no edit.
    package var digest: Digest { Digest(of: Array((preset ?? node.canonical).utf8)) }
}

extension Settings {
    /// The names that a section defines, in order.
    package func names(in section: RuleSection) -> [String] {
        switch section {
        case .ladders: ladders.map(\.name.value)
        case .warnings: warnings.map(\.name.value)
        case .tags: tags.map(\.name.value)
        case .playbooks: playbooks.map(\.name.value)
        }
    }

    /// The ladders whose topics the daemon creates at startup. Edits can define only these.
    package var editableLadders: [String] {
        let own = names(in: .ladders)
        return cockpit.allowsEditing ? own + Settings.presetLadders.subtracting(own).sorted() : own
    }

    private static let presetLadders = Set(PresetFiles.names.flatMap { SettingsLoader.preset($0).names(in: .ladders) })

    /// Replaces or adds a definition, or removes it if `text` is nil. The keys of problems start with `SECTION.NAME`.
    package mutating func define(_ name: String, in section: RuleSection, as text: String?, _ problems: Problems) {
        let (path, index) = ("\(section).\(name)", names(in: section).firstIndex(of: name))
        let start = FileLocation(line: 1, column: 1)
        var node: YAMLNode?
        if let text {
            do { node = try YAMLNode.read(edit: text) } catch { return problems.add(start, path, error.message) }
            guard case .mapping? = node?.content else { return problems.add(start, path, "expected a mapping") }
        }
        node?.setDefault("name", name)
        if let old = definitions[section]?[name] { node = node?.keepingVariables(of: old.node) }
        func replace<Item>(in items: inout [Item], _ read: (YAMLNode, String, Problems) -> Item?) -> Item? {
            let item = node.flatMap { read($0, path, problems) }
            if let index { items.remove(at: index) }
            if let item { items.insert(item, at: index ?? items.count) }
            return item
        }
        let written: Located<String>?
        switch section {
        case .ladders: written = replace(in: &ladders, SettingsLoader.ladder)?.name
        case .warnings: written = replace(in: &warnings, SettingsLoader.warning)?.name
        case .tags: written = replace(in: &tags, SettingsLoader.tag)?.name
        case .playbooks:
            let draft = node.flatMap { SettingsLoader.editedPlaybook($0, path, Problems()) }
            node?.setDefault(
                "consent", draft.flatMap { consent(of: $0, replacing: index.map { playbooks[$0] }, problems) })
            written = replace(in: &playbooks, SettingsLoader.editedPlaybook)?.name
        }
        if let written, written.value != name { problems.add(at: written, "must be '\(name)'") }
        if let node { definitions[section, default: [:]][name] = Definition(node: node) }
    }

    /// Returns the only consent under which the file sends to a destination, or else the usual one.
    package func consent(for destination: String) -> String? {
        guard let all = destinationConsents[destination], all.count == 1 else { return contact.consent?.value }
        return all[all.startIndex]
    }

    /// Returns the `consent` of an edited playbook. A consent often stands for a channel, so it must be one under which
    /// the file sends to the same destinations. A playbook of the file keeps the consent that it names.
    private func consent(of edited: PlaybookSettings, replacing old: PlaybookSettings?, _ problems: Problems) -> String?
    {
        let (destinations, usual) = (edited.arms.compactMap(\.action.destination), contact.consent?.value)
        // The channel of any other destination is unknown, so it is safe only if every declared consent is checked.
        let fallback: Set<String?> = usual == nil || schema.fields(of: .consent).count == 1 ? [usual] : []
        let allowed = destinations.map { destinationConsents[$0.value] ?? fallback }
        let inherited = destinations.compactMap { self.consent(for: $0.value) }.first { $0 != usual }
        let consent = old?.consent?.value ?? inherited
        for (name, allowed) in zip(destinations, allowed) where !allowed.contains(consent ?? usual) {
            problems.add(
                at: name,
                "'\(name.value)' may need a different consent: choose another destination, or add a campaign with this 'to' and its 'consent' under 'playbooks' in the configuration file",
                cause: .unknownConsent(destination: name.value)
            )
        }
        if let chosen = edited.consent, chosen.value != consent ?? usual {
            problems.add(at: chosen, "only the configuration file can choose a consent: remove this key")
        }
        return consent
    }

    /// The names of the campaigns that the cockpit has sent. In a file, nothing would retire them.
    package func oneOffs(addedTo file: Settings) -> Set<String> {
        let all = playbooks.filter { if case .once? = $0.trigger { true } else { false } }
        return Set(all.map(\.name.value)).subtracting(file.names(in: .playbooks))
    }

    /// Returns the top-level keys to replace in `file` so that it has these edited rules.
    package func yaml(replacing file: Settings) -> [String] {
        // A file cannot remove a preset's object. It must then do without presets, and spell out the rest.
        let dropsPresets = presetNames.contains { !$1.isSubset(of: names(in: $0)) }
        var lines: [String] = []
        if dropsPresets {
            lines = ["preset: none"]
            let attributes = schema.attributes.map { "\($0.name): \($0.type.rawValue)" }
            if !attributes.isEmpty { lines.append("attributes: { \(attributes.joined(separator: ", ")) }") }
            for (key, names) in [("dimensions", schema.dimensions), ("actions", schema.actions)] where !names.isEmpty {
                lines.append("\(key): [\(names.joined(separator: ", "))]")
            }
        }
        for section in RuleSection.allCases {
            func items(_ settings: Settings, withPresets: Bool) -> [String] {
                settings.names(in: section).filter { section != .playbooks || !oneOffs(addedTo: file).contains($0) }
                    .compactMap { settings.definitions[section]?[$0] }
                    .filter { withPresets || $0.preset == nil }.flatMap(\.node.yamlItem)
            }
            let edited = items(self, withPresets: dropsPresets)
            if edited != items(file, withPresets: false) {
                lines += ["\(section):\(edited.isEmpty ? " []" : "")"] + edited
            }
        }
        return lines
    }
}
