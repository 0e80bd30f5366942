// The commands that erase and merge customers, and that resume their actions.

extension OptionTable {
    static let yes = Option("yes", help: "do not ask for confirmation; required when not run from a terminal")
    static let optionalYes = Option("yes", help: "do not ask for confirmation at a terminal")

    static let resume = CommandSpec(
        "resume", "let paused actions and held messages continue", group: .operations,
        details: """
            rfmd pauses all actions if a recount or a rebuild cannot recover who has opted out, or who was \
            contacted recently. Send or import your opt-outs again, and then confirm that with this command.

            A restore that may have lost something holds all messages but alerts, erasures and withdrawals. Repeat the \
            opt-outs and erasures since the backup, and then run this command. It waits until rfmd has read them, and \
            drops all waits and unsent actions, which may repeat what was sent before the loss.

            With contact.wait_for_orders, actions also wait while a source of orders has gone quiet. If the shop is only \
            closed, say so with --silence-is-real.

            Timers wait if the clock has leapt ahead by more than 30 days. If that much time has really passed, say so \
            with --clock-is-right.

            A pull stops if many of its known orders vanish or become other orders. Answer with --old-orders, on the \
            machine whose status shows that problem.
            """,
        options: [
            config,
            Option("clock-is-right", help: "confirm a leap of the clock, so that timers fire again"),
            Option("silence-is-real", help: "declare that the quiet sources have no orders to deliver"),
            Option("old-orders", "keep|drop", help: "whether the orders that a stopped pull has lost keep counting"),
            yes,
        ])

    static let erase = CommandSpec(
        "erase", "erase a person permanently, or search for their remaining data", group: .operations,
        details: """
            Asks the running daemon to erase the customer with this id and all their former ids, and waits until \
            that is done. It then prints the erased ids and how long copies of their data will remain. The \
            configuration must have an 'erasure' section.

            With --verify, it erases nothing. It searches the current state, the snapshots, rfmd's topics, the \
            cockpit's databases, the sender's queues and backup.folder for the id. It exits with status 0 only if it \
            finds nothing and no search fails.
            """,
        options: [
            config, yes,
            Option("verify", help: "search for the id, and print which data remains and for how long"),
            Option(
                "log-dir", "DIR",
                help: "with --verify, also search the segment files in this broker data folder; may be repeated"),
            Option("json", help: "print JSON"),
        ], operands: "ID", operandCount: 1...1)

    static let merge = CommandSpec(
        "merge", "merge one customer into another", group: .operations,
        details: """
            Shows both customers and a preview of the merged customer. It then asks the running daemon to \
            merge OLD into NEW, and waits until that is done. Later events for OLD are attributed to NEW. Undoing a \
            merge needs 'rfmd recount --undo-merge OLD'. The configuration must have an 'identity' section.
            """,
        options: [
            config, yes,
            Option("dry-run", help: "show what would happen, and change nothing"),
        ], operands: "OLD NEW", operandCount: 2...2)
}
