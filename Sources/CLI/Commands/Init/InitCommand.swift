// `rfmd init` writes an initial configuration. With --brokers, it samples the topic to choose the format and the
// currency.
import Config
import Import
import ImportSending
import Model
import Options
import Settings
import Setup
import Tables
import TextIO

enum InitCommand {
    static func run(_ invocation: Invocation) throws {
        if invocation.flags.contains("schema") {
            guard invocation.givenOptions.count == 1, invocation.operands.isEmpty else {
                throw invocation.usageError(
                    "--schema prints to standard output and cannot be combined with a file or other options")
            }
            printOut(ConfigurationSchema.text)
            return
        }
        if invocation.flags.contains("create-topic") && invocation.value("brokers") == nil {
            throw invocation.usageError("--create-topic needs --brokers, such as --brokers localhost:9092")
        }
        if let name = invocation.value("format"), !BuiltInFormats.names.contains(name) {
            let hint = Spelling.hint(name, among: BuiltInFormats.names)
            let message = "--format: unknown format '\(name)'\(hint); 'rfmd formats' lists the formats"
            throw invocation.usageError(ShellText.escaped(message))
        }
        try write(invocation)
    }

    private static func write(_ invocation: Invocation) throws {
        var draft = ConfigurationDraft(
            brokers: invocation.value("brokers") ?? "localhost:9092", topic: invocation.value("topic") ?? "shop.events",
            zone: invocation.value("zone") ?? ZoneLoader.machineZone,
            chosenCurrency: invocation.value("currency")?.uppercased(),
            chosenFormat: invocation.value("format"), schemaPath: installedSchema())
        draft.name = invocation.value("name")
        let configuration = try load(draft, invocation)
        draft.receivesOptOuts =
            draft.webhookSetup != nil && configuration.settings.inputs[0].supplies(consent: "marketing")
        var createdTopic = false
        let file = try NewConfigurationFile(invocation.operands.first ?? NewConfigurationFile.defaultName)
        draft.state = file.state
        // A configuration on standard output may be meant for another machine.
        if file.path != nil { draft.port = ShopSetup.firstFreePort() }
        draft.exportedNames = try names(inExports: invocation.all("export"))
        if invocation.value("brokers") != nil {
            let sample = try TopicSample.read(configuration, createsTopic: invocation.flags.contains("create-topic"))
            if sample.hasInstallation {
                printError(TextTable.wrapped(draft.takeoverWarning, indent: 0) + "\n")
                guard invocation.agreesIfAsked("Is this configuration for the existing installation?") else {
                    throw invocation.failure("no configuration was written")
                }
            }
            (draft.isCompacted, createdTopic) = (sample.isCompacted, sample.isNew)
            draft.detection = try FormatDetection(
                sample, currency: configuration.settings.money.currency.value, zone: draft.zone,
                format: draft.chosenFormat)
        }
        _ = try load(draft, invocation)
        try file.write(draft.text, .terminal)
        let sentences =
            (createdTopic ? ["Created the topic '\(draft.topic)'."] : []) + draft.findings
            + (file.path.map { ["Wrote \($0)."] } ?? [])
        var report = sentences.map { TextTable.wrapped(ShellText.escaped($0), indent: 0) + "\n" }.joined()
        report += draft.webhookInstructions(configPath: file.path ?? NewConfigurationFile.defaultName)
        // If the configuration went to standard output, print the report to standard error to keep them apart.
        if file.path == nil { printError(report) } else { printOut(report) }
        if draft.guessesFormat, draft.detection != nil {
            let warning =
                "warning: the format is only a guess. Unless you will send native events, change the input's format "
                + "before the first start, or write the file again with an option such as --format shopify."
            printError(TextTable.wrapped(warning, indent: 0) + "\n")
        }
        NextStep.print(draft.nextSteps(path: file.path ?? NewConfigurationFile.defaultName))
    }

    /// Returns the well-known customer attributes and order dimensions found in these files or folders, or nil if there
    /// are no paths.
    private static func names(inExports paths: [String]) throws(TextFailure) -> PortraitSchema? {
        var schema = PortraitSchema()
        for path in paths {
            for table in try DiskFile.paths(at: path).tables {
                let file = try DiskFile(table)
                do throws(Refusal) { schema = schema.adding(try PortraitSchema(foundIn: file)) } catch {
                    throw TextFailure(text: "--export: \(error.message)")
                }
            }
        }
        return paths.isEmpty ? nil : schema
    }

    /// Loads a draft, and reports each of its problems as a usage error for the option that caused it.
    private static func load(_ draft: ConfigurationDraft, _ invocation: Invocation) throws -> Configuration {
        let options = [
            "kafka.bootstrap": "--brokers", "inputs[0].topic": "--topic", "time.zone": "--zone",
            "money.currency": "--currency", "outputs.prefix": "--name", "kafka.group": "--name",
        ]
        do throws(SettingsProblems) {
            return try Configuration.load(
                text: Array(draft.text.utf8), file: "", origin: .operatorFile, usesTopics: false)
        } catch {
            let lines = error.problems.map { problem in
                ShellText.escaped((options[problem.key].map { "\($0): " } ?? "") + problem.message)
            }
            throw invocation.usageError(lines.joined(separator: "\nrfmd init: "))
        }
    }

    /// Returns the path of the JSON Schema that was installed with this executable, if there is one.
    private static func installedSchema() -> String? {
        resolvedPath("\(Files.sharedFolder(ofExecutable: Files.executable))/\(ConfigurationSchema.fileName)")
    }
}
