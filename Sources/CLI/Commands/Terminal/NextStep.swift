// Suggests the command that a user will probably want next. The suggestion goes to standard error, so that it never
// mixes with a command's result.
import Glibc
import TextIO

struct NextStep {
    /// What the command is for, as an instruction such as "start the daemon".
    var purpose: String
    /// A shell command line.
    var command: String

    init(_ purpose: String, _ command: String) { (self.purpose, self.command) = (purpose, command) }

    /// The name that this program was invoked with, quoted for a shell. It is a path if the user typed one, for example
    /// to run a build that is not installed.
    static let program = ShellText.word(CommandLine.arguments.first ?? "rfmd")

    /// Prints the step, with the command on a line of its own. If the current command's output was machine-readable,
    /// the step is printed only at a terminal.
    func show(afterMachineOutput: Bool = false) {
        let text = "\(purpose):\n  \(command)"
        if afterMachineOutput { NextStep.printAtTerminal(text) } else { NextStep.print(text) }
    }

    /// Prints `text` after human-readable output, unless writing that output failed.
    static func print(_ text: String) { if !hasOutputFailed { printError("Next: \(text)\n") } }

    /// Prints `text` only if standard error is a terminal. Use this after output that a program or a scheduled job may
    /// read.
    static func printAtTerminal(_ text: String) { if isatty(STDERR_FILENO) == 1 { print(text) } }
}
