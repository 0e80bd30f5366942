// Collects what a customer's stored entries say about one order: its amount, lines, refunds and updates. This
// representation is independent of any shard. When two customer ids are merged and both have the same order, their
// `OrderRecords` are combined as if the old id's events had been read before those of the surviving id.
import Model
import Rules

struct OrderRecords {
    /// A refund that has been applied to its order, or that is pending because the order is not known yet.
    private struct Refund {
        var applied: Entry
        /// The `pendingRefund` entry while the order is unknown, with its rate if it has one.
        var pending: (entry: Entry, rate: ExchangeRate?)?
        var otherTimes: [Int64] = []

        var revision: RefundRevision? { applied.revision(pending: pending?.entry, otherTimes: otherTimes) }

        /// Takes the times that follow from another record of this refund, which has lost against it.
        mutating func outlast(_ other: Refund) {
            guard let lost = other.revision, let kept = revision?.outlasting(lost) else { return }
            // The caller sets the local days of all merged entries, so any zone will do.
            applied.setTime(kept.time, zone: ZoneTable.utc.calendar)
            otherTimes = kept.otherTimes
        }
    }

    private(set) var order: Entry?
    /// The rate and the remaining amount of an order in a foreign currency.
    private var paid: (rate: ExchangeRate, units: Int64)?
    /// The time of the newest order update, in ms.
    private var latest: Int64?
    /// Those of `Entry.updateMarks` that the newest update has.
    private var marks: Entry.Flags = []
    /// The time of the newest live update, if an import is newer.
    private var liveTime: Int64?
    /// The refunded total from the newest order update that has one, and the time up to which it includes the refunds.
    private var returned: RefundTotal.Stated?
    private(set) var lines: [Entry] = []
    private var refunds: [Refund] = []
    /// The number of decimal places of the base currency.
    private let places: Int

    /// Groups the entries by order. The groups are sorted by first appearance. `tag` identifies an order within one
    /// customer.
    static func all(in entries: [Entry], rates: [ExchangeRate], places: Int) -> [(tag: UInt64, records: OrderRecords)] {
        var (tags, groups) = ([UInt64](), [UInt64: [Entry]]())
        for entry in entries where entry.isOrderOrPendingRefund || entry.isAttachedToOrder {
            if groups[entry.orderTag] == nil { tags.append(entry.orderTag) }
            groups[entry.orderTag, default: []].append(entry)
        }
        return tags.map { ($0, OrderRecords(groups[$0] ?? [], rates: rates, places: places)) }
    }

    private init(_ entries: [Entry], rates: [ExchangeRate], places: Int) {
        self.places = places
        for entry in entries {
            switch entry.kind {
            case .order: order = entry
            case .paid: paid = (rates[entry.rateIndex], entry.value)
            case .orderState:
                if entry.flags.contains(.latest) { latest = entry.time }
                if entry.flags.contains(.liveTime) { liveTime = entry.time }
                marks.formUnion(entry.flags.intersection(Entry.updateMarks))
                if entry.flags.contains(.hasReturned) { returned = RefundTotal.Stated(entry) }
            case .appliedEvent where entry.isRefund: refunds.append(Refund(applied: entry))
            case .appliedEvent where entry.flags.contains(.line): lines.append(entry)
            case .appliedEvent, .pendingRefund, .click, .warning, .downgrade: break
            }
        }
        for entry in entries where entry.flags == .otherTime {
            if let index = refunds.firstIndex(where: { entry.isOtherTime(of: $0.applied) }) {
                refunds[index].otherTimes.append(entry.time)
            }
        }
        guard order == nil else { return }
        (paid, latest, liveTime, returned, lines) = (nil, nil, nil, nil, [])
        // Pair each `pendingRefund` entry with its `appliedEvent` entry by `pendingID`. That hash includes the index of
        // the exchange rate, which changes when the state moves to another shard. Entries that no longer match are
        // therefore paired in sequence.
        for entry in entries where entry.kind == .pendingRefund {
            let free = refunds.indices.filter { refunds[$0].pending == nil }
            guard let index = free.first(where: { refunds[$0].applied.payload == entry.pendingID }) ?? free.first
            else { continue }
            refunds[index].pending = (entry, entry.rateIndex(among: rates.count).map { rates[$0] })
        }
    }

    /// The number of entries that count towards a customer's limit.
    var entryCount: Int {
        let updates = Set([latest, returned?.until].compactMap(\.self)).count + (liveTime == nil ? 0 : 1)
        let ofRefunds = refunds.count + refunds.count { $0.pending != nil } + refunds.flatMap(\.otherTimes).count
        return (order == nil ? 0 : 1) + updates + lines.count + ofRefunds
    }

    // MARK: Union

    /// Combines the old id's records of an order (`self`) with the surviving id's records of the same order (`later`).
    /// `keepsLater` is true if the surviving id's version of the order wins.
    func united(with later: OrderRecords, edition: Edition) -> (records: OrderRecords, keepsLater: Bool) {
        var earlier = self
        let isReopened = isReopened(by: later)
        if isReopened { for index in refunds.indices { earlier.refunds[index].applied.flags.insert(.inactive) } }
        let keepsLater = isReopened || yields(to: later, edition)
        var (kept, other) = keepsLater ? (later, earlier) : (earlier, later)
        if let time = other.order.map({ $0.readDay * CivilTime.millisecondsPerDay }) { kept.order?.markRead(at: time) }
        if other.order != nil && !other.marks.contains(.failed) { kept.marks.remove(.failed) }
        let hasLiveWaitingRefund = other.order == nil && other.refunds.contains { $0.applied.flags.contains(.doubtful) }
        if hasLiveWaitingRefund || kept.version.confirmsLiveReduction(other.version) { kept.marks.remove(.imported) }
        let addsLines = !isReopened && kept.latest == nil
        // Until its first refund, the total of an order in a foreign currency is the sum of its lines, each converted
        // to the base currency separately.
        if addsLines && kept.paid != nil && kept.order?.flags.contains(.refunded) == false {
            let sum = other.baseAmount(of: other.lines(notIn: kept))
            kept.order?.sum += sum
        }
        other.convert(to: kept.paid?.rate)
        if let total = kept.returned, total.until > other.returned?.until ?? .min {
            // An export may lack the refunds that have waited for their order.
            let certainUntil = other.order == nil ? min(total.until, kept.version.liveTime ?? .min) : total.until
            other.cover(total.coverage(after: other.returned, certainUntil: certainUntil))
        }
        kept.add(other, addsLines: addsLines, isLater: keepsLater, edition)
        return (kept, keepsLater)
    }

    private mutating func cover(_ coverage: RefundTotal.Coverage) {
        for index in refunds.indices { refunds[index].applied = coverage.applied(to: refunds[index].applied) }
    }

    /// Returns true if this order is fully refunded and `later` has a purchase that follows all the refunds. Such a
    /// purchase pays for the order again.
    private func isReopened(by later: OrderRecords) -> Bool {
        guard let order, let purchase = later.order, latest == nil, later.latest == nil else { return false }
        return order.isFullyRefunded && (later.lines.isEmpty || order.flags.contains(.voided))
            && !purchase.isFullyRefunded && purchase.time > order.time
            && refunds.allSatisfy { $0.applied.time < purchase.time }
    }

    /// Returns true if `later`'s version of the order wins over this one. When an order moves between customers,
    /// one update removes it from one id and makes it count for the other, so a removal loses a tie.
    private func yields(to later: OrderRecords, _ edition: Edition) -> Bool {
        guard let order, let other = later.order else { return later.order != nil }
        if latest != nil || later.latest != nil {
            let isRemoval = other.flags.contains(.voided) && !later.marks.contains(.cancelled)
            if latest == later.latest && isRemoval { return order.flags.contains(.voided) }
            guard edition >= .third, paid?.rate.currency == later.paid?.rate.currency else {
                return later.latest ?? .min >= latest ?? .min
            }
            return later.version.replaces(version)
        }
        // If neither version has had an update, `later` wins if it has all of this version's lines and more. Its sum is
        // then correct even if the amounts of the individual lines are unknown.
        return !lines.isEmpty && later.lines.count > lines.count && lines(notIn: later).isEmpty
    }

    private var version: OrderVersion {
        OrderVersion(
            time: latest, order: order?.flags ?? [], marks: marks, sum: paid?.units ?? order?.sum ?? 0, total: returned,
            liveTime: marks.contains(.exportTime) ? liveTime : latest)
    }

    private func lines(notIn other: OrderRecords) -> [Entry] {
        let known = Set(other.lines.map(\.eventTag))
        return lines.filter { !known.contains($0.eventTag) }
    }

    /// Returns amounts that add up to the total of the given lines, in the order's currency. A line stores its own
    /// amount only if it was read while `identity` was configured, so some amounts may be missing. If `subset` has all
    /// of the order's lines, the result is therefore just the order's total.
    private func amounts(of subset: [Entry]) -> [Int64] {
        if !subset.isEmpty && subset.count == lines.count { return [gross] }
        return subset.filter { $0.flags.contains(.hasAmount) }.map(\.payload)
    }

    private func baseAmount(of subset: [Entry]) -> Int64 {
        if let order, !subset.isEmpty, subset.count == lines.count, !order.flags.contains(.refunded) {
            return order.sum
        }
        // The cap prevents an overflow. It changes no result, because the caller clamps to the order limit.
        return amounts(of: subset).reduce(0) {
            min($0 + (paid?.rate.toBase(max(0, $1), places: places) ?? $1), 4 * Limits.orderMinorUnits)
        }
    }

    /// Adds the lines and refunds that this order lacks. `other` must be in the same currency. `isLater` is true if
    /// these are the surviving id's records.
    private mutating func add(_ other: OrderRecords, addsLines: Bool, isLater: Bool, _ edition: Edition) {
        var total = gross
        let wasVoidedByRefund = latest != nil && refundTotal.aloneVoids(amount: total, marks: marks)
        let newLines = other.lines(notIn: self)
        if addsLines, let first = newLines.map(\.time).min() {
            total += other.amounts(of: newLines).reduce(0, +)
            if let own = order, first < own.time { order?.backdate(to: first) }
        }
        lines += newLines
        let newRefunds = reviseRefunds(by: other.refunds, edition)
        refunds += order == nil ? newRefunds : newRefunds.map(matched)
        if let theirs = other.returned, let latest, theirs.until < latest {
            if edition >= .third ? theirs.supersedes(returned) : theirs.until > returned?.until ?? .min {
                cover(theirs.coverage(after: returned, certainUntil: other.version.isImport ? nil : theirs.until))
                returned = theirs
            }
        }
        if edition >= .third { adoptTotals(of: other, isLater: isLater) }
        guard var united = order else { return }
        let refunded = refundTotal
        if refunded.hasRefund { united.flags.insert(.refunded) }
        if edition >= .third && wasVoidedByRefund { united.flags.remove(.voided) }
        if refunded.isFullRefund { united.flags.insert(.voided) }
        let remaining = (total - refunded.units).clampedToOrderLimit
        if let (rate, before) = paid {
            paid?.units = remaining
            if united.flags.contains(.refunded) && remaining != before {
                united.sum = rate.toBase(max(0, remaining), places: places)
            }
        } else {
            united.sum = remaining
        }
        order = united
    }

    /// Removes the refunds that `others` replace, and returns those of `others` that this order then lacks.
    private mutating func reviseRefunds(by others: [Refund], _ edition: Edition) -> [Refund] {
        var others = others
        let positions = Dictionary(others.indices.map { (others[$0].applied.eventTag, $0) }) { first, _ in first }
        for index in refunds.indices.reversed() where edition >= .third {
            guard let position = positions[refunds[index].applied.eventTag], let own = refunds[index].revision
            else { continue }
            let other = others[position]
            if (other.revision ?? RefundRevision(time: other.applied.time, isZero: false)).replaces(own) {
                let replaced = refunds.remove(at: index)
                if edition >= .sixth { others[position].outlast(replaced) }
            } else if edition >= .sixth {
                refunds[index].outlast(other)
            }
        }
        let known = Set(refunds.map(\.applied.eventTag))
        return others.filter { !known.contains($0.applied.eventTag) }
    }

    /// Keeps what the engine keeps of a version that has lost: its time if it is live and an import has won, the larger
    /// refunded total of a simultaneous one, and the time of an export that an older refund has replaced.
    private mutating func adoptTotals(of other: OrderRecords, isLater: Bool) {
        guard let latest, let theirs = other.latest else { return }
        if marks.contains(.exportTime), let time = other.version.liveTime { liveTime = max(time, liveTime ?? .min) }
        let until = max(theirs, other.returned?.until ?? .min, returned?.until ?? .min)
        let isSimultaneous = theirs == latest && other.version.returned != nil && !version.correctsImport(other.version)
        guard isSimultaneous || theirs > latest && isLater else { return }
        let totals = [self, other].compactMap { $0.version.returned == nil ? nil : $0.returned }
        guard var total = totals.first else { return }
        if isSimultaneous { total.units = totals.reduce(0) { max($0, $1.units) } }
        if total.isLowerBound { cover(.doubtful(after: returned?.until)) }
        total.until = until
        returned = total
    }

    /// Applies a pending refund to this order. A refund that is not pending is returned unchanged.
    private func matched(_ refund: Refund) -> Refund {
        guard let (entry, rate) = refund.pending else { return refund }
        var applied = refund.applied
        let amount = PendingAmount(value: entry.value, rates: Limits.paidRates) ?? PendingAmount(0, .base)
        applied.deducted = entry.flags.contains(.voided) ? nil : amount.units(at: paid?.rate, own: rate, places: places)
        applied.flags.remove(.inactive)
        return Refund(applied: applied, otherTimes: refund.otherTimes)
    }

    private var refundTotal: RefundTotal { refunds.reduce(into: RefundTotal(returned)) { $0.add($1.applied) } }

    /// The amount before refunds, in the order's currency.
    private var gross: Int64 { (paid?.units ?? order?.sum ?? 0) + refundTotal.units }

    /// Restates all amounts in another currency. A nil rate means the base currency.
    private mutating func convert(to rate: ExchangeRate?) {
        guard let remaining = paid?.units ?? order?.sum, paid?.rate.currency != rate?.currency else { return }
        let conversion = Engine.CurrencyConversion(from: paid?.rate, to: rate, places: places)
        func convert(_ entry: inout Entry) {
            if entry.flags.contains(.hasAmount) { entry.deducted = entry.deducted.map(conversion.units) }
        }
        for index in lines.indices { convert(&lines[index]) }
        for index in refunds.indices { convert(&refunds[index].applied) }
        if let units = returned?.units { returned?.units = conversion.units(units) }
        paid = rate.map { ($0, conversion.units(max(0, remaining))) }
    }

    // MARK: Entries

    /// Converts the records back to entries for `engine`, and adds their exchange rates to its table of rates. If that
    /// table is full, the amounts are converted to the base currency.
    func entries(for engine: Engine) -> [Entry] {
        var (records, entries) = (self, [Entry]())
        if let order {
            entries.append(order)
            if let paid, let index = engine.rateIndex(of: paid.rate) {
                entries.append(Entry(paid: paid.units, rateIndex: index, order: order.key))
            } else {
                records.convert(to: nil)
            }
            if let total = records.returned {
                let flags: Entry.Flags = total.until == latest ? [.latest, total.flags, marks] : total.flags
                entries.append(Entry(.orderState, key: order.key, time: total.until, value: total.units, flags: flags))
            }
            if let latest, returned?.until != latest {
                entries.append(Entry(.orderState, key: order.key, time: latest, value: 0, flags: [.latest, marks]))
            }
            if let liveTime {
                entries.append(Entry(.orderState, key: order.key, time: liveTime, value: 0, flags: .liveTime))
            }
        }
        for var refund in records.refunds {
            if case (var entry, let rate)? = refund.pending {
                if let rate, let units = PendingAmount(value: entry.value, rates: Limits.paidRates)?.units {
                    let inBase = PendingAmount(min(rate.toBase(units, places: places), Limits.amountMinorUnits), .base)
                    entry.value = (engine.rateIndex(of: rate).map { PendingAmount(units, .rate($0)) } ?? inBase).value
                }
                refund.applied.payload = entry.pendingID
                entries.append(entry)
            }
            entries.append(refund.applied)
            for time in refund.otherTimes {
                entries.append(refund.applied.otherTime(time, zone: engine.rules.constants.zone))
            }
        }
        return entries + records.lines
    }
}

extension Entry {
    /// Changes the time at which an order was placed. Unlike `move(to:zone:)`, it leaves the local day for the caller
    /// to update.
    fileprivate mutating func backdate(to time: Int64) {
        let read = readDay
        timeAndFlags = time << 16 | timeAndFlags & 0xFFFF
        readDelayDays = read - utcDay
    }
}
