// Tracks the names that a rules version declares, and how they change between versions. These are the names of customer
// attributes, order dimensions, click actions, tags and playbooks. It also tracks which events each destination gets.
//
// The daemon saves the names in a text file next to its snapshots. `rfmd validate` reads this file, as does the daemon
// on its next start. Both can then warn that a configuration deletes stored values, and neither has to contact a
// broker. No decision about a customer depends on the file.
import Codec
import Glibc
import Model
import Rules
import Settings
import TextIO
import Worker

package struct PortraitNames: Equatable {
    package enum Kind: String { case attribute, dimension, action, tag, playbook, destination }

    private struct Entry: Equatable {
        var kind: Kind
        var name: String
        /// The type of an attribute, the phase of a playbook, or one category of a destination's `events`. It is nil
        /// for a destination that gets only actions.
        var type: String?

        var text: String {
            let noun = kind == .playbook ? "campaign" : kind.rawValue
            return "the \(kind == .attribute ? "\(type ?? "") " : "")\(noun) '\(name)'"
        }
    }

    package struct Change {
        var kind: Kind
        package var text: String
        package var deletesValues = false
        var startsEvents = false
    }

    private var entries: [Entry]
    /// The destinations that get events without listing any.
    private var defaultDestinations: [String] = []
    /// The file does not hold these, so only a reload can compare them.
    private var playbooks: [PlaybookSource] = []

    package init(schema: PortraitSchema) {
        entries = schema.attributes.map { Entry(kind: .attribute, name: $0.name, type: $0.type.rawValue) }
        entries += schema.dimensions.map { Entry(kind: .dimension, name: $0) }
        entries += schema.actions.map { Entry(kind: .action, name: $0) }
    }

    package init(_ configuration: Configuration) {
        let (version, settings) = (configuration.version, configuration.settings)
        self.init(schema: version.schema)
        entries += version.tags.map { Entry(kind: .tag, name: $0.name) }
        entries += version.playbooks.map { Entry(kind: .playbook, name: $0.name, type: $0.phase) }
        playbooks = version.playbooks
        for destination in settings.destinations {
            let chosen = ChosenEvents(destination, settings)
            let defaults = chosen.ladders + (chosen.hasWarnings ? ["warnings"] : [])
            let events = destination.events.isEmpty ? defaults : destination.events.map(\.value)
            entries += events.map { Entry(kind: .destination, name: destination.name.value, type: $0) }
            if events.isEmpty {
                entries.append(Entry(kind: .destination, name: destination.name.value))
            } else if destination.events.isEmpty {
                defaultDestinations.append(destination.name.value)
            }
        }
    }

    /// The optional output topics that would receive events if these names were removed.
    var optionalOutputs: OptionalOutputs {
        OptionalOutputs(
            hasTags: entries.contains { $0.kind == .tag }, hasPlaybooks: entries.contains { $0.kind == .playbook },
            readsFeedback: false)
    }

    private func getsOnlyActions(_ destination: String) -> Bool {
        entries.contains(Entry(kind: .destination, name: destination))
    }

    /// Returns the changes since `old`. Removals and type changes come first, followed by additions.
    package func changes(since old: PortraitNames) -> [Change] {
        func match(_ entry: Entry, in names: PortraitNames) -> Entry? {
            names.entries.first { $0.kind == entry.kind && $0.name == entry.name }
        }
        let removedOrChanged = old.entries.filter { !entries.contains($0) }.compactMap { entry -> Change? in
            if entry.kind == .destination {
                guard let category = entry.type else { return nil }
                let reason =
                    getsOnlyActions(entry.name)
                    ? ": a campaign's destination gets only actions, unless its 'events' lists more" : ""
                return Change(
                    kind: .destination, text: "\(entry.text) no longer gets '\(category)' events\(reason)")
            }
            if entry.kind == .tag {
                return Change(kind: .tag, text: "\(entry.text) is removed, so all customers lose it")
            }
            if entry.kind == .playbook {
                let change =
                    match(entry, in: self) == nil
                    ? "is removed, so its actions are withdrawn" : "begins a new phase, which is measured separately"
                return Change(kind: .playbook, text: "\(entry.text) \(change)")
            }
            let change = match(entry, in: self)?.type.map { "changes type to \($0)" } ?? "is removed"
            let optOutNote =
                entry.type == PortraitSchema.AttributeType.consent.rawValue ? ", including every opt-out" : ""
            return Change(
                kind: entry.kind,
                text: "\(entry.text) \(change), which permanently deletes its stored values\(optOutNote)",
                deletesValues: true)
        }
        let adjusted = playbooks.compactMap { playbook -> Change? in
            guard let before = old.playbooks.first(where: { $0.name == playbook.name }), before != playbook,
                before.phase == playbook.phase
            else { return nil }
            let change =
                before.wait == playbook.wait ? "new settings" : "a new wait, also for the customers who are waiting"
            return Change(kind: .playbook, text: "the campaign '\(playbook.name)' has \(change)")
        }
        let switched = defaultDestinations.filter(old.getsOnlyActions).map { name -> Change in
            let text =
                "the destination '\(name)' now gets the first ladder's changes and all warnings, because no campaign "
                + "names it: if it should not, remove it or list its 'events'"
            return Change(kind: .destination, text: text, startsEvents: true)
        }
        let added = entries.filter { $0.kind != .destination && match($0, in: old) == nil }.map {
            Change(kind: $0.kind, text: "\($0.text) is added")
        }
        return removedOrChanged + adjusted + switched + added
    }

    // MARK: The file

    /// Returns nil if the file cannot be read. Each line has a kind, a name and an optional type or phase.
    init?(file path: String) {
        guard let bytes = try? SettingsLoader.contents(of: path) else { return nil }
        entries = String(decoding: bytes, as: UTF8.self).split(separator: "\n").compactMap { line in
            let words = line.split(separator: " ").map(String.init)
            guard words.count >= 2, let kind = Kind(rawValue: words[0]) else { return nil }
            return Entry(kind: kind, name: words[1], type: words.dropFirst(2).first)
        }
    }

    /// Writes the file, or removes it if there are no names.
    package func save(to path: String) throws(TextFailure) {
        if entries.isEmpty {
            unlink(path)
            return
        }
        try AtomicFile(path).write { file in
            for entry in entries {
                file.buffer.append(text: "\(entry.kind) \(entry.name)\(entry.type.map { " \($0)" } ?? "")\n")
            }
        }
    }
}

extension Configuration {
    /// The path of the file that stores this consumer group's `PortraitNames`.
    package var portraitNamesPath: String {
        "\(settings.snapshots.folder.value)/portraits.\(Digest(of: Array(settings.kafka.group.utf8)).short).names"
    }

    /// The names that a daemon in this group last ran with. This is nil if there were none or the file cannot be read.
    private var savedPortraitNames: PortraitNames? {
        settings.address.isEmpty ? nil : PortraitNames(file: portraitNamesPath)
    }

    /// The name changes since the daemon's last run. The list is empty if the previous names are unknown.
    package var portraitChanges: [PortraitNames.Change] { savedPortraitNames.map(PortraitNames(self).changes) ?? [] }

    /// The optional outputs that this configuration uses, plus the outputs for any tags and playbooks that it removes.
    package var optionalOutputs: OptionalOutputs {
        version.optionalOutputs.union(savedPortraitNames?.optionalOutputs ?? [])
            .union(settings.cockpit.allowsEditing ? [.tags, .actions, .trials] : [])
            .union(settings.sharedOutputs)
    }

    var changeWarnings: [(location: FileLocation, key: String, message: String)] {
        portraitChanges.filter { $0.deletesValues || $0.startsEvents }
            .map { (FileLocation(line: 1, column: 1), "\($0.kind)s", $0.text) }
    }
}
