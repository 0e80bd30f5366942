// One stretch of time in which a sender is the active one. It begins by fencing the previous sender, and then commits the
// positions of all queues in the folder. After any failure, a new term must begin.
import Delivery
import Folders
import Glibc
import History
import Model
import SQLite
import Telemetry
import Threads
import Worker

/// Only one thread may use a term.
final class SenderTerm {
    private let setting: Failover.Setting
    private let election: SenderElection
    private let producer: any TransactionSink
    private let reader: any TopicReader
    private let log: PositionLog
    /// What Kafka had at the start of the term, for the queues that have no tracker yet.
    private var committed: [String: QueuePosition]
    private var trackers: [String: PositionTracker] = [:]

    init(_ setting: Failover.Setting, _ election: SenderElection, isCancelled: @escaping () -> Bool) throws {
        (self.setting, self.election) = (setting, election)
        producer = try setting.client.transactionalProducer(name: "deliver", messageBytes: 1 << 20)
        try producer.initialize(cancelled: isCancelled)
        // The brokers accept an offset only from a member of the group's present generation. So a sender that has been
        // replaced without knowing it gets no further than this. The offset is so high that no monitor sees a lag.
        let offsets = InputOffsets(offsets: [(setting.log.partition, 1 << 62)], membership: election.membership)
        _ = try producer.commit(records: [setting.log.claim(by: election.name)], offsets)
        reader = try setting.client.reader("takeover")
        log = try setting.log.reading(reader, progress: election.poll)
        committed = log.positions
        if let name = committed.first(where: { !$0.value.isReadable })?.key {
            throw TextFailure(text: "a later release has committed the position of '\(name)': upgrade this sender")
        }
    }

    deinit {
        producer.close()
        reader.close()
    }

    private func path(of name: String) -> String { DeliveryQueue.path(of: name, in: setting.folder) }

    private func open(_ name: String) throws(DatabaseFailure) -> DeliveryQueue {
        try DeliveryQueue(path(of: name), overwritesDeleted: setting.hasErasure)
    }

    // MARK: Taking over

    /// Returns the queues that cannot continue as they are. A damaged one is left to its destination, which reports it,
    /// unless it can be replaced.
    func staleQueues() throws -> [String] {
        try Set(QueueFolder.names(in: setting.folder)).union(committed.keys).sorted().filter(isStale)
    }

    private func isStale(_ name: String) throws(DatabaseFailure) -> Bool {
        do { return try !open(name).isCurrent(with: committed[name]) } catch {
            guard error.isCorrupt else { throw error }
            return committed[name] != nil
        }
    }

    /// Nothing else may use the queue meanwhile.
    func takeOver(_ name: String) throws {
        let now = setting.clock.now()
        guard let position = committed[name] else {
            // The topic has not been lost, so an operator has deleted this queue on another machine.
            if !log.positions.isEmpty {
                try SetAsideCopy.make(of: path(of: name), label: String(now))
                unlink(path(of: name) + ".lock")
                return
            }
            // Nobody knows what other senders have done since this one's last commit.
            let queue = try open(name)
            try queue.noteRestore(deduplicates: try queue.owner().kind?.traits.deduplicatesEvents == true, now: now)
            return try queue.forgetPosition()
        }
        let hasUncommitted = try? open(name).hasUncommittedMessages()
        if hasUncommitted != false { try SetAsideCopy.make(of: path(of: name), label: String(now)) }
        let queue = try open(name)
        var takeover = QueueTakeover(queue, from: position)
        let lost = try takeover.run(reader, counts: try setting.client.topics(), now: now, progress: election.poll)
        if hasUncommitted == true { try queue.set(.gapAt, to: now) }
        let fields = [("destination", name), ("messages", String(try queue.counts().stored))]
        setting.logger.log(.notice, .queueTakenOver, "a queue continues from its position in Kafka", fields, id: name)
        if lost == 0 { return }
        setting.logger.log(
            .error, .deliveryEventsLost, "messages of the previous sender are not in their topics",
            [("destination", name), ("messages", String(lost))], id: "lost \(name)")
    }

    // MARK: Committing

    /// Commits the changes, and returns the queues whose positions Kafka now has. Without changes, it returns nil,
    /// unless `needsProof` asks for a commit that shows that no successor has fenced this sender.
    func commit(needsProof: Bool) throws(TransportFailure) -> [String]? {
        producer.serveCallbacks()
        reader.serveCallbacks()
        var (records, names) = ([(TopicPartition, CopiedRecord)](), [String]())
        for name in Set(QueueFolder.names(in: setting.folder)).union(trackers.keys) {
            do throws(DatabaseFailure) {
                records += try changes(of: name).map { log.records(of: $0, for: name) } ?? []
                names.append(name)
            } catch {
                // Only this destination has to wait.
                DestinationLog(name, setting.logger).record(.stalled(error.advice(forQueueAt: path(of: name))))
            }
        }
        if records.isEmpty && !needsProof { return nil }
        let outcome = try producer.commit(records: records.isEmpty ? [log.claim(by: election.name)] : records)
        guard case .committed = outcome else {
            throw .denied("a position is too large: raise max.message.bytes of '\(log.partition.topic)'")
        }
        return names
    }

    private func changes(of name: String) throws(DatabaseFailure) -> QueuePosition? {
        let tracker =
            if let known = trackers[name] { known } else { try PositionTracker(open(name), committed: committed[name]) }
        (trackers[name], committed[name]) = (tracker, nil)
        // An operator has deleted the queue of a removed destination.
        if access(path(of: name), F_OK) != 0, try tracker.queue.owner().removedAt != nil {
            trackers[name] = nil
            return tracker.removal
        }
        return try tracker.takeChanges()
    }
}
