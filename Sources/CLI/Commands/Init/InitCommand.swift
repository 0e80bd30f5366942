// `rfmd init` writes an initial configuration. With --brokers, it samples the topics to choose their formats or to draft
// their mappings, and asks about what the samples leave open.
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
        if invocation.value("message") != nil && invocation.value("proto") == nil {
            throw invocation.usageError("--message needs --proto, such as --proto shop.proto")
        }
        try write(invocation)
    }

    private static func write(_ invocation: Invocation) throws {
        let topics = invocation.all("topic")
        var draft = ConfigurationDraft(
            brokers: invocation.value("brokers") ?? "localhost:9092", topics: topics.isEmpty ? ["shop.events"] : topics,
            zone: invocation.value("zone") ?? ZoneLoader.machineZone,
            chosenCurrency: invocation.value("currency")?.uppercased(),
            chosenFormat: invocation.value("format"), schemaPath: installedSchema())
        (draft.name, draft.registry) = (invocation.value("name"), invocation.value("registry"))
        let protobuf = invocation.value("proto").map {
            TopicSample.ProtobufFile(path: absolutePath($0), message: invocation.value("message"))
        }
        for index in draft.inputs.indices { draft.inputs[index].protobuf = protobuf }
        let configuration = try load(draft, invocation)
        draft.receivesOptOuts =
            draft.webhookSetup != nil && configuration.settings.inputs[0].supplies(consent: "marketing")
        let file = try NewConfigurationFile(invocation.operands.first ?? NewConfigurationFile.defaultName)
        draft.state = file.state
        // A configuration on standard output may be meant for another machine.
        if file.path != nil { draft.port = ShopSetup.firstFreePort() }
        draft.exportedNames = try names(inExports: invocation.all("export"))
        let createdTopics =
            invocation.value("brokers") == nil ? [] : try sampleTopics(of: &draft, configuration, invocation)
        let terminal = invocation.flags.contains("yes") ? nil : Prompt()
        let wantsDirectReading = draft.canReadDirectly && terminal.map(choosesDirectReading) == true
        let unconfirmed = try interview(about: &draft, at: terminal)
        draft.readsDirectly = wantsDirectReading && draft.canReadDirectly
        _ = try load(draft, invocation)
        try file.write(draft.text, .terminal)
        let sentences =
            createdTopics.map { "Created the topic '\($0)'." } + draft.findings
            + (file.path.map { ["Wrote \($0)."] } ?? [])
        var report = try unconfirmed.map(draft.summary).filter { !$0.isEmpty }.map { "\($0)\n" }.joined()
        report += sentences.map { TextTable.wrapped(ShellText.escaped($0), indent: 0) + "\n" }.joined()
        report += draft.webhookInstructions(configPath: file.path ?? NewConfigurationFile.defaultName)
        // If the configuration went to standard output, print the report to standard error to keep them apart.
        if file.path == nil { printError(report) } else { printOut(report) }
        printError(unconfirmed.map { draft.inputs[$0].warnings }.joined())
        if draft.guessesFormat {
            let warning =
                "warning: the format is only a guess. Unless you will send native events, change the input's format "
                + "before the first start, or write the file again with an option such as --format shopify."
            printError(TextTable.wrapped(warning, indent: 0) + "\n")
        }
        NextStep.print(draft.nextSteps(path: file.path ?? NewConfigurationFile.defaultName))
    }

    /// Adds what each topic holds to the draft, and returns the topics that it has created.
    private static func sampleTopics(
        of draft: inout ConfigurationDraft, _ configuration: Configuration, _ invocation: Invocation
    ) throws -> [String] {
        var created: [String] = []
        for (index, topic) in draft.inputs.map(\.topic).enumerated() {
            var sample = try TopicSample.read(
                topic, of: configuration, createsTopic: invocation.flags.contains("create-topic"))
            if sample.hasInstallation && index == 0 {
                printError(TextTable.wrapped(draft.takeoverWarning, indent: 0) + "\n")
                guard invocation.agreesIfAsked("Is this configuration for the existing installation?") else {
                    throw invocation.failure("no configuration was written")
                }
            }
            if let warning = sample.shardWarning, index == 0 {
                printError(TextTable.wrapped("warning: \(warning)", indent: 0) + "\n")
            }
            // --proto is for those of the topics that are not JSON.
            if sample.holdsJSON { draft.inputs[index].protobuf = nil }
            sample.protobuf = draft.inputs[index].protobuf
            if sample.isNew { created.append(topic) }
            (draft.inputs[index].isCompacted, draft.inputs[index].partitions) = (sample.isCompacted, sample.partitions)
            draft.inputs[index].detection = try FormatDetection(
                sample, currency: configuration.settings.money.currency.value, zone: draft.zone,
                format: draft.chosenFormat)
        }
        try draft.relateTopics()
        return created
    }

    /// Returns the indexes of the inputs that the user has not confirmed. At the end of input, it asks no further.
    private static func interview(about draft: inout ConfigurationDraft, at terminal: Prompt?) throws -> [Int] {
        var terminal = terminal?.givingUp(afterSeconds: 60, andThen: "rfmd goes on as it does with --yes")
        var unconfirmed: [Int] = []
        for index in draft.inputs.indices {
            if let prompt = terminal, draft.inputs[index].needsConfirmation {
                if try InitInterview(prompt).confirm(input: index, of: &draft) { continue }
                terminal = nil
            }
            unconfirmed.append(index)
        }
        return unconfirmed
    }

    private static func choosesDirectReading(_ prompt: Prompt) -> Bool {
        let explanation =
            "Every topic is keyed by customer, so rfmd can read it directly, which takes a third of the processor time. "
            + "It can then neither merge a guest with their account nor erase a customer, until you add those keys."
        prompt.show(TextTable.wrapped(explanation, indent: 0) + "\n")
        return !prompt.agrees("Do you need merging or erasure?", suggestion: "yes")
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
            "kafka.bootstrap": "--brokers", "inputs.topic": "--topic", "time.zone": "--zone",
            "money.currency": "--currency", "outputs.prefix": "--name", "kafka.group": "--name",
            "schema_registry.url": "--registry", "inputs.protobuf.file": "--proto",
            "inputs.protobuf.message": "--message",
        ]
        do throws(SettingsProblems) {
            return try draft.load()
        } catch {
            let lines = error.problems.map { problem in
                let option = options[problem.key.replacing(/\[\d+\]/, with: "")]
                // A mistake in a .proto file has a place of its own.
                let place = problem.location.flatMap { $0.file == 0 ? nil : "\(problem.file):\($0.line):\($0.column)" }
                return ShellText.escaped(((place ?? option).map { "\($0): " } ?? "") + problem.message)
            }
            throw invocation.usageError(lines.joined(separator: "\nrfmd init: "))
        }
    }

    /// Returns the path of the JSON Schema that was installed with this executable, if there is one.
    private static func installedSchema() -> String? {
        resolvedPath("\(Files.sharedFolder(ofExecutable: Files.executable))/\(ConfigurationSchema.fileName)")
    }
}
