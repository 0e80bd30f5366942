// `rfmd demo` runs the daemon, the embedded log, simulated shoppers and a subscriber in one process. It can also show
// the simulated shop in the cockpit, which is rfmd's web UI.
import Codec
import Config
import Daemon
import Demo
import Glibc
import HTTPServer
import Model
import Options
import Processes
import Rules
import TextIO
import Threads
import Worker

final class DemoCommand {
    private let isJSON: Bool
    private let signals: StopSignals
    /// The cockpit's server. It is nil if the demo exits when the simulation ends.
    private let page: PageServer?
    /// Whether a stop was requested.
    private var stopRequested = false
    private static let nextStep = "see your own customers with 'rfmd explore orders.csv'"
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

    /// Waits until `isDone` returns true. Returns false on timeout.
    private func wait(for milliseconds: Int64, until isDone: () throws -> Bool) rethrows -> Bool {
        let limit = TrustedClock.monotonic() + milliseconds
        while !(try isDone()) {
            if TrustedClock.monotonic() > limit { return false }
            usleep(20_000)
        }
        return true
    }

    private func run(_ duration: Int64) throws(TextFailure) {
        let receiver: DemoReceiver?
        do throws(HTTPFailure) { receiver = page == nil ? nil : try DemoReceiver() } catch {
            throw TextFailure(text: "the webhook receiver cannot listen on a port on 127.0.0.1: \(error.text)")
        }
        let daemon = try DemoDaemon(receiver)
        defer { withExtendedLifetime(daemon) {} }
        if let page { show("Open the demo shop in the cockpit: \(page.link)\n") }
        show(
            """
            The demo simulates one day every \(DemoShop.dayMilliseconds) ms for \(duration / 1_000) s.
            It runs on the same embedded log as 'rfmd serve', in a temporary folder that it removes at the end.
            These are a few of the events that rfmd emits:
            """
        )
        do { try run(duration, daemon.service, daemon.configuration, receiver) } catch { throw daemon.failure(error) }
    }

    private func run(_ duration: Int64, _ service: Service, _ configuration: Configuration, _ receiver: DemoReceiver?)
        throws
    {
        let shop = try DemoShop(
            configuration.brokers(instance: configuration.instance), duration: duration, inputTopic: DemoDaemon.input,
            eventTopics: configuration.outputs.eventTopics(ladders: Configuration.adaptive.version.ladders, using: []))
        service.start()
        defer { service.close() }
        // The daemon must stop before its folder is removed, also after an error.
        let isSummarized = Result { try simulate(shop, service, configuration, receiver) }
        service.requestStop()
        let hasStopped = wait(for: DemoCommand.stopMilliseconds) { service.endings != nil }
        if let failure = service.failure { throw TextFailure(text: failure) }
        guard hasStopped else {
            throw TextFailure(
                text: "rfmd did not stop within \(DemoCommand.stopMilliseconds / 1_000) s: \(phases(service))")
        }
        if try isSummarized.get() { return }
        try summarize(shop, service)
        if !isJSON { NextStep.print(DemoCommand.nextStep) }
    }

    /// Runs the simulation. If the demo has a cockpit, it then prints the summary and serves the shop until a stop is
    /// requested. Returns whether it has printed the summary.
    private func simulate(
        _ shop: DemoShop, _ service: Service, _ configuration: Configuration, _ receiver: DemoReceiver?
    ) throws -> Bool {
        guard let page, let receiver else {
            try feed(shop, service, configuration, cockpit: nil)
            return false
        }
        let cockpit = try DemoCockpit(configuration, service, page, receiver)
        defer { cockpit.stop() }
        try feed(shop, service, configuration, cockpit: cockpit)
        if stopRequested || service.hasFailed { return false }
        try summarize(shop, service)
        try cockpit.run(
            shop, shouldStop: { isCancelled() || service.hasFailed }, show: show,
            onReady: {
                show(
                    "\nThe simulation has reached today. Reopen the cockpit to see the shop's history: \(page.link)"
                )
                show("Press Ctrl-C to stop.")
                NextStep.print(DemoCommand.nextStep)
            })
        return true
    }

    private func phases(_ service: Service) -> String {
        Set(service.workers.map { $0.status.connectionProblem ?? $0.status.phase.rawValue }).sorted().joined(
            separator: ", ")
    }

    /// Sends the shoppers' events and waits until rfmd has processed them all.
    private func feed(_ shop: DemoShop, _ service: Service, _ configuration: Configuration, cockpit: DemoCockpit?)
        throws
    {
        // The fitter keeps its own copy of the customers' state, and periodically fits the churn model to it.
        let fitter = DemoFitter(configuration)
        try shop.run(
            isCancelled: { service.hasFailed || isCancelled() }, show: show,
            afterDay: { records in
                // Start following the daemon only once it has committed something. If the cockpit finds the
                // daemon's journal topic empty, it waits several seconds before retrying.
                if shop.changes.tierChanges > 0 { cockpit?.follow() }
                cockpit?.pollSender(show: show)
                try fitter.endDay(records).map(show)
                // Take the due actions from the fitter's copy of the state. The actions topic can lag by several
                // simulated days, so reading it would make the result depend on the machine's speed.
                for action in fitter.dueActions where action.playbook == DemoDaemon.reminder {
                    shop.mail(action.customer, from: action.playbook)
                }
            })
        _ = try wait(for: DemoCommand.catchUpMilliseconds) {
            try shop.watch(show: show)
            return try shop.lag() == 0 || service.hasFailed || isCancelled()
        }
    }

    private func summarize(_ shop: DemoShop, _ service: Service) throws {
        // Events are committed together with the offsets of their causes, so the lag must be read first.
        let lag = try shop.lag()
        try shop.watch(show: show)
        let changes = shop.changes
        let warnings = changes.warningsRaised
        let statuses = service.workers.map(\.status)
        if isJSON {
            printOut(
                "{\"events\":\(shop.sentEvents),\"customers\":\(shop.customerCount),\"tier_changes\":\(changes.tierChanges),"
                    + "\"warnings\":\(warnings),\"lag\":\(lag)}\n")
        } else {
            let rejected = rejections(statuses.map(\.counts))
            printOut(
                """

                events        \(shop.sentEvents) from \(shop.customerCount) customers\(rejected)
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
