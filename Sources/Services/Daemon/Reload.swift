// Reloads the daemon's configuration on SIGHUP, which `rfmd reload` and `systemctl reload` send. A new configuration is
// applied either in full or not at all. Before that, the reload may have to create topics, to number the new rules, or
// to add the values that they lack to the fit in force. A fit is the churn model and population statistics that rules
// can read.
import Codec
import Config
import Folders
import Hosting
import Model
import Rules
import Settings
import Telemetry
import Threads
import Topics
import Worker

/// The state of configuration reloads. Only the main thread uses it.
final class Reload {
    private var running: Configuration
    private let logger: Logger
    private let notifier: ServiceNotifier
    private let startup: StartupNotifier
    /// The components that a new configuration is applied to. This is nil until the brokers have responded at start-up.
    private var target: (service: Service, health: HealthEndpoints)?
    private var isRequested = false
    /// Those who are waiting for the result.
    private var requesters: [ReloadRequest] = []
    private var attempt: Attempt?
    /// It outlasts an attempt that has timed out, so that the next one can wait for the same result.
    private var fitExtension: FitExtension?
    /// Stops the daemon and starts it again, which is how it comes to read a new input. Only `rfmd serve` can do that.
    var restart: (() -> Void)?
    /// Whether the running configuration's `PortraitNames` have been saved to disk. These are the names of its
    /// attributes, tags and so on. `rfmd validate` reads them to warn when a change would delete stored values.
    private var hasSavedNames = false

    /// A new configuration that is waiting for the brokers.
    private struct Attempt {
        let next: Configuration
        let step: Step
        let deadline = TrustedClock.monotonic() + Reload.brokerTimeoutMilliseconds
    }

    private enum Step {
        case readingFits(FitWatcher, isExtended: Bool)
        case extendingFit(FitExtension)
        case preparingTopics(any TopicAdmin, TopicLookup)
        case numberingRules(RuleSetClaim)
    }

    /// How long to wait for the brokers, in milliseconds. The wait is bounded because the requester is blocked
    /// meanwhile.
    private static let brokerTimeoutMilliseconds: Int64 = 20_000

    init(
        _ running: Configuration, _ logger: Logger, _ notifier: ServiceNotifier,
        _ startup: StartupNotifier
    ) {
        self.running = running
        (self.logger, self.notifier, self.startup) = (logger, notifier, startup)
    }

    var isUnderWay: Bool { attempt != nil }

    func attach(_ service: Service, _ health: HealthEndpoints) { target = (service, health) }

    func request(_ request: ReloadRequest) {
        isRequested = true
        requesters.append(request)
    }

    /// Advances a pending reload. Call it several times a second.
    func poll() {
        if isRequested, let request = requesters.last {
            isRequested = false
            closeAttempt()
            loadAndValidate(for: request)
        }
        // Save the names only once the workers have accepted the rules. If start-up is refused, no stored values are
        // deleted, so the previous names still apply.
        if !hasSavedNames && target?.service.isReady == true { saveNames() }
        guard let attempt else { return }
        let isOverdue = TrustedClock.monotonic() >= attempt.deadline
        switch attempt.step {
        case .readingFits(let watcher, let isExtended):
            if watcher.hasCaughtUp { return checkFit(attempt.next, isExtended: isExtended) }
            if isOverdue { reject(["no broker is responding: cannot read the fit that the new rules need"]) }
        case .extendingFit(let job):
            // Rules that had no fit can begin without one, and take it when it comes.
            let needsResult = target?.service.fitStatus?.inForce != nil
            if !job.isRunning || isOverdue && !needsResult { return readFits(attempt.next, isExtended: true) }
            if isOverdue { reject(["rfmd is still computing the values that the new rules lack: reload again soon"]) }
        case .preparingTopics(let admin, let lookup):
            admin.poll()
            switch lookup.poll() {
            case .prepared?: numberRules(attempt.next)
            case .refused(let refusal)?: reject([refusal.reason])
            case nil, .noBroker?, .retrying?:
                if isOverdue { reject(["no broker is responding: cannot create the topics that the new rules need"]) }
            }
        case .numberingRules(let claim):
            switch claim.firstOutcome {
            case .numbered?: apply(attempt.next)
            case .refused(let reason)?: reject([reason])
            case nil, .waiting?:
                if isOverdue { reject(["no broker is responding: cannot tell the other instances of the new rules"]) }
            }
        }
    }

    // MARK: Validation

    private func loadAndValidate(for request: ReloadRequest) {
        if startup.isComplete { notifier.reloading() }
        let next: Configuration
        do throws(SettingsProblems) { next = try request.configuration(after: running) } catch {
            return reject(error.problems.map(\.description))
        }
        guard let target else {
            return reject(["rfmd is still starting: restart it to use the new configuration"])
        }
        let (service, environment) = (target.service, target.service.environment)
        let problems = next.reloadProblems(
            after: running, writingTo: environment.outputs, partitions: environment.partitions,
            canAddInputs: restart != nil)
        if !problems.isEmpty { return reject(problems) }
        let problem = VersionCompatibility.problem(of: next.compiled, after: running.compiled)
        if let problem {
            return reject([problem + ". If there are no customers yet, restart rfmd to apply the change"])
        }
        // These come after the daemon's own reasons, because they may advise a restart that would not find the state.
        if let objections = request.offer?.objections, !objections.isEmpty { return reject(objections) }
        let fit = service.fitStatus?.inForce?.fit
        let hasFit = !next.rules.needsFit || fit?.lacksValues(for: next.rules, after: running.rules) == false
        if hasFit && !next.settings.cockpit.allowsEditing { return checkFit(next, isExtended: false) }
        readFits(next, isExtended: false)
    }

    /// The new rules may need a fit that has only just been published. Reading the topic first ensures that they never
    /// run without it.
    private func readFits(_ next: Configuration, isExtended: Bool) {
        guard let service = target?.service else { preconditionFailure("fits were read before the service started") }
        let watcher = FitWatcher.started(service.fits, service.environment.client, service.environment.outputs)
        attempt = Attempt(next: next, step: .readingFits(watcher, isExtended: isExtended))
    }

    private func checkFit(_ next: Configuration, isExtended: Bool) {
        guard let service = target?.service else { preconditionFailure("a fit was checked before the service started") }
        closeAttempt()
        let fits = service.fits.current
        let edited = LiveConfiguration(next).edited(by: fits).compiled
        let current = service.edited.compiled
        if let problem = VersionCompatibility.problem(of: edited, after: current) { return reject([problem]) }
        if let refusal = overrideChanges(under: next)?.refusal { return reject([refusal]) }
        let dropped = fits.map { next.droppedCampaigns(after: running, $0) } ?? []
        if !dropped.isEmpty { return reject(dropped) }
        if !isExtended && fits?.fits.needsExtension(for: edited.rules, after: current) == true {
            let earlier = fitExtension.flatMap { $0.isRunning && $0.rules == next.version.digest ? $0 : nil }
            let job = earlier ?? FitExtension(for: next)
            (fitExtension, attempt) = (job, Attempt(next: next, step: .extendingFit(job)))
            return
        }
        let failure = isExtended ? fitExtension?.failure : nil
        if let problem = fits?.problem(of: edited, after: service.fitStatus?.inForce?.fit) {
            return reject([failure ?? problem])
        }
        // Rules that had no fit can also do without one until the next scheduled fit.
        if let failure { logger.warning(.fitMissing, "the new rules begin without a fit", [("reason", failure)]) }
        prepareTopics(next, service.environment.client)
    }

    private func overrideChanges(under next: Configuration) -> OverrideChanges? {
        guard next.settings.cockpit.allowsEditing, let log = target?.service.fits.current?.edits else { return nil }
        return OverrideChanges(log, under: next, after: running)
    }

    private func prepareTopics(_ next: Configuration, _ client: any Brokers) {
        let known = running.outputs.eventTopics(of: running.version)
        let addsProfiles = next.version.writesProfiles && !running.version.writesProfiles
        let hasTopics = !addsProfiles && next.outputs.eventTopics(of: next.version).allSatisfy(known.contains)
        if hasTopics && next.inputs(addedTo: running).isEmpty { return numberRules(next) }
        do throws(TransportFailure) {
            let admin = try client.admin()
            attempt = Attempt(next: next, step: .preparingTopics(admin, TopicLookup(TopicPreparation(next, admin))))
        } catch { reject([error.text]) }
    }

    private func numberRules(_ next: Configuration) {
        closeAttempt()
        if target?.service.numbering?.isStarting == true,
            next.settings.group?.ruleSet != running.settings.group?.ruleSet
        {
            return reject(["the daemon is still starting: reload again once it is ready"])
        }
        guard let claim = target?.service.numbering?.claimAtReload(of: next) else { return apply(next) }
        attempt = Attempt(next: next, step: .numberingRules(claim))
    }

    // MARK: Outcome

    private func apply(_ next: Configuration) {
        guard let target else { preconditionFailure("a configuration was applied before the service started") }
        let warnings = backupWarnings(under: next)
        let newInputs = next.inputs(addedTo: running)
        if let restart, !newInputs.isEmpty {
            let changes =
                ["rfmd now reads \(newInputs.joined(separator: ", "))"]
                + PortraitNames(next).changes(since: PortraitNames(running)).map(\.text)
            logger.notice(.configReloaded, "configuration reloaded", [("changes", changes.joined(separator: "; "))])
            restart()
            return finish(([ReloadResponse.applied] + changes + warnings).joined(separator: "\n"))
        }
        next.logWarnings(to: logger)
        if next.version.limits != running.version.limits || next.version.visitors != running.version.visitors {
            MemoryLimit.logBudget(
                next.version, partitions: Int(target.service.environment.partitions), logger)
        }
        let before = PortraitNames(target.service.edited.configuration)
        target.service.apply(next)
        target.health.recordReload(next)
        let overrides = overrideChanges(under: next)
        overrides?.logReturns(to: logger)
        let nameChanges = PortraitNames(target.service.edited.configuration).changes(since: before)
        let changes = nameChanges.map(\.text) + (overrides?.notices ?? [])
        running = next
        saveNames()
        logger.notice(
            .configReloaded, "configuration reloaded",
            [("rules", next.version.digest.short)]
                + (changes.isEmpty ? [] : [("changes", changes.joined(separator: "; "))]))
        finish(([ReloadResponse.applied] + changes + warnings).joined(separator: "\n"))
    }

    /// This does not look into the former folder, which may be on a share that hangs.
    private func backupWarnings(under next: Configuration) -> [String] {
        guard let former = running.settings.backup.folder, former != next.settings.backup.folder else { return [] }
        return [
            "\(ReloadResponse.warningPrefix)rfmd no longer deletes the backups in \(former), so they would keep people "
                + "who are erased: delete them once you have a new backup"
        ]
    }

    private func saveNames() {
        hasSavedNames = true
        do throws(TextFailure) {
            try PortraitNames(running).save(to: running.portraitNamesPath)
            try LoadedFile.save(running)
        } catch {
            logger.warning(
                .snapshotFolderUnwritable, "'rfmd validate' will not be able to warn before values are deleted",
                [("reason", error.text)])
        }
    }

    private func reject(_ reasons: [String]) {
        for reason in reasons {
            logger.log(
                .error, .configRejected, "new configuration rejected: the previous one stays active",
                [("reason", reason)],
                id: "refused \(reason)")
        }
        target?.health.recordFailedReload()
        finish(reasons.joined(separator: "\n"))
    }

    private func finish(_ response: String) {
        closeAttempt()
        target?.service.numbering?.finishReload(with: running)
        if startup.isComplete { notifier.ready() }
        for request in requesters { request.respond(response) }
        requesters = []
    }

    private func closeAttempt() {
        switch attempt?.step {
        case nil, .extendingFit?: break
        case .readingFits(let watcher, _)?: watcher.requestStop()
        case .numberingRules(let claim)?: claim.requestStop()
        case .preparingTopics(let admin, let lookup)?:
            lookup.stop()
            admin.close()
        }
        attempt = nil
    }
}
