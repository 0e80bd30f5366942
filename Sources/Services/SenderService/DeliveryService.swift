// Runs every configured destination, and replaces those that a reload or an edit changes. A destination is a webhook,
// chat or marketing system to which the sender (`rfmd deliver`) passes events.
import Config
import Delivery
import Feed
import Folders
import HTTPServer
import Hosting
import Intake
import Model
import Reporting
import SQLite
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

/// Any thread may read the status. Only one thread may call `poll`, `reload` and `stop`.
package final class DeliveryService: Sendable {
    private struct Slot: Sendable {
        var configured: ConfiguredDestination
        let log: DestinationLog
        var running: (any DestinationRunner)?
        /// Whether `running` has been asked to stop. Once it has stopped, the slot is restarted unless `isRemoved` is
        /// set.
        var isStopping = false
        var isRemoved = false
        /// Why the queue could not be opened.
        var openingProblem: String?
        /// The monotonic time of the next attempt to open the queue.
        var opensAt: Int64 = 0

        var name: String { configured.destination.name }

        mutating func restart() {
            running?.requestStop()
            (isStopping, opensAt) = (running != nil, 0)
        }
    }

    private let folder: String
    private let client: any Brokers
    private let logger: Logger
    private let lock: SenderLock
    /// The values of the keys that are read only at start-up.
    private let startedWith: Configuration
    private let clock: TrustedClock
    /// Follows the topic of erased customer ids. It is set only if erasure is configured.
    private let watch: ErasureWatch?
    private let versions: VersionsWatch
    private let orphanWatch: OrphanWatch
    /// Nil unless the senders elect one of them. Without it, this sender is always active.
    private let failover: Failover?
    /// Whether this sender was active at the latest `poll`.
    private let wasActive = Atomic(false)
    private let actionsTopic: String
    private let hasBackups: Bool
    private let slots = Mutex<[Slot]>([])
    /// Answers the cockpit while editing is on.
    private let socketServer = Mutex<HTTPServer?>(nil)

    /// `reopeningDelay` is the wait between attempts to open a queue. `stopTimeout` limits how long `stop` waits. Both
    /// are in ms.
    private static let (reopeningDelay, stopTimeout): (Int64, Int64) = (10_000, 20_000)

    package convenience init(_ configuration: Configuration, _ logger: Logger) throws(TextFailure) {
        let destinations: [ConfiguredDestination]
        do throws(SettingsProblems) { destinations = try configuration.destinations() } catch {
            throw TextFailure(text: error.text)
        }
        try self.init(configuration, destinations, logger)
    }

    /// Locks the folder and starts the destinations.
    init(_ configuration: Configuration, _ destinations: [ConfiguredDestination], _ logger: Logger)
        throws(TextFailure)
    {
        let folder = configuration.settings.deliver.folder.value
        self.folder = folder
        lock = try SenderLock(folder)
        let client = configuration.brokers(
            instance: "\(configuration.instance)-deliver", onLog: logger.librdkafkaHandler())
        (self.client, self.logger) = (client, logger)
        startedWith = configuration
        let clock = TrustedClock(configuration.settings)
        self.clock = clock
        watch = configuration.erasure.map { ErasureWatch($0, folder: folder, logger, clock: clock) }
        hasBackups = configuration.settings.backup.folder != nil
        versions = VersionsWatch(configuration, client, logger)
        orphanWatch = OrphanWatch(configuration, client, logger, clock: clock)
        failover = configuration.settings.deliver.failsOver ? Failover(configuration, logger, clock: clock) : nil
        actionsTopic = configuration.outputs.actions
        apply(destinations)
        watch?.start(client, topic: configuration.outputs.erased)
        if configuration.settings.cockpit.allowsEditing { listenToCockpit() }
    }

    /// Delivery does not depend on the socket, so a failure is only logged.
    private func listenToCockpit() {
        do throws(HTTPFailure) {
            let server = try SenderSocket(in: folder).listen { [weak self] name in
                self?.slots.withLock {
                    $0.first { $0.name == name && !$0.isRemoved && $0.configured.missingSecret == nil }?.configured
                        .destination
                }
            } capped: { [versions, folder] time in
                versions.inboxRules.cappedInboxes(at: time, queuePaths: QueueFolder.paths(in: folder))
            }
            socketServer.withLock { $0 = server }
        } catch { logger.warning(.senderSocketFailed, "the cockpit cannot reach the sender", [("reason", error.text)]) }
    }

    /// Applies the configuration's destinations. If it throws, nothing has changed.
    func reload(_ configuration: Configuration, waitsForSecrets: Bool = false) throws(TextFailure) {
        try configuration.requireNoRestart(of: .sender, after: startedWith)
        do throws(SettingsProblems) {
            let destinations = try configuration.destinations(mayWait: waitsForSecrets)
            versions.reload(configuration)
            apply(destinations)
        } catch {
            throw TextFailure(text: error.text)
        }
    }

    private func apply(_ destinations: [ConfiguredDestination]) {
        var old = slots.withLock { $0 }
        var new: [Slot] = []
        for var configured in destinations {
            configured.destination = versions.edited(configured.destination)
            let name = configured.destination.name
            guard let index = old.firstIndex(where: { $0.name == name }) else {
                new.append(Slot(configured: configured, log: DestinationLog(name, logger)))
                continue
            }
            var slot = old.remove(at: index)
            let status = slot.running?.status
            var isBroken = status == nil || status?.queueProblem != nil
            if case .misconfigured? = status?.pause { isBroken = true }
            if isBroken || slot.configured != configured { slot.restart() }
            (slot.configured, slot.isRemoved) = (configured, false)
            new.append(slot)
        }
        for name in QueueFolder.orphanNames(in: folder, configured: new.map(\.name)) {
            let remedy = "if it was renamed, restore the name, or pass its messages on with 'rfmd deliver move'"
            logger.log(
                .notice, .destinationRemoved, "a destination was removed, but its queue is kept",
                [("destination", name), ("file", DeliveryQueue.path(of: name, in: folder)), ("remedy", remedy)],
                id: name)
        }
        for var slot in old {
            slot.restart()
            slot.isRemoved = true
            new.append(slot)
        }
        if destinations.isEmpty {
            logger.notice(.noDestinations, "there are no destinations: add one to the configuration, and reload")
        }
        slots.withLock { [new] in $0 = new }
        failover?.apply(destinations.map(\.destination))
        poll()
    }

    /// Starts the destinations that are not running, once their old threads have ended. Call it a few times a second.
    package func poll() {
        let (current, isActive) = (slots.withLock { $0 }, failover?.role ?? .active == .active)
        let queued = current.filter {
            isActive && $0.configured.destination.kind != .postgres || $0.running is RunningDestination
        }
        if watch?.setActiveDestinations(Set(queued.map(\.name))) == false { return }
        var next: [Slot] = []
        for var slot in current {
            if case let edited = versions.edited(slot.configured.destination), edited != slot.configured.destination {
                slot.configured.destination = edited
                if slot.running != nil { slot.restart() }
            }
            if !isActive { slot.restart() }
            if slot.isStopping, slot.running?.hasStopped == true { (slot.running, slot.isStopping) = (nil, false) }
            if slot.running == nil {
                if slot.isRemoved { continue }
                if isActive && TrustedClock.monotonic() >= slot.opensAt && orphanWatch.release(slot.name) {
                    start(&slot)
                }
            }
            next.append(slot)
        }
        slots.withLock { [next] in $0 = next }
        wasActive.store(isActive, ordering: .relaxed)
        guard isActive else {
            if orphanWatch.releaseAll() && next.allSatisfy({ $0.running == nil }) { failover?.noteIdle() }
            return
        }
        // An orphan takes its arms' actions up to the time at which its feed first starts. By then, each destination
        // that has taken an arm over must have started too, or an action would fall between the two.
        guard hasStartingOffsets && !next.contains(where: \.isStopping) else { return }
        var running: [String: DeliveryQueue] = [:]
        for slot in next { running[slot.name] = (slot.running as? RunningDestination)?.queue }
        orphanWatch.poll(owned: next.map(\.name), running: running)
    }

    private func start(_ slot: inout Slot) {
        let (destination, log) = (slot.configured.destination, slot.log)
        let path = DeliveryQueue.path(of: slot.name, in: folder)
        // A queue collects its messages meanwhile, but a table has none.
        let hasSecrets = slot.configured.missingSecret == nil
        if !hasSecrets && destination.kind == .postgres {
            slot.opensAt = .max
            return
        }
        var erasures: (@Sendable () -> KnownErasures)?
        if let watch { erasures = { watch.known } }
        do throws(DatabaseFailure) {
            let ports = FeedPorts(client, destination: slot.name)
            if destination.kind == .postgres, let topic = slot.configured.topics.events.first {
                slot.running = RunningTable(
                    destination, sender: "\(client.instance) in \(folder)", topic: topic, ports,
                    markers: { [versions] in try versions.currentMarkers() },
                    tombstoneRetention: { [client] in
                        Int64(try client.admin().configuration(of: topic)["delete.retention.ms"] ?? "") ?? 86_400_000
                    }, report: log.record)
            } else {
                let queue = try DeliveryQueue(path, overwritesDeleted: watch != nil)
                try queue.setOwner(destination, now: clock.now())
                var topics = slot.configured.topics
                if topics.actions == nil, try queue.awaitsWithdrawals() {
                    (topics.actions, topics.readsOnlyWithdrawals) = (actionsTopic, true)
                }
                let mayBePaused = try queue.wasRestored() || hasBackups
                let readsLedger = destination.readsContactLedger || slot.configured.topics.actions != nil
                let restoredAt = try queue.restoreTimeOfWaitingEvents()
                let readsPause = readsLedger || watch != nil && restoredAt != nil
                let holds =
                    mayBePaused || readsPause || startedWith.settings.ownsAllTopics
                    ? versions.start(isRequired: false) : nil
                slot.running = RunningDestination(
                    destination, topics, queue, ports, erasures: erasures,
                    refusals: readsPause ? versions.start(isRequired: readsLedger && mayBePaused) : nil,
                    clock: clock,
                    inboxes: { [versions, folder] in
                        InboxGuard(
                            rules: { versions.inboxRules },
                            queuePaths: { QueueFolder.paths(in: folder) }
                        )
                    },
                    hold: { holds?.hold ?? .free },
                    maySend: { [versions] in hasSecrets && versions.isCurrent(destination) },
                    marker: SenderMarker(of: slot.name, in: startedWith.outputs.versions, client),
                    allowsRequest: { [failover] in
                        failover?.allowsRequest(of: destination.name, isRepeatable: $0) != false
                    },
                    report: { [orphanWatch] event in
                        if case .unknownDestination(let name) = event { orphanWatch.expectActions(for: name, log) }
                        log.record(event)
                    })
            }
            slot.openingProblem = nil
            logger.notice(
                .destinationStarted, "a destination has started",
                [("destination", slot.name), ("kind", destination.kind.name)])
        } catch {
            let problem = error.advice(forQueueAt: path)
            slot.openingProblem = problem
            // Do not reopen a damaged file until the next reload. Otherwise a new file could be created while an
            // operator is restoring the old one.
            slot.opensAt = error.isCorrupt ? .max : TrustedClock.monotonic() + DeliveryService.reopeningDelay
            log.record(.stalled(problem))
        }
    }

    /// Whether no destination waits to be started or replaced.
    var isSettled: Bool {
        let isStandby = failover?.role == .standby
        return slots.withLock { $0.allSatisfy { ($0.running == nil) == isStandby && !$0.isStopping } }
    }

    /// Whether every destination with an open queue has stored its starting offsets. A standby needs none.
    var hasStartingOffsets: Bool {
        if let failover, !wasActive.load(ordering: .relaxed) { return failover.role == .standby }
        return slots.withLock { $0 }.allSatisfy {
            $0.isRemoved || !($0.running is RunningDestination) || $0.running?.status.lag != nil
        }
    }

    var statuses: [DestinationStatus] {
        let now = clock.now()
        let (erasureProblem, failoverProblem) = (watch?.known.problem, failover?.problem)
        let usualState = isActive == false ? DestinationStatus.standby : "ok"
        return slots.withLock { $0 }.filter { !$0.isRemoved }.map { slot in
            var running = slot.running?.status
            let problems: [String?] = [
                slot.configured.missingSecret?.text, failoverProblem, slot.openingProblem, running?.queueProblem,
                running?.readingProblem,
                slot.running is RunningTable ? nil : erasureProblem, running?.lookupProblem,
            ]
            let problem = problems.compactMap(\.self).first
            if running?.queueProblem != nil && running?.counts == QueueCounts() { running = nil }
            let destination = slot.configured.destination
            return DestinationStatus(
                name: slot.name, kind: destination.kind.name,
                state: problem != nil ? "stalled" : running?.pause?.name ?? usualState,
                reason: problem ?? running?.pause?.reason ?? running?.retryReason, counts: running?.counts,
                lag: running?.lag,
                oldestSeconds: running?.oldestQueuedAt.map { max(0, now - $0) / 1_000 },
                fill: running.map { destination.fill($0.counts) } ?? 0, queueLimit: destination.queueLimit,
                lostAt: running?.lostAt, responses: slot.log.responses, actions: running?.deliveredActions ?? [],
                undelivered: running?.undeliveredActions ?? [], drought: running?.drought, held: running?.held,
                missingSecret: slot.configured.missingSecret,
                omissions: running.map { omissions(of: destination, $0) } ?? [])
        }
    }

    private func omissions(of destination: Destination, _ status: RunningDestination.Status) -> [HealthProblem] {
        let path = DeliveryQueue.path(of: destination.name, in: folder)
        return [
            status.gapAt.map { HealthProblem(gapOf: destination, at: $0, queue: failover == nil ? path : nil) },
            status.syncLostAt.map { _ in HealthProblem(unfinishedSyncOf: destination.name) },
        ].compactMap(\.self)
    }

    /// Whether this is the active one of several senders. Nil without failover.
    var isActive: Bool? { failover.map { $0.role == .active } }

    /// A standby's queues are out of date.
    var orphans: [OrphanedMessages] {
        if isActive == false { return [] }
        return QueueFolder.orphans(in: folder, configured: slots.withLock { $0 }.filter { !$0.isRemoved }.map(\.name))
    }

    var statusJSON: String { DestinationStatus.json(statuses, orphans: orphans, isActive: isActive) }

    var endpoints: DeliveryEndpoints {
        DeliveryEndpoints(
            statuses: statuses, hasStartingOffsets: hasStartingOffsets, orphans: orphans, clockProblems: clock.problems,
            isActive: isActive)
    }

    package func post(on board: StatusBoard) {
        board.post(.sender, destinations: { self.statusJSON }, status: { self.endpoints.status })
    }

    /// Stops the destinations and waits until the outcomes of all in-flight requests are stored. It waits for
    /// the brokers only briefly, and only to hand over to another sender.
    package func stop() {
        socketServer.withLock { $0 = nil }
        watch?.stop()
        versions.stop()
        orphanWatch.stop()
        let running = slots.withLock { $0 }.compactMap(\.running)
        for destination in running { destination.requestStop() }
        let (clock, deadline) = (TrustedClock(), TrustedClock.monotonic() + DeliveryService.stopTimeout)
        while !running.allSatisfy(\.hasStoppedSending) && TrustedClock.monotonic() < deadline { clock.sleep(20) }
        failover?.stop()
    }
}
