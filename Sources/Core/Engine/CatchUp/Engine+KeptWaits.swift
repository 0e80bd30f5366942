// Carries the waits for playbooks through a recount (see Engine+Recount).
//
// The replay of the past would end a wait, because its trigger does not stand yet. So the waits stay among the
// announcements until the customer is reconciled. That decision ends those which the corrected state makes pointless.
import Model
import Rules

extension Announcement {
    /// A published action is noted as `trialEntered`, so `actionDue` is free to stand for an action that is to come.
    init(wait: PlaybookState.Step) {
        self.init(.actionDue, name: wait.playbook, value: String(wait.lastOrder), time: wait.since)
        decidedAt = min(wait.until, Limits.latestTime)
    }

    var wait: PlaybookState.Step? {
        guard kind == .actionDue, !name.isEmpty, let lastOrder = Int64(value) else { return nil }
        return PlaybookState.Step(playbook: name, arm: "", since: time, until: decidedAt, lastOrder: lastOrder)
    }
}

extension Engine {
    /// Returns a held customer's waits from before the recount, except for playbooks for which they are waiting anew.
    func keptWaits(of ordinal: Int) -> [PlaybookState.Step] {
        guard let catchUp, let key = heldKey(ordinal) else { return [] }
        let known = catchUp[key]
        // A damaged state may still have a wait whose result has been published.
        var taken = Set(known.filter(\.endsWait).map(\.name))
        for step in playbookStates[ordinal].steps where !step.isAction { taken.insert(step.playbook) }
        // Only a clock that was ahead can have fired a trigger after the recount.
        return known.compactMap(\.wait).filter {
            $0.since <= catchUp.restoredAt && taken.insert($0.playbook).inserted
        }
    }

    /// Lets the survivor of a merge keep the other id's waits from before the recount. Returns the remaining waits.
    func keepEarlierWaits(_ waits: [PlaybookState.Step], for ordinal: Int) -> [PlaybookState.Step] {
        guard let catchUp, catchUp.isRecount, rules.edition >= .fourth, let key = heldKey(ordinal) else { return waits }
        for wait in waits where wait.since <= catchUp.publishedUpTo { catchUp[key].fold(Announcement(wait: wait)) }
        return waits.filter { $0.since > catchUp.publishedUpTo }
    }

    /// Lets a held customer go on waiting. The customer's entries must be open.
    func reinstateWaits(_ ordinal: Int) {
        for var wait in keptWaits(of: ordinal) {
            if wait.lastOrder != .max {
                let lastOrder = lastCountedOrder(ordinal)
                // If the recount has taken all orders from this id, there is no buyer to win back.
                if lastOrder == .min && wait.lastOrder != .min { continue }
                // An order that the recount has found or redated ends the wait only if it follows the trigger.
                if lastOrder <= wait.since { wait.lastOrder = lastOrder }
            }
            playbookStates[ordinal].steps.append(wait)
        }
    }
}
