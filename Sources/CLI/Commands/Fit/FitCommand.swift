// `rfmd fit` computes a fit: the churn model and the population statistics that rules can refer to. It derives them
// from event files, a state file or the running daemon's state.
import Analysis
import Codec
import Config
import Model
import Offline
import Options
import Queries
import Refits
import Reporting
import Rules
import Settings
import TextIO
import Topics

enum FitCommand {
    static func run(_ invocation: Invocation) throws {
        if try FitPublishing.run(invocation) { return }
        let output = invocation.value("output")
        let isJSON = invocation.flags.contains("json")
        if isJSON && output == "-" { throw invocation.usageError("--json and '--output -' cannot be combined") }
        let warning = awaitBacklog(invocation)
        let (report, file) = try fit(invocation, output: output == "-" ? nil : output)
        let text = FitFile.text(report.fit)
        try file?.write { $0.buffer.append(text: text) }
        if output == "-" {
            printError(report.text)
            printOut(text)
        } else if isJSON {
            printOut(String(decoding: report.json, as: UTF8.self) + "\n")
        } else {
            printOut(report.text + (output.map { "\nWrote \($0).\n" } ?? ""))
        }
        if let warning { printError("rfmd fit: \(warning)") }
        nextStep(invocation, lacksOrders: warning != nil || report.fit.customers == 0)
            .show(afterMachineOutput: isJSON || output == "-")
    }

    private static func isLive(_ invocation: Invocation) -> Bool {
        invocation.operands.isEmpty && invocation.givenOptions.isDisjoint(with: ["input", "state"])
    }

    /// Returns a warning if the live state still lacks orders. A user who can reach only the cockpit gets no check.
    private static func awaitBacklog(_ invocation: Invocation) -> String? {
        guard isLive(invocation), let configuration = try? Configuration.load(invocation.configPath),
            BrokerProbe.failure(configuration.settings.kafka.bootstrap) == nil
        else { return nil }
        return BacklogCheck.warning(configuration)
    }

    private static func nextStep(_ invocation: Invocation, lacksOrders: Bool) -> NextStep {
        guard isLive(invocation) else {
            return invocation.stepOnSameOrders("test the model against the shop's order history", "backtest")
        }
        if lacksOrders {
            return NextStep("see whether rfmd has read your orders", invocation.suggestedCommand(["status"]))
        }
        let command =
            if let file = invocation.value("output"), file != "-" {
                invocation.suggestedCommand(["fit", "--apply", "--from", file])
            } else {
                invocation.suggestedCommand(["fit", "--apply"], keeping: ["config", "horizon"])
            }
        return NextStep("apply the fit", command)
    }

    /// Computes a fit from the data given on the command line. Opens the output file first, so that a bad path is
    /// reported before a long run rather than after it.
    private static func fit(_ invocation: Invocation, output: String?) throws -> (FitReport, AtomicFile?) {
        let state = invocation.value("state")
        let inputs =
            invocation.operands + invocation.all("input").map { $0.split(separator: "=").last ?? "" }.map { String($0) }
        let file = try output.map { path in
            try AtomicFile(
                path, option: "--output", inputs: inputs + [state, invocation.value("config")].compactMap(\.self))
        }
        let horizon = try invocation.horizon()
        if !inputs.isEmpty {
            if state != nil { throw invocation.usageError("pass either event files or --state, not both") }
            return (try fitFiles(invocation, horizon: horizon), file)
        }
        if invocation.value("until") != nil {
            throw invocation.usageError("--until needs event files: without them, the fit always uses the latest state")
        }
        return (try fitState(invocation, horizon: horizon), file)
    }

    private static func fitFiles(_ invocation: Invocation, horizon: Int64?) throws -> FitReport {
        let configuration = try invocation.configurationForFiles()
        let until = try invocation.endOfDayOrTime("until", in: configuration.version.zone)
        if let until, !(Limits.earliestTime...Limits.latestTime).contains(until) {
            throw invocation.usageError(
                "--until must be from \(CivilTime.text(Limits.earliestTime)) to \(CivilTime.text(Limits.latestTime))")
        }
        let replayer = Replayer(configuration, try invocation.replayPlan(configuration), cutoff: until)
        try replayer.run(until: until)
        try replayer.requireUsableRecords()
        if let summary = replayer.rejectionSummary { printError("rfmd fit: \(summary)\n") }
        let fit = Fit(
            [replayer.engine], rules: configuration.rules, currency: configuration.version.money.currency,
            horizon: horizon ?? configuration.fitHorizon)
        return FitReport(fit, [replayer.engine], version: configuration.version)
    }

    private static func fitState(_ invocation: Invocation, horizon: Int64?) throws -> FitReport {
        let (runner, configuration) = try invocation.stateRunner()
        defer { runner.reportWarnings(to: printError) }
        do { return try runner.fit(configuration.map(invocation.addingEdits), horizon: horizon) } catch {
            throw invocation.failure(error.text)
        }
    }
}
