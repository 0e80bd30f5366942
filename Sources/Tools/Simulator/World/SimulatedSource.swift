// The simulated consumer, which is a member of the simulated group and serves as a worker's `RecordSource`.
import Model
import Worker

/// A consumer that uses timers for the work of librdkafka's background threads: heartbeats, fetching and end offset
/// requests. The timers only act while the process is running and can reach the brokers.
///
/// This class can be `Sendable` because a simulation is single-threaded.
final class SimulatedSource: RecordSource, @unchecked Sendable {
    private enum State: Equatable {
        /// The consumer joins the group with its next heartbeat.
        case out
        case joining
        case member
        /// The worker has been notified of a revocation, and has not given up its partitions yet.
        case revoking
        case replaced
    }

    private let world: World
    private let process: SimulatedProcess
    /// The consumer group, or nil for a follower, which assigns its partitions itself.
    private let group: SimulatedGroup?
    let instance: String
    let topics: [String]
    var member: Int?
    private var generation = 0
    private var state = State.out
    private(set) var isClosed = false
    var isJoining: Bool { state == .joining }
    private var events: [GroupEvent] = []
    private var positions: [TopicPartition: Int64] = [:]
    /// The last end offset that `take` reported for each partition.
    private var toldEnd: [TopicPartition: Int64] = [:]
    private var answers: [TopicPartition: EndAnswer] = [:]
    private var assignment = 0
    /// True if the worker has received an assignment and has not yet called `assign` or `unassign`. Like librdkafka,
    /// the consumer reports no further rebalance until then.
    private var owesAnswer = false
    private var isRung = false
    private var waiting: Fiber?
    private var isDown = false
    /// True if a mutation makes this consumer also deliver the records of uncommitted transactions.
    private var seesUncommitted: Bool {
        world.mutation == (group == nil ? .uncommittedFollowed : .uncommittedRead)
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
        beat(after: 1)
        probe(after: world.dice.int64(1...150))
    }

    private var schedule: Schedule { world.schedule }
    private var isLost: Bool { isClosed || process.isDead }

    // MARK: Waiting

    var wake: @Sendable () -> Void { { [weak self] in self?.ring() } }

    private func ring() {
        isRung = true
        guard let fiber = waiting else { return }
        waiting = nil
        schedule.wake(fiber)
    }

    func wait(timeout: Int32) {
        process.point("wait")
        if isRung {
            isRung = false
            return schedule.giveWay()
        }
        waiting = schedule.current
        schedule.wait(Int64(timeout) * world.options.slowness)
        waiting = nil
        isRung = false
    }

    /// Wakes the worker after a short delay, because records may have arrived.
    func noteArrival(_ partition: TopicPartition) {
        guard positions[partition] != nil else { return }
        schedule.after(world.dice.delay(30)) { [weak self] in self?.ring() }
    }

    func poll(timeout: Int32) -> GroupEvent? {
        process.point("poll")
        if isLost { return .failed(.fatal("killed")) }
        if events.isEmpty {
            if timeout > 0 { wait(timeout: timeout) } else { schedule.giveWay() }
        }
        if isLost { return .failed(.fatal("killed")) }
        return events.isEmpty ? nil : events.removeFirst()
    }

    private func push(_ event: GroupEvent) {
        events.append(event)
        ring()
    }

    // MARK: Group membership

    private func beat(after milliseconds: Int64) {
        schedule.after(milliseconds) { [weak self] in
            guard let self, !isLost else { return }
            beatOnce()
            beat(after: world.dice.int64(200...400))
        }
    }

    private func beatOnce() {
        if process.isPaused { return }
        if process.cannotReachBrokers {
            if !isDown { push(.connection(problem: "the brokers are unreachable")) }
            isDown = true
            return
        }
        if isDown { push(.connection(problem: nil)) }
        isDown = false
        schedule.after(world.dice.delay(30)) { [weak self] in
            guard let self, !isLost, !process.cannotReachBrokers else { return }
            speak()
        }
    }

    /// Sends one request to the coordinator: a JoinGroup or a heartbeat.
    private func speak() {
        guard let group else { return }
        switch state {
        case .out:
            state = .joining
            group.join(self)
        case .joining, .replaced: break
        case .member, .revoking:
            guard let member else { return }
            switch group.heartbeat(instance, member, generation) {
            case .fine: break
            case .rebalance: if state == .member && !owesAnswer { revoke(lost: false) }
            case .unknown: if state == .member && !owesAnswer { revoke(lost: true) }
            case .fenced: replaced()
            }
        }
    }

    /// Fences this consumer because another client has joined under its name. A consumer that is waiting for its
    /// JoinGroup response learns this immediately, and any other with its next heartbeat.
    func replaced() {
        if isLost || state == .replaced { return }
        state = .replaced
        push(.failed(.fenced("another member has the name \(instance)")))
    }

    private func revoke(lost: Bool) {
        state = .revoking
        push(.revoked(lost: lost))
    }

    /// Handles the JoinGroup response.
    func joined(member: Int, generation: Int, _ assigned: [TopicPartition]) {
        guard let group, !isLost, state == .joining, member == self.member else { return }
        state = .member
        self.generation = generation
        owesAnswer = true
        push(
            .assigned(
                assigned,
                membership: SimulatedMembership(
                    of: group, instance: instance, member: member, generation: generation)))
    }

    func assign(_ positions: [TopicPartition: Int64]) throws(TransportFailure) {
        process.point("assign")
        if isLost { throw .fatal("killed") }
        self.positions = positions
        owesAnswer = false
        toldEnd = [:]
        answers = [:]
        assignment += 1
        schedule.trace.note(
            schedule.now,
            "\(instance): reads "
                + positions.sorted { $0.key.description < $1.key.description }.map { "\($0.key)@\($0.value)" }.joined(
                    separator: " "))
        ring()
    }

    func unassign() {
        positions = [:]
        owesAnswer = false
        answers = [:]
        assignment += 1
        if state == .revoking {
            state = .out
            schedule.after(world.dice.delay(20)) { [weak self] in
                guard let self, !isLost, !process.isPaused, state == .out, !process.cannotReachBrokers else { return }
                speak()
            }
        }
    }

    func close() {
        if isClosed { return }
        isClosed = true
        group?.forget(self)
        world.remove(self)
        unassign()
    }

    func committed(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        guard let group else { preconditionFailure("a consumer without a group has no committed offsets") }
        let until = schedule.now + 5_000
        while schedule.now < until {
            process.point("committed")
            let answer = process.link.call(1_000) { () -> [TopicPartition: Int64]? in
                if group.isUnstable(partitions) { return nil }
                return group.committed.filter { partitions.contains($0.key) }
            }
            if isLost { throw .fatal("killed") }
            if let answer, let positions = answer { return positions }
            schedule.wait(100)
        }
        throw .retriable("the committed offsets are not stable")
    }

    // MARK: Records

    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) throws(TransportFailure)
        -> Int64?
    {
        process.point("take")
        if isLost { throw .fatal("killed") }
        guard var next = positions[partition], !process.cannotReachBrokers, !world.dice.one(in: 8) else { return nil }
        let log = world.cluster.log(partition)
        if next < log.start || next > log.end { throw .fatal("\(partition): the records at offset \(next) are gone") }
        let stable = seesUncommitted ? log.end : log.stable
        var left = min(limit, world.dice.one(in: 3) ? world.dice.int(1...4) : limit)
        let count = records.count
        while left > 0 && next < stable {
            let entry = log.entries[Int(next)]
            if entry.isVisible || seesUncommitted && !entry.isMarker {
                records.append(
                    RawRecord(
                        offset: next, timestamp: entry.timestamp, key: entry.key, value: entry.value,
                        message: world.number(partition, next)))
                left -= 1
            }
            next += 1
        }
        // Skip the markers and aborted records that follow the last record.
        while next < stable && !log.entries[Int(next)].isVisible && !seesUncommitted { next += 1 }
        // Often the consumer only sees those with the next fetch response.
        if records.count > count, let last = records.last, world.dice.one(in: 2) { next = last.offset + 1 }
        positions[partition] = next
        guard next == stable, toldEnd[partition] != next else { return nil }
        toldEnd[partition] = next
        return next
    }

    func release(_ records: ArraySlice<RawRecord>) {}

    func headers(of record: RawRecord) -> [RecordHeader] { world.entry(record.message)?.headers ?? [] }

    // MARK: End offsets

    private func probe(after milliseconds: Int64) {
        schedule.after(milliseconds) { [weak self] in
            guard let self, !isLost else { return }
            if !process.isPaused && !process.cannotReachBrokers && !positions.isEmpty { ask() }
            probe(after: world.dice.int64(150...400))
        }
    }

    private func ask() {
        let number = assignment
        for partition in positions.keys.sorted(by: { $0.description < $1.description }) {
            let askedAt = process.clock.now()
            // Read the watermark before requesting the end offset, as the real prober does.
            let isEvents = partition.topic == World.outputs.events
            let readUntil = isEvents ? process.intakeFollower?.readUntil : nil
            schedule.after(world.dice.delay(20)) { [weak self] in
                guard let self, !isLost, !process.cannotReachBrokers, assignment == number else { return }
                if isEvents && readUntil == nil { return }
                let log = world.cluster.log(partition)
                let answer = EndAnswer(
                    offset: isEvents ? log.end : log.stable, askedAt: askedAt, readUntil: readUntil)
                world.noteAnswer(partition, answer)
                answers[partition] = answer
            }
        }
    }

    func end(of partition: TopicPartition) -> EndAnswer? { answers[partition] }
}
