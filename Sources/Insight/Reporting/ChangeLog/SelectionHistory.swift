// The past of the customers who match a filter today. The stored daily counts cover all customers, so it works
// backwards from today's counts by undoing these customers' moves.
import Engine
import History
import Model
import Rules
import Synchronization

package final class SelectionHistory: Sendable {
    let shop: HistoryQueries
    package let members: HistoryStore.Members
    private let aggregates: CustomerAggregates
    private let calendar: ChangeCalendar
    /// For each ladder, the present counts and those at the end of yesterday.
    private let today: [HistoryStore.Counts]
    private let yesterday: [HistoryStore.Counts]
    /// For each ladder, the counts at the end of each day, as far back as they were needed.
    private let counts: Mutex<[[Int64: HistoryStore.Counts]]>
    private let crossings = ResultCache<[Int64]>()

    /// With a restatement, `shop` must be its history.
    package init(
        _ aggregates: CustomerAggregates, ids: Set<Digest>, _ shop: HistoryQueries, restatement: Restatement?
    ) throws(DatabaseFailure) {
        let members = try shop.store.members { ids.contains(Digest(of: $0)) }
        calendar = try ChangeCalendar(aggregates.rules.zone, shop.store)
        let midnight = calendar.end(of: aggregates.today - 1)
        let today = aggregates.ladders.indices.map { restatement?.counts(of: ids, on: $0) ?? aggregates.counts($0) }
        self.today = today
        var yesterday = today
        for (index, ladder) in aggregates.rules.ladders.enumerated() {
            yesterday[index].undo(try shop.store.moves(on: ladder.source.name, after: midnight, of: members))
        }
        (self.aggregates, self.members, self.shop, self.yesterday) = (aggregates, members, shop, yesterday)
        counts = Mutex(yesterday.map { _ in [:] })
    }

    /// Counts are unknown before the oldest stored change, and before an import that moved customers without events.
    func firstCountedDay(on ladder: Int) throws(DatabaseFailure) -> Int64? {
        guard try shop.countsLikeToday(on: ladder, aggregates.rules),
            let first = try shop.firstDayWithMoves(on: aggregates.rules.ladders[ladder].source.name)
        else { return nil }
        return max(first, try shop.store.lastJumpDay().map { $0 - 1 } ?? .min)
    }

    func rungCounts(on ladder: Int, _ day: Int64) throws(DatabaseFailure) -> HistoryStore.Counts? {
        if day == aggregates.today { return today[ladder] }
        guard day < aggregates.today, try day >= firstCountedDay(on: ladder) ?? .max else { return nil }
        let name = aggregates.rules.ladders[ladder].source.name
        return try counts.withLock { counts throws(DatabaseFailure) in
            if counts[ladder][day] == nil {
                let missing = try shop.store.missingRungCounts(
                    on: name, in: day..<aggregates.today, from: yesterday[ladder], known: counts[ladder], of: members,
                    endOf: calendar.end)
                counts[ladder].merge(missing.counts) { known, _ in known }
            }
            return counts[ladder][day]?.mapValues { max(0, $0) }
        }
    }

    /// The count of a period that begins before `firstCountedDay` is incomplete.
    func count(_ crossing: HistoryStore.Crossing, in periods: [DayRange]) throws(DatabaseFailure) -> [DayRange: Int64] {
        let spans = periods.map(calendar.bounds).map { HistoryStore.CrossingPeriod(after: $0, until: $1) }
        let found = try crossings.value("\(crossing) \(periods)", requiresFresh: false) { () throws(DatabaseFailure) in
            try shop.store.count(crossing, in: spans, of: members)
        }
        return Dictionary(zip(periods, found)) { $1 }
    }
}
