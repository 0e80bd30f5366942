// Describes where rfmd finds each field in the records of a topic, using JSON pointers, constants and units.
import Model

package enum Field: Int, CaseIterable, Sendable {
    case eventID, customerID, orderID, amount, currency, occurredAt
    /// Only order updates have these fields.
    case status, updatedAt, returned

    package static let eventFields: [Field] = [.eventID, .customerID, .orderID, .amount, .currency, .occurredAt]
    package static let orderFields: [Field] = [.status, .updatedAt, .returned]

    package var name: String {
        switch self {
        case .eventID: "event_id"
        case .customerID: "customer_id"
        case .orderID: "order_id"
        case .amount: "amount"
        case .currency: "currency"
        case .occurredAt: "occurred_at"
        case .status: "status"
        case .updatedAt: "updated_at"
        case .returned: "returned"
        }
    }
}

/// How the records of one input topic are read.
package struct Mapping: Sendable, Equatable {
    package enum Source: Sendable, Equatable {
        /// Uses the first of these JSON pointers whose value is present and not null.
        case pointers([String])
        case constant(String)
    }

    package enum Kind: Int, Sendable, Equatable, CaseIterable {
        case purchase, refund, click
        /// An order update, which carries the current state of an order.
        case order
        /// An event that only carries attributes of the customer.
        case profile
        /// A marketing system's report about a customer and a campaign, such as an opened email or an unsubscribe.
        case feedback
        /// A request to erase a customer. Only the intake, the stage that repartitions records, can carry it out, so it
        /// is rejected on inputs that bypass that stage.
        case erase

        package var name: String {
            switch self {
            case .purchase: "purchase"
            case .refund: "refund"
            case .click: "click"
            case .order: "order"
            case .profile: "profile"
            case .feedback: "feedback"
            case .erase: "erase"
            }
        }

        package var concernsOrder: Bool { self == .purchase || self == .refund || self == .order }

        package init?(name: String) {
            guard let kind = Kind.allCases.first(where: { $0.name == name }) else { return nil }
            self = kind
        }
    }

    package var topic: String
    /// Where to find the value that names the event kind.
    package var kindSource: Source
    package var kinds: [String: Kind]
    /// If true, kind names are trimmed and compared case-insensitively. `kinds` then holds normalised names.
    package var kindsIgnoreCase = true
    /// If true, an address such as `deleted@site.invalid` counts as a missing customer id. This flag is false only in
    /// mappings that earlier releases stored, so that replaying their journal gives the same result.
    package var ignoresPlaceholderAddresses = true
    package var fields: [Field: Source]
    package var timeUnit: TimeUnit
    /// If true, amounts are integers in the smallest unit of their currency, such as cents.
    package var amountsAreInMinorUnits = false
    package var addsToOrder: Bool
    /// The deduplication window for clicks, in ms. 0 disables deduplication.
    package var clickDeduplicationMilliseconds: Int64
    /// A record is backfill if its value at this pointer is in `backfillValues`. It then updates the state but emits no
    /// events. The Debezium format uses this for snapshot reads.
    package var backfillPointer: String?
    package var backfillValues: Set<String> = []
    /// A record is skipped if its value at these pointers is in `skippedValues`. Only the first value found is checked.
    /// This filters out records that are not customer events, such as Debezium deletes and Segment `identify` calls.
    package var skipPointers: [String] = []
    package var skippedValues: Set<String> = []
    /// If true, a refund without an amount may list the refunded products at `ProductList.pointer`, as in Segment.
    package var listsProducts = false
    /// If true, CloudEvents attributes may be in the record's headers (binary mode). The value then holds only the
    /// data.
    package var readsCloudEventHeaders = false
    /// If true, the `ce_subject` header is also tried after a customer id that is a placeholder. This flag is false in
    /// CloudEvents mappings that earlier releases stored, so that replaying their journal gives the same result.
    package var triesHeaderAfterPlaceholder = false
    package var portrait = PortraitMapping()
    package var feedback = FeedbackMapping()
    /// What marks the customer id as anonymous: a flag, or one of the id's own pointers. It is set only with `visitors`.
    package var anonymous = Source.pointers([])

    package init(
        topic: String, kindSource: Source, kinds: [String: Kind], fields: [Field: Source],
        timeUnit: TimeUnit = .rfc3339,
        addsToOrder: Bool = false, clickDeduplicationMilliseconds: Int64 = 0
    ) {
        self.topic = topic
        self.kindSource = kindSource
        self.kinds = kinds
        self.fields = fields
        self.timeUnit = timeUnit
        self.addsToOrder = addsToOrder
        self.clickDeduplicationMilliseconds = clickDeduplicationMilliseconds
    }

    /// Returns a kind name in the form in which names are compared.
    package func normalisedKind(_ name: String) -> String {
        guard kindsIgnoreCase else { return name }
        return Array(name.utf8).withUnsafeBytes {
            String(decoding: KindNames.trimmed($0).map(KindNames.lowercased), as: UTF8.self)
        }
    }

    /// Sets the kind names. Case and surrounding whitespace are ignored, unless that would make two kinds
    /// indistinguishable.
    package mutating func setKinds(_ names: [String: Kind]) {
        kindsIgnoreCase = true
        kinds = Dictionary(names.map { (normalisedKind($0.key), $0.value) }) { first, _ in first }
        if names.contains(where: { kinds[normalisedKind($0.key)] != $0.value }) {
            (kinds, kindsIgnoreCase) = (names, false)
        }
    }

    /// The backfill pointer with and without Debezium's `payload` envelope.
    var backfillPointers: [String] { backfillPointer.map { [$0, String($0.dropFirst("/payload".count))] } ?? [] }

    /// True if the topic may contain order updates.
    package var readsOrders: Bool { kinds.values.contains(.order) }

    /// The canonical form of the mapping. The order fields are dropped unless the mapping reads order updates, even if
    /// its format supports them.
    var withoutUnusedFields: Mapping {
        if readsOrders { return self }
        var mapping = self
        for field in Field.orderFields { mapping.fields[field] = nil }
        return mapping
    }

    /// The kinds that all flat formats share. The native format also has order updates. Other formats have them only if
    /// the configuration maps a name to `order`.
    private static let commonKinds: [String: Kind] = ["purchase": .purchase, "refund": .refund, "click": .click]

    /// Returns the mapping for flat JSON with the field names of docs/orders/inputs.md.
    package static func native(topic: String) -> Mapping {
        var mapping = flat(topic: topic, under: [""])
        mapping.kinds["order"] = .order
        return mapping
    }

    private static func flat(topic: String, under prefixes: [String]) -> Mapping {
        var fields: [Field: Source] = [:]
        for field in Field.allCases { fields[field] = .pointers(prefixes.map { "\($0)/\(field.name)" }) }
        return Mapping(
            topic: topic, kindSource: .pointers(prefixes.map { "\($0)/type" }), kinds: commonKinds, fields: fields)
    }

    /// Returns the mapping for CloudEvents 1.0. The fields are under `data` in structured mode, and in the record value
    /// in binary mode.
    ///
    /// The `type` attribute names the kind, either alone (`purchase`) or after a dotted prefix
    /// (`com.example.purchase`). The `id`, `subject` and `time` attributes are fallbacks for fields that are missing
    /// from the data.
    package static func cloudEvents(topic: String) -> Mapping {
        var mapping = flat(topic: topic, under: ["/data", ""])
        mapping.kindSource = .pointers(["/type"])
        mapping.fields[.eventID] = .pointers(["/data/event_id", "/event_id", "/id"])
        mapping.fields[.customerID] = .pointers(["/data/customer_id", "/customer_id", "/subject"])
        mapping.fields[.occurredAt] = .pointers(["/data/occurred_at", "/occurred_at", "/time"])
        (mapping.readsCloudEventHeaders, mapping.triesHeaderAfterPlaceholder) = (true, true)
        return mapping
    }

    /// Returns the mapping for Segment and RudderStack `track` calls that follow the e-commerce specification.
    package static func segment(topic: String) -> Mapping {
        var mapping = Mapping(
            topic: topic, kindSource: .pointers(["/event"]),
            kinds: [
                "order completed": .purchase, "completed order": .purchase, "order refunded": .refund,
                "order cancelled": .refund,
                "product viewed": .click, "viewed product": .click, "product clicked": .click,
                "product list viewed": .click,
                "product added": .click, "added product": .click, "product added to wishlist": .click,
                "product shared": .click,
                "products searched": .click, "product reviewed": .click, "cart viewed": .click,
            ],
            fields: [
                .eventID: .pointers(["/messageId"]),
                .customerID: .pointers(["/userId", "/anonymousId"]),
                .orderID: .pointers(["/properties/order_id", "/properties/orderId"]),
                .amount: .pointers(["/properties/total", "/properties/revenue"]),
                .currency: .pointers(["/properties/currency"]),
                // `originalTimestamp` comes second because it is set by the customer's device, whose clock may be years
                // off.
                .occurredAt: .pointers(["/timestamp", "/originalTimestamp"]),
            ])
        mapping.listsProducts = true
        mapping.skipPointers = ["/type"]
        mapping.skippedValues = ["identify", "page", "screen", "group", "alias"]
        return mapping
    }

    /// Returns the mapping for Debezium change events, with or without the `payload` envelope. The table's columns must
    /// have the native field names.
    ///
    /// Rows from a snapshot read (`op` r) update the state but emit no events. Deletes (d), truncations (t) and
    /// messages (m) are skipped.
    package static func debezium(topic: String) -> Mapping {
        var mapping = flat(topic: topic, under: ["/payload/after", "/after"])
        mapping.backfillPointer = "/payload/op"
        mapping.backfillValues = ["r"]
        mapping.skipPointers = ["/payload/op", "/op"]
        mapping.skippedValues = ["d", "t", "m"]
        return mapping
    }
}

/// The base currency, and the exchange rates of foreign currencies.
package struct MoneyRules: Sendable, Equatable {
    package var currency: String
    /// The number of decimal places of the base currency (ISO 4217).
    package var exponent: Int
    /// The exchange rate and decimal places of each foreign currency. A rate is the price of one unit in the base
    /// currency.
    package var rates: [String: Rate]

    package struct Rate: Sendable, Equatable {
        package var rate: Decimal
        package var exponent: Int

        package init(rate: Decimal, exponent: Int) {
            self.rate = rate
            self.exponent = exponent
        }
    }

    package init(currency: String, exponent: Int, rates: [String: Rate] = [:]) {
        self.currency = currency
        self.exponent = exponent
        self.rates = rates
    }
}
