// The configuration that `rfmd init` writes, and what the command says about it.
import Codec
import Config
import Import
import Model
import Settings
import TextIO
import Webhooks

package struct ConfigurationDraft {
    package var brokers: String
    package var inputs: [InputDraft]
    package var zone: String
    /// The value of --name, which gives the installation its own consumer group and topics.
    package var name: String?
    /// The value of --currency.
    package var chosenCurrency: String?
    /// The value of --format.
    package let chosenFormat: String?
    /// The value of --registry.
    package var registry: String?
    /// Where rfmd keeps its state. Nil means the default paths, which suit the systemd service.
    package var state: StatePaths?
    /// The path of the installed JSON Schema, if there is one.
    package var schemaPath: String?
    /// True if the user needs neither merging nor erasure, so that the shards can read the topics themselves.
    package var readsDirectly = false
    /// The port of `http.listen`.
    package var port = ConfigurationDraft.defaultPort
    /// Whether the route for a vendor's --format receives opt-outs.
    package var receivesOptOuts = false
    /// The attributes and dimensions found in the --export files, or nil if that option was not given.
    package var exportedNames: PortraitSchema?

    package static let defaultPort = 9469
    /// The `StateDirectory` of rfmd-backup.service.
    private static let serviceBackupFolder = "/var/lib/rfmd-backup"

    package init(
        brokers: String, topics: [String], zone: String, chosenCurrency: String? = nil, chosenFormat: String? = nil,
        state: StatePaths? = nil, schemaPath: String? = nil
    ) {
        self.brokers = brokers
        inputs = topics.map { InputDraft(topic: $0, chosenFormat: chosenFormat) }
        self.zone = zone
        self.chosenCurrency = chosenCurrency
        self.chosenFormat = chosenFormat
        self.state = state
        self.schemaPath = schemaPath
    }

    private var readings: [TopicReading] { inputs.compactMap(\.reading) }

    /// The attributes, dimensions and actions found in the topics' records.
    private var sampledNames: PortraitSchema { readings.reduce(PortraitSchema()) { $0.adding($1.schema) } }

    private var schema: PortraitSchema {
        let found = sampledNames.adding(exportedNames ?? PortraitSchema())
        // A vendor's shop gets its opt-outs from the route, or else from an import.
        return webhookSetup == nil ? found : found.withConsent
    }

    private var currencies: [String] {
        var seen: Set<String> = []
        return readings.flatMap(\.currencies).filter { seen.insert($0).inserted }
    }

    package var currency: String? { chosenCurrency ?? currencies.first }
    private var foreignCurrencies: [String] { currencies.filter { $0 != currency } }
    private var hasRecords: Bool { inputs.contains(where: \.hasRecords) }
    /// Whether a topic that was sampled had no record from which to learn its format.
    package var guessesFormat: Bool { inputs.contains { $0.guessesFormat && $0.detection != nil } }
    package var needsMapping: Bool { inputs.contains { $0.omission != nil } }

    /// True if the samples show that every topic is keyed by customer, and can be read without the intake.
    package var canReadDirectly: Bool {
        inputs.allSatisfy { $0.reading?.input.usesIntake == false && $0.partitions == inputs[0].partitions }
    }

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
        if let name { lines.append("  group: \(YAMLText.quoted("\(name).rfmd"))") }
        lines += [
            "", "# Any service can learn every customer's tier from the topic of profiles (docs/events/subscribe.md).",
            "outputs:", "  profiles: true",
        ]
        if let name {
            lines += [
                "  # The group and this prefix of rfmd's topics keep the installation apart from others.",
                "  prefix: \(YAMLText.quoted(name))",
            ]
        }
        if let registry {
            lines += ["", Self.registryLine(registry)]
        } else if inputs.contains(where: { if case .needsRegistry? = $0.detection { true } else { false } }) {
            lines += ["", "# These records need a schema registry.", "# \(Self.registryLine("http://localhost:8081"))"]
        }
        lines += ["", "inputs:"]
        for input in inputs {
            lines.append("  - topic: \(YAMLText.quoted(input.topic))")
            if input.sharesOrders {
                lines.append("    shop: own   # these inputs refer to the same orders")
            }
            lines += input.lines(isReadDirectly: readsDirectly).map { "    \($0)" }
        }
        lines += routeLines + (readsDirectly ? Self.directLines : intakeLines)
        lines += [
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
            "",
            "# The instances share one health, and never go back to older rules by accident (docs/operate/group.md).",
            "# A service in this list must always run somewhere, so add 'cockpit' once you run one.",
            "services: [daemon]",
        ]
        lines += [
            "", "# Any number of senders may run, and one takes over from another (docs/operate/failover.md).",
            "deliver:", "  failover: true",
        ]
        if let state { lines.append("  folder: \(YAMLText.quoted(state.deliver))") }
        lines += [
            "", "# Copies of the snapshots let any instance take over any shard (docs/operate/failover.md).",
            "snapshots:", "  in_kafka: true",
        ]
        if let state {
            lines += [
                "  # These paths suit an ordinary user. For the service, run 'rfmd init \(ShopSearch.systemPath)' instead.",
                "  folder: \(YAMLText.quoted(state.snapshots))",
                "cockpit:", "  folder: \(YAMLText.quoted(state.cockpit))", "  socket: \(YAMLText.quoted(state.socket))",
            ]
        } else {
            lines += [
                "", "# A timer makes a backup every night. Copy them to another machine (docs/operate/recover.md).",
                "backup: { folder: \(Self.serviceBackupFolder) }",
            ]
        }
        return lines.map { "\($0)\n" }.joined()
    }

    static func registryLine(_ url: String) -> String { "schema_registry: { url: \(YAMLText.quoted(url)) }" }

    /// Loads the file as it will be once the user has finished it. An input that cannot be read yet stands for native events.
    package func load() throws(SettingsProblems) -> Configuration {
        var draft = self
        for index in inputs.indices where inputs[index].omission != nil && inputs[index].reading?.trial == nil {
            draft.inputs[index] = InputDraft(topic: inputs[index].topic, chosenFormat: "native")
            draft.inputs[index].protobuf = inputs[index].protobuf
        }
        let lines = draft.text.split(separator: "\n").filter { !$0.hasPrefix("    unfinished:") }
        return try Configuration.load(
            text: Array(lines.joined(separator: "\n").utf8), file: "", origin: .operatorFile, usesTopics: false)
    }

    private var intakeLines: [String] {
        [
            "", "# Keeps a guest's history when they register, and moves reassigned orders (docs/people/identity.md).",
            #"# List placeholder addresses before the first start, as in identity: { ignore: ["noemail@*"] }."#,
            inputs.contains(where: \.isTracker)
                ? "identity: { link_accounts: false }   # a shared browser joins no accounts" : "identity: {}",
        ] + Self.visitorLines + [
            "",
            "# Honours erase requests. Snapshots are then the only full copy, so back them up (docs/people/erasure.md).",
            "erasure: { within: 30d }",
            "",
            "# Nobody gets a win-back because a source has stopped delivering their orders (docs/orders/sources.md).",
            "contact:", "  wait_for_orders: true",
        ]
    }

    private static let visitorLines = [
        "", "# Anonymous ids are not customers until they log in or buy (docs/people/identity.md).",
        "visitors: { keep: 30d }",
    ]

    private static let directLines =
        [
            "", "# To merge a guest with their account, or to erase customers, add these (docs/operate/kafka.md):",
            "# identity: {}", "# erasure: { within: 30d }",
        ] + visitorLines

    /// The secret's file is the one that `rfmd add source` fills. The systemd service gets a credential instead.
    private var routeLines: [String] {
        guard let name = webhookSetup?.kind.rawValue else { return [] }
        let source = state.map { "file: \(YAMLText.quoted("\($0.stem)-\(name).secret"))" } ?? "credential: \(name)"
        return [
            "",
            "# 'rfmd receive' writes webhooks to the topic (docs/orders/webhooks.md). Remove this if something else does.",
            "receive:", "  # Webhooks wait here while Kafka is away.", "  spool: \(WebhookSetup.spool(state))",
            "  routes:", "    - path: /\(name)", "      topic: \(YAMLText.quoted(inputs[0].topic))",
            "      kind: \(name)", "      secrets: [{ \(source) }]",
        ]
    }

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
        var seen: Set<String> = []
        var findings = inputs.flatMap(\.findings).filter { seen.insert($0).inserted }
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
        } else if !hasRecords && !inputs[0].isNative {
            findings.append("Opt-outs are recorded only once you declare a consent (docs/rules/portraits.md).")
        }
        if hasRecords {
            findings.append(
                "The records from before the first start emit no events, so subscribers hear of no warning that is "
                    + "already open then. They can load all customers first (docs/events/subscribe.md).")
        }
        if webhookSetup != nil && !receivesOptOuts {
            findings.append(
                "This format reports no opt-outs, so import them with 'rfmd import --opt-outs FILE --send', or add a source "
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
        // Commands find the service's file by themselves.
        let config = path == ShopSearch.systemPath ? "" : " --config \(ShellText.word(path))"
        func checks(_ inputs: [InputDraft]) -> [String] {
            inputs.map { "rfmd validate\(config) --topic \(ShellText.word($0.topic))" }
        }
        if needsMapping {
            let action = "finish the mapping in \(path), and check how the records are read with:"
            return ([action] + checks(inputs.filter { $0.omission != nil })).joined(separator: "\n  ")
        }
        if path == ShopSearch.systemPath {
            let action = "check the file, list the topics and ACLs that it needs, and start the service:"
            let steps = checks(inputs.filter(\.hasRecords)) + ["rfmd validate --acls", "systemctl enable --now rfmd"]
            return ([TextTable.wrapped(action, indent: 6)] + steps).joined(separator: "\n  ")
        }
        var steps = ["rfmd run\(config)", "rfmd import orders.csv\(config) --send --fit", "rfmd cockpit\(config)"]
        var actions = "start the daemon. Then, in another terminal, import your order history and start the cockpit:"
        if webhookSetup != nil {
            steps.insert("rfmd receive\(config)", at: 1)
            actions.replace("in another terminal,", with: "in other terminals, receive the webhooks,")
        }
        if hasRecords {
            steps.insert(contentsOf: checks(inputs.filter(\.hasRecords)), at: 0)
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
}
