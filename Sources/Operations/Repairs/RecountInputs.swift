// Compares what the inputs hold with what the state has read of them, to find out what a recount can read again.
import Backup
import Codec
import Config
import Folders
import Model
import Offline
import TextIO
import Topics
import Worker

/// Stops a recount that would lose orders although `RecountInputs` has found nothing missing.
struct UnacceptedLoss: Error {
    let text: String
}

struct RecountInputs {
    /// The time of the newest snapshot's batch, in ms.
    let snapshotTime: Int64?
    /// True if the group has a snapshot or a journal record.
    let hasState: Bool
    /// The Kafka timestamp from which the inputs hold everything that the state has read, if there is one.
    private(set) var completeSince: Int64? = .min
    /// The earliest Kafka timestamp among the first records of all inputs, unless they are empty.
    private(set) var oldestRecord: Int64?
    /// True if the inputs hold every record that the state has read.
    var holdEverything: Bool { completeSince != nil && truncated.isEmpty }
    /// True if the state has read other topics than today's inputs, even if a restore or a rebuild lies in between.
    var wereReplaced: Bool { outlivesInputs || rebuiltAt != nil || !replaced.isEmpty }
    private let outlivesInputs: Bool
    /// When `--rebuild` accepted a recreated input, in ms.
    private let rebuiltAt: Int64?
    /// A sentence for each input that has deleted its oldest records, and for each that has not.
    private var truncated: [String] = []
    private var intact: [String] = []
    /// A sentence for each topic that is not the one which the state has read, although it has its name.
    private var replaced: [String] = []

    /// The next offset in each partition of a topic, and a time in ms by which the records before it had been read.
    private typealias Progress = (offsets: [Int64], time: Int64)

    init(_ configuration: Configuration, _ reporter: Reporter) throws(TextFailure) {
        let live = try LiveTopics(configuration, reporter)
        defer { live.close() }
        let found = SnapshotFolders(configuration.settings).current
        snapshotTime = found?.newest.time
        outlivesInputs = found?.newest.genesis.outlivesInputs == true
        let client = configuration.brokers(instance: "recount")
        hasState = try client.ask(client.hasJournal(configuration.outputs)) || found != nil
        var (read, replacedAt) = try Self.progress(found, live)
        rebuiltAt = replacedAt ?? ReplacedInputNote(configuration.settings).time
        let events = live.outputs.events
        if let mapped = read.removeValue(forKey: events), try Self.endsEarlier(events, than: mapped, live) {
            replaced.append("'\(events)' was lost, so nothing shows that the inputs hold what the state has read")
        }
        if !read.keys.allSatisfy(configuration.inputTopics.contains) { completeSince = nil }
        for topic in configuration.inputTopics { try add(topic, read[topic] ?? ([], .max), live) }
        if outlivesInputs {
            truncated.append("the inputs were replaced before a restore, and may lack earlier records")
        }
        if let rebuiltAt {
            truncated.append("an input was recreated before the rebuild of \(CivilTime.text(rebuiltAt))")
            completeSince = completeSince.map { max($0, rebuiltAt) }
        }
        if wereReplaced { intact = [] }
        // After a restore onto new inputs, `rfm.events` may hold copies from the former ones. So "complete from the
        // start" cannot be trusted, and only the timestamp of a record in the new inputs can.
        if !replaced.isEmpty || outlivesInputs && completeSince == .min { completeSince = nil }
    }

    private mutating func add(_ topic: String, _ read: Progress, _ live: LiveTopics) throws(TextFailure) {
        let partitions = try live.records(of: topic)
        var oldest: Int64?
        for (index, partition) in partitions.enumerated() {
            let time = try partition.next()?.timestamp
            if let time { oldest = min(oldest ?? time, time) }
            guard index < read.offsets.count, read.offsets[index] > 0 else { continue }
            if let time, let known = completeSince {
                completeSince = max(known, partition.isTruncated ? time + 1 : time)
            } else {
                completeSince = nil
            }
        }
        if let oldest { oldestRecord = min(oldestRecord ?? oldest, oldest) }
        let held = oldest.map { "records since \(CivilTime.text($0))" } ?? "no records"
        let isTruncated = partitions.contains(where: \.isTruncated)
        // A recreated topic may have grown beyond the old offsets. It then shows by its first record, which is newer
        // than the last read although nothing was deleted.
        let isNewer = !isTruncated && oldest ?? .min > read.time
        if try Self.endsEarlier(topic, than: read, live) || isNewer {
            replaced.append("'\(topic)' was recreated: it holds \(held), and lacks some that the state has read")
        } else if isTruncated {
            truncated.append("'\(topic)' holds \(held); earlier ones were deleted")
        } else {
            intact.append("\(topic): no records have been deleted\(oldest == nil ? "" : "; it holds \(held)")")
        }
    }

    private static func endsEarlier(_ topic: String, than read: Progress, _ live: LiveTopics) throws(TextFailure)
        -> Bool
    {
        let ends = try live.ranges(of: topic).map(\.end)
        return read.offsets.enumerated().contains { index, offset in offset > ends.dropFirst(index).first ?? 0 }
    }

    /// Returns how far the shards and the intake have got in the topics of which they have read something, and when
    /// the intake last accepted a recreated one.
    private static func progress(_ found: SnapshotFolders.Found?, _ live: LiveTopics) throws(TextFailure)
        -> (read: [String: Progress], replacedAt: Int64?)
    {
        var read: [String: Progress] = [:]
        var replacedAt: Int64?
        if let found {
            let offsets = found.snapshots.newestByShard.map { $0?.offsets ?? [:] }
            for topic in Set(offsets.flatMap(\.keys)) {
                read[topic] = (offsets.map { $0[topic] ?? 0 }, found.newest.time)
            }
        }
        try live.forEachRecord(of: live.outputs.intake) { record, _ in
            let state = record.key.flatMap { IntakeStateRecord(key: $0, value: record.value) }
            if case .positions(let source, let offsets) = state { read[source] = (offsets, record.timestamp ?? .max) }
            if case .replacedSource(let time) = state { replacedAt = time }
        }
        let own = [live.outputs.requests, live.outputs.relay]
        return (read.filter { !own.contains($0.key) && $0.value.offsets.contains { $0 > 0 } }, replacedAt)
    }

    /// Reports what each input holds. Throws if records are gone, unless the operator accepts that.
    func check(acceptsLoss: Bool, keepsOrders: Bool, _ reporter: Reporter) throws(TextFailure) {
        if !acceptsLoss && !replaced.isEmpty {
            throw TextFailure(
                text: "\(replaced.joined(separator: "; ")). A recount would lose customers: "
                    + "run 'rfmd restore' to keep them, or use --accept-loss to continue anyway")
        }
        if !acceptsLoss && !keepsOrders && !truncated.isEmpty {
            throw TextFailure(
                text:
                    "\(truncated.joined(separator: "; ")): the customer state from the deleted records would be lost. "
                    + "Use --accept-loss to continue anyway, or --keep-orders to keep their orders")
        }
        for line in intact + truncated + replaced { reporter.result("\(line)\n") }
    }
}
