// The changes that the query server reads from rfmd's output topics, and the batches in which it stores them. A change
// is a customer's move to another rung (segment), or a warning being raised or resolved.

package struct Change: Sendable, Equatable {
    package enum Kind: Int64, Sendable {
        case rung = 0
        case raised, resolved
    }

    package enum Cause: Int64, Sendable, CaseIterable {
        case event = 0
        case deadline, version, merge

        package var name: String { ["event", "deadline", "version", "merge"][Int(rawValue)] }
    }

    /// The time of the decision in milliseconds. `day` is the corresponding day in the configured time zone.
    package var at: Int64
    package var day: Int64
    package var customer: [UInt8]
    package var kind: Kind
    /// The name of the ladder (segmentation) or the warning.
    package var subject: String
    /// The previous rung, or nil for a new customer. For a warning, both `from` and `to` are nil.
    package var from: String?
    /// The new rung, or nil if the id was merged into another one.
    package var to: String?
    package var cause: Cause
    /// The rules version that made the decision.
    package var version: String
    /// Whether the event shows that the customer had no order.
    package var isProspect = false

    package init(
        at: Int64, day: Int64, customer: [UInt8], kind: Kind, subject: String, from: String?, to: String?, cause: Cause,
        version: String
    ) {
        (self.at, self.day, self.customer, self.kind, self.subject) = (at, day, customer, kind, subject)
        (self.from, self.to, self.cause, self.version) = (from, to, cause, version)
    }
}

/// The data read from Kafka together with the offsets reached. Both are written in one transaction.
package struct HistoryBatch: Sendable {
    package struct Partition: Hashable, Sendable {
        package var topic: String
        package var partition: Int32

        package init(_ topic: String, _ partition: Int32) { (self.topic, self.partition) = (topic, partition) }
    }

    package struct Hour: Hashable, Sendable {
        /// The number of hours since 1970.
        package var number: Int64
        /// The name of an output topic, or a dead letter reason if `isDeadLetterReason` is true.
        package var name: String
        package var isDeadLetterReason: Bool
    }

    package var changes: [Change] = []
    /// The number of records in each hour, and the time of the last one.
    package var hours: [Hour: (count: Int64, last: Int64)] = [:]
    /// The next offset to read in each partition.
    package var offsets: [Partition: Int64] = [:]

    package init() {}

    package var isEmpty: Bool { offsets.isEmpty }

    package mutating func count(_ name: String, isDeadLetterReason: Bool, at time: Int64) {
        let hour = Hour(number: time / 3_600_000, name: name, isDeadLetterReason: isDeadLetterReason)
        let previous = hours[hour] ?? (0, 0)
        hours[hour] = (previous.count + 1, max(previous.last, time))
    }
}
