// `rfmd validate` checks a configuration, lists its Kafka requirements, and shows how an input's records are mapped.
import Codec
import Config
import Daemon
import Folders
import Glibc
import Model
import Offline
import Options
import Processes
import Repairs
import Rules
import Settings
import Setup
import TextIO
import Topics
import Worker

struct ValidateCommand {
    private let path: String
    private let configuration: Configuration
    private let input: OfflineInput
    /// The maximum number of records to inspect.
    private static let maxRecords = 1_000
    /// This many records at the start are always shown, even if they resemble earlier ones.
    private static let alwaysShownCount = 3

    static func run(_ invocation: Invocation) throws -> Int32 {
        let path = invocation.configPath
        let (sample, topic) = (invocation.value("sample"), invocation.value("topic"))
        if sample != nil && topic != nil {
            throw invocation.misuse("use either --sample FILE or --topic TOPIC, not both")
        }
        if invocation.value("input") != nil && sample == nil && topic == nil {
            throw invocation.misuse("--input needs --sample or --topic: it selects the mapping for their records")
        }
        if let flag = ["acls", "connect"].first(where: invocation.flags.contains), sample != nil || topic != nil {
            throw invocation.misuse("--\(flag) cannot be combined with --sample or --topic")
        }
        // Only --topic and --connect depend on the brokers, so only then must all secrets be readable.
        let secrets: SecretReading = topic == nil && !invocation.flags.contains("connect") ? .available : .all
        try invocation.requireConfigurationFile()
        guard let configuration = loadConfiguration(path, usesTopics: sample == nil, secrets: secrets) else {
            if (try? Configuration.load(path, usesTopics: false))?.settings.address.isEmpty == true {
                printError(
                    "\(path) is sufficient for the commands that work on files: explore, replay, fit, backtest, suggest, "
                        + "and query and explain with --state.\n")
            }
            return ExitCode.configuration
        }
        let passed = UnitCredentials.locations(
            in: configuration.settings, invocation.installation(configuration.settings))
        func report(_ problems: [Configuration.DestinationProblem], note: String) -> Bool {
            Self.report(
                problems.filter { !$0.isUnavailable || !passed.map(Optional.some).contains($0.problem.location) },
                note: note)
        }
        let warnings = configuration.validationWarnings.filter { !passed.contains($0.location) }
        let warningAdvice = warnings.map { Advice(text: $0.message, location: $0.location, key: $0.key) }
        let destinationAdvice = configuration.settings.destinations.flatMap(configuration.destinationAdvice)
        let bodyAdvice = configuration.settings.bodyWarnings.map {
            Advice(text: $0.text, location: $0.location, key: "destinations.body")
        }
        printError(configuration.text(of: warningAdvice + configuration.advice + destinationAdvice + bodyAdvice))
        if sample == nil && topic == nil {
            let canDeliver = report(
                configuration.destinationProblems(), note: "could not be checked, but the sender needs it")
            let canReceive = report(configuration.receiveProblems(), note: "matters only to the receiver")
            let canPull = report(configuration.pullProblems(), note: "matters only to the daemon")
            guard canDeliver && canReceive && canPull else { return ExitCode.configuration }
            configuration.printOrphanWarnings()
            guard let (edits, hasFit) = checkBrokers(configuration, invocation) else { return ExitCode.failure }
            let fit = hasFit ? "" : fitNote(configuration)
            let requirements = requirements(configuration, areWanted: invocation.flags.contains("acls"))
            printOut("\(path): ok\n\(changeNote(configuration))\(edits)\(fit)\(requirements)")
            daemonStep(configuration, invocation).show()
            return ExitCode.success
        }
        let topics = configuration.inputTopics
        let name = invocation.value("input") ?? topic ?? topics[0]
        guard let input = configuration.input(name) else {
            let option = invocation.value("input") == nil ? "--topic" : "--input"
            let advice =
                option == "--topic" ? ". Name one of them with --input to read the topic with that input's mapping" : ""
            throw invocation.misuse(
                "\(option): '\(name)' is not a configured input; the inputs are \(topics.sorted().joined(separator: ", "))\(advice)"
            )
        }
        let validate = ValidateCommand(path: path, configuration: configuration, input: input)
        if let sample { try validate.inspect(file: sample) } else { try validate.inspect(topic: topic ?? name) }
        var step = daemonStep(configuration, invocation)
        if let sample, sample != "-" {
            let command = invocation.suggestedCommand(
                ["explore", "--config", path], keeping: ["input"], operands: [sample])
            step = NextStep("see these customers in the cockpit", command)
        }
        NextStep("if the records are read as you expect, \(step.purpose)", step.command).show()
        return ExitCode.success
    }

    private static func requirements(_ configuration: Configuration, areWanted: Bool) -> String {
        if configuration.settings.ownsAllTopics {
            return areWanted ? "\nWith 'data', rfmd creates all topics itself, and needs no ACLs.\n" : ""
        }
        // Scripts read the topics and ACLs from standard output. At a terminal they would bury the verdict.
        return areWanted || isatty(STDOUT_FILENO) != 1
            ? KafkaRequirements(configuration).text
            : "\nAdd --acls to list the topics that rfmd creates and the ACLs that it needs.\n"
    }

    /// A paragraph on the cockpit's edits, which may be empty, and whether a fit is known to be in force.
    private typealias Published = (edits: String, hasFit: Bool)

    /// Returns nil if the daemon would refuse to start with the existing topics, or if --connect cannot check them.
    private static func checkBrokers(_ configuration: Configuration, _ invocation: Invocation) -> Published? {
        let allowsEditing = configuration.settings.cockpit.allowsEditing
        let (path, isRequired) = (invocation.configPath, invocation.flags.contains("connect"))
        // --acls must work before the ACLs are granted.
        guard isRequired || !invocation.flags.contains("acls") && RunningService.isInstalled(configuration, at: path)
        else { return (allowsEditing ? "\nAdd --connect to list the cockpit's edits.\n" : "", false) }
        func refuse(_ reason: String) -> Published? {
            printError("\(path): rfmd would refuse to start: \(reason)\n")
            return nil
        }
        switch StartCheck.run(configuration) {
        case .passed(let warnings):
            for warning in warnings { printError("\(path): warning: \(warning)\n") }
            do {
                let published = try VersionsTopic.read(configuration)
                if let reason = configuration.problem(withEdits: published) { return refuse(reason) }
                let client = configuration.brokers(instance: "validate")
                if allowsEditing,
                    let reason = try client.ask(CommittedRules(comparedTo: configuration, client)).droppedCampaigns
                {
                    return refuse(reason)
                }
                let lines = EditsCommand.list(published, configuration)
                let hasFit = published.fits.inForce(for: configuration.compiled) != nil
                return (lines.isEmpty ? "" : "\n\(lines.joined(separator: "\n"))\n", hasFit)
            } catch { return (allowsEditing ? "\nThe cockpit's edits cannot be read: \(error.text)\n" : "", false) }
        case .refused(let refusal):
            guard let loss = refusal.loss else { return refuse(refusal.reason) }
            let repair = RepairChoice.finder(configuration, invocation)(loss, true)
            return refuse("\(refusal.reason)\n\n\(repair.text.dropLast())")
        case .unavailable(let reason):
            printError("\(path): \(isRequired ? "" : "warning: ")the topics were not checked: \(reason)\n")
            return isRequired ? nil : ("", false)
        }
    }

    /// Prints the problems of destinations, routes or pulls, and returns false if any is an error. Where this user
    /// cannot read the secret, the problem is a warning with `note`.
    private static func report(_ problems: [Configuration.DestinationProblem], note: String) -> Bool {
        for (problem, isUnavailable) in problems {
            guard isUnavailable, let location = problem.location else {
                printError("\(problem.description)\n")
                continue
            }
            printError(
                "\(problem.file):\(location.line):\(location.column): warning: \(problem.key): \(note): "
                    + "\(ShellText.escaped(problem.message))\n")
        }
        return problems.allSatisfy(\.isUnavailable)
    }

    /// Returns the suggested next step for a valid configuration.
    private static func daemonStep(_ configuration: Configuration, _ invocation: Invocation) -> NextStep {
        guard invocation.isDaemonRunning else { return invocation.startStep(configuration.settings) }
        return NextStep(
            "preview what a reload of the running daemon would change",
            invocation.suggestedCommand(["whatif"], operands: [invocation.configPath]))
    }

    /// Returns a paragraph that lists the changed declarations, playbooks and destinations. Returns an empty
    /// string if there are no known changes.
    private static func changeNote(_ configuration: Configuration) -> String {
        let lines = configuration.portraitChanges.map { "  \(TextTable.wrapped($0.text, indent: 2))\n" }
        return lines.isEmpty
            ? "" : "\nChanges from the configuration that the daemon last used:\n\n\(lines.joined())"
    }

    /// Returns a paragraph that explains why the rules need a fit (the result of `rfmd fit`). Returns an empty string
    /// if they do not need one.
    private static func fitNote(_ configuration: Configuration) -> String {
        let rules = configuration.rules
        guard rules.needsFit else { return "" }
        let needs = [
            rules.needsModel ? "the churn model" : nil, rules.statistics.isEmpty ? nil : "population statistics",
        ]
        let text =
            "These rules need a fit, because they use \(needs.compactMap { $0 }.joined(separator: " and ")). rfmd makes "
            + "it by itself, at the first start and for a reload (docs/rules/model.md)."
        return "\n\(TextTable.wrapped(text, indent: 0))\n"
    }

    private func inspect(file: String) throws(TextFailure) {
        let option = input.topic == configuration.inputTopics[0] ? "" : "--input \(ShellText.word(input.topic)) "
        let fileRecords = FileRecords(
            [file], input, command: "rfmd validate \(ShellText.word(path)) \(option)--sample", config: path)
        try inspectRecords([fileRecords], "'\(file)'")
    }

    private func inspect(topic: String) throws(TextFailure) {
        let live = try LiveTopics(configuration, .terminal)
        defer { live.close() }
        try inspectRecords(
            try live.records(of: topic, limit: ValidateCommand.maxRecords, areLatest: true), "the topic '\(topic)'")
    }

    // MARK: Inspecting records

    private func inspectRecords(_ sources: [any OfflineRecords], _ name: String) throws(TextFailure) {
        let summary = SampleSummary(configuration, input)
        printOut("\(name), read as the input '\(input.topic)'\n")
        // Merge the partitions by timestamp, so that a refund follows its order even if they are in different
        // partitions.
        var next: [OfflineRecord?] = []
        for source in sources { next.append(try source.next()) }
        while summary.recordCount < ValidateCommand.maxRecords {
            let first = next.indices.filter { next[$0] != nil }.min {
                next[$0]?.timestamp ?? 0 < next[$1]?.timestamp ?? 0
            }
            guard let first, let record = next[first] else { break }
            let (reports, isNew) = try summary.add(record)
            if isNew || summary.recordCount <= ValidateCommand.alwaysShownCount { show(record, reports) }
            next[first] = try sources[first].next()
        }
        if summary.recordCount == 0 { throw TextFailure(text: "\(name) holds no records") }
        if summary.eventCount > 0 { printOut("\n\(summary.finish())") }
        printOut("\n\(summary.recordCount.counted("record")):\n\(summary.counts(onlyLeftOut: false))")
        let inspector = summary.inspector
        advise(inspector)
        printOut(configuration.overlapAdvice(for: input.topic, payments: inspector.payments))
        printOut(inspector.patterns.advice)
        if summary.eventCount == 0 { throw TextFailure(text: "none of these records can be used") }
    }

    private func show(_ record: OfflineRecord, _ reports: [RecordReport]) {
        var text = "\n\(record.origin.file == nil ? record.location : "line \(record.line)")\n"
        for report in reports {
            switch report.outcome {
            case .skipped: text += ValidateCommand.line("skipped", report.explanation)
            case .rejected: text += ValidateCommand.line("rejected", report.explanation)
            case .event:
                for line in report.lines {
                    let name = TextTable.padded(line.name, 8)
                    let (value, jsonPath) = (ShellText.escaped(line.value), ShellText.escaped(line.path))
                    let whole = "  \(name)  \(TextTable.padded(value, 32))  \(jsonPath)"
                    if jsonPath.isEmpty {
                        text += "  \(name)  \(value)\n"
                    } else if whole.count <= TextTable.width {
                        text += "\(whole)\n"
                    } else {
                        text += "  \(name)  \(value)\n" + ValidateCommand.line("", jsonPath)
                    }
                }
            }
        }
        printOut(text)
    }

    private static func line(_ name: String, _ text: String) -> String {
        "  \(TextTable.padded(name, 8))  \(TextTable.wrapped(ShellText.escaped(text), indent: 12))\n"
    }

    // MARK: Advice

    /// Prints suggested changes to the configuration. If the records cannot be read directly, it shows where to enable
    /// the intake (the mapping and repartition stage).
    private func advise(_ inspector: RecordInspector) {
        let written = configuration.settings.inputs.first { $0.topic.value == input.topic }
        guard input.source == nil else {
            return printOut(MappingAdvice(inspector, role: written?.formatRole).text)
        }
        var reason: String?
        if let mismatch = inspector.firstKeyMismatch {
            reason =
                "\(inspector.keyMismatches.counted("record has", "records have")) a key that is not the customer id. For example, the key is '\(mismatch.key)' and the customer is '\(mismatch.customer)'."
        } else if let need = IntakeReason.allCases.first(where: { inspector.intakeNeeds[$0] != nil }) {
            let count = inspector.intakeNeeds[need] ?? 0
            reason =
                "\(count.counted("record")) cannot be read directly: \(need.explanation)."
        }
        if let reason {
            let text =
                "\(reason) Such records need the intake. Add this line to the input (\(path):\(written?.topic.location.line ?? 1)):"
            printOut(MappingAdvice.advice(text, "intake: true"))
        } else if inspector.unknownKeys > 0 && !configuration.settings.ownsAllTopics {
            let text =
                "The file has no record keys. In Kafka, each record's key must be its customer id; use --topic to check. If the keys differ, add this line to the input: intake: true"
            printOut("\n\(TextTable.wrapped(text, indent: 0))\n")
        }
    }
}
