// Loads the configuration file given on the command line. If none was given and the default file is missing, explains
// what to do.
import Codec
import Config
import Glibc
import Options
import Processes
import Settings
import TextIO
import Topics
import Worker

extension Invocation {
    /// The value of --config, or else the default path.
    var configPath: String {
        let isLocal = command == "serve" || command == "add" && access(OptionTable.defaultServeConfig, F_OK) == 0
        return value("config") ?? (isLocal ? OptionTable.defaultServeConfig : OptionTable.defaultConfig)
    }

    /// Whether --config was omitted and the default file is missing.
    var lacksConfiguration: Bool { value("config") == nil && access(configPath, F_OK) != 0 && errno == ENOENT }

    /// Loads the configuration, and ends the command if it is missing or invalid.
    func configuration(usesTopics: Bool = true) throws -> Configuration {
        try requireConfigurationFile()
        return try Configuration.load(configPath, usesTopics: usesTopics)
    }

    /// Loads the configuration. If it is missing or invalid, prints the reason and returns nil.
    func loadedConfiguration(usesTopics: Bool = true, secrets: SecretReading = .all) -> Configuration? {
        do { try requireConfigurationFile() } catch { return nil }
        return loadConfiguration(configPath, usesTopics: usesTopics, secrets: secrets)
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
        guard lacksConfiguration else { return }
        let subject =
            command == "whatif" ? "the running configuration to compare against" : "your configuration"
        let hasLocalFile = access("rfmd.yaml", F_OK) == 0
        var choices = [["--config \(hasLocalFile ? "./rfmd.yaml" : "FILE")", "specifies \(subject)"]]
        let options = OptionTable.commands.first { $0.name == command }?.options.map(\.name) ?? []
        // Suggest --state only where it can replace a configuration. Saved lists and published fits (churn models) need
        // a configuration, and for `rfmd replay` --state names an output file.
        let needsConfiguration = !givenOptions.isDisjoint(with: ["list", "deliver", "apply", "restore"])
        if options.contains("state"), !["replay", "deliver"].contains(command), !needsConfiguration {
            choices.append([
                "--state FILE", "reads an event file, or a snapshot from 'rfmd replay --state NAME.snapshot'",
            ])
        }
        if !hasLocalFile {
            choices.append(["rfmd serve", "creates a configuration, and runs all of rfmd with it"])
            choices.append(["rfmd init", "creates a configuration for Kafka"])
        }
        choices.append(["rfmd explore FILE", "shows an order export in the cockpit, and needs no configuration"])
        printError(
            "rfmd \(command): no --config was given, and \(OptionTable.defaultConfig) does not exist\n"
                + TextTable.lines(choices).map { "  \($0)\n" }.joined())
        throw CommandExit(code: ExitCode.configuration)
    }
}
