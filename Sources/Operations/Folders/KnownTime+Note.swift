// Keeps the known time in the snapshot folder, where the daemon writes it and the other services and commands read it.
import Model
import Settings
import Threads

extension KnownTime {
    package convenience init(_ settings: Settings) {
        let note = NoteFile("\(settings.snapshots.folder.value)/.\(settings.kafka.group.percentEncoded)-known-time")
        self.init(load: { note.text.flatMap { CivilTime.parse($0) } }, store: { note.write(CivilTime.text($0)) })
    }

    /// Describes a leap from `known` to `now`, without a capital letter or a full stop.
    package static func describeLeap(from known: Int64, to now: Int64) -> String {
        "the clock has leapt from \(CivilTime.text(known)) to \(CivilTime.text(now))"
    }

    package static let remedy = "correct the clock or, if it is right, run 'rfmd resume --clock-is-right'"
}
