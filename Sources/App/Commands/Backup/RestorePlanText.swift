// The plan that `rfmd restore` prints before it changes anything.
import Backup
import Config
import Daemon
import KafkaTransport
import Model
import TextIO
import Worker

enum RestorePlanText {
    private static func section(_ title: String, _ lines: [String]) -> String {
        lines.isEmpty ? "" : "\(title)\n\(lines.map { "  \($0)\n" }.joined())\n"
    }

    static func accessWarning(_ files: ServiceFileRestore) -> String {
        section(
            "These tokens REGAIN ACCESS. Once the cockpit runs, repeat any 'rfmd cockpit token revoke NAME' since the backup:",
            files.revivedTokens.map { IDText.word($0.utf8) })
            + section(
                "These users REGAIN ACCESS, with the backup's passwords and roles. Once the cockpit runs, repeat any "
                    + "'rfmd cockpit user NAME [--remove]' since the backup:",
                files.revivedUsers.map { IDText.word($0.utf8) })
    }

    static func text(of plan: RestorePlan, files: [String], _ ports: KafkaRestorePorts) -> String {
        let (backup, client) = (plan.backup, ports.deletion.client)
        let isElsewhere = backup.clusterID != ports.id
        var steps = [
            "\(plan.replacesState ? "REPLACE the" : "Create the") state of the group '\(client.group)' at \(client.bootstrap)"
                + (isElsewhere ? ", which is another cluster." : "."),
            "Put the customers into \(plan.partitions.counted("partition")), with snapshots in \(ports.folder).",
        ]
        if case let profiles = ports.configuration.outputs.profiles, plan.recreatedTopics.contains(profiles) {
            steps.append("Recreate '\(profiles)', whose consumers must then restart and reload it.")
        }
        if plan.pausesActions {
            steps.append(
                "PAUSE actions and marketing destinations until 'rfmd resume', because opt-outs or erasures may be missing."
            )
        }
        var doubts = plan.doubts + plan.notes
        if !plan.unreadable.isEmpty {
            doubts += [
                "What rfmd wrote since \(backup.timeText) cannot be read in \(plan.unreadable.joined(separator: ", ")).",
                "Subscribers may get a change again under a new id, and no playbook starts for that time.",
            ]
            if isElsewhere && plan.originOffsets.isEmpty {
                doubts.append("If the former cluster still runs, add --old-config.")
            }
        }
        let missing =
            section("These will be MISSING:", plan.losses) + section("These may be missing:", doubts)
        return
            "The backup is intact. It is from \(backup.timeText), and holds \(backup.customers.counted("customer")) of the "
            + "group '\(backup.group)' in \(backup.partitions.counted("partition")).\n\n"
            + section("The restore will:", steps) + section("Reading resumes:", plan.resumptions)
            + section("Files:", files)
            + (missing.isEmpty ? "Nothing will be missing, and no event will be repeated under a new id.\n\n" : missing)
    }
}
