// Decides whether this sender is the active one, and commits its queues' positions while it is
// (docs/development/decisions/0112). It has a thread of its own, and any thread may call it.
//
//   joining ──► standby     the group has elected another sender
//   joining ──► active      it has elected this one, whose stale queues have been replaced
//   active  ──► standby     another has been elected, or this one's cockpit no longer answers
//   active  ──► joining     a new term has found that another sender has worked meanwhile
//
// The invariant is that no request starts without a recent commit, which a successor's start makes impossible. So a
// sender may stay `active` through an outage or a pause, and still never sends a stale queue.
import Config
import Delivery
import Feed
import Folders
import Model
import SQLite
import Settings
import Synchronization
import Telemetry
import Threads
import Topics
import Worker

final class Failover: Sendable {
    enum Role: String { case joining, standby, active }

    struct Setting: Sendable {
        let client: any Brokers
        /// The same brokers, as the senders' consumer group sees them.
        let senders: any Brokers
        let log: PositionLog
        let folder: String
        let hasErasure: Bool
        let clock: TrustedClock
        let logger: Logger
    }

    private struct State {
        var role = Role.joining
        var problem: String?
        /// Whether nothing has used a queue since this sender was last active.
        var isIdle = false
        /// The destinations that cannot send without contacts.
        var lookups: [Destination] = []
        /// The number of the latest request for a commit, and what wakes the thread for it.
        var requests = 0
        /// When a request that must not be repeated last asked for one.
        var hurriesSince: Int64?
        var wake: @Sendable () -> Void = {}
        /// For each queue, the last request that a commit has covered, and when that commit began.
        var commits: [String: (request: Int, beganAt: Int64)] = [:]
    }

    private let setting: Setting
    private let state = Mutex(State())
    private let thread = FeedThread()

    /// The time between two commits while a position changes, in ms. A takeover repeats the requests of about this long.
    private static let commitMilliseconds: Int32 = 500
    /// How long a commit allows requests that can be repeated, and how long a request waits for one, in ms.
    private static let leaseMilliseconds: Int64 = 2_000
    /// The time between two questions to the cockpit, and how long an active sender does without an answer, in ms.
    private static let (cockpitMilliseconds, patienceMilliseconds): (Int64, Int64) = (5_000, 30_000)

    init(_ configuration: Configuration, _ logger: Logger, clock: TrustedClock) {
        let client = configuration.brokers(instance: configuration.instance, onLog: logger.librdkafkaHandler())
        let log = PositionLog(topic: configuration.outputs.deliveries, group: client.group)
        var senders = client
        senders.group = configuration.settings.kafka.senderGroup
        setting = Setting(
            client: client, senders: senders, log: log, folder: configuration.settings.deliver.folder.value,
            hasErasure: configuration.erasure != nil, clock: clock, logger: logger)
    }

    var role: Role { state.withLock(\.role) }
    /// Why this sender cannot send, or could not take over.
    var problem: String? { state.withLock(\.problem) }

    /// The first call starts the thread.
    func apply(_ destinations: [Destination]) {
        // A chat's digest shows ids if it gets no names.
        state.withLock { $0.lookups = destinations.filter { $0.contact != nil && !$0.kind.isChat } }
        thread.start("failover") { [self] in
            var mayResume = true
            thread.repeatUntilStopped(pause: 1_000) {
                do { try takePart(mayResume: &mayResume) } catch { note(error) }
            }
        }
    }

    /// Call this while the sender is not active, once no destination uses its queue.
    func noteIdle() { state.withLock { $0.isIdle = $0.role != .active } }

    /// Returns whether a request of this destination may start now. If it must not be repeated, that needs a commit which
    /// has the queue's latest state. It blocks for at most two seconds.
    func allowsRequest(of name: String, isRepeatable: Bool) -> Bool {
        let now = TrustedClock.monotonic()
        let request = state.withLock { state -> Int? in
            if isRepeatable, let last = state.commits[name], now - last.beganAt < Self.leaseMilliseconds { return nil }
            if !isRepeatable { state.hurriesSince = now }
            state.requests += 1
            state.wake()
            return state.requests
        }
        guard let request else { return true }
        let clock = TrustedClock()
        while role == .active && TrustedClock.monotonic() - now < Self.leaseMilliseconds {
            if state.withLock({ $0.commits[name]?.request ?? 0 }) >= request { return true }
            clock.sleep(1)
        }
        return false
    }

    /// Commits for the last time, and leaves the group, so that a standby takes over at once. It does not wait long.
    func stop() {
        thread.requestStop()
        state.withLock(\.wake)()
        let (clock, deadline) = (TrustedClock(), TrustedClock.monotonic() + 5_000)
        while thread.isRunning && problem == nil && TrustedClock.monotonic() < deadline { clock.sleep(10) }
    }

    // MARK: The thread

    private func takePart(mayResume: inout Bool) throws {
        // Some destinations may need no contacts. So without a cockpit, a sender still continues its own work if no other
        // could replace it, but it does not take over another's.
        let cockpitProblem = askCockpit()
        if let cockpitProblem, hasOtherSenders(isMember: false) { throw cockpitProblem }
        if try setting.client.topics()[setting.log.partition.topic] == nil { try createTopic() }
        let log = try setting.log.reading(setting.client.reader("failover", endsAtLastStableOffset: true)) {}
        var continuesOwnWork = SenderElection.formerName(of: setting.client.instance, in: log) != nil
        if let cockpitProblem, !continuesOwnWork { throw cockpitProblem }
        let election = try SenderElection(setting.senders, log, mayResume: mayResume)
        state.withLock { [wake = election.source.wake] in $0.wake = wake }
        defer {
            // Any other ending is this sender's own fault, or that of another with its name, so it goes to the back.
            if case .abort? = election.ending { mayResume = true } else { mayResume = false }
            if election.ending == nil { election.source.leave() }
        }
        var askedAt = TrustedClock.monotonic()
        while thread.shouldRun {
            try election.poll()
            if election.isElected == true {
                do { try serve(election) } catch let failure as TransportFailure where election.ending == nil {
                    note(failure)
                    TrustedClock().sleep(1_000)
                }
                continue
            }
            if election.isElected == false {
                become(.standby)
                continuesOwnWork = false
            } else {
                state.withLock { $0.problem = election.problem }
            }
            if TrustedClock.monotonic() - askedAt >= Self.cockpitMilliseconds {
                if let problem = askCockpit(), !continuesOwnWork || hasOtherSenders(isMember: true) { throw problem }
                askedAt = TrustedClock.monotonic()
            }
            election.source.wait(timeout: Self.commitMilliseconds)
        }
    }

    private func createTopic() throws(TransportFailure) {
        let admin = try setting.client.admin()
        defer { admin.close() }
        try TopicCreation(admin: admin, brokers: admin.brokerConfiguration() ?? [:])
            .create([OwnTopics.specification(ofDeliveries: setting.log.partition.topic)])
    }

    /// Runs one term.
    private func serve(_ election: SenderElection) throws {
        defer { state.withLock { $0.commits = [:] } }
        let term = try SenderTerm(setting, election) { [thread] in !thread.shouldRun }
        for name in try term.staleQueues() {
            become(.joining)
            while !state.withLock(\.isIdle) {
                guard thread.shouldRun else { return }
                try election.poll()
                election.source.wait(timeout: 50)
            }
            try term.takeOver(name)
        }
        var (served, cockpit) = (-1, CockpitWatch())
        while election.isElected == true {
            let (isLast, request, beganAt) = (!thread.shouldRun, state.withLock(\.requests), TrustedClock.monotonic())
            for name in try term.commit(needsProof: request > served) ?? [] {
                state.withLock { $0.commits[name] = (request, beganAt) }
            }
            served = request
            if isLast { return }
            become(.active)
            try cockpit.check(self)
            // Until the outcome of such a request is committed, a takeover would put its messages in doubt.
            let hurries = state.withLock(\.hurriesSince).map { beganAt - $0 < Self.leaseMilliseconds } == true
            election.source.wait(timeout: hurries ? Self.commitMilliseconds / 10 : Self.commitMilliseconds)
            try election.poll()
        }
    }

    private func become(_ role: Role) {
        let former = state.withLock { state in
            (state.problem, state.isIdle) = (nil, state.isIdle && role != .active)
            return exchange(&state.role, with: role)
        }
        if former == role { return }
        switch role {
        case .joining: break
        case .standby: setting.logger.notice(.senderStandby, "this sender stands by while another is active")
        case .active: setting.logger.notice(.senderActive, "this sender is now the active one")
        }
    }

    private func note(_ error: any Error) {
        let reason = (error as? DatabaseFailure)?.advice(forQueueAt: setting.folder) ?? failureText(error)
        state.withLock { state in
            state.problem = "this sender cannot be the active one: \(reason)"
            if !(error is TransportFailure) { state.role = .joining }
        }
        guard thread.shouldRun else { return }
        setting.logger.log(
            .warning, .failoverWaiting, "this sender cannot be the active one", [("reason", reason)], id: "failover")
    }

    // MARK: The cockpit

    /// Returns a problem if a destination needs contacts, and the cockpit does not answer.
    private func askCockpit() -> TextFailure? {
        guard let destination = state.withLock(\.lookups).first else { return nil }
        do throws(TextFailure) {
            try ContactLookup(for: destination)?.checkCockpit()
            return nil
        } catch { return TextFailure(text: "a destination needs contacts, but \(error.text)") }
    }

    /// After a crash, this sender's own former session counts as another sender until it has expired.
    private func hasOtherSenders(isMember: Bool) -> Bool {
        let members = (try? setting.senders.instances(reading: []).members.count) ?? 0
        return members > (isMember ? 1 : 0)
    }

    /// Makes an active sender give way to a standby if its cockpit has not answered for a while. The questions have a
    /// thread of their own, so that they delay no commit.
    private struct CockpitWatch {
        private let lookup = SlowLookup<Bool>("failover-check", patience: 0, maxAge: cockpitMilliseconds)
        private var contentAt = TrustedClock.monotonic()

        mutating func check(_ failover: Failover) throws(TextFailure) {
            if failover.state.withLock(\.lookups.isEmpty) {
                contentAt = TrustedClock.monotonic()
                return
            }
            let shouldStay = lookup.latest { failover.askCockpit() == nil || !failover.hasOtherSenders(isMember: true) }
            if shouldStay.value != false { contentAt = TrustedClock.monotonic() }
            guard TrustedClock.monotonic() - contentAt >= patienceMilliseconds else { return }
            throw TextFailure(text: "a destination needs contacts, but this machine's cockpit no longer answers")
        }
    }
}
