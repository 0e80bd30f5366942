// Suggests the command to run after `rfmd import`, with the user's own files and options.
import Options
import Processes
import Settings
import Tables

extension Invocation {
    /// The --config option as the user gave it, with a leading space. Empty if the default file is used.
    var configOption: String { value("config").map { " --config \($0.commandLineWord)" } ?? "" }

    /// The command that signs a shop's owner in. Only a manager can start campaigns and upload files.
    func linkCommand(_ settings: Settings) -> String {
        let hasManagers = settings.cockpit.allowsEditing || settings.cockpit.uploads
        return suggestedCommand(["cockpit", "link"] + (hasManagers ? ["--role", "manager"] : []))
    }
}

struct ImportNextStep {
    private let invocation: Invocation
    private let options: [(name: String, value: String?)]

    init(_ invocation: Invocation, _ options: [(name: String, value: String?)]) {
        (self.invocation, self.options) = (invocation, options)
    }

    private var exploreCommand: String {
        var words = invocation.operands.map(ImportNextStep.operand) + [ImportedFiles.commandLine(options)]
        // Standard input cannot be read again, but the output file can.
        if invocation.operands.contains("-"), !invocation.writesEventsToStandardOutput,
            let target = invocation.importTarget
        {
            words = [ImportNextStep.operand(target)]
        }
        return "rfmd explore \(words.filter { !$0.isEmpty }.joined(separator: " "))\(invocation.configOption)"
    }

    /// Keeps a file name that begins with a hyphen from being mistaken for an option.
    private static func operand(_ path: String) -> String {
        (path.hasPrefix("-") && path != "-" ? "./\(path)" : path).commandLineWord
    }

    func printAfterQuestions() {
        NextStep.printAtTerminal("add these options, or choose them interactively: \(exploreCommand)")
    }

    func printAfterReading() {
        let text = "see these customers in the cockpit: \(exploreCommand)"
        if invocation.writesEventsToStandardOutput { NextStep.printAtTerminal(text) } else { NextStep.print(text) }
    }

    func printAfterSending(to settings: Settings, isFitMissing: Bool) {
        let config = invocation.configOption
        if isFitMissing {
            NextStep.print(
                "the rules need a fit and have none. Once rfmd has read enough orders, publish a fit: "
                    + "rfmd fit --apply\(config)")
        }
        if invocation.installation(settings).isServe {
            let link = NextStep("see these customers in the cockpit", invocation.linkCommand(settings))
            return (invocation.isDaemonRunning ? link : invocation.startStep(settings)).show()
        }
        NextStep.print("with `rfmd run\(config)` running, see these customers in the cockpit: rfmd cockpit\(config)")
    }
}
