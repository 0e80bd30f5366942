// Says which playbooks will contact customers once actions are resumed, and how to stop those that should not.
// `rfmd restore` and `rfmd resume` both print this, because a restore may have undone a manager's pause.
import Codec
import Config
import Model
import Rules
import Settings
import Threads
import Worker

struct PlaybookOutlook {
    private let running: [PlaybookSource]
    private let paused: [String]
    private let allowsEditing: Bool
    private let lastRevision: Revision?

    init(_ file: Configuration, _ published: PublishedState) {
        let edited = file.edited(by: published).configuration
        let runningNames = edited.version.playbooks.map(\.name)
        running = edited.version.playbooks
        paused = edited.settings.names(in: .playbooks).filter { !runningNames.contains($0) }
        (allowsEditing, lastRevision) = (file.settings.cockpit.allowsEditing, published.edits.revisions.last)
    }

    var playbooks: [String] {
        let names = running.map { playbook in
            playbook.name + (playbook.onceTime.map { " (once, at \(CivilTime.text($0)))" } ?? "")
        }
        var lines = ["These campaigns will RUN: \(names.isEmpty ? "none" : names.joined(separator: ", "))."]
        if running.contains(where: { $0.onceTime ?? .max <= TrustedClock().now() }) {
            lines.append("A one-off campaign whose time has passed reaches only those who still wait for it.")
        }
        if !paused.isEmpty { lines.append("These campaigns stay paused: \(paused.joined(separator: ", ")).") }
        return lines
    }

    var adviceOnLostEdits: [String] {
        guard allowsEditing else { return [] }
        let known = lastRevision.map { "The last edit or pause that rfmd knows is from \(CivilTime.text($0.time))." }
        return [
            (known ?? "rfmd knows of no edit or pause.")
                + " Ask the managers to repeat any later edits and pauses in the cockpit first."
        ]
    }

    /// A playbook that leaves the rules ends the waits of its customers.
    var adviceOnLostEntries: [String] {
        if running.isEmpty { return [] }
        let remedy =
            allowsEditing
            ? "pause that campaign in the cockpit and end the pause a minute later"
            : "remove that campaign from the file and reload, and put it back a minute later"
        return [
            "Orders that you send again can make people wait for an action that they have already received. "
                + "If that would do harm, \(remedy), once rfmd has read those orders. This ends all of its waits and open actions."
        ]
    }
}
