// The uncommitted work of one shard (the customer state of one partition), which becomes its part of the next
// transaction. It consists of slices (the offset ranges applied in each step), effects (events that are not encoded
// yet) and dead letters.
import Codec
import Model

/// A copy of a rejected record for the dead letter topic. It is made before the record is released.
package struct DeadLetter {
    /// The prefix of the headers that rfmd adds to a dead letter, modelled on Kafka Connect's `__connect.errors.`.
    package static let headerPrefix = "__rfmd.errors."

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
    /// The engine's encoded effects. Each entry of `sections` gives the byte offset from which a rules version applies
    /// to them.
    var effects = ByteBuffer(capacity: 1 << 14)
    var sections: [(from: Int, version: Digest)] = []
    var deadLetters: [DeadLetter] = []
    /// The states of customers who leave this shard in a merge, encoded for the relay topic.
    private(set) var handovers: [(customer: [UInt8], value: [UInt8])] = []
    /// The rejections, handovers and record counts, which the batch digest covers in addition to the effects.
    var outcomes = ByteBuffer(capacity: 256)
    var records = 0
    /// The Kafka timestamp of the batch's oldest record, in ms.
    var oldestRecordTimestamp: Int64?

    var isEmpty: Bool { slices.isEmpty }

    /// The memory that the effects, dead letters and handovers hold until they are committed, in bytes.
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
