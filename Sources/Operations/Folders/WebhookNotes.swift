// The files in which the receiver remembers what webhooks it may have missed (docs/development/formats/snapshot.md).
import Model
import Settings

package struct WebhookNotes: Sendable {
    /// When the receiver could last store a webhook, and how many orders each input has had since its last update.
    package let progress: NoteFile
    /// When an outage began and ended. An import of later orders removes it, because that is the remedy.
    package let outage: NoteFile

    /// Returns nil for a receiver on Kafka without a spool, which has no folder.
    package init?(_ settings: Settings) {
        guard let folder = settings.data?.value ?? settings.receive.spool?.folder else { return nil }
        progress = NoteFile("\(folder)/.webhook-progress")
        outage = NoteFile("\(folder)/.webhook-outage")
    }

    package var outageTimes: (start: Int64, end: Int64)? {
        let times = outage.text?.split(separator: " ").compactMap { CivilTime.parse(String($0)) } ?? []
        return times.count == 2 ? (times[0], times[1]) : nil
    }
}
