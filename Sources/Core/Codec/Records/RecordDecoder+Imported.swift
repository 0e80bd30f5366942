// Backdates orders that `rfmd import` wrote, so that an analysis of past data gets each order as it was when it was
// placed.
import Model

extension RecordDecoder {
    /// Dates the decoded record back to the time of its order, if it is an order update that `rfmd import` wrote.
    ///
    /// Such a record holds the order's state at the time of the export, and there is no earlier record. Its refunded
    /// amount is dropped, because it includes later refunds. The import writes refunds that have a date as separate
    /// events.
    package func backdateImportedOrder() {
        guard event.pointee.kind == .order, let exportedAt = orderState.pointee.updatedAt,
            event.pointee.event.elementsEqual(Array(event.pointee.order) + "@\(exportedAt)".utf8)
        else { return }
        writableOrderState.pointee.updatedAt = event.pointee.occurredAt
        writableOrderState.pointee.returned = nil
    }
}
