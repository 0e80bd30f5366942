// The command that prints and discards the cockpit's edits.

extension OptionTable {
    static let edits = CommandSpec(
        "edits", "print the rules that were edited in the cockpit, as YAML", group: .operations,
        details: """
            To move the edits into the configuration file, replace its keys with the printed ones, and reload every \
            daemon. The file then overrides the edits, and --discard --overridden ends them.
            """,
        options: [
            config,
            Option("discard", help: "end all edits and pauses, to turn editing off"),
            Option("overridden", help: "with --discard, end only the edits that the file overrides"), yes,
        ])
}
