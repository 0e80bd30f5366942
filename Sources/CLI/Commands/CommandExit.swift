// Ends a command early with an exit code, after the reason has been printed.
import Config
import Options
import Processes
import Queries
import Settings
import TextIO

struct CommandExit: Error {
    var code: Int32
}

extension Invocation {
    /// Prints an error, and returns the `CommandExit` to throw.
    func failure(_ message: String, code: Int32 = ExitCode.failure) -> CommandExit {
        printError("rfmd \(command): \(message)\n")
        return CommandExit(code: code)
    }

    func usageError(_ message: String) -> CommandExit { failure(message, code: ExitCode.usage) }

    /// Like `usageError`, but also points to the command's help.
    func misuse(_ message: String) -> CommandExit { usageError("\(message)\nTry 'rfmd \(command) --help'.") }
}

extension Configuration {
    /// Loads the configuration for a `CustomerQueryRunner`. The secrets are read only if no cockpit (rfmd's query
    /// server) is reachable, because the runner must then load the state from Kafka itself.
    static func forQueries(_ path: String) throws -> Configuration {
        let withoutSecrets = try load(path, usesTopics: false)
        if CockpitClient(withoutSecrets).isReachable { return withoutSecrets }
        if let configuration = loadConfiguration(path) { return configuration }
        if withoutSecrets.settings.address.isEmpty { printError(OptionTable.stateAdvice + "\n") }
        throw CommandExit(code: ExitCode.configuration)
    }
}
