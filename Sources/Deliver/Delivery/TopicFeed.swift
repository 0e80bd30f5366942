// Reads the topics of a destination (a webhook, chat or marketing system) into its delivery queue, with
// `read_committed` and without a consumer group.
//
// An action is an event from a playbook (an automated campaign), and a later record can withdraw it. A sync sends the
// current profile of every customer to the destination.
import Feed
import Intake
import Model
import Threads
import Worker

/// The topics that a destination reads.
package struct DestinationTopics: Sendable, Equatable {
    /// The topics whose events the destination receives.
    package var events: [String]
    /// The topics for all ladders (segmentations) and tags. After a sync, their events keep the profiles up to date.
    package var ladders: [String]
    /// The actions topic, if any playbook arm (variant) is routed to this destination.
    package var actions: String?
    /// The topic of alerts, if it is among `events`.
    package var alerts: String?
    /// Whether no arm is routed here any more, so that `actions` is read only for the withdrawals of earlier actions.
    package var readsOnlyWithdrawals = false

    package init(events: [String], ladders: [String], actions: String? = nil, alerts: String? = nil) {
        (self.events, self.ladders, self.actions, self.alerts) = (events, ladders, actions, alerts)
    }

    /// Whether the topic is read even if the queue is full. Otherwise, the actions in a full queue could never be sent,
    /// because a withdrawal might be among the unread records. And nobody would hear why the queue is full.
    func isUrgent(_ topic: String) -> Bool { topic == actions || topic == alerts }
}

/// Only one thread may use a feed. After an error, the feed must be replaced, and the new one resumes from the queue.
final class TopicFeed {
    private let destination: Destination
    private let topics: DestinationTopics
    private let queue: DeliveryQueue
    private let ports: FeedPorts
    private let clock: TrustedClock
    private let report: (DeliveryEvent) -> Void
    private let document = Document()
    /// The consumer, or nil until there is something to read. While the queue is full, the consumer buffers only its
    /// prefetched records.
    private var tail: TopicTail?
    /// The next offset to read in each partition, as stored in the queue.
    private var offsets: TopicTail.Offsets { tail?.offsets ?? [:] }
    private var ends: [TopicPartition: Int64] = [:]
    /// For each partition of the actions topic, when the most recently reached end offset was requested from the
    /// broker.
    private var endsReadAt: [TopicPartition: Int64] = [:]
    /// Whether the current read includes a record from the actions topic that is older than `ActionHold.lateness`.
    private var hasLateRecord = false
    /// The last sync, or nil if the destination does not keep profiles or has never been synced.
    private var sync: (at: Int64, offsets: [TopicPartition: Int64])?
    /// The end offsets at the last restore, of the topics that have not been read that far (`readFirst`).
    private var backlog: [String: TopicTail.Offsets] = [:]
    private var inDoubtUntil: Int64?
    private var repeatsUntil: Int64?
    private var hasGap = false
    /// It is nil for an orphan, and once this feed has tried to write it.
    var marker: SenderMarker?
    /// Whether the offsets of topics that the destination no longer reads must be kept.
    var keepsOtherOffsets = false
    private var topicsCheckedAt: Int64?
    /// When the feed last read a record, or had none to read.
    private var progressAt: Int64
    /// Whether the feed has read a record yet, or found that there is none. While it is still connecting, an earlier
    /// problem cannot be considered solved.
    private(set) var isHealthy = false

    /// The maximum number of records queued per read. A larger transaction would keep the sender waiting for the queue.
    private static let recordsPerStep = 500
    /// How often the topics are checked for new partitions and for deleted records, in ms.
    private static let topicCheckInterval: Int64 = 10_000
    /// How long the feed may lag without receiving a record before it fails, in ms. This exceeds the daemon's default
    /// transaction timeout.
    static let stallLimit: Int64 = 120_000
    static let stall = TransportFailure.retriable(
        "a topic has unread records, but none are arriving: check that this user may read it")

    init(
        _ destination: Destination, _ topics: DestinationTopics, _ queue: DeliveryQueue, _ ports: FeedPorts,
        clock: TrustedClock, report: @escaping (DeliveryEvent) -> Void
    ) {
        (self.destination, self.topics, self.queue, self.ports) = (destination, topics, queue, ports)
        (self.clock, self.report, progressAt) = (clock, report, clock.elapsed())
    }

    /// The number of offsets that have not been read yet.
    var lag: Int64 {
        offsets.reduce(0) { $0 + max(0, (tail?.endOffset(of: $1.key) ?? ends[$1.key] ?? 0) - $1.value) }
    }

    /// The time up to which the actions topic has been fully read, or nil until every partition has been read to the
    /// end at least once.
    var actionsReadAt: Int64? {
        let times = offsets.keys.filter { $0.topic == topics.actions }.map { endsReadAt[$0] }
        return times.contains(nil) ? nil : times.compactMap(\.self).min()
    }

    /// Queues the records that have arrived, or waits a short while for some. Returns true if it queued a message.
    func step() throws -> Bool {
        var result: (queued: Int, isIdle: Bool)?
        _ = try queue.unlessPaused {
            let (syncedAt, counts) = (try queue.value(of: .syncedAt), try queue.counts())
            if syncedAt != sync?.at, let syncedAt, destination.kind.traits.keepsProfiles {
                sync = (syncedAt, try queue.syncedOffsets())
                try checkTopics()
            } else if clock.elapsed() - (topicsCheckedAt ?? .min / 2) >= TopicFeed.topicCheckInterval {
                try checkTopics()
            }
            guard let tail else { return }
            try tail.poll()
            let room = destination.queueLimit - Int(destination.fill(counts))
            let urgent = try read(tail, isUrgent: true, limit: TopicFeed.recordsPerStep)
            let events = try read(tail, isUrgent: false, limit: min(room, TopicFeed.recordsPerStep))
            if room > 0 || !urgent.isIdle { result = (urgent.queued + events.queued, urgent.isIdle && events.isIdle) }
            for partition in offsets.keys where partition.topic == topics.actions && backlog[partition.topic] == nil {
                if let time = tail.caughtUpAt(partition) { endsReadAt[partition] = time }
            }
            if backlog.values.contains(where: { $0.allSatisfy { offsets[$0] ?? .max >= $1 } }) { try checkTopics() }
        }
        guard let result else {
            isHealthy = true
            progressAt = clock.elapsed()
            clock.sleep(100)
            return false
        }
        if !result.isIdle || lag == 0 {
            (progressAt, isHealthy) = (clock.elapsed(), true)
        } else if clock.elapsed() - progressAt > TopicFeed.stallLimit {
            throw TopicFeed.stall
        }
        if result.isIdle { tail?.wait() }
        return result.queued > 0
    }

    /// Decides where each partition is read from, and counts what retention has deleted.
    private func checkTopics() throws {
        let wanted = Set(topics.events + (sync == nil ? [] : topics.ladders) + [topics.actions].compactMap(\.self))
        let ranges = try ports.ranges(wanted.sorted())
        let known = try queue.offsets()
        if known.isEmpty, try marker?.exists() == true {
            try queue.noteEarlierSender(of: destination, now: clock.now())
        }
        let knownTopics = Set(known.keys.map(\.topic))
        var (next, lost, topicsStartedAtEnd) = ([TopicPartition: Int64](), Int64(0), Set<String>())
        for (partition, range) in ranges {
            // If an existing destination begins to read the actions topic, an arm has been moved to it. Skip the
            // earlier actions, because they went to another destination.
            let hasGainedArm = partition.topic == topics.actions && !known.isEmpty
            let startsAtEnd = (!destination.startsAtEarliest || hasGainedArm) && !knownTopics.contains(partition.topic)
            if startsAtEnd { topicsStartedAtEnd.insert(partition.topic) }
            var offset = known[partition] ?? (startsAtEnd ? range.end : range.first)
            if offset < range.first {
                report(.lost(partition, count: range.first - offset))
                (lost, offset) = (lost + range.first - offset, range.first)
            } else if offset > range.end && offsets[partition] == nil {
                // A running consumer may merely be ahead of a stale broker. But if a stored offset lies beyond the end,
                // the topic was replaced or truncated. The events of a truncated topic have already been sent, so the
                // feed skips them unless the receiver deduplicates.
                report(.topicReplaced(partition))
                offset = destination.kind.traits.deduplicatesEvents ? range.first : range.end
                if offset > range.first { report(.lost(partition, count: offset - range.first)) }
                lost += offset - range.first
                sync?.offsets[partition] = nil
                try queue.forgetSyncedOffset(of: partition)
            }
            next[partition] = offset
        }
        // A topic that appears later has only new events, and is read from its beginning.
        var changed = next.filter { known[$0.key] != $0.value }
        for topic in wanted.subtracting(knownTopics).sorted() {
            changed[TopicPartition(topic: topic, partition: -1)] = 0
            report(.beginsTopic(topic, atEnd: topicsStartedAtEnd.contains(topic)))
        }
        // An action must not be sent if its withdrawal may be among records that the feed skips.
        if changed.contains(where: { $0.key.topic == topics.actions && $0.value != known[$0.key] ?? 0 }) {
            try queue.expireActions()
        }
        if lost > 0 { try queue.set(.lostAt, to: clock.now()) }
        // If a power cut undid this, the feed would start at a later end, and skip the events in between.
        if !changed.isEmpty { try queue.append([], lost: lost, offsets: changed, now: clock.now(), isDurable: true) }
        if topicsCheckedAt == nil && !keepsOtherOffsets { try queue.keepOffsets(of: wanted) }
        // Without an actions topic, no withdrawal can be unread.
        let hasActionsTopic = ranges.keys.contains { $0.topic == topics.actions }
        if let readAt = hasActionsTopic ? actionsReadAt : clock.now() {
            try queue.forgetSentActions(readAt: readAt)
            try queue.forgetInboxes(readAt: readAt)
        }
        (ends, topicsCheckedAt) = (ranges.mapValues(\.end), clock.elapsed())
        (inDoubtUntil, repeatsUntil) = (try queue.value(of: .inDoubtUntil), try queue.value(of: .repeatsUntil))
        hasGap = try queue.value(of: .gapAt) != nil
        if !next.isEmpty, let marker = marker.take(), try queue.value(of: .markedAt) == nil, marker.write() {
            try queue.set(.markedAt, to: clock.now())
        }
        backlog = [:]
        for (partition, end) in try queue.offsets(in: "restored_offsets") where end <= ends[partition] ?? 0 {
            if next[partition] ?? end < end { backlog[partition.topic, default: [:]][partition] = end }
        }
        guard next != offsets else { return }
        // Close the old consumer before the new one connects.
        tail = nil
        if !next.isEmpty { tail = try TopicTail(ports, from: next) }
    }

    private func read(_ tail: TopicTail, isUrgent: Bool, limit: Int) throws -> (queued: Int, isIdle: Bool) {
        var (entries, skipped) = ([DeliveryQueue.Entry](), 0)
        hasLateRecord = false
        func end(_ partition: TopicPartition) -> Int64 { backlog[partition.topic].map { $0[partition] ?? 0 } ?? .max }
        var reached = try tail.read(
            limit: limit, where: { topics.isUrgent($0.topic) == isUrgent && offsets[$0] ?? 0 < end($0) },
            body: { record, partition in
                // `checkTopics` rewinds the tail to the records beyond a backlog.
                if record.offset >= end(partition) { return }
                guard var entry = entry(record, of: partition, tail) else {
                    skipped += 1
                    return
                }
                entry.isInDoubt = record.timestamp ?? .max <= inDoubtUntil ?? .min
                entry.mayHaveArrived = record.timestamp ?? .max <= repeatsUntil ?? .min
                // The operator selects the events of a gap by this time.
                if entry.isInDoubt && hasGap { entry.queuedAt = record.timestamp }
                entry.origin = (partition, record.offset)
                entries.append(entry)
            })
        for (partition, offset) in reached { reached[partition] = min(offset, end(partition)) }
        if reached.isEmpty { return (0, true) }
        if hasLateRecord { try queue.trackLateRecord(now: clock.now()) }
        try queue.append(entries, skipped: skipped, offsets: reached, now: clock.now())
        return (entries.count, false)
    }

    private func entry(_ record: RawRecord, of partition: TopicPartition, _ tail: TopicTail) -> DeliveryQueue.Entry? {
        if record.value == nil { return nil }
        guard let (event, body) = OutputEvent.read(record, headers: tail.headers, document) else {
            report(.unreadable(partition.topic, offset: record.offset))
            return nil
        }
        if let action = event.action {
            guard partition.topic == topics.actions else { return nil }
            if clock.now() - event.time > ActionHold.lateness { hasLateRecord = true }
            let known = destination.actions.knownDestinations
            if let name = action.stated?.destination, !known.isEmpty, !known.contains(name) {
                report(.unknownDestination(name))
            }
            return DeliveryQueue.Entry(event, action, body: body, for: destination, writtenAt: record.timestamp)
        }
        if destination.withholds(event) { return nil }
        let sendsEvent = topics.events.contains(partition.topic) && destination.filter.accepts(event)
        // An event from before the last sync must not overwrite the synced profile.
        let updatesProfile =
            destination.kind.traits.keepsProfiles && record.offset >= sync?.offsets[partition] ?? 0
        let changesProfile = event.kind == .rungChanged || event.tag != nil
        guard sendsEvent || sync != nil && updatesProfile && changesProfile else { return nil }
        return DeliveryQueue.Entry(event, body: body, sendsEvent: sendsEvent, updatesProfile: updatesProfile)
    }
}
