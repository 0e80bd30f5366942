// Backdates orders written by `rfmd import`, so that historical analyses see each order as it was when it was placed.
import Model

extension RecordDecoder {
    /// If the decoded record is an order update written by `rfmd import`, backdates it to the time of the order.
    ///
    /// Such a record holds the order's state at the time of the export, and it is the order's only record. Its refunded
    /// amount is dropped, because it includes refunds that were made after the order was placed. The import writes
    /// refunds whose date is known as separate events.
    package func backdateImportedOrder() {
        guard event.pointee.kind == .order, let exportedAt = orderState.pointee.updatedAt,
            event.pointee.event.elementsEqual(Array(event.pointee.order) + "@\(exportedAt)".utf8)
        else { return }
        writableOrderState.pointee.updatedAt = event.pointee.occurredAt
        (writableOrderState.pointee.returned, writableOrderState.pointee.isLowerBound) = (nil, false)
    }
}
