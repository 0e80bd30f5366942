// `rfmd edits` prints the cockpit's edits as YAML for the configuration file. `rfmd validate` lists them.
import Codec
import Config
import Model
import Options
import Settings
import TextIO
import Topics
import Worker

enum EditsCommand {
    static func run(_ invocation: Invocation) throws {
        if invocation.flags.contains("overridden") && !invocation.flags.contains("discard") {
            throw invocation.misuse("--overridden needs --discard: it selects the edits to discard")
        }
        var file = try invocation.configuration()
        let published = try VersionsTopic.read(file)
        // The edits can still be moved into the file after editing has been turned off.
        file.settings.cockpit.allowsEditing = true
        if invocation.flags.contains("overridden") { return try discardOverridden(published.edits, file, invocation) }
        let list = list(published, file)
        if invocation.flags.contains("discard") {
            if published.edits.revisions.latestEdits.isEmpty { return printOut("There are no edits.\n") }
            let advice = [
                "To keep the edits, first move them into the file with 'rfmd edits', and run 'rfmd reload' on every machine.",
                "Only the file's rules will apply, and its paused campaigns will run. Nothing that is sent can be taken back.",
                "While editing is on, a manager can undo this in the cockpit's history, unless it ends a one-off campaign.",
            ]
            printError((list + advice).map { $0 + "\n" }.joined())
            try invocation.confirm("Discard?", risk: "this can change the running rules")
            try VersionsTopic(file)?.discard(published.edits.revisions.latestEdits, in: published.edits, of: file)
            return printOut("Discarded the edits and pauses. They stay in the cockpit's history.\n")
        }
        let edited = file.edited(by: published).configuration
        let yaml = edited.settings.yaml(replacing: file.settings)
        var comments =
            list + [yaml.isEmpty ? "There is nothing to move into the file." : "Replace these keys in the file:"]
        for destination in file.settings.destinations where destination.events.isEmpty && !destination.hasBody {
            let name = destination.name.value
            let getsActions = edited.actionRoutes.contains { $0.destination == name }
            if getsActions == file.settings.playbookDestinations.contains(name) { continue }
            let events = (edited.settings.ladders.prefix(1).map(\.name.value) + ["warnings"]).joined(separator: ", ")
            let advice =
                getsActions
                ? "Add 'events: [\(events)]' to the destination '\(name)', or it will get only actions."
                : "The destination '\(name)' loses its last campaign, so it will get 'events: [\(events)]': remove it if it should not."
            comments.insert(advice, at: list.count)
        }
        printOut((comments.map { "# \($0)" } + yaml).map { $0 + "\n" }.joined())
    }

    /// An edit that only the file on disk overrides is kept, because the daemon runs it until it reloads.
    private static func discardOverridden(_ log: EditLog, _ file: Configuration, _ invocation: Invocation) throws {
        let loaded = LoadedFile(comparedTo: file)
        guard loaded.isKnown else {
            throw invocation.failure(
                "cannot tell from \(file.settings.snapshots.folder.value) which file the daemon has loaded: run this "
                    + "command on a daemon's machine, as the daemon's user or as root")
        }
        let edits = loaded.overriddenEdits(in: log)
        for edit in file.overriddenEdits(in: log) where !edits.contains(edit) {
            printError("The edit of \(edit.object.title) stays, because the daemon needs it until 'rfmd reload'.\n")
        }
        if edits.isEmpty { return printOut("No edit is overridden by the file that the daemon last loaded.\n") }
        let lines =
            ["The file that the daemon last loaded overrides the edits of:"] + edits.map { "  \($0.object.title)" }
            + ["A daemon that still has an older file needs them, so first run 'rfmd reload' on every machine."]
        printError(lines.map { $0 + "\n" }.joined())
        try invocation.confirm("Discard?", risk: "this changes the rules of a daemon that has not reloaded")
        try VersionsTopic(file)?.discard(edits, in: log, of: file)
        printOut("Discarded \(edits.count.counted("overridden edit")). The cockpit's history keeps a record.\n")
    }

    /// Describes each object's latest edit in one line. Returns no lines if there are no edits.
    static func list(_ published: PublishedState, _ file: Configuration) -> [String] {
        let revisions = published.edits.revisions
        guard let outcome = file.editableRules?.inForce(published) else { return [] }
        let edited = file.applying(outcome.edits)
        let oneOffs = edited.configuration.settings.oneOffs(addedTo: file.settings)
        let returning = OverrideChanges(published.edits, under: file).returning
        var lines = outcome.edits.compactMap { edit -> String? in
            guard let revision = revisions.last(where: { $0.edits.contains(edit) }) else { return nil }
            let variables = [edited.configuration, file].map { $0[edit.object]?.node.variables.count ?? 0 }
            let state =
                switch edited.states[edit.object] {
                case .overridden?: "overridden by the file; \(OverrideChanges.advice)"
                case _ where returning.contains(edit):
                    "overridden by the file that the daemon last loaded, but this file brings it back"
                case .unusable(let problem)?: "left out: \(problem)"
                case _ where edit.object.kind == .pause: "in force; to keep it without editing, delete the campaign"
                case _ where edit.object.kind == .playbook && oneOffs.contains(edit.object.name):
                    "in force; a one-off campaign ends by itself, and stays out of the file"
                case _ where variables[0] < variables[1]:
                    "in force; it no longer reads all of the file's environment variables"
                default: edit.change == .remove ? "removed" : "in force"
                }
            return
                "\(edit.object.kind) \(edit.object.name) (revision \(revision.number), \(title(ofAuthor: revision.author)), \(CivilTime.text(revision.time))): \(state)"
        }
        lines += outcome.skipped.sorted { $0.key < $1.key }.map { "revision \($0): left out: \($1.text)" }
        // YAML would end a comment at any of Unicode's line breaks, and rejects unprintable characters.
        return lines.isEmpty
            ? [] : ["Edits from the cockpit:"] + lines.map { "  " + SourceText.sanitised($0, maxLength: 1_000) }
    }

    /// The cockpit stores these placeholders for people who did not sign in under a name.
    static func title(ofAuthor author: String) -> String {
        ["(socket)": "an administrator", "(link)": "someone with a sign-in link"][author] ?? author
    }
}
