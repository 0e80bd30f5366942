// `rfmd cockpit` runs the cockpit, prints a sign-in link, or manages its users and tokens.
import Cockpit
import CockpitService
import Config
import Folders
import HTTPServer
import Hosting
import Model
import Options
import Processes
import Queries
import Settings
import TextIO

enum CockpitCommand {
    static let subcommands = ["link", "user", "token"]

    static func run(_ invocation: Invocation) throws -> Int32 {
        let role = try role(invocation)
        if invocation.flags.contains("confirm") {
            guard invocation.operands.dropLast() == ["user"], role == nil, !invocation.flags.contains("remove") else {
                throw invocation.usageError("--confirm is for 'user NAME', without --role, --look or --remove")
            }
            return try confirm("user", at: "/people", invocation)
        }
        if invocation.operands.dropLast() == ["token", "confirm"], role == nil, !invocation.flags.contains("remove") {
            return try confirm("token", at: "/tokens", invocation)
        }
        if invocation.operands.first == "token" { return try token(invocation, role) }
        if invocation.operands.count > 2 { throw invocation.usageError("too many arguments") }
        // The subcommands use only the running cockpit's Unix socket, so they need no secrets.
        let configuration = try invocation.configuration(usesTopics: invocation.operands.isEmpty)
        switch invocation.operands.first {
        case nil:
            configuration.settings.log.apply()
            invocation.warnOfLostFiles(of: .cockpit, configuration)
            return CockpitProcess(configuration, on: ProcessHost()).run { link in
                NextStep.print("open this link in a browser to sign in:\n  \(link)")
            }
        case "link": return link(invocation, configuration, role)
        default: return UserCommand.run(invocation, configuration, role)
        }
    }

    private static func role(_ invocation: Invocation) throws -> Role? {
        let (words, flags) = (invocation.operands, invocation.flags)
        guard let word = invocation.value("role") else { return flags.contains("look") ? .viewer : nil }
        let grants = words == ["link"] || words.starts(with: ["token", "create"]) || words.dropLast() == ["user"]
        guard grants, !flags.contains("look"), !flags.contains("remove") else {
            throw invocation.usageError(
                "--role is for 'user NAME', 'link' and 'token create', without --look or --remove")
        }
        if let role = words[0] == "user" ? Role(ofUser: word) : Role(granted: word) { return role }
        throw invocation.usageError("--role: expected viewer, editor or manager, or owner for a user, not '\(word)'")
    }

    /// Gives the user or token in the last operand the access that a restore has withheld.
    private static func confirm(_ noun: String, at path: String, _ invocation: Invocation) throws -> Int32 {
        let name = invocation.operands.last ?? ""
        let client = try CockpitClient(invocation.configuration(usesTopics: false))
        _ = try client.send(HTTPRequest("\(path)/confirm", ["id": name], post: [])).successText()
        try UserCommand.printRole(of: noun, name, listedAt: path, client)
        return ExitCode.success
    }

    private static func token(_ invocation: Invocation, _ role: Role?) throws -> Int32 {
        let words = Array(invocation.operands.dropFirst())
        let action = words.first ?? "list"
        guard let method = ["list": "GET", "create": "POST", "revoke": "DELETE"][action],
            (words.count == 2) == (action != "list"), !invocation.flags.contains("look"),
            !invocation.flags.contains("remove")
        else {
            throw invocation.usageError(
                "expected token create NAME [--role ROLE], token list, token confirm NAME or token revoke NAME")
        }
        var request = HTTPRequest("/tokens", words.count == 2 ? ["id": words[1]] : [:])
        request.method = method
        request.parameters["role"] = role?.verb
        let text = try CockpitClient(invocation.configuration(usesTopics: false)).send(request).successText()
        if action == "list" { UserCommand.printTable(["name", "role", "created"], text) }
        if action == "revoke" { printOut("The token '\(words[1])' is revoked.\n") }
        if action == "create" {
            printOut(text)
            NextStep.printAtTerminal(
                "store this token, which is shown only once. Its role is \(role ?? Role.viewer). "
                    + "Send it as 'Authorization: Bearer TOKEN'")
        }
        return ExitCode.success
    }

    private static func link(_ invocation: Invocation, _ configuration: Configuration, _ role: Role?) -> Int32 {
        do throws(TextFailure) {
            let response = try CockpitClient(configuration).send(HTTPRequest("/link", ["role": (role ?? .editor).verb]))
            printOut(try response.successText())
            NextStep(
                "open the link in a browser. Its role is \(role ?? Role.editor). "
                    + "To let a colleague sign in with a password, create a user",
                invocation.suggestedCommand(["cockpit", "user", "NAME"])
            ).show()
            return ExitCode.success
        } catch {
            printError("rfmd cockpit link: \(error.text)\n")
            return ExitCode.failure
        }
    }
}
