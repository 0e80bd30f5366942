// Erases and merges customers. A merge folds an old customer id into the id that remains, called the survivor. Each
// partition's customers are held by a separate shard, and the two ids may be in different shards. A merge therefore has
// three steps (docs/development/decisions/0051): `leave` removes the old id from its shard, `suspend` stops the
// evaluation of rules for the survivor, and `join` adds the old id's state to the survivor.
//
// These operations are never refused because of a limit on the state's size. Each happens at the later of the engine's
// clock and its `time`. If `time` is nil, the clock does not change.
import Model
import Rules

extension Engine {
    /// Removes a customer, and emits an erasure event. For an unknown id, the event is emitted only if `announcedAt` is
    /// set. If the engine has no clock yet, `announcedAt` is also used as the event's time. The event is suppressed
    /// while the state is being rebuilt, but not for backfill.
    package func erase(_ id: UnsafeRawBufferPointer, at time: Int64?, announcedAt: Int64?, mute: Mute) {
        // A repeated request found no customer the first time. What an undo knows of the id is about a later return.
        let isRepeatedInUndo = announcedAt == nil && catchUp?.undoesImports == true && !awaitsImport(id)
        if !isRepeatedInUndo { recreateIfLost(id) }
        // A recount begins with the erasures that the old state had not announced. They must not move the clock past
        // the records to come.
        let isAhead = isRecounting && gapEnd != nil && !hasCustomer(id)
        let ordinal = catchUp(id, to: isAhead ? nil : time)
        suspensions[Array(id)] = nil
        _ = takeVisitor(id)
        if let ordinal {
            adoptTrials(ordinal, upTo: clock ?? .max)
            withDecision(ordinal, mute: mute) { endPlaybooks(.erased, $0, $1) }
            // Just after an upgrade, the memory does not have the customer's refusals yet.
            remember(ordinal)
            removeCustomer(ordinal)
        }
        if let clock { contactMemory?.note(ContactHistory(erasedAt: clock), for: id) }
        guard ordinal != nil || announcedAt != nil, mute != .rebuild, let now = clock ?? announcedAt else { return }
        emitDeparture(.customerErased, of: id, at: now)
        // Without a customer, this may be a restore's record for an id that has since returned with a lost order.
        if ordinal != nil && rules.edition >= .fourth { noteErased(id) }
    }

    /// Removes a customer who is being merged into `survivor`, and returns their state for `join`. The result is empty
    /// for an unknown id, unless `announcedAt` is given as in `erase`.
    package func leave(
        _ id: UnsafeRawBufferPointer, into survivor: UnsafeRawBufferPointer, at time: Int64?, announcedAt: Int64?,
        mute: Mute
    ) -> [UInt8] {
        let recounted = announcementOfMerge(of: id, at: time, mute: mute)
        let mute = recounted?.mute ?? mute
        recreateBeforeMerge(id)
        let ordinal = catchUp(id, to: time)
        let suspension = suspensions.removeValue(forKey: Array(id))
        if let visitor = takeVisitor(id) {
            // Subscribers may know this id as the survivor of a merge whose state has not arrived yet.
            if let announcedAt, mute == .none {
                emitDeparture(.customerMerged, of: id, into: survivor, at: clock ?? announcedAt)
            }
            return visitor.encoded(dropped: &droppedPortraitValues)
        }
        guard ordinal != nil || announcedAt != nil, var now = clock ?? announcedAt else { return [] }
        now = max(now, recounted?.at ?? now)
        var state = MovedCustomer(ids: [Array(id)])
        let rungs = ByteBuffer()
        if let ordinal {
            adoptTrials(ordinal, upTo: now)
            state = MovedCustomer(ordinal, of: self)
            state.body?.waits += keptWaits(of: ordinal)
            withDecision(ordinal, mute: mute) { features, decision in
                // In a chain of merges, this id may itself be a survivor. Pass on the warnings that were open for the
                // ids that were merged into it.
                if let suspension {
                    if suspension.openInShadow != nil { state.body?.shadow = shadowVerdicts(of: ordinal, at: now) }
                    state.body?.entries.markOpen(warnings: suspension.openWarnings)
                    state.body?.shadow?.entries.markOpen(warnings: suspension.openInShadow ?? suspension.openWarnings)
                }
                var decision = decision
                decision.decidedAt = now
                if mute == .none {
                    emitEnds(decision)
                    announceDifferences(features, decision, isLeaving: true)
                }
                endPlaybooks(.merged, features, decision)
            }
            for ladder in rules.ladders.indices {
                let rung = announcedRung(ladder, ordinal)
                for name in [rules.ladders[ladder].source.name, rung] where !rung.isEmpty {
                    rungs.appendLengthPrefixed(name)
                }
            }
            archive?.beginMove(of: ordinal)
            removeCustomer(ordinal)
        }
        if mute == .none { emitDeparture(.customerMerged, of: id, into: survivor, rungs: rungs.array, at: now) }
        return state.encoded(dropped: &droppedPortraitValues)
    }

    /// Stops the evaluation of rules and timers for a customer until the last `join`. The customer need not exist yet.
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

    /// Adds the state returned by `leave` to the survivor `id`. `isLast` means that no more states are expected, so the
    /// suspension ends and the rules are evaluated once. If `followsSender` is true or the engine has no clock yet, the
    /// clock first advances to the sending shard's clock.
    ///
    /// Returns false if the state is corrupt. A corrupt state does not keep the suspension from ending.
    package func join(
        _ id: UnsafeRawBufferPointer, state bytes: UnsafeRawBufferPointer, isLast: Bool, followsSender: Bool,
        wasSentBefore: Bool
    ) -> Bool {
        var state = bytes.isEmpty ? nil : try? MovedCustomer(encoded: bytes)
        if rules.edition >= .second && state?.body?.isPlausible == false { state = nil }
        // The customer may not be suspended yet, because a rebuild of the state can start reading at an offset after
        // the record that requested the suspension.
        if suspensions[Array(id)] == nil { suspend(id, at: nil, mute: .none) }
        var ordinal = catchUp(id, to: followsSender || clock == nil ? state?.body?.clock : nil)
        guard var suspension = suspensions[Array(id)] else { preconditionFailure("the customer is not suspended") }
        if let state, var body = state.body, ordinal != nil || !joinIfUnpaid(state, to: id) {
            let survivor = ordinal ?? addCustomer(id, hash: table.hash(id), seenAt: body.firstSeen)
            let isNew = ordinal == nil && !adoptVisitor(id, as: survivor)
            // A visitor has triggered nothing yet, so the changes that their clicks cause may trigger playbooks.
            if state.isVisitor { suspension.note(.event) }
            let firstOrderAt = ordinal == nil ? .max : firstOrderTime(of: survivor)
            body.portrait = portrait(body.portrait, joining: address(of: survivor), firstOrderAt: firstOrderAt)
            uniteWithShadows(body, with: survivor, isNew: isNew, &suspension)
            // Changes caused by a merge never trigger playbooks, which are automated campaigns. Merging an id without
            // paid orders, such as a cookie, does not change the purchase history. In that case the event that linked
            // the ids remains the cause of the changes, so that a first order can still trigger a playbook.
            if body.hasPaid && !state.isVisitor || suspension.cause != .event { suspension.note(.merge) }
            if !state.isVisitor { archive?.endMove(to: survivor) }
            remember(survivor, mergedAt: clock)
            ordinal = survivor
        }
        if let state, let ordinal {
            formerIDs[ordinal] = Array(FormerIDs.sorted(formerIDs[ordinal] + state.ids).prefix(Limits.idsPerCustomer))
        }
        if let ordinal { profileMarks?.insert(ordinal) }
        suspensions[Array(id)] = isLast ? nil : suspension
        if isLast, let ordinal {
            let mute: Mute = !suspension.isLive ? .backfill : wasSentBefore ? .rebuild : .none
            resume(ordinal, after: suspension, mute: mute)
            noteLatecomer(ordinal)
        }
        return bytes.isEmpty || state != nil
    }

    /// Returns true if the customer is suspended, in which case the rules must not be evaluated now. The cause is then
    /// saved for the evaluation that runs when the suspension ends.
    @inline(never)
    func defersDecision(_ ordinal: Int, cause: Cause, mute: Mute, event: UnsafeRawBufferPointer?) -> Bool {
        let id = table.withID(ordinal) { Array($0) }
        guard var suspension = suspensions[id] else { return false }
        suspension.note(cause, event: event)
        if mute != .backfill { suspension.isLive = true }
        if isApplyingFirstFit { suspension.isFirstFit = true }
        if isApplyingOldOrder { suspension.hasOldOrder = true }
        suspensions[id] = suspension
        // Take the customer out of any segment that the current rules no longer have. The names of such segments are
        // kept only until all customers have been re-evaluated under the new rules, and this suspension may last
        // longer.
        let row = table.row(ordinal)
        for ladder in 0..<Limits.ladders where Int(row.pointee.rung(ladder)) >= Engine.firstRemovedRung {
            row.pointee.setRung(ladder, CustomerRow.noRung)
        }
        return true
    }

    /// Returns the mute for an update that only repeats its order. A pull repeats its history live, which must not turn
    /// the history's own merge into news.
    @inline(never)
    func muteOfRepeat(_ input: EngineInput) -> Mute {
        let isSuspended = !suspensions.isEmpty && suspensions[Array(input.customer)] != nil
        return isSuspended && rules.edition >= .fifth ? .backfill : input.mute
    }

    // MARK: Steps

    /// Advances the clock. If the customer exists, this applies the current rules version to them, fires their due
    /// timers, and returns their ordinal (their index in the customer table).
    func catchUp(_ id: UnsafeRawBufferPointer, to time: Int64?) -> Int? {
        if let time { clock = max(clock ?? .min, time) }
        guard let now = clock, let ordinal = table.find(id, hash: table.hash(id)) else { return nil }
        settle(ordinal, at: now)
        return ordinal
    }

    /// Evaluates the rules for a customer whose suspension has ended.
    private func resume(_ ordinal: Int, after suspension: Suspension, mute: Mute) {
        let (row, now) = (table.row(ordinal), clock ?? 0)
        let savedBlock = store.open(row)
        isApplyingFirstFit = suspension.isFirstFit
        isApplyingOldOrder = suspension.hasOldOrder
        catchUp?.mergedAt = suspension.since
        defer { catchUp?.mergedAt = nil }
        let openInShadow = suspension.openInShadow ?? suspension.openWarnings
        let mayReopen = !suspension.openWarnings.isEmpty || !openInShadow.isEmpty
        // A wait that was taken over must not end before its warning has been reopened.
        defersPlaybooks = rules.edition >= .second && mayReopen
        // A login that only links a visitor is no event of this shard, but the cause needs an id.
        let isUnnamed = suspension.cause == .event && suspension.event.isEmpty && rules.edition >= .second
        (isUnnamed ? Array("unknown".utf8) : suspension.event).withUnsafeBytes { event in
            decide(ordinal, row, at: now, cause: suspension.cause, mute: mute, event: event)
            let hasDeferred = exchange(&defersPlaybooks, with: false)
            let shadow = mayReopen ? shadowVerdicts(of: ordinal, at: now) : nil
            let hasReopened = reopen(suspension.openWarnings, ordinal, row, at: now)
            if let shadow {
                inShadow(of: ordinal, startingFrom: shadow) { reopen(openInShadow, ordinal, row, at: now) }
            }
            if hasReopened || hasDeferred {
                decide(ordinal, row, at: now, cause: suspension.cause, mute: mute, event: event)
            }
        }
        isApplyingFirstFit = false
        isApplyingOldOrder = false
        store.close(row, savedBlock)
        wheel.update(ordinal, table.rows)
    }

    /// Reopens each warning that was open for a merged id and whose rule still holds for the survivor, but that could
    /// not be raised again, for example because of its cooldown. No event is emitted, because subscribers have already
    /// received the warning. Returns true if any warning was reopened.
    @discardableResult
    private func reopen(_ keys: [UInt64], _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64)
        -> Bool
    {
        var hasReopened = false
        for warning in rules.decisions.warnings where keys.contains(warning.key) {
            guard let entry = find(.warning, warning.key, row), !entry.pointee.flags.contains(.open),
                warning.rule.evaluate(features(ordinal, row, at: now), rules.constants).holds
            else { continue }
            entry.pointee.flags = [.open, .muted]
            if rules.edition >= .second { entry.pointee.inheritRaise(of: entry.pointee) }
            hasReopened = true
        }
        return hasReopened
    }

    // MARK: Output events

    /// Opens the customer's stored entries, and calls `body` with the values needed to emit events about the customer's
    /// removal.
    func withDecision(_ ordinal: Int, mute: Mute, _ body: (Features, Decision) -> Void) {
        let (row, now) = (table.row(ordinal), clock ?? 0)
        let savedBlock = store.open(row)
        let features = features(ordinal, row, at: now)
        body(
            features,
            Decision(ordinal, features, at: now, cause: .merge, mute: mute))
        store.close(row, savedBlock)
    }

    /// Emits the events that end the pending downgrades, the open warnings and the tags of an id that is merged away.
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
        let tags = tags(of: decision.ordinal)
        for tag in rules.tags.indices where tags >> tag & 1 == 1 { emitTag(.tagLeft, name: names.tags[tag], decision) }
    }

    /// Emits the event that reports an id as erased or merged. `rungs` holds the id's last segments, each as the name
    /// of the segmentation followed by the name of the segment.
    func emitDeparture(
        _ kind: EffectKind, of id: UnsafeRawBufferPointer, into survivor: UnsafeRawBufferPointer? = nil,
        rungs: [UInt8] = [], at now: Int64
    ) {
        if let catchUp, case let key = catchUp.key(id) { catchUp.importWait?.expected[key] = nil }
        if withholdsDeparture(kind, of: id) { return }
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
