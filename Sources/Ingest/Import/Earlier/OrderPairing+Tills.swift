// Tells the orders that an export no longer lists from those of another till with the same columns.

extension OrderPairing {
    /// Returns the indexes of those lacking orders that may be from other tills. `file` says which earlier file
    /// has brought an order.
    ///
    /// An earlier file may be another till's if the files lack two or more of its orders, and have none. That does not hold
    /// if most of them resemble the files' orders, as they do when one column is read differently.
    func ofOtherTills(_ lacking: [Item], file: (String) -> Int64?) -> Set<Int> {
        func traits(_ item: Item) -> [Key] {
            [
                Key(person: item.person, date: item.time), Key(person: item.person, amount: item.amount),
                Key(date: item.time, amount: item.amount),
            ]
        }
        func origin(_ item: Item) -> Int64? { file(stored[item.index].id) }
        let continued = Set((pairs.map { $0.old } + replaced).compactMap(origin))
        // The paired orders count too, so that sending the same files again gives the same result.
        let ownTraits = Set((new + pairs.map { $0.new }).flatMap(traits))
        let otherTills = Dictionary(grouping: lacking, by: origin).filter { earlier, orders in
            guard let earlier, orders.count > 1, !continued.contains(earlier) else { return false }
            return !isMost(orders.count(where: { !ownTraits.isDisjoint(with: traits($0)) }), of: orders.count)
        }
        return Set(otherTills.values.joined().map(\.index))
    }
}
