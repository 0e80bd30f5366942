// Command-line helpers shared by `rfmd erase` and `rfmd merge`. They check operands, prompt for confirmation and format
// customer ids.
import Codec
import Model
import Options
import Processes

extension Invocation {
    func checkCustomerIDs() throws {
        if operands.contains(where: { Array($0.utf8).withUnsafeBytes(\.isPlaceholderCustomer) && !$0.isEmpty }) {
            throw usageError("a placeholder such as 0, undefined or deleted@site.invalid is not a valid customer id")
        }
        if operands.allSatisfy({ (1...Limits.customerIDBytes).contains($0.utf8.count) }) { return }
        throw usageError("a customer id must be 1 to \(Limits.customerIDBytes) bytes long")
    }

    /// Ends the command because the configuration does not enable the feature that it needs.
    func missingFeature(_ example: String) -> CommandExit {
        return failure(
            "this feature is turned off. Add '\(example)' to \(configPath), and restart all instances.",
            code: ExitCode.configuration)
    }

    /// Returns only if --yes was given or the user agrees.
    func confirm(_ question: String, risk: String = "this cannot be undone") throws {
        if !flags.contains("yes") && Prompt() == nil {
            throw usageError("\(risk), and there is no terminal for a confirmation prompt: add --yes")
        }
        if !agreesIfAsked(question) { throw failure("nothing was changed") }
    }

    /// Asks only at a terminal and without --yes, and otherwise returns true.
    func agreesIfAsked(_ question: String) -> Bool { flags.contains("yes") || Prompt()?.agrees(question) ?? true }
}
