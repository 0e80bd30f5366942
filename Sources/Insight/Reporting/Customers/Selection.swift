// Decides which of a shard's customers a query selects. Lists, exports, portraits and campaigns all use this filter.
import Engine
import Rules
import Worker

/// A selection is valid only while its shard is being queried.
package struct Selection {
    package let reader: CustomerReader
    private let consent: CustomerReader?
    private let search: (matcher: SearchMatcher, fields: PortraitFields)?
    private let foundByLink: Set<[UInt8]>
    private let orders: OrderFilter?
    private let hasFilters: Bool
    private let hasCondition: Bool

    package init(_ criteria: CustomerQuery, _ shard: ShardView, _ display: DisplayFit) throws(Problem) {
        let query = try criteria.compiled(for: shard, display)
        reader = CustomerReader(shard, query)
        consent = criteria.isContactable ? reader : nil
        search = criteria.search.map {
            (SearchMatcher($0), PortraitFields(query.rules, showsContacts: criteria.showsContacts))
        }
        (orders, foundByLink) = (criteria.orders, criteria.foundByLink)
        hasFilters = criteria.isContactable || criteria.search != nil || criteria.orders != nil
        hasCondition = criteria.source.condition != nil
    }

    @inline(__always)
    package func contains(_ ordinal: Int) -> Bool {
        if reader.awaitsFirstDecision(ordinal) || hasFilters && passesFilters(ordinal) != true { return false }
        return !hasCondition || reader.query.matches(reader.features(ordinal))
    }

    /// Calls `body` for each selected candidate. Returns the number of customers who lack orders that the query reads.
    /// That includes those who do not match, because the missing orders may be the reason.
    @inline(__always) @discardableResult
    func forEach(
        of candidates: Candidates, _ isDisconnected: () -> Bool, _ body: (_ ordinal: Int, Features) -> Void
    ) throws(Problem) -> Int {
        let query = reader.query
        var incomplete = 0
        for index in 0..<candidates.count(reader) {
            if isAbandoned(at: index, isDisconnected) { throw .disconnected }
            guard let ordinal = candidates.ordinal(index, reader) else { continue }
            let verdict = hasFilters ? passesFilters(ordinal) : true
            if verdict == nil { incomplete += 1 }
            if verdict != true { continue }
            let features = reader.features(ordinal)
            if reader.hasIncompleteWindow(ordinal) { incomplete += 1 }
            if query.matches(features) { body(ordinal, features) }
        }
        return incomplete
    }

    /// Tests everything except the rule. Returns nil if the result depends on rolled-up orders.
    private func passesFilters(_ ordinal: Int) -> Bool? {
        guard consent?.mayContact(ordinal) != false, matchesSearch(ordinal) else { return false }
        guard let orders else { return true }
        return orders.matches(ordinal, reader)
    }

    private func matchesSearch(_ ordinal: Int) -> Bool {
        guard let (matcher, fields) = search else { return true }
        return reader.withID(ordinal) { matcher.matches($0, isID: true) }
            || reader.formerIDs(of: ordinal).contains { id in id.withUnsafeBytes { matcher.matches($0, isID: true) } }
            || !foundByLink.isEmpty && foundByLink.contains(reader.id(of: ordinal))
            || fields.hasContacts && fields.hasContact(matching: matcher, reader.portrait(of: ordinal))
    }
}
