// All of rfmd's limits, with their units. docs/limits.md describes what happens when one is reached. Intervals and
// waits between components are defined in the component that waits.
//
// A shard holds the customers of one input partition. A slice is the input that a shard applies in one step, and a
// batch is the slices that are committed in one Kafka transaction.

package enum Limits {
    // Records.

    /// The longest customer id, in bytes of UTF-8.
    package static let customerIDBytes = 255
    /// The longest event or order id, in bytes of UTF-8.
    package static let eventIDBytes = 1_024
    /// The deepest nesting of a JSON record.
    package static let jsonDepth = 64
    /// The most JSON that one Avro record may decode to, in bytes, in addition to 32 bytes for each byte of the record.
    package static let avroTextBytes = 1 << 20
    /// The largest response from a schema registry, in bytes.
    package static let schemaBytes = 4 << 20
    /// The most strings in one record that the intake (the mapping stage) parses as embedded documents.
    package static let documentsPerRecord = 512
    /// The earliest and the latest time that a record may contain, in ms since 1970 (1900-01-01 and 2200-01-01, UTC).
    package static let earliestTime: Int64 = -2_208_988_800_000
    package static let latestTime: Int64 = 7_258_118_400_000
    /// The largest amount in one record, in minor units. The sum of `entriesPerCustomer` such amounts fits easily in
    /// Int64.
    package static let amountMinorUnits: Int64 = 1_000_000_000_000_00

    /// The longest line in a file that `rfmd replay` reads, in bytes. It is more than a broker is likely to accept as
    /// one record.
    package static let replayLineBytes = 16 << 20
    /// The longest cell in a table that `rfmd import` reads, in bytes. Without it, an unclosed quote would swallow the
    /// rest of the file.
    package static let importCellBytes = 1 << 20
    /// The most columns in an imported table, which is as many as a spreadsheet can have.
    package static let importColumns = 16_384
    /// The total size of a workbook's shared strings, in bytes.
    package static let importSharedBytes = 1 << 30

    // State.

    /// The most customers in one shard.
    package static let customersPerShard = 100_000_000
    /// The most entries for one customer, not counting warnings. Entries are retained orders, the order lines and
    /// refunds that were already applied, pending refunds, and clicks that are kept for deduplication.
    package static let entriesPerCustomer = 8_192
    /// The most orders of one customer that are rolled up, that is, kept only as a count and a sum. It is far below the
    /// range of their 32-bit counter.
    package static let rolledUpOrders: UInt32 = 2_000_000_000
    /// The largest sum of one order's lines, in minor units. A line that would exceed it is rejected.
    package static let orderMinorUnits: Int64 = 1 << 55 - 1
    /// How long an order is retained after it was placed and after it was last read, in days of 24 h.
    package static let orderRetentionDays = 400
    /// The most combinations of currency and exchange rate in one shard. Orders with a further combination are stored
    /// in the base currency.
    package static let paidRates = 8_000
    /// The largest rolled-up spend of one customer, in minor units. Once it is exceeded, the customer's records are
    /// rejected.
    package static let spendMinorUnits: Int64 = 4_000_000_000_000_000_000

    // Configuration.

    /// The size of the configuration file in bytes, its number of keys and values, and their nesting depth.
    package static let configurationBytes = 1 << 20
    package static let configurationNodes = 20_000
    package static let configurationDepth = 32
    /// The size of a file that holds a secret, in bytes.
    package static let secretBytes = 64 << 10
    /// The longest window, in days.
    package static let windowDays = 1_100
    /// The engine treats the longest window as at least this many days, even if the rules only use shorter ones.
    package static let minLongestWindowDays = 90
    package static let windows = 8
    /// The most windows that the current rules and a query may use together.
    package static let queryWindows = 24
    package static let ladders = 4
    package static let rungsPerLadder = 64
    package static let warnings = 16
    package static let tags = 32
    package static let playbooks = 16
    /// The most arms (variants of the action) in one playbook (automated campaign), not counting its control group.
    package static let arms = 8
    /// The most parameters that one arm may list under `with`, and the most bytes in their keys and values together.
    /// The parameters of all arms must fit into the single Kafka record that stores the rules version.
    package static let armParameters = 32
    package static let armParameterBytes = 2_048
    /// The longest name of a playbook, a campaign or an arm.
    package static let campaignNameBytes = 255
    /// The upper bound of `contact.at_most.times`, which caps how often a customer may enter playbooks within a period.
    package static let cappedEntries = 32
    package static let attributes = 32
    package static let dimensions = 8
    package static let actions = 16
    /// The longest value of a text attribute, a contact attribute (such as a name) or an order dimension, in bytes.
    package static let portraitTextBytes = 255
    /// The most values that one order may have in one dimension (such as its categories), and the most that all of a
    /// customer's orders may have in all dimensions together.
    package static let valuesPerOrder = 2_048
    package static let valuesPerCustomer = 32_768
    /// The number of days for which clicks are counted by action.
    package static let actionDays: Int64 = 90
    package static let inputs = 16
    /// The upper bound of `identity.max_ids`.
    package static let idsPerCustomer = 1_000
    /// The most customer merges that may be in progress at once. At this limit, the intake stops reading its source
    /// topics.
    package static let openMerges = 10_000
    /// The largest state that a merge transfers from one customer id to another, in bytes. It must fit into Kafka's
    /// default message size, so dimension values beyond this limit are dropped.
    package static let movedCustomerBytes = 900 << 10
    package static let expressionBytes = 2_048
    package static let expressionDepth = 64
    /// The most digits in a number literal in a rule, before and after the decimal point together.
    package static let literalDigits = 18
    /// The longest duration literal in a rule, in days of 24 h.
    package static let literalDays: Int64 = 365_000

    // Slices and batches (docs/ARCHITECTURE.md).

    /// The most timers that one slice fires after its records.
    package static let deadlinesPerSlice = 2_000
    /// The most records in one slice, over all inputs of its shard.
    package static let recordsPerSlice = 20_000
    /// The most records in one slice while timers are due, so that a backlog of timers alternates with incoming
    /// records.
    package static let recordsPerSliceWhileDue = 2_000
    /// The most records of one partition that are buffered while their shard waits for another input. A partition that
    /// is this far ahead is not read further. It must be at least the `recordsPerSlice` of every release that wrote a
    /// journal, or that journal's slices could not be replayed.
    package static let recordsWaiting = 20_000
    /// The size of the keys and values in one slice, in bytes. No record is added to a slice that has reached it.
    package static let recordBytesPerSlice = 8 << 20
    /// The size of the buffered keys and values of one partition, in bytes. A partition that has reached it is not read
    /// further, except during journal replay.
    package static let recordBytesWaiting = 8 << 20
    /// How long an input's end offset stays fresh, in ms. While it is fresh, the records of other inputs proceed
    /// without waiting for that input. End offsets are requested a few times a second, and a leader that does not
    /// respond stalls the shard.
    package static let endOffsetMaxAgeMilliseconds: Int64 = 3_000
    /// The most slices of one shard in one batch.
    package static let slicesPerBatch = 256
    /// The most records in one batch, over all of its shards.
    package static let recordsPerBatch = 400_000
    /// The size of the effects (encoded decisions) and dead letters in one batch, in bytes. Nothing more is applied to
    /// a batch that has reached any of the batch limits.
    package static let effectBytesPerBatch = 4 << 20
    /// The time after a batch's first slice at which nothing more is applied to it, in ms.
    package static let batchMilliseconds: Int64 = 1_000
    /// A worker that applies this many records in one loop iteration, over all of its shards, is lagging. At half its
    /// maximum throughput, an iteration has a few hundred.
    package static let recordsPerFullIteration = 4_000
    /// How long after a batch's first slice a lagging worker keeps adding to it even though the committer is idle, in
    /// ms.
    package static let batchGrowMilliseconds: Int64 = 100
    /// The time within which a batch must be committed, in ms. Twice `transaction.timeout.ms` applies if that is
    /// longer. Brokers abort a transaction sooner than this, even counting the few retries for oversized dead letters,
    /// but a client may block for ever (docs/development/decisions/0002).
    package static let commitMilliseconds: Int64 = 90_000

    // Memory and messages outside the state.

    /// The most records that one worker's consumer prefetches, over all partitions that it may be assigned. With all of
    /// those partitions assigned, the records last for the 150 ms that librdkafka 2.0.2 sleeps when no partition needs
    /// fetching (docs/development/performance.md).
    package static let waitingRecords = 160_000
    /// The size of the records that are queued in one worker's consumer, over all of its partitions, in kilobytes
    /// (1,024 bytes).
    package static let waitingKilobytes = 262_144
    /// The freed bytes that the allocator keeps for reuse at the top of each arena. There is usually one arena per
    /// thread.
    package static let freedBytesKept = 64 << 20
    /// The applied records of one worker that wait for librdkafka to free them. This is about one fetch response for
    /// four partitions with 4:1 compression.
    package static let returnedRecords = 80_000
    /// The size of the keys and values of those records, in kilobytes (1,024 bytes).
    package static let returnedKilobytes = 32_768
    /// The size of the unacknowledged messages in one worker's producer, in kilobytes. It is small enough that their
    /// memory is reused many times within a transaction, and large enough to keep the brokers busy.
    package static let unconfirmedKilobytes = 16_384
    /// How much larger than its record a dead letter may be, in bytes. The margin is for the headers and the reason.
    package static let deadLetterMarginBytes = 64 << 10

    // Shutdown.

    /// The time allowed for committing pending work when shards are revoked or the worker stops, in ms.
    package static let drainMilliseconds: Int64 = 30_000
    /// The time allowed for the final snapshots, in ms. Changes that they miss are replayed from the journal.
    package static let lastSnapshotMilliseconds: Int64 = 60_000

    // Snapshots.

    /// The most bytes that a snapshot may buffer in memory while its writer catches up.
    package static let snapshotBufferBytes = 64 << 20
    /// The largest snapshot chunk before compression, in bytes. A chunk holds buffered copies and the next customers.
    package static let snapshotChunkBytes = 2 * snapshotBufferBytes
    /// The largest metadata section before a snapshot file's chunks, in bytes. It consists mostly of the journal
    /// record.
    package static let snapshotIdentityBytes = 1 << 20
    /// The age in seconds at which another instance's unfinished snapshot file is considered abandoned.
    package static let snapshotAbandonedSeconds = 86_400

    // The process.

    /// The lowest acceptable limit on open files. One worker and its broker connections use about 70.
    package static let minOpenFiles = 256
    /// The lowest acceptable limit on address space (`ulimit -v`), in bytes. Threads reserve far more than they touch.
    package static let minAddressSpaceBytes = 2 << 30
}
