// `rfmd add` puts a source or a destination into the configuration, and has the running services apply it.
import Config
import Delivery
import Model
import Options
import Processes
import Settings
import Setup
import TextIO
import Webhooks

enum AddCommand {
    private static let wooCommerceOptions = ["key-file", "anonymised", "status"]
    private static let sqlOptions = ["query-file", "ids"]
    private static let sourceKinds =
        Set(BuiltInFormats.names + ReceiveRoute.Kind.allCases.map(\.rawValue) + Addition.sqlKinds + ["mapped"]).sorted()
    private static let sourceOptions = ["topic", "signed", "yes"]
    private static let destinationKinds = KindName.configurable.map(\.name)
    private static let destinationOptions = ["url", "url-file", "site-id-file", "to", "header", "header-file"]

    static func run(_ given: Invocation) throws {
        try checkUsage(given)
        var invocation = given
        // The commands that are suggested have another default.
        if invocation.configPath != OptionTable.defaultConfig {
            (invocation.values["config"], invocation.repeated["config"]) = (given.configPath, [given.configPath])
        }
        try invocation.requireConfigurationFile()
        var request = invocation.addition
        request.query = try invocation.readQuery()
        let change = try request.perform(for: TerminalAdditionCaller(invocation: invocation), .terminal)
        let (configuration, name) = (change.configuration, change.name)
        let subject = "the \(invocation.operands[0]) '\(name)'"
        let outcome =
            change.hasChangedFile || change.hasEnteredLostSecret
            ? "Saved \(subject) in \(invocation.configPath)."
            : "\(invocation.configPath) already has \(subject). To add another, give it a --name."
        printSentences([outcome] + change.notes)
        printOut(change.instructions)
        printAdvice(configuration, invocation)
        let isApplied = try apply(change, invocation)
        if isApplied, let topic = change.newPull { _ = FirstPull.report(on: topic, configuration) }
        if request.destination?.isMarketing == true {
            NextStep(
                "once your history is in, send the existing customers",
                invocation.suggestedCommand(["deliver", "sync", name])
            ).show()
        }
    }

    static func printSentences(_ sentences: [String]) {
        printOut(sentences.map { TextTable.wrapped(ShellText.escaped($0), indent: 0) + "\n" }.joined())
    }

    private static func foreignOptions(of kind: String, isSource: Bool) -> Set<String> {
        guard isSource else { return Set(sourceOptions + wooCommerceOptions + sqlOptions) }
        let others = Set(destinationOptions + wooCommerceOptions + sqlOptions)
        if kind == "woocommerce" { return others.subtracting(wooCommerceOptions + ["url"]) }
        guard Addition.sqlKinds.contains(kind) else { return others }
        return others.subtracting(sqlOptions + ["url", "url-file"]).union(["signed", "secret-file"])
    }

    private static func checkUsage(_ invocation: Invocation) throws {
        let what = invocation.operands[0]
        guard ["source", "destination"].contains(what) else {
            throw invocation.misuse("expected 'source KIND' or 'destination KIND', such as 'source woocommerce'")
        }
        let kinds = what == "source" ? sourceKinds : destinationKinds
        let kind = invocation.operands.dropFirst().first ?? ""
        guard kinds.contains(kind) else {
            throw invocation.usageError(
                "expected a kind of \(what)\(Spelling.hint(kind, among: kinds)): \(kinds.joined(separator: ", "))")
        }
        let foreign = foreignOptions(of: kind, isSource: what == "source")
        if let option = invocation.givenOptions.intersection(foreign).min() {
            throw invocation.usageError("--\(option) does not apply to a \(what) of the kind \(kind)")
        }
        try invocation.checkAnswers()
        guard DestinationSettings.isValid(name: invocation.value("name") ?? kind) else {
            throw invocation.usageError("--name expects up to 64 letters, digits, '-' and '_', such as shop-de")
        }
        if invocation.all("header").count > 1 && invocation.all("header-file").contains(where: { $0 != "-" }) {
            throw invocation.usageError("several headers need --header-file -, with one value a line")
        }
        if let signed = invocation.value("signed"), ReceiveRoute.Kind(rawValue: signed) == nil {
            let kinds = ReceiveRoute.Kind.allCases.map(\.rawValue).joined(separator: ", ")
            throw invocation.usageError("--signed expects one of \(kinds)")
        }
    }

    /// Prints the advice, each with the command that follows it if it has a setting.
    private static func printAdvice(_ configuration: Configuration, _ invocation: Invocation) {
        for advice in configuration.advice {
            printError(configuration.text(of: [advice]))
            guard !advice.settings.isEmpty, let subject = arguments(forSubjectOf: advice) else { continue }
            let sets = advice.settings.flatMap {
                ["--set", "\(advice.input == nil ? "top." : "")\($0.key)=\($0.value)"]
            }
            let command = invocation.suggestedCommand(["add"] + subject + sets)
            printError("To set that, run:\n  \(command)\n")
        }
    }

    /// Returns the arguments that repeat the source or the destination which the advice is about.
    private static func arguments(forSubjectOf advice: Advice) -> [String]? {
        if let destination = advice.destination {
            let (kind, name) = (destination.kind.name, destination.name.value)
            return ["destination", kind] + (name == kind ? [] : ["--name", name])
        }
        guard let input = advice.input else { return nil }
        let kind = sourceKinds.contains(input.formatName) ? input.formatName : "bearer"
        return ["source", kind, "--topic", input.topic.value]
    }

    // MARK: Applying

    /// Returns true if a running `rfmd serve` has taken the change. Otherwise it says how to apply it.
    private static func apply(_ change: Addition.Outcome, _ invocation: Invocation) throws -> Bool {
        let configuration = change.configuration
        let servers = RunningService.all(.daemon, reading: invocation.configPath).filter(\.isServe)
        for server in servers {
            do throws(TextFailure) {
                try ReloadCommand.requireStarted(server.process)
                try ReloadCommand.reload(server.process)
            } catch {
                let exit = invocation.failure("the file is saved, but rfmd has not applied it: \(error.text)")
                NextStep("once that is solved, apply it", invocation.suggestedCommand(["reload"])).show()
                throw exit
            }
            printError("rfmd (process \(server.process)) has applied the configuration.\n")
        }
        if !servers.isEmpty { return true }
        let installation = invocation.installation(configuration.settings)
        if installation.isServe && !invocation.isDaemonRunning {
            invocation.startStep(configuration.settings).show()
            return false
        }
        let restartsDaemon = !configuration.keysRequiringRestart(after: change.before).isEmpty
        let role: RunningService.Role? =
            invocation.operands[0] == "destination"
            ? .sender : change.isPull || configuration.settings.receive.routes.isEmpty ? nil : .receiver
        let steps =
            installation == .units
            ? unitCommands(for: role, restartsDaemon: restartsDaemon)
            : processCommands(for: role, restartsDaemon: restartsDaemon, invocation)
        NextStep("apply the change", steps.joined(separator: "\n  ")).show()
        return false
    }

    /// The receiver comes first, so that it stores the new webhooks while the daemon restarts.
    private static func unitCommands(for role: RunningService.Role?, restartsDaemon: Bool) -> [String] {
        let daemon = ["systemctl \(restartsDaemon ? "restart" : "reload-or-restart") rfmd"]
        guard let unit = role?.unit else { return daemon }
        let other = ["systemctl enable \(unit)", "systemctl reload-or-restart \(unit)"]
        return role == .receiver ? other + daemon : daemon + other
    }

    private static func processCommands(for role: RunningService.Role?, restartsDaemon: Bool, _ invocation: Invocation)
        -> [String]
    {
        func isRunning(_ role: RunningService.Role) -> Bool {
            !RunningService.all(role, reading: invocation.configPath).isEmpty
        }
        let run = invocation.suggestedCommand(["run"])
        var steps =
            !isRunning(.daemon) ? [run] : restartsDaemon ? ["\(run)    # after stopping the running daemon"] : []
        if !restartsDaemon && isRunning(.daemon) || role.map(isRunning) == true {
            steps.append(invocation.suggestedCommand(["reload"]))
        }
        if let role, !isRunning(role) {
            steps.append(invocation.suggestedCommand([role == .sender ? "deliver" : "receive"]))
        }
        return steps
    }
}
