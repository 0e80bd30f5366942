// Parses the command line and runs the command that it names.
import Config
import Engine
import Glibc
import Hosting
import Options
import Processes
import Receiver
import Reporting
import Settings
import Setup
import TextIO
import Worker

public func rfmdMain() -> Never {
    ProcessSetup.reserveStandardStreams()
    ProcessSetup.installCrashHandler()
    ZoneLoader.prepareEnvironment()
    ProcessSetup.applyParentsLimits()
    // This fails only if the parent has gone, so nobody would read a message.
    do { try ChildProcess.readInputFromParent().map(ConfigurationFiles.init(encoded:))?.inherit() } catch {
        exit(ExitCode.failure)
    }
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
        if invocation.command == "cockpit", let word = invocation.operands.first,
            !CockpitCommand.subcommands.contains(word)
        {
            printError("rfmd cockpit: unknown subcommand '\(word)': expected link, user or token\n")
            NextStep.explore(insteadOf: arguments)?.show()
            return ExitCode.usage
        }
        return exitCode(of: invocation)
    }
}

private func exitCode(of invocation: Invocation) -> Int32 {
    do {
        try invocation.refuseServiceAsRoot()
        invocation.useAcceptedConfiguration()
        return try run(invocation)
    } catch let exit as CommandExit {
        return exit.code
    } catch let refusal as Addition.Refusal {
        return invocation.failure(refusal.text, code: refusal.code).code
    } catch let problems as SettingsProblems {
        printProblems(problems)
        let daemons = problems.problems.first.map { RunningService.all(.daemon, reading: $0.file) } ?? []
        if daemons.contains(where: { $0.process != getpid() }) {
            printError(
                "rfmd keeps running with its accepted configuration. Correct the file, and repeat this command.\n")
        } else if ["status", "top"].contains(invocation.command) && !invocation.isDaemonRunning {
            let advice = "rfmd cannot start with this file. Correct it, and then start rfmd."
            printError("rfmd \(invocation.command): \(invocation.missingDaemonText).\n\(advice)\n")
        }
        return ExitCode.configuration
    } catch { return invocation.failure(failureText(error)).code }
}

/// A command fails by throwing a `TextFailure`, `SettingsProblems` or, if it has printed the reason, a `CommandExit`.
private func run(_ invocation: Invocation) throws -> Int32 {
    switch invocation.command {
    case "validate": return try ValidateCommand.run(invocation)
    case "formats": try EmbeddedFilesCommand<BuiltInFormats>.run(invocation)
    case "presets": try EmbeddedFilesCommand<PresetFiles>.run(invocation)
    case "run": return try RunCommand.run(invocation)
    case "serve": return try ServeCommand.run(invocation)
    case "reload": try ReloadCommand.run(invocation)
    case "status", "top": try StatusCommand.run(invocation)
    case "init": try InitCommand.run(invocation)
    case "add": try AddCommand.run(invocation)
    case "explore": return try ExploreCommand.run(invocation)
    case "demo": try DemoCommand.run(invocation)
    case "import": try ImportCommand.run(invocation)
    case "replay": try ReplayCommand.run(invocation)
    case "topic": try TopicCommand.run(invocation)
    case "dlq": try DLQCommand.run(invocation)
    case "backup": try BackupCommand.run(invocation)
    case "edits": try EditsCommand.run(invocation)
    case "resume": try ResumeCommand.run(invocation)
    case "restore": try RestoreCommand.run(invocation)
    case "undo": try UndoCommand.run(invocation)
    case "recount": try RecountCommand.run(invocation)
    case "erase": return try EraseCommand.run(invocation)
    case "merge": try MergeCommand.run(invocation)
    case "cockpit": return try CockpitCommand.run(invocation)
    case "deliver": return try DeliverCommand.run(invocation)
    case "receive":
        try invocation.requireConfigurationFile()
        let host = ProcessHost()
        let configuration = try Configuration.load(invocation.configPath, secrets: .kafka)
        configuration.settings.log.apply()
        return try ReceiverProcess(configuration, on: host).run()
    case "query": return try QueryCommand.run(invocation)
    case "explain": return try QueryCommand.explain(invocation)
    case "whatif": return try QueryCommand.whatIf(invocation)
    case "fit": try FitCommand.run(invocation)
    case "backtest": try BacktestCommand.run(invocation, .backtest)
    case "suggest": try BacktestCommand.run(invocation, .suggest)
    case "campaigns": try CampaignsCommand.run(invocation)
    case "report": try ReportCommand.run(invocation)
    case "bench": try BenchCommand.run(invocation)
    case "version":
        printOut("rfmd \(programVersion), engine \(Engine.revision)\n")
    case "help":
        return dispatch(invocation.operands + ["--help"])
    case "man":
        printOut(Help.manual(version: programVersion, date: programDate))
    case "completion":
        guard let text = Completions.text(invocation.operands[0]) else {
            throw invocation.usageError("'\(invocation.operands[0])' is not one of bash, zsh, fish")
        }
        printOut(text)
    default:
        preconditionFailure("a command in the option table has no implementation")
    }
    return ExitCode.success
}

/// Loads a configuration. If it is invalid, prints all of its problems and returns nil.
func loadConfiguration(
    _ path: String, usesTopics: Bool = true, secrets: SecretReading = .all
) -> Configuration? {
    do throws(SettingsProblems) {
        return try Configuration.load(path, usesTopics: usesTopics, secrets: secrets)
    } catch {
        printProblems(error)
        return nil
    }
}
