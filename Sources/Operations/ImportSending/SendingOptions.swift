// What the caller of an import chooses about its sending, and how it learns of the progress.
import Model
import TextIO

package struct SendingOptions {
    /// The input whose shop has exported the files, if the user has named it.
    package var shop: String?
    /// The digest of the tables' headers.
    package var layout: Digest?
    /// The files' names, and the answers with which the next files of this layout are to be read.
    package var reading: (files: [String], answers: [String])?
    /// Whether a first fit is published before the orders are sent.
    package var fitsFirst = false
    /// Whether the changes that the orders cause are emitted as events.
    package var announces = false
    /// Whether the comparison is all that the user wants, so that no sending follows.
    package var onlyCompares = false
    package var loaded: LoadedState?
    package var progress = ImportProgress()
    /// The command that starts the daemon, for messages.
    package var startCommand = "rfmd run"
    /// What a message appends to a command so that it finds this configuration. It is empty or begins with a space.
    package var configOption = ""
    let reporter: Reporter

    package init(_ reporter: Reporter) { self.reporter = reporter }
}

package struct ImportProgress {
    package enum Stage: String {
        case reading, matching, comparing, sending
    }

    package var show: (Stage, _ table: String?, _ rows: Int, _ total: Int?) -> Void = { _, _, _, _ in }
    /// Clears what was shown, so that a message can follow.
    package var end: () -> Void = {}

    package init() {}

    package func update(_ stage: Stage, table: String? = nil, rows: Int, of total: Int? = nil) {
        show(stage, table, rows, total)
    }
}
