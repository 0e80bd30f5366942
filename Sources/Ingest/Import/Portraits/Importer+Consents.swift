// Makes sure that no refusal of a consent in the files is lost, whatever happens to the row that contains it.
import Model
import Tables

/// A refusal in a row of an order table.
struct OrderRowRefusal {
    var refusal: PortraitColumn.RefusedConsent
    var table: Int32
    /// The ledger index of the row's order. Another row of that order may name the customer.
    var order: Int?
    var customer: String?
    var orderTime: Int64?
    var address: [ImportedPortraits.Value]
}

extension OrderReader {
    /// Records the row's refusals, even if its order does not count.
    func readRefusals(_ row: Row, _ values: RowValues, order: Int?) {
        guard let (store, columns) = portraits else { return }
        for refusal in columns.flatMap({ $0.readRefusals(row) }) {
            let isNamedByOrder = order.map { ledger.orders[$0].customer >= 0 } == true
            store.orderRowRefusals.append(
                OrderRowRefusal(
                    refusal: refusal, table: tableIndex, order: order,
                    customer: values.customer ?? (isNamedByOrder ? nil : values.guest),
                    orderTime: values.time?.timestamp, address: store.address(row, columns)))
        }
    }
}

extension Importer {
    /// Whether the files only say who has opted out.
    package var hasOnlyRefusals: Bool { tables.isEmpty && latestOrderTime == nil && portraits.hasOnlyRefusals }

    /// Adds an error for each consent column that has a value of unknown meaning.
    func refuseUnknownConsents(_ refusals: Refusals) {
        for case let refusal? in portraits.columns.flatMap(\.consents).map(\.unknownValues) { refusals.add(refusal) }
    }

    /// Turns each customer's latest refusal in the order tables into a profile. Call it before the shop's id prefixes
    /// are added.
    func addRefusalsOfOrderRows() {
        if portraits.orderRowRefusals.isEmpty { return }
        let described = buyers.union(portraits.profiles.map(\.customer))
        for found in exchange(&portraits.orderRowRefusals, with: []) {
            let order = found.order.map { ledger.orders[$0] }
            let parsed = tables[Int(found.table)]
            let named = found.customer.map { id in
                (parsed.hasCustomerNumbers ? nil : ledger.customer(withAlias: id)) ?? ledger.customer(id)
            }
            guard let customer = named ?? order?.customer, customer >= 0 else {
                portraits.anonymousRefusals += 1
                continue
            }
            // An opt-out column shows the customer's state at the time of the export, and not at that of the order.
            let orderTime = found.refusal.isOptOut ? nil : found.orderTime ?? order?.time
            let time = found.refusal.time ?? orderTime ?? parsed.exportTime
            // The address of an old order must not replace a newer one.
            portraits.addRefusal(
                of: found.refusal.field, by: customer, at: min(max(time, Limits.earliestTime), environment.now),
                address: described.contains(customer) ? [] : found.address)
        }
    }
}
