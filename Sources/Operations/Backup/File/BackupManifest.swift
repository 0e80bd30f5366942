// Says what a backup holds and where reading resumes. It is the last frame of the file. Times are in ms.
import Codec
import Model
import Worker

package struct BackupManifest: Equatable, Sendable, FieldCodable {
    package var release = ""
    /// Empty if the brokers did not report one.
    package var clusterID = ""
    /// The names of rfmd's own topics, by their keys in `outputs.topics`.
    package var topics: [String: String] = [:]
    /// The position in each partition of every source and directly read input, by topic name.
    package var sources: [String: [Position]] = [:]
    /// The last stable offset of each output partition before the first shard was read, by topic name.
    package var outputs: [String: [Position]] = [:]
    package var aliases = 0
    package var openMerges = 0
    package var erased = 0
    /// The number of customers who refuse at least one consent.
    package var refusals = 0
    package var fits = 0
    /// What could not be included, and why. Each is a sentence for the operator.
    package var omissions: [String] = []
    /// The words that distinguish the omission of a service's file from one of state.
    package static let fileOmission = " is not in the backup: "
    /// Whether neither the cockpit nor the sender was running while their files were copied.
    package var servicesWereStopped = false

    // The writer and the reader derive the remaining fields from the other frames.
    package var time: Int64 = 0
    package var group = ""
    /// Empty in a backup of a release before 0.7.0.
    var writtenShopID = ""
    /// All shards, in order.
    package var shards: [BackupShard] = []
    package var customersByShard: [Int] = []
    /// The size of each file, by name.
    package var files: [String: Int] = [:]
    /// The number of records, by the raw value of their `BackupTopic`.
    package var records: [String: Int] = [:]

    /// True if the backup was composed of snapshots without an older backup, and so has no position in Kafka.
    ///
    /// Its omissions are all of state. Some are worded with `fileOmission` nevertheless, so that a restore lists them
    /// without asking for `--accept-loss`: no better copy is left that the operator could choose instead.
    package var isFromSnapshotsAlone: Bool {
        clusterID.isEmpty && !outputs.isEmpty && outputs.values.allSatisfy(\.isEmpty)
    }
    /// The id of the shop, which outlasts restores, undos and recounts. A shop from before 0.7.0 has that of its cluster.
    /// It is empty if neither is known.
    package var shopID: String { writtenShopID.isEmpty ? clusterID : writtenShopID }
    package var partitions: Int { shards.count }
    package var customers: Int { customersByShard.reduce(0, &+) }

    package init() {}

    static var blank: Self { Self() }
    mutating func code(_ coder: inout FieldCoder) {
        coder.code(&self, \.release, \.clusterID, \.topics, \.sources, \.outputs, \.aliases, \.erased, \.refusals)
        coder.code(&self, \.fits, \.openMerges, \.omissions, \.customersByShard, \.files, \.records)
        if !coder.isAtEnd { coder.code(&self, \.servicesWereStopped) }
    }

    package struct Position: Equatable, Sendable, FieldCodable {
        /// The next offset to read.
        package var offset: Int64
        /// The last record below `offset`, if it is known. It has no timestamp if the partition had deleted it.
        package var previous: RecordFingerprint?

        package init(offset: Int64, previous: RecordFingerprint? = nil) {
            (self.offset, self.previous) = (offset, previous)
        }

        static var blank: Self { Self(offset: 0) }
        mutating func code(_ coder: inout FieldCoder) { coder.code(&self, \.offset, \.previous) }
    }
}

extension RecordFingerprint: FieldCodable {
    static var blank: Self { Self(offset: 0, timestamp: nil, digest: .zero) }
    mutating func code(_ coder: inout FieldCoder) { coder.code(&self, \.offset, \.timestamp, \.digest) }
}
