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

    /// The limits that apply to a whole shard. The operator is notified when one is reached (`limits` in
    /// docs/configuration.md).
    package static let ofTheState: [RejectionReason] = [.limitCustomers, .limitBytes]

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
        }
    }

    /// A one-sentence explanation for users.
    package var message: String {
        switch self {
        case .notJSON: "the value is not one JSON object of valid UTF-8"
        case .missingField: "a required field is absent or null"
        case .wrongField: "a field is not of its kind"
        case .timeOutOfRange: "the time is before 1900 or after 2199"
        case .tooFarInFuture:
            "occurred_at is further ahead of the record's timestamp than time.max_future, or a day more ahead of the machine's clock"
        case .negativeAmount: "the amount is negative; money that goes back is a refund, whose amount is positive"
        case .tooManyDigits: "the amount has more digits after the point than its currency, or any where it is in cents"
        case .amountOutOfRange: "the amount is larger than rfmd counts"
        case .unknownCurrency: "the currency is neither money.currency nor in money.rates: one of them has to name it"
        case .customerIDLength: "the customer id is empty or over 255 bytes"
        case .eventIDLength: "an event or order id is empty or over 1024 bytes"
        case .keyMismatch:
            "the Kafka key is not the customer id; records with any key are read once their input has the line intake: true"
        case .limitCustomers: "the shard holds as many customers as it may (limits.customers_per_shard)"
        case .limitEntries: "the customer has as many orders and refunds as one may have"
        case .limitSpend: "the customer's total is larger than rfmd counts"
        case .limitBytes: "the state of the shard is as large as it may be (limits.bytes_per_shard)"
        case .unknownSchema: "the schema registry does not know the schema of the record"
        case .notOfSchema: "the value was not written by its schema"
        }
    }
}

/// The reason why a record was rejected, and the field that caused it, if there is one.
package struct Rejection: Error, Equatable, Sendable {
    package var reason: RejectionReason
    package var field: String?
    /// A description for users of what the field should have contained.
    package var expected: String?

    package init(_ reason: RejectionReason, field: String? = nil, expected: String? = nil) {
        self.reason = reason
        self.field = field
        self.expected = expected
    }

    /// `code` is the currency code in the record.
    package init(unknownCurrency code: String, _ money: MoneyRules) {
        self.init(
            .unknownCurrency, field: Field.currency.name,
            expected:
                "\(money.currency) (money.currency) or a currency in money.rates, and this is \(code): write it down as one of them"
        )
    }

    package var message: String {
        let text = expected.map { "expected \($0)" } ?? reason.message
        return field.map { "\($0): \(text)" } ?? text
    }
}
