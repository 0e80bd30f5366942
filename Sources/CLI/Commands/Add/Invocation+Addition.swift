// Turns the arguments of `rfmd add` into an `Addition`, and answers what that asks of its caller.
import Config
import Daemon
import Delivery
import Folders
import Glibc
import Model
import Options
import Processes
import Settings
import Setup
import TextIO
import Topics
import Worker

extension Invocation {
    var addition: Addition {
        var request = Addition(kind: operands[1], isSource: operands[0] == "source", configPath: configPath)
        (request.name, request.topic, request.routeKind) = (value("name"), value("topic"), value("signed"))
        (request.url, request.assignments, request.statuses) = (value("url"), all("set"), all("status"))
        request.givenSecrets = Addition.SecretKind.allCases.filter { value($0.rawValue) != nil }
        (request.anonymised, request.hasOwnIDs) = (value("anonymised"), value("ids").map { $0 == "own" })
        // A generated secret is shown only to a person, so that it ends up in no log.
        request.showsSecrets = ProcessSetup.mayPrintSecrets && isatty(STDOUT_FILENO) == 1
        (request.headers, request.testAddress) = (all("header"), value("to"))
        return request
    }

    /// Checks the options that choose between two answers.
    func checkAnswers() throws {
        for (option, answers) in [("anonymised", ["keep", "erase"]), ("ids", ["same", "own"])] {
            guard let given = value(option), !answers.contains(given) else { continue }
            throw usageError("--\(option) expects \(answers.joined(separator: " or "))")
        }
    }

    func readQuery() throws -> String? {
        guard let path = value("query-file") else { return nil }
        guard let bytes = try? SettingsLoader.contents(of: path) else {
            throw failure("--query-file: cannot read '\(path)': \(String(cString: strerror(errno)))")
        }
        guard let query = String(validating: bytes.trimmingPrefix("\u{FEFF}".utf8), as: UTF8.self) else {
            throw failure("--query-file: save '\(path)' as UTF-8")
        }
        return query
    }
}

struct TerminalAdditionCaller: AdditionCaller {
    let invocation: Invocation
    /// True if this process is an `rfmd serve` that is creating the shop, and so must not pass for its running daemon.
    var isNewShop = false
    var knownSecrets: [Addition.SecretKind: String] = [:]

    /// A script that pipes a secret in must not stop at a question, even if it runs at a terminal.
    private var terminal: Prompt? { isatty(STDIN_FILENO) == 1 ? Prompt() : nil }
    var isInteractive: Bool { terminal != nil }

    func chooseAnonymised() -> String? {
        guard let terminal else { return nil }
        terminal.show(
            """
            WooCommerce anonymises orders when a person asks to be erased, and also after a retention period if one is set under
            Settings > Accounts & Privacy. If you answer yes, rfmd erases the customer of each anonymised order, for good.

            """)
        return terminal.agrees("Does your shop anonymise orders only on request?") ? "erase" : "keep"
    }

    func chooseMeaning(ofStatus status: String, suggestion: String?) -> String? {
        let question = "What does the status '\(status)' mean? (counts/gone/pending)"
        return terminal?.ask(question, suggestion: suggestion) {
            Addition.statusMeanings.contains($0.lowercased())
                ? nil : "Answer counts if such an order is a sale, gone if it is cancelled, or pending if it is unpaid."
        }?.lowercased()
    }

    func confirms(_ question: String, suggestion: Bool) -> Bool {
        invocation.flags.contains("yes")
            || terminal?.agrees(question, suggestion: suggestion ? "yes" : "no") ?? suggestion
    }

    func installation(_ settings: Settings?) -> Installation { invocation.installation(settings) }

    func isInstalled(_ configuration: Configuration) -> Bool {
        !isNewShop && RunningService.isInstalled(configuration, at: invocation.configPath)
    }

    func startProblem(of configuration: Configuration) -> String? {
        guard case .refused(let refusal) = StartCheck.run(configuration, createsInputs: true) else { return nil }
        return refusal.reason
    }

    func readSecret(_ kind: Addition.SecretKind, title: String) throws -> String {
        if let known = knownSecrets[kind] { return known }
        let (option, source) = ("--\(kind.rawValue)", invocation.value(kind.rawValue))
        let text: String?
        if let source, source != "-" {
            // The message omits the path, in case the user has passed the secret itself.
            guard let bytes = try? SettingsLoader.contents(of: source) else {
                throw invocation.failure("\(option): cannot read the file: \(String(cString: strerror(errno)))")
            }
            text = String(decoding: bytes, as: UTF8.self)
        } else if source == "-" && isatty(STDIN_FILENO) != 1 {
            text = readLine()
        } else {
            if kind == .consumerKey {
                printError(
                    "In WordPress, open WooCommerce > Settings > Advanced > REST API, and add a key with the permission Read.\n"
                )
            }
            text = Prompt()?.askInSecret("Enter \(title):")
        }
        guard let text, !text.isEmpty else {
            throw invocation.usageError(
                "nothing was added, because \(title) is missing. Put it into a file, and repeat the command with "
                    + "\(option) FILE, or with \(option) - to read it from standard input")
        }
        return text.last?.isNewline == true ? String(text.dropLast()) : text
    }

    func checkTestAddress(for kind: KindName) throws { try DeliverCommand.checkTestAddress(invocation, for: kind) }

    func passesTest(_ name: String, of kind: KindName, in configuration: Configuration) -> Bool {
        var test = invocation
        test.operands = ["test", name]
        let command = DeliverCommand(invocation: test, configuration: configuration)
        do { if kind == .postgres { try command.runForTable("test") } else { try command.test() } } catch {
            if !(error is CommandExit) { printError("\((error as? SettingsProblems)?.text ?? failureText(error))\n") }
            return false
        }
        return true
    }

    func instructions(forTopic topic: String) -> String {
        let kind = invocation.operands[1]
        let command = ["add", "source", kind, "--signed", "bearer"]
        let summary = BuiltInFormats.names.contains(kind) ? BuiltInFormats.summary(kind) + " " : ""
        return """

            \(TextTable.wrapped("\(summary)Write the records to the topic '\(topic)', for example with:", indent: 0))
              \(invocation.suggestedCommand(["topic", "append", topic])) < RECORDS
            To post them with a token instead, run:
              \(invocation.suggestedCommand(command, keeping: ["name", "topic", "config"]))

            """
    }
}
