// `rfmd backtest` and `rfmd suggest` analyse a shop's order history. `backtest` evaluates rules, and `suggest` proposes
// ladders (customer segmentations). Both read event files, a state file or the running daemon's state.
import Analysis
import Codec
import Config
import HTTPServer
import Model
import Offline
import Options
import Queries
import Reporting
import Settings
import TextIO
import Threads
import Worker

struct BacktestCommand {
    private let invocation: Invocation
    private let report: HistoricalReport
    private let cutoffDay: Int64?
    private let horizonDays: Int64?
    private var isJSON: Bool { invocation.flags.contains("json") }

    static func run(_ invocation: Invocation, _ report: HistoricalReport) throws {
        let cutoffDay = try invocation.value("cut").map { text in
            if let day = CivilTime.day(text) { return day }
            throw invocation.usageError("--cut cannot be '\(text)': \(CivilTime.expectedDate)")
        }
        let command = BacktestCommand(
            invocation: invocation, report: report, cutoffDay: cutoffDay, horizonDays: try invocation.horizon())
        let readsFiles = !invocation.operands.isEmpty || invocation.value("input") != nil
        if readsFiles && invocation.value("state") != nil {
            throw invocation.usageError("pass either event files or --state, not both")
        }
        let text = String(decoding: try readsFiles ? command.runOnFiles() : command.runOnState(), as: UTF8.self)
        printOut(command.isJSON ? text + "\n" : layOut(text))
        command.nextStep.show(afterMachineOutput: command.isJSON)
    }

    private var nextStep: NextStep {
        if report == .backtest {
            return invocation.stepOnSameOrders("get suggested ladders for these orders", "suggest")
        }
        if invocation.lacksConfiguration {
            return NextStep(
                "create a configuration that you can paste a ladder into", invocation.suggestedCommand(["init"]))
        }
        var step = invocation.stepOnSameOrders(
            "paste a ladder into \(invocation.configPath), and then backtest it", "backtest")
        // Without --config, a state file is checked against the rules stored in it, and event files find no shop.
        if invocation.value("config") == nil, invocation.value("state") != nil || !invocation.operands.isEmpty {
            step.command += " --config \(invocation.configPath)"
        }
        return step
    }

    private func runOnFiles() throws -> [UInt8] {
        let configuration = try invocation.configurationForFiles()
        let replayer = Replayer(configuration, try invocation.replayPlan(configuration))
        var sample = EventSample(cut: cutoffDay.map(configuration.version.zone.end(of:)))
        // If merges or erasures are configured, keep all events and draw the sample of customers at the end, because
        // any id may later be merged into a sampled customer.
        var log = EventLog()
        let samplesAtEnd = configuration.settings.routesCustomers
        replayer.collector = EventCollector(
            backdatesImportedOrders: true,
            receive: { if samplesAtEnd { log.add($0, isUndated: $1) } else { sample.add($0) } },
            receiveControl: { log.add($0, of: $1) })
        try replayer.run(until: nil)
        try replayer.requireUsableRecords()
        if let summary = replayer.rejectionSummary { printError("rfmd \(invocation.command): \(summary)\n") }
        log.applyDepartures()
        sample.add(exchange(&log, with: EventLog()))
        let history = ShopHistory(sample, version: configuration.version, now: TrustedClock().now())
        // The history has its own copy of the events.
        sample = EventSample()
        return try report.render(
            history, cut: cutoffDay, horizon: horizonDays ?? configuration.fitHorizon, asJSON: isJSON)
    }

    private func runOnState() throws -> [UInt8] {
        let (runner, configuration) = try invocation.stateRunner()
        defer { runner.reportWarnings(to: printError) }
        var parameters = ["as": isJSON ? "json" : "text"]
        parameters["cut"] = cutoffDay.map(CivilTime.text(day:))
        parameters["horizon"] = (horizonDays ?? configuration?.fitHorizon).map { "\($0)d" }
        let version = configuration.map(invocation.addingEdits)?.version
        let request = HTTPRequest("/v1/\(report.rawValue)", parameters, post: version?.encoded ?? [])
        do throws(TextFailure) {
            let response = try runner.send(request)
            if response.status == 200 { return response.body }
            throw response.analysisFailure
        } catch { throw invocation.failure(error.text) }
    }

    /// Aligns the tables and wraps the paragraphs. Indented lines are configuration, and are left unchanged.
    private static func layOut(_ text: String) -> String {
        var (rest, lines) = (text.split(separator: "\n", omittingEmptySubsequences: false)[...], [String]())
        while let line = rest.first {
            let rows = rest.prefix { $0.contains("\t") }.map { $0.split(separator: "\t").map(String.init) }
            if rows.isEmpty {
                lines.append(line.first == " " ? String(line) : TextTable.wrapped(String(line), indent: 0))
            }
            lines += TextTable.lines(rows).map { "  " + $0 }
            rest.removeFirst(max(1, rows.count))
        }
        return lines.joined(separator: "\n")
    }
}
