// Remembers that `--rebuild` has accepted a recreated input. The intake then counts that input's offsets from the
// beginning, so nothing else tells a later recount that the state holds orders which the input lacks.
import Glibc
import Model
import Settings
import TextIO
import Threads

/// A file in the snapshot folder that holds the time of the latest acceptance, until a recount has dealt with it.
package struct ReplacedInputNote: Sendable {
    private let folder: String
    private let path: String
    private let clock: TrustedClock

    package init(_ settings: Settings) {
        folder = settings.snapshots.folder.value
        path = "\(folder)/.\(settings.kafka.group.percentEncoded)-replaced-input"
        clock = TrustedClock(settings)
    }

    /// The time in ms, or nil if there is no note.
    package var time: Int64? { Files.contents(of: path).flatMap { Int64($0) } }

    /// A failure is ignored, because a daemon that cannot write to this folder reports that for its snapshots.
    package func write() {
        try? ServiceFile.createFolder(folder)
        try? AtomicFile(path).write { $0.buffer.append(text: String(clock.now())) }
    }

    package func remove() { unlink(path) }
}
