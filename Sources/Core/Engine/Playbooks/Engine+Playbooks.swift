// Runs the playbooks, which are automated campaigns, for one customer (docs/cockpit/campaigns.md).
//
// When a playbook's trigger fires, the customer first waits. They then enter the playbook, unless there is a reason to
// skip them. Each entry is called a trial, because it assigns the customer either to the control group, called the
// holdout, or to an arm, which is one variant of the playbook's action.
//
// For a customer in an arm, the action becomes due immediately. It is withdrawn if it becomes pointless, for example
// because the customer has ordered.
import Model
import Rules

extension Engine {
    /// Advances the customer's waits and actions, and starts a wait for each playbook that was triggered. Returns the
    /// time of the next entry or one-off campaign.
    @inline(never)
    func decidePlaybooks(_ features: Features, _ decision: Decision) -> Int64 {
        if defersPlaybooks { return .max }
        let nextOneOff = rules.oneOffs.isEmpty ? .max : noteOneOffs(decision)
        let (ordinal, fired) = (decision.ordinal, exchange(&firedTriggers, with: FiredTriggers()))
        if fired.all == 0 && !playbookStates.hasState(ordinal) { return nextOneOff }
        var features = features
        // Storing the customer's tags may have moved the profile data that `features` points to, so load it again.
        if portrait != nil { loadPortrait(ordinal, into: &features) }
        if rules.readsWarnings { features.openWarnings = openWarnings(ordinal) }
        if catchUp != nil { adoptTrials(ordinal, upTo: decision.decidedAt, includesUnmatched: false) }
        let before = playbookStates[ordinal]
        var pass = PlaybookPass(engine: self, features: features, decision: decision, state: before)
        pass.forgetExpired()
        pass.endRemoved()
        for (index, playbook) in rules.playbooks.enumerated() {
            pass.checkAction(of: playbook)
            pass.checkWait(of: playbook)
            if fired.all >> index & 1 == 1 { pass.beginWait(of: playbook, isReward: fired.rewards >> index & 1 == 1) }
        }
        if pass.state != before { playbookStates[ordinal] = pass.state }
        if pass.state.entries != before.entries { remember(ordinal) }
        return pass.state.steps.reduce(nextOneOff) { $1.isAction ? $0 : min($0, $1.until) }
    }

    /// Withdraws the actions and ends the waits of an id that is merged or erased. An erased person's waits end without
    /// an event.
    func endPlaybooks(_ reason: PlaybookReason, _ features: Features, _ decision: Decision) {
        var pass = PlaybookPass(
            engine: self, features: features, decision: decision, state: playbookStates[decision.ordinal])
        pass.forgetExpired()
        pass.state.steps.removeAll { reason == .erased && !$0.isAction }
        while !pass.state.steps.isEmpty { pass.end(0, reason) }
    }

    /// Withdraws the actions that exist only because of the edit that the sweep undoes. `restore` gives the customer the
    /// verdicts that they would have had without it. A one-off campaign keeps the audience that a manager has previewed.
    func withdrawMistakenActions(_ ordinal: Int, _ sweep: Sweep, mute: Mute, around restore: () -> Void) {
        func isSinceEdit(_ step: PlaybookState.Step) -> Bool { step.isAction && step.since > undo.editedAt }
        guard playbookStates[ordinal].steps.contains(where: isSinceEdit) else { return restore() }
        func makePass() -> PlaybookPass {
            loadRungs(of: table.row(ordinal))
            var features = features(ordinal, table.row(ordinal), at: sweep.clock)
            features.openWarnings = openWarnings(ordinal)
            let decision = Decision(ordinal, features, at: sweep.clock, cause: .version, mute: mute)
            return PlaybookPass(engine: self, features: features, decision: decision, state: playbookStates[ordinal])
        }
        let wasInAudience = rules.playbooks.map(makePass().meetsCondition)
        restore()
        var pass = makePass()
        pass.forgetExpired()
        for (playbook, wasInAudience) in zip(rules.playbooks, wasInAudience) where playbook.source.onceTime == nil {
            let source = playbook.source
            guard let index = pass.state.step(of: source.name, isAction: true), isSinceEdit(pass.state.steps[index]),
                let mistaken = sweep.oldRules.playbooks.first(where: { $0.source.name == source.name })?.source
            else { continue }
            // A customer who has left the audience for another reason than the undo keeps their action.
            let isOutside = !pass.meetsCondition(playbook) && (wasInAudience || mistaken.condition != source.condition)
            if isOutside || !source.hasSameOffers(as: mistaken) { pass.end(index, .removed) }
        }
        playbookStates[ordinal].steps = pass.state.steps
    }

    /// Returns true if orders may be missing, and one of them could show that the customer was not silent after all.
    func awaitsMissingOrders(_ wait: PlaybookState.Step, _ playbook: Playbook, _ ordinal: Int, at now: Int64) -> Bool {
        let areMissing =
            ordersKnownUntil.map { wait.since + playbook.source.wait > $0 || now - $0 > Engine.freshPeriod }
            ?? orderOutages.contain(now)
        return areMissing && restsOnSilence(wait, playbook, ordinal)
    }

    fileprivate func restsOnSilence(_ wait: PlaybookState.Step, _ playbook: Playbook, _ ordinal: Int) -> Bool {
        switch playbook.trigger {
        case .once: return false
        case .warning: return true
        case .tag(let index): return rules.tags[index].readsSilence
        case .ladder(let index, _, _):
            let rung = Int(table.row(ordinal).pointee.rung(index))
            return wait.lastOrder != .max || rules.ladders[index].source.isLost(rung)
        }
    }

    /// Emits the withdrawal of an action, or the skip that ends a wait.
    func emitEnd(of step: PlaybookState.Step, _ reason: PlaybookReason, _ features: Features, _ decision: Decision) {
        emitTrial(
            step.isAction ? .actionWithdrawn : .trialSkipped, step.playbook, arm: step.arm, word: reason.rawValue,
            at: step.since, triggeredAt: step.isAction ? 0 : step.since, features, decision)
    }

    /// Emits a marketing system's feedback about a campaign to the trials topic. Feedback from backfill is emitted too,
    /// so that past campaigns can be measured.
    @inline(never)
    func emitFeedback(_ input: EngineInput, _ ordinal: Int, at now: Int64) {
        var (campaign, arm) = (nil as (kind: FeedbackKind, name: String)?, "")
        for value in PortraitUpdate(input.portrait) {
            if value.kind == .campaign {
                campaign = (FeedbackKind.allCases[value.field], String(decoding: value.bytes, as: UTF8.self))
            }
            if value.kind == .arm { arm = String(decoding: value.bytes, as: UTF8.self) }
        }
        guard let campaign else { return }
        let features = features(ordinal, table.row(ordinal), at: now)
        let decision = Decision(ordinal, features, at: now, cause: .event, mute: input.mute, event: input.event)
        emitTrial(
            .feedback, campaign.name, arm: arm, word: campaign.kind.rawValue, at: input.occurredAt, features, decision)
    }

    /// Emits an event about a trial, an action or feedback. `name` is the playbook or campaign. `word` is the reason
    /// for a skip or a withdrawal, or the kind of feedback. EffectTrial.swift describes the other arguments.
    ///
    /// Backfill does not mute these events, because backfill never triggers a playbook, and a withdrawal must always
    /// reach the action's destination.
    fileprivate func emitTrial(
        _ kind: EffectKind, _ name: String, arm: String = "", word: String = "", at time: Int64, triggeredAt: Int64 = 0,
        favourite: [UInt8] = [], _ features: Features, _ decision: Decision
    ) {
        guard decision.mute != .rebuild, emit(decision, kind, texts: (name, word, arm), rung: 0, raisedAt: time) else {
            return
        }
        effects.appendTrial(
            triggeredAt: triggeredAt, spendTotal: features.spendTotal,
            rung: rungName(0, table.row(decision.ordinal).pointee.rung(0)), favourite: favourite)
    }
}

/// One evaluation of one customer's playbooks.
private struct PlaybookPass {
    let engine: Engine
    let features: Features
    let decision: Engine.Decision
    var state: PlaybookState

    private var now: Int64 { decision.decidedAt }
    private var isHeld: Bool { engine.heldKey(decision.ordinal) != nil }
    private var lastOrder: Int64 { features.ordersTotal == 0 ? .min : features.lastOrder }

    /// The time of the order whose payment is on its way, if any.
    private var awaitedOrder: Int64? {
        guard engine.rules.edition >= .second,
            let placedAt = engine.uncountedOrders(engine.table.row(decision.ordinal), features).pending
        else { return nil }
        return now - placedAt < Engine.paymentPeriod ? placedAt : nil
    }

    mutating func forgetExpired() {
        // `removeAll` would copy the shared arrays even if nothing has expired.
        while let index = state.steps.firstIndex(where: { [now] in $0.isAction && $0.until <= now }) {
            state.steps.remove(at: index)
        }
        while let oldest = state.entries.first, now - oldest.time >= PlaybookSource.delays.upperBound {
            state.entries.removeFirst()
        }
    }

    mutating func endRemoved() {
        while let index = state.steps.firstIndex(where: engine.rules.hasRemoved) { end(index, .removed) }
    }

    mutating func checkAction(of playbook: Playbook) {
        guard let index = state.step(of: playbook.source.name, isAction: true) else { return }
        if let awaitedOrder, awaitedOrder - 1 > state.steps[index].lastOrder { return end(index, .ordered) }
        if let reason = reasonToEnd(state.steps[index], playbook) ?? (mayContact(playbook) ? nil : .consent) {
            end(index, reason)
        }
    }

    mutating func checkWait(of playbook: Playbook) {
        guard let index = state.step(of: playbook.source.name, isAction: false) else { return }
        if let reason = reasonToEnd(state.steps[index], playbook) { return end(index, reason) }
        if engine.undo.isShadow && hasEntered(during: state.steps[index]) { return end(index, .again) }
        if decision.cause == .deadline && engine.imports.hasResumed(at: now)
            && engine.restsOnSilence(state.steps[index], playbook, decision.ordinal)
        {
            return end(index, .ended)
        }
        if engine.rules.edition >= .fourth {
            // A one-off campaign that was moved to a later time selects its customers again.
            if let time = playbook.source.onceTime, time > state.steps[index].since { return end(index, .removed) }
            let until = rescheduled(state.steps[index], playbook)
            state.steps[index].until = until
        }
        if now < state.steps[index].until { return }
        // The quiet hours may have changed during the wait.
        if engine.rules.contact.quiet?.contain(now, in: engine.rules.zone) == true {
            state.steps[index].until = entryTime(playbook, from: now)
        } else if let catchUp = engine.catchUp, !catchUp.isComplete, isHeld,
            state.steps[index].until <= catchUp.restoredAt
        {
            // The action may have been sent before the restore, so it counts towards the caps.
            state.steps.remove(at: index)
            if reasonToSkip(playbook) == nil {
                state.entries.addUnlessKnown(.init(playbook: playbook.source.name, time: now))
            }
        } else if isMissed(playbook, dueAt: state.steps[index].until) {
            end(index, .ended)
        } else if engine.pausesActions && decision.mute != .rebuild || isHeld
            || engine.awaitsMissingOrders(state.steps[index], playbook, decision.ordinal, at: now)
        {
            // Each postponement moves `until`, so the hour runs from the first time of entry.
            let first = entryTime(playbook, from: state.steps[index].since + playbook.source.wait)
            if isMissed(playbook, dueAt: first) { return end(index, .ended) }
            state.steps[index].until = entryTime(playbook, from: now + 1)
        } else if awaitsPayment(state.steps[index], playbook) {
            state.steps[index].until = entryTime(playbook, from: now + CivilTime.millisecondsPerDay)
        } else if let reason = reasonToSkip(playbook) {
            end(index, reason)
        } else if engine.undo.isShadow {
            // Only the edit has kept the customer out, so they enter after an undo.
            state.steps[index].until = entryTime(playbook, from: now + 1)
        } else {
            enter(playbook, after: state.steps.remove(at: index))
        }
    }

    /// Returns the time of entry under the playbook's present `wait`, which runs from the trigger. It does not compare
    /// two rules versions, because a wait may also come from a merged id, from an undo or from before a recount.
    private func rescheduled(_ wait: PlaybookState.Step, _ playbook: Playbook) -> Int64 {
        let endOfWait = wait.since + playbook.source.wait
        let isExtended = wait.until < endOfWait
        guard isExtended || decision.cause == .version else { return wait.until }
        let due = playbook.source.onceTime == nil ? entryTime(playbook, from: endOfWait) : endOfWait
        if isExtended { return due }
        // A merged id has another minute of the hour, which is no change of the wait.
        if wait.until - due < CivilTime.millisecondsPerDay / 24 { return wait.until }
        // After an outage, new rules are installed as of its start. An action of that date might have expired.
        let present = max(now, engine.wallTime ?? now)
        return min(wait.until, due > present ? due : entryTime(playbook, from: present + 1))
    }

    /// Returns true if it is too late for a one-off campaign. `now` cannot show that, because it is the timer's own time.
    private func isMissed(_ playbook: Playbook, dueAt time: Int64) -> Bool {
        guard playbook.source.onceTime != nil, engine.rules.edition >= .fourth, let wallTime = engine.wallTime
        else { return false }
        return wallTime - time >= PlaybookSource.maxOnceDelay
    }

    /// Returns true if the edited rules have already let the customer in while the shadow was still waiting.
    private func hasEntered(during wait: PlaybookState.Step) -> Bool {
        state.entries.contains { $0.playbook == wait.playbook && $0.time > max(wait.since, engine.undo.editedAt) }
    }

    /// Returns true if a pending order postpones the entry. It does not end the wait, because it may never be paid.
    private func awaitsPayment(_ wait: PlaybookState.Step, _ playbook: Playbook) -> Bool {
        wait.lastOrder != .max && now < wait.since + playbook.source.wait + Engine.paymentPeriod && awaitedOrder != nil
    }

    mutating func beginWait(of playbook: Playbook, isReward: Bool) {
        let isOneOff = playbook.source.onceTime != nil
        if isOneOff && (!meetsCondition(playbook) || hasHad(oneOff: playbook.source)) { return }
        let firedAt = time(of: playbook.trigger)
        if now - firedAt > Engine.maxChangeAge { return }
        let since = min(engine.triggerAfterMerge(of: playbook, decision) ?? now, firedAt)
        if let catchUp = engine.catchUp, isHeld, since < catchUp.start(of: engine.rules.triggerKey(of: playbook)) {
            return
        }
        guard state.step(of: playbook.source.name, isAction: false) == nil else { return }
        let earliest = max(now + 1, since + playbook.source.wait)
        let until = isOneOff ? earliest : entryTime(playbook, from: earliest)
        let earlierOrder = since < now ? min(lastOrder, since) : lastOrder
        let lastOrder = playbook.source.onOrder.map { $0 == .continue } ?? (isReward || isOneOff) ? .max : earlierOrder
        state.steps.append(
            .init(playbook: playbook.source.name, arm: "", since: since, until: until, lastOrder: lastOrder))
    }

    /// Returns the time that the trigger's rule has seen. It is earlier than `now` in a shop that lives on files.
    private func time(of trigger: Playbook.Trigger) -> Int64 {
        switch trigger {
        case .once: now
        case .tag(let index): engine.rules.tags[index].readsSilence ? features.time : now
        case .warning, .ladder: features.time
        }
    }

    private func entryTime(_ playbook: Playbook, from earliest: Int64) -> Int64 {
        engine.table.withID(decision.ordinal) { playbook.entryTime(of: $0, from: earliest, in: engine.rules.zone) }
    }

    private func reasonToEnd(_ step: PlaybookState.Step, _ playbook: Playbook) -> PlaybookReason? {
        if lastOrder > step.lastOrder { return .ordered }
        return engine.stands(playbook.trigger, for: decision.ordinal) ? nil : .ended
    }

    private func mayContact(_ playbook: Playbook) -> Bool { playbook.mayContact(engine.consents(of: decision.ordinal)) }

    func meetsCondition(_ playbook: Playbook) -> Bool {
        playbook.condition?.code.evaluate(features, engine.rules.constants).holds != false
    }

    private func hasHad(oneOff source: PlaybookSource) -> Bool {
        guard let time = source.onceTime else { return false }
        return engine.released.counting(state, for: source).contains {
            $0.playbook == source.name && $0.time >= time
        }
    }

    /// Returns true if an undone import made the entry, and no order since then is a new occasion for its message.
    private func isUndone(_ entry: PlaybookState.Entry) -> Bool {
        engine.released.mayBeRepeated(entry, at: now) && entry.time > max(lastOrder, state.inheritedUntil ?? .min)
    }

    func reasonToSkip(_ playbook: Playbook) -> PlaybookReason? {
        let (source, rules) = (playbook.source, engine.rules)
        if !meetsCondition(playbook) { return .condition }
        if !mayContact(playbook) { return .consent }
        var entries = engine.released.counting(state, for: source)
        if decision.mute == .rebuild && rules.edition >= .second {
            // A rebuild has recalled entries that lie ahead of it.
            entries.removeAll { $0.time > now || $0.time == now && $0.playbook == source.name }
        }
        if state.step(of: source.name, isAction: true) != nil || hasHad(oneOff: source)
            || entries.contains(where: { $0.playbook == source.name && now - $0.time < source.again })
        {
            return .again
        }
        // Once `again` has passed, the sender would not stop the repeat of a released entry either.
        let undone = state.entries.last { $0.playbook == source.name && isUndone($0) }
        if let undone, now - undone.time >= source.again { return .again }
        return rules.contact.isCapped(after: entries, at: now) ? .cap : nil
    }

    mutating func end(_ index: Int, _ reason: PlaybookReason) {
        engine.emitEnd(of: state.steps.remove(at: index), reason, features, decision)
    }

    private mutating func enter(_ playbook: Playbook, after wait: PlaybookState.Step) {
        let source = playbook.source
        let arm = engine.table.withID(decision.ordinal) { source.arm(of: $0) }
        // A rebuild makes an entry again that it has already recalled.
        let entry = PlaybookState.Entry(playbook: source.name, time: now)
        if engine.rules.edition == .first {
            state.entries.add(entry, at: state.entries.endIndex)
        } else {
            state.entries.addUnlessKnown(entry)
        }
        // Pruning keeps only as many entries as the cap counts, and a released one must not take the place of another.
        if !state.entries.contains(where: engine.released.contain), !state.entries.contains(where: isUndone) {
            // While a one-off campaign is configured, its entry is what keeps it from being sent twice.
            engine.retention.prune(&state.entries) { [engine] in engine.rules.retention.knows(playbook: $0.playbook) }
        }
        engine.emitTrial(
            .trialEntered, source.name, arm: arm?.name ?? Assignment.holdoutName, at: now, triggeredAt: wait.since,
            features, decision)
        guard let arm else { return }
        // An order that was awaited in vain withdraws the action only once it is paid (see `checkAction`).
        let lastOrder = max(wait.lastOrder, awaitedOrder.map { $0 - 1 } ?? .min)
        state.steps.append(
            .init(
                playbook: source.name, arm: arm.name, since: now, until: now + source.expires, lastOrder: lastOrder))
        engine.emitTrial(
            .actionDue, source.name, arm: arm.name, at: now, triggeredAt: wait.since, favourite: favourite(playbook),
            features, decision)
    }

    private func favourite(_ playbook: Playbook) -> [UInt8] {
        guard let dimension = playbook.favourite, let portrait = engine.portrait,
            let code = portrait.top(dimension, days: Int64(Limits.orderRetentionDays))
        else { return [] }
        return Array(portrait.text(withCode: code))
    }
}

extension Ruleset {
    /// Returns true if these rules lack the step's playbook, or the arm of an action.
    func hasRemoved(_ step: PlaybookState.Step) -> Bool {
        guard let playbook = playbooks.first(where: { $0.source.name == step.playbook }) else { return true }
        return step.isAction && !playbook.source.arms.contains { $0.name == step.arm }
    }
}

extension PlaybookSource {
    /// Returns true if both hold out the same customers, and send each of the others the same action by the same route.
    func hasSameOffers(as other: PlaybookSource) -> Bool {
        (arms, destinations, holdout, salt) == (other.arms, other.destinations, other.holdout, other.salt)
    }
}

extension ContactPolicy {
    fileprivate func isCapped(after entries: [PlaybookState.Entry], at time: Int64) -> Bool {
        cap.map { cap in entries.count { time - $0.time < cap.period } >= cap.times } == true
    }
}

extension CustomerReader {
    /// Returns true if the cap would keep the customer out of `playbook` at `time`.
    package func isCapped(_ ordinal: Int, for playbook: PlaybookSource, at time: Int64) -> Bool {
        let entries = engine.released.counting(playbooks(of: ordinal), for: playbook)
        return engine.rules.contact.isCapped(after: entries, at: time)
    }

    /// Returns true if nothing that is known now would make the playbook skip the customer at the end of `wait`.
    package func wouldEnter(_ ordinal: Int, after wait: PlaybookState.Step) -> Bool {
        guard let playbook = engine.rules.playbooks.first(where: { $0.source.name == wait.playbook }) else {
            return false
        }
        let now = timestamp
        defer { setTime(at: now) }
        // A condition such as `recency >= 14` may come true only during the wait.
        setTime(at: max(now, wait.since + playbook.source.wait))
        let features = features(ordinal)
        let decision = Engine.Decision(ordinal, features, at: max(clock, wait.until), cause: .deadline, mute: .none)
        var pass = PlaybookPass(engine: engine, features: features, decision: decision, state: playbooks(of: ordinal))
        pass.forgetExpired()
        return pass.reasonToSkip(playbook) == nil
    }

    /// Returns a customer's past playbook entries, waits and actions. The result may include actions that have since
    /// expired.
    package func playbooks(of ordinal: Int) -> PlaybookState { engine.playbookStates[ordinal] }
}
