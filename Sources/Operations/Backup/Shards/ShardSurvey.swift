// Finds out, while a backup is verified, how its shards are partitioned and whether they can be partitioned otherwise.
import Codec
import Engine
import Model
import Worker

package struct Partitioning: Equatable, Sendable {
    package var partitioner: KeyPartitioner
    package var count: Int32

    package init(_ partitioner: KeyPartitioner, count: Int32) { (self.partitioner, self.count) = (partitioner, count) }

    package func shard(of id: UnsafeRawBufferPointer) -> Int32 { partitioner.partition(of: id, among: count) }
}

package struct ShardSurvey {
    /// Some ids of each shard. They are checked afterwards, because the number of shards is known only at the backup's
    /// end.
    private var samples: [[[UInt8]]] = []
    private var hasFixedHashKey = true
    private var customers = 0
    private var bytes = 0

    package init() {}

    package mutating func add(_ shard: BackupShard, _ engine: Engine) {
        samples.append(engine.sampleIDs())
        hasFixedHashKey = hasFixedHashKey && shard.record.genesis.hasFixedHashKey
        customers += engine.customerCount
        bytes += engine.size
    }

    /// The partitioners that put every sampled id into the shard that has it. With one shard, or very few customers,
    /// several do.
    package var partitioners: [KeyPartitioner] {
        KeyPartitioner.allCases.filter { partitioner in
            let partitioning = Partitioning(partitioner, count: Int32(samples.count))
            return zip(Int32(0)..., samples).allSatisfy { shard, ids in
                ids.allSatisfy { $0.withUnsafeBytes(partitioning.shard) == shard }
            }
        }
    }

    /// Returns nil if the shards have this partitioning already, and otherwise `new`. Throws if they cannot get it.
    /// `limits` are the configured ones.
    package func change(to new: Partitioning, limits: StateLimits) throws(TextFailure) -> Partitioning? {
        if new.count == samples.count && partitioners.contains(new.partitioner) { return nil }
        func require(_ condition: Bool, _ reason: String) throws(TextFailure) {
            if !condition { throw TextFailure(text: "the backup cannot be repartitioned: \(reason)") }
        }
        let keep = "Restore it with its own partition count, \(samples.count)"
        try require(
            hasFixedHashKey, "its state began in rfmd 0.2.0 or earlier, which hashed order ids per shard. \(keep)")
        let needs = [("customers", customers, limits.customers), ("bytes", bytes, limits.bytes ?? .max)]
        for (unit, total, limit) in needs where new.count < samples.count {
            // The margin covers uneven shards, and the point at which a shard begins to roll orders up early.
            let need = total / Int(new.count) * 5 / 4
            try require(
                need <= limit, "its shards would be too full. Raise limits.\(unit)_per_shard to \(need) or more")
        }
        return new
    }
}
