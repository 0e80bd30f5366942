// Evaluates the rules for one customer, emits an output event for each change, and sets the customer's timer. The rules
// raise and resolve churn warnings, and they place the customer on one rung of each ladder. A ladder is a segmentation,
// and its rungs are the segments.
import Model
import Rules

extension Engine {
    /// Evaluates all ladders, warnings, tags and playbooks (automated campaigns) for one customer at `now`, and sets
    /// the customer's next timer (`due`). The customer's earlier timers must already have fired.
    func decide(
        _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64, cause: Cause, mute: Mute,
        event: UnsafeRawBufferPointer?
    ) {
        if !suspensions.isEmpty && defersDecision(ordinal, cause: cause, mute: mute, event: event) { return }
        if cause != .event { prune(ordinal, row, horizon(at: now)) }
        if now < undo.until || !undo.verdicts.isEmpty {
            decideTwice(ordinal, row, at: now) {
                evaluate(ordinal, row, at: now, cause: cause, mute: mute, event: event)
            }
        } else {
            evaluate(ordinal, row, at: now, cause: cause, mute: mute, event: event)
        }
    }

    private func evaluate(
        _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64, cause: Cause, mute: Mute,
        event: UnsafeRawBufferPointer?
    ) {
        let features = features(ordinal, row, at: now)
        let decision = Decision(ordinal, features, at: now, cause: cause, mute: mute, event: event)
        var inheritedCauses = InheritedCauses()
        var nextTimer = Int64.max
        var dependsOnClicks = false
        // These point into memory that `rules` owns, without reference counting. That is safe because the engine keeps
        // `rules` alive.
        let (table, constants) = (rules.decisions, rules.constants)
        let mutesMoves = hasOnlyOptOut(ordinal, row)
        for ladder in 0..<table.ladders.count {
            let code = table.ladders[ladder]
            var placement = code.decide(features, constants)
            var decision = inheritedCauses.decision(forRulesNaming: code.namedLadders, decision)
            if mutesMoves { decision.mute = .backfill }
            let before = row.pointee.rung(ladder)
            if code.delaysDowngrades && (Int(before) != placement.rung || code.grace > 0) {
                decision = delayDowngrade(&placement, on: ladder, row, features, decision)
            }
            let rung = placement.rung
            nextTimer = min(nextTimer, placement.until)
            if placement.dependsOnClicks { dependsOnClicks = true }
            rungStringIDs[ladder] = code.stringID(ofRung: rung)
            if Int(before) != rung {
                row.pointee.setRung(ladder, UInt8(rung))
                profileMarks?.insert(ordinal)
                inheritedCauses.recordMove(on: ladder, decision)
                if !undo.isShadow { customerCounters.move(on: ladder, from: before, to: UInt8(rung)) }
                if table.hasPlaybooks {
                    noteMove(on: ladder, from: before, to: rung, hasBought: features.ordersTotal > 0, decision)
                }
                if decision.mute == .none {
                    emitMove(decision, on: ladder, from: rungName(ladder, before), to: rung, features)
                }
            }
        }
        for warning in 0..<table.warnings.count {
            let code = table.warnings[warning]
            let result = code.rule.evaluate(features, constants)
            let decision = inheritedCauses.decision(forRulesNaming: code.namedLadders, decision)
            nextTimer = min(nextTimer, decideWarning(warning, code, row, result, features, decision))
            if result.dependsOnClicks { dependsOnClicks = true }
        }
        if imports.standsStill { nextTimer = timerWhileTimeStands(nextTimer, at: now) }
        if !table.tags.isEmpty {
            let result = decideTags(features, decision, inheritedCauses)
            (nextTimer, dependsOnClicks) = (min(nextTimer, result.until), dependsOnClicks || result.dependsOnClicks)
        }
        // A customer can still have playbook state after the last playbook was removed from the rules.
        if table.hasPlaybooks || playbookStates.hasState(ordinal) {
            nextTimer = min(nextTimer, decidePlaybooks(features, decision))
        }
        customerCounters.moveDeadline(from: row.pointee.due, to: nextTimer)
        row.pointee.due = nextTimer
        row.pointee.ignoresClicks = !dependsOnClicks
    }

    /// The context of one rule evaluation, shared by all the output events that it emits.
    struct Decision {
        var ordinal: Int
        var decidedAt: Int64
        var cause: Cause
        var mute: Mute
        var event: UnsafeRawBufferPointer?
        var recency: Int32

        @inline(__always)
        init(
            _ ordinal: Int, _ features: Features, at now: Int64, cause: Cause, mute: Mute,
            event: UnsafeRawBufferPointer? = nil
        ) {
            (self.ordinal, decidedAt, self.cause, self.mute, self.event) = (ordinal, now, cause, mute, event)
            recency = features.ordersTotal == 0 ? -1 : Int32(truncatingIfNeeded: features.recency)
        }
    }

    func rungName(_ ladder: Int, _ rung: UInt8) -> UnsafeRawBufferPointer? {
        if rung == CustomerRow.noRung { return nil }
        // A rung that the new rules version no longer has is reported under its old name.
        if Int(rung) >= Engine.firstRemovedRung { return removedRungName(ladder, rung) }
        return names.rung(Int(rung), of: ladder)
    }

    @discardableResult
    func emit(
        _ decision: Decision, _ kind: EffectKind, texts: (name: String, from: String, to: String), rung: Int,
        raisedAt: Int64
    ) -> Bool {
        Array(texts.name.utf8).withUnsafeBytes { name in
            Array(texts.from.utf8).withUnsafeBytes { from in
                Array(texts.to.utf8).withUnsafeBytes {
                    emit(decision, kind, name: name, from: from, to: $0, rung: rung, raisedAt: raisedAt)
                }
            }
        }
    }

    /// Appends an effect. Returns false in a shadow decision, or if a catch-up withholds the effect. The caller must
    /// then append nothing to it.
    @discardableResult
    func emit(
        _ decision: Decision, _ kind: EffectKind, name: UnsafeRawBufferPointer, from: UnsafeRawBufferPointer?,
        to: UnsafeRawBufferPointer, rung: Int, raisedAt: Int64
    ) -> Bool {
        if undo.isShadow { return false }
        if catchUp != nil && withholds(decision, kind, name: name, from: from, to: to, time: raisedAt) { return false }
        let empty = UnsafeRawBufferPointer(start: nil, count: 0)
        let start = effects.count
        withUnsafeTemporaryAllocation(of: (orders: Int64, spend: Int64).self, capacity: Limits.windows) { windows in
            let count = rules.constants.windows.count
            for window in 0..<count { windows[window] = (windowValues[window].orders, windowValues[window].spend) }
            table.withID(decision.ordinal) { id in
                effects.appendEffect(
                    kind, cause: decision.cause, rung: UInt8(rung), decidedAt: decision.decidedAt, raisedAt: raisedAt,
                    recency: decision.recency, windows: UnsafeBufferPointer(rebasing: windows[..<count]),
                    name: name, from: from ?? empty, to: to, customer: id, event: decision.event ?? empty)
            }
        }
        if let scorer {
            effects.appendScores(toEffectAt: start) {
                scorer.pointee.value($0, recency: Int64(decision.recency), windowValues)
            }
        }
        if !rules.consentFields.isEmpty { effects.append(consents(of: decision.ordinal), toEffectAt: start) }
        effectCount += 1
        return true
    }

    /// Computes the customer's features (the values that rules read) as the rules see them when the clock shows `clock`.
    /// The result is valid until the next call.
    func features(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at clock: Int64) -> Features {
        let now = rulesTime(row, at: clock)
        let today = day(at: now)
        var features = Features(
            time: now, day: today.day, dayEndsAt: today.endsAt, dateMovesBackwards: today.dateMovesBackwards,
            windows: windowValues,
            rungStringIDs: rungStringIDs)
        let constants = rules.constants
        let windows = constants.windows
        for window in windows.indices {
            windowValues[window] = WindowValues(lastDayBeforeWindow: today.day - Int64(windows[window]))
        }
        addLifetimeFeatures(&features, orderSums(row, today.day), ordinal, row)
        if rules.readsUsualGap { features.usualGap = usualGap(ordinal, row) }
        if let scorer {
            loadScorer(scorer, features, ordinal, row)
            features.scorer = scorer
        }
        if portrait != nil { loadPortrait(ordinal, into: &features) }
        return features
    }

    /// Fills in the features that do not depend on a window.
    @inline(__always)
    func addLifetimeFeatures(
        _ features: inout Features, _ orders: OrderSums, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        (features.ordersTotal, features.spendTotal) = (orders.count, orders.spend)
        if orders.count > 0 {
            (features.firstOrder, features.lastOrder) = (orders.first, orders.last)
            features.lastOrderDay = Int64(orders.lastDay)
        }
        if row.pointee.contents.contains(.rolledUp) { add(table.rolledUpOrders(ordinal).pointee, to: &features) }
        features.lastEvent = row.pointee.lastEvent
        if row.pointee.contents.contains(.activity) {
            let activity = table.activity(ordinal).pointee
            (features.activity0, features.activity1) = (activity.sum0, activity.sum1)
            // A click may be later than the time at which the rules stand still.
            features.activityAt = imports.standsStill ? min(activity.at, features.time) : activity.at
        }
    }

    private func add(_ rolledUp: RolledUpOrders, to features: inout Features) {
        let hasRetainedOrders = features.ordersTotal > 0
        features.ordersTotal += Int64(rolledUp.count)
        features.spendTotal += rolledUp.net
        features.firstOrder = hasRetainedOrders ? min(rolledUp.first, features.firstOrder) : rolledUp.first
        if !hasRetainedOrders || features.lastOrder < rolledUp.last {
            features.lastOrder = rolledUp.last
            features.lastOrderDay = rules.constants.zone.day(of: rolledUp.last)
        }
    }

    /// Returns the sums over all retained orders, and stores each window's sums in `windowValues`. The caller must have
    /// set each window's `lastDayBeforeWindow`.
    private func orderSums(_ row: UnsafeMutablePointer<CustomerRow>, _ today: Int64) -> OrderSums {
        var sums = OrderSums()
        if row.pointee.entryCount == 0 { return sums }
        let (version, windows) = (UInt32(truncatingIfNeeded: versionNumber), rules.constants.windows.count)
        // The cache holds the windows of the real rules.
        let summary = undo.isShadow ? nil : store.summary(of: row)
        if let cached = summary?.sums(today: today, version: version, windowValues, windows) { return cached }
        for window in 0..<windows {
            windowValues[window] = WindowValues(lastDayBeforeWindow: windowValues[window].lastDayBeforeWindow)
        }
        for entry in store.entries(of: row) where entry.kind == .order { sums.add(entry, to: windowValues, windows) }
        summary?.cache(sums, today: today, version: version, windowValues, windows)
        return sums
    }
}
