// Ends the hold that a restore has put on all messages. rfmd may have forgotten whom it contacted since the backup, so
// nobody who waits for a campaign now may get it.
//
// 1. Wait until the daemon has read what the pulls fetch, and the opt-outs and erasures that were repeated.
// 2. Make the shards run without their playbooks. That ends all waits, and withdraws all open actions.
// 3. Once every shard has committed this, end the pause. The playbooks return, and the sender goes on as soon as it has
//    read the erasures and the withdrawals.
//
// If this is interrupted, all messages stay held, and it can be run again.
import Backup
import Codec
import Config
import Delivery
import Engine
import Folders
import Glibc
import Intake
import Model
import Offline
import Rules
import Settings
import SnapshotStore
import TextIO
import Threads
import Topics
import Worker

package struct HoldEnding {
    private typealias Shard = (waits: Int, hasPlaybooks: Bool, isSettled: Bool, isCatchingUp: Bool, restoredAt: Int64)

    private let configuration: Configuration
    private let client: any Brokers
    private let reporter: Reporter
    private let backlog: () throws -> TopicPartition?

    /// How long each step may take, in ms.
    private static let patience: Int64 = 120_000

    /// `backlog` returns a partition that the daemon has yet to read.
    package init(_ configuration: Configuration, _ reporter: Reporter, backlog: @escaping () throws -> TopicPartition?)
    {
        (self.configuration, self.reporter, self.backlog) = (configuration, reporter, backlog)
        client = configuration.brokers(instance: "resume")
    }

    /// Returns how many waits were dropped, and how many actions in the queues on this machine.
    package func run(_ pause: ActionPause, in topic: VersionsTopic) throws -> (waits: Int, actions: Int) {
        guard try client.ask(client.groupHasMembers()) else {
            throw TextFailure(text: "rfmd must first read what followed the backup: start it, and repeat this command")
        }
        var shards: [Shard] = []
        try wait {
            shards = try loadShards()
            return shards.contains(where: \.isCatchingUp) ? "rfmd is still catching up after the restore" : nil
        }
        let restoredAt = shards.map(\.restoredAt).max() ?? 0
        try checkOneOffs(before: restoredAt)
        try wait { try pullProblem(since: restoredAt) ?? backlogProblem() }
        let dropped = (try loadShards().reduce(0) { $0 + $1.waits }, try countUnsentActions())
        try topic.write([pause.drop])
        // Some customers keep the previous rules until their shard has settled.
        try wait {
            try loadShards().allSatisfy { !$0.hasPlaybooks && $0.isSettled } ? nil : "rfmd has not ended all waits yet"
        }
        try topic.write([pause.confirmation])
        // An order that is placed after this command must find its playbooks. The hold has ended in any case.
        if shards.contains(where: \.hasPlaybooks) {
            try? wait { try loadShards().allSatisfy(\.hasPlaybooks) ? nil : "rfmd has not started the campaigns yet" }
        }
        return dropped
    }

    /// Returns once `obstacle` is nil.
    private func wait(_ obstacle: () throws -> String?) throws {
        let start = TrustedClock.monotonic()
        var isAnnounced = false
        while let reason = try obstacle() {
            let waited = TrustedClock.monotonic() - start
            guard waited < Self.patience else {
                throw TextFailure(
                    text: "all messages are still held, because \(reason). See 'rfmd status', and try again")
            }
            if waited > 2_000 && !exchange(&isAnnounced, with: true) {
                reporter.notice("Waiting, because \(reason).\n")
            }
            usleep(500_000)
        }
    }

    /// A one-off campaign selects its customers again when it returns to the rules, unless it is too late for it.
    private func checkOneOffs(before restoredAt: Int64) throws {
        let now = TrustedClock(configuration.settings).now()
        for playbook in try configuration.withEdits().version.playbooks {
            guard let time = playbook.onceTime, time <= restoredAt, now - time < PlaybookSource.maxOnceDelay else {
                continue
            }
            throw TextFailure(
                text:
                    "the one-off campaign '\(playbook.name)' may have been sent just before the restore, and would be sent "
                    + "again: repeat this command after \(CivilTime.text(time + PlaybookSource.maxOnceDelay))")
        }
    }

    /// The missing orders begin waits too, so they must arrive before the waits are dropped.
    private func pullProblem(since time: Int64) throws -> String? {
        if configuration.settings.pulls.isEmpty { return nil }
        let intake = IntakeTopic(name: configuration.outputs.intake, client: client)
        return try client.ask(intake.sourceWatch(configuration)).pulls(withoutPollSince: time).first.map {
            "rfmd has not fetched the orders of '\($0)' since the restore. If that source is gone for good, "
                + "run 'rfmd resume --silence-is-real'"
        }
    }

    private func backlogProblem() throws -> String? {
        try backlog().map { "rfmd has not read all of '\($0.topic)' yet" }
    }

    private func loadShards() throws -> [Shard] {
        let storage = try FileSnapshotStorage(
            following: configuration.settings.snapshots.folder.value, diagnosticsFolder: "")
        let reader = try client.ask(client.reader())
        defer { reader.close() }
        let shards = CommittedShards(
            configuration.outputs, client, reader, storage, copies: configuration.snapshotTopic
        ) {}
        return try client.ask(client.topics()).partitions(of: configuration.outputs.journal).map { journal in
            let state = try client.ask(shards.load(journal.partition))
            guard
                let shard = BackupShard(
                    record: state.record, version: state.version, previousVersion: nil)
            else { preconditionFailure("a shard that was loaded cannot be decoded") }
            let customers = CustomerReader(state.engine)
            let waits = (0..<customers.customerCount).reduce(0) {
                $0 + customers.playbooks(of: $1).steps.count { !$0.isAction }
            }
            return (
                waits, !shard.version.playbooks.isEmpty, state.engine.isSettled, state.engine.isCatchingUp,
                shard.record.genesis.createdAt
            )
        }
    }

    private func countUnsentActions() throws -> Int {
        try QueueFolder.paths(in: configuration.settings.deliver.folder.value).reduce(0) {
            $0 + Int(try DeliveryQueue($1).countOpenActions())
        }
    }
}
