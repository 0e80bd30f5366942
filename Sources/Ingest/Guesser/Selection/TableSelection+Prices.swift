// Copies the prices of a price list into the tables of orders or items that name only their products.
import Model
import Tables

extension TableSelection {
    mutating func addPrices() throws(Refusal) {
        let finders = saleTables.map(finder)
        for sales in finders where !sales.hasAmount && (sales.hasCustomerAndTime || sales.namedOrderKey != nil) {
            // A sum under an unfamiliar name may be what was really charged, so the user must decide about it.
            if sales.table.plausibleAmounts.contains(where: {
                sales.table.mayHoldMoney($0) && !sales.names[$0].isCost && !sales.names[$0].has(.otherAmount)
            }) {
                continue
            }
            let found = finders.filter { $0.table !== sales.table && $0.listsPrices }.compactMap { list in
                sales.productKey(in: list).map { (list: list, key: $0) }
            }
            let closest = closest(found, to: sales.table, \.list.table)
            guard let (list, key) = closest.first else { continue }
            if let other = closest.dropFirst().first?.list.table {
                throw choices.refusal(
                    other, "both this table and \(list.table.name) could give the prices for \(sales.table.name)",
                    or: [.ignored], kind: .overlap)
            }
            let details = list.names.indices.filter { column in
                let name = list.names[column]
                return (name.has(.currency) || name.hasAll([.item, .name]) || name.normalised.contains("category"))
                    && !list.profiles[column].isAmount && sales.table.column(named: name.text) == nil
            }
            try list.table.refuseSplitCells(hasCents: choices.currency.flatMap(Currencies.exponent) != 0)
            let prices = list.sellingPrices
            let cells = try list.table.lookup(prices + details, by: key.list, subject: "product")
            let names = prices.map { list.names[$0] }.map { $0.has(.unit) ? $0.text : "unit \($0.text)" }
            let priced = try sales.table.appending(
                names + details.map { list.names[$0].text }, note: ", with the prices of \(list.table.name)"
            ) { row, extended in
                guard let id = CustomerText.identifier(row[key.sales]) else { return }
                // An empty cell would make the item free, whereas this one is reported as unreadable.
                guard let found = cells[id], !found[0].0.isEmpty else {
                    return extended.appendCell("no price for \(id)")
                }
                for (text, isNumber) in found { extended.appendCell(text, isNumber: isNumber) }
            }
            replace(sales.table, with: priced)
            list.table.lentColumn = list.names[prices[0]].text
        }
    }
}

extension ColumnFinder {
    fileprivate var listsPrices: Bool {
        !sellingPrices.isEmpty && namedOrderKey == nil && choices.role(of: table) == nil
            && !names.contains { $0.hasAny([.customer, .email]) && !$0.has(.otherParty) }
    }

    /// The columns that may hold what customers pay. A list often has the shop's own purchase prices too.
    fileprivate var sellingPrices: [Int] {
        let selling = names.indices.filter {
            profiles[$0].isAmount && (names[$0].has(.price) || names[$0].mentions(ColumnFinder.sellingWords))
                && !names[$0].isCost && !names[$0].mentions(ColumnFinder.buyingWords)
                && !names[$0].hasAny([.discount, .tax, .shipping, .otherAmount, .returned])
        }
        let best = priceCandidates.filter { !names[$0].mentions(ColumnFinder.buyingWords) }
        return best.isEmpty ? selling : best
    }

    private static let sellingWords = Vocabulary.stems("售价, 售價, 定价, 定價")
    private static let buyingWords = Vocabulary.stems("purchas, supplier, vendor, =ek, achat, compra, 进货, 进价, 采购, 仕入")

    /// Returns the column by which these rows refer to their products, and its counterpart in the price list.
    fileprivate func productKey(in list: ColumnFinder) -> (sales: Int, list: Int)? {
        let keys = names.indices.compactMap { column -> (sales: Int, list: Int)? in
            let name = names[column]
            guard name.hasAny([.item, .number]), name.normalised != "id", !name.hasAny([.order, .customer, .quantity])
            else { return nil }
            // `product_id` or `pizza_id` may be just `id` in the list, which is then named after them.
            let listName = ColumnName(list.table.ownName)
            let isNamesake =
                name.has(.item) && listName.hasAny([.item, .price])
                || name.normalised.split(separator: " ").first.map(listName.normalised.contains) == true
            let own =
                isNamesake
                ? list.names.firstIndex { $0.concepts.isSubset(of: [.number, .item]) && $0.hasAny([.number, .item]) }
                : nil
            guard let other = list.table.column(named: name.text) ?? own,
                name.has(.item) || list.profiles[other].isMostlyDistinct
            else { return nil }
            // The sold products may be anywhere in a long list. The list has been read once, so this cannot fail.
            let sold = Set(table.sample.map { $0[column] })
            try? list.table.rewind()
            while let row = try? list.table.rows.next() {
                if sold.contains(row.text(other)) { return (column, other) }
            }
            return nil
        }
        return keys.first { list.profiles[$0.list].isMostlyDistinct } ?? keys.first
    }
}
