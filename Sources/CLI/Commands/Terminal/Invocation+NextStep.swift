// Builds the command lines that rfmd suggests as the user's next step. Each suggestion repeats the user's options, so
// that it works as printed.
import Options
import TextIO

extension Invocation {
    /// Returns a shell command that consists of `words`, this invocation's values for `options`, and `operands`.
    func suggestedCommand(_ words: [String], keeping options: [String] = ["config"], operands: [String] = []) -> String
    {
        let kept = options.flatMap { name in
            flags.contains(name) ? ["--\(name)"] : all(name).flatMap { ["--\(name)", $0] }
        }
        let separator = operands.contains { $0.hasPrefix("-") && $0 != "-" } ? ["--"] : []
        return "\(NextStep.program) \(ShellText.line(words + kept + separator + operands))"
    }

    var topCustomersStep: NextStep {
        NextStep(
            "list the customers who spent the most",
            suggestedCommand(["query", "--sort", "-spend_total"], keeping: ["config", "state"]))
    }

    /// Returns a step that runs `command` on the same data as this invocation, whether that came from event files, a
    /// state file or the daemon.
    func stepOnSameOrders(_ purpose: String, _ command: String) -> NextStep {
        NextStep(
            purpose + (operands.contains("-") ? ", with the same events on standard input" : ""),
            suggestedCommand([command], keeping: ["config", "state", "input", "cut", "horizon"], operands: operands))
    }
}
