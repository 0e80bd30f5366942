// Runs `rfmd init` without a broker. Also checks that file-based commands accept a configuration with no brokers.
import Codec
import Delivery
import Foundation
import Model
import Rules
import Settings
import TestSupport
import Testing
import TextIO
import Webhooks
import Worker

@testable import Commands
@testable import Config
@testable import Offline
@testable import Setup

@Suite struct InitCommandTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func rfmd(_ arguments: String..., input: String = "") throws -> Command {
        try Command.run(try Repository.binary(), arguments, input: Data(input.utf8))
    }

    private func purchases(_ currencies: [String]) -> String {
        currencies.enumerated().map { index, currency in
            #"{"type":"purchase","event_id":"e\#(index)","customer_id":"c1","amount":"9.00","currency":"\#(currency)","occurred_at":"2025-01-01T00:00:00Z"}"#
                + "\n"
        }.joined()
    }

    #if SLOW_TESTS
    @Test func theFileIsValidAndKeepsTheStateBesideIt() throws {
        let path = folder.url("a $HOME \"#: b/new/shop.yaml").path
        let result = try rfmd("init", path, "--currency", "gbp", "--zone", "Europe/London", "--topic", "orders")
        try #require(result.status == 0, "\(result.errorText)")
        #expect(result.errorText.hasPrefix("Next: ") && result.errorText.contains("--send --fit"))
        let settings = try Configuration.load(path).settings
        #expect(settings.preset?.value == "adaptive" && settings.inputs.map(\.topic.value) == ["orders"])
        #expect(settings.money.currency.value == "GBP" && settings.time.zone.value == "Europe/London")
        let stem = try #require(resolvedPath(path)).dropLast(".yaml".count)
        #expect(settings.snapshots.folder.value == "\(stem)-snapshots")
        #expect(settings.cockpit.folder.value == "\(stem)-cockpit")
        #expect(settings.deliver.folder.value == "\(stem)-deliver")
        #expect(settings.listen?.value.hasPrefix("127.0.0.1:") == true)
    }

    @Test(arguments: ["query", "fit", "backtest"]) func aBrokerThatIsDownIsNamedAtOnce(command: String) throws {
        let (path, broker) = (folder.url("down.yaml").path, "127.0.0.1:\(try reservePort())")
        try #require(try rfmd("init", path).status == 0)
        let text = try String(contentsOfFile: path, encoding: .utf8)
        _ = try folder.write(text.replacing("localhost:9092", with: broker), to: "down.yaml")
        let result = try rfmd(command, "--config", path)
        #expect(result.status == 1 && result.errorText.contains("cannot connect to \(broker)"), "\(result.errorText)")
    }

    @Test(arguments: ["shopify", "woocommerce", "stripe", "segment", "rudderstack"])
    func aVendorsFormatGetsARouteWhoseSecretOnlyTheReceiverNeeds(format: String) throws {
        let path = folder.url("shop.yaml").path
        let output = try rfmd("init", path, "--format", format, "--topic", "hooks", "--zone", "UTC").outputText
        #expect(output.contains("https://YOUR-HOST/\(format)\n") && output.contains("shop-\(format).secret"))
        let configuration = try Configuration.load(path)
        #expect(configuration.rules.schema.attributes == [.init("marketing", .consent)])
        #expect(!configuration.version.contact.requiresConsent)
        #expect(configuration.receiveProblems().map(\.isUnavailable) == [true])
        try #require(
            FileManager.default.createFile(
                atPath: folder.url("shop-\(format).secret").path, contents: Data("whsec_0123456789abcdef\n".utf8),
                attributes: [.posixPermissions: 0o600]))
        let routes = try configuration.receiveRoutes(mayWait: false).routes.map {
            [$0.path, $0.topic, $0.kind.rawValue]
        }
        #expect(routes == [["/\(format)", "hooks", format]])
    }
    #endif

    @Test func aNewWooCommerceInputRemovesTrashedOrders() {
        let draft = ConfigurationDraft(brokers: "b", topics: ["t"], zone: "UTC", chosenFormat: "woocommerce")
        #expect(draft.text.contains("\n    trashed_orders: remove\n"))
        #expect(draft.webhookInstructions(configPath: "rfmd.yaml").contains("order.deleted, order.restored"))
    }

    @Test func theServicesFileHasMetricsAndTheFolderOfTheBackupsUnit() throws {
        let text = ConfigurationDraft(brokers: "b", topics: ["orders", "clicks"], zone: "UTC").text
        let settings = try Configuration.load(text: text, file: "rfmd.yaml", origin: .operatorFile).settings
        #expect(settings.inputs.map(\.topic.value) == ["orders", "clicks"] && settings.listen != nil)
        let unit = try Repository.text("systemd/rfmd-backup.service").firstMatch(of: /StateDirectory=(.*)/)
        #expect(try settings.backup.folder == "/var/lib/\(#require(unit).1)")
    }

    /// The command sees the temporary folder as /etc, in a mount namespace of its own.
    @Test(.enabled(if: geteuid() == 0)) func onlyThePackagesUnchangedExampleIsReplaced() throws {
        try FileManager.default.createDirectory(at: folder.url("etc/rfmd"), withIntermediateDirectories: true)
        let path = try folder.write(Repository.text("Config/rfmd.yaml"), to: "etc/rfmd/rfmd.yaml")
        func initialise(_ topic: String) throws -> Command {
            let script = #"mount --bind "$1" /etc && exec "$0" init /etc/rfmd/rfmd.yaml --zone UTC --topic "$2""#
            return try Command.run(
                "unshare", ["--mount", "sh", "-c", script, Repository.binary(), folder.url("etc").path, topic])
        }
        let first = try initialise("first")
        #expect(first.status == 0 && first.errorText.contains("systemctl enable --now rfmd"), "\(first.errorText)")
        #expect(try initialise("second").errorText.contains("already exists"))
        #expect(try Configuration.load(path, usesTopics: false).settings.inputs.map(\.topic.value) == ["first"])
    }

    @Test func theServicesRouteUsesACredential() {
        let draft = ConfigurationDraft(brokers: "b", topics: ["t"], zone: "UTC", chosenFormat: "shopify")
        #expect(draft.text.contains("secrets: [{ credential: shopify }]"))
    }

    @Test func theServicesSpoolIsInTheUnitsStateDirectory() throws {
        let draft = ConfigurationDraft(brokers: "b", topics: ["t"], zone: "UTC", chosenFormat: "woocommerce")
        #expect(draft.text.contains(/spool: \{ folder: "?\/var\/lib\/rfmd-receive"? \}/))
        #expect(try Repository.text("systemd/rfmd-receive.service").contains("\nStateDirectory=rfmd-receive\n"))
    }

    @Test func statePathsSuitTheFolder() throws {
        #expect(StatePaths(folder: "/etc/rfmd", name: "rfmd.yaml") == nil)
        #expect(StatePaths(folder: "/etc/rfmd/eu", name: "rfmd.yaml") == nil)
        #expect(StatePaths(folder: "/etc/rfmd2", name: "rfmd.yaml")?.socket == "/etc/rfmd2/rfmd-cockpit.socket")
        func socket(_ length: Int) -> String? {
            StatePaths(folder: "/" + String(repeating: "x", count: length), name: "a.yaml")?.socket
        }
        #expect(socket(89)?.utf8.count == 107)
        #expect(socket(90)?.hasPrefix("/tmp/rfmd-cockpit-") == true)
    }

    @Test func anExistingFileIsReportedBeforeAnyBrokerIsContacted() throws {
        let path = try folder.write("mine\n", to: "rfmd.yaml")
        let result = try rfmd("init", path, "--brokers", "127.0.0.1:1")
        #expect(result.status == 1 && result.errorText.contains("already exists"), "\(result.errorText)")
        #expect(try String(contentsOfFile: path, encoding: .utf8) == "mine\n")
    }

    @Test func aFileThatAppearsAfterTheCheckIsNotOverwritten() throws {
        let file = try NewConfigurationFile(folder.url("rfmd.yaml").path)
        let path = try folder.write("mine\n", to: "rfmd.yaml")
        #expect(throws: TextFailure.self) { try file.write("new\n", .terminal) }
        #expect(try String(contentsOfFile: path, encoding: .utf8) == "mine\n")
    }

    #if SLOW_TESTS
    @Test(
        arguments: [
            (["--brokers", "127.0.0.1:1"], 1, "cannot connect to 127.0.0.1:1: Connection refused"),
            (["--brokers", "PLAINTEXT://127.0.0.1:1, [::1]:1"], 1, "cannot connect to"),
            (["--brokers", "a b"], 64, "--brokers: 'a b' is not"), (["--topic", "a/b"], 64, "--topic: 'a/b' contains"),
            (["--name", "a/b"], 64, "--name: 'a/b' contains"),
            (["--format", "shopfy"], 64, "did you mean 'shopify'"),
            (["--zone", "London"], 64, "--zone: unknown time zone"),
            (["--currency", "pound"], 64, "--currency: 'POUND'"),
            (["--create-topic"], 64, "needs --brokers"), (["--schema"], 64, "cannot be combined with a file"),
        ] as [([String], Int32, String)])
    func aMistakeLeavesNoFile(options: [String], status: Int32, message: String) throws {
        let path = folder.url("rfmd.yaml").path
        let result = try Command.run(try Repository.binary(), ["init", path] + options)
        #expect(result.status == status && result.errorText.contains(message), "\(result.errorText)")
        #expect(!FileManager.default.fileExists(atPath: path))
    }
    #endif

    @Test func standardOutputHoldsOnlyTheConfigurationOrTheSchema() throws {
        let configuration = try Configuration.load(
            text: try rfmd("init", "-").outputText, file: "-", origin: .operatorFile)
        #expect(configuration.inputTopics == ["shop.events"])
        #expect(try rfmd("init", "--schema").outputText == Repository.text("Config/rfmd.schema.json"))
    }

    @Test func anInstalledSchemaIsNamedForEditors() throws {
        for name in ["bin", "share/rfmd"] {
            try FileManager.default.createDirectory(at: folder.url(name), withIntermediateDirectories: true)
        }
        let binary = folder.url("bin/rfmd").path
        _ = try Command.run("cp", [try Repository.binary(), binary])
        #expect(try !Command.run(binary, ["init", "-"]).outputText.contains("$schema"))
        let schema = try #require(resolvedPath(folder.write("{}", to: "share/rfmd/rfmd.schema.json")))
        #expect(
            try Command.run(binary, ["init", "-"]).outputText.contains("\n# yaml-language-server: $schema=\(schema)\n"))
    }

    // MARK: Files without Kafka

    #if SLOW_TESTS
    @Test(arguments: [("", "USD"), ("# nothing\n", "USD"), ("money: { currency: GBP }\n", "GBP")])
    func filesNeedNoKafkaAndNoInputs(text: String, currency: String) throws {
        let configuration = try folder.write(text, to: "rfmd.yaml")
        let events = try folder.write(purchases([currency]), to: "events.ndjson")
        let state = folder.url("shop.snapshot").path
        let results = [
            try rfmd("replay", "-c", configuration, "--state", state, events),
            try rfmd("query", "-c", configuration, "--state", state),
            try rfmd("explain", "-c", configuration, "--state", state, "c1"),
            try rfmd("whatif", configuration, "--state", state), try rfmd("fit", "-c", configuration, events),
            try rfmd("validate", configuration, "--sample", events),
        ]
        for result in results { #expect(result.status == 0, "\(result.errorText)") }
        // Programs parse replay's standard error, so the next step is suggested only at a terminal.
        #expect(!results[0].errorText.contains("Next:"))
    }
    #endif

    @Test(arguments: [["validate"], ["run"], ["cockpit"], ["query"], ["replay", "--topic", "t"], ["fit", "--list"]])
    func commandsThatUseKafkaStillRequireBrokersAndInputs(arguments: [String]) throws {
        let path = try folder.write("cockpit: { socket: \(folder.url("none").path) }\n", to: "rfmd.yaml")
        let result = try Command.run(try Repository.binary(), arguments + ["--config", path])
        #expect(result.status == 78 && result.errorText.contains("kafka.bootstrap: is required"), "\(result.errorText)")
        #expect(result.errorText.contains("inputs: at least one is required"))
    }

    @Test(.enabled(if: !FileManager.default.fileExists(atPath: "/etc/rfmd/rfmd.yaml")))
    func withoutAConfigurationAnotherCurrencyGetsAdvice() throws {
        #expect(try rfmd("replay", "-", input: purchases(["GBP", "USD"])).status == 0)
        for (command, count) in [("replay", 1), ("replay", 5_000), ("fit", 5_000), ("backtest", 5_000)] {
            let events = try folder.write(purchases(Array(repeating: "GBP", count: count)), to: "events.ndjson")
            let result = try rfmd(command, events)
            let lines = result.errorText.split(separator: "\n")
            #expect(result.status == 1 && lines.count <= 21)
            #expect(lines.last?.contains("run 'rfmd init --currency GBP'") == true, "\(result.errorText)")
        }
    }

    @Test func aNameGivesAnInstallationItsOwnGroupAndTopics() throws {
        func load(_ text: String) throws -> Configuration {
            try Configuration.load(text: text, file: "-", origin: .operatorFile)
        }
        func names(_ configuration: Configuration) -> [String] {
            let (outputs, settings) = (configuration.outputs, configuration.settings)
            let topics = outputs.allOutputs(ladders: configuration.possibleLadders, using: .all, hasIntake: true)
            return topics.map(\.topic) + [outputs.alerts, Configuration.eventsTopic(settings), settings.kafka.group]
        }
        let text = try rfmd("init", "-", "--name", "staging").outputText
        let (first, second) = (try load(rfmd("init", "-").outputText), try load(text))
        #expect(names(second) == names(first).map { "staging.\($0)" })
        #expect(second.settings.inputs.map(\.topic.value) == ["shop.events"])
        let renamed = try load(text.replacing("\noutputs:\n", with: "\noutputs:\n  topics: { tier: crm.tiers }\n"))
        #expect(renamed.outputs.topic(ofLadder: "tier") == "crm.tiers")
    }

    @Test func replaySuggestsAQueryOnceThereIsASnapshot() {
        #expect(ReplayCommand.nextStep(state: "my shop.snapshot").hasSuffix("rfmd query --state 'my shop.snapshot'"))
        #expect(ReplayCommand.nextStep(state: "customers.ndjson").hasPrefix("add --state shop.snapshot"))
    }
}
