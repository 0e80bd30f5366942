// Everything needed to create a worker: its share of the configuration, and its ports, which are the interfaces to
// Kafka, snapshot storage, threads and the clock.
import Codec
import Model
import Threads

package struct WorkerOptions: Sendable {
    /// The worker's index within the process, starting at 0.
    package var number: Int
    package var group: String
    /// The partition count of each input when the process started. The journal topic, which logs the committed batches,
    /// has the same count.
    package var partitions: Int32
    package var topics: OutputTopics
    package var format: EventEncoder.Format
    /// The CloudEvents `source` attribute: `/rfmd/<cluster>/<group>`.
    package var source: String
    /// The configured rules version. Every shard, the customer state of one partition, should be running it with the
    /// current fit. A fit holds the fitted churn model and the statistics that the rules use.
    package var version: Version
    /// Applies the published edits to `version`. Without it they are ignored.
    package var editing: EditableRules?
    /// The set of rules that gave `version`, or nil if the group does not number its rules (see `RuleSets`).
    package var ruleSet: Digest?
    /// The time from which events are emitted, in ms. `.min` means `earliest`, and nil means the time at which the
    /// shard's state is first created.
    package var emitFrom: Int64?
    /// The interval between snapshots, in ms.
    package var snapshotInterval: Int64
    package var snapshotsKept: Int
    /// If true, state that cannot be recovered is discarded and rebuilt from the inputs (`--rebuild`).
    package var allowsRebuild: Bool
    /// Finds a shard in the newest backup, for a rebuild.
    package var backedUpShard: @Sendable (Int32) -> BackedUpShard? = { _ in nil }
    /// How long a new shard waits for the first fit, in ms. It is nil unless somebody is going to make that fit.
    package var firstFitPatience: Int64?
    /// True if the history comes from another system, which may be slow or away. The patience then runs from the start.
    package var pullsHistory = false
    package var bounds = BatchBounds()
    /// How long a fenced producer waits to learn whether its whole instance was replaced, in ms. It is two heartbeat
    /// intervals plus one second.
    package var fencingTimeoutMilliseconds: Int64 = 7_000
    /// The bootstrap servers to use when an error message suggests a command.
    package var bootstrap = "BROKER"

    package init(
        number: Int, group: String, partitions: Int32, topics: OutputTopics, format: EventEncoder.Format,
        source: String, version: Version,
        emitFrom: Int64?, snapshotInterval: Int64, snapshotsKept: Int, allowsRebuild: Bool
    ) {
        self.number = number
        self.group = group
        self.partitions = partitions
        self.topics = topics
        self.format = format
        self.source = source
        self.version = version
        self.emitFrom = emitFrom
        self.snapshotInterval = snapshotInterval
        self.snapshotsKept = snapshotsKept
        self.allowsRebuild = allowsRebuild
    }
}

/// The limits on how much a worker buffers and batches. A slice is a group of records that is applied in one step, and
/// a batch consists of the slices that are committed in one transaction. The defaults come from `Limits`, which
/// documents them.
package struct BatchBounds: Sendable {
    package var recordsPerSlice = Limits.recordsPerSlice
    package var maxBufferedRecords = Limits.recordsWaiting
    package var recordBytesPerSlice = Limits.recordBytesPerSlice
    package var maxBufferedBytes = Limits.recordBytesWaiting
    package var maxSlices = Limits.slicesPerBatch
    package var maxRecords = Limits.recordsPerBatch
    package var maxEffectBytes = Limits.effectBytesPerBatch
    package var maxAgeMilliseconds = Limits.batchMilliseconds
    package var recordsPerFullIteration = Limits.recordsPerFullIteration
    package var lingerMilliseconds = Limits.batchGrowMilliseconds
    package var commitMilliseconds = Limits.commitMilliseconds
    package var snapshotBufferBytes = Limits.snapshotBufferBytes
    /// The target size of one snapshot chunk.
    package var snapshotChunkTargetBytes = 256 << 10

    package init() {}
}

/// The worker's dependencies. The worker's thread calls the client factories at the start of every session.
package struct WorkerPorts: Sendable {
    package var source: @Sendable () throws(TransportFailure) -> any RecordSource
    package var sink: @Sendable () throws(TransportFailure) -> any TransactionSink
    package var reader: @Sendable () throws(TransportFailure) -> any LogReader
    package var executors: any ExecutorFactory
    package var storage: any SnapshotStorage
    /// These two are nil unless the state is kept in Kafka.
    package var copies: (any SnapshotCopies)?
    package var copier: (any SnapshotCopier)?
    package var housekeeper: any Housekeeper
    package var clock: TrustedClock
    /// Generates the id of a new genesis, the first journal record of a shard. It never returns the same id twice.
    package var randomID: @Sendable () -> Digest
    package var observer: any WorkerObserver
    /// The published fits. They are shared by all workers in the process and by the `FitWatcher`.
    package var fits: FitCatalog
    /// The claim for the rules with which the process has started, or nil if the group does not number its rules.
    package var claim: RuleSetClaim?

    package init(
        source: @escaping @Sendable () throws(TransportFailure) -> any RecordSource,
        sink: @escaping @Sendable () throws(TransportFailure) -> any TransactionSink,
        reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader, executors: any ExecutorFactory,
        storage: any SnapshotStorage,
        housekeeper: any Housekeeper, clock: TrustedClock, randomID: @escaping @Sendable () -> Digest,
        observer: any WorkerObserver, fits: FitCatalog = FitCatalog()
    ) {
        self.source = source
        self.sink = sink
        self.reader = reader
        self.executors = executors
        self.storage = storage
        self.housekeeper = housekeeper
        self.clock = clock
        self.randomID = randomID
        self.observer = observer
        self.fits = fits
    }
}

extension Digest {
    /// Returns 128 bits from the system's secure generator, which the core must not use.
    package static func random() -> Digest { Digest(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)) }
}
