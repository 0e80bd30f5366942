// Parses the command-line options shared by `rfmd fit`, `rfmd backtest` and the other commands that analyse past
// orders.
import Analysis
import Config
import Model
import Offline
import Options
import Queries
import Rules
import TextIO

extension Invocation {
    /// Returns the configuration for reading event files. If --config is not given and the default file does not exist,
    /// returns a built-in configuration that reads rfmd's native event format and uses the preset `adaptive`.
    func configurationForFiles() throws -> Configuration {
        nameChoice(configPathForFiles, needsShop: false)
        return try configPathForFiles.map { try Configuration.load($0, usesTopics: false) } ?? .adaptive
    }

    /// Returns the files to replay, after checking that they are readable.
    func replayPlan(_ configuration: Configuration) throws -> ReplayPlan {
        let plan: ReplayPlan
        do throws(TextFailure) {
            plan = try ReplayPlan(
                configuration, .terminal, command: command, config: value("config"), paths: operands, values: all)
        } catch {
            throw usageError(error.text)
        }
        do { try plan.checkFiles() } catch { throw failure(error.text) }
        return plan
    }

    /// Returns a query runner for the file given by --state, or else for the running daemon's state. A state file has
    /// its own rules, so in that case a configuration is returned only if --config names one.
    func stateRunner() throws -> (CustomerQueryRunner, Configuration?) {
        guard let state = value("state") else {
            try requireConfigurationFile()
            let live = try Configuration.forQueries(configPath)
            return (CustomerQueryRunner(live, .terminal), live)
        }
        let configuration = try value("config").map { try Configuration.load($0, usesTopics: false) }
        return (try runner(forState: state), configuration)
    }

    /// Returns the value of --horizon in days.
    func horizon() throws -> Int64? {
        guard let text = value("horizon") else { return nil }
        if let days = ChurnModel.horizon(text) { return days }
        throw usageError("--horizon cannot be '\(text)': \(ChurnModel.expectedHorizon)")
    }

    /// Parses an option's value as a time in ms. A date stands for the last millisecond of that day in `zone`.
    func endOfDayOrTime(_ option: String, in zone: ZoneTable) throws -> Int64? {
        guard let text = value(option) else { return nil }
        let endOfDay = CivilTime.parse(text + "T00:00:00Z").map {
            zone.timestamp(ofLocal: $0 + CivilTime.millisecondsPerDay) - 1
        }
        if let time = endOfDay ?? CivilTime.parse(text) { return time }
        throw usageError(
            "--\(option): '\(text)' is neither a date such as 2026-11-23 nor a time such as 2026-11-23T00:00:00Z")
    }
}
