// `rfmd recount` deletes all state, so that the daemon recomputes it from the inputs on its next start. The records
// that it reads again count as backfill, so they cause no events.
import Codec
import Config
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
        try client.ask(deleteConsumerGroups(client.admin()))
        if !losses.aliases.isEmpty || configuration.version.keepsContacts {
            try VersionsTopic(configuration)?.prepareRecount(configuration, aliases: losses.aliases)
        }
        printOut(losses.commands(invocation))
        try client.ask(deleteTopics(client.admin(), includingRequests: losses.ownsTopics))
        try deleteSnapshots()
        do throws(TransportFailure) { try supersedeDeadLetters() } catch {
            guard case .denied(let text) = error else { throw client.failure(error) }
            printError(
                "rfmd recount: cannot mark the existing dead letters as superseded, so do not replay them: \(text)\n")
        }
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

    // MARK: Checking the inputs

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

    // MARK: Deleting the state

    private func deleteConsumerGroups(_ admin: KafkaAdmin) throws(TransportFailure) {
        let groups = [client.group, ClientOptions.intakeGroup(client.group)]
        let session = configuration.settings.kafka.properties.last { $0.name == "session.timeout.ms" }
        // A stopped static member remains in its group until its session times out.
        let until = TrustedClock.monotonic() + (session.flatMap { Int64($0.value.value) } ?? 45_000) + 15_000
        var hasReportedWait = false
        for group in groups {
            while try admin.delete(group: group) == .isInUse {
                if TrustedClock.monotonic() > until {
                    throw .fatal(
                        "the group '\(client.group)' still has members: stop all rfmd instances first. If they are already stopped, their sessions have not timed out yet: try again in a minute"
                    )
                }
                if !hasReportedWait {
                    printError(
                        "waiting for the members to leave the consumer group: all rfmd instances must be stopped\n")
                }
                hasReportedWait = true
                usleep(500_000)
            }
        }
        printOut("deleted: the committed offsets of the group '\(client.group)'\n")
    }

    /// Deletes the topics that hold state. The topic of erased ids is never deleted, because erased customers would
    /// otherwise reappear when the inputs are read again.
    private func deleteTopics(_ admin: KafkaAdmin, includingRequests: Bool) throws(TransportFailure) {
        let existing = try admin.topics()
        let requests = includingRequests ? [outputs.requests, outputs.relay] : []
        let topics = ([outputs.journal, outputs.events, outputs.intake] + requests).filter { name in
            // Without an intake (the mapping and repartition stage), topics with these names may belong to another
            // application.
            existing[name] != nil && (name == outputs.journal || !configuration.sources.isEmpty)
        }
        try admin.delete(topics)
        // Wait until the topics are gone. Otherwise the next start would reuse a topic that is still being deleted.
        let until = TrustedClock.monotonic() + 60_000
        while try admin.topics().contains(where: { topics.contains($0.key) }) {
            if TrustedClock.monotonic() > until {
                throw .fatal("the topics \(topics.joined(separator: ", ")) still exist after they were deleted")
            }
            usleep(200_000)
        }
        for topic in topics { printOut("deleted: the topic '\(topic)'\n") }
    }

    /// Marks the existing dead letters as superseded, because the daemon rereads their source records on its next
    /// start. This step comes last, because the daemon may resume from the old state if the recount is interrupted.
    private func supersedeDeadLetters() throws(TransportFailure) {
        let topics = try client.topics()
        let reader = try client.reader()
        defer { reader.close() }
        var used: [TopicPartition] = []
        for partition in topics.partitions(of: outputs.deadLetters) {
            if try reader.range(of: partition).end > 0 { used.append(partition) }
        }
        if used.isEmpty { return }
        var marker = RecountMarker()
        for partition in configuration.inputTopics.flatMap(topics.partitions) {
            let first = try reader.range(of: partition).first
            if first > 0 { marker.firstOffsets[partition] = first }
        }
        let producer = try DeadLetterReplay.makeProducer(client)
        defer { producer.close() }
        while true {
            let writer = MessageWriter(producer)
            for partition in used {
                try writer.add(
                    topic: writer.topicIndex(partition.topic), partition: partition.partition, key: nil, value: nil,
                    headers: writer.addHeaders([marker.header]))
            }
            switch try writer.commit(.none) {
            case .committed: return printOut("superseded: the dead letters whose records will be read again\n")
            case .refused:
                throw .fatal("'\(outputs.deadLetters)' rejected the recount marker: raise its max.message.bytes")
            case .retry: continue
            }
        }
    }

    private func deleteSnapshots() throws(TextFailure) {
        let folder = configuration.settings.snapshots.folder.value
        if access(folder, F_OK) != 0 { return }
        do throws(SnapshotFailure) {
            let count = try FileSnapshotStorage(folder: folder, instance: configuration.instance).removeAll(
                group: client.group)
            unlink(configuration.portraitNamesPath)
            printOut("deleted: \(count.counted("snapshot")) in \(folder)\n")
        } catch { throw TextFailure(text: error.text) }
    }
}
