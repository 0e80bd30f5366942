// `rfmd deliver` checks its command line, and runs the sender or a subcommand. The sender is the process that passes
// rfmd's events on to destinations: webhooks, chats and marketing systems.
import Config
import Delivery
import Folders
import Glibc
import Hosting
import Model
import Options
import Processes
import SenderService
import Settings
import Setup
import TextIO
import Threads

struct DeliverCommand {
    let invocation: Invocation
    let configuration: Configuration

    /// Each subcommand's operand syntax, allowed operand count, and options other than `--config`.
    private static let subcommands: [String: (operands: String, count: ClosedRange<Int>, options: Set<String>)] = [
        "test": ("NAME", 1...1, ["to"]), "sync": ("NAME", 1...1, []), "status": ("", 0...0, ["json"]),
        "list": ("[NAME]", 0...1, ["all", "json", "state", "since"]), "show": ("NAME NUMBER", 2...2, ["json"]),
        "retry": ("NAME [NUMBER...|--all]", 1...Int.max, ["all", "state", "since", "dry-run"]),
        "discard": ("NAME NUMBER...|--all|--orphaned", 1...Int.max, ["all", "state", "since", "dry-run", "orphaned"]),
        "move": ("OLD_NAME NEW_NAME", 2...2, []),
    ]

    static func run(_ invocation: Invocation) throws -> Int32 {
        try checkUsage(invocation)
        guard let subcommand = invocation.operands.first else {
            let sender = SenderProcess(on: ProcessHost())
            let configuration = try invocation.configuration()
            configuration.settings.log.apply()
            invocation.warnOfLostFiles(of: .sender, configuration)
            return sender.run(configuration)
        }
        var configuration = try invocation.configuration(usesTopics: false)
        if ["test", "sync"].contains(subcommand) { configuration = invocation.addingEdits(to: configuration) }
        let command = DeliverCommand(invocation: invocation, configuration: configuration)
        let named = configuration.settings.destinations.first { $0.name.value == invocation.operands.dropFirst().first }
        if !["test", "status"].contains(subcommand) && named?.kind != .postgres {
            try command.requireActiveSender()
        }
        switch subcommand {
        case _ where named?.kind == .postgres:
            try command.runForTable(subcommand)
            command.senderStep.show()
        case "test":
            try command.test()
            command.senderStep.show()
        case "sync": try command.sync()
        case "status": try command.status()
        case "move": try command.move()
        case "discard" where invocation.flags.contains("orphaned"): try command.discardOrphaned()
        default: try QueueReview(command).run(subcommand)
        }
        return ExitCode.success
    }

    private static func checkUsage(_ invocation: Invocation) throws {
        let given = invocation.givenOptions.subtracting(["config"])
        guard let name = invocation.operands.first else {
            if let option = given.min() { throw invocation.usageError("--\(option) needs a subcommand, such as list") }
            return
        }
        guard let subcommand = subcommands[name] else {
            throw invocation.usageError(
                "unknown subcommand '\(name)': expected test, status, list, show, retry, discard, move or sync")
        }
        guard subcommand.count.contains(invocation.operands.count - 1) else {
            throw invocation.usageError(
                subcommand.operands.isEmpty ? "\(name) takes no operands" : "expected \(name) \(subcommand.operands)")
        }
        if let option = given.subtracting(subcommand.options).min() {
            throw invocation.usageError("--\(option) does not apply to \(name)")
        }
    }

    var names: [String] { configuration.settings.destinations.map(\.name.value) }

    func unknownDestination(_ name: String) -> CommandExit {
        let hint =
            names.isEmpty
            ? "\(invocation.configPath) has no destinations" : "the destinations are \(names.joined(separator: ", "))"
        return invocation.usageError("there is no destination '\(name)': \(hint)")
    }

    func step(_ purpose: String, _ words: String...) -> NextStep {
        NextStep(purpose, invocation.suggestedCommand(["deliver"], operands: words))
    }

    /// Suggests watching the sender, or starting it if it is not running.
    var senderStep: NextStep {
        if SenderLock.isHeld(in: configuration.settings.deliver.folder.value) {
            return step("check the delivery status", "status")
        }
        if invocation.installation(configuration.settings).isServe {
            return invocation.isDaemonRunning
                ? NextStep("see why the sender is not running", invocation.suggestedCommand(["status"]))
                : invocation.startStep(configuration.settings)
        }
        let isService = invocation.configPath == OptionTable.defaultConfig && Installation.hasSystemd
        return isService ? NextStep("start the sender", "systemctl start rfmd-deliver") : step("start the sender")
    }

    func runForTable(_ subcommand: String) throws {
        let name = invocation.operands[1]
        guard ["test", "sync"].contains(subcommand), invocation.value("to") == nil else {
            throw invocation.usageError(
                "\(name) is a table without messages: use only 'test \(name)' or 'sync \(name)'")
        }
        let destination = try configuration.destinations(named: name)[0].destination
        do throws(Pause) {
            let table = try ProfileTable(destination)
            if subcommand == "test" {
                try table.prepare(ladders: destination.ladders)
            } else {
                try table.forgetOffsets()
            }
        } catch { throw TextFailure(text: "\(name): \(error.reason ?? error.name)") }
        printOut(
            "\(name) \(subcommand == "test" ? "can write to" : "will load all profiles into") \(destination.table).\n")
    }

    static func checkTestAddress(_ invocation: Invocation, for kind: KindName) throws {
        guard let address = invocation.value("to"), address.isEmpty || !kind.reachesCustomers else { return }
        throw invocation.usageError(
            kind.reachesCustomers
                ? "--to needs an address"
                : "leave out --to, which applies only to marketing systems and to webhooks with a body")
    }

    func test() throws {
        let name = invocation.operands[1]
        guard names.contains(name) else { throw unknownDestination(name) }
        let found = try configuration.destinations(named: name).first?.destination
        guard let destination = found else { throw unknownDestination(name) }
        let address = invocation.value("to")
        try Self.checkTestAddress(invocation, for: destination.kind)
        let written = configuration.settings.destinations.filter { $0.name.value == name }
        printError(configuration.text(of: written.flatMap(configuration.destinationAdvice)))
        if destination.kind.traits.messagesCustomers { return try testBody(of: destination, to: address) }
        if address ?? destination.testAddress == nil, let identifier = destination.identifier,
            identifier != destination.kind.identifiers.first
        {
            printError("warning: this does not test the identifier '\(identifier)': add --to with one of your own\n")
        }
        let now = TrustedClock.systemClocks().real
        try check(destination.sendSample(to: address, now: now), from: destination, type: .test)
        let recipient = address ?? destination.testAddress ?? Destination.sampleCustomer
        printOut("\(name) accepted a sample event for the customer \(recipient).\n")
        // If an arm (variant) of a playbook (automated campaign) sends its actions here, test an action too.
        if let (route, parameters) = firstArm(sendingTo: name) {
            // Wait before the second sample, because a chat bot accepts at most one message a second.
            if destination.kind.isChat { TrustedClock().sleep(1_100) }
            let result = destination.sendSampleAction(of: route, parameters: parameters, to: address, now: now)
            try check(result, from: destination, type: .actionDue)
            printOut("\(name) accepted a sample action for \(route.playbook) / \(route.arm).\n")
        }
    }

    /// Sends exactly one sample, because each is a real message.
    private func testBody(of destination: Destination, to address: String?) throws {
        let recipient = destination.bodyHasRecipient ? address ?? destination.testAddress : Destination.sampleCustomer
        guard let recipient else { throw invocation.usageError(Addition.missingTestAddress) }
        let (route, parameters) = firstArm(sendingTo: destination.name) ?? (.init(playbook: "test", arm: "test"), [:])
        let result = destination.sendSampleAction(
            of: route, parameters: parameters, to: address, now: TrustedClock.systemClocks().real
        ) { names in
            let fields = names.joined(separator: ", ")
            printOut("The sample has stand-ins for \(fields). A real message that lacks such a value is refused.\n")
        }
        try check(result, from: destination, type: .actionDue)
        printOut("\(destination.name) accepted a sample action for \(recipient).\n")
    }

    private func firstArm(sendingTo name: String) -> (route: ActionPolicy.Route, parameters: [String: String])? {
        guard let route = configuration.actionRoutes.first(where: { $0.destination == name }) else { return nil }
        let arms = configuration.settings.playbooks.first { $0.name.value == route.playbook }?.arms ?? []
        let parameters = arms.first { ($0.name ?? route.arm) == route.arm }?.action.parameters ?? [:]
        return (.init(playbook: route.playbook, arm: route.arm), parameters)
    }

    /// Returns normally if the receiver accepted the sample. Otherwise it explains the verdict and throws.
    private func check(_ result: SampleResult, from destination: Destination, type: EventType) throws {
        guard let (reason, advice) = destination.problem(withSample: result, type: type) else { return }
        printError(
            "rfmd \(invocation.command): \(destination.name) did not confirm the sample: \(reason)\n\(advice).\n")
        throw CommandExit(code: ExitCode.failure)
    }
}
