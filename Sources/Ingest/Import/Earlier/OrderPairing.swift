// Pairs the files' orders with those that rfmd has stored for the same days or numbers.
//
// A row is a stored order if the buyer and the number agree, and a near miss is a question. Without a number, the time
// and the amount stand for it. The first line that fits decides, and docs/orders/import.md ("When a file disagrees with
// earlier ones") has an example of each question.
//
//     what agrees                 what differs   further condition            result
//     buyer, number, time, amount                no number, a lone repeat     question `repeated`
//     buyer, number, time, amount                                             same order
//     buyer, time, amount         number         the numbers have moved on    question `renumbered`
//     buyer, time                 the rest       the answer to that is `same` same order
//     buyer, day, the day's sum   the orders     most orders of these days    question `grouping`
//     buyer, number, time         amount                                      same order
//     buyer, day, amount          time           no number, one side at noon  question `zone`
//     as in any line above        also the time  most orders, by one shift    question `zone`
//     number                                     the numbering starts again   question `number`
//     buyer, number               day, amount                                 question `rewritten`
//     buyer, number               time                                        same order
//     number, time, amount        buyer                                       question `buyer`
//     number                      buyer                                       question `number`
//
// Two measures tell a pattern from a coincidence: `isMost` and `several`.
import Guesser
import Model

struct OrderPairing {
    /// An order of the files or of the state. `index` points into the ledger or into the stored orders.
    struct Item {
        let index: Int
        let id, number, person: String
        let time, amount: Int64
        /// False if the import has made the id of the customer and the time.
        let isNumbered: Bool

        func at(_ time: Int64) -> Item {
            Item(
                index: index, id: id, number: number, person: person, time: time, amount: amount, isNumbered: isNumbered
            )
        }
    }

    typealias Pair = (new: Item, old: Item)

    /// The orders that have no partner.
    private(set) var new, old: [Item]
    private(set) var pairs: [Pair] = []
    /// The stored orders that are to be cancelled, because orders of the files replace them.
    private(set) var replaced: [Item] = []
    /// The files' orders that take over a stored order from another buyer, by ledger index.
    private(set) var moved: Set<Int> = []
    /// The files' orders whose number has changed since they were stored, by ledger index.
    private(set) var renumbered: Set<Int> = []
    /// The update times that corrected orders need to win over the stored ones, by ledger index.
    private(set) var updateTimes: [Int: Int64] = [:]
    /// How much older a corrected zone or time column can make an order's export seem, in ms and by ledger index.
    private(set) var zoneErrors: [Int: Int64] = [:]
    /// The files' orders that are left out, because the stored ones cannot be regrouped.
    private var dropped: [Item] = []
    var conflicts: OrderConflicts
    let stored: [EarlierOrder]
    let ledger: OrderLedger
    let tables: [ParsedTable]
    /// The files' UTC offset, in ms.
    private let offset: Int64

    static let day = CivilTime.millisecondsPerDay, hour = 4 * Order.quarterHour
    /// The noons of two days are at least 23 hours apart.
    static let maxZoneShift = 23 * hour - Order.quarterHour
    /// Daylight saving time may begin or end in either zone.
    static let maxClockChange = 2 * hour

    private static let several = 3

    func isMost(_ part: Int, of whole: Int) -> Bool { part * 2 > whole }

    /// `old` is sorted by time.
    init(
        new: [Item], old: [Item], _ stored: [EarlierOrder], _ ledger: OrderLedger, _ tables: [ParsedTable],
        _ answers: ConflictAnswers
    ) {
        (self.new, self.old, self.stored) = (new, old, stored)
        (self.ledger, self.tables, conflicts) = (ledger, tables, OrderConflicts(answers: answers))
        offset = Int64(new.last.map { ledger.orders[$0.index].offsetQuarterHours } ?? 0) * Order.quarterHour
        pairEqualOrders(cancelled: false)
        pairRenumberedOrders()
        // An earlier regrouping has left ids with other amounts and cancelled ones, which must not hide the next.
        pairAtEqualTimes(cancelled: false)
        pairOrdersWithoutTimeOfDay()
        pairShiftedOrders()
        pairAtEqualTimes(cancelled: true)
        if zoneErrors.isEmpty { doubtRepeats() }
        pairNumbers(among: old)
        for item in dropped { ledger.orders[item.index].isReplaced = true }
    }

    private mutating func pairEqualOrders(cancelled: Bool) {
        accept(
            find(
                by: { Key(number: $0.number, person: $0.person, amount: $0.amount) },
                where: { stored[$1.index].isCancelled == cancelled }))
    }

    /// Tally renumbers the later vouchers when one is inserted or deleted. Orders then recur under their neighbours'
    /// numbers. A second till also has `clashes`, which are numbers that both sides use, but few of its sales recur.
    static func isRenumbering(_ recurring: [Pair], clashes: Set<String>) -> Bool {
        let explained = recurring.count { clashes.contains($0.new.number) || clashes.contains($0.old.number) }
        return explained > 0 && explained * 2 >= clashes.count
    }

    private mutating func pairRenumberedOrders() {
        func isVoucher(_ item: Item) -> Bool { item.isNumbered && !isJoinedLater(item) }
        func areVouchers(_ own: Item, _ other: Item) -> Bool { isVoucher(own) && other.isNumbered && counts(other) }
        let found = find(by: { Key(person: $0.person, amount: $0.amount) }, where: areVouchers)
        guard !found.isEmpty else { return }
        let clashes = Set(new.filter(isVoucher).map(\.number)).intersection(old.filter(counts).map(\.number))
        // Without a clash, only the user's answer tells a renumbered order from a second, equal one.
        guard Self.isRenumbering(found, clashes: clashes) || conflicts.answers.isSame[.renumbered] != nil,
            conflicts.isSame(.renumbered, found, assuming: true)
        else { return }
        accept(found)
        // Once the numbers have moved on, a corrected voucher has only its buyer and its time to be known by.
        let corrected = find(by: { Key(person: $0.person) }, where: areVouchers)
        accept(corrected)
        renumbered = Set((found + corrected.filter { $0.new.number != $0.old.number }).map { $0.new.index })
    }

    private mutating func pairAtEqualTimes(cancelled: Bool) {
        pairEqualOrders(cancelled: cancelled)
        // An order that was corrected still has the id of its first reading.
        accept(
            find(
                by: { Key(person: $0.person, amount: $0.amount) },
                where: {
                    stored[$1.index].isCancelled == cancelled
                        && ($0.isNumbered == $1.isNumbered ? !$0.isNumbered : stored[$1.index].isOfLayout)
                }))
        if !cancelled { pairRegroupedOrders() }
        accept(
            find(
                by: { Key(number: $0.number, person: $0.person) },
                where: { stored[$1.index].isCancelled == cancelled }))
        // After a regrouping, a customer's day has the id of one of its rows.
        guard !cancelled, tables.contains(where: \.columns.groupsByDay) else { return }
        accept(find(by: { Key(person: $0.person) }, where: { counts($1) && stored[$1.index].isOfLayout }))
    }

    /// Equal rows may be two sales if the rest of their dates differs, as with a second till or a divided day.
    private mutating func doubtRepeats() {
        guard !new.isEmpty, pairs.allSatisfy({ !$0.new.isNumbered }) else { return }
        let added = Dictionary(grouping: new, by: \.time).mapValues(\.count)
        let lacking = Dictionary(grouping: old.filter(counts), by: \.time).mapValues(\.count)
        let overlaps = Dictionary(grouping: pairs, by: { $0.new.time }).contains { time, equal in
            func fills(_ rest: [Int64: Int]) -> Bool { isMost(equal.count, of: equal.count + rest[time, default: 0]) }
            return fills(lacking) || pairs.count > 1 && fills(added)
        }
        guard !overlaps, !conflicts.isSame(.repeated, pairs, assuming: true) else { return }
        new += pairs.map { $0.new }
        pairs = []
    }

    /// A date without a time counts as noon, so a change between a column of dates and one of times moves each order
    /// differently.
    private mutating func pairOrdersWithoutTimeOfDay() {
        let found = find(
            by: { Key(person: $0.person, amount: $0.amount) }, within: Self.day,
            where: { own, other in
                !own.isNumbered && !other.isNumbered && counts(other) && !table(of: own).columns.groupsByDay
                    && ledger.orders[own.index].mayBeDateAndTime(own.time, other.time)
            })
        let gaps: [Int64] = found.map { $0.old.time - $0.new.time }
        guard let least = gaps.min() else { return }
        let isOneShift = gaps.map { $0 - least }.allSatisfy {
            $0 <= Self.maxClockChange && $0.isMultiple(of: Self.hour)
        }
        if isOneShift && least.isMultiple(of: Order.quarterHour) { return }
        let (own, others) = (found.map { $0.new }, found.map { $0.old })
        guard areMostOfTheirDays(own, others) else { return }
        let isLikely = found.count >= Self.several && others.allSatisfy { stored[$0.index].isOfLayout }
        guard conflicts.isSame(.zone, found, assuming: isLikely) else { return remove([], others) }
        accept(found)
        // A file of dates counts as exported at the end of its last day.
        for item in own { zoneErrors[item.index] = Self.day }
    }

    /// A changed zone shifts most of the orders of some days by the same time. Once the shift is taken out, they pair
    /// as usual, so their amounts or their grouping may have changed too.
    private mutating func pairShiftedOrders() {
        guard let (shift, candidates) = findShift() else { return }
        let (unshifted, shifted) = (old, oldOrders(without: shift, candidates))
        var trial = self
        (trial.old, trial.pairs) = (shifted, [])
        trial.pairAtEqualTimes(cancelled: false)
        let explained = Set(shifted.map(\.index)).subtracting(trial.old.map(\.index))
        let found = candidates.filter { explained.contains($0.old.index) }
        let (own, others) = (found.map { $0.new }, old.filter { explained.contains($0.index) })
        guard !found.isEmpty, areMostOfTheirDays(own, others) else {
            // Orders of another layout are regrouped only if the user says so, and only then do they show the shift.
            if trial.conflicts.open.last?.assumesSame == false { conflicts = trial.conflicts }
            return
        }
        // Only the regrouped orders have update times so far.
        let regrouped = trial.updateTimes
        var isLikely =
            found.count >= Self.several || pairs.isEmpty && trial.new.allSatisfy { regrouped[$0.index] != nil }
        if Set(own.map { date($0.time) }).isDisjoint(with: others.map { date($0.time) }) {
            // Regulars who end one file on Sunday evening may begin the next on Monday morning.
            let purchases = Dictionary(grouping: new + old, by: Self.purchase)
            let habits = own.count { purchases[Self.purchase($0), default: []].count >= Self.several }
            if isMost(habits, of: own.count) { return }
            let kept = trial.pairs.count { $0.new.amount == $0.old.amount || regrouped[$0.new.index] != nil }
            let keepsAmounts = isMost(kept, of: trial.pairs.count)
            let sharesNumbers = own[0].isNumbered && found.count >= Self.several
            guard keepsAmounts || sharesNumbers || conflicts.answers.isSame[.zone] != nil else { return }
            isLikely = Set(own.map(\.amount)).count >= Self.several
        }
        guard conflicts.isSame(.zone, found, assuming: isLikely || own[0].isNumbered) else { return remove([], others) }
        let firstPair = pairs.count
        old = shifted
        pairAtEqualTimes(cancelled: false)
        pairAtEqualTimes(cancelled: true)
        for pair in pairs[firstPair...] { zoneErrors[pair.new.index] = abs(shift) + Self.maxClockChange }
        let unpaired = Set(old.map(\.index))
        old = unshifted.filter { unpaired.contains($0.index) || stored[$0.index].isLive }
    }

    /// A changed grouping gives a customer other orders with the same sum on the same day.
    private mutating func pairRegroupedOrders() {
        func key(_ item: Item) -> Key { Key(person: item.person, date: date(item.time)) }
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
        let (own, others) = (groups.flatMap { $0.new }, groups.flatMap { $0.old })
        let isLikely = others.allSatisfy { stored[$0.index].isOfLayout }
        let examples = groups.map { group -> Pair in (group.new[0], group.old[0].at(stored[group.old[0].index].time)) }
        guard areMostOfTheirDays(own, others), conflicts.isSame(.grouping, examples, assuming: isLikely)
        else { return }
        remove(own, others)
        for group in groups { replace(group.old, by: group.new) }
    }

    private mutating func replace(_ others: [Item], by own: [Item]) {
        let (table, orders) = (self.table(of: own[0]), others.map { stored[$0.index] })
        // Orders stay as they are if they have refunds that the files cannot restate.
        if orders.contains(where: { $0.returned > 0 && (!table.reportsRefunds || $0.updatedAt > table.exportTime) }) {
            dropped += own
            return
        }
        for item in own { updateTimes[item.index] = orders.map(\.updatedAt).max() }
        // If one order goes on under its id, the customer is never without an order, and does not seem to be new.
        let byNumber = Dictionary(others.map { ($0.number, $0) }) { first, _ in first }
        var kept: Pair? = own.compactMap { item in byNumber[item.number].map { (new: item, old: $0) } }.first
        if kept == nil && !(own[0].isNumbered && others[0].isNumbered) { kept = (own[0], others[0]) }
        if let kept { pairs.append(kept) }
        new += own.filter { $0.index != kept?.new.index }
        replaced += others.filter { $0.index != kept?.old.index }
    }

    /// `all` are the stored orders, including the paired ones.
    private mutating func pairNumbers(among all: [Item]) {
        guard let start = new.map(\.time).min() else { return }
        let hasFirstNumber = new.contains { Int($0.number) == 1 }
        // An export may have the number of an order that is stored under its id. The ledger of sales joins the two.
        let renamed = find(
            by: { Key(person: $0.person, amount: $0.amount) }, within: 59_999,
            where: { $0.isNumbered && $1.isNumbered && $0.number != $1.number })
        remove(renamed.map { $0.new }, [])
        defer { new += renamed.map { $0.new } }
        accept(findNumbers { abs($0.time - $1.time) < Self.day && mayBeOnePerson($0, $1) })
        // A customer's day that begins at another time may be from another till.
        let days = take(findNumbers { !$0.isNumbered && counts($1) && table(of: $0).columns.groupsByDay })
        let redated = take(findNumbers { $0.person == $1.person })
        let reassigned = take(findNumbers { counts($1) && $0.time == $1.time && $0.amount == $1.amount })
        let reused = take(findNumbers { counts($1) && hasBuyerAndAmount($0) && !isJoinedLater($0) })
        settle(.repeated, days, assuming: true)
        let found = reused + reassigned + redated
        // A till that begins at 1 again may give its regulars the numbers that they had before.
        let restarts = hasFirstNumber && found.count > 1 && found.allSatisfy { $0.old.time < start }
        // Ids with a date show that the shop's tills have shared numbers before, so a warning is enough.
        let isUsual = min(found.count, all.count { counts($0) && $0.id != $0.number }) >= Self.several
        // Among reused numbers, a few recur with the same buyer or the same amount by chance.
        if !restarts && isMost(redated.count + reassigned.count, of: found.count) {
            pairs += redated.filter { !isRewritten($0) }
            settle(.rewritten, redated.filter(isRewritten), assuming: true)
            settle(.buyer, reassigned, assuming: true)
            settle(.number, reused, assuming: false)
        } else {
            settle(.number, found, assuming: false, asks: !isUsual)
        }
    }

    private mutating func settle(
        _ kind: ConflictAnswers.Kind, _ found: [Pair], assuming isLikely: Bool, asks: Bool = true
    ) {
        guard conflicts.isSame(kind, found, assuming: isLikely, asks: asks) else {
            new += found.map { $0.new }
            return
        }
        pairs += found
        // Only the user's own answer takes an order from a customer.
        for (own, other) in found where conflicts.answers.isSame[kind] != nil && own.person != other.person {
            moved.insert(own.index)
            updateTimes[own.index] = stored[other.index].updatedAt
            replaced.append(other)
            if !table(of: own).reportsRefunds { ledger.orders[own.index].returned.add(stored[other.index].returned) }
        }
    }

    // MARK: Terms of the rule

    func table(of item: Item) -> ParsedTable { tables[Int(ledger.orders[item.index].table)] }

    func counts(_ item: Item) -> Bool { !stored[item.index].isLive && !stored[item.index].isCancelled }

    /// Returns true for a payment, and for an order that has both an id and a number. The ledger of sales matches those.
    func isJoinedLater(_ item: Item) -> Bool {
        table(of: item).columns.listsPayments || ledger.names.numbers[Int32(item.index)] != nil
    }

    /// Without them, a row is left out, so its number cannot clash.
    private func hasBuyerAndAmount(_ item: Item) -> Bool {
        !item.person.isEmpty && ledger.orders[item.index].amount.rows > 0
    }

    private func isRewritten(_ pair: Pair) -> Bool {
        counts(pair.old) && !isJoinedLater(pair.new) && pair.new.amount != pair.old.amount
            && date(pair.new.time) != date(pair.old.time)
    }

    /// One export may have the buyer's address where another has their number, or may not name them at all.
    private func mayBeOnePerson(_ own: Item, _ other: Item) -> Bool {
        isJoinedLater(own) || CustomerLinks.isPayer(other.person)
            || own.amount == other.amount
                && (own.person.isEmpty || own.person.contains("@") != other.person.contains("@"))
    }

    /// Returns the number of the day in the files' zone.
    func date(_ time: Int64) -> Int64 { (time + offset) / Self.day }

    /// Tells a changed reading from a coincidence. One side is enough, because the other may also have a second till's
    /// orders, or the rest of a day.
    private func areMostOfTheirDays(_ own: [Item], _ others: [Item]) -> Bool {
        func fills(_ part: [Item], _ unpaired: [Item]) -> Bool {
            let dates = part.map { date($0.time) }
            guard let first = dates.min(), let last = dates.max() else { return false }
            let all = unpaired.filter { (first...last).contains(date($0.time)) }
            let (buyers, allBuyers) = (Set(part.map(\.person)), Set(all.map(\.person)))
            return isMost(part.count, of: all.count) && isMost(buyers.count, of: allBuyers.count)
        }
        return fills(own, new.filter { !$0.person.isEmpty }) || fills(others, old.filter(counts))
    }

    private func findNumbers(where matches: (Item, Item) -> Bool) -> [Pair] {
        let isDaily = tables.map(\.columns.areNumbersReused)
        return find(
            by: { Key(number: $0.number) }, within: isDaily.contains(false) ? OrderLedger.maxDateDifference : Self.day,
            where: { own, other in
                let entry = ledger.orders[own.index]
                return matches(own, other)
                    && (!isDaily[Int(entry.table)] || entry.day(of: own.time) == entry.day(of: other.time))
            })
    }

    private mutating func accept(_ found: [Pair]) { pairs += take(found) }

    /// Hides these orders from the later steps.
    private mutating func take(_ found: [Pair]) -> [Pair] {
        remove(found.map { $0.new }, found.map { $0.old })
        return found
    }

    private mutating func remove(_ own: [Item], _ others: [Item]) {
        let (ownIndexes, otherIndexes) = (Set(own.map(\.index)), Set(others.map(\.index)))
        new.removeAll { ownIndexes.contains($0.index) }
        old.removeAll { otherIndexes.contains($0.index) }
    }
}
