// Connects the daemon to the copies of snapshots in Kafka (`snapshots.in_kafka`). Without that key, it only keeps this
// instance from trimming away what the copies of the group's other instances need.
import Config
import Folders
import Model
import Reporting
import Settings
import SnapshotStore
import Synchronization
import Threads
import Worker

final class SnapshotCopying: Sendable {
    /// Nil without the key.
    let copier: TopicCopier?
    let topic: SnapshotTopic
    private let client: any Brokers
    private let schedule: CopySchedule
    private let clock: TrustedClock
    private let isOnKafka: Bool
    /// True if this instance lacks the key, and has found copies of its group.
    private let hasFoundCopies = Atomic(false)

    init(
        _ configuration: Configuration, _ client: any Brokers, storage: FileSnapshotStorage, clock: TrustedClock,
        observer: any WorkerObserver
    ) {
        let topic = SnapshotTopic(configuration.outputs.snapshots, group: client.group)
        (self.topic, self.client, self.clock) = (topic, client, clock)
        schedule = configuration.copySchedule
        isOnKafka = configuration.settings.hasRemoteTopics
        guard configuration.settings.snapshots.isInKafka else {
            copier = nil
            return
        }
        let wakeup = Wakeup()
        let ports = TopicCopier.Ports(
            reader: { () throws(TransportFailure) in try client.reader("copies") },
            writer: { reader throws(TransportFailure) in try CopyWriter(topic, on: client, reader: reader) },
            clock: clock, randomID: Digest.random, wait: { wakeup.wait(timeout: Int32(clamping: $0)) },
            wake: { wakeup.signal() }, observe: { observer.observe($0, worker: 0) })
        copier = TopicCopier(topic, storage: storage, schedule: schedule, ports)
    }

    func start() {
        guard let copier else { return }
        SystemThread.detached("snapshot-copier") {
            SystemThread.lowerPriority()
            copier.run()
        }
    }

    func stop() { copier?.requestStop() }

    /// Returns how far a shard's copies allow its journal to be trimmed.
    func limit(of cleanUp: CleanUp, _ admin: any TopicAdmin) throws(TransportFailure) -> CleanUp.CopyLimit {
        if copier != nil {
            return try topic.limit(of: cleanUp, schedule, now: clock.unconfirmedNow(), client.reader("trimmer"))
        }
        if isOnKafka, try hasCopies(of: cleanUp.shard, admin) {
            throw .denied("\(missingKey): \(Self.remedyOfMissingKey)")
        }
        return .none
    }

    private func hasCopies(of shard: Int32, _ admin: any TopicAdmin) throws(TransportFailure) -> Bool {
        guard try admin.topics()[topic.name] ?? 0 > shard else {
            hasFoundCopies.store(false, ordering: .relaxed)
            return false
        }
        do throws(TransportFailure) {
            guard try topic.lastWriter(of: shard, client.reader("trimmer")) == client.group else { return false }
        } catch {
            // A topic that this user may not read belongs to somebody else.
            guard case .denied = error else { throw error }
            return false
        }
        hasFoundCopies.store(true, ordering: .relaxed)
        return true
    }

    private var missingKey: String {
        "'\(topic.name)' holds copies of this group's snapshots, but this instance does not renew them"
    }

    private static let remedyOfMissingKey =
        "set snapshots.in_kafka: true on every instance or, to go without the copies, on none, and delete that topic"

    /// `trimDenial` says why the brokers do not let this instance delete records, if they do not.
    func problems(trimDenial: String?) -> [HealthProblem] {
        if hasFoundCopies.load(ordering: .relaxed) {
            return [HealthProblem(.snapshotCopiesFailing, missingKey, remedy: Self.remedyOfMissingKey)]
        }
        if copier != nil, let trimDenial {
            let remedy = "grant the ACLs of 'rfmd validate --acls': until then, the topics grow and erased ids stay"
            return [
                HealthProblem(.snapshotCopiesFailing, "old copies cannot be deleted: \(trimDenial)", remedy: remedy)
            ]
        }
        guard let failing = copier?.status.failing, let reason = failing.first?.reason else { return [] }
        let text = "the snapshots of \(failing.count.counted("shard")) cannot be copied to '\(topic.name)': \(reason)"
        let remedy =
            "check that the topic exists, and its ACLs: until copies succeed, the journal grows and erased ids stay"
        return [HealthProblem(.snapshotCopiesFailing, text, remedy: remedy)]
    }
}
