// What the output topics told of customers.

package struct Change: Sendable, Equatable {
    package enum Kind: Int64, Sendable {
        case rung = 0
        case raised, resolved
    }

    package enum Cause: Int64, Sendable, CaseIterable {
        case event = 0
        case deadline, version

        package var name: String { ["event", "deadline", "version"][Int(rawValue)] }
    }

    /// When it was decided, ms, and the day of the zone.
    package var at: Int64
    package var day: Int64
    package var customer: [UInt8]
    package var kind: Kind
    /// The ladder or the warning.
    package var subject: String
    /// Rungs. nil: the customer is new, or it is a warning.
    package var from: String?
    package var to: String?
    package var cause: Cause
    /// Of the rules.
    package var version: String

    package init(
        at: Int64, day: Int64, customer: [UInt8], kind: Kind, subject: String, from: String?, to: String?, cause: Cause,
        version: String
    ) {
        (self.at, self.day, self.customer, self.kind, self.subject) = (at, day, customer, kind, subject)
        (self.from, self.to, self.cause, self.version) = (from, to, cause, version)
    }
}

/// What was read of Kafka, and how far: written together.
package struct Chapter: Sendable {
    package struct Place: Hashable, Sendable {
        package var topic: String
        package var partition: Int32

        package init(_ topic: String, _ partition: Int32) { (self.topic, self.partition) = (topic, partition) }
    }

    package struct Hour: Hashable, Sendable {
        /// Since 1970.
        package var number: Int64
        /// An output topic, or the reason of dead letters.
        package var name: String
        package var isReason: Bool
    }

    package var changes: [Change] = []
    /// How many records came in an hour, and when the last.
    package var hours: [Hour: (count: Int64, last: Int64)] = [:]
    /// Where reading goes on.
    package var positions: [Place: Int64] = [:]

    package init() {}

    package var isEmpty: Bool { positions.isEmpty }

    package mutating func count(_ name: String, isReason: Bool, at instant: Int64) {
        let hour = Hour(number: instant / 3_600_000, name: name, isReason: isReason)
        let known = hours[hour] ?? (0, 0)
        hours[hour] = (known.count + 1, max(known.last, instant))
    }
}
