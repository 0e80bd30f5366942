// Pairs the files' orders with those that rfmd has stored for the same days or numbers (docs/import.md, "When a file
// disagrees with earlier ones"). The steps go from certain to doubtful, and each sees only what the earlier ones left.
import Model

struct OrderPairing {
    /// An order of the files or of the state. `index` points into the ledger or into the stored orders.
    struct Item {
        let index: Int
        let id, number, person: String
        let time, amount: Int64
        /// False if the import has made the id of the customer and the time.
        let isNumbered: Bool
    }

    typealias Pair = (new: Item, old: Item)

    private struct Key: Hashable {
        var number = "", person = ""
        var time: Int64 = 0, amount: Int64 = 0
    }

    /// The orders that have no partner.
    private(set) var new, old: [Item]
    private(set) var pairs: [Pair] = []
    /// The stored orders that are to be cancelled, because orders of the files replace them.
    private(set) var replaced: [Item] = []
    /// The files' orders that take over a stored order from another buyer, by ledger index.
    private(set) var moved: Set<Int> = []
    /// The update times that corrected orders need to win over the stored ones, by ledger index.
    private(set) var updateTimes: [Int: Int64] = [:]
    var conflicts: OrderConflicts
    let stored: [EarlierOrder]
    let ledger: OrderLedger
    let tables: [ParsedTable]

    private static let day = CivilTime.millisecondsPerDay, hour = 4 * Order.quarterHour

    /// Returns true if two zones can differ by this much. The noons of two days are at least 23 hours apart.
    static func isZoneShift(_ gap: Int64) -> Bool { gap != 0 && gap % Order.quarterHour == 0 && abs(gap) < 23 * hour }

    init(
        new: [Item], old: [Item], _ stored: [EarlierOrder], _ ledger: OrderLedger, _ tables: [ParsedTable],
        _ conflicts: OrderConflicts
    ) {
        (self.new, self.old, self.stored) = (new, old, stored)
        (self.ledger, self.tables, self.conflicts) = (ledger, tables, conflicts)
        pairEqualOrders()
        pairShiftedOrders()
        pairRegroupedOrders()
        pairNumbers()
    }

    private mutating func pairEqualOrders() {
        accept(find(by: { Key(number: $0.number, person: $0.person, time: $0.time) }, where: { _, _ in true }))
        // An order that was corrected still has the id of its first reading.
        accept(
            find(
                by: { Key(person: $0.person, time: $0.time, amount: $0.amount) },
                where: {
                    $0.isNumbered == $1.isNumbered ? !$0.isNumbered : stored[$1.index].isOfLayout
                }))
        // The files lack other orders of the only date that they share, so they may have the rest of that day.
        guard let time = pairs.first?.new.time, pairs.allSatisfy({ $0.new.time == time && !$0.new.isNumbered }),
            !new.isEmpty, old.contains(where: { $0.time == time && counts($0) }),
            !conflicts.isSame(.repeated, pairs, assuming: true)
        else { return }
        new += pairs.map { $0.new }
        pairs = []
    }

    /// A changed zone shifts most of the stored orders in the files' period by the same time.
    private mutating func pairShiftedOrders() {
        func findShifted(_ isShift: (Int64) -> Bool) -> [Pair] {
            find(
                by: { Key(number: $0.isNumbered ? $0.number : "", person: $0.person, amount: $0.amount) },
                where: {
                    Self.isZoneShift($1.time - $0.time) && isShift($1.time - $0.time) && !stored[$1.index].isLive
                })
        }
        let votes = Dictionary(grouping: findShifted { _ in true }) { $0.old.time - $0.new.time }.mapValues(\.count)
        guard let shift = votes.max(by: { ($0.value, $0.key) < ($1.value, $1.key) })?.key else { return }
        // Daylight saving time may begin or end in either zone.
        let found = findShifted { [0, Self.hour, 2 * Self.hour].contains(abs($0 - shift)) }
        guard found.count * 2 > unpairedCount(shiftedBy: shift) else { return }
        let isLikely = found.count >= min(3, new.count) || found[0].new.isNumbered
        guard conflicts.isSame(.zone, found, assuming: isLikely) else { return remove([], found.map { $0.old }) }
        accept(found)
        // The export time has moved with the orders, so the same file would otherwise seem older.
        for (own, other) in found {
            let storedTime = stored[other.index].updatedAt
            let lead = storedTime - table(of: own).updateTime(ofOrderAt: own.time)
            if lead <= abs(shift) + 2 * Self.hour { updateTimes[own.index] = storedTime }
        }
    }

    /// A changed grouping gives a customer other orders with the same sum on the same day.
    private mutating func pairRegroupedOrders() {
        guard let sample = new.last, old.contains(where: counts) else { return }
        let offset = Int64(ledger.orders[sample.index].offsetQuarterHours) * Order.quarterHour
        func key(_ item: Item) -> Key { Key(person: item.person, time: (item.time + offset) / Self.day) }
        func sum(_ items: [Item]) -> Int64 { items.reduce(0) { $0 &+ $1.amount } }
        let storedDays = Dictionary(grouping: old.filter(counts), by: key)
        var groups: [(new: [Item], old: [Item])] = []
        for (day, own) in Dictionary(grouping: new.filter { !isJoinedLater($0) }, by: key) {
            guard let others = storedDays[day], sum(own) == sum(others) else { continue }
            // An order has the time of one of its rows.
            if Set(own.map(\.time)).isDisjoint(with: others.map(\.time)) { continue }
            let isRenamed = own[0].isNumbered != others[0].isNumbered
            if own.count != others.count || isRenamed { groups.append((own, others)) }
        }
        groups.sort { $0.new[0].index < $1.new[0].index }
        let others = groups.flatMap { $0.old }
        let isLikely =
            others.count * 2 > unpairedCount(shiftedBy: 0) && others.allSatisfy { stored[$0.index].isOfLayout }
        guard conflicts.isSame(.grouping, groups.map { ($0.new[0], $0.old[0]) }, assuming: isLikely) else { return }
        remove(groups.flatMap { $0.new }, others)
        for group in groups { replace(group.old, by: group.new) }
    }

    private mutating func replace(_ others: [Item], by own: [Item]) {
        let (table, orders) = (self.table(of: own[0]), others.map { stored[$0.index] })
        // Orders stay as they are if they have refunds that the files cannot restate.
        if orders.contains(where: { $0.returned > 0 && (!table.reportsRefunds || $0.updatedAt > table.exportTime) }) {
            for item in own { ledger.orders[item.index].isReplaced = true }
            return
        }
        for item in own { updateTimes[item.index] = orders.map(\.updatedAt).max() }
        // If one order goes on under its id, the customer is never without an order, and does not seem to be new.
        let keptCount = own[0].isNumbered && others[0].isNumbered ? 0 : 1
        if keptCount == 1 { pairs.append((own[0], others[0])) }
        new += own.dropFirst(keptCount)
        replaced += others.dropFirst(keptCount)
    }

    private mutating func pairNumbers() {
        // An export may have the number of an order that is stored under its id. The ledger of sales joins the two.
        let renamed = find(
            by: { Key(person: $0.person, amount: $0.amount) },
            where: {
                $0.isNumbered && $1.isNumbered && $0.number != $1.number && abs($0.time - $1.time) < 60_000
            })
        remove(renamed.map { $0.new }, [])
        defer { new += renamed.map { $0.new } }
        accept(findNumbers { abs($0.time - $1.time) < Self.day && mayBeOnePerson($0, $1) })
        let redated = findNumbers { $0.person == $1.person }
        remove(redated.map { $0.new }, redated.map { $0.old })
        let reassigned = findNumbers { counts($1) && $0.time == $1.time && $0.amount == $1.amount }
        remove(reassigned.map { $0.new }, reassigned.map { $0.old })
        let reused = findNumbers { counts($1) && !$0.person.isEmpty && !isJoinedLater($0) }
        remove(reused.map { $0.new }, reused.map { $0.old })
        // Where most numbers have other buyers, one may also recur with the same buyer or the same amount.
        if reused.count >= redated.count + reassigned.count {
            return settle(.number, reused + reassigned + redated, assuming: false)
        }
        pairs += redated
        settle(.buyer, reassigned, assuming: true)
        settle(.number, reused, assuming: false)
    }

    private mutating func settle(_ kind: OrderConflict.Kind, _ found: [Pair], assuming isLikely: Bool) {
        guard conflicts.isSame(kind, found, assuming: isLikely) else {
            new += found.map { $0.new }
            return
        }
        pairs += found
        // Only the user's own answer takes an order from a customer.
        for (own, other) in found where conflicts.answers[kind] != nil && own.person != other.person {
            moved.insert(own.index)
            updateTimes[own.index] = stored[other.index].updatedAt
            replaced.append(other)
            if !table(of: own).reportsRefunds { ledger.orders[own.index].returned.add(stored[other.index].returned) }
        }
    }

    // MARK: Searching

    func table(of item: Item) -> ParsedTable { tables[Int(ledger.orders[item.index].table)] }

    private func counts(_ item: Item) -> Bool { !stored[item.index].isLive && !stored[item.index].isCancelled }

    /// Returns true for a payment, and for an order that has both an id and a number. The ledger of sales matches those.
    func isJoinedLater(_ item: Item) -> Bool {
        table(of: item).columns.listsPayments || ledger.names.numbers[Int32(item.index)] != nil
    }

    /// One export may have the buyer's address where another has their number, or may not name them at all.
    private func mayBeOnePerson(_ own: Item, _ other: Item) -> Bool {
        isJoinedLater(own) || CustomerLinks.isPayer(other.person)
            || own.amount == other.amount
                && (own.person.isEmpty || own.person.contains("@") != other.person.contains("@"))
    }

    /// Returns the number of this layout's stored orders in the period of the files' unpaired ones.
    private func unpairedCount(shiftedBy shift: Int64) -> Int {
        guard let first = new.map(\.time).min(), let last = new.map(\.time).max() else { return 0 }
        return old.count { counts($0) && stored[$0.index].isOfLayout && (first...last).contains($0.time - shift) }
    }

    private func findNumbers(where matches: (Item, Item) -> Bool) -> [Pair] {
        find(
            by: { Key(number: $0.number) },
            where: { own, other in
                let entry = ledger.orders[own.index]
                guard abs(own.time - other.time) <= OrderLedger.maxDateDifference, matches(own, other) else {
                    return false
                }
                return !table(of: own).columns.areNumbersReused || entry.day(of: own.time) == entry.day(of: other.time)
            })
    }

    /// Gives each of the files' orders the first free stored order that has the same key and `matches`.
    private func find(by key: (Item) -> Key, where matches: (Item, Item) -> Bool) -> [Pair] {
        if new.isEmpty || old.isEmpty { return [] }
        var free = Dictionary(grouping: old, by: key)
        var found: [Pair] = []
        for item in new {
            guard let slot = free.index(forKey: key(item)),
                let position = free.values[slot].firstIndex(where: { matches(item, $0) })
            else { continue }
            found.append((item, free.values[slot].remove(at: position)))
        }
        return found
    }

    private mutating func accept(_ found: [Pair]) {
        pairs += found
        remove(found.map { $0.new }, found.map { $0.old })
    }

    private mutating func remove(_ own: [Item], _ others: [Item]) {
        let (ownIndexes, otherIndexes) = (Set(own.map(\.index)), Set(others.map(\.index)))
        new.removeAll { ownIndexes.contains($0.index) }
        old.removeAll { otherIndexes.contains($0.index) }
    }
}
