// `rfmd recount` deletes all state, so that the daemon recomputes it from the inputs on its next start. The records
// that it reads again count as backfill, so they cause no events.
import Backup
import Codec
import Config
import Daemon
import Glibc
import KafkaTransport
import Model
import Offline
import Options
import Settings
import SnapshotStore
import TextIO
import Worker

struct RecountCommand {
    private let configuration: Configuration
    private let acceptsLoss: Bool
    private let client: any Brokers
    private let outputs: OutputTopics
    private var deletion: StateDeletion { StateDeletion(configuration: configuration, client: client) }

    static func run(_ invocation: Invocation) throws {
        let configuration = try invocation.configuration()
        let command = RecountCommand(configuration, acceptsLoss: invocation.flags.contains("accept-loss"))
        do { try command.run(invocation) } catch {
            throw (error as? TransportFailure).map(command.client.failure) ?? TextFailure(text: failureText(error))
        }
        NextStep("start the daemon", invocation.startCommand).show()
    }

    private init(_ configuration: Configuration, acceptsLoss: Bool) {
        (self.configuration, self.acceptsLoss) = (configuration, acceptsLoss)
        client = ClientOptions(configuration, instance: "recount")
        outputs = configuration.outputs
    }

    private func run(_ invocation: Invocation) throws {
        if configuration.emitFrom != nil {
            throw TextFailure(
                text:
                    "past events would be emitted again: set emit_from: first-start in the configuration, and keep that setting"
            )
        }
        let losses = try RecountLosses(configuration)
        try losses.check(acceptsLoss: acceptsLoss)
        let keepsOrders = invocation.flags.contains("keep-orders")
        let keepsMerges = invocation.flags.contains("keep-merges") && !losses.manualMerges.isEmpty
        if keepsMerges && configuration.identity == nil { throw TextFailure(text: "--keep-merges needs 'identity'") }
        try checkInputs(acceptsLoss: acceptsLoss || keepsOrders)
        let versions = try VersionsTopic(configuration)
        let isRestoring = try versions?.read().isRestoring == true
        let isResumed = isRestoring && access(keptPath, F_OK) == 0
        if isResumed && !keepsOrders {
            throw TextFailure(text: "an interrupted recount has kept orders: add --keep-orders, or delete \(keptPath)")
        }
        try client.ask(deletion.awaitEmptyGroup())
        let kept = isResumed ? nil : TemporaryPath(keptPath)
        if !isResumed { try save(keepsOrders: keepsOrders) }
        let restoreOrders = keepsOrders ? try planRestore() : nil
        // Nothing has changed so far. Kafka refuses to delete a group that has members, which protects a daemon that
        // has just started. If a later step fails, the command can safely be run again.
        try client.ask(deletion.deleteConsumerGroups())
        printOut("deleted: the committed offsets of the group '\(client.group)'\n")
        kept?.keep()
        try BackupFolder(configuration.settings).noteRecount()
        if keepsOrders { try versions?.write([RestoreMarker.record(group: client.group, isSet: true)]) }
        if !losses.aliases.isEmpty || configuration.mayKeepContacts {
            try versions?.prepareRecount(configuration, aliases: losses.aliases)
        }
        printOut(losses.commands(invocation))
        if keepsMerges { try losses.requestMergesAgain(client, in: outputs.requests) }
        let deletesProfiles = try movesProfiles()
        if deletesProfiles { try deletion.deleteTopics([outputs.profiles]) }
        let topics = stateTopics(includingRequests: losses.ownsTopics)
        try deletion.deleteTopics(topics.filter { !keepsMerges || $0 != outputs.requests })
        try deletion.setSnapshotsAside()
        // This step comes last, because the daemon may resume from the old state if the recount is interrupted.
        try client.ask(deletion.supersedeDeadLetters())
        try restoreOrders?()
        // This record also voids the profile markers before it.
        if isRestoring || deletesProfiles {
            try versions?.write([RestoreMarker.record(group: client.group, isSet: false)])
        }
        deletion.deleteKeptFiles()
        printOut(
            "On its next start, rfmd rebuilds the state from the inputs without emitting events for past records.\n"
                + (configuration.version.playbooks.isEmpty && !configuration.settings.cockpit.allowsEditing
                    ? ""
                    : "Playbooks lose their waits and open actions. Refusals, caps and 'again' still apply, or else actions pause until 'rfmd resume' (docs/consent.md).\n")
                + (configuration.sources.isEmpty || keepsOrders
                    ? ""
                    : "Orders sent by 'rfmd import --send' were deleted too: send them again once rfmd has started. Refunds of those orders become dead letters; the import says how to replay them (rfmd dlq).\n")
        )
    }

    /// The file with the orders to keep. It is valid only while the `RestoreMarker` keeps the daemon out.
    private var keptPath: String { deletion.keptPath(of: "recount") }

    /// Saves what can be read of the state, and writes the orders to keep.
    private func save(keepsOrders: Bool) throws {
        unlink(keptPath)
        var saved: (path: String, manifest: BackupManifest)?
        var warnings = ["nothing is saved first, because backup.folder is not set"]
        if configuration.settings.backup.folder != nil {
            do { saved = try BackupCommand.save(configuration, isLenient: true) } catch let error
                as BackupCommand.NoState
            {
                warnings = ["nothing is saved first: \(error)"]
            } catch {
                throw TextFailure(
                    text: "the state cannot be saved: \(failureText(error)). Fix that, or unset backup.folder")
            }
        }
        if let saved { printOut("saved: \(saved.path)\n") }
        for warning in saved?.manifest.omissions ?? warnings { printError("rfmd recount: warning: \(warning)\n") }
        guard keepsOrders else { return }
        let scratch = TemporaryPath(keptPath + ".all")
        defer { withExtendedLifetime(scratch) {} }
        let (path, manifest) =
            try saved ?? (scratch.path, BackupCommand.write(scratch.path, configuration, isLenient: true))
        try KeptOrders(configuration.withEdits(), manifest).reduce(path, to: keptPath, acceptsLoss: acceptsLoss)
    }

    /// Checks that the kept orders can be restored, and returns the step that does it.
    private func planRestore() throws -> () throws -> Void {
        let ports = try KafkaRestorePorts(configuration)
        var options = ports.options
        options.isRecount = true
        let plan = { try Restore(options, $0 as KafkaRestorePorts, open: { try BackupReader(path: keptPath) }) }
        try ports.checkTopics(plan(ports).plan)
        return {
            // These clients have never seen the deleted topics.
            let ports = try KafkaRestorePorts(configuration)
            try ports.run(plan(ports))
        }
    }

    /// The topic of erased ids is never deleted, because erased customers would reappear when the inputs are read again.
    private func stateTopics(includingRequests: Bool) -> [String] {
        // Without an intake, topics with the other names may belong to another application.
        if configuration.sources.isEmpty { return [outputs.journal] }
        return [outputs.journal, outputs.events, outputs.intake]
            + (includingRequests ? [outputs.requests, outputs.relay] : [])
    }

    /// Returns true if the partition count changes, which would put a key of the profiles topic into two partitions.
    private func movesProfiles() throws -> Bool {
        guard configuration.version.writesProfiles else { return false }
        let counts = try client.topics()
        let next = configuration.directInputs.first.flatMap { counts[$0] } ?? configuration.eventPartitions
        return Set([next, counts[outputs.journal], counts[outputs.profiles]].compactMap(\.self)).count > 1
    }

    private func checkInputs(acceptsLoss: Bool) throws(TextFailure) {
        let live = try LiveTopics(configuration)
        defer { live.close() }
        var lost: [String] = []
        for topic in configuration.inputTopics {
            let partitions = try live.records(of: topic, limit: 1)
            var oldest: Int64?
            for partition in partitions {
                if let time = try partition.next()?.timestamp { oldest = min(oldest ?? time, time) }
            }
            let since = oldest.map { "records since \(CivilTime.text($0))" } ?? "no records"
            if partitions.contains(where: \.isTruncated) {
                lost.append("'\(topic)' holds \(since); earlier ones were deleted")
            } else {
                printOut("\(topic): no records have been deleted\(oldest == nil ? "" : "; it holds \(since)")\n")
            }
        }
        if lost.isEmpty { return }
        if !acceptsLoss {
            throw TextFailure(
                text: "\(lost.joined(separator: "; ")): the customer state from the deleted records would be lost. "
                    + "Use --accept-loss to continue anyway, or --keep-orders to keep their orders")
        }
        for line in lost { printOut("\(line)\n") }
    }
}
