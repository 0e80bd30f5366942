// Finds the order and the price of a returned item in the tables that list the sold items.
import Codec
import Guesser
import Tables

struct SoldItems {
    /// All lines of one order with one item.
    struct Item {
        var order: String
        /// In minor units, after discounts.
        var amount: Int64 = 0
        var count = 0.0
        var currency: Int16
        var isPriced = true
        /// False if the lines differ in their price per piece.
        var hasOnePrice = true

        /// Returns the value of `returned` pieces, or of all if that is nil. Returns nil if it cannot be known.
        func value(of returned: Double?) -> Int64? {
            guard isPriced else { return nil }
            guard let returned, returned < count else { return amount }
            return hasOnePrice ? Int64(exactly: (Double(amount) * returned / count).rounded(.toNearestOrEven)) : nil
        }
    }

    /// The items by order number and item id. Either is empty if the table of refunds lacks it.
    private var items: [[String]: Item] = [:]

    var isEmpty: Bool { items.isEmpty }

    subscript(order: String, item: String) -> Item? { items[[SoldItems.plain(order), IDSpelling.number(item)]] }

    private static func plain(_ number: String) -> String { String(IDSpelling.number(number).drop { $0 == "#" }) }

    /// Adds the rows of a table, which replace the same items of an overlapping one.
    mutating func add(_ reader: OrderReader, key: Int, item: Int?, isByOrder: Bool) throws(Refusal) {
        var added: [[String]: Item] = [:]
        try reader.table.rewind()
        while let row = try reader.table.rows.next() {
            var values = reader.values(row)
            if values.isReturn || row[key].isEmpty { continue }
            let (order, count) = (IDSpelling.number(row.text(key)), reader.columns.quantity.flatMap(row.count) ?? 1)
            let id = [isByOrder ? SoldItems.plain(order) : "", item.map { IDSpelling.number(row.text($0)) } ?? ""]
            let amount = values.amount.map { reader.discounted($0, row, isFirst: false, &values.currency) }
            var sum = added[id] ?? Item(order: order, currency: values.currency)
            if abs(Double(amount ?? 0) * sum.count - Double(sum.amount) * count) > count * sum.count {
                sum.hasOnePrice = false
            }
            // An id that occurs in several orders is that of a product, and leads to none of them.
            if sum.order != order && !isByOrder { sum.order = "" }
            (sum.amount, sum.count) = (sum.amount &+ (amount ?? 0), sum.count + count)
            sum.isPriced = sum.isPriced && amount != nil
            added[id] = sum
        }
        items.merge(added) { $1 }
    }
}

extension Row {
    /// The number of pieces in a cell, without its sign.
    func count(_ column: Int) -> Double? { Double(text(column).replacing(",", with: ".")).map(abs) }
}
