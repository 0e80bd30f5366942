// Logs configuration warnings, each with its own log code, and prints configuration errors.
import Config
import KafkaTransport
import Settings
import Telemetry
import TextIO

extension Configuration {
    /// Logs the same warnings that `rfmd validate` prints.
    package func logWarnings(to logger: Logger) {
        for warning in validationWarnings {
            logger.warning(logCode(forKey: warning.key), warning.message, [("key", warning.key)])
        }
    }

    /// Returns the log code for a warning about `key`. Warnings are identified by key because their wording may change.
    private func logCode(forKey key: String) -> LogCode {
        switch key {
        case "kafka.properties.transaction.timeout.ms":
            let timeout = Int64(settings.kafka[property: "transaction.timeout.ms"]?.value ?? "") ?? 0
            return timeout < ClientOptions.defaultTransactionTimeout
                ? .transactionTimeoutShort : .transactionTimeoutLong
        case "kafka.properties.group.protocol": return .groupProtocolOverridden
        case "kafka.properties.statistics.interval.ms": return .statisticsIgnored
        case "kafka.properties.sasl.mechanism", "kafka.properties.sasl.mechanisms": return .scramUnsupported
        case "schema_registry.url": return .registryPasswordUnencrypted
        case "preset": return .noRules
        case "snapshots.folder": return .snapshotFolderUnwritable
        default: return key.hasPrefix("ladders.") ? .rungUnreachable : .configWarning
        }
    }
}

package func printProblems(_ error: SettingsProblems) {
    // The systemd journal reads the priority of a line from its prefix, and <3> means error.
    let level = [.journal, .priority].contains(LogFormat.forStandardError()) ? "<3>" : ""
    let lines = error.problems.flatMap { $0.description.split(separator: "\n") }
    printError(lines.map { "\(level)\($0)\n" }.joined())
}

extension LogSettings {
    /// Applies these settings to the loggers of this process.
    package func apply() {
        let minimum: LogLevel =
            switch level {
            case .error: .error
            case .warning: .warning
            case .notice: .notice
            case .info: .info
            case .debug: .debug
            }
        Logger.configure(format: format == .json ? .json : .forStandardError(), minimum: minimum)
    }
}
