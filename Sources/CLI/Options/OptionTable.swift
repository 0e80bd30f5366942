// The table of all commands and options. The parser, --help, the man page and the completions are built from it.

package enum OptionTable {
    private static let state = Option(
        "state", "FILE",
        help:
            "query this file instead of the daemon: a backup, an event file, or a snapshot from 'rfmd replay --state NAME.snapshot'"
    )
    package static let stateAdvice = "To read a file of events or a saved state instead of Kafka, add --state FILE."
    static let input = Option(
        "input", "TOPIC[=FILE]",
        help:
            "use this input's mapping for the file arguments, or for the FILE after '=' (default: the first input); may be repeated"
    )
    private static let listen = Option(
        "listen", "ADDRESS", defaultText: "a free port on 127.0.0.1, or 9470 with RFMD_LISTEN_ALL=1",
        help: "serve the cockpit at this address, such as 127.0.0.1:9470")
    private static let backtestOptions = [
        configOrFiles, input,
        Option(
            "cut", "DATE",
            help: "train only on events up to the end of this date (default: one horizon before the last order)"),
        Option(
            "horizon", "DAYS",
            help: "the length of the test period after the cut, such as 90d (default: same as 'rfmd fit')"),
        Option("json", help: "print JSON"), state,
    ]

    package static let commands: [CommandSpec] = [
        serve, add,
        CommandSpec(
            "run", "read events from the inputs and publish changes until SIGTERM", group: .service,
            details: """
                Recovers each assigned shard from its snapshot and journal, and then processes records. On SIGTERM or \
                SIGINT it commits the pending batch, writes a final snapshot and exits. On SIGHUP it reloads the \
                configuration without a restart. A new configuration is either applied as a whole or rejected, with \
                the reason in the log.
                """,
            options: [
                config,
                Option(
                    "rebuild",
                    help:
                        "if the state cannot be recovered at startup, accept the loss and rebuild it from the records still in the input topics; during an upgrade, keep the state even if the new release computes different results"
                ),
            ]),
        CommandSpec(
            "reload", "apply a changed configuration to a running daemon without a restart", group: .operations,
            details: """
                'systemctl reload rfmd' runs this command with the daemon's process id. If the new configuration is \
                rejected, the command prints the reason and exits with 1, and the previous configuration stays active.
                Without PID, it reloads the local daemon, sender and receiver that use this configuration file.
                """, options: [config], operands: "[PID]", operandCount: 0...1),
        CommandSpec(
            "status", "show the running daemon's customers, lag, records, snapshots and problems", group: .operations,
            details: """
                Connects to the address in the configuration's 'http.listen'. Exits with 1 if no daemon responds there, \
                unless the configuration has 'services', and the group's daemons run on other machines.
                """,
            options: [
                config, Option("json", help: "print all metrics as one JSON object"),
                Option("check", help: "also exit with 1 if rfmd has a problem, or is not ready"),
            ]),
        CommandSpec(
            "top", "show the daemon's status, refreshed every second; press q or Ctrl-C to quit", group: .operations,
            options: [config]),
        CommandSpec(
            "explore", "show a shop's order exports or event files in the cockpit, without Kafka", group: .data,
            details: """
                Reads the same exports as 'rfmd import', or NDJSON event files. It fits the rules to the data, \
                reconstructs the shop's history, and serves the cockpit as of the last day in the files, until you \
                press Ctrl-C. Nothing is written to disk. In a terminal, it prompts for any missing details, such as \
                the currency. Without --config, it shows any common attributes and dimensions found in the files.

                FILE can also be a backup, which brings its own rules and history. Its databases pass through $TMPDIR.
                """,
            options: [
                configOption(
                    defaultText: "none; the 'adaptive' preset is used",
                    help: "use the rules, time zone, currency and input mappings from this configuration"),
                listen, input,
            ] + exportOptions, operands: "[FILE...|-]", operandCount: 0...10_000),
        CommandSpec(
            "init", "write a commented configuration for Kafka", group: .data,
            details: """
                With --brokers, it reads each topic's latest records, and picks their built-in format or drafts a mapping. \
                At a terminal, it asks about what the records leave open. Otherwise each doubt is a warning. Without \
                --brokers, it does not connect to Kafka.

                FILE is rfmd.yaml by default, and '-' is standard output. rfmd will keep its state next to FILE. For \
                the packaged service, name /etc/rfmd/rfmd.yaml, which also gets nightly backups. It overwrites no file \
                but the package's unchanged example.
                """,
            options: [
                Option("brokers", "HOST:PORT", defaultText: "localhost:9092", help: "the brokers, separated by commas"),
                Option(
                    "topic", "TOPIC", defaultText: "shop.events",
                    help: "a topic with the shop's records; may be repeated"),
                Option("format", "NAME", defaultText: "detected", help: "a built-in format, such as shopify"),
                Option("registry", "URL", help: "the schema registry of Avro or Protobuf records"),
                Option("proto", "FILE", help: "the .proto file of Protobuf records, instead of a registry"),
                Option(
                    "message", "NAME", defaultText: "the file's only message", help: "the records' message in that file"
                ),
                Option("create-topic", help: "create the topics that do not exist"),
                Option("name", "NAME", help: "give a second installation on the cluster its own group and topics"),
                optionalYes,
                Option("currency", "CODE", defaultText: "taken from the sampled records", help: "the shop's currency"),
                Option("zone", "NAME", defaultText: "the system time zone", help: "the shop's time zone"),
                Option(
                    "export", "FILE",
                    help:
                        "declare the attributes and dimensions found in this order or customer export; may be repeated"
                ),
                Option("schema", help: "print the JSON Schema of the configuration instead, for editors"),
            ], operands: "[FILE]", operandCount: 0...1),
        CommandSpec(
            "demo", "run a demo with simulated shoppers", group: .data,
            details: """
                Needs only this binary. It runs on the same embedded log as 'rfmd serve', in a folder in $TMPDIR or \
                /var/tmp that it removes at the end. It uses the 'adaptive' preset, runs the first fit after 60 \
                simulated days (6 s), and refits every 30 days. The last simulated day is today. In a terminal, or \
                with --stay or --listen, it first prints a link to the cockpit, and serves the demo shop there until \
                you press Ctrl-C.
                """,
            options: [
                Option("duration", "TIME", defaultText: "20s", help: "how long to run, such as 20s or 2m"),
                listen,
                Option("stay", help: "serve the cockpit even if the output is not a terminal"),
                Option("json", help: "print the summary as JSON"),
            ]),
        CommandSpec(
            "validate", "check a configuration, and show how it maps an input's records", group: .data,
            details: """
                Specify the configuration file with --config or as the FILE argument.

                With --sample or --topic, it prints the value and JSON path of each field in a few records, or \
                the reason why a record is skipped or rejected.
                """,
            options: [
                config,
                Option("connect", help: "check the topics on the brokers; the default once a daemon has run here"),
                Option(
                    "acls",
                    help:
                        "list the topics that rfmd creates and the Kafka ACLs that it needs; this is the default if the output is not a terminal"
                ),
                Option(
                    "sample", "FILE",
                    help: "inspect the records in this NDJSON file; a line may start with a key and a tab"),
                Option("topic", "TOPIC", help: "inspect the latest records of this topic; no offsets are committed"),
                Option(
                    "input", "TOPIC",
                    help: "use this input's mapping (default: the input for --topic, or else the first input)"),
            ], operands: "[FILE]", operandCount: 0...1, operandIsConfig: true),
        CommandSpec(
            "formats", "list the built-in input formats, or print one", group: .data,
            details: """
                Each format is a file in the mapping language (docs/orders/mapping.md). To customise one, print it to a \
                file, edit the file, and set it as the format of an input.
                """, operands: "[NAME]", operandCount: 0...1),
        CommandSpec(
            "presets", "list the built-in ladders and warnings, or print one preset", group: .data,
            details: """
                Select presets with the configuration's 'preset' key (docs/reference/presets.md). To customise one, print \
                it, paste it into the configuration, and edit it there.
                """, operands: "[NAME]", operandCount: 0...1),
        CommandSpec(
            "import", "convert a shop's order exports (CSV, TSV, Excel) to events, and write or send them",
            group: .data,
            details: """
                First prints a report: the meaning of each column, the number of orders and customers, and which \
                rows were skipped and why. If the files are ambiguous, the import stops and tells you which option \
                to pass. FILE may be packed with zip or gzip. If it is a folder, all tables in it are read. \
                '-' is standard input. \
                With --customers or --opt-outs, FILE may be omitted.
                """,
            options: [
                Option(
                    "output", "FILE", letter: "o",
                    help: "write the events to this file in time order; '-' is standard output"),
                Option(
                    "send",
                    help:
                        "send the events to rfmd. They are marked as backfill, so they trigger no output events. Existing customers are not duplicated"
                ),
                Option(
                    "announce",
                    help:
                        "with --send, emit events for what these orders change, as an upload in the cockpit does. Old orders stay silent"
                ),
                Option(
                    "fit",
                    help:
                        "with --send, first fit the rules to these orders if a fit is needed and none exists yet"),
                Option("dry-run", help: "print the report without writing anything"),
                Option(
                    "compare", help: "say which orders are new to rfmd, which have changed, and which it already has"),
                Option("json", help: "print the progress and the result as JSON lines"),
                Option("answer", "NAME=VALUE", help: "an answer to a question of --json; may be repeated"),
                Option("detect-opt-outs", help: "read the files as --opt-outs if they are clearly such lists"),
                Option("max-unpacked", "BYTES", help: "refuse archives and workbooks that unpack to more than this"),
                Option(
                    "link",
                    help: "without a configuration, attribute guest orders to the account with the same email address"),
                configOption(
                    defaultText: "\(defaultConfig), if it exists; --send, --compare and --dry-run search for the shop",
                    help:
                        "the configuration file; its time zone and currency apply unless the files or options override them"
                ),
            ] + exportOptions, operands: "[FILE...|-]", operandCount: 0...10_000),
        CommandSpec(
            "replay", "run files or live topics through the daemon's decoder and engine, without committing",
            group: .data,
            details: """
                Uses a single shard and the event clock. Changes go to standard output. Rejected records go to \
                standard error, followed by the totals. Exits with 1 if no record could be used.

                Files are NDJSON, and a line may start with a key and a tab. '-' is standard input. The files of one \
                input are read in order. Different inputs, and the partitions of topics, are merged by event time.

                A configuration is optional for files. Without one, the files must contain native events in USD, and \
                the 'adaptive' preset is used.
                """,
            options: [
                configOrFiles, input,
                Option("fit", "FILE", help: "use this fit, written by 'rfmd fit --output FILE'"),
                Option(
                    "topic", "TOPIC", help: "read this topic from its beginning to its current end; may be repeated"),
                Option(
                    "mute-backfill", help: "suppress changes caused by backfill records, as the daemon does"),
                Option("profiles", help: "print the records of rfm.profiles instead of the events"),
                Option(
                    "state", "FILE",
                    help:
                        "write the final state of every customer, one JSON object per line; if the name ends with .snapshot, write a snapshot for 'rfmd query --state' instead"
                ),
                Option(
                    "until", "TIME",
                    help:
                        "after the last event, advance the clock to this RFC 3339 time, or to the end of this date (default with --topic: now, unless time.clock is event)"
                ),
            ], operands: "[FILE...|-]", operandCount: 0...10_000),
        topic,
        cockpit,
        CommandSpec(
            "receive", "verify a shop's webhooks and write them to the inputs", group: .service, options: [config]),
        CommandSpec(
            "deliver", "send events to webhooks, chats and marketing systems", group: .service,
            details: """
                Without a subcommand, it runs the sender: a separate process that queues the events for each of the \
                configured destinations, and sends them until SIGTERM. On SIGHUP it reloads the destinations.

                test NAME: send a sample event, marked as a test.
                status: show each destination's state and counts.
                list [NAME]: list the messages that were refused or are in doubt.
                show NAME NUMBER: print one message in full.
                retry NAME [NUMBER...|--all]: resume a paused destination, and requeue the given messages.
                discard NAME NUMBER...|--all: delete messages that were refused or are in doubt.
                discard NAME --orphaned: delete all messages that wait for a removed destination.
                move OLD_NAME NEW_NAME: pass the messages of a removed destination on to a configured one.
                sync NAME: queue every customer's current state as a profile.

                The subcommands work whether or not the sender is running.
                """,
            options: [
                config,
                Option(
                    "all", help: "select all refused and in-doubt messages; for list, also include waiting messages"),
                Option("orphaned", help: "select all messages of a removed destination (for discard)"),
                Option("state", "STATE", help: "only messages in this state, such as refused or in_doubt"),
                Option("since", "TIME", help: "only messages that were queued since this date or RFC 3339 time"),
                Option("dry-run", help: "show what would change without changing it (for retry and discard)"),
                Option(
                    "to", "ADDRESS",
                    help: "send the test to this address (for a marketing system or a webhook with a body)"),
                Option("json", help: "print JSON (for status, list and show)"),
            ], operands: "[test|status|list|show|retry|discard|move|sync [NAME] [NUMBER...]]",
            operandCount: 0...1_000_000),
        CommandSpec(
            "query", "find customers that match a rule, such as 'tier == \"high_value\" && recency > 40'",
            group: .customers,
            details: """
                RULE uses the rule language of the configuration (docs/rules/language.md). In addition, warned("overdue") is \
                true while that warning is active. Without a rule, all customers match. The query goes to the running \
                cockpit. If there is none, the command first rebuilds the state itself.
                """,
            options: [
                config,
                Option("sort", "VALUE", help: "sort by this value, such as recency, or -spend(90d) for largest first"),
                Option(
                    "limit", "N", defaultText: "20, or all with --csv and --json", help: "print at most N customers"),
                Option("sum", "VALUE", help: "also print the sum of this value, such as spend(90d)"),
                Option(
                    "moved", "DAYS",
                    help: "only customers who changed rung within this period, such as 30d or 2026-01-01..2026-01-31"),
                Option(
                    "on", "LADDER", defaultText: "the first ladder", help: "with --moved, the ladder to check for moves"
                ),
                Option(
                    "from", "RUNG",
                    help: "with --moved, the rung they left; 'none' selects new customers, and 'any' selects all others"
                ),
                Option("to", "RUNG", help: "with --moved, the rung they moved to"),
                Option("list", "NAME", help: "run the query that is saved under this name in cockpit.lists"),
                Option("deliver", help: "with --list, deliver the result by email or to a folder, as configured"),
                Option("count", help: "print only the number of customers"),
                Option("csv", help: "print CSV for a spreadsheet"),
                Option(
                    "excel", "comma|point",
                    help: "write CSV for Excel with this decimal separator; long ids and phone numbers are kept as text"
                ),
                Option("json", help: "print JSON, one object per line"),
                Option(
                    "offsets",
                    help:
                        "with --json, export all customers, preceded by the offsets from which a consumer should resume reading the event topics"
                ),
                state,
            ], operands: "[RULE]", operandCount: 0...1),
        CommandSpec(
            "explain", "explain a customer's current state, and what happens next if they stay inactive",
            group: .customers,
            options: [config, Option("json", help: "print JSON"), state], operands: "CUSTOMER", operandCount: 1...1),
        CommandSpec(
            "whatif", "preview the customer moves and events that a new configuration would cause", group: .customers,
            options: [
                configOption(
                    defaultText: foundConfig, help: "the current configuration, which NEW.yaml is compared against"),
                Option("json", help: "print JSON"), state,
            ], operands: "NEW.yaml", operandCount: 1...1),
        CommandSpec(
            "fit", "fit the churn model and the tiers' cut points to the shop's order history", group: .customers,
            details: """
                Prints the fit, and the customers it would move. It trains on the given event files, which it reads \
                in the same way as 'rfmd replay'. Without files, it trains on the daemon's state.

                If there is no configuration file, the files must contain native events in USD, and the 'adaptive' \
                preset is used.
                """,
            options: [
                configOrFiles, input,
                Option(
                    "until", "TIME",
                    help: "with files, ignore all events after this RFC 3339 time, or after the end of this date"),
                Option(
                    "horizon", "DAYS",
                    help:
                        "how far ahead to predict, such as 90d (default: fit.horizon, or else derived from the gaps between orders)"
                ),
                Option("output", "FILE", letter: "o", help: "write the fit to this file; '-' is standard output"),
                Option("json", help: "print JSON"), state,
                Option(
                    "apply", help: "compute a fit from the daemon's state, and put it in force"),
                Option("from", "FILE", help: "with --apply, apply the fit in this file instead"),
                Option(
                    "extend",
                    help: "add the values that the file's rules lack to the fit in force, as 'rfmd reload' does"),
                Option("list", help: "list the fits that have been published"),
                Option("restore", "ID", help: "apply an earlier fit, or one that was held back"),
                Option("scheduled", help: "run the first fit or a refit if one is due; this is for nightly jobs"),
            ], operands: "[FILE...|-]", operandCount: 0...10_000),
        CommandSpec(
            "backtest", "test the churn model, warnings and ladders against the shop's order history",
            group: .customers,
            details: """
                Fits the model to the events up to a cutoff date (--cut), and compares its predictions with the orders \
                that followed. It reads event files in the same way as 'rfmd fit'. Without files, it reconstructs the \
                history from the orders in the daemon's state, and marks any results that are only estimates.
                """,
            options: backtestOptions, operands: "[FILE...|-]", operandCount: 0...10_000),
        CommandSpec(
            "suggest", "suggest ladders based on spend percentiles, K-Means and a decision tree", group: .customers,
            details: """
                Prints each ladder as YAML that you can paste into the configuration. It also shows how well the \
                ladder separated customers by their revenue after the cutoff date (--cut), and how stable it was from \
                month to month. It reads the same data as 'rfmd backtest', and changes nothing.
                """,
            options: backtestOptions, operands: "[FILE...|-]", operandCount: 0...10_000),
        campaigns,
        report,
        CommandSpec(
            "dlq", "inspect dead letters, and replay or dismiss them", group: .operations,
            details: """
                'list' prints one line per dead letter, and 'show' prints dead letters in full. 'replay' resends them \
                to their input topics, where they are processed like any other record. 'dismiss' gives up those that \
                cannot be repaired, so that a replay skips them.

                Each dead letter is replayed exactly once, even if the command is interrupted or run again. Fix the \
                cause of the rejection first, because a record that is rejected again becomes a new dead letter. A \
                dead letter is superseded, and skipped, once a recount or a rebuild has read its record again.
                """,
            options: [
                config,
                Option("reason", "NAME", help: "only dead letters with this reason (not for show)"),
                Option("input", "TOPIC", help: "only dead letters from this input (not for show)"),
                Option("all", help: "all dead letters (for replay and dismiss)"),
                Option("dry-run", help: "only count them (for replay and dismiss)"),
                Option(
                    "force",
                    help:
                        "also send superseded dead letters, which may be counted twice, dismissed ones, and those that refer to an erased id (for replay)"
                ),
                Option("value", help: "print only the record's value, byte for byte (for show)"),
                Option("json", help: "print JSON, one object per line"),
            ], operands: "list|show|replay|dismiss [PARTITION:OFFSET...]", operandCount: 1...10_000),
        edits, backup, restore, undo, recount, resume, erase, merge,
        CommandSpec(
            "bench", "run benchmarks on this machine", group: .operations,
            details: """
                Without arguments, it runs every benchmark that this machine supports. Each result is shown with its \
                ratio to a limit or a baseline that was measured in the same run.

                engine: the engine's throughput of decoded events on one core, and the memory per customer.
                decode: decoding 200-byte native records into events.
                workers: the throughput of one and of two complete workers, without a broker.
                snapshot, restore: the longest pause, memory use and duration under load.
                deadlines: one timer per customer, all firing at the same time.
                questions: how long the cockpit takes to query all customers.
                exports: the memory that exporting all customers adds, compared with a tenth of them.
                fit: how long the cockpit takes to compute a fit, compared with a what-if query.
                deliver: webhooks per second through the queue and the sender, compared with a plain libcurl loop.
                intake: the intake's memory per order, order update, buyer and alias.
                ledger: how the contact ledger grows over a year of weekly one-off campaigns.
                edit: the engine's throughput in the day after an edit of the rules.
                end-to-end: the daemon versus a plain consumer, with other rules, and as 'rfmd init' sets it up.
                latency: the time from a record to its event, compared with a plain copy (needs a local broker).
                asked: the same as latency, while a cockpit is queried once a second.
                visitors: the memory of the daemon and the cockpit while every event is a new visitor.
                backup: the time and memory of a backup and of two restores, compared with a restart.

                The last five use the broker at --bootstrap, or start one from KAFKA_HOME.
                """,
            options: [
                Option("customers", "N", defaultText: "1000000", help: "the number of customers"),
                Option(
                    "events", "N", defaultText: "4000000",
                    help:
                        "the number of events after each customer's initial orders; for latency, the number of events to time, limited to 8 seconds"
                ),
                Option("bootstrap", "HOST:PORT", help: "the broker for the benchmarks that need one"),
                Option("rate", "N", defaultText: "40000", help: "events per second, for latency and asked"),
                Option("json", help: "print the results as JSON"),
            ],
            operands: "[BENCHMARK...]", operandCount: 0...10_000,
            operandChoices: [
                "engine", "decode", "workers", "snapshot", "restore", "deadlines", "questions", "exports", "fit",
                "deliver", "intake", "ledger", "end-to-end", "latency", "asked", "visitors", "backup", "failover",
                "edit", "orders",
            ]),
        CommandSpec("version", "print the version", group: .other),
        CommandSpec(
            "help", "list the commands, or show help for one", group: .other, operands: "[COMMAND]", operandCount: 0...1
        ),
        CommandSpec("man", "print the man page in roff format", group: .other),
        CommandSpec(
            "completion", "print a shell completion script", group: .other, operands: "bash|zsh|fish",
            operandCount: 1...1),
    ]
}
