// Suggests the command that a user will probably want next. The suggestion goes to standard error, so that it never
// mixes with a command's result.
import Glibc

struct NextStep {
    /// What the command is for, as an instruction such as "start the daemon".
    var purpose: String
    /// A command line for a shell.
    var command: String

    init(_ purpose: String, _ command: String) { (self.purpose, self.command) = (purpose, command) }

    /// The name by which this program was started, quoted for a shell. It is a path if the user typed one, as for a
    /// build that is not installed.
    static let program = ShellText.word(CommandLine.arguments.first ?? "rfmd")

    /// Prints the step, with the command on a line of its own. If the output of the current command was meant for
    /// programs, the step is printed only at a terminal.
    func show(afterMachineOutput: Bool = false) {
        let text = "\(purpose):\n  \(command)"
        if afterMachineOutput { NextStep.printAtTerminal(text) } else { NextStep.print(text) }
    }

    /// Prints `text` after a report that is written for people, unless the report could not be written.
    static func print(_ text: String) { if !hasOutputFailed { printError("Next: \(text)\n") } }

    /// Prints `text` after output that programs or timers may read, and therefore only if a person is watching.
    static func printAtTerminal(_ text: String) { if isatty(STDERR_FILENO) == 1 { print(text) } }
}
