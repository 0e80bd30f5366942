// Why the daemon cannot continue, and the note in which it leaves that reason for `rfmd status`.
import Glibc
import Model
import Processes
import Settings
import TextIO
import Threads
import Worker

package struct DaemonRefusal: Sendable {
    package var reason: String
    package var exitCode: Int32
    /// Set if the remedy is a `Repair`. Otherwise `reason` ends with the remedy.
    package var loss: Loss?

    package init(_ reason: String, exitCode: Int32 = ExitCode.failure, loss: Loss? = nil) {
        (self.reason, self.exitCode, self.loss) = (reason, exitCode, loss)
    }
}

/// The one thing to do about a loss.
package struct Repair: Sendable, Equatable {
    /// A shell command line that works as it is, from any folder.
    package var command: String
    /// A sentence on what the command loses.
    package var cost: String

    package init(command: String, cost: String) { (self.command, self.cost) = (command, cost) }

    /// The repair as a paragraph, with the command on a line of its own.
    package var text: String { "To repair this, run:\n\n  \(command)\n\n\(TextTable.wrapped(cost, indent: 0))\n" }
}

extension Settings {
    /// The data folder exists even if the first start fails, which the snapshot folder in it does not.
    package var stateFolder: String { (data ?? snapshots.folder).value }
}

/// A text file in the data or snapshot folder that exists from a fatal error until the daemon works again, or a repair
/// has ended. Its first three lines let the next start reuse the repair, and the rest is for the operator.
package struct RefusalNote {
    /// Ends a status line that has no room for the repair. systemd and `/readyz` show that line as it is. `rfmd status`
    /// reads it from `/readyz` and removes this ending, because it prints the repair itself.
    package static let pointer = ". 'rfmd status' names the repair"

    private let path: String

    package init(_ settings: Settings) {
        path = "\(settings.stateFolder)/.\(settings.kafka.group.percentEncoded)-last-refusal"
    }

    private var parts: (situation: String, repair: Repair, text: String)? {
        let lines = Files.contents(of: path)?.split(separator: "\n", maxSplits: 3, omittingEmptySubsequences: false)
        guard let lines = lines?.map(String.init), lines.count == 4 else { return nil }
        return (lines[0], Repair(command: lines[1], cost: lines[2]), lines[3])
    }

    /// Nil if there is no note, or if this user may not read it.
    package var text: String? { parts?.text }

    /// Returns the repair that an earlier start has found in the same situation.
    package func repair(for situation: String) -> Repair? {
        parts.flatMap { $0.situation == situation ? $0.repair : nil }
    }

    /// A failure is ignored: the folder may be the very reason for the refusal, and the log says the same.
    package func write(_ reasons: [String], _ repair: Repair?, for situation: String = "") {
        var text = [situation, repair?.command ?? "", repair?.cost ?? ""].map { ShellText.escaped($0) + "\n" }.joined()
        text += "rfmd stopped at \(CivilTime.text(TrustedClock().now())), because it cannot continue:\n\n"
        for reason in reasons { text += "  \(TextTable.wrapped(ShellText.escaped(reason), indent: 2))\n\n" }
        text += repair?.text ?? "Fix that, and start rfmd again.\n"
        try? AtomicFile(path).write { $0.buffer.append(text: text) }
    }

    package func remove() { unlink(path) }
}
