// Recognises the tables that make sense only together: orders without amounts, and their items or payments. It also
// finds the columns that join them.
import Tables

extension ColumnFinder {
    var hasCustomerAndTime: Bool { !customers().isEmpty && (try? orderTimes())?.isEmpty == false }

    /// Whether the table has an amount, or several columns that could be the amount.
    var hasAmount: Bool {
        do { return try amount() != nil } catch { return true }
    }

    /// Whether the rows are sold items that cannot be imported without their orders.
    var listsItems: Bool {
        !hasCustomerAndTime && !table.sample.isEmpty && table.lentColumn == nil && !listsPayments
            && (hasAmount || quantity != nil)
            && (userColumn(for: .amount) != nil || names.contains { $0.hasAny([.item, .quantity, .price]) })
    }

    /// Whether the rows are payments, of which an order may have several.
    package var listsPayments: Bool {
        if [.payments, .paymentsInCents].contains(choices.role(of: table)) { return true }
        let name = ColumnName(table.ownName)
        // Payments that could be imported by themselves are joined only if they name an order.
        let isNamed =
            hasCustomerAndTime
            ? name.has(.paid) && orderReferences.contains { names[$0].has(.order) }
            : name.has(.transaction) || name.mentions(Vocabulary.stems("=pagos, reglement"))
                || (names + [name]).contains { $0.has(.paid) }
        return isNamed && hasAmount && quantity == nil && !names.contains { $0.has(.item) }
    }

    /// The column that is named as an order number, which a bare `id` or `Units on order` is not.
    var namedOrderKey: Int? {
        orderNumbers(time: nil) {
            names[$0].hasAny([.order, .invoice, .transaction]) && !names[$0].has(.unit) && isClearlyOrderNumber($0)
        }.key
    }

    /// Returns the column by which these items refer to their orders, and its counterpart in the order table.
    func sharedKey(with orders: ColumnFinder) -> (items: Int, orders: Int)? {
        // An item table may also have a number of its own, such as `OrderDetailID`.
        let shared = orderNumbers(time: nil) {
            names[$0].normalised != "id" && orders.table.column(named: names[$0].text) != nil
        }
        if let key = shared.key, let same = orders.table.column(named: names[key].text),
            namedOrderKey == nil || key == namedOrderKey || same == orders.namedOrderKey
        {
            return (key, same)
        }
        guard let key = userColumn(for: .order) ?? table.column(named: "order id") ?? namedOrderKey else { return nil }
        // A table of customers has an `id` too, so the table or a column must be named after orders.
        let isOrderTable = (orders.names + [ColumnName(orders.table.ownName)]).contains {
            $0.hasAny([.order, .invoice, .transaction]) && !$0.has(.lifetime)
        }
        let id = isOrderTable ? orders.table.column(named: "id") : nil
        let other = names[key].normalised.hasSuffix("id") ? id ?? orders.namedOrderKey : orders.namedOrderKey ?? id
        return (orders.userColumn(for: .order) ?? other).map { (key, $0) }
    }
}
