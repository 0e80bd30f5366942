// The table of all commands and options. The parser, --help, the man page and the completions are built from it.

package struct Option: Sendable {
    package var name: String
    /// The short form of the option, such as `-c` for `--config`.
    package var letter: Character?
    /// The placeholder for the option's value, such as `FILE`. It is nil for a flag.
    package var argument: String?
    /// The default value as help shows it. The parser does not apply it.
    package var fallback: String?
    package var help: String
    package var isRequired: Bool

    init(
        _ name: String, _ argument: String? = nil, letter: Character? = nil, fallback: String? = nil,
        isRequired: Bool = false,
        help: String
    ) {
        self.name = name
        self.letter = letter
        self.argument = argument
        self.fallback = fallback
        self.help = help
        self.isRequired = isRequired
    }

    var takesFile: Bool { argument == "FILE" }
}

package struct CommandSpec: Sendable {
    package var name: String
    package var summary: String
    package var details: String
    package var options: [Option]
    /// The operands as the usage line shows them. It is empty if the command takes none.
    package var operands: String
    package var operandCount: ClosedRange<Int>

    init(
        _ name: String, _ summary: String, details: String = "", options: [Option] = [], operands: String = "",
        operandCount: ClosedRange<Int> = 0...0
    ) {
        self.name = name
        self.summary = summary
        self.details = details
        self.options = options
        self.operands = operands
        self.operandCount = operandCount
    }

    var takesFiles: Bool { operands.hasPrefix("FILE") || operands.hasPrefix("[FILE") }

    /// The words to offer when completing the first operand. It is empty unless that operand is a fixed choice.
    var operandWords: [String] {
        if operands == "[VERB]" { return OptionTable.verbs.map(\.name) }
        if operands.hasPrefix("[") { return [] }
        let words = operands.prefix { $0 != " " && $0 != "." }
        return takesFiles ? [] : words.split(separator: "|").map(String.init)
    }
}

package enum OptionTable {
    package static let defaultConfig = "/etc/rfmd/rfmd.yaml"

    private static let config = Option("config", "FILE", fallback: defaultConfig, help: "read this configuration")
    private static let state = Option(
        "state", "FILE", help: "ask this file, which 'rfmd replay --state NAME.snapshot' wrote, and no daemon")

    package static let verbs: [CommandSpec] = [
        CommandSpec(
            "run", "read events from Kafka and publish changes, until SIGTERM",
            details: """
                Recovers every assigned shard from its snapshot and journal, then works. SIGTERM and SIGINT end it in order: what is
                in hand is committed and a last snapshot is written. SIGHUP has it read its configuration again: a new one comes into force whole
                while it runs, or is refused, with the reason in the log.
                """,
            options: [
                config,
                Option(
                    "rebuild",
                    help:
                        "accept that state is lost where it cannot be recovered at this start: begin anew from what the inputs still hold"
                ),
            ]),
        CommandSpec(
            "reload", "have a running daemon take its changed configuration over, without a restart",
            details: """
                For 'systemctl reload rfmd', which runs it with the daemon's process id. Ends with 1 if the configuration was refused, and says why:
                the one before stays in force then.
                """, operands: "PID", operandCount: 1...1),
        CommandSpec(
            "status", "show how the running daemon is: lag, records, snapshots, shards, and what keeps it from working",
            details: """
                Asks the daemon that runs with this configuration, at the address of its 'http.listen'. Ends with 1 if nobody answers there.
                """,
            options: [config, Option("json", help: "print all figures as one JSON object")]),
        CommandSpec(
            "top", "show the same, renewed each second, until q or Ctrl-C", options: [config]),
        CommandSpec(
            "demo", "show rfmd at work with an embedded broker and invented shoppers",
            details: """
                Needs nothing but this binary. The embedded broker (librdkafka's mock cluster) has no real transactions: the demo shows
                the flow, not the guarantee. At a terminal it then shows the shop in the cockpit, until Ctrl-C.
                """,
            options: [
                Option("duration", "TIME", fallback: "20s", help: "how long to run, such as 20s or 2m"),
                Option("stay", help: "show the cockpit also where the output is no terminal"),
                Option("json", help: "print the summary as JSON"),
            ]),
        CommandSpec(
            "validate", "check a configuration, and show what it makes of the first records of an input",
            details: """
                Alone it also prints the topics that rfmd makes, and the rights that it needs in Kafka. With --sample or --topic it
                prints what each field of the first records became, and from which place, or why a record is not used.
                """,
            options: [
                config,
                Option(
                    "sample", "FILE", help: "look at these records: NDJSON, with or without their keys before a tab"),
                Option("topic", "TOPIC", help: "look at the first records of this topic; nothing is committed"),
                Option(
                    "input", "TOPIC",
                    help: "read them by this input's mapping (default: the topic's, or the first input's)"),
            ], operands: "[FILE]", operandCount: 0...1),
        CommandSpec(
            "formats", "list the ready formats of inputs, or print one",
            details: """
                Each is a file of the language of docs/mapping.md: print one, change it, and name the file as the format of an input.
                """, operands: "[NAME]", operandCount: 0...1),
        CommandSpec(
            "import", "read a shop's exported orders from CSV, TSV and XLSX files, and write or send them as events",
            details: """
                Tells first what it understood: which column says what, how many orders and customers, what was left out and why. What the
                files do not prove is refused, and the message names the option that settles it. Of a folder all tables are read; '-' is standard
                input.
                """,
            options: [
                Option(
                    "output", "FILE", letter: "o",
                    help: "write the events there, in order of time; '-' is standard output"),
                Option(
                    "send",
                    help:
                        "send them to the topic that the configured rfmd reads; it calls nobody for them. Who is there already stays one customer"
                ),
                Option("dry-run", help: "tell what was understood, and write nothing"),
                Option(
                    "config", "FILE", letter: "c", fallback: "\(defaultConfig), if it is there",
                    help:
                        "take the time zone and the currency of this configuration where neither files nor options say them"
                ),
                Option("zone", "NAME", help: "the time zone of times that name none, such as Europe/Berlin"),
                Option("currency", "CODE", help: "the currency of amounts that name none, such as EUR"),
                Option(
                    "exported", "RFC3339",
                    help: "when the files were written (default: as their names say, or the last time in them)"),
                Option("dates", "dmy|mdy", help: "in dates such as 03/04/2025 the day comes first, or the month"),
                Option("decimal", "SIGN", help: "what stands before the cents: , or ."),
                Option("sheet", "NAME", help: "of workbooks with several sheets read only this one"),
                Option("order", "COLUMN", help: "the column with the number of the order; none: each row is an order"),
                Option("buyer", "COLUMN", help: "the column that says who bought"),
                Option("time", "COLUMN", help: "the column that says when"),
                Option("amount", "COLUMN", help: "the column with what was paid"),
                Option(
                    "quantity", "COLUMN",
                    help: "the column with the number of pieces, where the amount is the price of one; or none"),
                Option("refunded", "COLUMN", help: "the column with what went back; or none"),
                Option("discounts", "money|percent", help: "what the discounts beside prices and quantities are"),
                Option(
                    "shop", "NAME", help: "whose orders they are, where the configuration has inputs of several shops"),
                Option(
                    "named-once", help: "a customer is named on his first row only: an empty cell means the one above"),
                Option(
                    "customers", "FILE",
                    help:
                        "an export of customers with their numbers and addresses: name those by number whom the orders name by address"
                ),
                Option(
                    "sales", "VALUES", help: "the statuses of orders that count, with commas between them; no others do"
                ),
                Option(
                    "no-sales", "VALUES",
                    help:
                        "statuses of orders that do not count, with commas between them: for those that rfmd does not know"
                ),
            ], operands: "FILE...|-", operandCount: 1...10_000),
        CommandSpec(
            "replay", "run events from files or live topics through the same decoder and engine, and commit nothing",
            details: """
                One shard, event clock. Changes go to standard output, rejected records to standard error with counts at the end. Files
                are NDJSON, with or without the records' keys before a tab; '-' is standard input. Files of one input are read in
                order; several inputs, and the partitions of topics, are merged by the time of their events. Ends with 1 if no record
                could be used.
                """,
            options: [
                Option("config", "FILE", isRequired: true, help: "read this configuration"),
                Option(
                    "input", "TOPIC[=FILE]",
                    help:
                        "read the files, or this one, by this input's mapping (default: the first input); may be repeated"
                ),
                Option(
                    "topic", "TOPIC",
                    help: "read what this topic holds now, from its beginning; may be repeated"),
                Option(
                    "state", "FILE",
                    help:
                        "write the final state of every customer, one JSON object a line; under a name that ends with .snapshot a state that 'rfmd query --state' can ask"
                ),
                Option(
                    "until", "RFC3339",
                    help:
                        "move the clock to this instant after the last event (default with --topic: now, unless time.clock is event)"
                ),
            ], operands: "[FILE...|-]", operandCount: 0...10_000),
        CommandSpec(
            "cockpit", "follow the daemon, and answer people and programs who ask about customers",
            details: """
                A process beside the daemon, which it does not disturb: it makes the same state again from snapshots, journal and inputs,
                and changes nothing. The page is at cockpit.listen; 'rfmd cockpit link' prints a link that lets a browser in. 'rfmd
                cockpit user NAME' asks for a password with which somebody signs in; without a name it lists who may.
                """,
            options: [
                config, Option("look", help: "this person may look, and neither tick nor take lists away (user)"),
                Option("remove", help: "this person may not sign in any more (user)"),
            ], operands: "[link|user [NAME]]", operandCount: 0...2),
        CommandSpec(
            "query", "find customers by a rule, such as 'tier == \"high_value\" && recency > 40'",
            details: """
                The rule is written as in the configuration (docs/rules.md); warned("overdue") holds while that warning stands. Without
                a rule everybody is meant. Asks the running cockpit; where none runs, the state is made first.
                """,
            options: [
                config,
                Option("sort", "VALUE", help: "in this order, such as recency, or -spend(90d) for the largest first"),
                Option(
                    "limit", "N", fallback: "20, or all with --csv and --json", help: "no more customers than these"),
                Option("sum", "VALUE", help: "also what this comes to, such as spend(90d)"),
                Option("moved", "DAYS", help: "only who changed his rung within so many days, such as 30d"),
                Option("on", "LADDER", fallback: "the first", help: "on this ladder (with --moved)"),
                Option("from", "RUNG", help: "away from this one; none: newcomers; any: all others (with --moved)"),
                Option("to", "RUNG", help: "to this one (with --moved)"),
                Option("list", "NAME", help: "ask what the configuration calls so (cockpit.lists)"),
                Option("deliver", help: "send that list where the configuration says, by mail or into a folder"),
                Option("count", help: "print only how many there are"),
                Option("csv", help: "print a table for a spreadsheet"),
                Option("json", help: "print JSON, one object a line"),
                Option(
                    "offsets",
                    help:
                        "with --json: everybody, and first where a system that loads them goes on in the topics of events"
                ),
                state,
            ], operands: "[RULE]", operandCount: 0...1),
        CommandSpec(
            "explain", "say why a customer is where he is, and what comes next if he stays silent",
            options: [config, Option("json", help: "print JSON"), state], operands: "CUSTOMER", operandCount: 1...1),
        CommandSpec(
            "whatif", "say who would move, and how many events that would send, under another configuration",
            options: [config, Option("json", help: "print JSON"), state], operands: "NEW.yaml", operandCount: 1...1),
        CommandSpec(
            "dlq", "look at dead letters, and send them to their inputs again",
            details: """
                list prints the letters, show prints whole ones, replay sends them to their inputs again, where they take the same way
                as every record. A letter is replayed exactly once, whoever stops the command and however often it is run. Change
                first what led to the rejection: a rejected record becomes a new letter.
                """,
            options: [
                config,
                Option("reason", "NAME", help: "only letters with this reason (list, replay)"),
                Option("input", "TOPIC", help: "only letters from this input (list, replay)"),
                Option("all", help: "every letter (replay)"),
                Option("dry-run", help: "say what would be sent, and send nothing (replay)"),
                Option("value", help: "print the value alone, byte for byte (show)"),
                Option("json", help: "print JSON, one object a line"),
            ], operands: "list|show|replay [PARTITION:OFFSET...]", operandCount: 1...10_000),
        CommandSpec(
            "recount", "forget what was counted, so that the next start counts anew from the inputs",
            details: """
                For whoever finds that a mapping was wrong. Stop every rfmd of the group first. Deletes the group's positions, the
                journal, what the intake made, and the snapshots. The next start reads all inputs from their beginning, and tells
                nobody of what is past.
                """,
            options: [
                config,
                Option(
                    "accept-loss",
                    help: "also if inputs no longer hold their first records, which nobody can count again"),
            ]),
        CommandSpec(
            "bench", "measure rfmd on this machine",
            details: """
                Without an operand everything that can be measured. engine: decoded events into the engine, one core, and the bytes of
                a customer. decode: native records of 200 bytes into events. workers: one whole worker and two, with no broker. snapshot,
                restore: the longest stop, the memory and the time, under load. deadlines: one for every customer at one instant.
                questions: how long the cockpit takes for an answer about all customers.
                end-to-end: the whole daemon beside a raw reader. latency: from a record to its event, beside a plain copy (broker on this machine).
                asked: the same while a cockpit is asked once a second. These three with the broker of --bootstrap, or one that is started from
                KAFKA_HOME.
                Each figure stands beside its ratio to a limit or a peer that was measured in the same run.
                """,
            options: [
                Option("customers", "N", fallback: "1000000", help: "how many customers"),
                Option(
                    "events", "N", fallback: "4000000",
                    help:
                        "how many events after each customer has his orders; of the latency, how many are timed, for 8 seconds at most"
                ),
                Option("bootstrap", "HOST:PORT", help: "measure with this broker (end-to-end, latency, asked)"),
                Option("rate", "N", fallback: "40000", help: "events a second (latency, asked)"),
                Option("json", help: "print figures as JSON"),
            ], operands: "engine|decode|workers|snapshot|restore|deadlines|questions|end-to-end|latency|asked...",
            operandCount: 0...10),
        CommandSpec("version", "print the version"),
        CommandSpec("help", "explain a verb", operands: "[VERB]", operandCount: 0...1),
        CommandSpec("man", "print the manual page in roff"),
        CommandSpec("completion", "print shell completions", operands: "bash|zsh|fish", operandCount: 1...1),
    ]
}
