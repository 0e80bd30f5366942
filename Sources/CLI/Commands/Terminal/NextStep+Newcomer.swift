// Suggests the first commands to a new user who has their own order files.
import Glibc
import Options
import TextIO

extension NextStep {
    /// Prints the suggestions that follow the list of all commands.
    static func printFirstSteps() {
        NextStep.print(
            """
            go live with an export of your orders, only look at one, or see a simulated shop:
              \(program) serve FILE
              \(program) explore FILE
              \(program) demo
            """)
    }

    /// If `arguments` passes files to `rfmd demo` or `rfmd cockpit`, which do not accept any, returns the equivalent
    /// `rfmd explore` command. Otherwise returns nil.
    static func explore(insteadOf arguments: [String]) -> NextStep? {
        guard let command = OptionTable.commands.first(where: { $0.name == arguments.first }),
            ["demo", "cockpit"].contains(command.name)
        else { return nil }
        let flags = command.options.filter { $0.argument == nil }.map { "--\($0.name)" }
        let operands = zip(arguments, arguments.dropFirst()).filter { previous, word in
            let isValue = previous.hasPrefix("-") && !previous.contains("=") && !flags.contains(previous)
            return !isValue && !word.hasPrefix("-")
        }.map(\.1)
        guard let first = operands.first, !CockpitCommand.subcommands.contains(first),
            first.contains(".") || access(first, F_OK) == 0
        else { return nil }
        // Keep the options if `rfmd explore` accepts all of them.
        var words = ["explore"] + arguments.dropFirst()
        if case .usage = CommandLineParser.parse(words) { words = ["explore"] + operands }
        return NextStep(
            "show your own files in the cockpit", ([program] + words.map(ShellText.word)).joined(separator: " "))
    }
}
