// Finds the edits that a configuration file overrides, and those that a new file would bring back (decision 0070).
// Nothing here decides the rules. It only tells people what a file will do, and refuses one that would send by surprise.
import Codec
import Model
import Settings
import Worker

/// How a new configuration file changes which edits are overridden.
package struct OverrideChanges {
    /// The edits that only the new file overrides.
    package let overridden: [Edit]
    /// The edits that only the previous file overrode. They apply again under the new file.
    package let returning: [Edit]

    package static let discardCommand = "rfmd edits --discard --overridden"
    package static let advice = "once every daemon has loaded the file, run '\(discardCommand)'"

    /// Without `previous`, the file is compared with the one that a daemon last loaded.
    package init(_ log: EditLog, under file: Configuration, after previous: Configuration? = nil) {
        let before = previous?.overriddenEdits(in: log) ?? LoadedFile(comparedTo: file).overriddenEdits(in: log)
        let after = file.overriddenEdits(in: log)
        overridden = after.filter { !before.contains($0) }
        returning = before.filter { !after.contains($0) }
    }

    /// Why the daemon must not load the file. A message cannot be taken back, so a playbook never returns by itself.
    package var refusal: String? {
        let playbooks = returning.filter { $0.object.kind == .playbook && $0.change != .remove }
        if playbooks.isEmpty { return nil }
        let names = playbooks.map(\.object.title).joined(separator: " and ")
        return "this file would bring back the cockpit's overridden edit of \(names), which would then send actions: "
            + "run '\(Self.discardCommand)' first, or update this file if it is out of date"
    }

    package var notices: [String] {
        let overrides = overridden.map { "the file overrides the cockpit's edit of \($0.object.title); \(Self.advice)" }
        let returns = returning.map {
            "the cockpit's edit of \($0.object.title) applies again, because the file no longer overrides it; "
                + "a manager can undo it in the cockpit"
        }
        return overrides + returns
    }
}

extension Edit.Object {
    /// Names the object in a message. Another program may have published any text as its name.
    package var title: String {
        "the \(kind == .playbook ? "campaign" : kind.rawValue) '\(SourceText.sanitised(name, maxLength: 100))'"
    }
}

extension Edit {
    /// The file wins if it has changed the object since the edit was made. `digest` is that of the file's object, in
    /// the form in which a daemon saves it.
    func isOverridden(by digest: String?) -> Bool { object.kind != .pause && base?.description != digest }
}

extension Configuration {
    package func overrides(_ edit: Edit) -> Bool { edit.isOverridden(by: base(of: edit.object)?.description) }

    package func overriddenEdits(in log: EditLog) -> [Edit] { log.revisions.latestEdits.filter(overrides) }
}
