// A recount deletes the customers' state, so that the daemon recomputes it from the inputs on its next start. It
// leaves shards that know what subscribers were told, and the daemon ends by emitting the differences.
import Backup
import Codec
import Config
import Folders
import Glibc
import Intake
import Model
import Offline
import Settings
import SnapshotStore
import TextIO
import Topics
import Worker

package struct Recount {
    /// What the operator has asked for.
    package struct Choices {
        package var acceptsLoss = false
        package var keepsOrders = false
        /// Subscribers get no corrections, and nothing of the state is restored.
        package var isFromScratch = false
        package var undoesAllMerges = false
        /// The ids whose merges are undone.
        package var undoneMerges: [String] = []

        package init() {}
    }

    /// Spells one of rfmd's commands as the operator would have to type it.
    package typealias CommandSpelling = (_ words: [String], _ operands: [String]) -> String

    private let configuration: Configuration
    private let choices: Choices
    private let reporter: Reporter
    private let spell: CommandSpelling
    /// Asks the operator a question, and returns false if the recount must not go on.
    private let confirm: (String) -> Bool
    private let client: any Brokers
    private let outputs: OutputTopics
    private var mayHavePlaybooks: Bool {
        !configuration.version.playbooks.isEmpty || configuration.settings.cockpit.allowsEditing
    }
    private var deletion: StateDeletion {
        StateDeletion(configuration: configuration, client: client, reporter: reporter)
    }

    package init(
        _ configuration: Configuration, _ choices: Choices, _ reporter: Reporter, spell: @escaping CommandSpelling,
        confirm: @escaping (String) -> Bool
    ) {
        self.configuration = configuration
        self.choices = choices
        self.reporter = reporter
        self.spell = spell
        self.confirm = confirm
        client = configuration.brokers(instance: "recount")
        outputs = configuration.outputs
    }

    package func run() throws(TextFailure) {
        do { try checkAndRecount() } catch {
            if let loss = error as? UnacceptedLoss { throw TextFailure(text: loss.text) }
            throw (error as? TransportFailure).map(client.failure) ?? TextFailure(text: failureText(error))
        }
    }

    private func checkAndRecount() throws {
        if configuration.emitFrom != nil {
            throw TextFailure(
                text:
                    "past events would be emitted again: set emit_from: first-start in the configuration, and keep that setting"
            )
        }
        let fetched = try SnapshotFolders(configuration.settings).fetchCopies(configuration, reporter)
        defer { fetched.discardUnused() }
        let inputs = try RecountInputs(configuration, reporter)
        let losses = try RecountLosses(configuration, inputs, choices, reporter)
        try losses.check(acceptsLoss: choices.acceptsLoss)
        let versions = try VersionsTopic(configuration)
        let isRestoring = try versions?.read().isRestoring == true
        let hasKeptFile = try isRestoring && findKeptFile()
        // An interrupted run has passed these checks, and has since deleted some of what they look at.
        let hasBegun = hasKeptFile || access(scratchMarkPath(inputs), F_OK) == 0
        if !hasBegun && inputs.hasState { try losses.checkUndoing(choices.undoneMerges) }
        try inputs.check(acceptsLoss: choices.acceptsLoss || hasBegun, keepsOrders: choices.keepsOrders, reporter)
        let isResumed = hasKeptFile && !choices.isFromScratch
        try client.ask(deletion.awaitEmptyGroup())
        if inputs.hasState && !hasBegun { try requireChoiceAboutImports() }
        if !hasBegun && choices.isFromScratch { try warnOfHeldActions() }
        try confirmDeletion(inputs)
        let kept = isResumed ? nil : TemporaryPath(keptPath)
        let restore = isResumed ? try planRestore() : try saveAndPlan(inputs, hasBegun: hasBegun)
        var steps = RecountSteps(outputs)
        steps.hasIntake = !configuration.sources.isEmpty
        steps.ownsRequests = losses.ownsTopics
        steps.keepsMerges = !losses.keptMerges.isEmpty
        steps.deletesProfiles = try movesProfiles()
        steps.hasCopies = configuration.settings.snapshots.isInKafka
        steps.isMarked = isRestoring
        let ports = LiveRecountPorts(
            deletion: deletion, versions: versions, losses: losses, kept: kept, scratchMark: scratchMarkPath(inputs),
            spell: spell)
        // Nothing has changed so far.
        try steps.run(ports, restore: restore)
        reportOutlook(correctsSubscribers: restore != nil)
    }

    /// The history of a shop on the embedded log usually comes from an import, which no input holds. Scripts for Kafka
    /// rely on a recount that does not ask.
    private func requireChoiceAboutImports() throws(TextFailure) {
        guard configuration.settings.beginsWithImport, !configuration.sources.isEmpty else { return }
        if choices.keepsOrders || choices.acceptsLoss || choices.isFromScratch { return }
        throw TextFailure(
            text: "a recount deletes all imported orders. Use --keep-orders to keep them, "
                + "or --accept-loss to delete them and import them again")
    }

    /// `--from-scratch` forgets all waits. While orders may be missing, these are the win-backs of the whole outage.
    private func warnOfHeldActions() throws {
        guard configuration.settings.contact.waitsForOrders != nil, mayHavePlaybooks,
            try IntakeTopic(name: outputs.intake, client: client).sourceWatch(configuration).areActionsHeld
        else { return }
        reporter.notice(
            "warning: actions are waiting for missing orders, and --from-scratch drops them, so those customers get no win-back. "
                + "To keep them, first start rfmd, do what 'rfmd status' says, and recount once they have gone out.\n")
    }

    private func confirmDeletion(_ inputs: RecountInputs) throws(TextFailure) {
        var owner = configuration.stateOwner
        if inputs.hasState, let others = try? OtherInstances(configuration) {
            owner += "\n\(others.place), and a recount here cannot keep them."
        } else if configuration.settings.hasRemoteTopics && inputs.hasState && inputs.snapshotTime == nil {
            owner += "\nIts snapshots are not in snapshots.folder, so the state may belong to another installation."
        }
        if !confirm("\(owner)\nDelete its state, and recount?") { throw TextFailure(text: "nothing was changed") }
    }

    private func reportOutlook(correctsSubscribers: Bool) {
        reporter.result(
            "On its next start, rfmd rebuilds the state from the inputs without emitting events for past records.\n")
        reporter.result(
            correctsSubscribers
                ? "It then emits one event for each rung, warning, tag or pending downgrade that differs from the last one published.\n"
                : "Your other systems get no corrections, and grace periods are computed anew: load all customers again (rfmd deliver sync).\n"
        )
        if mayHavePlaybooks {
            reporter.result(
                "Campaigns \(correctsSubscribers ? "keep" : "lose") their waits and open actions. Opt-outs, caps and 'again' still apply, or else actions pause until 'rfmd resume' (docs/people/consent.md).\n"
            )
        }
        if !configuration.sources.isEmpty && !choices.keepsOrders {
            reporter.result(
                "Imported orders were deleted too: import them again once rfmd has started (rfmd import --send). Refunds of those orders become dead letters; the import says how to replay them (rfmd dlq).\n"
            )
            guard correctsSubscribers else { return }
            reporter.result(
                "If there were such orders, import them within 24 hours. Until then, a customer who lacks orders gets no events and no actions.\n"
            )
        }
    }

    /// The reduced backup, with or without orders. It is valid only while the `RestoreMarker` keeps the daemon out.
    private func keptPath(withOrders: Bool) -> String {
        deletion.keptPath(of: "recount") + (withOrders ? "" : ".announced")
    }

    private var keptPath: String { keptPath(withOrders: choices.keepsOrders) }

    /// An empty file that shows that a recount without a restore was interrupted, so that the state is no longer whole.
    /// It is named after the newest snapshot, so it says nothing once the daemon has written another.
    private func scratchMarkPath(_ inputs: RecountInputs) -> String {
        "\(deletion.keptPath(of: "recount")).begun-\(inputs.snapshotTime ?? 0)"
    }

    /// Returns true if an interrupted recount has left the file that this one would write.
    private func findKeptFile() throws(TextFailure) -> Bool {
        let other = keptPath(withOrders: !choices.keepsOrders)
        guard access(other, F_OK) == 0 else { return access(keptPath, F_OK) == 0 }
        throw TextFailure(
            text: choices.keepsOrders
                ? "an interrupted recount has kept no orders: leave out --keep-orders, or run 'rfmd restore' first"
                : "an interrupted recount has kept orders: add --keep-orders, or delete \(other)")
    }

    /// Saves and reduces the state. Returns the step that restores the result, or nil if the daemon is to begin with
    /// nothing.
    private func saveAndPlan(_ inputs: RecountInputs, hasBegun: Bool) throws -> (() throws -> Void)? {
        for withOrders in [false, true] { unlink(keptPath(withOrders: withOrders)) }
        let saving = RecountSaving(
            configuration: configuration, inputs: inputs, acceptsLoss: choices.acceptsLoss,
            keepsImportedAddresses: !choices.undoesAllMerges, reporter: reporter)
        let saved = try saving.backUp(mayFail: choices.acceptsLoss || hasBegun)
        if choices.isFromScratch { return nil }
        var isDamaged = false
        do {
            guard let state = try saving.reduce(saved, to: keptPath, keepsOrders: choices.keepsOrders) else {
                return nil
            }
            isDamaged = !state.stateOmissions.isEmpty
            if isDamaged {
                saving.warn(
                    "the state is damaged, so some corrections may be missing: load all customers again (rfmd deliver sync)"
                )
            }
            return try planRestore()
        } catch {
            if choices.keepsOrders || error is UnacceptedLoss { throw error }
            // A damaged state is a reason for a recount, so it must not prevent one.
            if isDamaged { return nil }
            let reason = (error as? TransportFailure).map(client.failure)?.text ?? failureText(error)
            throw TextFailure(text: "\(reason). Or use --from-scratch, after which subscribers get no corrections")
        }
    }

    /// Checks that the reduced backup can be restored, and returns the step that does it.
    private func planRestore() throws -> () throws -> Void {
        let ports = try LiveRestorePorts(configuration, reporter)
        try ports.checkTopics(makeRestore(ports).plan)
        return {
            // These clients have never seen the deleted topics.
            let ports = try LiveRestorePorts(configuration, reporter)
            try ports.run(makeRestore(ports))
        }
    }

    /// The plan fixes where the inputs begin, and retention may have deleted records since they were checked.
    private func makeRestore(_ ports: LiveRestorePorts) throws -> Restore {
        var options = ports.options
        options.isRecount = true
        let restore = try Restore(options, ports, open: { try BackupReader(path: keptPath) })
        if choices.acceptsLoss || choices.keepsOrders { return restore }
        for topic in configuration.inputTopics where (restore.plan.offsets[topic]?.max() ?? 0) > 0 {
            throw UnacceptedLoss(
                text: "'\(topic)' has deleted its oldest records by now. Use --accept-loss to continue without them, "
                    + "or --keep-orders to keep their orders. If the state is already deleted, that needs 'rfmd restore' first"
            )
        }
        return restore
    }

    /// Returns true if the partition count changes, which would put a key of the profiles topic into two partitions.
    private func movesProfiles() throws -> Bool {
        guard configuration.version.writesProfiles else { return false }
        let counts = try client.topics()
        let next = configuration.directInputs.first.flatMap { counts[$0] } ?? configuration.eventPartitions
        return Set([next, counts[outputs.journal], counts[outputs.profiles]].compactMap(\.self)).count > 1
    }
}
