// Applies a playbook's `again` and the contact cap to the accounts that share an inbox (decision 0080). The engine
// applies both to each account, but cannot see an account in another shard.
import History
import Intake
import Model
import Rules
import Synchronization

package struct InboxRules: Sendable {
    var playbooks: [PlaybookSource]
    var cap: ContactPolicy.Cap?
    var identity: IdentityPolicy?

    package init(playbooks: [PlaybookSource], cap: ContactPolicy.Cap?, identity: IdentityPolicy?) {
        (self.playbooks, self.cap, self.identity) = (playbooks, cap, identity)
    }

    /// A playbook that the sender has not heard of yet has the default settings.
    private func playbook(of use: InboxUse) -> PlaybookSource {
        playbooks.first { $0.name == use.playbook } ?? PlaybookSource(name: use.playbook, trigger: .once(use.decidedAt))
    }

    /// Returns how long after its expiry an action can still keep another one from being sent, in ms.
    func lifetime(of use: InboxUse) -> Int64 {
        let source = playbook(of: use)
        return max(source.again, cap?.period ?? 0, source.onceEnd.map { $0 - use.decidedAt } ?? 0)
    }

    /// Returns the reason for which the engine would have skipped the action, had all of these been one customer's.
    /// Actions can be sent out of order, so a later one counts like an earlier one.
    func reasonToSkip(_ action: InboxUse, after uses: [InboxUse]) -> PlaybookReason? {
        let (source, time) = (playbook(of: action), action.decidedAt)
        let isRepeat = uses.contains { use in
            use.playbook == action.playbook && use.customer != action.customer
                && (abs(time - use.decidedAt) < source.again || time < use.expiresAt
                    || source.onceTime.map { $0 <= min(time, use.decidedAt) } == true)
        }
        if isRepeat { return .again }
        guard let cap else { return nil }
        let recent = uses.filter { abs(time - $0.decidedAt) < cap.period }
        // The engine has already decided for an inbox that only this customer uses.
        return recent.count >= cap.times && recent.contains { $0.customer != action.customer } ? .cap : nil
    }
}

/// Each sender has a guard of its own, which only its thread may use.
package struct InboxGuard {
    private let latestRules: () -> InboxRules
    private let queuePaths: () -> [String]
    private var rules: InboxRules?
    /// Connections of its own, so that another destination's work on its queue never holds this one up.
    private var otherQueues: [String: Database] = [:]

    /// Keeps two destinations from taking an inbox at the same time.
    private static let lock = Mutex(())

    /// `queuePaths` returns the files of all queues, including those of removed destinations.
    package init(rules: @escaping () -> InboxRules, queuePaths: @escaping () -> [String]) {
        (latestRules, self.queuePaths) = (rules, queuePaths)
    }

    /// Closes the other queues, and fetches the rules again when they are next needed.
    mutating func refresh() { (rules, otherQueues) = (nil, [:]) }

    /// Returns the messages that can be sent, and the outcomes of the others. Each action that can be sent now counts
    /// for its inbox, until `DeliveryQueue.releaseInboxes` is called.
    mutating func reserve(for messages: [DeliveryQueue.Claimed], in queue: DeliveryQueue, now: Int64)
        throws(DatabaseFailure) -> ContactResolver.Resolution
    {
        guard messages.contains(where: { $0.claim.isAction && $0.message.contact != nil }) else {
            return .init(ready: messages)
        }
        let rules = self.rules ?? latestRules()
        self.rules = rules
        return try Self.lock.withLock { _ throws(DatabaseFailure) in
            for path in queuePaths() where path != queue.path && otherQueues[path] == nil {
                otherQueues[path] = try? Database(store: path)
            }
            return try queue.writing { database, _ throws(DatabaseFailure) in
                try reserve(for: messages, in: database, rules, now: now)
            }
        }
    }

    private func reserve(for messages: [DeliveryQueue.Claimed], in database: Database, _ rules: InboxRules, now: Int64)
        throws(DatabaseFailure) -> ContactResolver.Resolution
    {
        var result = ContactResolver.Resolution()
        let document = Document()
        for var item in messages {
            if let contact = item.message.contact, let inbox = Inbox(Array(contact.revealed().utf8), rules.identity),
                let action = InboxUse(item, document)
            {
                // A damaged queue stalls only its own destination.
                let elsewhere = otherQueues.values.flatMap { (try? $0.uses(of: inbox)) ?? [] }
                let uses = try database.uses(of: inbox) + elsewhere.filter(\.mayHaveArrived)
                if let outcome = outcome(of: action, item.claim, among: uses, rules, now: now) {
                    result.outcomes.append((item.claim, outcome))
                    continue
                }
                try database.add(action, to: inbox, keptUntil: action.expiresAt + rules.lifetime(of: action))
                item.claim.inbox = inbox
            }
            result.ready.append(item)
        }
        return result
    }

    /// Returns nil if the action may be sent now.
    private func outcome(of action: InboxUse, _ claim: Claim, among uses: [InboxUse], _ rules: InboxRules, now: Int64)
        -> DeliveryOutcome?
    {
        // The repeat of an action is not a second message.
        let own = uses.filter { $0.trial == action.trial }
        if own.contains(where: \.mayHaveArrived) { return nil }
        if let reason = rules.reasonToSkip(action, after: uses.filter { $0.mayHaveArrived && !$0.isOpen }) {
            return .skippedForInbox(reason)
        }
        // An action that is still open may fail or be withdrawn, and this one then takes its place. One that has been
        // turned down keeps its turn against untried actions only, so that two of them never wait for each other.
        let possible = uses.filter { $0.mayHaveArrived || $0.isOpen && own.isEmpty }
        if rules.reasonToSkip(action, after: possible) == nil { return nil }
        return .later(
            due: now + min(max((now - claim.queuedAt) / 4, 250), 30_000), attempts: claim.attempts,
            reason: "it waits for the outcome of another action to the same inbox")
    }
}
