// Parses the command line and runs the command that it names.
import Cockpit
import Config
import Daemon
import Engine
import Glibc
import Options
import Settings
import TextIO

public func rfmdMain() -> Never {
    ProcessSetup.reserveStandardStreams()
    ProcessSetup.installCrashHandler()
    ZoneLoader.prepareEnvironment()
    signal(SIGPIPE, SIG_IGN)
    let code = runCommand(Array(CommandLine.arguments.dropFirst()))
    #if COUNTED
        // A `make profile` build writes its counters to a file in an exit handler, so it needs `exit`.
        exit(code)
    #else
        // `exit` would destroy global objects that other threads are still using. `_exit` loses no output, because
        // nothing is buffered at this point.
        _exit(code)
    #endif
}

package func runCommand(_ arguments: [String]) -> Int32 {
    let code = dispatch(arguments)
    guard let failure = takeOutputFailure() else { return code }
    printError("rfmd: \(failure)\n")
    return code == ExitCode.success ? ExitCode.failure : code
}

private func dispatch(_ arguments: [String]) -> Int32 {
    switch CommandLineParser.parse(arguments) {
    case .help(let text):
        printOut(text)
        if text == Help.overview { NextStep.printFirstSteps() }
        return ExitCode.success
    case .usage(let text):
        printError(text)
        if arguments.isEmpty { NextStep.printFirstSteps() }
        NextStep.explore(insteadOf: arguments)?.show()
        return ExitCode.usage
    case .run(let invocation):
        if invocation.command == "cockpit", let word = invocation.operands.first, !["link", "user"].contains(word) {
            printError("rfmd cockpit: unknown subcommand '\(word)': expected link or user\n")
            NextStep.explore(insteadOf: arguments)?.show()
            return ExitCode.usage
        }
        return run(invocation)
    }
}

private func run(_ invocation: Invocation) -> Int32 {
    switch invocation.command {
    case "validate": return ValidateCommand.run(invocation)
    case "formats": return EmbeddedFilesCommand<BuiltInFormats>.run(invocation)
    case "presets": return EmbeddedFilesCommand<PresetFiles>.run(invocation)
    case "run": return RunCommand.run(invocation)
    case "reload": return ReloadCommand.run(invocation)
    case "status", "top": return StatusCommand.run(invocation)
    case "init": return InitCommand.run(invocation)
    case "explore": return ExploreCommand.run(invocation)
    case "demo": return DemoCommand.run(invocation)
    case "import": return ImportCommand.run(invocation)
    case "replay": return ReplayCommand.run(invocation)
    case "dlq": return DLQCommand.run(invocation)
    case "resume": return ResumeCommand.run(invocation)
    case "recount": return RecountCommand.run(invocation)
    case "erase": return EraseCommand.run(invocation)
    case "merge": return MergeCommand.run(invocation)
    case "cockpit": return CockpitCommand.run(invocation)
    case "deliver": return DeliverCommand.run(invocation)
    case "query": return QueryCommand.run(invocation)
    case "explain": return QueryCommand.explain(invocation)
    case "whatif": return QueryCommand.whatIf(invocation)
    case "fit": return FitCommand.run(invocation)
    case "backtest": return BacktestCommand.run(invocation, .backtest)
    case "suggest": return BacktestCommand.run(invocation, .suggest)
    case "campaigns": return CampaignsCommand.run(invocation)
    case "report": return ReportCommand.run(invocation)
    case "bench": return BenchCommand.run(invocation)
    case "version":
        printOut("rfmd \(programVersion), engine \(Engine.revision)\n")
        return ExitCode.success
    case "help":
        return dispatch(invocation.operands + ["--help"])
    case "man":
        printOut(Help.manual(version: programVersion, date: programDate))
        return ExitCode.success
    case "completion":
        guard let text = Completions.text(invocation.operands[0]) else {
            printError("rfmd completion: '\(invocation.operands[0])' is not one of bash, zsh, fish\n")
            return ExitCode.usage
        }
        printOut(text)
        return ExitCode.success
    default:
        preconditionFailure("a command in the option table has no implementation")
    }
}

/// Loads a configuration. If it is invalid, prints all of its problems and returns nil.
func loadConfiguration(
    _ path: String, isForKafka: Bool = true, secrets: SecretReading = .all
) -> Configuration? {
    do throws(SettingsProblems) {
        return try Configuration.load(path, isForKafka: isForKafka, secrets: secrets)
    } catch {
        printProblems(error)
        return nil
    }
}
