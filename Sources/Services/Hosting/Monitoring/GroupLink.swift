// Connects one service to its group's health: it writes the service's reports to `rfm.health`, and reads the others'.
// It has a thread of its own, so whoever asks for the health never waits for a broker.
import Config
import Feed
import HTTPServer
import Model
import Processes
import Reporting
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

package final class GroupLink: Sendable {
    /// The clients, and what the latest exchange has left for the next.
    private struct Connection: @unchecked Sendable {
        var log: HealthLog
        var producer: (any ConfirmingSink)?
        /// When the latest exchange ended, in monotonic ms. Nil after a failure.
        var exchangedAt: Int64?
        var written: (summary: InstanceReport, at: Int64)?
    }

    private struct View {
        var health: GroupHealth?
        var failure: (text: String, since: Int64)?
    }

    private let service: ServiceName
    private let instance: String
    private let client: any Brokers
    private let logger: Logger
    private let status: @Sendable () -> ServiceStatus
    private let reader: ReconnectingReader
    /// Locked throughout an exchange, so that no report overtakes a later one.
    private let connection: Mutex<Connection>
    private let own: Mutex<(file: InstanceReport.File, required: Set<ServiceName>, state: InstanceReport.State)>
    private let view = Mutex(View())
    private let thread = FeedThread()

    /// The time between two reads, and between two reports if nothing has changed, in ms.
    private static let (readMilliseconds, reportMilliseconds): (Int64, Int64) = (1_000, 5_000)
    /// How long a write may take, and how long a service that stops waits for its last report, in ms.
    private static let timeoutMilliseconds: Int64 = 3_000

    /// Starts reporting `status`, and shows the group on the board. Returns nil without the key `services`.
    package init?(
        _ service: ServiceName, _ configuration: Configuration, on host: any ServiceHost,
        status: @escaping @Sendable () -> ServiceStatus
    ) {
        guard let file = InstanceReport.File(configuration) else { return nil }
        (self.service, instance, logger, self.status) = (service, configuration.instance, host.logger, status)
        // The service's other clients log what goes wrong with the brokers.
        let client = configuration.brokers(instance: "\(instance)-\(service)-health") { _, _, _ in }
        self.client = client
        reader = ReconnectingReader { () throws(TransportFailure) in try client.reader() }
        connection = Mutex(Connection(log: HealthLog(topic: configuration.outputs.health, group: client.group)))
        own = Mutex((file, configuration.settings.requiredServices, .running))
        host.board[linkOf: service] = self
        thread.start("group-link") { [self] in
            thread.repeatUntilStopped(pause: Self.readMilliseconds) { _ = try? exchange() }
        }
    }

    /// Nil until the topic has been read. After a failure, the last result stands for as long as a report does.
    package var health: GroupHealth? {
        view.withLock { view in
            guard let (text, since) = view.failure, TrustedClock.monotonic() - since >= GroupHealth.silenceMilliseconds
            else { return view.health }
            return GroupHealth(failure: text, viewer: instance)
        }
    }

    /// False while the topic is too new to have heard of every instance, as after a move to another cluster.
    package var knowsAllMembers: Bool { connection.withLock(\.log.knowsAllMembers) }

    /// Responds to /health with the service's status and the group. Returns nil for any other request.
    package func respond(_ request: HTTPRequest) -> HTTPResponse? {
        guard request.path == "/health" else { return nil }
        var status = status()
        status.group = health
        return status.response
    }

    /// Reports this file from now on.
    package func apply(_ configuration: Configuration) {
        guard let file = InstanceReport.File(configuration) else { return }
        own.withLock { ($0.file, $0.required) = (file, configuration.settings.requiredServices) }
    }

    /// Says that the service has ended with this exit code. If the brokers are away, the others notice its silence.
    package func stop(exitCode: Int32) {
        own.withLock { $0.state = exitCode == ExitCode.success ? .stopped : .failed }
        thread.requestStop()
        let (last, deadline) = (FeedThread(), TrustedClock.monotonic() + Self.timeoutMilliseconds)
        last.start("group-link") { [self] in _ = try? exchange() }
        while last.isRunning && view.withLock({ $0.failure == nil }) && TrustedClock.monotonic() < deadline {
            TrustedClock().sleep(5)
        }
    }

    /// Reads the others' reports, and writes this service's if it is due. Returns the result.
    package func exchange() throws(TransportFailure) -> GroupHealth {
        try connection.withLock { connection throws(TransportFailure) in
            do throws(TransportFailure) {
                let health = try exchange(over: &connection)
                view.withLock { $0 = View(health: health) }
                return health
            } catch {
                (connection.exchangedAt, connection.producer) = (nil, nil)
                noteFailure("'\(connection.log.partition.topic)' cannot be used: \(error.text)")
                throw error
            }
        }
    }

    private func exchange(over connection: inout Connection) throws(TransportFailure) -> GroupHealth {
        let beganAt = TrustedClock.monotonic()
        // The time of the exchange itself does not count, because it may be spent waiting for brokers that are away.
        connection.log.time.advance(by: beganAt - (connection.exchangedAt ?? beganAt), as: service)
        try reader.use { reader throws(TransportFailure) in
            try connection.log.read(reader)
        }
        let (file, required, state) = own.withLock { $0 }
        var report = InstanceReport(service, instance: instance, release: programVersion, file: file)
        (report.state, report.status) = (state, status())
        let isDue = connection.written.map { beganAt - $0.at >= Self.reportMilliseconds } ?? true
        if isDue || connection.written?.summary != report.summary {
            let record = connection.log.record(of: report, now: TrustedClock.systemClocks().real)
            try write(record, over: &connection)
            connection.log.add(record)
            connection.written = (report.summary, beganAt)
        }
        connection.exchangedAt = TrustedClock.monotonic()
        return GroupHealth(connection.log.reports, at: connection.log.time, required: required, viewer: instance)
    }

    private func write(_ record: CopiedRecord, over connection: inout Connection) throws(TransportFailure) {
        let producer =
            if let known = connection.producer { known } else {
                try client.confirmingProducer(timeout: Self.timeoutMilliseconds)
            }
        connection.producer = producer
        var outcome: TransportFailure??
        producer.send(record, to: connection.log.partition) { outcome = .some($0) }
        while outcome == nil { producer.poll(timeout: 100, orReadable: -1) }
        if case let failure?? = outcome { throw failure }
    }

    private func noteFailure(_ text: String) {
        view.withLock { $0.failure = (text, $0.failure?.since ?? TrustedClock.monotonic()) }
        guard health?.failure != nil else { return }
        logger.log(.warning, .healthUnshared, "the group's health cannot be shared", [("reason", text)], id: "health")
    }
}

extension GroupHealth {
    /// Reads the group's health once, for a command on a machine where no service responds.
    package init(reading configuration: Configuration) throws(TransportFailure) {
        let client = configuration.brokers(instance: "status") { _, _, _ in }
        var log = HealthLog(topic: configuration.outputs.health, group: client.group)
        try log.read(client.reader())
        log.addPause(until: TrustedClock.systemClocks().real)
        self.init(
            log.reports, at: log.time, required: configuration.settings.requiredServices, viewer: configuration.instance
        )
    }
}

extension InstanceReport.File {
    /// Returns nil without the key `services`.
    package init?(_ configuration: Configuration) {
        guard let group = configuration.settings.group else { return nil }
        let topics = configuration.settings.inputs.map(\.topic.value).sorted()
        self.init(rules: group.ruleSet.description, inputs: group.inputs.short, topics: topics)
    }
}

extension InstanceReport {
    /// The report without the figures that change all the time. Any other change is reported at once.
    fileprivate var summary: InstanceReport {
        var summary = self
        (summary.status.daemon.figures, summary.status.daemon.records) = ([:], [:])
        summary.status.daemon.shards = status.daemon.shards.mapValues { _ in .init() }
        summary.status.sources = status.sources.map { _ in SourcesReport(flows: [], areActionsHeld: false) }
        (summary.status.refusals, summary.status.pulls, summary.status.unknownPaths) = ([], [], [])
        return summary
    }
}
