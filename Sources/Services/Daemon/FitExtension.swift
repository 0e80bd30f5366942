// Runs `rfmd fit --extend` for a reload or a start. The command runs in a child process, because it may need a copy of the state.
import Codec
import Config
import Model
import Processes
import Rules
import Settings
import Synchronization
import Threads
import Topics
import Worker

final class FitExtension: Sendable {
    /// The rules whose values it adds.
    let rules: Digest
    private let ending = Mutex<(hasSucceeded: Bool, output: String)?>(nil)

    init(for next: Configuration) {
        rules = next.version.digest
        let settings = next.settings
        SystemThread.detached("fit-extension") { [self] in
            let result: (hasSucceeded: Bool, output: String)
            do throws(TextFailure) {
                // A child with limits ends with this process.
                let child = try ChildProcess(
                    ["fit", "--extend", "--config", settings.file], input: settings.files.encoded,
                    limits: .init(memoryBytes: .max, seconds: NightlyJobs.patienceSeconds))
                result = child.waitForExit(patience: NightlyJobs.patienceSeconds)
            } catch { result = (false, error.text) }
            ending.withLock { $0 = result }
        }
    }

    /// Begins the extension that a start with this file needs, if any. Throws only what another attempt may overcome.
    /// It reads the committed rules unless the start has done so already.
    static func ifNeeded(atStartWith file: Configuration, after known: CommittedRules?, _ client: any Brokers)
        throws(TransportFailure) -> FitExtension?
    {
        guard file.rules.needsFit else { return nil }
        do throws(TransportFailure) {
            let committed = if let known { known } else { try CommittedRules(comparedTo: file, client) }
            return committed.needsFitExtension ? FitExtension(for: file) : nil
        } catch {
            if case .retriable = error { throw error }
            // The workers say better why a state cannot be read, and name its repair.
            return nil
        }
    }

    var isRunning: Bool { ending.withLock { $0 == nil } }

    /// The command's last line, if it has failed.
    var failure: String? {
        guard let (hasSucceeded, output) = ending.withLock({ $0 }), !hasSucceeded else { return nil }
        return "the values that the new rules lack could not be computed: \(output.split(separator: "\n").last ?? "")"
    }
}
