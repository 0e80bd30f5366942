// The simulated consumer, which is a member of the simulated group and serves as a worker's `RecordSource`.
import Model
import Threads
import Worker

/// A consumer that uses timers to simulate the work of librdkafka's background threads: heartbeats, fetching and end
/// offset requests. The timers only act while the process is running and can reach the brokers.
///
/// This class can be `Sendable` because a simulation is single-threaded.
final class SimulatedSource: RecordSource, @unchecked Sendable {
    private enum State: Equatable {
        /// The consumer joins the group with its next heartbeat.
        case unjoined
        case joining
        case member
        /// The worker has been notified of a revocation, and has not given up its partitions yet.
        case revoking
        case replaced
    }

    private let world: World
    private let process: SimulatedProcess
    /// The consumer group, or nil for a follower (a read-only replica), which assigns its partitions itself.
    private let group: SimulatedGroup?
    let instance: String
    let topics: [String]
    var member: Int?
    private var generation = 0
    private var state = State.unjoined
    private(set) var isClosed = false
    var isJoining: Bool { state == .joining }
    private var events: [GroupEvent] = []
    private var positions: [TopicPartition: Int64] = [:]
    /// The last end offset that `take` reported for each partition.
    private var reportedEndOffsets: [TopicPartition: Int64] = [:]
    private var endOffsetSamples: [TopicPartition: EndOffsetSample] = [:]
    private var assignmentEpoch = 0
    /// True if the worker has received an assignment and has not yet called `assign` or `unassign`. Like librdkafka,
    /// the consumer reports no further rebalance until then.
    private var isAwaitingAssign = false
    private var isSignalled = false
    private var waitingFiber: Fiber?
    private var isDown = false
    /// True if a deliberately injected bug makes this consumer also deliver records from uncommitted transactions.
    private var seesUncommitted: Bool {
        world.mutation == (group == nil ? .followerReadsUncommitted : .uncommittedRead)
    }

    convenience init(_ world: World, _ process: SimulatedProcess, worker: Int, topics: [String]) {
        // A worker with different inputs joins as a different member (docs/development/decisions/0007).
        let instance = "\(process.instance)-\(worker)" + (topics.count < world.options.topics.count ? "-less" : "")
        self.init(world, process, world.cluster.group, instance: instance, topics: topics)
    }

    init(
        _ world: World, _ process: SimulatedProcess, _ group: SimulatedGroup?, instance: String, topics: [String]
    ) {
        self.world = world
        self.process = process
        self.group = group
        self.instance = instance
        self.topics = topics
        scheduleHeartbeat(after: 1)
        scheduleProbe(after: world.random.int64(1...150))
    }

    private var scheduler: Scheduler { world.scheduler }
    private var isDefunct: Bool { isClosed || process.isDead }

    // MARK: Waiting

    var wake: @Sendable () -> Void { { [weak self] in self?.wakeUp() } }

    private func wakeUp() {
        isSignalled = true
        guard let fiber = waitingFiber else { return }
        waitingFiber = nil
        scheduler.wake(fiber)
    }

    func wait(timeout: Int32) {
        process.crashPoint("wait")
        if isSignalled {
            isSignalled = false
            return scheduler.yieldControl()
        }
        waitingFiber = scheduler.current
        scheduler.wait(Int64(timeout) * world.options.slowness)
        waitingFiber = nil
        isSignalled = false
    }

    /// Wakes the worker after a short delay, because records may have arrived.
    func notifyOfRecords(_ partition: TopicPartition) {
        guard positions[partition] != nil else { return }
        scheduler.after(world.random.delay(30)) { [weak self] in self?.wakeUp() }
    }

    func poll(timeout: Int32) -> GroupEvent? {
        process.crashPoint("poll")
        if isDefunct { return .failed(.fatal("killed")) }
        if events.isEmpty {
            if timeout > 0 { wait(timeout: timeout) } else { scheduler.yieldControl() }
        }
        if isDefunct { return .failed(.fatal("killed")) }
        return events.isEmpty ? nil : events.removeFirst()
    }

    private func push(_ event: GroupEvent) {
        events.append(event)
        wakeUp()
    }

    // MARK: Group membership

    private func scheduleHeartbeat(after milliseconds: Int64) {
        scheduler.after(milliseconds) { [weak self] in
            guard let self, !isDefunct else { return }
            heartbeat()
            scheduleHeartbeat(after: world.random.int64(200...400))
        }
    }

    private func heartbeat() {
        if process.isPaused { return }
        if process.cannotReachBrokers {
            if !isDown { push(.connection(problem: "the brokers are unreachable")) }
            isDown = true
            return
        }
        if isDown { push(.connection(problem: nil)) }
        isDown = false
        scheduler.after(world.random.delay(30)) { [weak self] in
            guard let self, !isDefunct, !process.cannotReachBrokers else { return }
            contactCoordinator()
        }
    }

    /// Sends one request to the coordinator: a JoinGroup or a heartbeat.
    private func contactCoordinator() {
        guard let group else { return }
        switch state {
        case .unjoined:
            state = .joining
            group.join(self)
        case .joining, .replaced: break
        case .member, .revoking:
            guard let member else { return }
            switch group.heartbeat(instance, member, generation) {
            case .ok: break
            case .rebalance: if state == .member && !isAwaitingAssign { revoke(lost: false) }
            case .unknown: if state == .member && !isAwaitingAssign { revoke(lost: true) }
            case .fenced: replaced()
            }
        }
    }

    /// Fences this consumer because another client has joined under its name. A consumer that is waiting for its
    /// JoinGroup response finds out immediately. Any other consumer finds out on its next heartbeat.
    func replaced() {
        if isDefunct || state == .replaced { return }
        state = .replaced
        push(.failed(.fenced("another member has the name \(instance)")))
    }

    private func revoke(lost: Bool) {
        state = .revoking
        push(.revoked(lost: lost))
    }

    /// Handles the JoinGroup response.
    func joined(member: Int, generation: Int, _ assigned: [TopicPartition]) {
        guard let group, !isDefunct, state == .joining, member == self.member else { return }
        state = .member
        self.generation = generation
        isAwaitingAssign = true
        push(
            .assigned(
                assigned,
                membership: SimulatedMembership(
                    of: group, instance: instance, member: member, generation: generation)))
    }

    func assign(_ positions: [TopicPartition: Int64]) throws(TransportFailure) {
        process.crashPoint("assign")
        if isDefunct { throw .fatal("killed") }
        self.positions = positions
        isAwaitingAssign = false
        reportedEndOffsets = [:]
        endOffsetSamples = [:]
        assignmentEpoch += 1
        scheduler.trace.record(
            scheduler.now,
            "\(instance): reads "
                + positions.sorted { $0.key.description < $1.key.description }.map { "\($0.key)@\($0.value)" }.joined(
                    separator: " "))
        wakeUp()
    }

    func unassign() {
        positions = [:]
        isAwaitingAssign = false
        endOffsetSamples = [:]
        assignmentEpoch += 1
        if state == .revoking {
            state = .unjoined
            scheduler.after(world.random.delay(20)) { [weak self] in
                guard let self, !isDefunct, !process.isPaused, state == .unjoined, !process.cannotReachBrokers else {
                    return
                }
                contactCoordinator()
            }
        }
    }

    func leave() {
        close()
        _ = try? process.request("leave") { [group, instance, member] in member.map { group?.leave(instance, $0) } }
    }

    func close() {
        if isClosed { return }
        isClosed = true
        group?.disconnect(self)
        world.remove(self)
        unassign()
    }

    func committedOffsets(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        guard let group else { preconditionFailure("a consumer without a group has no committed offsets") }
        let until = scheduler.now + 5_000
        while scheduler.now < until {
            process.crashPoint("committed")
            let response = process.link.call(1_000) { () -> [TopicPartition: Int64]? in
                if group.isUnstable(partitions) { return nil }
                return group.committed.filter { partitions.contains($0.key) }
            }
            if isDefunct { throw .fatal("killed") }
            if let response, let positions = response { return positions }
            scheduler.wait(100)
        }
        throw .retriable("the committed offsets are not stable")
    }

    // MARK: Records

    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) throws(TransportFailure)
        -> Int64?
    {
        process.crashPoint("take")
        if isDefunct { throw .fatal("killed") }
        guard var next = positions[partition], !process.cannotReachBrokers, !world.random.one(in: 8) else { return nil }
        let log = world.cluster.log(partition)
        if next < log.start || next > log.end { throw .fatal("\(partition): the records at offset \(next) are gone") }
        let stable = seesUncommitted ? log.end : log.lastStableOffset
        var remaining = min(limit, world.random.one(in: 3) ? world.random.int(1...4) : limit)
        let count = records.count
        while remaining > 0 && next < stable {
            let entry = log.entries[Int(next)]
            if entry.isVisible || seesUncommitted && !entry.isMarker {
                records.append(
                    RawRecord(
                        offset: next, timestamp: entry.timestamp, key: entry.key, value: entry.value,
                        message: world.handle(partition, next)))
                remaining -= 1
            }
            next += 1
        }
        // Skip the markers and aborted records that follow the last record.
        while next < stable && !log.entries[Int(next)].isVisible && !seesUncommitted { next += 1 }
        // Often the consumer does not skip those markers and aborted records until the next fetch response.
        if records.count > count, let last = records.last, world.random.one(in: 2) { next = last.offset + 1 }
        positions[partition] = next
        guard next == stable, reportedEndOffsets[partition] != next else { return nil }
        reportedEndOffsets[partition] = next
        return next
    }

    func release(_ records: ArraySlice<RawRecord>) {
        if world.options.hasIdentity { process.noteReleased(records, byIntake: group === world.cluster.intakeGroup) }
    }

    func headers(of record: RawRecord) -> [RecordHeader] { world.entry(record.message)?.headers ?? [] }

    // MARK: End offsets

    private func scheduleProbe(after milliseconds: Int64) {
        scheduler.after(milliseconds) { [weak self] in
            guard let self, !isDefunct else { return }
            if !process.isPaused && !process.cannotReachBrokers && !positions.isEmpty { requestEndOffsets() }
            scheduleProbe(after: world.random.int64(150...400))
        }
    }

    private func requestEndOffsets() {
        let epoch = assignmentEpoch
        for partition in positions.keys.sorted(by: { $0.description < $1.description }) {
            let requestedAt = process.clock.now()
            // The intake (the mapping and repartition stage) publishes a watermark, the time up to which it has read
            // its sources. For the intake's output topic, read the watermark before requesting the end offset, as the
            // real consumer does.
            let isEvents = partition.topic == World.outputs.events
            let readUntil = isEvents ? process.watermarkReader?.readUntil : nil
            scheduler.after(world.random.delay(20)) { [weak self] in
                guard let self, !isDefunct, !process.cannotReachBrokers, assignmentEpoch == epoch else { return }
                if isEvents && readUntil == nil { return }
                let log = world.cluster.log(partition)
                let sample = EndOffsetSample(
                    offset: isEvents ? log.end : log.lastStableOffset, requestedAt: requestedAt,
                    sourceWatermark: readUntil)
                world.recordEndOffset(partition, sample)
                endOffsetSamples[partition] = sample
            }
        }
    }

    func endOffset(of partition: TopicPartition) -> EndOffsetSample? { endOffsetSamples[partition] }
}
