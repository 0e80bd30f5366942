// The result of decoding one input record: an event, a rejection or a skip.

/// An event as it was read from a record. Its buffers are valid until the next call to the decoder.
package struct DecodedEvent {
    package var kind: Mapping.Kind
    package var customer: UnsafeRawBufferPointer
    package var event: UnsafeRawBufferPointer
    package var order: UnsafeRawBufferPointer
    package var occurredAt: Int64
    /// The amount in minor units of the base currency.
    package var amount: Int64?
    /// True if `RecordDecoder.paid` holds the amount in a foreign currency or, for a refund, in the order's currency.
    package var isForeignCurrency: Bool
    package var isBackfill: Bool
    /// An encoded `PortraitUpdate` with the customer's attributes, the order's dimensions and the click's action. For
    /// campaign feedback, it holds the feedback's fields instead.
    package var portrait = UnsafeRawBufferPointer(start: nil, count: 0)
}

package enum Decoded {
    /// The record is an event, which is available in `RecordDecoder.event`.
    case event
    /// The record is an order that is not paid yet. `RecordDecoder.event` has its ids and its time, but no amount.
    case pendingOrder
    /// The record is a tombstone, has an unmapped kind, or is a pending order with unusable fields.
    case skipped
    case rejected(Rejection)
}
