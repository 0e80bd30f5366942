// Ends a command early with an exit code, after the reason has been printed.
import Config
import Daemon
import Model
import Options
import Settings
import TextIO

struct CommandExit: Error {
    var code: Int32

    /// Prints a usage error, and returns the `CommandExit` to throw.
    static func usage(_ invocation: Invocation, _ message: String) -> CommandExit {
        printError("rfmd \(invocation.command): \(message)\n")
        return CommandExit(code: ExitCode.usage)
    }

    /// Runs `body`. If it fails, prints the error and ends the command.
    static func reporting<Result>(
        _ invocation: Invocation, _ body: () throws(TextFailure) -> Result
    ) throws(CommandExit) -> Result {
        do { return try body() } catch {
            printError("rfmd \(invocation.command): \(error.text)\n")
            throw CommandExit(code: ExitCode.failure)
        }
    }
}

extension Configuration {
    /// Loads a configuration, and ends the command if that fails.
    static func required(_ path: String, isForKafka: Bool = true) throws(CommandExit) -> Configuration {
        if let configuration = loadConfiguration(path, isForKafka: isForKafka) { return configuration }
        throw CommandExit(code: ExitCode.configuration)
    }

    /// Loads the configuration for a `CustomerQueryRunner`. The secrets are read only if no cockpit (rfmd's query
    /// server) is reachable, because the runner must then load the state from Kafka itself.
    static func forQueries(_ path: String) throws(CommandExit) -> Configuration {
        let withoutSecrets = try required(path, isForKafka: false)
        if CockpitClient(withoutSecrets).isReachable { return withoutSecrets }
        if let configuration = loadConfiguration(path) { return configuration }
        if withoutSecrets.settings.kafka.bootstrap.isEmpty { printError(OptionTable.stateAdvice + "\n") }
        throw CommandExit(code: ExitCode.configuration)
    }
}
