// Tells the health whether the configuration file would stop the next start, for example after a crash at night.
import Config
import Glibc
import Reporting
import Settings
import Synchronization
import Threads

package final class ConfigurationCheck: Sendable {
    private struct State {
        var watcher: ConfigurationWatcher
        var loaded: Configuration?
        var loadedAt = TrustedClock.monotonic()
    }

    /// Nil if the configuration came from a pipe, which cannot be read again.
    private let state: Mutex<State?>
    private let lookup = SlowLookup<Bool>("file-check", patience: 100, maxAge: 1_000)

    /// An unchanged file is loaded again this often, in ms, because a secret or a certificate that it names may have gone.
    private static let reloadMilliseconds: Int64 = 25_000

    package init(_ running: Configuration) {
        var status = stat()
        let isPipe = stat(running.settings.file, &status) == 0 && status.st_mode & S_IFMT != S_IFREG
        state = Mutex(isPipe ? nil : State(watcher: ConfigurationWatcher(running, usesTopics: true)))
    }

    /// The problem quotes no line of the file, because everybody may read the health.
    package var problems: [HealthProblem] {
        guard lookup.latest({ [self] in load().isInvalid }).value == true else { return [] }
        let text = "the configuration file is missing or invalid, so rfmd would not start again"
        return [HealthProblem(.configurationInvalid, text, remedy: "correct what 'rfmd validate' shows")]
    }

    /// What the next start would load, or nil if that is invalid or unknown. This may block on the file.
    package var next: Configuration? { load().configuration }

    private func load() -> (configuration: Configuration?, isInvalid: Bool) {
        state.withLock { state in
            guard var current = state else { return (nil, false) }
            defer { state = current }
            if TrustedClock.monotonic() - current.loadedAt >= Self.reloadMilliseconds {
                current.watcher.forgetRevisions()
            }
            if let changed = current.watcher.change() {
                (current.loaded, current.loadedAt) = (changed, TrustedClock.monotonic())
            }
            return current.watcher.isInvalid ? (nil, true) : (current.loaded, false)
        }
    }
}
