// Tells the health whether the configuration file would stop the next start, for example after a crash at night.
import Config
import Glibc
import Reporting
import Settings
import Synchronization
import Threads

package final class ConfigurationCheck: Sendable {
    /// Nil if the configuration came from a pipe, which cannot be read again.
    private let watcher: Mutex<ConfigurationWatcher?>
    private let lookup = SlowLookup<Bool>("file-check", patience: 100, maxAge: 1_000)

    package init(_ running: Configuration) {
        var status = stat()
        let isPipe = stat(running.settings.file, &status) == 0 && status.st_mode & S_IFMT != S_IFREG
        watcher = Mutex(isPipe ? nil : ConfigurationWatcher(running))
    }

    /// The problem quotes no line of the file, because everybody may read the health.
    package var problems: [HealthProblem] {
        guard lookup.latest({ [self] in isFileInvalid() }).value == true else { return [] }
        let text = "the configuration file is missing or invalid, so rfmd would not start again"
        return [HealthProblem(.configurationInvalid, text, remedy: "correct what 'rfmd validate' shows")]
    }

    private func isFileInvalid() -> Bool {
        watcher.withLock { watcher in
            _ = watcher?.change()
            return watcher?.isInvalid == true
        }
    }
}
