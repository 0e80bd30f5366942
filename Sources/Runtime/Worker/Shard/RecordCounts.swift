// Record outcomes and their counters: accepted + duplicates + rejected + skipped = consumed.
import Codec

/// The outcome of applying one record.
package enum Disposition: Equatable {
    case accepted
    /// The record was accepted, but it is a refund whose order has not arrived yet.
    case unmatchedRefund
    /// The record was accepted, but it is an erasure or merge step rather than an event.
    case control
    case duplicate
    case skipped
    case rejected(Rejection)
}

/// The number of records with each outcome.
package struct RecordCounts: Sendable, Equatable {
    package var accepted: UInt64 = 0
    package var duplicates: UInt64 = 0
    package var skipped: UInt64 = 0
    package var rejected: UInt64 = 0
    /// The number of accepted refunds whose order had not arrived yet.
    package var unmatchedRefunds: UInt64 = 0
    /// The number of rejected records, indexed by the raw value of `RejectionReason`.
    package var reasons = [UInt64](repeating: 0, count: 32)

    package init() {}

    package subscript(reason: RejectionReason) -> UInt64 { reasons[Int(reason.rawValue)] }

    package var consumed: UInt64 { accepted + duplicates + skipped + rejected }

    package mutating func count(_ disposition: Disposition) {
        switch disposition {
        case .accepted, .control: accepted += 1
        case .unmatchedRefund:
            accepted += 1
            unmatchedRefunds += 1
        case .duplicate: duplicates += 1
        case .skipped: skipped += 1
        case .rejected(let rejection):
            rejected += 1
            reasons[Int(rejection.reason.rawValue)] += 1
        }
    }

    package mutating func add(_ other: RecordCounts) {
        accepted += other.accepted
        duplicates += other.duplicates
        skipped += other.skipped
        rejected += other.rejected
        unmatchedRefunds += other.unmatchedRefunds
        for index in reasons.indices { reasons[index] += other.reasons[index] }
    }
}

/// The record counts of one topic, with a breakdown by event kind.
package struct TopicRecordCounts: Sendable, Equatable {
    package var records = RecordCounts()
    /// The counts, indexed by the raw value of `Mapping.Kind`.
    private var kinds = SIMD8<UInt64>.zero

    package init() {}

    /// The number of accepted or duplicate events of this kind.
    @inline(__always)
    package subscript(kind: Mapping.Kind) -> UInt64 {
        get { kinds[kind.rawValue] }
        set { kinds[kind.rawValue] = newValue }
    }

    package mutating func add(_ other: TopicRecordCounts) {
        records.add(other.records)
        kinds &+= other.kinds
    }
}

extension [String: TopicRecordCounts] {
    /// The sum over all topics.
    package var total: RecordCounts { values.reduce(into: RecordCounts()) { $0.add($1.records) } }

    package mutating func add(_ other: Self) {
        for (topic, counts) in other { self[topic, default: TopicRecordCounts()].add(counts) }
    }
}
