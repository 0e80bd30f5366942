// One event and its customer: what it changes, before anything is decided.
import CXXHash
import Model
import Rules

extension Engine {
    /// Applies one event at max(clock, `at`), after this customer's own deadlines up to then.
    package func apply(_ input: EngineInput, at: Int64) -> Outcome {
        let instant = max(clock ?? .min, at)
        let hash = table.hash(input.customer)
        let before = size
        let ordinal: Int
        if let known = table.find(input.customer, hash: hash) {
            ordinal = known
            let row = table.row(known)
            if let refusal = refusal(input, known, row, at: instant) { return .refused(refusal) }
            clock = instant
            preserve(ordinal)
            catchUpVersion(ordinal, row)
            while row.pointee.due <= instant { fireDeadline(ordinal, row) }
            if input.kind == .click && input.clickDeduplication == 0 && row.pointee.ignoresClicks
                && countClick(input.occurredAt, ordinal, row, at: instant)
            {
                // The most frequent event by far: there is nothing to decide, and his entries are not looked at.
                see(input.occurredAt, row)
                // A new version or a deadline of his own may just have given him another `due`. Without this the wheel might wake him too late, or
                // find him among the due in every slice though he is not.
                wheel.update(ordinal, table.rows)
                return .accepted
            }
        } else {
            if table.count >= limits.customers { return .refused(.customers) }
            if exceedsBudget(input, nil, at: instant) { return .refused(.bytes) }
            clock = instant
            ordinal = table.add(input.customer, hash: hash)
            size += StateSize.customer(idLength: input.customer.count)
            wheel.grow(toHold: table.count)
            start(table.row(ordinal), input)
        }
        let row = table.row(ordinal)
        let kept = store.open(row)
        let horizon = horizon(at: instant)
        prune(ordinal, row, horizon)
        if Int(row.pointee.entryCount) + Engine.mostAdded > Limits.entriesPerCustomer {
            makeRoom(ordinal, row, at: instant)
        }
        let outcome: Outcome
        switch input.kind {
        case .purchase: outcome = purchase(input, ordinal, row, horizon)
        case .refund: outcome = refund(input, row, horizon)
        case .click: outcome = click(input, ordinal, row, at: instant)
        case .order: outcome = standing(input, ordinal, row, horizon)
        }
        if outcome != .duplicate {
            see(input.occurredAt, row)
            decide(ordinal, row, at: instant, cause: .event, mute: input.mute, event: input.event)
        }
        store.close(row, kept)
        wheel.update(ordinal, table.rows)
        if horizon.isOfWindowsOnly && size > before { forgetOthers(horizon) }
        return outcome
    }

    /// Entries that one event adds to a customer: an order, what it was paid in, and its line or how it stands.
    private static let mostAdded = 3

    @inline(__always)
    private func see(_ occurredAt: Int64, _ row: UnsafeMutablePointer<CustomerRow>) {
        row.pointee.firstSeen = min(row.pointee.firstSeen, occurredAt)
        row.pointee.lastEvent = max(row.pointee.lastEvent, occurredAt)
    }

    private func start(_ row: UnsafeMutablePointer<CustomerRow>, _ input: EngineInput) {
        row.pointee.due = CustomerRow.never
        row.pointee.queued = CustomerRow.never
        row.pointee.firstSeen = input.occurredAt
        row.pointee.lastEvent = input.occurredAt
        let none = CustomerRow.noRung
        row.pointee.rungs = (none, none, none, none)
        row.pointee.version = UInt8(truncatingIfNeeded: versionNumber)
    }

    /// A refusal leaves no trace, not even a moved clock; so it is found before anything is touched.
    @inline(__always)
    private func refusal(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64
    ) -> Outcome.Refusal? {
        if Int(row.pointee.entryCount) + Engine.mostAdded > Limits.entriesPerCustomer
            && needed(row, at: instant) + 2 > Limits.entriesPerCustomer
        {
            return .entries
        }
        if let amount = input.amount, amount > Engine.largeAmount, input.kind == .purchase,
            wouldPassOrderSum(input, amount, row)
        {
            return .spend
        }
        if row.pointee.contents.contains(.aged) {
            let aged = table.agedOrders(ordinal).pointee
            if aged.count >= Limits.agedOrders { return .entries }
            // Only this sum can grow without end: that of the orders inside the longest window is bounded by their number and the largest amount.
            if aged.net > Limits.spendMinorUnits { return .spend }
        }
        return exceedsBudget(input, ordinal, at: instant) ? .bytes : nil
    }

    /// So many smaller lines as a customer can have do not pass the largest sum of an order.
    private static let largeAmount = Limits.orderMinorUnits / Int64(2 * Limits.entriesPerCustomer)

    private func wouldPassOrderSum(
        _ input: EngineInput, _ amount: Int64, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> Bool {
        let key = orderKey(input)
        return input.addsToOrder
            && store.reading(row) {
                let known = max(find(.order, key, row)?.pointee.sum ?? 0, find(.paid, key, row)?.pointee.value ?? 0)
                return known > Limits.orderMinorUnits - max(amount, input.paid?.pointee.units ?? 0)
            }
    }

    /// Entries that the windows need at `instant`, and clicks: what is only remembered is never a reason to refuse anything, and no more is
    /// the currency of an order.
    private func needed(_ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64) -> Int {
        var count = 0
        eachSurvivor(row, windowsOnly(at: instant)) { if $0.kind != .warning && $0.kind != .paid { count += 1 } }
        return count
    }

    /// Every entry that `prune` would leave.
    func eachSurvivor(_ row: UnsafeMutablePointer<CustomerRow>, _ horizon: Horizon, _ body: (Entry) -> Void) {
        store.reading(row) {
            let entries = store.entries(of: row)
            let areComplete = !entries.contains { $0.isOfItself && horizon.isBehind($0) }
            let orders = areComplete ? [] : orderTags(row) { !horizon.isBehind($0) }
            for entry in entries {
                let survives =
                    switch entry.kind {
                    case .order, .pendingRefund, .click: !horizon.isBehind(entry)
                    case .seen, .paid, .standing: areComplete || orders.contains(entry.orderTag)
                    case .warning: true
                    }
                if survives { body(entry) }
            }
        }
    }

    /// Of orders, and of those that refunds wait for.
    func orderTags(_ row: UnsafeMutablePointer<CustomerRow>, where isMeant: (Entry) -> Bool) -> Set<UInt64> {
        var tags: Set<UInt64> = []
        for entry in store.entries(of: row) where entry.isOfItself && isMeant(entry) { tags.insert(entry.orderTag) }
        return tags
    }

    // MARK: Entries

    func find(_ kind: Entry.Kind, _ key: UInt64, _ row: UnsafeMutablePointer<CustomerRow>)
        -> UnsafeMutablePointer<Entry>?
    {
        if !row.pointee.contents.contains(kind.content) { return nil }
        let count = Int(row.pointee.entryCount)
        let entries = store.first(of: row)
        if let summary = store.summary(of: row) {
            return summary.place(of: key, count: count) { entries[$0].key == key && entries[$0].kind == kind }
                .map { entries + $0 }
        }
        for index in 0..<count where entries[index].key == key && entries[index].kind == kind { return entries + index }
        return nil
    }

    func append(_ entry: Entry, _ row: UnsafeMutablePointer<CustomerRow>) {
        let count = Int(row.pointee.entryCount)
        store.append(entry, row)
        store.summary(of: row)?.add(entry, at: count, windows: rules.constants.windows)
        if count & (count - 1) == 0 { size += StateSize.place * max(1, count) }
    }

    func remove(_ index: Int, _ row: UnsafeMutablePointer<CustomerRow>) {
        let entries = store.first(of: row)
        let last = Int(row.pointee.entryCount) - 1
        if let summary = store.summary(of: row) {
            if entries[index].kind == .order { summary.forgetSums() }
            summary.setTag(index, key: entries[last].key)
        }
        entries[index] = entries[last]
        store.removeLast(row)
        if last & (last - 1) == 0 { size -= StateSize.place * max(1, last) }
    }

    func entry(_ kind: Entry.Kind, key: UInt64, time: Int64, value: Int64, flags: Entry.Flags = []) -> Entry {
        Entry(
            kind, key: key, time: time, dayDistance: Entry.dayDistance(time, rules.constants.zone), value: value,
            flags: flags)
    }

    func orderKey(_ input: EngineInput) -> UInt64 {
        rfmd_hash64(input.order.baseAddress, input.order.count, key)
    }

    /// The key under which the event itself is remembered, so that it is found when it comes again.
    func eventKey(_ input: EngineInput) -> UInt64 {
        switch input.kind {
        case .purchase: eventKey(input, orderKey: orderKey(input), space: 1)
        case .refund: eventKey(input, orderKey: orderKey(input), space: 2)
        case .click: rfmd_hash64(input.event.baseAddress, input.event.count, key &+ 3)
        // The latest holds, whatever its id.
        case .order: 0
        }
    }

    /// `space` keeps lines and refunds apart: a shop may give both events of an order one id. Both halves are spread before they meet:
    /// of short texts, XXH3 with neighbouring seeds gives neighbouring texts one hash.
    private func eventKey(_ input: EngineInput, orderKey: UInt64, space: UInt64) -> UInt64 {
        let event = rfmd_hash64(input.event.baseAddress, input.event.count, key)
        return Engine.spread(event ^ Engine.spread(orderKey &+ space &* 0x9E37_79B9_7F4A_7C15))
    }

    /// A bijection in which every bit of the input changes about half of the output. Source: the finalizer of SplitMix64 (Steele, Lea and
    /// Flood, "Fast splittable pseudorandom number generators", 2014).
    static func spread(_ value: UInt64) -> UInt64 {
        var mixed = value
        mixed = (mixed ^ mixed >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return mixed ^ mixed >> 31
    }

    /// True if this line of the order was applied before. It is known as long as its order is.
    private func wasSeen(_ eventKey: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        find(.seen, eventKey, row) != nil
    }

    // MARK: Kinds

    private func purchase(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, _ horizon: Horizon
    ) -> Outcome {
        let instant = horizon.instant
        let orderKey = orderKey(input)
        let eventKey = input.addsToOrder ? eventKey(input) : 0
        let isSeen = input.addsToOrder && wasSeen(eventKey, row)
        if let order = find(.order, orderKey, row) {
            order.pointee.readAgain(at: instant)
            // Who tells how an order stands tells all of it.
            if isSeen || find(.latest, of: orderKey, row) != nil { return .duplicate }
            if isOpenedAgain(order.pointee, by: input, row) {
                openAgain(order, input, row, at: instant)
            } else if input.addsToOrder {
                addLine(input, to: order, row)
            } else {
                return .duplicate
            }
        } else {
            if isSeen || isForgotten(input, ordinal, row) { return .duplicate }
            if !addOrder(input, orderKey, ordinal, row, horizon) { return .accepted }
        }
        if input.addsToOrder {
            let line = entry(
                .seen, key: eventKey, time: input.occurredAt, value: Int64(bitPattern: orderKey), flags: .line)
            append(line, row)
        }
        return .accepted
    }

    /// Of an order that is not known: true if it is most likely one of those that were forgotten, and is told once more. So is one that lies
    /// between the first and the last of them.
    func isForgotten(_ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        if input.isHistory || !row.pointee.contents.contains(.aged) { return false }
        let aged = table.agedOrders(ordinal).pointee
        return lies(input, between: aged.first, and: aged.last)
    }

    /// An export may tell the day of an order alone.
    private func lies(_ input: EngineInput, between first: Int64, and last: Int64) -> Bool {
        let slack = input.isToldAgain ? CivilTime.millisecondsPerDay : 0
        return input.occurredAt + slack >= first && input.occurredAt - slack <= last
    }

    /// The same once what is behind `horizon` is forgotten too.
    func isForgotten(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, _ horizon: Horizon
    ) -> Bool {
        if input.isHistory { return false }
        var (first, last) = (Int64.max, Int64.min)
        if row.pointee.contents.contains(.aged) {
            let aged = table.agedOrders(ordinal).pointee
            (first, last) = (aged.first, aged.last)
        }
        store.reading(row) {
            for entry in store.entries(of: row)
            where entry.kind == .order && horizon.isBehind(entry) && !entry.isWhollyRefunded {
                (first, last) = (min(first, entry.time), max(last, entry.time))
            }
        }
        return first <= last && lies(input, between: first, and: last)
    }

    /// False if there is only room for what it comes to.
    private func addOrder(
        _ input: EngineInput, _ key: UInt64, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>,
        _ horizon: Horizon
    ) -> Bool {
        var order = entry(.order, key: key, time: input.occurredAt, value: 0)
        order.sum = input.amount ?? 0
        order.readAgain(at: horizon.instant)
        var paid = ratePlace(input.paid).map { Entry(paid: input.paid?.pointee.units ?? 0, place: $0, order: key) }
        if row.pointee.contents.contains(.pendingRefunds) {
            let waited = takeWaiting(for: key, at: paid.map { paidRates[$0.ratePlace] }, row)
            for refund in waited { take(refund.took, off: &order, &paid) }
            settle(waited, key, row)
        }
        if horizon.isBehind(order) {
            if !order.isWhollyRefunded { age(ordinal, row, time: order.time, net: order.net) }
            return false
        }
        append(order, row)
        if let paid { append(paid, row) }
        return true
    }

    private func addLine(
        _ input: EngineInput, to order: UnsafeMutablePointer<Entry>, _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        store.summary(of: row)?.clear()
        if let paid = find(.paid, order.pointee.key, row) {
            let line = units(input, at: paidRates[paid.pointee.ratePlace])
            paid.pointee.value = (paid.pointee.value + line).asOrderSum
            // Lines are converted one by one as long as nothing went back.
            if order.pointee.flags.contains(.refunded) {
                convert(&order.pointee, paid.pointee)
            } else {
                order.pointee.sum += input.amount ?? 0
            }
        } else {
            order.pointee.sum += input.amount ?? 0
        }
        if input.occurredAt < order.pointee.time {
            order.pointee.move(to: input.occurredAt, zone: rules.constants.zone)
        }
    }

    /// An order of which nothing is left was paid once more: by another event, which happened after all that went back. Where lines add up they do so
    /// here too, unless everything was taken back for good. Where they do not, event ids are not kept; but the order's own is the same event again, and
    /// so is one from the order's own time: a refund may be dated before it, by its day alone or by another clock.
    private func isOpenedAgain(
        _ order: Entry, by input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> Bool {
        guard order.isWhollyRefunded,
            input.addsToOrder
                ? order.flags.contains(.wiped) : !input.event.isSame(as: input.order) && input.occurredAt > order.time
        else { return false }
        return !store.entries(of: row).contains {
            $0.isRefund && $0.orderTag == order.orderTag && $0.time >= input.occurredAt
        }
    }

    private func openAgain(
        _ order: UnsafeMutablePointer<Entry>, _ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>,
        at instant: Int64
    ) {
        store.summary(of: row)?.clear()
        let key = order.pointee.key
        order.pointee = entry(.order, key: key, time: input.occurredAt, value: 0)
        order.pointee.sum = input.amount ?? 0
        order.pointee.readAgain(at: instant)
        // They were taken off what it was before.
        eachRefund(of: key, row) { $0.pointee.flags.insert(.idle) }
        if let paid = find(.paid, key, row) { remove(paid - store.first(of: row), row) }
        if let place = ratePlace(input.paid) {
            append(Entry(paid: input.paid?.pointee.units ?? 0, place: place, order: key), row)
        }
    }

    private func refund(
        _ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>, _ horizon: Horizon
    ) -> Outcome {
        let orderKey = orderKey(input)
        let eventKey = eventKey(input)
        var seen = entry(.seen, key: eventKey, time: input.occurredAt, value: Int64(bitPattern: orderKey))
        // The same event again is a duplicate even if it names another time now: it would be taken off twice.
        if wasRefunded(eventKey, of: orderKey, row) { return .duplicate }
        let amount = input.amount == nil ? WaitingAmount(0, .base) : waitingAmount(input)
        let order = find(.order, orderKey, row)
        if let order {
            store.summary(of: row)?.forgetSums()
            let beside = find(.paid, orderKey, row)
            var paid = beside?.pointee
            seen.took = input.amount == nil ? nil : units(amount, at: paid.map { paidRates[$0.ratePlace] })
            if let telling = find(.telling, of: orderKey, row), input.occurredAt <= telling.pointee.time {
                // What went back until then is told with the order.
                order.pointee.flags.insert(.refunded)
            } else {
                take(seen.took, off: &order.pointee, &paid)
                if let beside, let paid { beside.pointee = paid }
            }
        } else {
            if !horizon.letsWait(input.occurredAt, rules.constants.zone) { return .unmatchedRefund }
            let waiting = entry(
                .pendingRefund, key: orderKey, time: horizon.instant, value: amount.value,
                flags: input.amount == nil ? .wiped : [])
            seen.number = waiting.waitingNumber
            seen.flags.insert(.idle)
            append(waiting, row)
        }
        append(seen, row)
        return order == nil ? .unmatchedRefund : .accepted
    }

    private func click(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64
    ) -> Outcome {
        if input.clickDeduplication > 0 {
            let eventKey = eventKey(input)
            if let earlier = find(.click, eventKey, row) {
                if instant - earlier.pointee.time < input.clickDeduplication { return .duplicate }
                earlier.pointee.setTime(instant, zone: rules.constants.zone)
                earlier.pointee.value = input.clickDeduplication
            } else {
                append(entry(.click, key: eventKey, time: instant, value: input.clickDeduplication), row)
            }
        }
        addClick(input.occurredAt, ordinal, row, at: instant)
        return .accepted
    }

    /// Counts a click without a decision, of a customer whose decisions no click can change that comes in its turn (`ignoresClicks`). Returns false,
    /// and does nothing, if this one might change them: if a rule reads activity_trend, and the click is older than the latest one, or so little
    /// younger that rounding may keep it from raising the trend.
    ///
    /// Decayed to now the sums are s0 and s1, so the trend is raised by (s1 - s0) / (s0 (s1 + 1)); what is rounded away is less than one part in
    /// 10^12 (docs/development/decisions/0020).
    @inline(__always)
    private func countClick(
        _ occurredAt: Int64, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64
    ) -> Bool {
        guard row.pointee.contents.contains(.activity), rules.readsTrend else {
            addClick(occurredAt, ordinal, row, at: instant)
            return true
        }
        let happened = min(occurredAt, instant)
        let activity = table.activity(ordinal)
        guard happened >= activity.pointee.at else { return false }
        let before = decayed(activity.pointee, to: happened)
        guard before.sum1 - before.sum0 > 1e-11 * before.sum1 * (before.sum0 + 1) else { return false }
        activity.pointee = Activity(sum0: before.sum0 + 1, sum1: before.sum1 + 1, at: happened)
        return true
    }

    /// As of `instant`, which is not before the latest click.
    @inline(__always)
    private func decayed(_ activity: Activity, to instant: Int64) -> Activity {
        let constants = rules.constants
        let age = Double(instant - activity.at)
        return Activity(
            sum0: activity.sum0 * Exponential.exp2(-age / constants.halfLife0),
            sum1: activity.sum1 * Exponential.exp2(-age / constants.halfLife1), at: instant)
    }

    /// activity(h), carried on from click to click: both sums are kept as of the latest click.
    @inline(__always)
    private func addClick(
        _ occurredAt: Int64, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64
    ) {
        let happened = min(occurredAt, instant)
        let constants = rules.constants
        let activity = table.activity(ordinal)
        if !row.pointee.contents.contains(.activity) {
            row.pointee.contents.insert(.activity)
            table.startActivity(ordinal, Activity(sum0: 1, sum1: 1, at: happened))
        } else if happened >= activity.pointee.at {
            let before = decayed(activity.pointee, to: happened)
            activity.pointee = Activity(sum0: before.sum0 + 1, sum1: before.sum1 + 1, at: happened)
        } else {
            let age = Double(activity.pointee.at - happened)
            activity.pointee.sum0 += Exponential.exp2(-age / constants.halfLife0)
            activity.pointee.sum1 += Exponential.exp2(-age / constants.halfLife1)
        }
    }
}
