// `rfmd cockpit` runs the cockpit, prints a sign-in link, or manages its users and tokens.
import Config
import Daemon
import HTTPServer
import Model
import Options
import TextIO

enum CockpitCommand {
    static let subcommands = ["link", "user", "token"]

    static func run(_ invocation: Invocation) throws -> Int32 {
        // Ignoring the role would make `user NAME --role viewer` create an editor.
        if invocation.value("role") != nil && !invocation.operands.starts(with: ["token", "create"]) {
            throw invocation.usageError("--role is only for 'token create'. For a read-only user, use --look")
        }
        if invocation.operands.first == "token" { return try token(invocation) }
        if invocation.operands.count > 2 { throw invocation.usageError("too many arguments") }
        // The subcommands use only the running cockpit's Unix socket, so they need no secrets.
        let configuration = try invocation.configuration(isForKafka: invocation.operands.isEmpty)
        switch invocation.operands.first {
        case nil:
            return CockpitProcess(configuration).run(configPath: invocation.configPath) { link in
                NextStep.print("open this link in a browser to sign in:\n  \(link)")
            }
        case "link": return link(invocation, configuration)
        default: return UserCommand.run(invocation, configuration)
        }
    }

    private static func token(_ invocation: Invocation) throws -> Int32 {
        let words = Array(invocation.operands.dropFirst())
        let action = words.first ?? "list"
        guard let method = ["list": "GET", "create": "POST", "revoke": "DELETE"][action],
            (words.count == 2) == (action != "list"), !invocation.flags.contains("look"),
            !invocation.flags.contains("remove")
        else {
            throw invocation.usageError("expected token create NAME [--role ROLE], token list or token revoke NAME")
        }
        var request = HTTPRequest("/tokens", words.count == 2 ? ["id": words[1]] : [:])
        request.method = method
        switch invocation.value("role") {
        case nil, "viewer", "look": break
        case "editor", "work": request.parameters["role"] = "editor"
        case let role?: throw invocation.usageError("--role: expected viewer or editor, not '\(role)'")
        }
        let text = try CockpitClient(invocation.configuration(isForKafka: false)).send(request).successText()
        if action == "list" { UserCommand.printTable(["name", "role", "created"], text) }
        if action == "revoke" { printOut("The token '\(words[1])' is revoked.\n") }
        if action == "create" {
            printOut(text)
            NextStep.printAtTerminal(
                "store this token, which is shown only once. Send it as 'Authorization: Bearer TOKEN'")
        }
        return ExitCode.success
    }

    private static func link(_ invocation: Invocation, _ configuration: Configuration) -> Int32 {
        do throws(TextFailure) {
            let response = try CockpitClient(configuration).send(HTTPRequest("/link"))
            printOut(try response.successText())
            NextStep(
                "open the link in a browser. To let a colleague sign in with a password, create a user",
                invocation.suggestedCommand(["cockpit", "user", "NAME"])
            ).show()
            return ExitCode.success
        } catch {
            printError("rfmd cockpit link: \(error.text)\n")
            return ExitCode.failure
        }
    }
}
