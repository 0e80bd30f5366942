// Applies a new rules version to the visitors, and carries out `visitors.clear`. Neither emits an event, so both finish
// when the version is installed, and need no sweep.
import Model
import Rules

extension Engine {
    /// Call this while `rules` is still the old version, and `limits` is already the new one.
    func installForVisitors(_ new: Ruleset) {
        guard let clock else { return }
        updateVisitors(to: new, at: clock)
        if let policy = new.visitors, new.clearsCustomers(after: rules) {
            clearCookies(under: new, keep: policy.keep, at: clock)
        }
    }

    /// Gives the present visitors the new limits, the new way to store clicks and attributes, and the new `keep`.
    private func updateVisitors(to new: Ruleset, at clock: Int64) {
        guard let visitors else { return }
        visitors.limits = limits.forVisitors
        if rules.visitors?.keep != new.visitors?.keep || !new.storesVisits(like: rules) {
            openVisitors(rules).convertRows(to: new.forVisitors) { expiry in
                guard let oldKeep = rules.visitors?.keep, let newKeep = new.visitors?.keep else { return nil }
                // The new period counts from the latest visit. If `keep` falls from 30 to 7 days, a visitor of 5 days
                // ago has 2 days left, and one of 10 days ago expires now.
                let latestVisit = min(expiry - oldKeep, clock)
                return max(clock, latestVisit + newKeep)
            }
        }
        if visitors.customerCount == 0 { self.visitors = nil }
    }

    /// Converts every row of the visitors' engine, on which it is called, to new rules.
    ///
    /// `newExpiry` maps the time at which a visitor would have been forgotten to the new time, or to nil to forget them
    /// at once. It is not used for a visitor with an unpaid order, whose lifetime does not depend on `keep`.
    private func convertRows(to new: Ruleset, newExpiry: (Int64) -> Int64?) {
        install(new, limits: limits)
        // Go backwards, because `forget` moves the last row into the gap.
        for ordinal in (0..<table.count).reversed() {
            let oldExpiry = table.row(ordinal).pointee.due
            let expiry = hasOrderEntries(ordinal) ? oldExpiry : newExpiry(oldExpiry)
            preserveForSnapshot(ordinal)
            catchUpVersion(ordinal, table.row(ordinal))
            if let expiry { setExpiry(of: ordinal, to: expiry) } else { forget(ordinal) }
        }
        // Every row is converted, so nothing is left for a sweep.
        sweep = nil
    }

    /// Removes the customers who have only clicks. Each becomes a visitor, unless their latest event is older than
    /// `keep` or the visitors have no room.
    private func clearCookies(under new: Ruleset, keep: Int64, at clock: Int64) {
        for ordinal in (0..<table.count).reversed() where hasOnlyClicks(ordinal) {
            let expiry = min(table.row(ordinal).pointee.lastEvent, clock) + keep
            if expiry > clock, let body = MovedCustomer(ordinal, of: self).body {
                _ = table.withID(ordinal) { openVisitors(new).addVisitor($0, body, until: expiry) }
            }
            forget(ordinal)
        }
    }

    /// Returns true if the customer has clicked, and has no order, refund, former id, attribute, open merge, or `@` in
    /// their id. Any of these would show that they are more than a cookie.
    package func hasOnlyClicks(_ ordinal: Int) -> Bool {
        let contents = table.row(ordinal).pointee.contents
        guard contents.contains(.activity), !contents.contains(.rolledUp), !formerIDs.contains(ordinal),
            !portraits.items(ordinal).contains(where: { $0.kind == .attribute }), !hasOrderEntries(ordinal)
        else { return false }
        return table.withID(ordinal) { id in !id.contains(UInt8(ascii: "@")) && suspensions[Array(id)] == nil }
    }

    /// Adds a state to the visitor with this id, who is created if necessary. Returns false if there is no room.
    /// Call it on the visitors' engine.
    func addVisitor(_ id: UnsafeRawBufferPointer, _ body: MovedCustomer.Body, until expiry: Int64) -> Bool {
        guard table.count < limits.customers, size < limits.bytes ?? .max else { return false }
        // Visitors take part in no playbook.
        var body = body
        body.playbookEntries = []
        body.waits = []
        let known = rowUnlessExpired(of: id, at: clock ?? body.clock)
        let ordinal = known ?? addCustomer(id, hash: table.hash(id), seenAt: body.firstSeen)
        preserveForSnapshot(ordinal)
        fill(ordinal, with: body, isNew: known == nil)
        setExpiry(of: ordinal, to: expiry)
        return true
    }
}

extension Ruleset {
    /// Returns true if these rules turn `visitors.clear` on.
    package func clearsCustomers(after old: Ruleset) -> Bool {
        visitors?.clears == true && old.visitors?.clears != true
    }

    /// Returns true if both rules store clicks and attributes in the same way, so that no visitor needs converting.
    fileprivate func storesVisits(like other: Ruleset) -> Bool {
        schema == other.schema && zone == other.zone && edition == other.edition
            && constants.halfLife0 == other.constants.halfLife0 && constants.halfLife1 == other.constants.halfLife1
    }
}
