// Loads the configuration that --config names or that `ShopSearch` finds. If there is none, explains what to do.
import Codec
import Config
import Folders
import Glibc
import Model
import Options
import Processes
import Settings
import Setup
import Synchronization
import TextIO
import Topics
import Worker

extension Invocation {
    /// The search runs once, so that a file that appears later does not redirect a running command.
    private static let shops = ShopSearch()
    private static let hasNamedChoice = Atomic(false)

    /// The value of --config, or else the path that the search has found.
    var configPath: String { value("config") ?? Self.shops.path(for: command) }

    /// Whether the search has found any configuration but the package's example.
    var findsShop: Bool { !Self.shops.isEmpty }

    /// The configuration of a command that only reads files, or nil for the built-in defaults. Such a command does not
    /// search, so that a script gives the same result in every folder.
    var configPathForFiles: String? {
        let isMissing = access(OptionTable.defaultConfig, F_OK) != 0 && errno == ENOENT
        return value("config") ?? (isMissing ? nil : OptionTable.defaultConfig)
    }

    /// Says once which file a command without --config uses, if there are other shops or none.
    func nameChoice(_ path: String?, needsShop: Bool) {
        guard value("config") == nil, !Self.hasNamedChoice.exchange(true, ordering: .relaxed) else { return }
        if needsShop, Self.shops.isEmpty, let path {
            printError("Found no shop, only the example \(path). Run this in your shop's folder, or add --config.\n")
        }
        printError(Self.shops.notice(using: path))
    }

    /// Whether --config was omitted, the default file is missing, and no running shop has accepted it before.
    var lacksConfiguration: Bool {
        value("config") == nil && access(configPath, F_OK) != 0 && errno == ENOENT
            && AcceptedFiles.find(for: configPath) == nil
    }

    /// Whether the command works on a running shop. The others try out, apply or replace the file on the disk.
    private var worksOnRunningShop: Bool {
        switch command {
        case "status", "top", "backup", "undo", "erase", "merge", "resume", "dlq", "topic", "campaigns": true
        case "import": !flags.isDisjoint(with: ["send", "dry-run"])
        case "query", "explain": value("state") == nil
        case "report": value("state") == nil && operands.isEmpty
        case "cockpit": !operands.isEmpty
        case "deliver": !operands.isEmpty && operands[0] != "test"
        default: false
        }
    }

    /// Makes the command load what a running `rfmd serve` has accepted, whatever the file says by now.
    func useAcceptedConfiguration() {
        guard worksOnRunningShop, !ChildProcess.isChild, let files = AcceptedFiles.find(for: configPath) else { return }
        if Files.bytes(of: configPath, stoppingAfter: Limits.configurationBytes) != files.texts[configPath] {
            printError(
                "Using the configuration that the running rfmd has accepted, which differs from \(configPath).\n")
        }
        files.inherit()
    }

    /// Loads the configuration, and ends the command if it is missing or invalid.
    func configuration(usesTopics: Bool = true) throws -> Configuration {
        try requireConfigurationFile()
        return try Configuration.load(configPath, usesTopics: usesTopics)
    }

    /// Adds the running group's edits to `file`, unless the command works on --state. Commands that ask the cockpit
    /// need no access to Kafka, so a failure is only a warning.
    func addingEdits(to file: Configuration) -> Configuration {
        guard file.settings.cockpit.allowsEditing, value("state") == nil else { return file }
        do {
            let published = try VersionsTopic.read(Configuration.load(configPath))
            for edit in file.overriddenEdits(in: published.edits) {
                printError("The file overrides the cockpit's edit of \(edit.object.title).\n")
            }
            for edit in OverrideChanges(published.edits, under: file).returning {
                printError("The file brings back the cockpit's overridden edit of \(edit.object.title).\n")
            }
            return file.edited(by: published).configuration
        } catch {
            let reason = (error as? SettingsProblems)?.problems.first?.message ?? failureText(error)
            printError("rfmd \(command): warning: using the file's rules without the cockpit's edits: \(reason)\n")
            return file
        }
    }

    /// Ends the command with advice if it has no configuration file to read.
    func requireConfigurationFile() throws {
        nameChoice(lacksConfiguration ? nil : configPath, needsShop: true)
        guard lacksConfiguration else { return }
        let subject =
            command == "whatif" ? "the running configuration to compare against" : "your configuration"
        var choices = [["--config FILE", "specifies \(subject)"]]
        let options = OptionTable.commands.first { $0.name == command }?.options.map(\.name) ?? []
        // Suggest --state only where it can replace a configuration. Saved lists and published fits (churn models) need
        // a configuration, and for `rfmd replay` --state names an output file.
        let needsConfiguration = !givenOptions.isDisjoint(with: ["list", "deliver", "apply", "restore"])
        if options.contains("state"), !["replay", "deliver"].contains(command), !needsConfiguration {
            choices.append([
                "--state FILE", "reads an event file, or a snapshot from 'rfmd replay --state NAME.snapshot'",
            ])
        }
        choices.append(["rfmd serve", "creates a configuration, and runs all of rfmd with it"])
        choices.append(["rfmd init", "creates a configuration for Kafka"])
        choices.append(["rfmd explore FILE", "shows an order export in the cockpit, and needs no configuration"])
        printError(
            "rfmd \(command): no --config was given, and \(OptionTable.defaultConfig) does not exist, nor does ./rfmd.yaml\n"
                + TextTable.lines(choices).map { "  \($0)\n" }.joined())
        throw CommandExit(code: ExitCode.configuration)
    }
}
