// Ends a catch-up (see Engine+CatchUp). For each held customer, it emits the differences between their state and what
// subscribers last received, and then releases them.
import Model
import Rules

extension Engine {
    /// Reconciles a bounded number of customers, once the gap has been read and its timers have fired.
    @inline(never)
    func continueCatchUp(_ state: CatchUp) {
        checkImport(state)
        if state.cursor == nil {
            guard hasReadGap else { return }
            // In event time, a customer's former shard may have had a later clock than this one. Before a recount, a
            // wrong mapping may have set that clock.
            if !state.isRecount { clock = clock.map { max($0, state.publishedUpTo) } }
            guard isSettled else { return }
            if state.isRecount { holdEveryone(state) }
            guard recreateNewcomers(state) else { return }
            for id in suspensions.keys { state[id.withUnsafeBytes(state.key)] += [] }
        }
        announceLingeringErasures(state)
        // The cursor runs downwards, because a removal moves the last customer to a lower ordinal.
        let end = min(state.cursor ?? .max, table.count)
        let start = max(0, end - Limits.deadlinesPerSlice)
        state.cursor = start
        for ordinal in start..<end where !isAwaitingImport { profileMarks?.insert(ordinal) }
        for id in state.latecomers + (start..<end).map({ table.withID($0) { Array($0) } }) where suspensions[id] == nil
        {
            id.withUnsafeBytes { reconcile($0, state) }
        }
        state.latecomers = []
        if start == 0 && !suspensions.keys.contains(where: { state.holds($0.withUnsafeBytes(state.key)) }) {
            if state.hasAwaitedIDs { state.importWait?.hasBegun = true } else { catchUp = nil }
        }
    }

    /// Recreates a bounded number of the newcomers that wait for no import. Returns true if those were all.
    @discardableResult
    func recreateNewcomers(_ state: CatchUp) -> Bool {
        let ids = state.sortedNewcomers.filter { !$0.withUnsafeBytes(awaitsImport) }
        for id in ids.prefix(Limits.deadlinesPerSlice) {
            id.withUnsafeBytes { state.undoesImports ? dismissIfImported($0, state) : recreateIfLost($0) }
        }
        return ids.count <= Limits.deadlinesPerSlice
    }

    /// Creates a customer without orders for an id that only subscribers know, so that they get corrections.
    func recreateIfLost(_ id: UnsafeRawBufferPointer) {
        if catchUp?.newcomers.remove(Array(id)) != nil { recreateIfAnnounced(id) }
    }

    /// The second reading may merge an id before its first order, although the first reading made it a customer.
    func recreateBeforeMerge(_ id: UnsafeRawBufferPointer) {
        recreateIfLost(id)
        guard let catchUp, catchUp.announcesEarlyMerges, case let key = catchUp.key(id) else { return }
        // An erased id is merged only after it has returned.
        catchUp.lingering.remove(Array(id))
        // If subscribers have heard of the id since its published merge, a later state has undone that merge.
        if let last = catchUp[key].last(where: \.kind.isMergeOrErasure), last.kind == .customerMerged,
            catchUp[key].contains(where: { $0.kind.subject != nil && $0.order > last.order })
        {
            catchUp[key].removeAll { $0.kind == .customerMerged }
        }
        // An id that still waits for another's state will never get it, so this is the last chance to end its episodes.
        recreateIfAnnounced(id, evenIfSuspended: rules.edition >= .fifth)
    }

    private func recreateIfAnnounced(_ id: UnsafeRawBufferPointer, evenIfSuspended: Bool = false) {
        guard let catchUp, table.find(id, hash: table.hash(id)) == nil,
            case let known = catchUp[catchUp.key(id)], known.departure == nil, table.count < limits.customers,
            evenIfSuspended || suspensions[Array(id)] == nil,
            let first = known.first(where: {
                $0.kind.subject != nil || catchUp.undoesImports && $0.kind == .trialEntered
            })
        else { return }
        let now = clock ?? min(first.decidedAt, catchUp.restoredAt)
        clock = now
        // A lost customer who seemed to have been here today would move up to the rung for new visitors.
        let isRecounted = catchUp.recounts(catchUp.key(id))
        let lastEvent = isRecounted ? known.first(where: { $0.kind == .rungChanged && $0.time > 0 })?.time : nil
        let ordinal = addCustomer(id, hash: table.hash(id), seenAt: min(lastEvent ?? first.decidedAt, now))
        if !adoptVisitor(id, as: ordinal) { portraits.insert(PortraitItem(.onlyProfiles), at: 0, of: ordinal) }
        withDecision(ordinal, mute: .none) { _, _ in
            // This cause fires no trigger.
            decide(ordinal, table.row(ordinal), at: now, cause: .version, mute: .none, event: nil)
        }
        wheel.update(ordinal, table.rows)
    }

    func noteLatecomer(_ ordinal: Int) {
        if let catchUp, catchUp.cursor != nil { catchUp.latecomers.append(table.withID(ordinal) { Array($0) }) }
    }

    private func reconcile(_ id: UnsafeRawBufferPointer, _ state: CatchUp) {
        let key = state.key(id)
        guard state.holds(key), !awaitsImport(id), let ordinal = catchUp(id, to: nil), let now = clock else { return }
        if state.undoesImports { withdrawImportedActions(ordinal, key, state) }
        let row = table.row(ordinal)
        let savedBlock = store.open(row)
        // An earlier release has announced this person, so subscribers must hear the rest.
        if hasOnlyOptOut(ordinal, row) && state[key].contains(where: { $0.kind == .rungChanged }) {
            portraits.replace(at: 0, with: PortraitItem(.onlyProfiles), of: ordinal)
        }
        if state.recounts(key) {
            reinstateAnnounced(ordinal, state)
            reinstateWaits(ordinal)
        }
        adoptTrials(ordinal)
        // This withdraws the adopted actions that have become pointless, and loads the rungs that rules refer to.
        decide(ordinal, row, at: now, cause: state.recounts(key) ? .version : .deadline, mute: .none, event: nil)
        store.close(row, savedBlock)
        withDecision(ordinal, mute: .none) { features, decision in
            announceDifferences(features, decision, isLeaving: false)
            state.records[key] = nil
            if state.importWait?.expected.removeValue(forKey: key) != nil { profileMarks?.insert(ordinal) }
            // This sets the timer for the adopted times.
            decide(ordinal, row, at: now, cause: .deadline, mute: .none, event: nil)
        }
        wheel.update(ordinal, table.rows)
    }

    /// Emits what a held customer's subscribers lack. If the id `isLeaving`, that is the end of all that they hold open.
    /// Its rungs then stay as they were announced, unless it `hasNoSuccessor` that a merge event would name.
    func announceDifferences(_ features: Features, _ decision: Decision, isLeaving: Bool, hasNoSuccessor: Bool = false)
    {
        guard let catchUp, let key = heldKey(decision.ordinal) else { return }
        var known = catchUp[key]
        if known.departure != nil {
            if isLeaving { return }
            // Subscribers have dropped this id, and yet it is a customer.
            let subjects: [Announcement] =
                rules.ladders.map { .absent(.rungChanged, $0.source.name) }
                + rules.warnings.map { .absent(.warningRaised, $0.source.name) }
                + rules.tags.map { .absent(.tagEntered, $0.source.name) }
            known += subjects.filter { known.index(of: $0.kind.subject ?? $0.kind, $0.name) == nil }
        }
        catchUp.isAnnouncing = true
        defer { catchUp.isAnnouncing = false }
        let pass = Reconciliation(
            engine: self, row: table.row(decision.ordinal), features: features, base: decision, isLeaving: isLeaving,
            hasNoSuccessor: hasNoSuccessor)
        pass.run(known, publishedUpTo: catchUp.publishedUpTo)
    }

    /// Emits the differences between what subscribers have heard and the verdicts that an undo has restored.
    func announceRestored(after known: [Announcement], _ features: Features, _ decision: Decision) {
        Reconciliation(engine: self, row: table.row(decision.ordinal), features: features, base: decision, isUndo: true)
            .run(known, publishedUpTo: .min)
    }

    /// Returns the rung that subscribers have for a customer, or an empty string if they have none.
    func announcedRung(_ ladder: Int, _ ordinal: Int) -> String {
        let known = heldKey(ordinal).flatMap { catchUp?[$0] } ?? []
        if let index = known.index(of: .rungChanged, rules.ladders[ladder].source.name) { return known[index].value }
        if let key = heldKey(ordinal), catchUp?.knowsAllAnnouncements(of: key) == true { return "" }
        return rungName(ladder, table.row(ordinal).pointee.rung(ladder)).map { String(decoding: $0, as: UTF8.self) }
            ?? ""
    }
}

extension Announcement {
    /// Returns the announcement that a customer has no such rung, warning, pending downgrade or tag.
    static func absent(_ subject: EffectKind, _ name: String) -> Announcement {
        let ends: [EffectKind] = [.warningResolved, .downgradeWithdrawn, .tagLeft]
        return Announcement(ends.first { $0.subject == subject } ?? subject, name: name, time: Limits.earliestTime)
    }
}

/// The comparison of one customer with their last announcements. The customer's entries must be open.
private struct Reconciliation {
    let engine: Engine
    let row: UnsafeMutablePointer<CustomerRow>
    let features: Features
    let base: Engine.Decision
    var isLeaving = false
    var hasNoSuccessor = false
    var isUndo = false

    func run(_ known: [Announcement], publishedUpTo: Int64) {
        for ladder in engine.rules.ladders.indices { reconcile(ladder: ladder, known, publishedUpTo) }
        for last in known where last.kind.subject == .warningRaised { reconcile(warning: last) }
        for last in known where last.kind.subject == .tagEntered { reconcile(tag: last) }
    }

    private func reconcile(ladder: Int, _ known: [Announcement], _ publishedUpTo: Int64) {
        let (source, code) = (engine.rules.ladders[ladder].source, engine.rules.decisions.ladders[ladder])
        let move = known.index(of: .rungChanged, source.name).map { known[$0] }
        let notice = known.index(of: .downgradePending, source.name).map { known[$0] }
        guard let last = notice ?? move else { return }
        if engine.hasOnlyOptOut(base.ordinal, row) && (isUndo || move?.value.isEmpty != false) { return }
        let rung = Int(row.pointee.rung(ladder))
        let current = rung < source.rungs.count ? source.rungs[rung].name : ""
        let from = move?.value ?? current
        let to = isLeaving && !hasNoSuccessor ? from : current
        let entry = isLeaving ? nil : engine.find(.downgrade, code.key, row)
        // A change of rung ends a pending downgrade without a withdrawal.
        if let notice, notice.isOpen, notice.order >= (move ?? notice).order, code.grace > 0 {
            if let entry, from == to, notice.time > base.decidedAt,
                entry.pointee.time == notice.time || entry.pointee.time - code.grace < publishedUpTo
            {
                let flags = entry.pointee.flags.subtracting(.muted)
                entry.pointee = Entry(.downgrade, key: code.key, time: notice.time, value: 0, flags: flags)
                return
            }
            let before = source.rungs.firstIndex { $0.name == from } ?? rung
            if from == to || !code.isDowngrade(from: before, to: rung) {
                emit(.downgradeWithdrawn, notice, from: from, to: to, time: notice.time)
            }
        }
        // A suspended customer may be on no rung.
        if let move, from != to, !to.isEmpty {
            Array(from.utf8).withUnsafeBytes { from in
                withCause(of: move) { engine.emitMove($0, on: ladder, from: from, to: rung, features) }
            }
        }
        guard let entry, !entry.pointee.flags.contains(.muted) else { return }
        var target = code.decide(features, engine.rules.constants)
        code.applyMargin(to: &target, current: rung, features, engine.rules.constants)
        // An order during a suspension, or a fit that comes with the undo, may have averted the restored downgrade.
        // Earlier editions announce it all the same, but crashed if the customer stays on the rung without a rule.
        let isAnnouncedAnyway = engine.rules.edition < .fourth && code.rule(of: min(rung, target.rung)) != nil
        guard code.isDowngrade(from: rung, to: target.rung) || isAnnouncedAnyway else {
            return engine.remove(entry - engine.store.first(of: row), row)
        }
        let time = beginEpisode(entry, after: last)
        withCause(of: last) {
            engine.emitPendingDowngrade($0, on: ladder, from: rung, to: target.rung, at: time, features)
        }
    }

    private func reconcile(warning last: Announcement) {
        guard !isLeaving, let warning = engine.rules.warnings.first(where: { $0.source.name == last.name }),
            let entry = engine.find(.warning, warning.key, row), entry.pointee.flags.contains(.open)
        else {
            if last.isOpen { emit(.warningResolved, last, to: last.value, time: last.time) }
            return
        }
        let own = entry.pointee
        if last.isOpen {
            // The published episode continues. The cooldown runs from the later of the two raises.
            entry.pointee = Entry(.warning, key: own.key, time: last.time, value: own.lastOrderMarker, flags: .open)
            if let raise = own.announcedRaise, raise.time > last.time { entry.pointee.inheritRaise(of: raise) }
        } else if !own.flags.contains(.muted) {
            emit(.warningRaised, last, to: warning.source.severity.rawValue, time: beginEpisode(entry, after: last))
        }
    }

    private func reconcile(tag last: Announcement) {
        let tags = isLeaving ? 0 : engine.tags(of: base.ordinal)
        let holds = engine.rules.tags.firstIndex { $0.source.name == last.name }.map { tags >> $0 & 1 == 1 } ?? false
        if holds != last.isOpen { emit(holds ? .tagEntered : .tagLeft, last) }
    }

    /// Returns the time that identifies the entry's episode, which must follow the episodes that have ended.
    ///
    /// After an undo, the time is the original one plus 1 ms. Subscribers may have heard that the original episode has
    /// ended, so the time must differ. It must not differ by more, because the cooldown or grace period runs from it.
    private func beginEpisode(_ entry: UnsafeMutablePointer<Entry>, after last: Announcement) -> Int64 {
        let own = entry.pointee
        let time = isUndo ? own.time + 1 : max(own.time, last.time + 1)
        entry.pointee = Entry(own.kind, key: own.key, time: time, value: own.value, flags: own.flags)
        return entry.pointee.time
    }

    private func emit(_ kind: EffectKind, _ last: Announcement, from: String = "", to: String = "", time: Int64 = 0) {
        withCause(of: last) { engine.emit($0, kind, texts: (last.name, from, to), rung: 0, raisedAt: time) }
    }

    private func withCause(of last: Announcement, _ body: (Engine.Decision) -> Void) {
        last.event.withUnsafeBytes { event in
            var decision = base
            if !isLeaving { (decision.cause, decision.event) = (last.cause, event) }
            body(decision)
        }
    }
}
