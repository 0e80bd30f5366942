// The configuration that `rfmd init` writes, and the summary of what the command found in the topic. The configuration
// may route the topic through the intake, the stage that maps records and repartitions them by customer.
import Codec
import Import
import Model
import Settings
import TextIO
import Webhooks

package struct ConfigurationDraft {
    package var brokers: String
    package var topic: String
    package var zone: String
    /// The value of --name, which gives the installation its own consumer group and topics.
    package var name: String?
    /// The value of --currency.
    package var chosenCurrency: String?
    /// The value of --format.
    package var chosenFormat: String?
    /// Where rfmd keeps its state. Nil means the default paths, which suit the systemd service.
    package var state: StatePaths?
    /// The path of the installed JSON Schema, if there is one.
    package var schemaPath: String?
    /// What the topic holds. It is nil if no broker was contacted.
    package var detection: FormatDetection?
    package var isCompacted = false
    /// The port of `http.listen`.
    package var port = ConfigurationDraft.defaultPort
    /// Whether the route for a vendor's --format receives opt-outs.
    package var receivesOptOuts = false
    /// The attributes and dimensions found in the --export files, or nil if that option was not given.
    package var exportedNames: PortraitSchema?

    package static let defaultPort = 9469

    package init(
        brokers: String, topic: String, zone: String, chosenCurrency: String? = nil, chosenFormat: String? = nil,
        state: StatePaths? = nil, schemaPath: String? = nil, detection: FormatDetection? = nil,
        isCompacted: Bool = false, receivesOptOuts: Bool = false, exportedNames: PortraitSchema? = nil
    ) {
        self.brokers = brokers
        self.topic = topic
        self.zone = zone
        self.chosenCurrency = chosenCurrency
        self.chosenFormat = chosenFormat
        self.state = state
        self.schemaPath = schemaPath
        self.detection = detection
        self.isCompacted = isCompacted
        self.receivesOptOuts = receivesOptOuts
        self.exportedNames = exportedNames
    }

    /// The attributes, dimensions and actions found in the topic's records.
    private var sampledNames: PortraitSchema { match?.schema ?? PortraitSchema() }

    private var schema: PortraitSchema {
        let found = sampledNames.adding(exportedNames ?? PortraitSchema())
        // A vendor's shop gets its opt-outs from the route, or else from an import.
        return webhookSetup == nil ? found : found.withConsent
    }

    private var match: FormatDetection.Match? { if case .found(let match)? = detection { match } else { nil } }
    var currency: String? { chosenCurrency ?? match?.currencies.first }
    private var foreignCurrencies: [String] { match?.currencies.filter { $0 != currency } ?? [] }

    package var hasRecords: Bool {
        switch detection {
        case nil, .empty?: false
        default: true
        }
    }

    private var isNative: Bool { chosenFormat.map { BuiltInFormats.traits(of: $0)?.isNative == true } ?? true }
    private var isTracker: Bool {
        (match?.input.format ?? chosenFormat).flatMap(BuiltInFormats.traits)?.role == .tracker
    }
    package var guessesFormat: Bool { chosenFormat == nil && !hasRecords }
    /// Whether the user must write a mapping before rfmd can read the topic.
    package var needsMapping: Bool { chosenFormat == nil && hasRecords && match == nil }

    /// The route for a vendor's --format.
    package var webhookSetup: WebhookSetup? {
        chosenFormat.flatMap(ReceiveRoute.Kind.init).map { WebhookSetup(format: chosenFormat, kind: $0) }
    }

    // MARK: The file

    package var text: String {
        var lines = [
            "# rfmd's configuration. 'rfmd validate' checks it, and docs/reference/configuration.md describes every key.",
            schemaPath.map { "# yaml-language-server: $schema=\($0)" }
                ?? "# 'rfmd init --schema' prints a JSON Schema of this file for editors.",
            "", "kafka:", "  bootstrap: \(YAMLText.quoted(brokers))",
            "  # properties: { security.protocol: ssl }   # TLS and passwords: docs/operate/secure.md",
        ]
        if let name {
            lines += [
                "  group: \(YAMLText.quoted("\(name).rfmd"))",
                "", "# The group and this prefix of rfmd's topics keep the installation apart from others.",
                "outputs:", "  prefix: \(YAMLText.quoted(name))",
            ]
        }
        if case .needsRegistry? = detection {
            lines += [
                "", "# These records need a schema registry.",
                "# schema_registry: { url: \"http://localhost:8081\" }",
            ]
        }
        lines += ["", "inputs:", "  - topic: \(YAMLText.quoted(topic))"] + inputLines.map { "    \($0)" }
        lines += routeLines
        lines += [
            "", "# Keeps a guest's history when they register, and moves reassigned orders (docs/people/identity.md).",
            #"# List placeholder addresses before the first start, as in identity: { ignore: ["noemail@*"] }."#,
            isTracker ? "identity: { link_accounts: false }   # a shared browser joins no accounts" : "identity: {}",
            "", "# Anonymous ids are not customers until they log in or buy (docs/people/identity.md).",
            "visitors: { keep: 30d }",
            "",
            "# Honours erase requests. Snapshots are then the only full copy, so back them up (docs/people/erasure.md).",
            "erasure: { within: 30d }",
            "",
            "# Nobody gets a win-back because a source has stopped delivering their orders (docs/orders/sources.md).",
            "contact:", "  wait_for_orders: true",
            "", "# The time zone determines when a calendar day starts.", "time: { zone: \(YAMLText.quoted(zone)) }",
            "",
        ]
        lines += moneyLines
        if !schema.isEmpty {
            lines += [
                "", "# rfmd collects only these fields (docs/rules/portraits.md). Contact fields hold personal data.",
            ]
            lines += schema.configurationLines
        }
        lines += [
            "", "# These tiers and warnings are fitted to your customers. 'rfmd presets' lists others.",
            "preset: adaptive",
        ]
        lines += [
            "", "# The daemon serves its metrics here, and 'rfmd status' needs them.",
            "http: { listen: \"127.0.0.1:\(port)\" }",
        ]
        lines += [
            "", "# Copies of the snapshots let any instance take over any shard (docs/operate/failover.md).",
            "snapshots:", "  in_kafka: true",
        ]
        if let state {
            lines += [
                "  # This path and the sections below suit an ordinary user. Remove them if rfmd runs as a systemd service.",
                "  folder: \(YAMLText.quoted(state.snapshots))",
                "cockpit:", "  folder: \(YAMLText.quoted(state.cockpit))", "  socket: \(YAMLText.quoted(state.socket))",
                "deliver:", "  folder: \(YAMLText.quoted(state.deliver))",
            ]
        }
        return lines.map { "\($0)\n" }.joined()
    }

    private var inputLines: [String] {
        if needsMapping { return ["intake: true"] + ConfigurationDraft.mappingSkeleton }
        let format = chosenFormat ?? "native"
        let input = match?.input ?? FormatTrial.Input(format: format, usesIntake: isCompacted || !isNative)
        let guessNote = guessesFormat ? "This format is a guess. " : ""
        let intakeNote =
            input.usesIntake
            ? "# The intake maps the records and repartitions them by customer."
            : "# With 'identity' set, the records go through the intake, so they can have any Kafka key."
        let scaleNote = "# The scale is the column's number of decimal places. Check it against your database."
        let trashLines = input.format == "woocommerce" ? ["trashed_orders: remove"] : []
        return ["# \(guessNote)'rfmd formats' lists the built-in formats.", intakeNote] + input.lines
            + trashLines + (input.binaryAmountPath == nil ? [] : [scaleNote])
    }

    /// The secret's file is the one that `rfmd add source` fills. The systemd service gets a credential instead.
    private var routeLines: [String] {
        guard let name = webhookSetup?.kind.rawValue else { return [] }
        let source = state.map { "file: \(YAMLText.quoted("\($0.stem)-\(name).secret"))" } ?? "credential: \(name)"
        return [
            "",
            "# 'rfmd receive' writes webhooks to the topic (docs/orders/webhooks.md). Remove this if something else does.",
            "receive:", "  # Webhooks wait here while Kafka is away.", "  spool: \(WebhookSetup.spool(state))",
            "  routes:", "    - path: /\(name)", "      topic: \(YAMLText.quoted(topic))",
            "      kind: \(name)", "      secrets: [{ \(source) }]",
        ]
    }

    private static let mappingSkeleton = [
        "# Uncomment this mapping, and replace the paths with those of your records (docs/orders/mapping.md).",
        "# format: mapped", "# events:", "#   - type: purchase", "#     fields:", "#       order_id: /order/id",
        "#       customer_id: /customer/id", "#       amount: /order/total", "#       currency: /order/currency",
        "#       occurred_at: /order/created_at",
    ]

    private var moneyLines: [String] {
        let note = "# The base currency cannot change after the first start."
        // If the currency is only a guess, leave it commented out, because `rfmd import` would apply it to amounts
        // without a currency.
        guard let currency else { return [note, "# money: { currency: USD }"] }
        let rates = foreignCurrencies.map { "\($0): RATE" }.joined(separator: ", ")
        return [note, "money:", "  currency: \(YAMLText.quoted(currency))"]
            + (rates.isEmpty ? [] : ["  # rates: { \(rates) }   # the value of one unit in \(currency)"])
    }

    // MARK: The explanation

    /// Sentences that tell the user what was found and what to check.
    package var findings: [String] {
        var findings = formatFindings
        if let currency {
            findings.append("The currency is \(currency), and the time zone is \(zone).")
        } else {
            findings.append(
                "The time zone is \(zone). The currency is unknown, so rfmd will use USD. If your shop uses a different "
                    + "one, set money.currency before the first start.")
        }
        if !foreignCurrencies.isEmpty {
            findings.append(
                "Some amounts are in \(foreignCurrencies.joined(separator: ", ")). rfmd will reject them until you "
                    + "fill in money.rates.")
        }
        let names = schema.attributes.map(\.name) + schema.dimensions + schema.actions
        if !names.isEmpty {
            findings.append(
                "The file declares \(names.joined(separator: ", ")). Remove any that rfmd should not collect.")
        } else if exportedNames != nil {
            findings.append("The exports have none of the usual attributes and dimensions (docs/orders/import.md).")
        } else if !hasRecords && !isNative {
            findings.append("Opt-outs are recorded only once you declare a consent (docs/rules/portraits.md).")
        }
        if webhookSetup != nil && !receivesOptOuts {
            findings.append(
                "This format reports no opt-outs, so import them with 'rfmd import --opt-outs FILE', or add a source "
                    + "that reports them (docs/people/consent.md).")
        }
        return findings
    }

    package func webhookInstructions(configPath: String) -> String {
        guard let setup = webhookSetup else { return "" }
        let name = setup.kind.rawValue
        let secret = setup.isSecretIssued ? setup.secretTitle : "the output of 'openssl rand -hex 32'"
        guard let state else {
            return setup.instructions(secret: "\(secret), saved as the credential '\(name)' of rfmd-receive.service")
        }
        return setup.instructions(secret: "\(secret), saved as \(state.stem)-\(name).secret with mode 600")
            + "This command \(setup.isSecretIssued ? "asks for" : "generates") the secret, and saves it:\n"
            + "  rfmd add source \(name) --config \(ShellText.word(configPath))\n"
    }

    package func nextSteps(path: String) -> String {
        let config = "--config \(ShellText.word(path))"
        let check = "rfmd validate \(config) --topic \(ShellText.word(topic))"
        if needsMapping { return "edit \(path), and check how the records are read with:\n  \(check)" }
        var steps = ["rfmd run \(config)", "rfmd import orders.csv \(config) --send --fit", "rfmd cockpit \(config)"]
        var actions = "start the daemon. Then, in another terminal, import your order history and start the cockpit:"
        if webhookSetup != nil {
            steps.insert("rfmd receive \(config)", at: 1)
            actions.replace("in another terminal,", with: "in other terminals, receive the webhooks,")
        }
        if hasRecords {
            steps.insert(check, at: 0)
            actions = "check how the records are read, and \(actions)"
        }
        return ([TextTable.wrapped(actions, indent: 6)] + steps).joined(separator: "\n  ")
    }

    /// The warning for a cluster that already has this draft's journal.
    package var takeoverWarning: String {
        "warning: \(brokers) already has an installation of rfmd\(name.map { " named '\($0)'" } ?? ""). This "
            + "configuration shares its customers and its topics. For a separate installation, write the "
            + "configuration with a new name, as in 'rfmd init --name NAME'."
    }

    private var formatFindings: [String] {
        let assumption =
            chosenFormat.map { "The configuration expects the '\($0)' format." }
            ?? "The configuration expects native events (docs/orders/inputs.md), because --format was not given."
        switch detection {
        case nil: return ["No broker was contacted, because --brokers was not given. \(assumption)"]
        case .empty?:
            let intake = isCompacted ? " The events go through the intake, because the topic is compacted." : ""
            return ["The topic '\(topic)' has no records yet. \(assumption)\(intake)"]
        case .needsRegistry? where chosenFormat != nil:
            return ["\(assumption) The records in '\(topic)' need a schema registry: set schema_registry.url."]
        case .unknown? where chosenFormat != nil:
            return ["\(assumption) It cannot read the records in '\(topic)', so check them before you start rfmd."]
        case .needsRegistry?:
            return [
                "The records in '\(topic)' need a schema registry (as Avro records do), so their format is unknown. Set "
                    + "schema_registry.url in the file. Then set the input's format, such as debezium or jdbc, or fill "
                    + "in the commented-out mapping."
            ]
        case .unknown?:
            return [
                "No built-in format can read the records in '\(topic)'. The file has a commented-out mapping. Fill it in "
                    + "before you start rfmd (docs/orders/mapping.md)."
            ]
        case .found(let match)?: return findings(of: match)
        }
    }

    private func findings(of match: FormatDetection.Match) -> [String] {
        let (input, trial) = (match.input, match.trial)
        let uncounted =
            trial.uncounted == 0
            ? "" : ", and \(trial.uncounted) more that rfmd does not count, such as unpaid orders or test orders"
        return [
            "The records in '\(topic)' are in the '\(input.format)' format. The sample has \(trial.events.counted("event"))\(uncounted).",
            match.intakeReason.map { "They go through the intake, because \($0)." },
            input.zone.map { "Their timestamps have no time zone, so they are read as local times in \($0)." },
            input.binaryAmountPath.map {
                "The amounts at \($0) are base64 decimals. The configuration assumes two decimal places; check that this is correct."
            },
            trial.rejections.first.map {
                "rfmd would reject \(trial.rejections.count.counted("record")) in the sample. The first error is: \($0.message)"
            },
            match.alternatives.isEmpty
                ? nil
                : "The records can also be read as \(match.alternatives.joined(separator: " or ")); 'rfmd formats' describes each format.",
        ].compactMap(\.self)
    }
}

package enum YAMLText {
    /// Returns a quoted YAML string that the configuration loader reads as `text`, without expanding variables.
    package static func quoted(_ text: String) -> String {
        text.replacing("$", with: "$$").quotedJSON
    }

    /// Like `quoted`, but leaves a simple name or path as it is.
    package static func word(_ text: String) -> String {
        text.wholeMatch(of: /[A-Za-z0-9_\/][A-Za-z0-9_.\/-]*/) == nil ? quoted(text) : text
    }
}
