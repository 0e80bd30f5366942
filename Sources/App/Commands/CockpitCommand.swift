// `rfmd cockpit` runs the cockpit, prints a sign-in link, or manages its users.
import Config
import Daemon
import HTTPServer
import Model
import Options
import TextIO

enum CockpitCommand {
    static func run(_ invocation: Invocation) throws -> Int32 {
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
