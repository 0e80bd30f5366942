// Implements the --apply, --extend, --restore, --list and --scheduled options of `rfmd fit`. A fit is a churn model plus
// population statistics. It is published to a Kafka topic, and every daemon in the consumer group loads it from there.
// A scheduled fit that would move too many customers to another segment is "held back": it is published but not
// activated.
import Analysis
import Codec
import Config
import Glibc
import Model
import Options
import Processes
import Queries
import Refits
import Rules
import Settings
import TextIO
import Topics
import Worker

enum FitPublishing {
    /// Pairs the option that selects each action with the other options that the action accepts, apart from --config.
    private static let actions = [
        ("apply", ["from", "horizon"]), ("extend", []), ("restore", []), ("list", ["json"]), ("scheduled", []),
    ]

    /// Runs the action selected on the command line. Returns false if no action was selected.
    static func run(_ invocation: Invocation) throws -> Bool {
        guard let action = try action(invocation) else { return false }
        let horizon = try invocation.horizon()
        let step = try run(action, invocation, horizon: horizon)
        step.show(afterMachineOutput: ["scheduled", "extend"].contains(action) || invocation.flags.contains("json"))
        return true
    }

    private static func run(_ action: String, _ invocation: Invocation, horizon: Int64?) throws -> NextStep {
        let path = invocation.configPath
        if action == "scheduled", !ChildProcess.isChild, access(path, F_OK) != 0, errno == ENOENT {
            printNothingToDo("there is no configuration at \(path)")
            return NextStep("create a configuration", invocation.suggestedCommand(["init", path], keeping: []))
        }
        try invocation.requireConfigurationFile()
        // Load the configuration without secrets for this check, so that the systemd timer needs secrets only if the
        // rules use a fit or can be edited.
        var configuration = try Configuration.load(path, usesTopics: false)
        if action == "list" || configuration.rules.needsFit || configuration.settings.cockpit.allowsEditing {
            let file = try Configuration.load(path)
            configuration = try action == "list" ? file.withEdits() : rulesToFit(file)
        }
        if action != "list", !configuration.rules.needsFit {
            printNothingToDo("no rule in \(path) needs a fit")
            return NextStep(
                "see rules that use a fit", invocation.suggestedCommand(["presets", "adaptive"], keeping: []))
        }
        let fitFromFile = try invocation.value("from").map { try FitFile.load($0, for: configuration) }
        guard let topic = try VersionsTopic(configuration) else {
            let reason = "there is no topic '\(configuration.outputs.versions)' yet: start rfmd to create it"
            guard action == "scheduled" else { throw TextFailure(text: reason) }
            printNothingToDo(reason)
            return invocation.startStep(configuration.settings)
        }
        let publisher = FitPublisher(configuration, topic, .terminal) { printOut($0.text + "\n") }
        if action == "list" {
            let list = FitList(try topic.read().fits, configuration)
            printOut(invocation.flags.contains("json") ? list.json : list.text)
            return NextStep("see what a new fit would change", invocation.suggestedCommand(["fit"]))
        }
        if let id = invocation.value("restore") {
            try publisher.restore(id)
        } else if let fitFromFile {
            try publisher.activate(fitFromFile)
        } else if action == "apply" {
            try publisher.activateNewFit(horizon: horizon)
        } else if let reason = try action == "extend" ? publisher.extendFit() : publisher.refitIfDue() {
            printNothingToDo(reason)
        }
        return NextStep("see which fit is in force", invocation.suggestedCommand(["fit", "--list"]))
    }

    /// Returns the edited rules, including the edits that are left out only because they lack a fit.
    private static func rulesToFit(_ file: Configuration) throws(TextFailure) -> Configuration {
        guard file.settings.cockpit.allowsEditing else { return file }
        let published = try VersionsTopic.read(file)
        let latest = file.applying(published.edits.revisions.latestEdits).configuration
        let canRun = VersionCompatibility.problem(of: latest.compiled, after: file.compiled) == nil
        return canRun ? latest : file.edited(by: published).configuration
    }

    private static func action(_ invocation: Invocation) throws -> String? {
        let given = invocation.givenOptions
        guard let (action, options) = actions.first(where: { given.contains($0.0) }) else {
            if given.contains("from") { throw invocation.usageError("--from needs --apply") }
            return nil
        }
        if !invocation.operands.isEmpty {
            throw invocation.usageError(
                "--\(action) takes no event files: first save a fit from them with '--output FILE', then use '--apply --from FILE'"
            )
        }
        if let other = given.subtracting(options + [action, "config"]).min() {
            throw invocation.usageError("--\(action) and --\(other) cannot be combined")
        }
        if given.isSuperset(of: ["from", "horizon"]) {
            throw invocation.usageError("--from and --horizon cannot be combined")
        }
        return action
    }

    private static func printNothingToDo(_ reason: String) { printOut("Nothing to do: \(reason).\n") }
}
