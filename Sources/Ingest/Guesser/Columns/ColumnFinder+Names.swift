// Finds the columns that hold an order's other names, by which another source may know the same sale: its number
// beside its id, the id of its payment, and in a payment provider's export the order that a payment is for.
import Tables

extension ColumnFinder {
    /// Call this once the order number has been chosen.
    func findOtherNames(_ columns: inout Columns) {
        guard let key = columns.orderKey else { return }
        let others = names.indices.filter { $0 != key && $0 != columns.firstRowOrderID }
        func twin(named headers: Set<String>) -> Int? {
            others.first {
                headers.contains(names[$0].normalised) && profiles[$0].filledRows == profiles[key].filledRows
                    && isDetermined($0, by: key) && isDetermined(key, by: $0)
            }
        }
        // Webhooks identify an order by its id, so the id is preferred to the number.
        if userColumn(for: .order) == nil, columns.firstRowOrderID == nil, names[key].normalised == "order number" {
            columns.firstRowOrderID = twin(named: ["order id"])
        }
        columns.shownNumber =
            columns.firstRowOrderID == nil ? twin(named: ["order number", "order no", "increment id"]) : key
        let isStripe = ["ch_", "py_", "pi_"].contains(where: profiles[key].example.hasPrefix)
        let paidOrders = others.filter(namesPaidOrder)
        let listsPayments = isStripe || !paidOrders.isEmpty || columns.balanceImpact != nil
        columns.isSeparate = listsPayments && choices.separatesPayments
        if choices.keepsSalesApart || columns.isSeparate { return }
        (columns.paidOrders, columns.listsPayments) = (paidOrders, listsPayments)
        columns.paymentID = others.first {
            names[$0].hasAll([.transaction, .number]) && profiles[$0].filledRows > 0 && !isMetadata($0)
                && !names[$0].hasAny([.original, .incidental, .customer, .item, .status, .returned, .otherAmount])
        }
        if isStripe { columns.paymentDescription = others.first { names[$0].normalised == "description" } }
    }

    /// Returns true for a column that the shop has attached to a payment, such as Stripe's `order_id (metadata)`.
    func isMetadata(_ column: Int) -> Bool { names[column].normalised.split(separator: " ").contains("metadata") }

    private func namesPaidOrder(_ column: Int) -> Bool {
        let name = names[column]
        return name.normalised == "merchant reference"
            || isMetadata(column) && name.has(.order) && !name.normalised.contains("key") && !name.hasUnknownWord
                && name.concepts.isSubset(of: [.order, .number, .transaction, .paid])
    }
}
