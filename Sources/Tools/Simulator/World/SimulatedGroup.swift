// The simulated coordinator of a consumer group: static membership, the eager protocol, range assignment, generations
// and sessions.
import Worker

/// The consumer group metadata of one generation.
final class SimulatedMembership: Membership {
    let group: SimulatedGroup
    let instance: String
    let member: Int
    let generation: Int

    init(of group: SimulatedGroup, instance: String, member: Int, generation: Int) {
        self.group = group
        self.instance = instance
        self.member = member
        self.generation = generation
    }
}

/// This class can be `Sendable` because a simulation is single-threaded.
final class SimulatedGroup: @unchecked Sendable {
    private final class Member {
        let instance: String
        var id: Int
        /// The member's client, or nil if it has disappeared without leaving the group.
        var client: SimulatedSource?
        let topics: [String]
        var lastSeenAt: Int64
        var hasJoined = true
        var assignment: [TopicPartition] = []

        init(_ instance: String, id: Int, _ client: SimulatedSource, lastSeenAt: Int64) {
            self.instance = instance
            self.id = id
            self.client = client
            topics = client.topics
            self.lastSeenAt = lastSeenAt
        }
    }

    enum Heartbeat { case ok, rebalance, unknown, fenced }

    private let name: String
    private let scheduler: Scheduler
    private let random: SeededRandom
    private(set) var generation = 0
    private var isRebalancing = false
    /// The members, sorted by instance name.
    private var members: [Member] = []
    private var lastID = 0
    private(set) var committed: [TopicPartition: Int64] = [:]
    private var pendingOffsets: [(producer: Int, offsets: [(TopicPartition, Int64)])] = []

    var sessionMilliseconds: Int64 = 3_000
    var partitions: [String: Int32] = [:]

    /// Creates a group. `name` is only used in the trace.
    init(_ name: String, _ scheduler: Scheduler, random: SeededRandom) {
        self.name = name
        self.scheduler = scheduler
        self.random = random
    }

    private func member(_ instance: String) -> Member? { members.first { $0.instance == instance } }

    // MARK: Members

    /// Handles JoinGroup. The response is delivered through `SimulatedSource.joined`.
    func join(_ client: SimulatedSource) {
        if let member = member(client.instance) {
            member.lastSeenAt = scheduler.now
            let isSame = member.client === client && member.id == client.member
            if !isSame {
                // A static member rejoins, which fences the previous member with the same instance name.
                lastID += 1
                member.id = lastID
                if let old = member.client, old !== client, old.isJoining {
                    scheduler.after(random.delay(40)) { old.replaced() }
                }
                member.client = client
            }
            client.member = member.id
            if isRebalancing {
                member.hasJoined = true
                finishIfAllJoined()
            } else {
                sendJoinResponse(member)
            }
            return
        }
        lastID += 1
        client.member = lastID
        let new = Member(client.instance, id: lastID, client, lastSeenAt: scheduler.now)
        members.append(new)
        members.sort { $0.instance < $1.instance }
        startRebalance()
        new.hasJoined = true
        finishIfAllJoined()
    }

    /// Delivers a delayed JoinGroup request after its own retry. The coordinator takes the request to be from another
    /// process with the same name, and the response reaches no client.
    func deliverLateJoin(_ name: String) {
        guard let member = members.first(where: { $0.instance.hasPrefix(name) && $0.client != nil }) else { return }
        lastID += 1
        member.id = lastID
        if let client = member.client, client.isJoining { scheduler.after(random.delay(40)) { client.replaced() } }
    }

    func heartbeat(_ instance: String, _ id: Int, _ generation: Int) -> Heartbeat {
        guard let member = member(instance) else { return .unknown }
        if member.id != id { return .fenced }
        member.lastSeenAt = scheduler.now
        if isRebalancing { return member.hasJoined ? .ok : .rebalance }
        return generation == self.generation ? .ok : .unknown
    }

    /// Disconnects a client without leaving the group, so that its session times out.
    func disconnect(_ client: SimulatedSource) {
        for member in members where member.client === client { member.client = nil }
    }

    /// Handles LeaveGroup, which does nothing if another process has taken the member's name.
    func leave(_ instance: String, _ id: Int) {
        guard member(instance)?.id == id else { return }
        scheduler.trace.record(scheduler.now, "\(name): \(instance) leaves")
        members.removeAll { $0.instance == instance }
        startRebalance()
        finishIfAllJoined()
    }

    /// Restarts all session timeouts, as a coordinator does when it comes back up.
    func renewSessions() { for member in members { member.lastSeenAt = scheduler.now } }

    /// Removes the members whose sessions have timed out. This is called periodically.
    func expireSessions() {
        let expired = members.filter { member in
            let isWaiting = isRebalancing && member.hasJoined && member.client != nil
            return !isWaiting && scheduler.now - member.lastSeenAt > sessionMilliseconds
        }
        if expired.isEmpty { return }
        for member in expired {
            scheduler.trace.record(scheduler.now, "\(name): the session of \(member.instance) timed out")
        }
        members.removeAll { member in expired.contains { $0 === member } }
        startRebalance()
        finishIfAllJoined()
    }

    private func startRebalance() {
        if isRebalancing { return }
        isRebalancing = true
        for member in members { member.hasJoined = false }
    }

    private func finishIfAllJoined() {
        guard isRebalancing, members.allSatisfy(\.hasJoined) else { return }
        let count = members.count
        scheduler.after(random.delay(300)) { [unowned self] in
            guard isRebalancing, members.count == count, members.allSatisfy(\.hasJoined) else { return }
            isRebalancing = false
            generation += 1
            assignPartitions()
            scheduler.trace.record(
                scheduler.now,
                "\(name): generation \(generation): "
                    + members.map { "\($0.instance) \($0.assignment.count)" }.joined(separator: ", "))
            for member in members {
                member.lastSeenAt = scheduler.now
                sendJoinResponse(member)
            }
        }
    }

    /// Computes the range assignment: each topic's subscribers get contiguous partitions, in the order of their names.
    private func assignPartitions() {
        for member in members { member.assignment = [] }
        for (topic, count) in partitions.sorted(by: { $0.key < $1.key }) {
            let subscribed = members.filter { $0.topics.contains(topic) }
            if subscribed.isEmpty { continue }
            var next: Int32 = 0
            for (rank, member) in subscribed.enumerated() {
                let share = count / Int32(subscribed.count) + (rank < Int(count) % subscribed.count ? 1 : 0)
                for index in next..<next + share {
                    member.assignment.append(TopicPartition(topic: topic, partition: index))
                }
                next += share
            }
        }
    }

    private func sendJoinResponse(_ member: Member) {
        let (client, id, assignment, generation) = (member.client, member.id, member.assignment, generation)
        scheduler.after(random.delay(40)) { client?.joined(member: id, generation: generation, assignment) }
    }

    // MARK: Offsets

    /// Returns the error for an offset commit from this member, or nil if the commit is allowed.
    func offsetCommitError(of membership: SimulatedMembership) -> String? {
        guard let member = member(membership.instance) else { return "unknown member" }
        if member.id != membership.member { return "another member has this instance's name" }
        return membership.generation == generation ? nil : "generation \(membership.generation), expected \(generation)"
    }

    /// The group metadata of an arbitrary current member.
    var anyMembership: SimulatedMembership? {
        members.first.map {
            SimulatedMembership(of: self, instance: $0.instance, member: $0.id, generation: generation)
        }
    }

    /// Holds an open transaction's offsets until the transaction ends.
    func addPendingOffsets(_ offsets: [(TopicPartition, Int64)], producer: Int) {
        if let index = pendingOffsets.firstIndex(where: { $0.producer == producer }) {
            pendingOffsets[index].offsets += offsets
        } else {
            pendingOffsets.append((producer, offsets))
        }
    }

    func endTransaction(_ producer: Int, _ outcome: LogEntry.TransactionOutcome) {
        guard let index = pendingOffsets.firstIndex(where: { $0.producer == producer }) else { return }
        let offsets = pendingOffsets.remove(at: index).offsets
        if outcome == .committed { for (partition, offset) in offsets { committed[partition] = offset } }
    }

    /// Returns true if an open transaction has a pending offset for any of these partitions.
    func isUnstable(_ partitions: [TopicPartition]) -> Bool {
        pendingOffsets.contains { $0.offsets.contains { partitions.contains($0.0) } }
    }

    /// Removes all committed offsets, as offset retention does.
    func removeOffsets() { committed = [:] }

    /// Removes the committed offsets of a deleted topic.
    func removeOffsets(of topic: String) { committed = committed.filter { $0.key.topic != topic } }

    /// Returns the instance name of the member that currently owns `partition`.
    func owner(of partition: TopicPartition) -> String? {
        members.first { $0.assignment.contains(partition) }?.instance
    }
}
