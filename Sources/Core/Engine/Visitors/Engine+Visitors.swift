// Keeps anonymous visitors in a second engine that has no rules (docs/development/decisions/0053). Code that reads
// customers therefore never sees a visitor. In that engine, a row's timer is the time at which it is forgotten.
import Model
import Rules

extension EngineInput {
    /// True if the event does not make a customer of an unknown id.
    var isVisit: Bool { isAnonymous && (kind == .click || kind == .profile) }
}

extension Engine {
    package var visitorCount: Int { visitors?.customerCount ?? 0 }

    package func hasVisitor(_ id: UnsafeRawBufferPointer) -> Bool { visitors?.row(of: id) != nil }

    /// Applies an anonymous event whose id is no customer. An event beyond the visitors' limits is dropped and not
    /// refused, because a flood of visitors would otherwise become a flood of dead letters.
    @inline(never)
    func applyVisit(_ input: EngineInput, keep: Int64, at now: Int64) -> Outcome {
        let outcome = applyToVisitor(input, keep: keep, at: now)
        guard case .refused = outcome else { return outcome }
        droppedVisits += 1
        return .accepted
    }

    /// Applies an event to a visitor, who is added if necessary. The clock advances even if the event is refused.
    func applyToVisitor(_ input: EngineInput, keep: Int64, at now: Int64) -> Outcome {
        clock = now
        // Note the consents in the ledger first. A refusal must outlive the visitor, and count even if there is no
        // room.
        let said = PortraitUpdate(input.portrait).statements(
            rules.schema, at: input.occurredAt, isLiveProfile: input.isLiveProfile)
        if !said.isEmpty { contactMemory?.note(ContactHistory(statements: said), for: input.customer) }
        let visitors = openVisitors(rules)
        _ = visitors.rowUnlessExpired(of: input.customer, at: now)
        let outcome = visitors.apply(input, at: now)
        droppedPortraitValues += exchange(&visitors.droppedPortraitValues, with: 0)
        if let ordinal = visitors.row(of: input.customer) {
            visitors.setExpiry(
                of: ordinal, to: now + (visitors.hasOrderEntries(ordinal) ? Engine.unpaidVisitorLifetime : keep))
        }
        return outcome
    }

    /// Removes a visitor, and returns their state. Returns nil if the id is no visitor.
    func takeVisitor(_ id: UnsafeRawBufferPointer) -> MovedCustomer? {
        guard let visitors, let clock, let ordinal = visitors.rowUnlessExpired(of: id, at: clock) else { return nil }
        var state = MovedCustomer(ordinal, of: visitors)
        state.ids = []
        state.body?.clock = clock
        visitors.forget(ordinal)
        return state
    }

    /// Gives a customer who has just been added the state that their id had as a visitor. Returns false if it had none.
    @inline(never)
    func adoptVisitor(_ id: UnsafeRawBufferPointer, as ordinal: Int, for input: EngineInput? = nil) -> Bool {
        guard var body = takeVisitor(id)?.body else { return false }
        // The visitor may have this very click already, from an anonymous call. Remove it, or the event that makes them
        // a customer would be dropped as a duplicate.
        if let input { body.entries.removeAll { $0.kind == .click && $0.key == eventKey(input) } }
        fill(ordinal, with: body)
        // The memory may have only a refusal that arrived after the visitor's newer grant.
        remember(ordinal)
        return true
    }

    /// Forgets a bounded number of the visitors whose time is up.
    @inline(never)
    func expireVisitors(upTo clock: Int64) {
        guard let visitors else { return }
        visitors.wheel.collect(upTo: clock, visitors.table.rows)
        var (next, budget) = (0, Limits.deadlinesPerSlice)
        while budget > 0, let ordinal = visitors.wheel.due.next(from: next) {
            if visitors.table.row(ordinal).pointee.due > clock {
                next = ordinal + 1
            } else {
                visitors.forget(ordinal)
                // The last visitor has moved to this ordinal.
                next = ordinal
                budget -= 1
            }
        }
        if visitors.customerCount == 0 { self.visitors = nil }
    }

    /// Returns the visitors' engine, and creates it if there is none.
    func openVisitors(_ rules: Ruleset) -> Engine {
        let engine =
            visitors
            ?? Engine(rules: rules.forVisitors, limits: limits.forVisitors, hashKey: hashKey, indexSeed: table.ids.seed)
        engine.holdsVisitors = true
        engine.clock = clock
        visitors = engine
        return engine
    }

    // MARK: Rows

    /// Adds a state to a row. `isNew` means that the row has just been added.
    func fill(_ ordinal: Int, with body: MovedCustomer.Body, isNew: Bool = true) {
        var suspension = Suspension(since: .min, isLive: false)
        unite(body, with: ordinal, isNew: isNew, &suspension)
    }

    func setExpiry(of ordinal: Int, to time: Int64) {
        preserveForSnapshot(ordinal)
        customerCounters.moveDeadline(from: table.row(ordinal).pointee.due, to: time)
        table.row(ordinal).pointee.due = time
        wheel.update(ordinal, table.rows)
    }

    func forget(_ ordinal: Int) {
        preserveForSnapshot(ordinal)
        removeCustomer(ordinal)
    }

    private func row(of id: UnsafeRawBufferPointer) -> Int? { table.find(id, hash: table.hash(id)) }

    /// Forgets the visitor if their time is up, so that no result depends on how far `expireVisitors` has got.
    func rowUnlessExpired(of id: UnsafeRawBufferPointer, at now: Int64) -> Int? {
        guard let ordinal = row(of: id) else { return nil }
        if table.row(ordinal).pointee.due > now { return ordinal }
        forget(ordinal)
        return nil
    }
}

extension Ruleset {
    /// The settings that are needed to count clicks and store attributes, without any rule.
    var forVisitors: Ruleset {
        do throws(RulesetProblem) {
            return try Ruleset(
                ladders: [], warnings: [], zone: zone, currencyExponent: currencyExponent,
                halfLives: [Int64(constants.halfLife0), Int64(constants.halfLife1)], schema: schema, edition: edition)
        } catch { preconditionFailure("settings that compile with rules do not compile without: \(error)") }
    }
}
