// The commands that save, restore and recompute the whole state.

extension OptionTable {
    static let backup = CommandSpec(
        "backup", "save the state to one file, while rfmd keeps running", group: .operations,
        details: """
            The file holds the customers, aliases, erasures, opt-outs, caps, fits, the cockpit's data and the \
            sender's waiting messages. Only its owner can read it. '-' is standard output. Without FILE, the \
            command writes into backup.folder, and deletes the backups there that have expired.

            If rfmd has lost its journal, the command saves what the snapshots hold, and fails because that is \
            incomplete.
            """,
        options: [
            config,
            Option("snapshots", "DIR", help: "save only what the snapshots in this folder hold"),
            Option("verify", help: "read all of FILE instead, print what it holds, and fail if it is incomplete"),
            Option("scheduled", help: "do nothing unless backup.folder is set; this is for nightly jobs"),
            Option("download", help: "replace the last download instead of a nightly backup; this is for the cockpit"),
            Option("copied", help: "only report a copy off the server; 30 hours without another are then a problem"),
        ], operands: "[FILE|-]", operandCount: 0...1)

    static let restore = CommandSpec(
        "restore", "replace the state with a backup, here or in a new installation", group: .operations,
        details: """
            Without FILE, this restores the newest state in backup.folder and snapshots.folder. If the records that \
            followed the backup are lost, it also uses newer snapshots. The snapshots are then set aside, not deleted.

            In a folder without a configuration, a FILE of 'rfmd serve' brings its own, but no secrets. If this \
            machine has another shop, add --config rfmd.yaml, or that shop is restored. If the restore \
            may have lost something, rfmd then sends only alerts, erasures and withdrawals until 'rfmd resume'. With \
            --yes and an existing configuration, only actions and marketing destinations wait.

            Stop rfmd first, wherever it runs. The command checks the whole file, and prints what it will \
            do and what will be missing. On its next start, rfmd catches up with the inputs. If the command is \
            interrupted, run it again. '-' is standard input.

            Tokens and users that may have been revoked since the backup stay off until you confirm them, unless \
            you add --keep-access. \
            A move keeps them all: the cockpit and the sender were stopped for the backup, and the daemon has not \
            worked since.

            With --old-config, the files of the cockpit and the sender come from that configuration's folders. If \
            either configuration has a data folder, the restore also creates the inputs and copies their unread \
            records. Stop whatever writes to the former inputs first.
            """,
        options: [
            config, yes,
            Option("dry-run", help: "show what would happen, and change nothing"),
            Option("accept-loss", help: "continue even if the inputs have deleted records that the backup lacks"),
            Option("keep-access", help: "confirm all tokens and users, because none was revoked since the backup"),
            Option("from", "earliest|latest|TIME", help: "where to resume reading the inputs"),
            Option(
                "old-config", "FILE", help: "for a move, copy what followed the backup from this former installation"),
            Option("without-imports", help: "take back the imports and uploads that followed the backup"),
            Option("exact", help: "restore the backup's customers, even if there are newer snapshots"),
            Option("snapshots", "DIR", help: "use the snapshots in this folder, such as those that were set aside"),
        ], operands: "[FILE|-]", operandCount: 0...1)

    static let undo = CommandSpec(
        "undo", "take back the latest import or upload", group: .operations,
        details: """
            For a week, this returns the orders, customers, contacts and tiers to what they would be without the \
            latest file, and withdraws the actions that it has started. Live orders, erasures and all opt-outs stay. \
            'rfmd serve' may keep running, and goes on accepting webhooks.

            Without a data folder, use 'rfmd restore --without-imports' instead.
            """,
        options: [
            config, yes,
            Option("scheduled", help: "only carry out an undo that was requested; this is for 'rfmd serve'"),
        ])

    static let recount = CommandSpec(
        "recount", "make the next start count all customers again from the inputs", group: .operations,
        details: """
            Use this after fixing a wrong mapping. Stop rfmd first, wherever it runs. The command discards the \
            customers' state, and sets the snapshots aside. On its next start, rfmd reads all inputs from the \
            beginning without emitting events. It then emits one event for each rung, warning, tag or pending downgrade \
            that differs from the last one published.

            Erasures, opt-outs, frequency caps and explicit merges are kept. If backup.folder is set, a backup is \
            saved first, and the command stops if that fails.
            """,
        options: [
            config, optionalYes,
            Option("accept-loss", help: "continue even if the inputs have lost records, or the backup fails"),
            Option("keep-orders", help: "keep the orders that the inputs no longer hold, such as imported ones"),
            Option("keep-merges", help: "keep the explicit merges, which is the default"),
            Option("undo-merge", "ID", help: "make this merged id a customer of its own again (repeatable)"),
            Option("undo-merges", help: "keep no merge that the inputs do not hold"),
            Option("from-scratch", help: "leave no journal and no snapshot, and emit no corrections"),
        ])
}
