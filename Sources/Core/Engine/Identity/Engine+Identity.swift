// Erases customers, and carries out the three steps of a merge (docs/development/decisions/0051): the old id leaves its
// shard, the survivor is suspended, and the old id's state joins the survivor. None of them is ever refused for a limit.
//
// Each takes effect at max(clock, `time`). Without a time it leaves the clock as it is.
import Model
import Rules

extension Engine {
    /// Removes a customer. It emits the erasure if there was one, or if `announcedAt` gives a time for a shard that has no
    /// clock yet. Only a rebuild mutes it.
    package func erase(_ id: UnsafeRawBufferPointer, at time: Int64?, announcedAt: Int64?, mute: Mute) {
        let ordinal = catchUp(id, to: time)
        suspensions[Array(id)] = nil
        if let ordinal {
            withDecision(ordinal, mute: mute) { endPlaybooks(.erased, $0, $1) }
            removeCustomer(ordinal)
        }
        guard ordinal != nil || announcedAt != nil, mute != .rebuild, let now = clock ?? announcedAt else { return }
        emitDeparture(.customerErased, of: id, at: now)
    }

    /// Removes a customer who is merged into `survivor`, and returns their state for `join`. The result is empty for an
    /// unknown id, unless `announcedAt` is given as in `erase`.
    package func leave(
        _ id: UnsafeRawBufferPointer, into survivor: UnsafeRawBufferPointer, at time: Int64?, announcedAt: Int64?,
        mute: Mute
    ) -> [UInt8] {
        let ordinal = catchUp(id, to: time)
        let suspension = suspensions.removeValue(forKey: Array(id))
        guard ordinal != nil || announcedAt != nil, let now = clock ?? announcedAt else { return [] }
        var state = MovedCustomer(ids: [Array(id)])
        let rungs = ByteBuffer()
        if let ordinal {
            state = MovedCustomer(ordinal, of: self)
            // In a chain of merges, the open warnings of the earlier ids travel on with this state.
            state.markOpen(warnings: suspension?.openWarnings ?? [])
            withDecision(ordinal, mute: mute) { features, decision in
                if mute == .none { emitEnds(decision) }
                endPlaybooks(.merged, features, decision)
            }
            for ladder in rules.ladders.indices {
                guard let rung = rungName(ladder, table.row(ordinal).pointee.rung(ladder)) else { continue }
                for name in [names.ladders[ladder], rung] { rungs.appendLengthPrefixed(name) }
            }
            archive?.beginMove(of: ordinal)
            removeCustomer(ordinal)
        }
        if mute == .none { emitDeparture(.customerMerged, of: id, into: survivor, rungs: rungs.array, at: now) }
        return state.encoded(dropped: &droppedPortraitValues)
    }

    /// Stops all decisions about a customer, who need not exist yet, until the last `join`.
    package func suspend(_ id: UnsafeRawBufferPointer, at time: Int64?, mute: Mute) {
        if let ordinal = catchUp(id, to: time) {
            let row = table.row(ordinal)
            customerCounters.moveDeadline(from: row.pointee.due, to: CustomerRow.never)
            (row.pointee.due, row.pointee.ignoresClicks) = (CustomerRow.never, false)
            wheel.remove(ordinal, table.rows)
        }
        var suspension = suspensions[Array(id)] ?? Suspension(since: .min, isLive: false)
        suspension.since = clock ?? .min
        if mute != .backfill { suspension.isLive = true }
        suspensions[Array(id)] = suspension
    }

    /// Adds a state that `leave` returned to a customer. If it is the last one that they wait for, it decides them once.
    /// With `followsSender`, the clock first advances to that of the shard that the state comes from.
    ///
    /// Returns false if the state is damaged. The suspension ends nevertheless.
    package func join(
        _ id: UnsafeRawBufferPointer, state bytes: UnsafeRawBufferPointer, isLast: Bool, followsSender: Bool,
        wasSentBefore: Bool
    ) -> Bool {
        let state = bytes.isEmpty ? nil : try? MovedCustomer(encoded: bytes)
        // A rebuild can begin after the record that suspended the customer.
        if suspensions[Array(id)] == nil { suspend(id, at: nil, mute: .none) }
        var ordinal = catchUp(id, to: followsSender || clock == nil ? state?.body?.clock : nil)
        guard var suspension = suspensions[Array(id)] else { preconditionFailure("the customer is not suspended") }
        if let state, let body = state.body {
            let survivor = ordinal ?? addCustomer(id, hash: table.hash(id), seenAt: body.firstSeen)
            unite(body, with: survivor, isNew: ordinal == nil, &suspension)
            // An id without orders, such as a cookie, corrects no purchase history. The event that links it remains the
            // cause, so that a first order still triggers its playbooks.
            if body.hasOrders || suspension.cause != .event { suspension.note(.merge) }
            archive?.endMove(to: survivor)
            ordinal = survivor
        }
        if let state, let ordinal {
            formerIDs[ordinal] = Array(FormerIDs.sorted(formerIDs[ordinal] + state.ids).prefix(Limits.idsPerCustomer))
        }
        suspensions[Array(id)] = isLast ? nil : suspension
        if isLast, let ordinal {
            resume(ordinal, after: suspension, mute: !suspension.isLive ? .backfill : wasSentBefore ? .rebuild : .none)
        }
        return bytes.isEmpty || state != nil
    }

    /// Returns true if the customer is suspended, and then notes why they would have been decided.
    @inline(never)
    func defersDecision(_ ordinal: Int, cause: Cause, mute: Mute, event: UnsafeRawBufferPointer?) -> Bool {
        let id = table.withID(ordinal) { Array($0) }
        guard var suspension = suspensions[id] else { return false }
        suspension.note(cause, event: event)
        if mute != .backfill { suspension.isLive = true }
        if isApplyingFirstFit { suspension.isFirstFit = true }
        suspensions[id] = suspension
        // The names of removed rungs are known only until the sweep ends.
        let row = table.row(ordinal)
        for ladder in 0..<Limits.ladders where Int(row.pointee.rung(ladder)) >= Engine.firstRemovedRung {
            row.pointee.setRung(ladder, CustomerRow.noRung)
        }
        return true
    }

    // MARK: Steps

    /// Advances the clock. If the customer exists, it brings them up to it, and returns their ordinal.
    private func catchUp(_ id: UnsafeRawBufferPointer, to time: Int64?) -> Int? {
        if let time { clock = max(clock ?? .min, time) }
        guard let now = clock, let ordinal = table.find(id, hash: table.hash(id)) else { return nil }
        let row = table.row(ordinal)
        preserveForSnapshot(ordinal)
        catchUpVersion(ordinal, row)
        while row.pointee.due <= now { fireDeadline(ordinal, row) }
        wheel.update(ordinal, table.rows)
        return ordinal
    }

    private func resume(_ ordinal: Int, after suspension: Suspension, mute: Mute) {
        let (row, now) = (table.row(ordinal), clock ?? 0)
        let savedBlock = store.open(row)
        isApplyingFirstFit = suspension.isFirstFit
        suspension.event.withUnsafeBytes { event in
            decide(ordinal, row, at: now, cause: suspension.cause, mute: mute, event: event)
            if reopen(suspension.openWarnings, ordinal, row, at: now) {
                decide(ordinal, row, at: now, cause: suspension.cause, mute: mute, event: event)
            }
        }
        isApplyingFirstFit = false
        store.close(row, savedBlock)
        wheel.update(ordinal, table.rows)
    }

    /// Opens the warnings of a merged id that still hold for the survivor, but that their cooldown keeps from being
    /// raised again. Subscribers have had them once, so they get no event. Returns true if there were any.
    private func reopen(_ keys: [UInt64], _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64)
        -> Bool
    {
        var hasReopened = false
        for warning in rules.decisions.warnings where keys.contains(warning.key) {
            guard let entry = find(.warning, warning.key, row), !entry.pointee.flags.contains(.open),
                warning.rule.evaluate(features(ordinal, row, at: now), rules.constants).holds
            else { continue }
            entry.pointee.flags = [.open, .muted]
            hasReopened = true
        }
        return hasReopened
    }

    // MARK: Effects

    /// Calls `body` with the customer's entries open, and with what effects about their departure need.
    private func withDecision(_ ordinal: Int, mute: Mute, _ body: (Features, Decision) -> Void) {
        let (row, now) = (table.row(ordinal), clock ?? 0)
        let savedBlock = store.open(row)
        let features = features(ordinal, row, at: now)
        body(
            features,
            Decision(
                ordinal: ordinal, decidedAt: now, cause: .merge, mute: mute, event: nil,
                recency: features.ordersTotal == 0 ? -1 : Int32(truncatingIfNeeded: features.recency)))
        store.close(row, savedBlock)
    }

    /// Ends the pending downgrades, the open warnings and the tags of an id that leaves.
    private func emitEnds(_ decision: Decision) {
        let row = table.row(decision.ordinal)
        for (index, ladder) in rules.decisions.ladders.enumerated() {
            guard let pending = find(.downgrade, ladder.key, row)?.pointee, !pending.flags.contains(.muted),
                let rung = rungName(index, row.pointee.rung(index))
            else { continue }
            emit(
                decision, .downgradeWithdrawn, name: names.ladders[index], from: rung, to: rung,
                rung: Int(row.pointee.rung(index)), raisedAt: pending.time)
        }
        for (index, warning) in rules.warnings.enumerated() {
            guard let entry = find(.warning, warning.key, row)?.pointee, entry.flags == .open else { continue }
            emitWarning(index, .warningResolved, decision, raisedAt: entry.time)
        }
        let items = portraits.items(decision.ordinal)
        let tags = items.index(of: .tags).map { items[$0].value } ?? 0
        for tag in rules.tags.indices where tags >> tag & 1 == 1 { emitTag(.tagLeft, name: names.tags[tag], decision) }
    }

    private func emitDeparture(
        _ kind: EffectKind, of id: UnsafeRawBufferPointer, into survivor: UnsafeRawBufferPointer? = nil,
        rungs: [UInt8] = [], at now: Int64
    ) {
        let empty = UnsafeRawBufferPointer(start: nil, count: 0)
        rungs.withUnsafeBytes { rungs in
            effects.appendEffect(
                kind, cause: .merge, rung: 0, decidedAt: now, raisedAt: 0, recency: -1,
                windows: UnsafeBufferPointer(start: nil, count: 0), name: rungs, from: empty, to: survivor ?? empty,
                customer: id, event: empty)
        }
        effectCount += 1
    }
}
