// One result of mapping a source record: an event in rfmd's own (native) format, or a request to erase or merge
// customers.
import Model

extension RecordMapper {
    /// A mapped event or request. Its buffers are valid until the next call to `read`.
    package struct Event {
        package var kind: SourceMapping.Kind
        /// The customer id, which becomes the key of the output record.
        package var customer = UnsafeRawBufferPointer(start: nil, count: 0)
        /// Flat JSON with the field names from docs/orders/inputs.md. For a request, it has only the type and the
        /// customer.
        package var json = UnsafeRawBufferPointer(start: nil, count: 0)
        /// True for backfill, which updates state without emitting events.
        package var isBackfill: Bool
        /// True if a purchase is an additional line of a known order, rather than a duplicate.
        package var addsToOrder = false
        /// True if the record lacks an `updated_at`, so the mapper supplied one for this order update.
        package var isUndated = false
        /// The event time, in ms since 1970. It is nil for a request that has no time. It is also nil for an
        /// unsubscribe event, so that such an event is never rejected because of its time.
        package var time: Int64?
        /// The zero-based index of the event within its record.
        package var index: Int
        /// The paths from which attributes, order dimensions and the click action were read. They are set only if
        /// `recordsExplanations` is true.
        package var portraitPaths: PortraitPaths?
        /// True for a purchase, or for an order update whose record says that the order counts. It is true even if the
        /// mapper then changes the status to `gone`, because the order is free or wholly excluded.
        package var isOrder = false
        /// True if `visitors` is configured and the record marks the customer id as anonymous. It is false for orders.
        package var isAnonymous = false
        /// True if the router sends the event to another id, but must not make a customer of that id either.
        var staysAnonymous = false
        /// Set if the id is anonymous, with or without `visitors`, and the event has contacts, consents or an address in
        /// `also`. The mapper writes `own` into `json`, and the router corrects the value here if the id is an alias.
        package var call: AnonymousCall?
        /// Who has made a tracker's call, if that helps to tell the users of a browser apart.
        var caller: Caller?
        /// Other ids of the same customer, from the strongest (such as an account) to the weakest (such as a cookie).
        package var also: [[UInt8]] = []
        /// For a pending order, the other ids that are email addresses and have ordered before.
        package var guests: [[UInt8]] = []
        /// The email addresses in the record, if a consent is declared. They share refusals, but are not linked.
        package var addresses: [[UInt8]] = []
        /// True for a profile update if the configuration declares no attributes, and for a sale that is left to the
        /// shop. The event then serves only to merge the ids in `also` into the customer.
        package var isLinkOnly = false
        /// True if a payment provider has made up the customer id, and other inputs may know the same person.
        package var isPayer = false
        /// True if such a payer's address has ordered as a guest.
        package var hasGuestAddress = false
        /// What the record says about a sale that another source or an import may have too.
        package var sale: SaleReport?
        /// For a merge, the id that survives.
        package var into: [UInt8] = []
        /// True if an erase request applies to the whole person, even when the id that it names was merged into another
        /// id.
        package var isWholePerson = false
        /// Set if this update moves an order to another customer. It holds the previous customer and the JSON of the
        /// event that removes the order from that customer.
        package var formerOwner: (customer: [UInt8], removal: [UInt8])?

        init(_ kind: SourceMapping.Kind, index: Int, isBackfill: Bool) {
            (self.kind, self.index, self.isBackfill) = (kind, index, isBackfill)
        }

        package var occurredAt: Int64 { time ?? 0 }
    }
}
