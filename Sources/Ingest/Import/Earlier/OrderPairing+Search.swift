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

    /// What tells a purchase from the buyer's others, apart from its time.
    static func purchase(_ item: Item) -> Key {
        item.isNumbered ? Key(number: item.number, person: item.person) : Key(person: item.person, amount: item.amount)
    }

    /// Returns the time by which the most buyers' stored orders are later than the files', and the orders that show it.
    func findShift() -> (Int64, [Pair])? {
        let nearest = findShifted(by: 0, within: Self.maxZoneShift, step: Order.quarterHour)
        let votes = Dictionary(grouping: nearest) { $0.old.time - $0.new.time }
            .map { shift, voters in (Set(voters.map { $0.new.person }).count, voters.count, shift) }
        guard let (_, _, shift) = votes.max(by: { $0 < $1 }) else { return nil }
        return (shift, findShifted(by: shift, within: Self.maxClockChange, step: Self.hour))
    }

    /// The buyer and the time are enough, but an equal purchase comes first.
    private func findShifted(by shift: Int64, within tolerance: Int64, step: Int64) -> [Pair] {
        func fits(_ own: Item, _ other: Item) -> Bool {
            let gap = other.time - own.time
            return (gap - shift) % step == 0 && gap != 0 && abs(gap) <= Self.maxZoneShift && counts(other)
        }
        let equal = find(by: Self.purchase, shift: shift, within: tolerance, where: fits)
        let (own, others) = (Set(equal.map { $0.new.index }), Set(equal.map { $0.old.index }))
        let rest = find(
            by: { Key(person: $0.person) }, shift: shift, within: tolerance,
            where: { fits($0, $1) && !own.contains($0.index) && !others.contains($1.index) })
        return equal + rest
    }

    /// Returns the unpaired orders of earlier imports, at the times that the files would give them. `found` has the
    /// exact times, which daylight saving time may affect.
    func oldOrders(without shift: Int64, _ found: [Pair]) -> [Item] {
        func visit(_ item: Item) -> Key { Key(person: item.person, date: item.time) }
        let times = Dictionary(found.map { (visit($0.old), $0.new.time) }) { first, _ in first }
        let imported = old.filter { !stored[$0.index].isLive }
        let shifted: [Item] = imported.map { $0.at(times[visit($0)] ?? ($0.time - shift)) }
        return shifted.sorted { $0.time < $1.time }
    }
}
