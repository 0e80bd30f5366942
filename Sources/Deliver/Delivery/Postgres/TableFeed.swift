// Copies the profiles topic into a PostgreSQL table. The topic is the queue, and the offsets are stored with the rows.
//
// A feed continues from the stored offsets only if it can prove that it has missed nothing. Otherwise it makes a full
// load, which reads the whole topic and replaces the table's contents in one transaction. While the daemon is filling the
// topic, a load keeps the rows that it does not see, and another load follows.
import Codec
import Feed
import Threads
import Worker

/// After an error, the feed must be replaced.
final class TableFeed {
    /// Says why the next feed must make a full load.
    struct Discontinuity: Error {
        var reason: String
        var newLadders: [String] = []
    }

    /// The last record that was read from a partition. A resumed feed must find it again, which fails if the topic was
    /// recreated or truncated, or is on another cluster.
    private struct LastRecord {
        var offset: Int64
        var timestamp: Int64
        var genesis: [UInt8]?

        var text: String { "\(offset)/\(timestamp)/\(Base64.encode(genesis ?? []))" }
    }

    private let owner: RunningTable
    private let table: ProfileTable
    private var markers: DaemonMarkers
    private let source: String
    private let tail: TopicTail
    private var ranges: FeedPorts.Ranges
    /// The stored last record of each partition, or "-" if it had none.
    private let stored: [String]
    private var lastRecords: [LastRecord?]
    private var committedOffsets: TopicTail.Offsets
    /// For each partition that has been read to its end, when that last happened, in ms.
    private var caughtUpAt: [TopicPartition: Int64] = [:]
    /// No tombstone from before this time has been missed.
    private var completeAt: Int64
    private var tombstoneRetention: Int64
    private var committedAt = Int64.min / 2
    private var checkedAt = TrustedClock.monotonic()
    private var progressAt = TrustedClock.monotonic()
    private var counts = QueueCounts()
    private var isLoading: Bool

    /// The intervals between commits of changes, and between checks of the topic and of an idle table, in ms.
    private static let (commitInterval, checkInterval): (Int64, Int64) = (1_000, 3_000)
    static let replaced = Discontinuity(reason: "the topic was replaced, or the daemon's state was rebuilt")
    private static var now: Int64 { TrustedClock.systemClocks().real }

    init(_ owner: RunningTable, _ table: ProfileTable, after discontinuity: Discontinuity?) throws {
        (self.owner, self.table) = (owner, table)
        ranges = try owner.ports.ranges([owner.topic])
        source = try TableFeed.source(ranges, of: owner.topic)
        tombstoneRetention = try owner.tombstoneRetention()
        markers = try owner.markers()
        (table.withholdsConsent, table.onlyDeletes) = (markers.pause.holdsMarketing, markers.pause.holdsEverything)
        let progress = discontinuity == nil ? try table.progress(in: source) : nil
        isLoading = progress == nil
        completeAt = progress?.completeAt ?? TableFeed.now
        stored = progress?.lastRecords ?? ranges.map { _ in "-" }
        lastRecords = stored.map { _ in nil }
        guard stored.count == ranges.count else { throw TableFeed.replaced }
        committedOffsets = [:]
        for (partition, range) in ranges {
            let offset = Int64(stored[Int(partition.partition)].prefix { $0 != "/" })
            if let offset, offset >= range.end { throw TableFeed.replaced }
            committedOffsets[partition] = offset ?? range.first
        }
        tail = try TopicTail(owner.ports, from: committedOffsets)
        if isLoading {
            owner.report(.loadsTable(discontinuity?.reason ?? "no stored offsets match the table and the topic"))
        }
    }

    /// Describes the topic by its log start offsets, which change with the partition count and when records are deleted.
    private static func source(_ ranges: FeedPorts.Ranges, of topic: String) throws(TransportFailure) -> String {
        if ranges.isEmpty {
            throw .missing("\(topic) is not visible: start the daemon, or check that this user may read it")
        }
        return "\(topic) \(ranges.sorted { $0.key.partition < $1.key.partition }.map(\.value.first))"
    }

    /// The number of offsets that the table does not reflect yet.
    var lag: Int64 {
        committedOffsets.reduce(0) { $0 + max(0, (tail.endOffset(of: $1.key) ?? ranges[$1.key]?.end ?? 0) - $1.value) }
    }

    /// Stages the records that have arrived, or waits a short while for some. Returns their counts if it has committed.
    func step(as writer: TableWriter) throws -> QueueCounts? {
        let time = TrustedClock.monotonic()
        if time - checkedAt >= TableFeed.checkInterval {
            (ranges, checkedAt) = (try owner.ports.ranges([owner.topic]), time)
            if try TableFeed.source(ranges, of: owner.topic) != source { throw TableFeed.replaced }
            if !isLoading && TableFeed.now - completeAt > 10_000 { tombstoneRetention = try owner.tombstoneRetention() }
        }
        try tail.poll()
        let moved = try tail.read(body: stage)
        for partition in ranges.keys {
            guard let time = tail.caughtUpAt(partition) else { continue }
            if !isConfirmed(Int(partition.partition)) { throw TableFeed.replaced }
            caughtUpAt[partition] = time
        }
        if !moved.isEmpty || lag == 0 { progressAt = time }
        if time - progressAt > TopicFeed.stallLimit { throw TopicFeed.stall }
        defer { if moved.isEmpty { tail.wait() } }

        // A short retention must not make every load count as too slow.
        let isLate = TableFeed.now - completeAt > max(tombstoneRetention, isLoading ? 60_000 : 0)
        let expired = Discontinuity(reason: "tombstones may have expired before they were read (delete.retention.ms)")
        if isLate && !isLoading && !moved.isEmpty { throw expired }
        let isComplete = caughtUpAt.count == ranges.count
        if isComplete && !(isLate && isLoading) { completeAt = caughtUpAt.values.min() ?? completeAt }

        let interval = tail.offsets == committedOffsets ? TableFeed.checkInterval : TableFeed.commitInterval
        guard isLoading ? isComplete : stored.indices.allSatisfy(isConfirmed), time - committedAt >= interval else {
            return nil
        }
        // The markers describe the staged records only if they were the same before and after the read.
        let earlier = exchange(&markers, with: try owner.markers())
        if markers.end < earlier.end { throw TableFeed.replaced }
        let isFilled =
            markers.markerCount == earlier.markerCount
            && zip(Int32(0)..., lastRecords).allSatisfy {
                markers.shards[$0]?.isFilled(owner.topic, hasRecords: $1 != nil) == true
            }
        if isFilled && table.hasUnseenRows { throw Discontinuity(reason: "the daemon has filled the topic") }
        if markers.pause.holdsMarketing != table.withholdsConsent {
            throw Discontinuity(reason: "a restore's pause has begun or ended")
        }
        let progress = (completeAt, lastRecords.map { $0?.text ?? "-" })
        try table.commit(progress, in: source, as: writer, isFullLoad: isLoading, isFilled: isFilled)
        if isLate && isLoading { throw expired }
        (isLoading, committedOffsets, committedAt) = (false, tail.offsets, TrustedClock.monotonic())
        progressAt += committedAt - time
        return exchange(&counts, with: QueueCounts())
    }

    private func isConfirmed(_ index: Int) -> Bool { lastRecords[index] != nil || stored[index] == "-" }

    private func stage(_ record: RawRecord, of partition: TopicPartition) throws {
        let index = Int(partition.partition)
        let genesis = tail.headers(of: record).first { $0.name == ProfileEncoder.genesisHeader }?.value
        let last = LastRecord(offset: record.offset, timestamp: record.timestamp ?? 0, genesis: genesis)
        defer { lastRecords[index] = last }
        guard isConfirmed(index) else {
            if last.text != stored[index] { throw TableFeed.replaced }
            return
        }
        if !isLoading, let genesis, genesis != lastRecords[index]?.genesis ?? genesis { throw TableFeed.replaced }
        // The daemon writes tombstones without an id to keep compaction going.
        if record.key?.isEmpty != false { return }
        if genesis != nil || record.value == nil, try table.stage(record, partition: partition.partition) {
            counts.done += 1
        } else {
            counts.skipped += 1
            owner.report(.rowSkipped(partition, offset: record.offset))
        }
    }
}
