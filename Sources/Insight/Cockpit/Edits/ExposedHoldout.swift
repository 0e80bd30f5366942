// Finds the destinations that get a playbook's trigger as an ordinary event, and so also hear of its holdout.
import Codec
import Reporting
import Rules

struct ExposedHoldout: Equatable {
    let playbook: String
    let trigger: PlaybookSource.Trigger
    let destination: String

    static func all(in rules: any EditedRules) -> [ExposedHoldout] {
        rules.compiled.version.playbooks.flatMap { playbook in
            rules.destinationsSeeingHoldout(of: playbook.name).map {
                ExposedHoldout(playbook: playbook.name, trigger: playbook.trigger, destination: $0)
            }
        }
    }

    /// The word in the destination's `events` that brings it the trigger.
    private var events: String {
        switch trigger {
        case .ladder(let name, _, _): name
        case .tag: "tags"
        case .warning, .once: "warnings"
        }
    }

    var problem: Problem {
        Problem(
            428, "'\(destination)' would also get the trigger of '\(playbook)' for its holdout",
            "give that destination 'events' without '\(events)', or send the draft again with \"confirm\": true")
    }

    func write(to json: JSONWriter) {
        json.string("playbook", playbook)
        json.string("destination", destination)
        json.string("events", events)
    }
}
