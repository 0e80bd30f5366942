// How the records of one source become native events: what the configuration says, checked and ready to be used.
import Codec
import Model

package struct SourceMapping: Sendable {
    /// The kinds of native events, and none.
    package enum Kind: String, CaseIterable, Sendable { case purchase, refund, order, click, skip }

    /// What a record must be like for a rule to hold.
    package struct Condition: Sendable {
        /// The first place that holds something is looked at; all values of a place that has several.
        package var places: [RecordPath]
        /// One of these.
        package var patterns: [TextPattern]
        /// In place of patterns: both have a value, and they differ.
        package var unlike: [RecordPath]

        package init(places: [RecordPath], patterns: [TextPattern], unlike: [RecordPath] = []) {
            (self.places, self.patterns, self.unlike) = (places, patterns, unlike)
        }

        /// Wherever it looks.
        var allPlaces: [RecordPath] { places + unlike }
    }

    /// How a value is read.
    package struct Reading: Sendable {
        /// Of times; nil: a text.
        package var scale: TimeScale?
        /// The size of a number tells its scale.
        package var hasAnyScale = false
        /// Of times without a zone.
        package var zone: ZoneTable?
        /// Numbers count what clocks of `zone` showed, too.
        package var isLocal = false
        /// So they do where no schema says what they are. Whole seconds are of programs that mean the instant.
        package var isLocalUnlessTold = false
        /// ms that are taken off.
        package var earlier: Int64 = 0
        /// Digits behind the point of binary decimals.
        package var decimalScale: Int?
        /// What stands before the fraction, if it was said.
        package var decimalSign: UInt8?
        /// An amount in the smallest unit of its currency.
        package var isMinor = false
        /// Digits behind the point in which a source differs from ISO 4217.
        package var digits: [String: Int] = [:]
        package var isLowercased = false
        /// An id stands behind the last of these signs.
        package var idSign: UInt8?
        /// Stands before every id that is found.
        package var prefix = ""
        package var statuses = Statuses.native

        package init() {}
    }

    /// Where a field's value comes from.
    package enum Source: Sendable {
        /// The first place that holds something.
        case at([RecordPath], Reading)
        case constant(String)
        /// Of all amounts at these places, each times the number that has this name beside it.
        case sum([RecordPath], times: Name?, Reading)
        case join([RecordPath])
        /// Whoever ordered what `order_id` names.
        case owner
        /// Who comes to it ordered without a name: the event is left out, and so are refunds of that order.
        case nobody

        var isOwner: Bool { if case .owner = self { true } else { false } }

        /// Where it looks.
        var places: [RecordPath] {
            switch self {
            case .at(let paths, _), .sum(let paths, _, _), .join(let paths): paths
            case .constant, .owner, .nobody: []
            }
        }

        var namesSomebody: Bool {
            switch self {
            case .at, .constant, .join: true
            case .sum, .owner, .nobody: false
            }
        }
    }

    /// What the values of an order's status mean.
    package struct Statuses: Sendable {
        package var counts: [TextPattern]
        package var gone: [TextPattern]
        package var pending: [TextPattern]
        /// What no list names is told by the next source, and each place is looked at.
        package var leavesOthers = false

        package init(counts: [TextPattern], gone: [TextPattern], pending: [TextPattern]) {
            (self.counts, self.gone, self.pending) = (counts, gone, pending)
        }

        /// Of several places that each say something: an order that was given back may say elsewhere that it was paid.
        static let strongestFirst = ["gone", "counts", "pending"]

        /// `*` is what no other list names.
        func name(of text: UnsafeRawBufferPointer) -> String? {
            name(of: { !$0.isAnything && $0.matches(text) }) ?? name(of: \.isAnything)
        }

        func name(of isMeant: (TextPattern) -> Bool) -> String? {
            if counts.contains(where: isMeant) { return "counts" }
            if gone.contains(where: isMeant) { return "gone" }
            return pending.contains(where: isMeant) ? "pending" : nil
        }

        package static let native = Statuses(
            counts: [TextPattern("counts")], gone: [TextPattern("gone")], pending: [TextPattern("pending")])
    }

    /// An event that a record may be.
    package struct Event: Sendable {
        package var kind: Kind
        /// Of a purchase: a further line of an order that is known, and not a duplicate.
        package var addsToOrder = false
        /// All conditions of one of these must hold; none: any record is one.
        package var when: [[Condition]]
        /// Of the sources of a field the first that holds something counts.
        package var fields: [Field: [Source]]

        package init(kind: Kind, when: [[Condition]] = [], fields: [Field: [Source]] = [:]) {
            (self.kind, self.when, self.fields) = (kind, when, fields)
        }
    }

    package var topic: String
    /// Whose orders these are: topics with the same name find one another's customers by the order.
    package var shop: String
    /// Where the events of a record lie; none: the record is one event.
    package var each: [RecordPath] = []
    /// Members are found though they are written with other capitals, or with `_` or `-`.
    package var namesAreLoose = false
    /// Records for which all conditions of one of these hold are tests.
    package var tests: [[Condition]] = []
    /// The same of records that change state and call nobody.
    package var backfills: [[Condition]] = []
    /// The first whose conditions hold says what a record is.
    package var events: [Event]
    /// In which a date without a time begins.
    package var calendar = ZoneTable.utc
    package var money: MoneyRules

    package init(topic: String, shop: String? = nil, events: [Event], money: MoneyRules) {
        self.topic = topic
        self.shop = shop ?? topic
        self.events = events
        self.money = money
    }

    /// A record may be an array, with an event in each of its elements.
    package var readsArrays: Bool { each.contains(where: \.beginsWithElements) }

    /// Another topic of the same shop asks who placed an order: it may have been told here.
    package var isAskedForOwners = false

    /// What happens to an order later does not name its customer, or may not: then it matters in which topics the shop's orders are.
    package var findsCustomersByOrder: Bool {
        events.contains { event in
            (event.kind == .refund || event.addsToOrder)
                && event.fields[.customerID]?.contains(where: \.isOwner) == true
        }
    }

    /// Who placed an order is remembered, and found by it.
    package var asksForOwners: Bool {
        isAskedForOwners
            || events.contains { event in
                event.fields.values.contains { $0.contains(where: \.isOwner) }
            }
    }
}
