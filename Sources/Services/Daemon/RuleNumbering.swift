// Connects a daemon to the numbers of its group's rules (docs/operate/group.md): it makes the claims for its start and
// its reloads, and decides whether another instance should have the intake.
import Codec
import Config
import Hosting
import Model
import Reporting
import Settings
import Synchronization
import Telemetry
import Threads
import Topics
import Worker

final class RuleNumbering: Sendable {
    let link: GroupLink
    let catalog: FitCatalog
    private let client: any Brokers
    /// The file that the daemon runs with, and the claim of its start for as long as it has those rules.
    private let current: Mutex<(file: Configuration, claim: RuleSetClaim?)>
    private let loggedOutcome = Mutex<RuleSetClaim.Outcome?>(nil)

    /// How long the intake waits for an instance with newer rules that has stopped, in ms. A restart takes less.
    private static let restartMilliseconds: Int64 = 120_000

    init(_ configuration: Configuration, _ link: GroupLink, _ catalog: FitCatalog, _ client: any Brokers) {
        (self.link, self.catalog, self.client) = (link, catalog, client)
        current = Mutex((configuration, nil))
    }

    /// The number of the file's rules, and the group's highest. Nil until `rfm.versions` has been read.
    var numbers: (own: Int, newest: Int)? {
        guard let sets = catalog.current?.ruleSets, let set = current.withLock(\.file.settings.group?.ruleSet) else {
            return nil
        }
        return (sets.number(of: set), sets.newest)
    }

    func claimAtStart() -> RuleSetClaim? {
        let claim = claim(current.withLock(\.file), after: .start)
        current.withLock { $0.claim = claim }
        return claim
    }

    /// True until the group has answered the claim of the start. A reload's claim must not overtake that one.
    var isStarting: Bool { current.withLock(\.claim).map { $0.firstOutcome == nil } == true }

    /// Starts the claim for a reload, or returns nil if that leaves the rules as they are. Call `finishReload` afterwards.
    func claimAtReload(of next: Configuration) -> RuleSetClaim? {
        next.settings.group?.ruleSet == current.withLock(\.file.settings.group?.ruleSet)
            ? nil : claim(next, after: .reload)
    }

    /// `file` is the one that the daemon runs with from now on, which is the former one if the reload was rejected.
    func finishReload(with file: Configuration) {
        current.withLock { current in
            if file.settings.group?.ruleSet != current.file.settings.group?.ruleSet {
                current.claim.take()?.requestStop()
            }
            current.file = file
        }
        link.apply(file)
        // A rejected reload may have numbered rules that nobody has now. Such a claim takes the group back from those.
        guard let numbers, numbers.own < numbers.newest, !isStarting else { return }
        stop()
        _ = claimAtStart()
    }

    func stop() { current.withLock(\.claim)?.requestStop() }

    private func claim(_ file: Configuration, after cause: RuleSetClaim.Cause) -> RuleSetClaim? {
        guard let set = file.settings.group?.ruleSet else { return nil }
        let topic = file.outputs.versions
        link.apply(file)
        let ports = RuleSetClaim.Ports(
            reader: { [client] () throws(TransportFailure) in try client.reader("numbers") },
            write: { [client] record throws(TransportFailure) in try client.write([record], to: topic) },
            announce: { [link] () throws(TransportFailure) in
                try link.exchange().daemons.allSatisfy { $0.file.rules == set.description } && link.knowsAllMembers
            },
            objection: { [client] () throws(TransportFailure) in try CommittedRules(comparedTo: file, client).conflict
            },
            clock: TrustedClock(), randomID: Digest.random)
        let claim = RuleSetClaim(set, after: cause, catalog, group: client.group, topic: topic, ports)
        SystemThread.detached("rules-claim") { claim.run() }
        return claim
    }

    /// Whether another instance may have newer rules for all of this one's topics. Its mappings may read attributes that
    /// this instance's would drop, and nobody reads a record twice.
    var shouldLeaveIntake: Bool {
        guard let health = link.health, let own = InstanceReport.File(current.withLock(\.file)) else { return true }
        return health.daemons(heardWithin: Self.restartMilliseconds).contains { other in
            other.instance != health.viewer && other.file.rules != own.rules
                && own.topics.allSatisfy(other.file.topics.contains)
                && other.status.daemon.rulesNumber ?? 0 > numbers?.own ?? 0
        }
    }

    /// Logs what has become of a start with rules that the group had replaced. Call it about once a second.
    func log(to logger: Logger) {
        guard let claim = current.withLock(\.claim), claim.firstOutcome == .waiting, let outcome = claim.latestOutcome,
            loggedOutcome.withLock({ exchange(&$0, with: outcome) }) != outcome
        else { return }
        let remedy: String
        switch outcome {
        case .numbered:
            return logger.notice(
                .rulesRolledBack, "every instance has gone back to these rules, so they are in force again")
        case .waiting: remedy = Worker.outdatedFileInstructions
        case .refused(let reason): remedy = reason
        }
        logger.log(
            .warning, .rulesOutdated, "the group has replaced this file's rules, so the shards keep their newer ones",
            [("remedy", remedy)], id: remedy)
    }
}
