// What an input, or the file of a format, says in the language of docs/mapping.md.

package struct MappingSettings: Sendable {
    /// Where a field's value comes from.
    package struct Source: Sendable {
        package enum Origin: Sendable {
            /// The first place that holds something.
            case at([Located<String>])
            case constant(Located<String>)
            case sum([Located<String>], times: Located<String>?)
            case join([Located<String>])
            /// Whoever ordered what the event names.
            case owner
            /// Nobody is known, and that is no mistake.
            case nobody
        }

        package var origin: Origin
        /// rfc3339, utc, any, s, ms, us, ns, d; of amounts major, minor.
        package var unit: String?
        package var zone: Located<String>?
        /// ms that are taken off a time.
        package var earlier: Int64?
        /// Digits behind the point of binary decimals.
        package var scale: Int?
        /// `.` or `,`.
        package var decimal: String?
        package var isLowercased = false
        /// What stands before an id.
        package var after: String?
        /// Of ids.
        package var prefix: Located<String>?
        /// By currency.
        package var digits: [String: Int] = [:]
        /// counts, gone, pending: the values that mean each.
        package var statuses: [String: [Value]] = [:]
        /// A status that none of them names is told by the next source.
        package var leavesOthers = false

        package init(_ origin: Origin) { self.origin = origin }
    }

    /// What a value is compared with; nil: nothing stands there.
    package typealias Value = Located<String?>

    package struct Condition: Sendable {
        package var places: [Located<String>]
        package var values: [Value]
        /// In place of values: where something else must stand.
        package var unlike: [Located<String>] = []
    }

    package struct Event: Sendable {
        package var kind: String
        /// Of a purchase: a further line of an order that is known, and not a duplicate.
        package var addsToOrder = false
        /// All conditions of one of them; empty: always.
        package var when: [[Condition]]
        package var fields: [String: [Source]]
        package var place: FileLocation
        package var key: String
    }

    package var each: [Located<String>] = []
    package var namesAreLoose: Bool?
    package var zone: Located<String>?
    package var shop: Located<String>?
    /// Before the numbers of orders and customers, wherever they are found.
    package var prefix: Located<String>?
    /// All conditions of one of them.
    package var tests: [[Condition]]?
    package var backfills: [[Condition]]?
    package var events: [Event] = []
    /// The short form of events: the place that tells the kinds apart, and the names of each.
    package var kindAt: [Located<String>] = []
    /// All records are of this kind.
    package var constantKind: Located<String>?
    package var kinds: [String: [Value]] = [:]
    package var fields: [String: [Source]] = [:]
    package var place = FileLocation(line: 1, column: 1)

    package static let eventKinds = ["purchase", "refund", "order", "click", "skip"]
    package static let fieldNames = [
        "event_id", "customer_id", "order_id", "amount", "currency", "status", "occurred_at", "updated_at", "returned",
    ]
}

/// An input whose records become native events first.
package struct IntakeSettings: Sendable {
    /// What the input says itself; it comes before the format's.
    package var own: MappingSettings
    package var format: MappingSettings?
    /// The name or the path of the format.
    package var formatName: String
    /// Nothing was wrong so far: else what is missing may only be misspelt.
    package var isWhole: Bool
}
