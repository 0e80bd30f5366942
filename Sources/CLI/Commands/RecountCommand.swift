// `rfmd recount` turns its options into a `Recount`, runs it, and says how to start the daemon again.
import Config
import Folders
import Options
import Repairs
import TextIO

enum RecountCommand {
    static func run(_ invocation: Invocation) throws {
        for (one, other) in [("keep-orders", "from-scratch"), ("keep-merges", "undo-merges")]
        where invocation.flags.isSuperset(of: [one, other]) {
            throw invocation.usageError("--\(one) cannot be combined with --\(other)")
        }
        var choices = Recount.Choices()
        choices.acceptsLoss = invocation.flags.contains("accept-loss")
        choices.keepsOrders = invocation.flags.contains("keep-orders")
        choices.isFromScratch = invocation.flags.contains("from-scratch")
        choices.undoesAllMerges = invocation.flags.contains("undo-merges")
        choices.undoneMerges = invocation.all("undo-merge")
        let configuration = try invocation.configuration()
        try configuration.settings.requireTrustedClock("nothing was changed")
        let recount = Recount(
            configuration, choices, .terminal, spell: { invocation.suggestedCommand($0, operands: $1) },
            confirm: invocation.agreesIfAsked)
        try recount.run()
        invocation.startStep(configuration.settings).show()
    }
}
