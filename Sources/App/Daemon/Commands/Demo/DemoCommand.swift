// `rfmd demo`: runs the daemon, an embedded broker, simulated shoppers and a subscriber in one process.
import Codec
import Demo
import Glibc
import KafkaTransport
import Model
import Options
import Rules
import Settings
import SnapshotStore
import Telemetry
import Worker

final class DemoCommand {
    private let json: Bool
    /// Whether the demo continues with the cockpit after the simulation ends.
    private let staysOpen: Bool
    private let signals = StopSignals()
    /// Whether a stop was requested.
    private var stopRequested = false
    private static let input = "shop.events"
    private static let group = "rfmd-demo"
    /// The time limit for joining the group, in milliseconds. The embedded broker takes 3 s.
    private static let startMilliseconds: Int64 = 30_000
    /// The time limit for processing everything that was sent, in milliseconds.
    private static let catchUpMilliseconds: Int64 = 60_000
    /// The time limit for stopping, in milliseconds.
    private static let stopMilliseconds: Int64 = 30_000

    private struct Failure: Error {
        var text: String
    }

    static func run(_ invocation: Invocation) -> Int32 {
        guard let duration = CommandLineParser.duration(invocation.value("duration") ?? "20s"), duration >= 1_000,
            duration <= 3_600_000
        else {
            printError("rfmd demo: --duration: expected a time from 1s to 1h, such as 20s\n")
            return ExitCode.usage
        }
        let isJSON = invocation.flags.contains("json")
        // A program that reads the summary waits for the process to exit, so the demo must not stay open.
        let staysOpen = !isJSON && (invocation.flags.contains("stay") || isatty(STDOUT_FILENO) == 1)
        let demo = DemoCommand(json: isJSON, staysOpen: staysOpen)
        do throws(Failure) {
            if let problem = ProcessSetup.checkResourceLimits() { throw Failure(text: problem) }
            try demo.run(duration)
        } catch {
            printError("rfmd demo: \(error.text)\n")
            return ExitCode.failure
        }
        return ExitCode.success
    }

    private init(json: Bool, staysOpen: Bool) { (self.json, self.staysOpen) = (json, staysOpen) }

    private func show(_ line: String) {
        if !json { printOut(line + "\n") }
    }

    /// Returns true once a stop signal has arrived or standard output has lost its reader.
    private func isCancelled() -> Bool {
        if !stopRequested && (signals.wait(milliseconds: 0) || hasOutputFailed) {
            stopRequested = true
            show("stopping on request")
        }
        return stopRequested
    }

    /// Shows the shop's output until `isDone` returns true. Returns false on timeout.
    private func watch(_ shop: DemoShop, for milliseconds: Int64, until isDone: () throws(Failure) -> Bool)
        throws(Failure) -> Bool
    {
        let limit = TrustedClock.monotonic() + milliseconds
        while !(try isDone()) {
            if TrustedClock.monotonic() > limit { return false }
            shop.watch(milliseconds: 50, show: show)
        }
        return true
    }

    private func run(_ duration: Int64) throws(Failure) {
        // The demo's snapshots are not worth keeping.
        let folder: ScratchFolder
        do throws(SnapshotFailure) { folder = try ScratchFolder() } catch { throw Failure(text: error.text) }
        let ladders = Configuration.adaptive.version.ladders
        let outputs = OutputTopics([:], ladders: ladders.map(\.name))
        let shop: DemoShop
        do throws(DemoFailure) {
            shop = try DemoShop(
                duration: duration, inputTopic: DemoCommand.input,
                eventTopics: outputs.eventTopics(ladders: ladders),
                otherTopics: [(outputs.deadLetters, 4), (outputs.journal, 4), (outputs.versions, 1)])
        } catch { throw Failure(text: error.description) }
        show(
            "rfmd demo: an embedded broker (its transactions are not real: this shows the flow, not the guarantee), simulated shoppers, one day "
                + "every \(DemoShop.dayMilliseconds) ms for \(duration / 1_000) s, once rfmd has joined its group (about 4 s)"
        )
        let client = ClientOptions(bootstrap: shop.bootstrap, group: DemoCommand.group, instance: "demo")
        let configuration = try configuration(client, folder.path)
        let service = try makeService(configuration, client, outputs, shop, folder.path)
        service.start()
        defer {
            service.close()
            withExtendedLifetime(folder) {}
        }
        let lag = try feed(shop, service, configuration, client)
        let showsCockpit = staysOpen && !stopRequested
        if showsCockpit {
            try summarize(shop, service, lag)
            do throws(CockpitFailure) {
                try DemoCockpit(configuration, service).run(
                    shouldStop: { isCancelled() || service.hasFailed }, show: show)
            } catch { throw Failure(text: error.text) }
        }
        service.requestStop()
        guard try watch(shop, for: DemoCommand.stopMilliseconds, until: { service.endings != nil }) else {
            throw Failure(text: "rfmd did not stop in \(DemoCommand.stopMilliseconds / 1_000) s: \(phases(service))")
        }
        if !showsCockpit { try summarize(shop, service, lag) }
    }

    private func configuration(_ client: ClientOptions, _ folder: String) throws(Failure) -> Configuration {
        let text = """
            instance: demo
            kafka: { bootstrap: "\(client.bootstrap)", group: \(client.group) }
            inputs: [ { topic: \(DemoCommand.input) } ]
            time: { clock: event }
            preset: adaptive
            snapshots: { folder: "\(folder)", every: 5s }
            cockpit: { listen: "127.0.0.1:0", socket: "\(folder)/socket", folder: "\(folder)/cockpit" }
            """
        do throws(SettingsProblems) { return try Configuration.load(text: text, file: "demo") } catch {
            throw Failure(text: error.problems.map(\.description).joined(separator: "\n"))
        }
    }

    private func makeService(
        _ configuration: Configuration, _ client: ClientOptions, _ outputs: OutputTopics, _ shop: DemoShop,
        _ folder: String
    ) throws(Failure) -> Service {
        let environment = Service.Environment(
            client: client, outputs: outputs, cluster: "demo", partitions: shop.partitions, messageBytes: 1 << 20,
            allowsRebuild: false)
        do throws(SnapshotFailure) {
            let storage = try FileSnapshotStorage(folder: folder, instance: client.instance)
            return Service(configuration, environment, storage: storage, logger: Logger(minimum: .error))
        } catch { throw Failure(text: error.text) }
    }

    private func phases(_ service: Service) -> String {
        Set(service.workers.map { $0.status.connectionProblem ?? $0.status.phase.rawValue }).sorted().joined(
            separator: ", ")
    }

    /// Sends the shoppers' events and waits until rfmd has processed them all. Returns the remaining lag.
    private func feed(_ shop: DemoShop, _ service: Service, _ configuration: Configuration, _ client: ClientOptions)
        throws(Failure) -> Int64
    {
        let isStarted = try watch(shop, for: DemoCommand.startMilliseconds) {
            service.isReady || service.hasFailed || isCancelled()
        }
        guard isStarted else {
            throw Failure(
                text: "rfmd did not become ready in \(DemoCommand.startMilliseconds / 1_000) s: \(phases(service))")
        }
        let fitter = DemoFitter(configuration)
        var fitFailure: CommandFailure?
        do throws(DemoFailure) {
            try shop.run(
                isCancelled: { service.hasFailed || fitFailure != nil || isCancelled() }, show: show,
                afterDay: { records in
                    do throws(CommandFailure) { try fitter.endDay(records).map(show) } catch { fitFailure = error }
                })
        } catch { throw Failure(text: error.description) }
        if let fitFailure { throw Failure(text: fitFailure.message) }
        if shop.sent.events == 0 { return 0 }
        let reader: PartitionReader
        do throws(TransportFailure) { reader = try PartitionReader(client, name: "demo-lag") } catch {
            throw Failure(text: error.text)
        }
        defer { reader.close() }
        var lag: Int64 = 0
        _ = try watch(shop, for: stopRequested ? 1_000 : DemoCommand.catchUpMilliseconds) { () throws(Failure) in
            do throws(TransportFailure) { lag = try DemoCommand.lag(reader, shop, configuration.outputs) } catch {
                throw Failure(text: error.text)
            }
            return lag == 0 || service.hasFailed || (!stopRequested && isCancelled())
        }
        return lag
    }

    /// Returns the number of records that no committed batch has applied: the input end offsets minus the offsets in
    /// the last journal records.
    private static func lag(_ reader: PartitionReader, _ shop: DemoShop, _ outputs: OutputTopics)
        throws(TransportFailure) -> Int64
    {
        var lag: Int64 = 0
        for (partition, end) in shop.sent.endOffsets.enumerated() {
            let journal = TopicPartition(topic: outputs.journal, partition: Int32(partition))
            let (first, journalEnd) = try reader.range(of: journal)
            var offset: Int64 = 0
            try reader.read(
                journal, from: max(first, journalEnd - 1), end: journalEnd, progress: {},
                body: { (raw: RawRecord) throws(TransportFailure) in
                    offset = raw.value.flatMap { JournalRecord($0) }?.offsets[DemoCommand.input] ?? 0
                })
            lag += max(0, end - offset)
        }
        return lag
    }

    private func summarize(_ shop: DemoShop, _ service: Service, _ lag: Int64) throws(Failure) {
        // Lets the subscriber read everything that was written.
        var previous = shop.changes
        repeat {
            previous = shop.changes
            shop.watch(milliseconds: stopRequested ? 50 : 400, show: show)
        } while shop.changes != previous
        let changes = shop.changes
        let warnings = changes.warningsRaised
        let statuses = service.workers.map(\.status)
        for ending in service.endings ?? [] {
            switch ending {
            case .stopped: break
            case .stoppedUncommitted(let text), .fenced(let text), .refused(let text), .misconfigured(let text),
                .defect(let text):
                throw Failure(text: text)
            }
        }
        if json {
            printOut(
                "{\"events\":\(shop.sent.events),\"customers\":\(shop.sent.customers),\"tier_changes\":\(changes.tierChanges),"
                    + "\"warnings\":\(warnings),\"lag\":\(lag)}\n")
        } else {
            let rejected = rejections(statuses.map(\.counts))
            printOut(
                """

                events        \(shop.sent.events), of \(shop.sent.customers) customers\(rejected)
                tier changes  \(changes.tierChanges)
                lifecycle     \(changes.lifecycleChanges)
                warnings      \(warnings) raised, \(changes.warningsResolved) resolved
                downgrades    \(changes.downgradesPending) announced, \(changes.downgradesWithdrawn) prevented in time
                lag           \(lag)

                """)
        }
        if lag > 0 && !stopRequested {
            throw Failure(text: "\(lag) events were not processed in \(DemoCommand.catchUpMilliseconds / 1_000) s")
        }
    }

    /// Summarises the rejected records. The demo sends an invalid record now and then on purpose.
    private func rejections(_ counts: [RecordCounts]) -> String {
        let reasons = RejectionReason.allCases.map { reason in
            (reason.name, counts.map { $0.reasons[Int(reason.rawValue)] }.reduce(0, +))
        }.filter { $0.1 > 0 }
        if reasons.isEmpty { return "" }
        let all = reasons.map { "\($0.1) \($0.0)" }.joined(separator: ", ")
        return
            "\nrejected      \(reasons.map(\.1).reduce(0, +)) invalid records, sent on purpose, now in the dead-letter topic: \(all)"
    }
}
