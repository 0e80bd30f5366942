// A shard's uncommitted work, which becomes its part of the next transaction. A shard is the customer state of one
// partition. The work consists of slices, effects and dead letters. Slices are the offset ranges applied in each step,
// and effects are events that have not been encoded yet.
import Codec
import Model

/// A copy of a rejected record for the dead letter topic. The copy is made before the record is released.
package struct DeadLetter {
    /// The prefix of the headers that rfmd adds to a dead letter, modelled on Kafka Connect's `__connect.errors.`.
    package static let headerPrefix = "__rfmd.errors."
    package static let movedHeader = headerPrefix + "moved"

    var source: TopicPartition
    var offset: Int64
    var timestamp: Int64?
    var key: [UInt8]?
    var value: [UInt8]?
    var headers: [RecordHeader]
    var rejection: Rejection

    /// The size of the original key, value and headers. Any of them can make the dead letter too large for the broker.
    var recordBytes: Int {
        headers.reduce((key?.count ?? 0) + (value?.count ?? 0)) { $0 + $1.name.utf8.count + ($1.value?.count ?? 0) }
    }
}

/// One shard's share of the pending batch.
struct ShardBatch {
    var slices: [Slice] = []
    /// The engine's encoded effects. They may span several rules versions.
    var effects = ByteBuffer(capacity: 1 << 14)
    /// The byte offset in `effects` at which each rules version takes over.
    var sections: [(from: Int, version: Digest)] = []
    var deadLetters: [DeadLetter] = []
    /// The handovers, each of which is the state of a customer who leaves this shard in a merge. They are encoded for
    /// the relay topic, through which they reach the shard of the id that remains.
    private(set) var handovers: [(customer: [UInt8], value: [UInt8])] = []
    /// The encoded rejections, handovers and record counts. The batch digest covers these as well as the effects.
    var outcomes = ByteBuffer(capacity: 256)
    var records = 0
    var hasFiller = false
    /// The size of the contact histories in `slices`.
    var recalledBytes = 0
    /// The journal record must fit into one Kafka message. A slice recalls about this much at most, and a batch takes no
    /// further slice once it has this much.
    static let maxRecalledBytes = 256 << 10
    /// The Kafka timestamp of the batch's oldest record, in ms.
    var oldestRecordTimestamp: Int64?

    var isEmpty: Bool { slices.isEmpty }

    /// The memory used by the effects, dead letters and handovers until they are committed, in bytes.
    var bytes: Int { effects.count + deadLetterBytes + handoverBytes }
    private var handoverBytes = 0
    private(set) var deadLetterBytes = 0

    mutating func add(_ deadLetter: DeadLetter) {
        deadLetters.append(deadLetter)
        deadLetterBytes += deadLetter.recordBytes + 512
    }

    mutating func add(_ handover: Handover) {
        let value = handover.record.encoded
        handovers.append((handover.customer, value))
        handoverBytes += value.count
        outcomes.append(Digest(of: value))
    }

    var digest: Digest {
        let both = ByteBuffer(capacity: 64)
        both.append(Digest(of: effects.bytes))
        both.append(Digest(of: outcomes.bytes))
        return Digest(of: both.bytes)
    }
}
