// Releases 0.5.0 and 0.6.0 noted in the snapshot folder that `--rebuild` had accepted a recreated input. The intake now
// stores that in its topic, where every machine finds it.
import Glibc
import Model
import Settings
import TextIO

/// A file that holds the time of the latest acceptance, until a recount has dealt with it.
package struct ReplacedInputNote: Sendable {
    private let path: String

    package init(_ settings: Settings) {
        path = "\(settings.snapshots.folder.value)/.\(settings.kafka.group.percentEncoded)-replaced-input"
    }

    /// The time in ms, or nil if there is no note.
    package var time: Int64? { Files.contents(of: path).flatMap { Int64($0) } }

    package func remove() { unlink(path) }
}
