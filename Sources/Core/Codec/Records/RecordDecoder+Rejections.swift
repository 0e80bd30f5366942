// Builds the rejections that describe a missing or invalid field. Only bad records reach this code.

extension RecordDecoder {
    /// The rejection for a record with no event kind. This usually means that the input carries another system's
    /// records and has no format configured.
    static let missingKind = Rejection(
        .missingField, field: "type",
        expected:
            "the event kind. For records from another system, set the input's format ('rfmd formats' lists "
            + "them). For a table of orders, set 'intake: true'")

    func invalidField(_ field: Field) -> Rejection {
        let expected =
            switch field {
            case .eventID, .customerID, .orderID: "a string, or an integer without a fraction or exponent"
            case .amount, .returned: "a decimal number such as \"12.50\""
            case .status: "'counts', 'gone' or 'pending'"
            case .currency: "a currency code as a string"
            case .occurredAt, .updatedAt:
                switch mapping.timeUnit {
                case .rfc3339: "an RFC 3339 time with a time zone, such as \"2026-11-23T10:00:00Z\""
                case .utc: "an RFC 3339 time, such as \"2026-11-23T10:00:00\""
                case .seconds: "a number of seconds since 1970"
                case .milliseconds: "a number of milliseconds since 1970"
                case .microseconds: "a number of microseconds since 1970"
                }
            }
        return Rejection(.wrongField, field: field.name, expected: expected)
    }
}

extension Rejection {
    package static let updatedInFuture = Rejection(
        .tooFarInFuture, field: Field.updatedAt.name, expected: "a time that is not in the future")
}
