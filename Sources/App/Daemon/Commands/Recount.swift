// `rfmd recount` deletes all state, so that the next start rebuilds it from the inputs as backfill, without emitting
// events.
import Codec
import Glibc
import KafkaTransport
import Model
import Options
import Rules
import Settings
import SnapshotStore
import Worker

struct Recount {
    private let configuration: Configuration
    private let acceptsLoss: Bool
    private let client: ClientOptions
    private let outputs: OutputTopics

    static func run(_ invocation: Invocation) -> Int32 {
        let path = invocation.value("config") ?? OptionTable.defaultConfig
        guard let configuration = loadConfiguration(path) else { return ExitCode.configuration }
        do throws(FileFailure) {
            try Recount(configuration, acceptsLoss: invocation.flags.contains("accept-loss")).run()
        } catch {
            printError("rfmd recount: \(error.message)\n")
            return ExitCode.failed
        }
        return ExitCode.done
    }

    private init(_ configuration: Configuration, acceptsLoss: Bool) {
        (self.configuration, self.acceptsLoss) = (configuration, acceptsLoss)
        client = ClientOptions(configuration, instance: "recount")
        outputs = configuration.outputs
    }

    private func run() throws(FileFailure) {
        if configuration.emitFrom != nil {
            throw FileFailure(
                message:
                    "subscribers would hear again of what is past: set emit_from: first-start in the configuration, and keep it"
            )
        }
        try lookAtInputs()
        do throws(TransportFailure) {
            let admin = try KafkaAdmin(client)
            defer { admin.close() }
            // Delete the groups first: Kafka refuses while they have members, which protects a running daemon. If a
            // later step fails, the command can safely be run again.
            try forgetPositions(admin)
            try forgetTopics(admin)
        } catch { throw LiveTopics.failure(error, client.bootstrap) }
        try forgetSnapshots()
        printOut(
            "The next start of rfmd counts anew, and tells nobody of what is past.\n"
                + (configuration.sources.isEmpty
                    ? ""
                    : "What 'rfmd import --send' had sent is forgotten too: send it again then. Refunds of those orders are dead letters until you replay them after that (rfmd dlq).\n")
        )
    }

    // MARK: Checking the inputs

    private func lookAtInputs() throws(FileFailure) {
        let live = try LiveTopics(configuration)
        defer { live.close() }
        var lost: [String] = []
        for topic in configuration.inputTopics {
            let partitions = try live.records(of: topic, share: 1)
            var oldest: Int64?
            for partition in partitions {
                if let time = try partition.next()?.timestamp { oldest = min(oldest ?? time, time) }
            }
            let since = oldest.map { "since \(CivilTime.text($0))" } ?? "no more"
            if partitions.contains(where: \.hasLostItsBeginning) {
                lost.append("'\(topic)' holds records \(since); those before were deleted")
            } else {
                printOut("\(topic): all its records are there\(oldest == nil ? "" : ", \(since)")\n")
            }
        }
        if lost.isEmpty { return }
        if !acceptsLoss {
            throw FileFailure(
                message: "\(lost.joined(separator: "; ")): what they told of customers would be forgotten. "
                    + "With --accept-loss it is")
        }
        for line in lost { printOut("\(line)\n") }
    }

    // MARK: Deleting the state

    private func forgetPositions(_ admin: KafkaAdmin) throws(TransportFailure) {
        let groups = [client.group, Service.intakeGroup(client.group)]
        let session = configuration.settings.kafka.properties.last { $0.name == "session.timeout.ms" }
        // A stopped static member remains in its group until its session times out.
        let until = TrustedClock.monotonic() + (session.flatMap { Int64($0.value.value) } ?? 45_000) + 15_000
        var isTold = false
        for group in groups {
            while try admin.delete(group: group) == .isInUse {
                if TrustedClock.monotonic() > until {
                    throw .fatal(
                        "an rfmd of the group '\(client.group)' is at work: stop all of them first. If they are stopped, their sessions are not over yet: try again in a minute"
                    )
                }
                if !isTold { printError("waiting until the members of the group are gone\n") }
                isTold = true
                usleep(500_000)
            }
        }
        printOut("forgotten: the positions of the group '\(client.group)'\n")
    }

    private func forgetTopics(_ admin: KafkaAdmin) throws(TransportFailure) {
        let existing = try admin.topics()
        let topics = [outputs.journal, outputs.events, outputs.intake].filter { name in
            // Without an intake, topics with these names may belong to another application.
            existing[name] != nil && (name == outputs.journal || !configuration.sources.isEmpty)
        }
        try admin.delete(topics)
        // Wait until the topics are gone. Otherwise the next start would reuse a topic that is still being deleted.
        let until = TrustedClock.monotonic() + 60_000
        while try admin.topics().contains(where: { topics.contains($0.key) }) {
            if TrustedClock.monotonic() > until {
                throw .fatal("the topics \(topics.joined(separator: ", ")) are still there")
            }
            usleep(200_000)
        }
        for topic in topics { printOut("forgotten: the topic '\(topic)'\n") }
    }

    private func forgetSnapshots() throws(FileFailure) {
        let folder = configuration.settings.snapshots.folder.value
        if access(folder, F_OK) != 0 { return }
        do throws(SnapshotFailure) {
            let count = try FileSnapshotStorage(folder: folder, instance: configuration.instance).forget(
                group: client.group)
            printOut("forgotten: \(count) \(count == 1 ? "snapshot" : "snapshots") in \(folder)\n")
        } catch { throw FileFailure(message: error.text) }
    }
}
