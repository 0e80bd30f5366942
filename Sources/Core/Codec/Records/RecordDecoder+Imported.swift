// Lets an analysis of the past see imported orders as they were when they were placed.
import Model

extension RecordDecoder {
    /// If the decoded record is an order that `rfmd import` wrote, dates it back to when it was placed.
    ///
    /// Such a record is the order's state at the time of the export, and there is no earlier one. Its refunded amount is
    /// dropped, because it includes later refunds. The import writes those that have a date as events of their own.
    package func rewindImportedOrder() {
        guard event.pointee.kind == .order, let exportedAt = orderState.pointee.updatedAt,
            event.pointee.event.elementsEqual(Array(event.pointee.order) + "@\(exportedAt)".utf8)
        else { return }
        writableOrderState.pointee.updatedAt = event.pointee.occurredAt
        writableOrderState.pointee.returned = nil
    }
}
