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
        (request.url, request.assignments) = (value("url"), all("set"))
        request.givenSecrets = Addition.SecretKind.allCases.filter { value($0.rawValue) != nil }
        // A generated secret is shown only to a person, so that it ends up in no log.
        request.showsSecrets = ProcessSetup.mayPrintSecrets && isatty(STDOUT_FILENO) == 1
        return request
    }
}

struct TerminalAdditionCaller: AdditionCaller {
    let invocation: Invocation

    func installation(_ settings: Settings?) -> Installation { invocation.installation(settings) }

    func isInstalled(_ configuration: Configuration) -> Bool {
        RunningService.isInstalled(configuration, at: invocation.configPath)
    }

    func startProblem(of configuration: Configuration) -> String? {
        guard case .refused(let refusal) = StartCheck.run(configuration, createsInputs: true) else { return nil }
        return refusal.reason
    }

    func readSecret(_ kind: Addition.SecretKind, title: String) throws -> String {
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
