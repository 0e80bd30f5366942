// Reads the events that were published after a backup, so that the restored engines do not repeat them.
import Codec
import Engine
import Feed
import Intake
import Model
import Worker

package struct PublishedEvents {
    /// The partitions that no longer hold all of the gap. It is complete if there are none.
    package private(set) var incomplete: [TopicPartition] = []
    private var ranges: [(partition: TopicPartition, from: Int64, end: Int64)] = []
    private let backedUp: [JournalRecord]
    /// When the backup's state began. In `Announcement.order`, this time ranks its events against those of other
    /// states.
    let createdAt: Int64

    /// Finds the gap. `starts` has an offset at or before the backup for every partition of the event topics, which is
    /// 0 for those that were added since. `backedUp` has the journal record of each shard in the backup.
    package init(starts: [TopicPartition: Int64], backedUp: [JournalRecord], reader: any LogReader)
        throws(TransportFailure)
    {
        (self.backedUp, createdAt) = (backedUp, backedUp.map(\.genesis.createdAt).min() ?? .min)
        for (partition, start) in starts.sorted(by: { ($0.0.topic, $0.0.partition) < ($1.0.topic, $1.0.partition) }) {
            do {
                let (first, end) = try reader.range(of: partition)
                let isIntact = first <= start && start <= end
                ranges.append((partition, isIntact ? start : first, end))
                if !isIntact { incomplete.append(partition) }
            } catch {
                guard case .missing = error else { throw error }
                incomplete.append(partition)
            }
        }
    }

    /// Calls `body` for each event of the gap. `Engine.addAnnouncements` takes them in encoded form.
    package func read(
        _ reader: any LogReader, headers: (RawRecord) -> [RecordHeader], progress: () throws(TransportFailure) -> Void,
        body: (_ id: UnsafeRawBufferPointer, Announcement) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        let document = Document()
        // An event's id is GENESIS-SHARD-BATCH-POSITION, which orders the events of one genesis. A restore or a recount
        // in the gap began another genesis, whose batches count from the start again. Geneses never overlap in time, so
        // the timestamp of any one of its events ranks a genesis among the others.
        var geneses: [Substring: (rank: Int64, firstBatch: UInt64)] = [:]
        for record in backedUp { geneses["\(record.genesis.id)-\(record.shard)"] = (createdAt, record.batch + 1) }
        for (partition, from, end) in ranges {
            try reader.read(partition, from: from, end: end, progress: progress) { raw throws(TransportFailure) in
                guard let event = EventEnvelope(raw.value, document, headers: { headers(raw) }), let customer = raw.key,
                    case let id = event.id.split(separator: "-"), id.count == 4,
                    let batch = UInt64(id[2]), let position = UInt64(id[3]), var announcement = Announcement(event)
                else { return }
                let name = event.id[..<id[1].endIndex]
                let genesis =
                    geneses[name] ?? (CopiedRecord(raw, headers: headers(raw)).writtenAt ?? announcement.decidedAt, 0)
                geneses[name] = genesis
                announcement.order = (genesis.rank, batch << 24 | position)
                if genesis.rank >= createdAt && batch >= genesis.firstBatch {
                    try body(customer, announcement)
                }
            }
        }
    }
}

extension Announcement {
    /// Returns nil for an event that no engine wrote.
    init?(_ event: EventEnvelope) {
        let (kind, name, value, time): (EffectKind, StaticString, StaticString, StaticString)
        switch event.kind {
        case .rungChanged: (kind, name, value, time) = (.rungChanged, "", "to", "")
        case .warningRaised: (kind, name, value, time) = (.warningRaised, "warning", "severity", "raised_at")
        case .warningResolved: (kind, name, value, time) = (.warningResolved, "warning", "", "raised_at")
        case .downgradePending: (kind, name, value, time) = (.downgradePending, "ladder", "", "effective_at")
        case .downgradeWithdrawn: (kind, name, value, time) = (.downgradeWithdrawn, "ladder", "", "effective_at")
        case .tagEntered: (kind, name, value, time) = (.tagEntered, "tag", "", "")
        case .tagLeft: (kind, name, value, time) = (.tagLeft, "tag", "", "")
        case .trialEntered, .actionDue: (kind, name, value, time) = (.trialEntered, "playbook", "arm", "triggered_at")
        case .trialSkipped: (kind, name, value, time) = (.trialSkipped, "playbook", "reason", "triggered_at")
        case .actionWithdrawn: (kind, name, value, time) = (.actionWithdrawn, "playbook", "", "")
        case .feedback: (kind, name, value, time) = (.feedback, "campaign", "feedback", "occurred_at")
        case .merged: (kind, name, value, time) = (.customerMerged, "", "", "")
        case .erased: (kind, name, value, time) = (.customerErased, "", "", "")
        case .alertRaised, .alertResolved, .profile, .test: return nil
        }
        let data = event.data
        let subject = kind == .rungChanged ? data.member("rule")?.string("ladder") : data.string(name)
        self.init(kind, name: subject ?? "", value: data.string(value) ?? "", time: data.time(time) ?? 0)
        decidedAt = data.time("decided_at") ?? .min
        (from, version) = (data.string("from") ?? "", data.string("rules_version") ?? "")
        let causes: [String?: Cause] = ["event": .event, "deadline": .deadline, "merge": .merge]
        publishedCause = causes[data.member("cause")?.string("kind")] ?? .version
        guard isValid else { return nil }
    }
}
