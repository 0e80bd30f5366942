// The result of decoding one record.

/// An event as it stands in a record. Texts are valid until the decoder's next call.
package struct DecodedEvent {
    package var kind: Mapping.Kind
    package var customer: UnsafeRawBufferPointer
    package var event: UnsafeRawBufferPointer
    package var order: UnsafeRawBufferPointer
    package var occurredAt: Int64
    /// Minor units of the base currency.
    package var amount: Int64?
    /// `RecordDecoder.paid` has what it was in another currency, or in that of its order.
    package var isForeign: Bool
    package var isBackfill: Bool
}

package enum Decoded {
    /// `RecordDecoder.event` has it.
    case event
    /// A tombstone, a kind that the mapping does not name, or an order that is not placed yet.
    case skipped
    case rejected(Rejection)
}
