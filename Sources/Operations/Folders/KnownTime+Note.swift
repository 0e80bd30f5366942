// Keeps the known time in the snapshot folder, where the daemon writes it and the other services and commands read it.
import Backup
import Codec
import Config
import Model
import Settings
import Threads
import Worker

extension KnownTime {
    package convenience init(_ settings: Settings) {
        let note = KnownTime.note(settings)
        self.init(load: { note.text.flatMap { CivilTime.parse($0) } }, store: { note.write(CivilTime.text($0)) })
    }

    private static func note(_ settings: Settings) -> NoteFile {
        NoteFile("\(settings.snapshots.folder.value)/.\(settings.kafka.group.percentEncoded)-known-time")
    }

    /// With the state in Kafka, a machine may be new, or may have been off while others worked. If it has no note, or
    /// one that would hold its clock, the time of the latest batch is known too.
    package func learnFromJournal(of shards: Int32, _ configuration: Configuration, _ client: any Brokers)
        throws(TransportFailure)
    {
        guard configuration.settings.snapshots.isInKafka,
            KnownTime.note(configuration.settings).text == nil || holding(TrustedClock().unconfirmedNow()) != nil
        else { return }
        let reader = try client.reader("known-time", endsAtLastStableOffset: true)
        defer { reader.close() }
        var latest: Int64?
        for shard in 0..<shards {
            let journal = TopicPartition(topic: configuration.outputs.journal, partition: shard)
            do throws(TransportFailure) {
                guard let time = try reader.lastJournalRecord(in: journal)?.time else { continue }
                latest = max(time, latest ?? time)
            } catch {
                // A topic that was created a moment ago may be unknown to its leader.
                if case .missing(let text) = error { throw .retriable(text) }
                throw error
            }
        }
        if let latest { confirm(latest) }
    }

    /// Describes a leap from `known` to `now`, without a capital letter or a full stop.
    package static func describeLeap(from known: Int64, to now: Int64) -> String {
        "the clock has leapt from \(CivilTime.text(known)) to \(CivilTime.text(now))"
    }

    package static let remedy = "correct the clock or, if it is right, run 'rfmd resume --clock-is-right'"
}

extension TrustedClock {
    /// The guarded clock of a shop. Every deadline that is stored must come from it.
    package convenience init(_ settings: Settings) { self.init(known: KnownTime(settings)) }
}

extension Settings {
    /// Refuses a step that would store the wrong date whichever time turns out to be right. `outcome` begins the error.
    package func requireTrustedClock(_ outcome: String) throws(TextFailure) {
        guard TrustedClock(self).isHeld else { return }
        throw TextFailure(text: "\(outcome), because the clock has leapt ahead: \(KnownTime.remedy)")
    }
}
