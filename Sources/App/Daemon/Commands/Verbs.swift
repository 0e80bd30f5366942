// Reads the command line and runs one verb.
import Engine
import Glibc
import Options
import Settings
import Telemetry

/// The version of the program, and its day.
package let programVersion = "0.1.0"
private let programDate = "2026-11-26"

public func rfmdMain() -> Never {
    ProcessSetup.keepStandardStreams()
    ProcessSetup.endCrashesPlainly()
    signal(SIGPIPE, SIG_IGN)
    let code = runVerb(Array(CommandLine.arguments.dropFirst()))
    #if COUNTED
        // In a build of `make profile` the counts are written to their file by `exit`.
        exit(code)
    #else
        // Not `exit`, which would destroy global objects under threads that are still at work. Nothing waits in a buffer.
        _exit(code)
    #endif
}

package func runVerb(_ arguments: [String]) -> Int32 {
    let code = dispatch(arguments)
    guard let failure = takeOutputFailure() else { return code }
    printError("rfmd: \(failure)\n")
    return code == ExitCode.done ? ExitCode.failed : code
}

private func dispatch(_ arguments: [String]) -> Int32 {
    switch CommandLineParser.parse(arguments) {
    case .help(let text):
        printOut(text)
        return ExitCode.done
    case .usage(let text):
        printError(text)
        return ExitCode.usage
    case .run(let invocation):
        return run(invocation)
    }
}

private func run(_ invocation: Invocation) -> Int32 {
    switch invocation.verb {
    case "validate": return Validate.run(invocation)
    case "formats": return Formats.run(invocation)
    case "run": return Run.run(invocation)
    case "reload": return ReloadCommand.run(invocation)
    case "status", "top": return StatusCommand.run(invocation)
    case "demo": return DemoRun.run(invocation)
    case "import": return ImportCommand.run(invocation)
    case "replay": return Replay.run(invocation)
    case "dlq": return DLQ.run(invocation)
    case "recount": return Recount.run(invocation)
    case "cockpit": return CockpitCommand.run(invocation)
    case "query": return QueryCommand.run(invocation)
    case "explain": return QueryCommand.explain(invocation)
    case "whatif": return QueryCommand.whatIf(invocation)
    case "bench": return BenchCommand.run(invocation)
    case "version":
        printOut("rfmd \(programVersion), engine \(Engine.number)\n")
        return ExitCode.done
    case "help":
        if let name = invocation.operands.first { return dispatch([name, "--help"]) }
        printOut(Help.overview)
        return ExitCode.done
    case "man":
        printOut(Help.manual(version: programVersion, date: programDate))
        return ExitCode.done
    case "completion":
        guard let text = Completions.text(invocation.operands[0]) else {
            printError("rfmd completion: '\(invocation.operands[0])' is none of bash, zsh, fish\n")
            return ExitCode.usage
        }
        printOut(text)
        return ExitCode.done
    default:
        preconditionFailure("a verb of the table without a program")
    }
}

/// nil after everything that is wrong was printed.
func loadConfiguration(
    _ path: String, isForKafka: Bool = true, secrets: SecretReading = .all
) -> Configuration? {
    do throws(SettingsProblems) {
        return try Configuration.load(path, isForKafka: isForKafka, secrets: secrets)
    } catch {
        // systemd's journal reads a line's priority from its beginning: <3> is an error.
        let level = [.journal, .priority].contains(LogFormat.ofStandardError()) ? "<3>" : ""
        let lines = error.problems.flatMap { $0.description.split(separator: "\n") }
        printError(lines.map { "\(level)\($0)\n" }.joined())
        return nil
    }
}
