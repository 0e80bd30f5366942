// Wires together the clients, snapshot storage and workers of a running daemon, and starts and stops them.
import Codec
import Config
import Folders
import Hosting
import Intake
import LocalLog
import Model
import Poller
import Registry
import Rules
import Settings
import SnapshotStore
import Synchronization
import Telemetry
import Threads
import Topics
import Worker

package final class Service: Sendable {
    package let workers: [Worker]
    /// The stage that maps source records and repartitions them by customer, or nil if every input is read directly.
    let intake: IntakeStage?
    let pollers: Pollers
    let pulls = PullExchange()
    private let intakeWatch: (any IntakeWatch)?
    let trimmer: JournalTrimmer
    private let keeper: SnapshotKeeper
    let copying: SnapshotCopying
    let shardWatch = ShardWatch()
    let inputWatch = InputWatch()
    let unreadWatch = UnreadWatch()
    let startWatch = StartWatch()
    /// Nil unless the group numbers its rules.
    let numbering: RuleNumbering?
    /// Nil on Kafka, whose brokers delete old records themselves.
    let sweeper: Sweeper?
    let environment: Environment
    let clock: TrustedClock
    let fits = FitCatalog()
    let transactions: TransactionWatch
    private let configured: Mutex<LiveConfiguration>
    /// Polls for newly published fits and edits, for a pause of actions and for the numbers of the rules. It runs only
    /// while it is needed.
    private let fitWatcher = Mutex<FitWatcher?>(nil)

    package struct Environment: Sendable {
        var client: any Brokers
        var outputs: OutputTopics
        /// The cluster id, which is part of the CloudEvents `source`.
        var cluster: String
        var partitions: Int32
        /// The total partition count of the topics that the intake reads.
        var sourcePartitions: Int
        /// The largest expected message size, in bytes. Producers grow their buffers if a larger one arrives.
        var messageBytes: Int
        var allowsRebuild: Bool
        /// Whether a `FitScheduler` makes the first fit, so that new shards can wait for it.
        var makesFirstFit = false
        /// Nil without the key `services`.
        var link: GroupLink?

        package init(
            _ client: any Brokers, _ outputs: OutputTopics, _ topics: TopicPreparation.Result, cluster: String,
            allowsRebuild: Bool
        ) {
            self.client = client
            self.outputs = outputs
            self.cluster = cluster
            partitions = topics.partitions
            sourcePartitions = topics.sourcePartitions
            messageBytes =
                min(max(topics.maxInputMessageBytes, 1 << 20), Limits.unconfirmedKilobytes << 10)
                + Limits.deadLetterMarginBytes
            self.allowsRebuild = allowsRebuild
        }
    }

    package init(
        _ configuration: Configuration, _ environment: Environment, storage: FileSnapshotStorage, logger: Logger
    ) throws(TransportFailure) {
        let settings = configuration.settings
        let clock = TrustedClock(settings)
        self.clock = clock
        self.environment = environment
        transactions = TransactionWatch(environment.client, logger)
        let live = LiveConfiguration(configuration)
        configured = Mutex(live)
        keeper = SnapshotKeeper(configuration, environment, logger: logger)
        sweeper = try configuration.localLog().map { log throws(TransportFailure) in
            try Sweeper(log, scrubInterval: configuration.erasure?.period) {
                logger.log(.warning, .logSweepFailed, "old records cannot be deleted", [("reason", $0)], id: $0)
            }
        }
        let log = WorkerLog(logger: logger)
        let copying = SnapshotCopying(configuration, environment.client, storage: storage, clock: clock, observer: log)
        self.copying = copying
        trimmer = JournalTrimmer(
            environment.client, storage: storage,
            trimmedInput: configuration.erasure == nil ? nil : configuration.outputs.events,
            copyLimit: { cleanUp, admin throws(TransportFailure) in try copying.limit(of: cleanUp, admin) },
            beforePruning: { [keeper] in try keeper.setAside(shard: $0, before: $1) },
            onFailure: { logger.warning(.journalTrimFailed, "the journal could not be trimmed", [("reason", $0)]) })
        let topics = configuration.version.mappings.map(\.topic)
        let partitionsPerWorker = (Int(environment.partitions) + settings.workers - 1) / settings.workers * topics.count
        let prefetch = PrefetchLimits(partitions: partitionsPerWorker)
        let client = environment.client
        let messageBytes = environment.messageBytes
        intakeWatch = configuration.sources.isEmpty ? nil : client.watchIntake(environment.outputs, isDormant: false)
        inputWatch.start(configuration, client, clock, shards: environment.partitions)
        pulls.goesFirst = environment.makesFirstFit
        pollers = Pollers(client, exchange: pulls, clock: clock, logger: logger)
        let numbering = environment.link.map { [fits] in RuleNumbering(configuration, $0, fits, client) }
        self.numbering = numbering
        let claim = numbering?.claimAtStart()
        var intakePorts = Service.intakePorts(configuration, environment, clock, log, pulls)
        intakePorts.standsBack = { numbering?.shouldLeaveIntake == true }
        intakePorts.unreadSources = { [unreadWatch] in unreadWatch.topics }
        intake =
            configuration.sources.isEmpty
            ? nil : IntakeStage(Service.intakeOptions(configuration, environment), intakePorts)
        workers = (0..<settings.workers).map { [trimmer, fits, intakeWatch] number in
            var options = WorkerOptions(
                number: number, group: client.group, partitions: environment.partitions,
                topics: environment.outputs,
                format: .init(rawValue: settings.outputs.format.rawValue) ?? .structured,
                source: EventEncoder.source(cluster: environment.cluster, group: client.group),
                version: configuration.version,
                emitFrom: configuration.emitFrom, snapshotInterval: settings.snapshots.interval,
                snapshotsKept: settings.snapshots.keep,
                allowsRebuild: environment.allowsRebuild)
            options.bounds.commitMilliseconds = max(
                Limits.commitMilliseconds, 2 * client.transactionTimeoutMilliseconds)
            options.fencingTimeoutMilliseconds = 2 * client.heartbeatMilliseconds + 1_000
            (options.editing, options.ruleSet) = (live.editing, settings.group?.ruleSet)
            if environment.makesFirstFit { options.firstFitPatience = FirstFitWait.patienceMilliseconds }
            options.pullsHistory = !settings.pulls.isEmpty
            options.bootstrap = client.address
            options.backedUpShard = { [folder = BackupFolder(settings)] in folder.shard($0) }
            var ports = WorkerPorts(
                source: { () throws(TransportFailure) in
                    try client.consumer(
                        name: "\(client.instance)-\(number)",
                        joining: Subscription(topics, member: (number, settings.workers)),
                        prefetch: prefetch, intake: intakeWatch, clock: clock)
                },
                sink: { () throws(TransportFailure) in
                    try client.transactionalProducer(
                        name: "\(client.instance)-\(number)", messageBytes: messageBytes)
                },
                reader: { () throws(TransportFailure) in try client.reader("\(number)-reader") },
                executors: ThreadExecutorFactory(), storage: storage, housekeeper: trimmer, clock: clock,
                randomID: Digest.random, observer: log, fits: fits)
            (ports.copies, ports.copier, ports.claim) = (configuration.snapshotTopic, copying.copier, claim)
            return Worker(options, ports)
        }
    }

    private static func intakePorts(
        _ configuration: Configuration, _ environment: Environment, _ clock: TrustedClock, _ log: WorkerLog,
        _ pulls: PullExchange
    ) -> IntakePorts {
        let (client, topics) = (environment.client, environment.outputs)
        var schemas: (@Sendable () -> any SchemaSource)?
        if let registry = configuration.registry {
            schemas = { SchemaRegistry(registry, clock: { clock.elapsed() }) }
        }
        return IntakePorts(
            source: { () throws(TransportFailure) in
                try client.ofIntake.consumer(
                    name: "\(client.instance)-intake", joining: Subscription([topics.intake]),
                    prefetch: PrefetchLimits(partitions: environment.sourcePartitions), intake: nil, clock: clock)
            },
            sink: { () throws(TransportFailure) in
                try client.transactionalProducer(name: "intake", messageBytes: environment.messageBytes)
            },
            reader: { () throws(TransportFailure) in try client.reader("intake-reader") },
            partitionCounts: client.partitionCounter(of: configuration.sources.map(\.topic)),
            committedWorkerOffsets: { partitions throws(TransportFailure) in
                try client.reader("intake-positions").committed(partitions)
            },
            schemas: schemas, executors: ThreadExecutorFactory(), clock: clock, observer: log, pulls: pulls)
    }

    private static func intakeOptions(_ configuration: Configuration, _ environment: Environment) -> IntakeOptions {
        let client = environment.client
        var options = IntakeOptions(
            sources: configuration.sources, group: client.group, directInputs: configuration.directInputs,
            maxFuture: configuration.version.maxFuture, topics: environment.outputs, partitions: environment.partitions,
            allowsRebuild: environment.allowsRebuild)
        (options.identity, options.erasure) = (configuration.identity, configuration.erasure)
        options.rules = configuration.version
        options.leavesGroup = configuration.settings.snapshots.isInKafka
        options.watch = configuration.watchOptions
        options.usesWallClock = configuration.version.clockMode == .wall
        options.commitMilliseconds = max(Limits.commitMilliseconds, 2 * client.transactionTimeoutMilliseconds)
        return options
    }

    /// Applies new rules and mappings while processing continues. The configuration must read the same topics.
    func apply(_ configuration: Configuration) {
        intake?.reconfigure(Service.intakeOptions(configuration, environment))
        pollers.apply(configuration)
        let live = LiveConfiguration(configuration)
        let ruleSet = configuration.settings.group?.ruleSet
        for worker in workers { worker.reload(configuration.version, editing: live.editing, ruleSet: ruleSet) }
        configured.withLock { $0 = live }
        updateFitWatcher()
    }

    func updateFitWatcher() {
        watchFits(
            areActionsPaused == true || numbering != nil
                || configured.withLock { $0.editing != nil || FitWatcher.isNeeded(by: $0.file.rules) })
    }

    private func watchFits(_ isNeeded: Bool) {
        fitWatcher.withLock { watcher in
            if !isNeeded { watcher?.requestStop() }
            watcher = isNeeded ? watcher ?? .started(fits, environment.client, environment.outputs) : nil
        }
    }

    /// Nil if there are no playbooks, and no pause concerns the marketing destinations or the lists of people to contact.
    var areActionsPaused: Bool? {
        let (pause, compiled) = (fits.current?.pause, edited.compiled)
        if pause?.holdsMarketing == true || pause?.isPaused == true && compiled.version.keepsContacts { return true }
        return compiled.rules.playbooks.isEmpty ? nil : false
    }

    var fitStatus: FitStatus? {
        var status = fits.current.flatMap { published in
            FitStatus(published.fits, configured.withLock { $0 }.edited(by: published).compiled)
        }
        status?.isAwaited = awaitsFirstFit
        return status
    }

    /// The file that was loaded last.
    var configuration: Configuration { configured.withLock { $0.file } }

    var awaitsFirstFit: Bool { workers.contains { $0.status.shards.contains(where: \.awaitsFirstFit) } }

    var edited: LiveConfiguration.Edited { configured.withLock { $0 }.edited(by: fits.current) }

    var editStatus: EditStatus? {
        guard let edits = fits.current?.edits else { return nil }
        if configured.withLock({ $0.editing != nil }) {
            let edited = edited
            return EditStatus(
                edits: edits, inForce: edited.inForce, problems: edited.problems, overridden: edited.overridden)
        }
        if edits.problemWithoutEditing == nil { return nil }
        return EditStatus(edits: edits, inForce: 0, problems: ["restart this daemon with 'cockpit.editing: true'"])
    }

    package func start() {
        intake?.start()
        let file = configuration
        pollers.apply(file)
        for worker in workers { worker.start() }
        keeper.start(clock: clock)
        copying.start()
        if file.settings.hasRemoteTopics {
            shardWatch.start(environment, inputs: file.version.mappings.map(\.topic), workers, intake)
        }
        unreadWatch.start(file, environment.client, workers)
        sweeper?.start(clock: clock)
        updateFitWatcher()
    }

    package func requestStop() {
        numbering?.stop()
        pollers.requestStop()
        intake?.requestStop()
        for worker in workers { worker.requestStop() }
    }

    /// How each worker and the intake ended, or nil while any of them is still running.
    package var endings: [WorkerEnding]? {
        let all = allEndings
        let endings = all.compactMap(\.self)
        return endings.count == all.count ? endings : nil
    }

    private var allEndings: [WorkerEnding?] { workers.map(\.ending) + (intake.map { [$0.ending] } ?? []) }

    /// Whether a worker or the intake has ended. If no stop was requested, the others must then be stopped.
    package var hasFailed: Bool { allEndings.contains { $0 != nil } }

    /// The longest time that a worker or the intake has gone without completing an iteration of its main loop, in
    /// milliseconds. Those that have ended are ignored.
    var longestStallMilliseconds: Int64 {
        let stalls = workers.map { $0.ending == nil ? $0.millisecondsSinceProgress : 0 }
        let intake = intake.map { $0.ending == nil ? $0.millisecondsSinceProgress : 0 }
        return (stalls + [intake ?? 0]).max() ?? 0
    }

    /// The error message from the first failed worker, or else from the intake. It is nil if none has failed.
    package var failure: String? {
        for ending in allEndings {
            switch ending {
            case nil, .stopped?: continue
            case .stoppedUncommitted(let text)?, .fenced(let text)?, .refused(let text, _)?,
                .misconfigured(let text)?, .defect(let text)?:
                return text
            }
        }
        return nil
    }

    /// Whether every worker has recovered the state of its partitions and is consuming.
    package var isReady: Bool { workers.allSatisfy { $0.status.phase == .running } }

    package func close() {
        watchFits(false)
        intakeWatch?.stop()
        trimmer.stop()
        copying.stop()
        shardWatch.stop()
        unreadWatch.stop()
        startWatch.stop()
        keeper.stop()
        sweeper?.stop()
    }
}
