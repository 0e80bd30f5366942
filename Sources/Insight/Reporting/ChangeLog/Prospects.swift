// Keeps prospects, the customers without an order, out of a ladder's figures. A first order need not change a rung, so
// events do not show when a prospect became a buyer. The history therefore takes that time from the state.
import Engine
import History
import Rules

extension Ruleset {
    /// Returns whom the figures of a ladder count.
    package func basis(of ladder: Int) -> CountingBasis {
        inputs(of: ladders[ladder]).readsOnlyClicks ? .everyone : .buyers
    }

    /// Returns the rungs whose sizes leave out prospects, although the rules may put some there.
    package func rungsOfBuyers(on ladder: Int) -> [String] {
        basis(of: ladder) == .buyers ? ladders[ladder].source.rungs.filter { !$0.isForProspects }.map(\.name) : []
    }

    /// Returns the name of a ladder's days that were counted on the other basis, as those of 0.3.0 were.
    package func archive(of ladder: Int) -> String { basis(of: ladder).other.archived(ladders[ladder].source.name) }
}

extension LadderSource.Rung {
    /// Whether the rung's name or rule says that it is not meant for buyers.
    package var isForProspects: Bool {
        let rule = (rule ?? "").filter { !$0.isWhitespace }
        return name.hasPrefix("prospect")
            || !rule.contains("|") && rule.split(separator: "&").contains("orders_total==0")
    }
}

extension CustomerReader {
    /// Returns the time until which an id was a prospect, or nil if it is no customer of this shard.
    func prospectUntil(_ id: [UInt8]) -> Int64? {
        guard let ordinal = id.withUnsafeBytes(ordinal(of:)), !isBeingMerged(ordinal) else { return nil }
        let features = features(ordinal)
        if features.ordersTotal == 0 { return HistoryStore.stillProspect }
        return eventTimes(of: ordinal).first < features.firstOrder ? features.firstOrder : HistoryStore.neverProspect
    }
}

extension HistoryStore {
    /// Updates the prospects from the state. Returns false if a shard is unavailable.
    package func updateProspects(from shards: AllShards) throws(DatabaseFailure) -> Bool {
        try updateProspects { ids in
            let parts = try? shards.scan { engine, _ in ids.map(CustomerReader(engine).prospectUntil) }
            return parts.map { parts in ids.indices.map { index in parts.lazy.compactMap { $0[index] }.first } }
        }
    }

    /// Records the prospects of a history that was replayed from files.
    package func recordProspects(of shards: FollowedShards, _ rules: Ruleset) throws(DatabaseFailure) {
        _ = try updateProspects(from: AllShards(shards))
        for (index, ladder) in rules.ladders.enumerated() {
            _ = try setBasis(rules.basis(of: index), of: ladder.source.name, hasProspects: false)
        }
    }
}

extension HistoryQueries {
    /// Returns false while a ladder's stored days count other customers than today does, as just after an upgrade.
    func countsLikeToday(on ladder: Int, _ rules: Ruleset) throws(DatabaseFailure) -> Bool {
        try store.basis(of: rules.ladders[ladder].source.name).map { $0 == rules.basis(of: ladder) } ?? true
    }

    /// Returns the stored rung counts of those of `days` that can be compared with today's.
    func rungCounts(
        on ladder: Int, _ rules: Ruleset, _ days: [Int64]
    ) throws(DatabaseFailure) -> [Int64: HistoryStore.Counts] {
        try countsLikeToday(on: ladder, rules) ? store.rungCounts(on: rules.ladders[ladder].source.name, days) : [:]
    }

    /// Returns the first day that has rung counts on either basis.
    func firstCountedDay(on ladder: Int, _ rules: Ruleset) throws(DatabaseFailure) -> Int64? {
        try [rules.ladders[ladder].source.name, rules.archive(of: ladder)].map(store.firstDayWithRungCounts)
            .compactMap(\.self).min()
    }
}

extension CustomerAggregates {
    package var prospects: Int { customers - ordered }

    /// Returns the number of customers whom a ladder counts.
    func counted(on ladder: Int) -> Int { ladders[ladder].reduce(0) { $0 + $1.customers } }

    /// Limits a condition to the customers whom a ladder counts in this report.
    func counted(_ condition: String, on ladder: Int) -> String {
        narrowed(
            prospects > 0 && rules.basis(of: ladder) == .buyers
                ? "\(condition) && \(RuleExpression.hasOrder)" : condition)
    }

    /// Returns the rule that selects the customers who are counted on a rung.
    func members(of rung: String, on ladder: Int) -> String {
        counted(RuleExpression.isOn(rules.ladders[ladder].source.name, rung), on: ladder)
    }

    /// Writes the numbers of prospects and visitors. No filter applies to visitors, so a filtered report lacks them.
    func writeNonBuyers(to json: JSONWriter) {
        json.object("prospects") {
            json.number("customers", Int64(prospects))
            json.number("returned_everything", Int64(returnedEverything))
            json.string("where", narrowed("orders_total == 0"))
        }
        json.number("visitors", filter == nil ? Int64(visitors) : nil)
    }
}
