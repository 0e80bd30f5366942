// Removes the records of a compacted topic that a later record with the same key has replaced, and then old tombstones.
// It keeps the order and the offsets of the rest, and never moves the log start offset.
import Model
import Worker

struct Compaction {
    struct Outcome {
        var at: Int64
        var keptRecords: Int
    }

    private let partition: StoredPartition
    private let sweep: Sweep
    private let maxLag: Int64
    private let tombstoneRetention: Int64
    /// Bounds the memory of one pass.
    var maxKeys = 500_000

    /// A record outlives its successor by this long, in ms, or by half of `max.compaction.lag.ms`. A reader that has
    /// fixed its end offset, as a backup has, would otherwise see neither of the two.
    private static let graceMilliseconds: Int64 = 30 * 60_000
    /// Fewer new records are not worth reading the whole partition.
    private static let minNewRecords = 10_000

    init(_ partition: StoredPartition, _ settings: [String: String], _ sweep: Sweep) {
        (self.partition, self.sweep) = (partition, sweep)
        maxLag = Int64(settings[TopicSetting.maxCompactionLag] ?? "") ?? .max
        tombstoneRetention = Int64(settings[TopicSetting.tombstoneRetention] ?? "") ?? .max
    }

    private var dirtyFrom: Int64 { max(partition.first, partition.compactedUntil) }
    private var settledBefore: Int64 { sweep.now - min(Self.graceMilliseconds, maxLag / 2) }

    /// `last` is this process's previous compaction of the partition. Waiting until the partition has doubled keeps the
    /// work proportional to the records written.
    func isDue(after last: Outcome?) throws -> Bool {
        guard let last else { return true }
        if abs(sweep.now - last.at) >= maxLag { return true }
        let doubledAt = dirtyFrom + Int64(max(Self.minNewRecords, last.keptRecords))
        return try doubledAt < partition.next
            && sweep.firstOffset(of: partition, from: doubledAt, appendedAfter: settledBefore) > doubledAt
    }

    func run() throws -> Outcome {
        let settled = try sweep.firstOffset(of: partition, from: dirtyFrom, appendedAfter: settledBefore)
        var (until, keptRecords) = (dirtyFrom, 0)
        repeat {
            var latest: [Digest: Int64] = [:]
            while until < settled && latest.count < maxKeys {
                let page = try Page(until..<settled, of: partition, in: sweep.file)
                for record in try page.records(in: until..<settled, of: sweep.file) {
                    if let key = record.key { latest[Digest(of: key)] = record.offset }
                }
                until = page.end
            }
            keptRecords = try removeReplaced(by: latest, until: until)
        } while until < settled
        return Outcome(at: sweep.now, keptRecords: keptRecords)
    }

    /// Works from the start, so that a tombstone never goes before the records that it deletes. As on Kafka, its
    /// retention begins only now, so that a reader which has just seen such a record still finds the tombstone.
    private func removeReplaced(by latest: [Digest: Int64], until end: Int64) throws -> Int {
        var (next, keptRecords) = (partition.first, 0)
        while next < end {
            if sweep.isStopping() { throw Sweep.Stopped() }
            let page = try Page(next..<end, of: partition, in: sweep.file)
            keptRecords += try sweep.rewrite(page, of: partition, compactedUntil: min(page.end, end)) { batch, record in
                if let key = record.key, latest[Digest(of: key)] ?? .min > record.offset { return false }
                return record.value != nil || batch.compactedAt == 0
                    || sweep.now - batch.compactedAt < tombstoneRetention
            }
            next = page.end
        }
        return keptRecords
    }
}
