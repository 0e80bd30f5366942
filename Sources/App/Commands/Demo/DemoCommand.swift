// `rfmd demo` runs the daemon, an embedded broker, simulated shoppers and a subscriber in one process. It can also show
// the simulated shop in the cockpit, which is rfmd's web UI.
import Codec
import Config
import Daemon
import Demo
import Glibc
import HTTPServer
import KafkaTransport
import Model
import Offline
import Options
import Rules
import Settings
import SnapshotStore
import Telemetry
import TextIO
import Worker

final class DemoCommand {
    private let isJSON: Bool
    private let signals: StopSignals
    /// The cockpit's server. It is nil if the demo exits when the simulation ends.
    private let page: PageServer?
    /// Whether a stop was requested.
    private var stopRequested = false
    private static let input = "shop.events"
    private static let group = "rfmd-demo"
    /// The playbook (automated campaign) to which the simulated shoppers respond. The demo's other playbook has too few
    /// customers for a verdict.
    private static let reminder = "abandoned_cart"
    private static let nextStep = "see your own customers with 'rfmd explore orders.csv'"
    /// The time limit for joining the group, in milliseconds. The embedded broker takes 3 s.
    private static let startMilliseconds: Int64 = 30_000
    /// The time limit for processing everything that was sent, in milliseconds.
    private static let catchUpMilliseconds: Int64 = 60_000
    /// The time limit for stopping, in milliseconds.
    private static let stopMilliseconds: Int64 = 30_000

    static func run(_ invocation: Invocation) throws {
        guard let duration = CommandLineParser.duration(invocation.value("duration") ?? "20s"), duration >= 1_000,
            duration <= 3_600_000
        else {
            throw invocation.usageError("--duration: expected a duration from 1s to 1h, such as 20s")
        }
        let isJSON = invocation.flags.contains("json")
        let hasAddress = invocation.value("listen") != nil
        if isJSON && hasAddress {
            throw invocation.usageError("--json does not start the cockpit: leave out either --json or --listen")
        }
        if let problem = ProcessSetup.checkResourceLimits() { throw TextFailure(text: problem) }
        // A program that reads the summary waits for the process to exit, so the demo must not stay open.
        let staysOpen = !isJSON && (hasAddress || invocation.flags.contains("stay") || isatty(STDOUT_FILENO) == 1)
        // Set up signal handling before starting the server, because the server's threads inherit the signal mask.
        let signals = StopSignals()
        let page = staysOpen ? try PageServer(invocation) : nil
        try DemoCommand(isJSON: isJSON, signals, page).run(duration)
    }

    private init(isJSON: Bool, _ signals: StopSignals, _ page: PageServer?) {
        (self.isJSON, self.signals, self.page) = (isJSON, signals, page)
    }

    private func show(_ line: String) {
        if !isJSON { printOut(line + "\n") }
    }

    /// Returns true once a stop signal has arrived or the reader of standard output has gone away.
    private func isCancelled() -> Bool {
        if !stopRequested && (signals.wait(milliseconds: 0) || hasOutputFailed) {
            stopRequested = true
            show("stopping on request")
        }
        return stopRequested
    }

    /// Shows the shop's output until `isDone` returns true. Returns false on timeout.
    private func watch(_ shop: DemoShop, for milliseconds: Int64, until isDone: () throws(TextFailure) -> Bool)
        throws(TextFailure) -> Bool
    {
        let limit = TrustedClock.monotonic() + milliseconds
        while !(try isDone()) {
            if TrustedClock.monotonic() > limit { return false }
            shop.watch(milliseconds: 50, show: show)
        }
        return true
    }

    private func run(_ duration: Int64) throws(TextFailure) {
        if let page { show("Open the demo shop in the cockpit: \(page.link)\n") }
        // The demo's snapshots are not worth keeping.
        let folder = try ScratchFolder()
        let ladders = Configuration.adaptive.version.ladders
        let outputs = OutputTopics([:], ladders: ladders.map(\.name))
        let watched = outputs.eventTopics(ladders: ladders, using: [])
        let shop = try DemoShop(
            duration: duration, inputTopic: DemoCommand.input,
            eventTopics: watched,
            otherTopics: [(outputs.deadLetters, 4), (outputs.journal, 4), (outputs.versions, 1)])
        show(
            """
            The demo simulates one day every \(DemoShop.dayMilliseconds) ms for \(duration / 1_000) s, once rfmd has joined its group (about 4 s).
            Its embedded broker has no real transactions, so it shows the data flow but not exactly-once delivery.
            These are a few of the events that rfmd emits:
            """
        )
        let client = ClientOptions(bootstrap: shop.bootstrap, group: DemoCommand.group, instance: "demo")
        let receiver: DemoReceiver?
        do throws(HTTPFailure) { receiver = page == nil ? nil : try DemoReceiver() } catch {
            throw TextFailure(text: "the webhook receiver cannot listen on a port on 127.0.0.1: \(error.text)")
        }
        let configuration = try configuration(client, folder.path, receiver)
        let topics = outputs.eventTopics(ladders: configuration.possibleLadders, using: configuration.optionalOutputs)
        try shop.addTopics(topics.filter { !watched.contains($0) })
        let service = try makeService(configuration, client, outputs, shop, folder.path)
        service.start()
        defer {
            service.close()
            withExtendedLifetime(folder) {}
        }
        let (lag, isSummarized) = try simulate(shop, service, configuration, client, receiver)
        service.requestStop()
        guard try watch(shop, for: DemoCommand.stopMilliseconds, until: { service.endings != nil }) else {
            throw TextFailure(
                text: "rfmd did not stop within \(DemoCommand.stopMilliseconds / 1_000) s: \(phases(service))")
        }
        if isSummarized { return }
        try summarize(shop, service, lag)
        if !isJSON { NextStep.print(DemoCommand.nextStep) }
    }

    /// Runs the simulation. If the demo has a cockpit, it then prints the summary and serves the shop until a stop is
    /// requested.
    private func simulate(
        _ shop: DemoShop, _ service: Service, _ configuration: Configuration, _ client: ClientOptions,
        _ receiver: DemoReceiver?
    ) throws(TextFailure) -> (lag: Int64, isSummarized: Bool) {
        guard let page, let receiver else {
            return (try feed(shop, service, configuration, client, cockpit: nil), false)
        }
        let cockpit = try DemoCockpit(configuration, service, page, receiver)
        defer { cockpit.stop() }
        let lag = try feed(shop, service, configuration, client, cockpit: cockpit)
        if stopRequested { return (lag, false) }
        try summarize(shop, service, lag)
        try cockpit.run(
            shop, shouldStop: { isCancelled() || service.hasFailed }, show: show,
            onReady: {
                show(
                    "\nThe simulation has reached today. Reopen the cockpit to see the shop's history: \(page.link)"
                )
                show("Press Ctrl-C to stop.")
                NextStep.print(DemoCommand.nextStep)
            })
        return (lag, true)
    }

    private func configuration(_ client: ClientOptions, _ folder: String, _ receiver: DemoReceiver?) throws(TextFailure)
        -> Configuration
    {
        // In a single-quoted YAML scalar, only the quote itself needs an escape.
        let escapedFolder = folder.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "''")
        let delivery = receiver.map {
            "deliver: { folder: '\(escapedFolder)/deliver' }\ndestinations: [\($0.destination)]"
        }
        let text = """
            instance: demo
            kafka: { bootstrap: "\(client.bootstrap)", group: \(client.group) }
            inputs: [ { topic: \(DemoCommand.input) } ]
            time: { clock: event }
            preset: [adaptive, personas]
            attributes: { region: text, born: date, customer_type: text, marketing: consent, name: contact, email: contact }
            dimensions: [category, product, channel, coupon]
            actions: [view, cart, share, review]
            campaigns: { feedback: true, margin: 40% }
            playbooks:
              - { name: \(DemoCommand.reminder), trigger: { tag: abandoned_cart }, holdout: 50%, again: 60d,
                  favourite: category, cost: "0.05", cost_per_order: "6", measure: { for: 7d } }
              - name: win_back
                trigger: { warning: overdue }
                wait: 1d
                when: spend_total >= 100
                again: 60d
                holdout: 30%
                arms:
                  - { name: letter, cost: "0.80" }
                  - { name: coupon, with: { code: BACK10 }, cost: "0.05", cost_per_order: "10" }
            snapshots: { folder: '\(escapedFolder)', every: 5s }
            cockpit: { folder: '\(escapedFolder)/cockpit', editing: \(page != nil) }
            \(delivery ?? "")
            """
        do throws(SettingsProblems) {
            return try Configuration.load(text: text, file: "demo", origin: .operatorFile)
        } catch {
            throw TextFailure(text: error.problems.map(\.description).joined(separator: "\n"))
        }
    }

    private func makeService(
        _ configuration: Configuration, _ client: ClientOptions, _ outputs: OutputTopics, _ shop: DemoShop,
        _ folder: String
    ) throws(TextFailure) -> Service {
        let environment = Service.Environment(
            client: client, outputs: outputs, cluster: "demo", partitions: shop.partitions, messageBytes: 1 << 20,
            allowsRebuild: false)
        do {
            let storage = try FileSnapshotStorage(folder: folder, instance: client.instance)
            return try Service(configuration, environment, storage: storage, logger: Logger(minimum: .error))
        } catch { throw TextFailure(text: failureText(error)) }
    }

    private func phases(_ service: Service) -> String {
        Set(service.workers.map { $0.status.connectionProblem ?? $0.status.phase.rawValue }).sorted().joined(
            separator: ", ")
    }

    /// Sends the shoppers' events and waits until rfmd has processed them all. Returns the remaining lag.
    private func feed(
        _ shop: DemoShop, _ service: Service, _ configuration: Configuration, _ client: ClientOptions,
        cockpit: DemoCockpit?
    )
        throws(TextFailure) -> Int64
    {
        let isStarted = try watch(shop, for: DemoCommand.startMilliseconds) {
            service.isReady || service.hasFailed || isCancelled()
        }
        guard isStarted else {
            throw TextFailure(
                text: "rfmd did not become ready within \(DemoCommand.startMilliseconds / 1_000) s: \(phases(service))")
        }
        // The fitter keeps its own copy of the customers' state, and periodically fits the churn model to it.
        let fitter = DemoFitter(configuration)
        var fitFailure: TextFailure?
        try shop.run(
            isCancelled: { service.hasFailed || fitFailure != nil || isCancelled() }, show: show,
            afterDay: { records in
                // Start following the daemon only once it has committed something. If the cockpit finds the
                // daemon's journal topic empty, it waits several seconds before retrying.
                if shop.changes.tierChanges > 0 { cockpit?.follow() }
                cockpit?.pollSender(show: show)
                do throws(TextFailure) { try fitter.endDay(records).map(show) } catch { fitFailure = error }
                // Take the due actions from the fitter's copy of the state. The actions topic can lag by several
                // simulated days, so reading it would make the result depend on the machine's speed.
                for action in fitter.dueActions where action.playbook == DemoCommand.reminder {
                    shop.mail(action.customer, from: action.playbook)
                }
            })
        if let fitFailure { throw fitFailure }
        if shop.sent.events == 0 { return 0 }
        let reader: any TopicReader
        do throws(TransportFailure) { reader = try client.reader("lag") } catch {
            throw TextFailure(text: error.text)
        }
        defer { reader.close() }
        var lag: Int64 = 0
        _ = try watch(shop, for: stopRequested ? 1_000 : DemoCommand.catchUpMilliseconds) { () throws(TextFailure) in
            do throws(TransportFailure) { lag = try DemoCommand.lag(reader, shop, configuration.outputs) } catch {
                throw TextFailure(text: error.text)
            }
            return lag == 0 || service.hasFailed || (!stopRequested && isCancelled())
        }
        return lag
    }

    /// Returns the number of input records that have not been applied in a committed batch. For each partition, this is
    /// the input's end offset minus the offset in the last journal record.
    private static func lag(_ reader: any TopicReader, _ shop: DemoShop, _ outputs: OutputTopics)
        throws(TransportFailure) -> Int64
    {
        var lag: Int64 = 0
        for (partition, end) in shop.sent.endOffsets.enumerated() {
            let journal = TopicPartition(topic: outputs.journal, partition: Int32(partition))
            let offset = try reader.lastRecord(ofJournal: journal)?.offsets[DemoCommand.input] ?? 0
            lag += max(0, end - offset)
        }
        return lag
    }

    private func summarize(_ shop: DemoShop, _ service: Service, _ lag: Int64) throws(TextFailure) {
        // Let the subscriber read everything that was written.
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
            case .stoppedUncommitted(let text), .fenced(let text), .refused(let text, _), .misconfigured(let text),
                .defect(let text):
                throw TextFailure(text: text)
            }
        }
        if isJSON {
            printOut(
                "{\"events\":\(shop.sent.events),\"customers\":\(shop.sent.customers),\"tier_changes\":\(changes.tierChanges),"
                    + "\"warnings\":\(warnings),\"lag\":\(lag)}\n")
        } else {
            let rejected = rejections(statuses.map(\.counts))
            printOut(
                """

                events        \(shop.sent.events) from \(shop.sent.customers) customers\(rejected)
                tier changes  \(changes.tierChanges)
                lifecycle     \(changes.lifecycleChanges)
                warnings      \(warnings) raised, \(changes.warningsResolved) resolved
                downgrades    \(changes.downgradesPending) announced, \(changes.downgradesWithdrawn) prevented in time
                lag           \(lag)

                """)
        }
        if lag > 0 && !stopRequested {
            throw TextFailure(
                text: "\(lag) events were not processed within \(DemoCommand.catchUpMilliseconds / 1_000) s")
        }
    }

    /// Summarises the rejected records. The demo deliberately sends the occasional invalid record.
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
