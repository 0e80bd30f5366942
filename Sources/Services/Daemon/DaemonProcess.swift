// `rfmd run`: starts and supervises the workers, and reports to the service manager and the log.
import Codec
import Config
import Disk
import Engine
import Folders
import Glibc
import HTTPServer
import Hosting
import LocalLog
import Model
import Poller
import Processes
import Reporting
import Settings
import SnapshotStore
import Telemetry
import TextIO
import Threads
import Topics
import Worker

package final class DaemonProcess {
    private let configuration: Configuration
    private let allowsRebuild: Bool
    private let logger: Logger
    private let notifier: ServiceNotifier
    private let startup: StartupNotifier
    private let host: any ServiceHost
    private let reload: Reload
    private let repairSearch: RepairSearch
    private let onReady: () -> Void
    package var otherServices: HealthEndpoints.OtherServices = { ([], []) }
    /// Whether the nightly backup runs with this process's permissions, as under `rfmd serve`.
    package var makesBackups = false
    /// The jobs of `rfmd serve`, which begins and stops them itself.
    package var sharedJobs: NightlyJobs?
    /// Supplies the file that the next start would load.
    package var fileCheck: ConfigurationCheck?
    private var isSecondDaemon = false
    private var note: RefusalNote { RefusalNote(configuration.settings) }

    /// The main loop of a worker or of the intake (the mapping and repartition stage) counts as stalled if it has not
    /// completed an iteration for this many milliseconds.
    package static let stallLimitMilliseconds: Int64 = 20_000
    package static let forcedStopMessage =
        "second stop signal: exiting immediately; uncommitted records will be reprocessed at the next start"

    package init(
        _ configuration: Configuration, allowsRebuild: Bool, on host: any ServiceHost,
        findRepair: @escaping RepairSearch.Finder, onReady: @escaping () -> Void
    ) {
        self.configuration = configuration
        self.allowsRebuild = allowsRebuild
        repairSearch = RepairSearch(configuration: configuration, find: findRepair)
        self.onReady = onReady
        (self.host, logger, notifier) = (host, host.logger, host.notifier)
        startup = StartupNotifier(notifier)
        reload = Reload(configuration, logger, notifier, startup)
        host.onReload = reload.request
    }

    /// Lets a reload add inputs. `restart` must stop this daemon and start another.
    package func restartForNewInputs(with restart: @escaping () -> Void) { reload.restart = restart }

    package func run() -> Int32 {
        let code = startAndSupervise()
        host.board[linkOf: .daemon]?.stop(exitCode: code)
        return code
    }

    private func startAndSupervise() -> Int32 {
        let settings = configuration.settings
        var client = configuration.brokers(instance: configuration.instance, onLog: librdkafkaHandler)
        logger.notice(
            .starting, "rfmd is starting",
            [
                ("version", programVersion), ("engine", String(Engine.revision)), ("instance", client.instance),
                ("group", client.group),
                ("rules", configuration.version.digest.short), ("workers", String(settings.workers)),
            ])
        configuration.logWarnings(to: logger)
        do throws(Stop) {
            if let problem = ProcessSetup.checkResourceLimits() { throw .failed(problem) }
            let claim = try claimDataFolder()
            defer { withExtendedLifetime(claim) {} }
            ProcessMetrics.recordStart()
            let health = HealthEndpoints(
                stallLimitMilliseconds: DaemonProcess.stallLimitMilliseconds, configuration,
                makesBackups: makesBackups, otherServices: otherServices)
            host.board.post(.daemon) { health.status }
            let server = try listen(health)
            defer { withExtendedLifetime(server) {} }
            let link = GroupLink(.daemon, configuration, on: host) { health.status }
            if configuration.settings.keepsFreedMemory { ProcessSetup.keepFreedMemory() }
            let storage = try makeSnapshotStorage(client.instance)
            let (topics, cluster) = try prepareTopics(client, storage)
            for warning in topics.warnings { logger.warning(warning.code, warning.message) }
            client.expect(maxRecordBytes: topics.maxInputMessageBytes, maxBatchBytes: topics.maxBatchBytes)
            MemoryLimit.logBudget(configuration.version, partitions: Int(topics.partitions), logger)
            var environment = Service.Environment(
                client, configuration.outputs, topics, cluster: cluster, allowsRebuild: allowsRebuild)
            (environment.makesFirstFit, environment.link) = (true, link)
            let service: Service
            do throws(TransportFailure) {
                service = try Service(configuration, environment, storage: storage, logger: logger)
            } catch { throw .failed(error.text) }
            service.start()
            service.startWatch.start(running: { service.configuration }, next: { [fileCheck] in fileCheck?.next })
            health.attach(service)
            reload.attach(service, health)
            return supervise(service, health)
        } catch {
            switch error {
            case .requested:
                notifier.stopping()
                logger.notice(.stoppingBeforeStart, "stopping before the workers have started")
                logger.notice(.stopped, "stopped")
                return ExitCode.success
            case .failed(let text): return fail([DaemonRefusal(text)])
            case .refused(let refusal): return fail([refusal])
            }
        }
    }

    /// Why start-up was aborted before the workers started.
    private enum Stop: Error {
        case requested
        case failed(String)
        case refused(DaemonRefusal)
    }

    /// Logs each refusal, and returns the exit code. The gravest loss comes last, and only it names a command.
    private func fail(_ refusals: [DaemonRefusal]) -> Int32 {
        let gravest = refusals.compactMap(\.loss).max()
        let ordered = refusals.filter { $0.loss != gravest } + refusals.filter { $0.loss == gravest }
        let reasons = ordered.map(\.reason)
        if let gravest, let advice = repairSearch.adviceOnOtherInstances(for: gravest, wait: keepServiceManagerWaiting)
        {
            return fail(
                reasons.dropLast().map { DaemonRefusal($0) }
                    + reasons.suffix(1).map { DaemonRefusal("\($0). \(advice)") })
        }
        let repair = gravest.flatMap { repairSearch.repair(of: $0, reasons: reasons, wait: keepServiceManagerWaiting) }
        if gravest != nil && repair == nil {
            return fail(
                reasons.map { DaemonRefusal("\($0). To find the repair that loses the least, \(BackupFolder.silence)") }
            )
        }
        // `rfmd status` would show the note of a second daemon next to the status of the first.
        if repair == nil && !isSecondDaemon { note.write(reasons, nil) }
        for (index, refusal) in ordered.enumerated() {
            var fields = [("reason", refusal.reason)]
            var status = refusal.reason
            if let repair, index == ordered.count - 1 {
                fields += [("cost", repair.cost), ("repair", repair.command)]
                status += RefusalNote.pointer
            }
            logger.log(.error, .fatalError, "rfmd cannot continue", fields, id: refusal.reason)
            notifier.status(status)
        }
        if let repair, isatty(STDERR_FILENO) == 1 { printError("\n\(repair.text)") }
        return refusals.last?.exitCode ?? ExitCode.failure
    }

    /// Waits for a moment, and returns false on a stop signal.
    private func keepServiceManagerWaiting() -> Bool {
        notifier.watchdog()
        notifier.extendTimeout(microseconds: StartupNotifier.timeoutExtensionSeconds * 1_000_000)
        return !host.wait(milliseconds: 100)
    }

    private var librdkafkaHandler: @Sendable (Int32, String, String) -> Void {
        // librdkafka's verbose output is hidden unless the operator has set its `debug` property.
        let isDebugging = configuration.settings.kafka[property: "debug"] != nil
        return logger.librdkafkaHandler(verboseLevel: isDebugging ? .info : .debug)
    }

    // MARK: Start-up

    /// The reader keeps the log open between the checks of the start, because a closed log forgets its damage.
    private func claimDataFolder() throws(Stop) -> (lock: FileLock, reader: (any TopicReader)?)? {
        guard let log = configuration.localLog() else { return nil }
        do { return (try log.claim(), try? log.reader()) } catch {
            isSecondDaemon = log.groupHasMembers()
            throw .failed(error.text)
        }
    }

    private func listen(_ health: HealthEndpoints) throws(Stop) -> HTTPServer? {
        guard let listen = configuration.settings.listen, let address = ListenAddress(listen.value) else { return nil }
        do throws(HTTPFailure) {
            let server = try HTTPServer(at: address) { [board = host.board] in
                board[linkOf: .daemon]?.respond($0) ?? health.respond($0)
            }
            logger.notice(
                .httpListening, "serving metrics and health checks over HTTP", [("at", "\(server.address)/metrics")])
            return server
        } catch { throw .failed("http.listen: cannot listen on \(listen.value): \(error.text)") }
    }

    /// Opens the snapshot folder. This runs before anything is created in Kafka, so that an unwritable folder fails
    /// early.
    private func makeSnapshotStorage(_ instance: String) throws(Stop) -> FileSnapshotStorage {
        do throws(SnapshotFailure) {
            return try FileSnapshotStorage(folder: configuration.settings.snapshots.folder.value, instance: instance)
        } catch { throw .failed(error.text) }
    }

    /// Creates or checks the topics, waiting indefinitely for the brokers. Before creating any topic, it checks that an
    /// upgrade is safe. The work runs on a separate thread, so that signals are still handled.
    private func prepareTopics(_ client: any Brokers, _ storage: FileSnapshotStorage) throws(Stop) -> (
        TopicPreparation.Result, String
    ) {
        let waitReporter = BrokerWaitReporter(client.address, logger, notifier)
        let admin: any TopicAdmin
        do throws(TransportFailure) {
            admin = try client.admin { waitReporter.report($0) }
        } catch { throw .failed(error.text) }
        var preparation = TopicPreparation(configuration, admin)
        preparation.lostTopicCheck?.allowsRebuild = allowsRebuild
        if !allowsRebuild {
            preparation.checkUpgrade = { [configuration, logger] shards in
                // At the first start with the key, the topic is created only after this check.
                let copies = configuration.snapshotTopic.flatMap { (try? client.topics()[$0.name]) == nil ? nil : $0 }
                return UpgradeCheck.problem(
                    shards: shards, configuration.version, configuration.outputs, client, storage,
                    copies: copies, WorkerLog(logger: logger))
            }
        }
        preparation.checkIdentity = { [configuration] in IdentityCheck.problem(existing: $0, configuration, client) }
        let committedRules = Mailbox<CommittedRules>()
        preparation.checkEdits = { [configuration, logger] () throws(TransportFailure) in
            guard configuration.settings.cockpit.allowsEditing else { return nil }
            let committed = try CommittedRules(comparedTo: configuration, client)
            if let reason = committed.droppedCampaigns { return reason }
            committedRules.put(committed)
            guard LoadedFile(comparedTo: configuration).mayBringBackEdits else { return nil }
            var published = PublishedState(group: client.group)
            try published.read(configuration.outputs.versions, client.reader("edits"))
            let changes = OverrideChanges(published.edits, under: configuration)
            if changes.refusal == nil { changes.logReturns(to: logger) }
            return changes.refusal
        }
        let fitExtension = Mailbox<FitExtension>()
        preparation.readJournal = { [configuration, allowsRebuild] shards throws(TransportFailure) in
            try KnownTime(configuration.settings).learnFromJournal(of: shards, configuration, client)
            if allowsRebuild { return }
            let job = try FitExtension.ifNeeded(atStartWith: configuration, after: committedRules.take(), client)
            if let job { fitExtension.put(job) }
        }
        preparation.finish = { [configuration] in
            // Without its copy of the id, a shop only keeps more backups, until the next one renews the copy.
            try? ShopID(configuration, client).establish()
            try? FitScheduler.skipFirstFitWithoutHistory(configuration, client)
        }
        let lookup = TopicLookup(preparation)
        defer { lookup.stop() }
        notifier.status("\(client.terms.connecting) \(client.address)")
        var nextNotifyAt: Int64 = 0
        while true {
            // On a stop signal, do not wait for the thread that prepares the topics. That thread and its Kafka client
            // end with their request.
            if host.wait(milliseconds: 100) { throw .requested }
            reload.poll()
            admin.poll()
            startup.poll(at: TrustedClock.monotonic(), brokersUnreachable: waitReporter.isWaiting)
            if TrustedClock.monotonic() >= nextNotifyAt {
                nextNotifyAt = TrustedClock.monotonic() + notifyIntervalMilliseconds
                notifier.watchdog()
            }
            switch lookup.poll() {
            case nil: continue
            case .noBroker(let text)?: waitReporter.reportAgain(text)
            case .retrying(let text)?: notifier.status("retrying: \(text)")
            case .refused(let refusal)?: throw .refused(refusal)
            case .prepared(let result, let cluster)?:
                admin.close()
                waitReporter.finish()
                if let job = fitExtension.take() { try wait(for: job) }
                return (result, cluster)
            }
        }
    }

    /// If the extension fails, the workers refuse the rules that cannot do without it.
    private func wait(for job: FitExtension) throws(Stop) {
        logger.notice(.fitExtending, "computing the values that the new rules lack")
        notifier.status("computing the values that the new rules lack")
        while job.isRunning {
            guard keepServiceManagerWaiting() else { throw .requested }
            reload.poll()
        }
        if let failure = job.failure { logger.warning(.fitMissing, "the fit was not extended", [("reason", failure)]) }
    }

    // MARK: Supervision

    private func supervise(_ service: Service, _ health: HealthEndpoints) -> Int32 {
        var isReady = false
        var hasWorked = false
        var isStopping = false
        var stopRequested = false
        var nextExtensionAt: Int64 = 0
        var nextNotifyAt: Int64 = 0
        var loggedFits: FitStatus?
        var loggedEdits: EditStatus?
        var loggedSources: SourcesReport?
        var wasPaused = false
        let jobs = sharedJobs ?? NightlyJobs(logger)
        if sharedJobs == nil { jobs.begin() }
        // Under systemd, the periodic refits belong to a timer, which the operator may have masked.
        let scheduler = FitScheduler(service, jobs, isPeriodic: sharedJobs != nil || getenv("NOTIFY_SOCKET") == nil)
        let heartbeat = Heartbeat(host.board, logger) { service.configuration }
        defer { heartbeat.stop() }
        while true {
            let isResting = hasWorked && !isStopping && !reload.isUnderWay
            // Poll often while stopping, so that a restart is not delayed.
            let pause = isResting ? min(restMilliseconds, Int(notifyIntervalMilliseconds)) : isStopping ? 20 : 200
            if host.wait(milliseconds: pause) {
                if stopRequested {
                    logger.warning(.stopForced, DaemonProcess.forcedStopMessage)
                    return ExitCode.failure
                }
                stopRequested = true
                logger.notice(.stopping, "stopping: committing pending records and writing final snapshots")
            }
            if !isStopping { reload.poll() }
            if !isStopping && (stopRequested || service.hasFailed) {
                isStopping = true
                notifier.stopping()
                // The reason is logged now and again at exit, because the other workers may take a minute to stop.
                if let reason = service.failure, service.endings == nil {
                    logger.error(.workerFailed, "a worker failed: stopping the other workers", [("reason", reason)])
                }
                scheduler.stop()
                if sharedJobs == nil { jobs.stop() }
                service.requestStop()
            }
            let isAlive = service.longestStallMilliseconds < DaemonProcess.stallLimitMilliseconds
            if TrustedClock.monotonic() >= nextNotifyAt {
                nextNotifyAt = TrustedClock.monotonic() + notifyIntervalMilliseconds
                if isAlive { notifier.watchdog() }
                let workers = service.workers.map(\.status)
                service.transactions.update(workers)
                let line =
                    service.transactions.status
                    ?? StatusLine.text(workers, intake: service.intake?.status, terms: configuration.settings.terms)
                notifier.status(service.shardWatch.finding.text.map { "\($0); \(line)" } ?? line)
                // A new shop cannot have a fit before it has customers, and an import brings both.
                let isEmpty = workers.allSatisfy { $0.shards.allSatisfy { $0.customers == 0 } }
                let isNewShop =
                    configuration.settings.beginsWithImport && isEmpty || !service.isReady || service.awaitsFirstFit
                    || scheduler.isFitting
                let fits = service.fitStatus.flatMap { isNewShop && $0.inForce == nil ? nil : $0 }
                fits?.log(after: loggedFits, to: logger)
                loggedFits = fits
                let edits = service.editStatus
                edits?.log(after: exchange(&loggedEdits, with: edits), to: logger)
                // The silences within a backlog are over.
                if let intake = service.intake?.status.intake, intake.lag == 0, let sources = SourcesReport(intake) {
                    sources.log(after: exchange(&loggedSources, with: sources), to: logger)
                }
                service.inputWatch.logProblems(of: service, to: logger)
                service.numbering?.log(to: logger)
                service.updateFitWatcher()
                if !isStopping { scheduler.poll() }
                heartbeat.poll()
                let isPaused = service.areActionsPaused == true
                if !exchange(&wasPaused, with: isPaused) && isPaused {
                    logger.warning(
                        .actionsPaused, "actions are paused",
                        [("reason", ActionPause.reason), ("remedy", ActionPause.remedy)])
                }
            }
            if !isReady && service.isReady {
                isReady = true
                startup.complete()
                logger.notice(.ready, "ready: processing records")
                onReady()
            }
            // The intake can still refuse after the workers are ready.
            if !hasWorked && service.isReady && service.intake?.status.phase ?? .running == .running {
                hasWorked = true
                note.remove()
            }
            if !isReady && !isStopping && isAlive {
                let brokersUnreachable = service.workers.contains { $0.status.connectionProblem != nil }
                startup.poll(at: TrustedClock.monotonic(), brokersUnreachable: brokersUnreachable)
            }
            if isStopping && isAlive && TrustedClock.monotonic() >= nextExtensionAt {
                nextExtensionAt = TrustedClock.monotonic() + 5_000
                notifier.extendTimeout(microseconds: StartupNotifier.timeoutExtensionSeconds * 1_000_000)
            }
            if let endings = service.endings {
                service.close()
                logger.flush()
                return reportOutcome(endings, StatusLine.totals(service.workers.map(\.status)), hasWorked: hasWorked)
            }
        }
    }

    /// The interval between notifications to the service manager, in milliseconds. It is well below the watchdog
    /// timeout.
    private var notifyIntervalMilliseconds: Int64 {
        min(1_000, notifier.watchdogMicroseconds.map { Int64($0 / 3_000) } ?? 1_000)
    }

    private func reportOutcome(_ endings: [WorkerEnding], _ totals: [(String, String)], hasWorked: Bool) -> Int32 {
        var refusals: [DaemonRefusal] = []
        for ending in Set(endings.map { "\($0)" }).compactMap({ text in endings.first { "\($0)" == text } }) {
            switch ending {
            case .stopped: break
            case .stoppedUncommitted(let text):
                logger.warning(
                    .stoppedUncommitted,
                    "stopped without a final commit; nothing is lost, because uncommitted records will be reprocessed at the next start",
                    [("reason", text)])
            case .fenced(let text):
                let reason =
                    "fenced by another process with the instance name '\(configuration.instance)'. If such a process exists, give each process its own "
                    + "name with the 'instance' key. Otherwise, a slow network delivered a request twice: restart rfmd. Kafka reports: \(text)"
                refusals.append(DaemonRefusal(reason))
            case .refused(let text, let loss): refusals.append(DaemonRefusal(text, loss: loss))
            case .defect(let text): refusals.append(DaemonRefusal(text))
            case .misconfigured(let text): refusals.append(DaemonRefusal(text, exitCode: ExitCode.configuration))
            }
        }
        guard refusals.isEmpty else { return fail(refusals) }
        // Another process with this configuration may have failed while this one worked.
        if hasWorked { note.remove() }
        logger.notice(.stopped, "stopped", totals)
        return ExitCode.success
    }
}

extension ActionPause {
    /// Why actions are paused, and how to go on.
    package static let reason =
        "opt-outs and campaign entries from before the last recount, rebuild or restore may be lost"
    package static let remedy =
        "send or import your opt-outs again, repeat any lost erasures, and then run 'rfmd resume'"
    /// What the health says while `holdsEverything` is true.
    package static let holdProblem = HealthProblem(
        .actionsPaused, "actions are paused, and only alerts, erasures and withdrawals are sent", remedy: remedy)
}
