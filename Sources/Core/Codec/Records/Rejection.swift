// The fixed list of reasons why a record can be rejected. Dead letters, metrics and `rfmd replay` report them.

package enum RejectionReason: UInt8, CaseIterable, Sendable {
    case notJSON = 1
    case missingField
    case wrongField
    case timeOutOfRange
    case tooFarInFuture
    case negativeAmount
    case tooManyDigits
    case amountOutOfRange
    case unknownCurrency
    case customerIDLength
    case eventIDLength
    case keyMismatch
    case limitCustomers
    case limitEntries
    case limitSpend
    case limitBytes
    case unknownSchema
    case notOfSchema
    case erasureOff
    case erasesAlias
    case limitErasures
    case limitIDs
    case noOrder

    /// The limits that apply to a whole shard (the state of one partition). The operator is notified when one is
    /// reached (`limits` in docs/reference/configuration.md).
    package static let shardLimits: [RejectionReason] = [.limitCustomers, .limitBytes]

    /// The stable name that appears in dead letters, logs and summaries.
    package var name: String {
        switch self {
        case .notJSON: "not_json"
        case .missingField: "missing_field"
        case .wrongField: "wrong_field"
        case .timeOutOfRange: "time_out_of_range"
        case .tooFarInFuture: "too_far_in_future"
        case .negativeAmount: "negative_amount"
        case .tooManyDigits: "too_many_digits"
        case .amountOutOfRange: "amount_out_of_range"
        case .unknownCurrency: "unknown_currency"
        case .customerIDLength: "customer_id_length"
        case .eventIDLength: "event_id_length"
        case .keyMismatch: "key_mismatch"
        case .limitCustomers: "limit_customers"
        case .limitEntries: "limit_entries"
        case .limitSpend: "limit_spend"
        case .limitBytes: "limit_bytes"
        case .unknownSchema: "unknown_schema"
        case .notOfSchema: "not_of_schema"
        case .erasureOff: "erasure_off"
        case .erasesAlias: "erases_alias"
        case .limitErasures: "limit_erasures"
        case .limitIDs: "limit_ids"
        case .noOrder: "no_order"
        }
    }

    /// A one-sentence explanation for users.
    package var message: String {
        switch self {
        case .notJSON: "the value is not a single JSON object in valid UTF-8"
        case .missingField: "a required field is absent or null"
        case .wrongField: "a field has the wrong type or format"
        case .timeOutOfRange: "the time is before 1900 or after 2199"
        case .tooFarInFuture:
            "occurred_at is more than time.max_future ahead of the record's timestamp, or more than that plus a day ahead of the system clock"
        case .negativeAmount: "the amount is negative; to record a refund, send a refund event with a positive amount"
        case .tooManyDigits:
            "the amount has more decimal places than its currency allows, or is read as cents but is not a whole number: round it at the source"
        case .amountOutOfRange: "the amount is larger than rfmd supports"
        case .unknownCurrency:
            "the currency is neither money.currency nor in money.rates: add a rate for it to money.rates"
        case .customerIDLength: "the customer id is empty or longer than 255 bytes"
        case .eventIDLength: "an event or order id is empty or longer than 1024 bytes"
        case .keyMismatch:
            "the Kafka key is not the customer id; to read records with any key, set 'intake: true' on the input"
        case .limitCustomers: "the shard has reached its maximum number of customers (limits.customers_per_shard)"
        case .limitEntries: "the customer has reached the maximum number of orders and refunds"
        case .limitSpend: "the customer's total spend would be larger than rfmd supports"
        case .limitBytes: "the shard's state has reached its maximum size (limits.bytes_per_shard)"
        case .unknownSchema: "the record's schema was not found in the schema registry"
        case .notOfSchema: "the value does not match its schema"
        case .erasureOff:
            "the record asks to erase a customer, but erasure is not configured: add 'erasure: { within: 30d }', restart, and replay this dead letter"
        case .erasesAlias:
            "the id was merged into another customer: to erase the whole person, run 'rfmd erase ID' or send \"person\": true"
        case .limitErasures:
            "the erasure rate exceeded erasure.max_per_hour: check where the requests came from, then replay this dead letter"
        case .limitIDs: "the merged customer would have more ids than identity.max_ids"
        case .noOrder: "the record should hold an order but does not: check the webhook at its source"
        }
    }
}

/// Why a record was rejected, and the offending field, if any.
package struct Rejection: Error, Equatable, Sendable {
    /// What commands need to know in order to give advice. It is boxed, so that a decoder's result stays small.
    package indirect enum Cause: Equatable, Sendable {
        case unknownOrder(id: String)
        case unknownStatus(String)
        case unknownCurrency(code: String)
        case timeWithoutZone
        /// The amount, which is at one of these paths, may be a base64 decimal.
        case binaryAmount(paths: [String])
    }

    package var reason: RejectionReason
    package var field: String?
    /// A user-facing description of what the field should have contained.
    package var expected: String?
    package var cause: Cause?

    package init(_ reason: RejectionReason, field: String? = nil, expected: String? = nil, cause: Cause? = nil) {
        self.reason = reason
        self.field = field
        self.expected = expected
        self.cause = cause
    }

    /// Creates the rejection for a currency without a configured exchange rate. `code` is the code in the record.
    package init(unknownCurrency code: String, _ money: MoneyRules) {
        self.init(
            .unknownCurrency, field: Field.currency.name,
            expected:
                "\(money.currency) (money.currency) or a currency in money.rates, but found \(code): add a rate for it, or change money.currency",
            cause: .unknownCurrency(code: code))
    }

    package var unknownOrder: String? { if case .unknownOrder(let id)? = cause { id } else { nil } }

    package var unknownStatus: String? { if case .unknownStatus(let status)? = cause { status } else { nil } }

    package var message: String {
        let text = expected.map { "expected \($0)" } ?? reason.message
        return field.map { "\($0): \(text)" } ?? text
    }
}
