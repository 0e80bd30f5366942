// One result of mapping a source record: a native event, or a request to erase or merge.

extension RecordMapper {
    /// Its buffers are valid until the next call to `read`.
    package struct Event {
        package var kind: SourceMapping.Kind
        /// The customer id, which becomes the key of the output record.
        package var customer = UnsafeRawBufferPointer(start: nil, count: 0)
        /// Flat JSON with the field names from docs/inputs.md. For a request, it has only the type and the customer.
        package var json = UnsafeRawBufferPointer(start: nil, count: 0)
        /// True for backfill, which updates state without emitting events.
        package var isBackfill: Bool
        /// True if a purchase is an additional line of a known order, rather than a duplicate.
        package var addsToOrder = false
        /// True for an order update whose `updated_at` comes from the mapper, because the record has none.
        package var isUndated = false
        /// The event time, in ms since 1970. It is nil for a request without one, and for an unsubscribe, which must not be
        /// rejected for its time.
        package var time: Int64?
        /// The zero-based index of the event within its record.
        package var index: Int
        /// It is set only with `recordsExplanations`.
        package var portraitPaths: PortraitPaths?
        /// True for a purchase and for an order that counts.
        package var isOrder = false
        /// The customer's further ids, from the strongest to the weakest.
        package var also: [[UInt8]] = []
        /// True for a profile while no attribute is declared.
        package var isOnlyLink = false
        /// For a merge, the id that survives.
        package var into: [UInt8] = []
        /// For an erase request, whether it may name an alias.
        package var isWholePerson = false
        /// For a moved order, the customer who had it, and the JSON of the event that takes it away.
        package var formerOwner: (customer: [UInt8], removal: [UInt8])?

        init(_ kind: SourceMapping.Kind, index: Int, isBackfill: Bool) {
            (self.kind, self.index, self.isBackfill) = (kind, index, isBackfill)
        }

        package var occurredAt: Int64 { time ?? 0 }
    }
}
