// `rfmd cockpit user` manages the user accounts of rfmd's web UI, the cockpit. It sends each change to the running
// cockpit, so that a new password takes effect at once.
import Cockpit
import Codec
import Config
import Glibc
import HTTPServer
import Model
import Options
import Processes
import Queries
import TextIO

enum UserCommand {
    static func run(_ invocation: Invocation, _ configuration: Configuration, _ role: Role?) -> Int32 {
        let client = CockpitClient(configuration)
        do throws(TextFailure) {
            guard invocation.operands.count > 1 else {
                printTable(["name", "may"], try client.send(HTTPRequest("/people")).successText())
                let command = invocation.suggestedCommand(["cockpit", "user", "NAME"])
                NextStep("add a user, or change a password", command).show()
                return ExitCode.success
            }
            let name = invocation.operands[1]
            let body = ByteBuffer()
            body.append(contentsOf: "{\"name\":")
            body.appendJSON(name)
            if !invocation.flags.contains("remove") {
                guard let password = password(for: name) else { return ExitCode.usage }
                body.append(contentsOf: ",\"password\":")
                body.appendJSON(password)
            }
            body.append(contentsOf: "}")
            let parameters = role.map { ["may": $0.verb] } ?? [:]
            _ = try client.send(HTTPRequest("/people", parameters, post: body.array)).successText()
            if !invocation.flags.contains("remove") { try printRole(of: "user", name, listedAt: "/people", client) }
            NextStep("list the users who can sign in", invocation.suggestedCommand(["cockpit", "user"])).show()
            return ExitCode.success
        } catch {
            printError("rfmd cockpit user: \(error.text)\n")
            return ExitCode.failure
        }
    }

    /// Prints the role that the cockpit has stored for a user or a token.
    static func printRole(of noun: String, _ name: String, listedAt path: String, _ client: CockpitClient)
        throws(TextFailure)
    {
        let listing = try client.send(HTTPRequest(path)).successText()
        let row = rows(listing).first { $0.first == name }
        guard let role = Role(ofUser: row?.dropFirst().first) else { return }
        printOut("The \(noun) '\(name)' has access. The role is \(role).\n")
    }

    static func printTable(_ heading: [String], _ tabSeparated: String) {
        for line in TextTable.lines([heading] + rows(tabSeparated)) { printOut(line + "\n") }
    }

    private static func rows(_ tabSeparated: String) -> [[String]] {
        tabSeparated.split(separator: "\n").map { $0.split(separator: "\t").map { String($0) } }
    }

    /// Reads a password. At a terminal, it prompts twice with echo off. Otherwise it reads the first line of standard
    /// input. On failure it prints an error and returns nil.
    private static func password(for name: String) -> String? {
        guard isatty(STDIN_FILENO) == 1 else { return readLine() ?? reportMissingPassword() }
        return Prompt.withoutEcho(on: STDIN_FILENO) {
            printError("Password for \(name): ")
            let first = readLine()
            printError("\nRepeat the password: ")
            let second = readLine()
            printError("\n")
            guard let first, first == second else {
                printError("rfmd cockpit user: the passwords do not match. Nothing was changed\n")
                return nil
            }
            return first
        }
    }

    private static func reportMissingPassword() -> String? {
        printError(
            "rfmd cockpit user: pass the password on standard input, for example: rfmd cockpit user mei < file\n")
        return nil
    }
}
