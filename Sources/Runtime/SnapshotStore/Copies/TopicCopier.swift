// The thread that copies each shard's newest snapshot to the topic, when `CopySchedule` says so. It works from the
// published file, so it never holds up a worker, and never copies a batch that was not committed.
import Codec
import Model
import Synchronization
import Threads
import Worker

package final class TopicCopier: SnapshotCopier {
    package struct Ports: Sendable {
        package var reader: @Sendable () throws(TransportFailure) -> any LogReader
        package var writer: @Sendable (any LogReader) throws(TransportFailure) -> CopyWriter
        package var clock: TrustedClock
        package var randomID: @Sendable () -> Digest
        /// Blocks for this many ms, or until `wake` is called.
        package var wait: @Sendable (Int64) -> Void
        package var wake: @Sendable () -> Void
        package var observe: @Sendable (WorkerEvent) -> Void

        package init(
            reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader,
            writer: @escaping @Sendable (any LogReader) throws(TransportFailure) -> CopyWriter, clock: TrustedClock,
            randomID: @escaping @Sendable () -> Digest, wait: @escaping @Sendable (Int64) -> Void,
            wake: @escaping @Sendable () -> Void, observe: @escaping @Sendable (WorkerEvent) -> Void
        ) {
            (self.reader, self.writer, self.clock, self.randomID) = (reader, writer, clock, randomID)
            (self.wait, self.wake, self.observe) = (wait, wake, observe)
        }
    }

    package struct Status: Sendable {
        package var copies: UInt64 = 0
        package var failures: UInt64 = 0
        /// The shards whose copies have been failing for a while, each with the latest reason.
        package var failing: [(shard: Int32, reason: String)] = []
    }

    /// A shard's newest snapshot, which the topic is not known to have. Times are on the `elapsed` clock.
    private struct Offer {
        var snapshot: SnapshotIdentity
        var journalStart: UInt64
        var dueAt: Int64
        var isUrgent = false
        var failure: (since: Int64, reason: String)?

        var startsAt: Int64 { isUrgent ? .min : dueAt }
    }

    private struct State {
        var offers: [Int32: Offer] = [:]
        var totals = Status()
        var isStopping = false
    }

    private let topic: SnapshotTopic
    private let storage: FileSnapshotStorage
    private let schedule: CopySchedule
    private let ports: Ports
    private let state = Mutex(State())

    /// Copies count as failing after this many ms, so that the restart of a broker is no problem in the health.
    private static let patienceMilliseconds: Int64 = 300_000

    package init(_ topic: SnapshotTopic, storage: FileSnapshotStorage, schedule: CopySchedule, _ ports: Ports) {
        (self.topic, self.storage, self.schedule, self.ports) = (topic, storage, schedule, ports)
    }

    // MARK: Called by other threads

    package func offer(_ snapshot: SnapshotIdentity, journalStart: UInt64) {
        let now = ports.clock.elapsed()
        state.withLock { state in
            var offer = state.offers[snapshot.shard] ?? Offer(snapshot: snapshot, journalStart: 0, dueAt: now)
            (offer.snapshot, offer.journalStart) = (snapshot, journalStart)
            if offer.failure == nil { offer.dueAt = now }
            state.offers[snapshot.shard] = offer
        }
        ports.wake()
    }

    package func hurry(shard: Int32) {
        state.withLock { $0.offers[shard]?.isUrgent = true }
        ports.wake()
    }

    package func isHurrying(shard: Int32) -> Bool { state.withLock { $0.offers[shard]?.isUrgent == true } }

    package func failure(ofShard shard: Int32) -> String? { state.withLock { $0.offers[shard]?.failure?.reason } }

    package var status: Status {
        let failingSince = ports.clock.elapsed() - min(Self.patienceMilliseconds, schedule.interval)
        return state.withLock { state in
            var status = state.totals
            for (shard, offer) in state.offers.sorted(by: { $0.key < $1.key }) {
                if let (since, reason) = offer.failure, since <= failingSince { status.failing.append((shard, reason)) }
            }
            return status
        }
    }

    package func requestStop() {
        state.withLock { $0.isStopping = true }
        ports.wake()
    }

    // MARK: The thread

    /// The clients of one busy spell. None is open while there is nothing to do.
    private struct Clients {
        let reader: any LogReader
        var writer: CopyWriter?
    }

    package func run() {
        var clients: Clients?
        while !state.withLock({ $0.isStopping }) {
            let next = state.withLock { state in
                state.offers.values.min { ($0.startsAt, $0.snapshot.shard) < ($1.startsAt, $1.snapshot.shard) }
            }
            let now = ports.clock.elapsed()
            guard let next, next.startsAt <= now else {
                clients = nil
                ports.wait(min(60_000, (next?.dueAt ?? .max) - now))
                continue
            }
            do { settle(next, delay: try attempt(next, &clients)) } catch {
                clients = nil
                noteFailure(of: next, failureText(error))
            }
        }
    }

    /// Copies the snapshot if it is due. Returns the ms until it will be, or nil if it needs no further copy.
    private func attempt(_ offer: Offer, _ open: inout Clients?) throws -> Int64? {
        let snapshot = offer.snapshot
        // On a shared folder, the shard's next owner may have pruned the file.
        guard let bytes = try storage.open(snapshot)?.size else { return nil }
        var clients = try open ?? Clients(reader: ports.reader())
        defer { open = clients }
        let contents = try topic.contents(of: snapshot.shard, clients.reader, progress: checkForStop)
        try topic.requireNoOtherGroup(in: contents)
        let newest = contents.copies(of: snapshot.record?.genesis.id).first { $0.identity.batch >= offer.journalStart }
        if let newest, newest.identity.batch >= snapshot.batch { return nil }
        let (now, startedAt) = (ports.clock.unconfirmedNow(), ports.clock.elapsed())
        let delay = schedule.delay(of: snapshot, bytes: bytes, after: newest, now: now)
        if delay > 0 && !offer.isUrgent { return delay }
        let writer = try clients.writer ?? ports.writer(clients.reader)
        clients.writer = writer
        try writer.copy(snapshot, from: storage, id: ports.randomID().low, now: now, progress: checkForStop)
        state.withLock { $0.totals.copies += 1 }
        let milliseconds = ports.clock.elapsed() - startedAt
        ports.observe(
            .snapshotCopied(shard: snapshot.shard, batch: snapshot.batch, bytes: bytes, milliseconds: milliseconds))
        return nil
    }

    private func checkForStop() throws(TransportFailure) {
        if state.withLock({ $0.isStopping }) { throw .abort("stopping") }
    }

    private func settle(_ offer: Offer, delay: Int64?) {
        let (shard, now) = (offer.snapshot.shard, ports.clock.elapsed())
        state.withLock { state in
            state.offers[shard]?.failure = nil
            // A newer snapshot that was offered meanwhile is looked at next.
            guard state.offers[shard]?.snapshot == offer.snapshot else { return }
            if let delay { state.offers[shard]?.dueAt = now + delay } else { state.offers[shard] = nil }
        }
    }

    /// The delay before the next attempt doubles, because each attempt may leave most of a copy in the topic.
    private func noteFailure(of offer: Offer, _ reason: String) {
        let (shard, now) = (offer.snapshot.shard, ports.clock.elapsed())
        let since = offer.failure?.since ?? now
        state.withLock { state in
            state.totals.failures += 1
            state.offers[shard]?.failure = (since, reason)
            state.offers[shard]?.dueAt = now + min(max(1_000, now - since), schedule.interval)
            if offer.isUrgent { state.offers[shard]?.isUrgent = false }
        }
        if !state.withLock({ $0.isStopping }) { ports.observe(.snapshotCopyFailed(shard: shard, reason: reason)) }
    }
}
