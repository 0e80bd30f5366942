// Applies the cockpit's edits to the configuration file's rules (docs/rules/change.md). The result depends only on the
// loaded file and the edits, so all processes agree.
import Codec
import Model
import Settings
import Worker

package struct EditProblem: Error, Equatable, Sendable, CustomStringConvertible {
    /// A key of an edit, such as `ladders.tier.rungs[0].when`, or a key of the file that the edit would break.
    package var field: String
    package var reason: String
    package var cause: RefusalCause?

    package var description: String { "\(field): \(reason)" }
}

package struct EditedConfiguration: Sendable {
    package enum State: Equatable, Sendable {
        case inForce
        /// The file has changed the object since the edit was made.
        case overridden
        case unusable(EditProblem)
    }

    /// A paused playbook is missing from its version and rules. Its settings keep it, with its costs and destinations.
    package var configuration: Configuration
    package var states: [Edit.Object: State] = [:]
}

extension Edit.Kind {
    fileprivate var section: RuleSection? {
        switch self {
        case .ladder: .ladders
        case .warning: .warnings
        case .tag: .tags
        case .playbook: .playbooks
        case .pause: nil
        }
    }
}

extension Edit {
    fileprivate var text: String? { if case .set(let text) = change { text } else { nil } }
    fileprivate var key: String { "\(object.kind.section ?? .playbooks).\(object.name)" }
}

extension Configuration {
    package typealias Definitions = [(object: Edit.Object, json: String)]

    /// The ladders, warnings, tags and playbooks, including paused ones.
    package var definitions: Definitions { Self.definitions(of: settings) }

    package static var presetNames: [String] { PresetFiles.names }

    package static func definitions(ofPreset name: String, halfLives: [Int64]? = nil) -> Definitions? {
        presetNames.contains(name) ? definitions(of: SettingsLoader.preset(name, halfLives: halfLives)) : nil
    }

    private static func definitions(of settings: Settings) -> Definitions {
        Edit.Kind.allCases.flatMap { kind -> Definitions in
            guard let section = kind.section else { return [] }
            return settings.names(in: section).compactMap { name in
                settings.definitions[section]?[name].map { (Edit.Object(kind: kind, name: name), $0.node.json) }
            }
        }
    }

    package var editableLadders: [String] { settings.editableLadders }

    package subscript(object: Edit.Object) -> Definition? {
        object.kind.section.flatMap { settings.definitions[$0]?[object.name] }
    }

    /// The `base` for a new edit. Like the members below, this is for the file's configuration, not an edited one.
    package func base(of object: Edit.Object) -> Digest? {
        // A tag that was made in the cockpit before a preset had one of that name must stay in force.
        let isLateAddition =
            object == Edit.Object(kind: .tag, name: Settings.browsingTag) && self[object]?.preset != nil
        return isLateAddition ? nil : self[object]?.digest
    }

    /// Nil if editing is off. Each value has its own cache, so a service keeps one per loaded file.
    package var editableRules: EditableRules? {
        settings.cockpit.allowsEditing ? EditableRules(file: compiled) { applying($0).configuration.version } : nil
    }

    /// Returns the configuration that the daemons run, without its fit.
    package func edited(by published: PublishedState) -> EditedConfiguration {
        applying(editableRules?.inForce(published).edits ?? [])
    }

    /// Returns a reason for each of the cockpit's campaigns that runs under `running`, and that this file would leave out.
    /// That would withdraw its waiting actions, which no later correction brings back.
    package func droppedCampaigns(after running: Configuration, _ published: PublishedState) -> [String] {
        let before = running.edited(by: published).states
        return droppedCampaigns(published) { before[$0] == .inForce }
    }

    package func droppedCampaigns(_ published: PublishedState, isRunning: (Edit.Object) -> Bool) -> [String] {
        edited(by: published).states.compactMap { object, state in
            guard object.kind == .playbook, isRunning(object), case .unusable(let problem) = state else {
                return nil
            }
            return
                "this file would end \(object.title), which was made in the cockpit (\(problem)). Keep what it needs in "
                + "the file until a manager has changed or removed that campaign"
        }.sorted()
    }

    /// Applies each object's latest edit, and leaves out those that are overridden or unusable.
    package func applying(_ edits: [Edit]) -> EditedConfiguration {
        var result = EditedConfiguration(configuration: self)
        let edits = edits.filter { $0.change != .revert }
        for edit in edits { result.states[edit.object] = overrides(edit) ? .overridden : .inForce }
        var kept: [Edit] { edits.filter { $0.object.kind != .pause && result.states[$0.object] == .inForce } }
        var attempt = merging(kept)
        while let problem = attempt.problems.first, let last = kept.last {
            let culprit =
                kept.last { "\(problem.field).".hasPrefix("\($0.key).") }
                ?? kept.last { edit in !merging(kept.filter { $0 != edit }).problems.contains(problem) } ?? last
            result.states[culprit.object] = .unusable(problem)
            attempt = merging(kept)
        }
        // An edit may have failed only because of another that was left out after it.
        for edit in edits {
            guard case .unusable(let problem)? = result.states[edit.object] else { continue }
            result.states[edit.object] = .inForce
            let retry = merging(kept)
            if retry.problems.isEmpty { attempt = retry } else { result.states[edit.object] = .unusable(problem) }
        }
        result.configuration = attempt.configuration
        result.configuration.pause(edits.filter { $0.object.kind == .pause && $0.text != nil }.map(\.object.name))
        return result
    }

    /// Applies a draft on top of the `current` edits. Throws if it is invalid, or would break an edit that is in force.
    package func applying(_ draft: [Edit], after current: [Edit]) throws(EditProblem) -> EditedConfiguration {
        let before = applying(current).states
        let edits = [Revision(number: 1, nonce: Digest(of: []), author: "", time: 0, edits: current + draft)]
            .latestEdits
        let result = applying(edits)
        for edit in draft + current.filter({ before[$0.object] == .inForce }) {
            if case .unusable(let problem)? = result.states[edit.object] { throw problem }
        }
        for edit in draft {
            if result.states[edit.object] == .overridden {
                throw EditProblem(
                    field: edit.key, reason: "the configuration file has changed it: reload the page", cause: .stale)
            }
            let playbooks = result.configuration.settings.names(in: .playbooks)
            if edit.object.kind == .pause, edit.text != nil, !playbooks.contains(edit.object.name) {
                throw EditProblem(field: edit.key, reason: "there is no such campaign to pause")
            }
        }
        return result
    }

    /// Applies all of the edits, or none if there are problems.
    private func merging(_ edits: [Edit]) -> (configuration: Configuration, problems: [EditProblem]) {
        if edits.isEmpty { return (self, []) }
        let problems = Problems()
        var (edited, bytes) = (self, 0)
        // Removals come first, because they make room.
        for edit in edits.filter({ $0.text == nil }) + edits.filter({ $0.text != nil }) {
            guard let section = edit.object.kind.section else { continue }
            func refusal(_ reason: String, cause: RefusalCause? = nil) -> [EditProblem] {
                [EditProblem(field: edit.key, reason: reason, cause: cause)]
            }
            // The rules version must still fit in one Kafka record.
            bytes += edit.text?.utf8.count ?? 0
            if bytes > Revision.maxBytes {
                return (
                    self,
                    refusal(
                        "all edits together exceed \(ByteSize.text(Revision.maxBytes)): shorten or remove some",
                        cause: .invalidSize)
                )
            }
            if section == .ladders, edit.text != nil, !editableLadders.contains(edit.object.name) {
                return (self, refusal("this ladder has no topic: add it to the configuration file first"))
            }
            if section == .ladders, edit.text == nil, let name = settings.defaultReceiver(ofLadder: edit.object.name) {
                return (
                    self,
                    refusal(
                        "the destination '\(name)' gets this ladder's events: first set its 'events' in the configuration file"
                    )
                )
            }
            edited.settings.define(edit.object.name, in: section, as: edit.text, problems)
            if edited.settings.playbooks.count > Limits.playbooks {
                return (
                    self,
                    refusal("at most \(Limits.playbooks) campaigns are allowed: remove one first", cause: .tooMany)
                )
            }
        }
        if problems.list.isEmpty { edited.recompile(problems) }
        return (
            problems.list.isEmpty ? edited : self,
            problems.list.map { EditProblem(field: $0.key, reason: $0.message, cause: $0.cause) }
        )
    }
}
