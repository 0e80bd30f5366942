// Decides when a snapshot is worth copying to the topic. A copy has the size of the whole shard, so one for every
// snapshot would flood the cluster, while too few would leave a new machine much to replay.
import Codec
import Model
import Worker

package struct CopySchedule: Sendable {
    /// How long a changed shard may go without a new copy, in ms.
    package let interval: Int64

    /// The assumed size of an input record in bytes. Real ones are larger, so the copies that the records call for
    /// take less traffic than the records did.
    private static let recordBytes: Int64 = 100

    /// With erasure, `erasurePeriod` is the time between an idle shard's snapshots. Each of those is then copied.
    package init(erasurePeriod: Int64?) { interval = min(3_600_000, (erasurePeriod ?? .max) / 2) }

    /// Returns how many ms to wait before copying a snapshot of `bytes` bytes. `newest` is the newest usable copy of
    /// the same state, and `now` is the wall-clock time.
    func delay(of snapshot: SnapshotIdentity, bytes: Int, after newest: SnapshotCopy?, now: Int64) -> Int64 {
        guard let newest else { return 0 }
        let copied = newest.identity.record?.offsets ?? [:]
        let records = (snapshot.record?.offsets ?? [:]).reduce(0) { $0 + max(0, $1.value - (copied[$1.key] ?? 0)) }
        if records >= Int64(bytes) / Self.recordBytes { return 0 }
        // A copy from the future shows a wrong clock, which must not put off the next one for long.
        return max(0, interval - abs(now - newest.writtenAt))
    }
}
