// Reads the attributes of a CloudEvent in binary mode, where each attribute is a record header with the prefix `ce_`.

/// The attributes that rfmd reads. Each is nil if the record has no header for it.
package struct CloudEventAttributes: Sendable {
    package private(set) var type: [UInt8]?
    package private(set) var id: [UInt8]?
    package private(set) var subject: [UInt8]?
    package private(set) var time: [UInt8]?

    package init() {}

    /// Whether the record is in binary mode, as indicated by a `ce_type` header.
    package var isBinary: Bool { type != nil }

    /// Stores a record header if it is one of the attributes above. If a header occurs twice, the last one wins.
    package mutating func addHeader(_ name: String, _ value: [UInt8]?) {
        switch name {
        case "ce_type": type = value
        case "ce_id": id = value
        case "ce_subject": subject = value
        case "ce_time": time = value
        default: break
        }
    }

    /// Returns the attribute that is used when the record's data lacks `field`.
    subscript(field: Field) -> [UInt8]? {
        switch field {
        case .eventID: id
        case .customerID: subject
        case .occurredAt: time
        case .orderID, .amount, .currency, .status, .updatedAt, .returned: nil
        }
    }

    /// Returns the JSON pointer of the field's attribute in structured mode. In binary mode the record value holds only
    /// the data, so the same pointer would refer to one of the shop's own fields.
    static func pointer(_ field: Field) -> String? {
        switch field {
        case .eventID: "/id"
        case .customerID: "/subject"
        case .occurredAt: "/time"
        case .orderID, .amount, .currency, .status, .updatedAt, .returned: nil
        }
    }
}
