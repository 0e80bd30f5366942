// `rfmd recount` deletes all state, so that the daemon recomputes it from the inputs on its next start. The records
// that it reads again count as backfill, so they cause no events.
import Codec
import Config
import KafkaTransport
import Model
import Offline
import Options
import Settings
import TextIO
import Worker

struct RecountCommand {
    private let configuration: Configuration
    private let acceptsLoss: Bool
    private let client: any Brokers
    private let outputs: OutputTopics

    static func run(_ invocation: Invocation) throws {
        let configuration = try invocation.configuration()
        try RecountCommand(configuration, acceptsLoss: invocation.flags.contains("accept-loss")).run(invocation)
        NextStep("start the daemon", invocation.startCommand).show()
    }

    private init(_ configuration: Configuration, acceptsLoss: Bool) {
        (self.configuration, self.acceptsLoss) = (configuration, acceptsLoss)
        client = ClientOptions(configuration, instance: "recount")
        outputs = configuration.outputs
    }

    private func run(_ invocation: Invocation) throws(TextFailure) {
        if configuration.emitFrom != nil {
            throw TextFailure(
                text:
                    "past events would be emitted again: set emit_from: first-start in the configuration, and keep that setting"
            )
        }
        let losses = try RecountLosses(configuration)
        try losses.check(acceptsLoss: acceptsLoss)
        try checkInputs()
        // Delete the groups first: Kafka refuses to delete a group that has members, which protects a running
        // daemon. If a later step fails, the command can safely be run again.
        let deletion = StateDeletion(configuration: configuration, client: client)
        try client.ask(deletion.deleteConsumerGroups())
        if !losses.aliases.isEmpty || configuration.version.keepsContacts {
            try VersionsTopic(configuration)?.prepareRecount(configuration, aliases: losses.aliases)
        }
        printOut(losses.commands(invocation))
        try client.ask(deletion.deleteTopics(stateTopics(includingRequests: losses.ownsTopics)))
        try deletion.deleteSnapshots()
        // This step comes last, because the daemon may resume from the old state if the recount is interrupted.
        try client.ask(deletion.supersedeDeadLetters())
        printOut(
            "On its next start, rfmd rebuilds the state from the inputs without emitting events for past records.\n"
                + (configuration.version.playbooks.isEmpty
                    ? ""
                    : "Playbooks lose their waits and open actions. Refusals, caps and 'again' still apply, or else actions pause until 'rfmd resume' (docs/consent.md).\n")
                + (configuration.sources.isEmpty
                    ? ""
                    : "Orders sent by 'rfmd import --send' were deleted too: send them again once rfmd has started. Refunds of those orders become dead letters; the import says how to replay them (rfmd dlq).\n")
        )
    }

    /// The topic of erased ids is never deleted, because erased customers would reappear when the inputs are read again.
    private func stateTopics(includingRequests: Bool) -> [String] {
        // Without an intake, topics with the other names may belong to another application.
        if configuration.sources.isEmpty { return [outputs.journal] }
        return [outputs.journal, outputs.events, outputs.intake]
            + (includingRequests ? [outputs.requests, outputs.relay] : [])
    }

    private func checkInputs() throws(TextFailure) {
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
                    + "Use --accept-loss to continue anyway")
        }
        for line in lost { printOut("\(line)\n") }
    }
}
