// Keeps customers' refusals and playbook entries in the `ContactMemory`, which outlives the state, and gives them back
// to a new customer (docs/development/decisions/0052).
import Model
import Rules

extension Engine {
    /// Applies statements that reach a person without an accepted event of their own. A grant only lifts a refusal. No
    /// limit applies, and an unknown id does not become a customer: the memory keeps the statements for them.
    package func receive(_ history: ContactHistory, for id: UnsafeRawBufferPointer, at time: Int64?, mute: Mute) {
        if history.isEmpty { return }
        contactMemory?.note(history, for: id)
        guard table.find(id, hash: table.hash(id)) != nil, let ordinal = catchUp(id, to: time), let now = clock else {
            return
        }
        let refused = self.history(of: ordinal).refusals.statements.map(\.consent)
        let before = consents(of: ordinal)
        adopt(history.statements.filter { $0.isRefusal || refused.contains($0.consent) }, ordinal)
        remember(ordinal)
        guard consents(of: ordinal) != before else { return }
        profileMarks?.insert(ordinal)
        guard rules.readsPortraits else { return }
        let row = table.row(ordinal)
        let savedBlock = store.open(row)
        Array("unknown".utf8).withUnsafeBytes { decide(ordinal, row, at: now, cause: .event, mute: mute, event: $0) }
        store.close(row, savedBlock)
        wheel.update(ordinal, table.rows)
    }

    /// Applies the refusals in an event whose attributes `apply` has ignored, because of a limit or an unpaid order.
    @inline(never)
    package func keepRefusals(of input: EngineInput, after outcome: Outcome, at time: Int64) {
        let isIgnored = if case .refused = outcome { true } else { input.kind == .pendingOrder }
        guard isIgnored, rules.edition >= .second else { return }
        let refusals = PortraitUpdate(input.portrait).statements(
            rules.schema, at: input.occurredAt, isLiveProfile: false)
        receive(ContactHistory(statements: refusals), for: input.customer, at: time, mute: input.mute)
    }

    /// Passes every customer's history to the memory, for a state that is older than the memory. Returns false, and
    /// does nothing, until all customers are under rules that keep the memory up to date.
    package func rememberEveryone() -> Bool {
        guard sweep == nil, rules.edition >= .second else { return false }
        for ordinal in 0..<table.count where !rules.consentFields.isEmpty || playbookStates.hasState(ordinal) {
            remember(ordinal)
        }
        return true
    }

    /// Returns the number of customers who refuse at least one consent.
    package func countRefusingCustomers() -> Int { (0..<table.count).count { consents(of: $0).refused != 0 } }

    /// `mergedAt` is set if another id's entries have just been added to the customer's.
    @inline(never)
    func remember(_ ordinal: Int, mergedAt: Int64? = nil) {
        guard let contactMemory else { return }
        var history = history(of: ordinal)
        history.mergedAt = mergedAt ?? .min
        if !history.isEmpty { table.withID(ordinal) { contactMemory.note(history, for: $0) } }
    }

    /// Remembers a refusal that arrived late, and the grant that has lifted it. The intake has noted only the refusal.
    @inline(never)
    func remember(_ ordinal: Int, after refusal: PortraitItem) {
        let name = rules.schema.attributes[Int(refusal.field)].name
        let history = ContactHistory(statements: [.init(name, at: refusal.time, isRefusal: true)])
        table.withID(ordinal) { contactMemory?.note(history, for: $0) }
        remember(ordinal)
    }

    /// Gives the customer what the memory holds for their id, and returns the number of those facts.
    @inline(never) @discardableResult
    func recall(_ ordinal: Int) -> Int {
        guard rules.edition >= .second, let history = table.withID(ordinal, { contactMemory?.recall($0) }) else {
            return 0
        }
        // The memory holds a grant only if it has lifted a refusal, and after any refusal an implied grant never counts.
        // The refusal's time is not kept. An erasure ends this effect of a lifted refusal.
        if rules.edition >= .sixth && history.erasedAt == .min {
            let lifted = history.statements.filter { !$0.isRefusal }
            adopt(lifted.map { .init($0.consent, at: Limits.earliestTime, isRefusal: true) }, ordinal)
        }
        adopt(history.inForce, ordinal)
        for entry in history.entries { playbookStates[ordinal].entries.addUnlessKnown(entry) }
        return history.statements.count + history.entries.count
    }

    private func history(of ordinal: Int) -> ContactHistory {
        var history = ContactHistory(entries: playbookStates[ordinal].entries)
        let items = portraits.items(ordinal)
        for field in rules.consentFields {
            guard let item = items.attribute(field), item.consent != .implied else { continue }
            let name = rules.schema.attributes[field].name
            let grants = statements(about: field, ordinal).filter {
                $0.kind == .granted && $0.time == item.time && $0.address != .whileMissing
            }
            history.statements.append(
                .init(
                    name, at: item.time, isRefusal: item.consent == .refused, address: grants.last?.address ?? .absent))
        }
        return history
    }

    private func adopt(_ statements: [ContactHistory.Statement], _ ordinal: Int) {
        for field in rules.consentFields {
            for statement in statements where statement.consent == rules.schema.attributes[field].name {
                let said = ConsentStatement(statement.kind, address: statement.address, time: statement.time)
                addStatementUnlessPlain(said, field: field, ordinal)
                uniteAttribute(statement.item(field: field), text: [], ordinal)
            }
        }
        settleGrants(ordinal)
    }
}
