// Searches the unpaired orders for partners. `OrderPairing` says which ones count as the same.

extension OrderPairing {
    struct Key: Hashable {
        var number = "", person = ""
        var date: Int64 = 0, amount: Int64 = 0
    }

    /// Keeps the time linear even if one customer, such as `Walk-in`, has most of the orders.
    private static let maxCandidates = 500

    /// Gives each of the files' orders a free stored order that has the same key and `matches`. It takes the one that is
    /// nearest to the order's time plus `shift`.
    func find(
        by key: (Item) -> Key, shift: Int64 = 0, within tolerance: Int64 = 0, where matches: (Item, Item) -> Bool
    ) -> [Pair] {
        if new.isEmpty || old.isEmpty { return [] }
        // The earliest orders come last, where they are cheap to remove.
        var free = Dictionary(grouping: old.reversed(), by: key)
        var found: [Pair] = []
        for item in new.sorted(by: { $0.time < $1.time }) {
            guard let slot = free.index(forKey: key(item)) else { continue }
            let time = item.time + shift
            while let past = free.values[slot].last, past.time < time - tolerance { free.values[slot].removeLast() }
            var (best, distance) = (Int?.none, tolerance + 1)
            for position in free.values[slot].indices.suffix(Self.maxCandidates).reversed() {
                let other = free.values[slot][position]
                let gap = other.time - time
                if gap >= distance { break }
                if abs(gap) < distance && matches(item, other) { (best, distance) = (position, abs(gap)) }
            }
            if let best { found.append((item, free.values[slot].remove(at: best))) }
        }
        return found
    }
}
