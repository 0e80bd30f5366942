// Ends what only an undone import has caused, in a catch-up that reads the gap without that import (decision 0097).
import Model
import Rules

extension Engine {
    /// Call this right after `beginCatchUp`. `period` runs from the backup to the undo.
    package func undoImports(in period: ClosedRange<Int64>) {
        catchUp?.undoesImports = true
        released.release(period, under: rules)
    }

    /// Returns true if the published end of a wait is not to be adopted. The second reading finds a true order or the
    /// true end of a trigger by itself, and only the next file can end a wait that rests on silence.
    func mayStemFromImport(_ result: Announcement, of wait: PlaybookState.Step, _ ordinal: Int) -> Bool {
        let reasons = [PlaybookReason.ordered.rawValue, PlaybookReason.ended.rawValue]
        if result.kind == .trialSkipped && reasons.contains(result.value) { return true }
        guard imports.standsStill, let playbook = rules.playbooks.first(where: { $0.source.name == wait.playbook })
        else { return false }
        return awaitsMissingOrders(wait, playbook, ordinal, at: result.decidedAt)
    }

    /// Withdraws the published actions to which the second reading has not led. A catch-up never triggers a one-off
    /// campaign, so it cannot judge those.
    func withdrawImportedActions(_ ordinal: Int, _ key: Digest, _ state: CatchUp) {
        adoptTrials(ordinal, includesUnmatched: false)
        let entries = state[key].filter { entry in
            entry.kind == .trialEntered
                && rules.playbooks.contains { $0.source.name == entry.name && $0.source.onceTime == nil }
        }
        if entries.isEmpty { return }
        adoptTrials(ordinal)
        func isImported(_ step: PlaybookState.Step) -> Bool {
            guard let entry = entries.last(where: { $0.name == step.playbook && $0.decidedAt >= step.since }) else {
                return false
            }
            // The wait before a released entry goes on, because its trigger will not fire again for the right file.
            return step.isAction || !released.contain(.init(playbook: entry.name, time: entry.decidedAt))
        }
        let actions = playbookStates[ordinal].steps.filter { $0.isAction && isImported($0) }
        playbookStates[ordinal].steps = playbookStates[ordinal].steps.filter { !isImported($0) }
        withCorrection(ordinal) { features, decision in
            for action in actions where action.until > decision.decidedAt {
                emitEnd(of: action, .ended, features, decision)
            }
        }
    }

    /// Tells subscribers that an id which only the import had brought has no orders, and keeps no customer for it. An
    /// erasure event would make marketing systems delete the person, so only an id that was erased before gets one.
    func dismissIfImported(_ id: UnsafeRawBufferPointer, _ state: CatchUp) {
        let isKnown = hasCustomer(id) || state.expectation(of: id) != nil
        recreateIfLost(id)
        guard !isKnown, let ordinal = catchUp(id, to: state.publishedUpTo) else { return }
        if state.lingering.contains(Array(id)) { return erase(id, at: nil, announcedAt: nil, mute: .none) }
        adoptTrials(ordinal)
        withCorrection(ordinal) { features, decision in
            announceDifferences(features, decision, isLeaving: true, hasNoSuccessor: true)
            endPlaybooks(.ended, features, decision)
        }
        state.records[state.key(id)] = nil
        removeCustomer(ordinal)
    }

    private func withCorrection(_ ordinal: Int, _ body: (Features, Decision) -> Void) {
        withDecision(ordinal, mute: .none) { features, decision in
            var decision = decision
            decision.cause = .version
            body(features, decision)
        }
    }
}
