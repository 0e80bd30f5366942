// Finds the vouchers that two exports of one import have under different numbers. `OrderPairing` does the same between
// the files and the stored orders.
import Guesser
import Tables

extension Importer {
    private struct Purchase: Hashable {
        let layout: Int
        let customer: Int32
        let time, amount: Int64
    }

    /// Lets the newest export replace the others' renumbered orders, if the user has said that they are the same. Call
    /// this before the ledger resolves duplicates, which it finds by their numbers.
    func resolveRenumberedOrders(layouts: [Int]) throws(Refusal) {
        func purchase(_ index: Int) -> Purchase? {
            let order = ledger.orders[index]
            let (columns, layout) = (tables[Int(order.table)].columns, layouts[Int(order.table)])
            guard let time = order.time, order.customer >= 0, !order.isReturn, layout >= 0, columns.orderKey != nil,
                !columns.listsPayments, ledger.names.numbers[Int32(index)] == nil
            else { return nil }
            return Purchase(layout: layout, customer: order.customer, time: time, amount: order.amount.sum)
        }
        var clashes: Set<String> = []
        for (index, order) in ledger.orders.enumerated() where order.duplicateOf >= 0 {
            guard let own = purchase(index), let other = purchase(Int(order.duplicateOf)) else { continue }
            if own.layout == other.layout && own != other { clashes.insert(order.id) }
        }
        let answer = choices.conflicts.isSame[.renumbered]
        guard tables.count > 1, answer ?? !clashes.isEmpty else { return }
        let equals = Dictionary(grouping: ledger.orders.indices.filter { purchase($0) != nil }, by: purchase)
        let found = equals.values.filter { $0.count > 1 }.flatMap(renumberedPairs).sorted {
            $0.new.index < $1.new.index
        }
        if answer == true {
            for (new, old) in found { ledger.replace(old.index, by: new.index) }
        } else if OrderPairing.isRenumbering(found, clashes: clashes) {
            let holder = tables[Int(ledger.orders[found[0].old.index].table)].table.name
            throw OrderConflict(
                kind: .renumbered, count: found.count, example: found[0], assumesSame: true, asks: true, holder: holder
            ).refusal
        }
    }

    /// Pairs equal purchases whose numbers differ between the newest table that has one and each other table.
    private func renumberedPairs(among equals: [Int]) -> [OrderPairing.Pair] {
        func item(_ index: Int) -> OrderPairing.Item {
            let order = ledger.orders[index]
            return OrderPairing.Item(
                index: index, id: order.id, number: order.number, person: ledger.customerID(ofOrder: Int32(index)),
                time: order.time ?? 0, amount: order.amount.sum, isNumbered: true)
        }
        let byTable = Dictionary(grouping: equals) { Int(ledger.orders[$0].table) }
        let newestFirst = byTable.sorted { (tables[$1.key].exportTime, $0.key) < (tables[$0.key].exportTime, $1.key) }
            .map { $0.value.map(item) }
        return newestFirst.dropFirst().flatMap { older -> [OrderPairing.Pair] in
            let kept = Set(newestFirst[0].map(\.number)).intersection(older.map(\.number))
            let (new, old) = (
                newestFirst[0].filter { !kept.contains($0.number) }, older.filter { !kept.contains($0.number) }
            )
            return zip(new, old).map { (new: $0, old: $1) }
        }
    }
}
