// Reports the messages that wait for a destination that is no longer configured, and offers the two ways out:
// `rfmd deliver move` and `rfmd deliver discard --orphaned`.
import Config
import Delivery
import Folders
import Glibc
import Intake
import Model
import Options
import SQLite
import Settings
import TextIO
import Threads

extension Configuration {
    /// Warns about each queue with messages whose destination this configuration lacks. If this user may not read the
    /// sender's folder, the running sender is asked.
    func printOrphanWarnings() {
        let (folder, names) = (settings.deliver.folder.value, settings.destinations.map(\.name.value))
        var warnings = QueueFolder.orphans(in: folder, configured: names).map(\.text)
        if access(folder, R_OK) != 0 && errno == EACCES {
            readSenderStatus { status in
                let orphans = status.member("orphaned").map { Array($0.children) } ?? []
                warnings = orphans.filter { !names.contains($0.string("name") ?? "") }.compactMap {
                    $0.string("advice")
                }
            }
        }
        for warning in warnings { printError("warning: \(ShellText.escaped(warning))\n") }
    }
}

extension DeliverCommand {
    func move() throws {
        let (name, successor) = (invocation.operands[1], invocation.operands[2])
        let (queue, messages) = try orphanedQueue(name)
        guard let target = configuration.settings.destinations.first(where: { $0.name.value == successor }) else {
            throw unknownDestination(successor)
        }
        let kind = try queue.explainingFailure { () throws(DatabaseFailure) in try queue.owner().kind }
        if target.kind == .postgres { throw TextFailure(text: "\(successor) is a table, which takes no messages") }
        if let kind, kind != target.kind {
            throw TextFailure(
                text:
                    "\(name) had the kind \(kind.title), so its messages cannot go to \(successor), which has the kind \(target.kind.title)"
            )
        }
        // Events are checked for consent as they are queued, and only for a kind that reaches customers. Actions are
        // checked earlier.
        if kind == nil && target.kind.reachesCustomers,
            try queue.explainingFailure({ () throws(DatabaseFailure) in try queue.hasPlainEvents() })
        {
            throw TextFailure(
                text: "an earlier release did not record the kind of \(name), so its events may be about people whom "
                    + "\(successor) must not get: configure \(name) again as it was and reload, or discard them")
        }
        if messages.actions > 0 && configuration.topics(of: target).actions == nil {
            throw TextFailure(text: "\(successor) takes no actions: name it in a campaign's 'to', and reload")
        }
        try queue.explainingFailure { () throws(DatabaseFailure) in try queue.setSuccessor(successor) }
        printOut(
            "The sender will move \(messages.count.counted("message")) from \(name) to \(successor), and any that follow.\n"
        )
        if target.kind.isChat || target.hasBody || configuration.topics(of: target).events.isEmpty {
            return senderStep.show()
        }
        printOut(
            "Moved events can arrive after newer ones, and \(successor) may lack those that \(name) had not read.\n")
        step("afterwards, bring its customers up to date", "sync", successor).show()
    }

    func discardOrphaned() throws {
        guard invocation.operands.count == 2, invocation.givenOptions.isDisjoint(with: ["all", "state", "since"]) else {
            throw invocation.usageError(
                "--orphaned discards every message, so it takes no numbers and no other selection")
        }
        let name = invocation.operands[1]
        let (queue, messages) = try orphanedQueue(name)
        if invocation.flags.contains("dry-run") {
            return printOut("Would discard \(messages.count.counted("message")) for \(name).\n")
        }
        let removedAt = try queue.explainingFailure { () throws(DatabaseFailure) in try queue.owner().removedAt }
        if removedAt == nil && SenderLock.isHeld(in: configuration.settings.deliver.folder.value) {
            throw TextFailure(
                text: "the sender has not let go of \(name) yet: reload it and wait a few seconds, or stop it")
        }
        let count = try queue.explainingFailure { () throws(DatabaseFailure) in try queue.discardAll() }
        printOut("Discarded \(count.counted("message")) for \(name).\n")
        senderStep.show()
    }

    private func orphanedQueue(_ name: String) throws -> (queue: DeliveryQueue, messages: OrphanedMessages) {
        if names.contains(name) {
            throw invocation.usageError("\(name) is a configured destination, and this applies only to a removed one")
        }
        let folder = try QueueFolder(configuration)
        guard DestinationSettings.isValid(name: name), let queue = try folder.existingQueue(name) else {
            throw invocation.usageError("\(folder.path) has no queue of a removed destination '\(name)'")
        }
        let messages = try queue.explainingFailure { () throws(DatabaseFailure) in
            try OrphanedMessages(of: name, at: queue.path, now: TrustedClock.systemClocks().real)
        }
        return (queue, messages)
    }
}
