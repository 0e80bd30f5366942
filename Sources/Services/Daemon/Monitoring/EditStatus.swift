// Reports the cockpit's edits in the daemon's log and metrics.
import Codec
import Config
import Telemetry
import Worker

struct EditStatus {
    var edits: EditLog
    var inForce: Int
    var problems: [String]
    var overridden: [Edit.Object] = []

    /// Logs what has changed since `previous`. At start-up, only the last revision is logged.
    func log(after previous: EditStatus?, to logger: Logger) {
        let logged = previous?.edits.head ?? max(0, edits.head - 1)
        for revision in edits.revisions where revision.number > logged {
            logger.log(
                .notice, .revisionRead, "the rules have a new revision",
                [("revision", String(revision.number)), ("author", revision.author), ("objects", revision.objectList)],
                id: "revision \(revision.number)")
        }
        for problem in problems where previous?.problems.contains(problem) != true {
            logger.log(.warning, .editUnusable, "an edit is left out", [("reason", problem)], id: "edit \(problem)")
        }
        for object in overridden where previous?.overridden.contains(object) != true {
            logger.log(
                .notice, .editOverridden, "the file overrides an edit",
                [("object", object.title), ("remedy", OverrideChanges.advice)], id: "overridden \(object.title)")
        }
    }

    func add(to metrics: inout MetricsText) {
        metrics.add("rfmd_edits_revision", .gauge, "The last revision that was read.", Double(edits.head))
        metrics.add("rfmd_edits_in_force", .gauge, "Edits and pauses that apply to the rules.", Double(inForce))
        metrics.add("rfmd_edits_unusable", .gauge, "Edits that the rules leave out.", Double(problems.count))
        metrics.add("rfmd_edits_overridden", .gauge, "Edits that the file overrides.", Double(overridden.count))
    }
}

extension OverrideChanges {
    func logReturns(to logger: Logger) {
        for name in returning.map(\.object.title) {
            logger.log(
                .warning, .editReturned, "an overridden edit applies again", [("object", name)], id: "returned \(name)")
        }
    }
}
