// Finds the customers that match a query, and returns their count, the requested sum and the first rows.
import Engine
import Rules
import Worker

/// A query result from which pages are served.
package struct CustomerList: Sendable {
    package var metadata: QueryMetadata
    package var caveats: Caveats
    package var total = 0
    package var sum: Int128?
    /// The number of decimal places in the sum.
    package var sumDigits = 0
    package var rows: [Ranking.Row] = []
    package var header: [UInt8] = []
}

/// Runs one query on all shards.
package struct CustomerSearch {
    let criteria: CustomerQuery
    let candidates: Candidates
    let display: DisplayFit
    let format: RowFormat
    let isDisconnected: @Sendable () -> Bool
    /// True if the client loads the current state before it starts to consume events. Such a client needs to know which
    /// open warnings are muted. A muted warning was raised by backfill, and will never get a `resolved` event.
    var isInitialLoad = false

    package init(
        criteria: CustomerQuery, candidates: Candidates, display: DisplayFit, format: RowFormat,
        isDisconnected: @escaping @Sendable () -> Bool, isInitialLoad: Bool = false
    ) {
        (self.criteria, self.candidates, self.display) = (criteria, candidates, display)
        (self.format, self.isDisconnected, self.isInitialLoad) = (format, isDisconnected, isInitialLoad)
    }

    package var idOrder: IDOrder { criteria.sortsByID && criteria.isDescending ? .descending : .ascending }

    package func run(_ shards: FollowedShards, keeping kept: Ranking.Kept) throws(Problem) -> CustomerList {
        let ranking = Ranking(kept, idOrder)
        var (list, metadata) = try shards.reduce { shard throws(Problem) in
            try search(shard, ranking)
        } merge: { list, part in
            list.total += part.total
            list.sum? += part.sum ?? 0
            list.caveats.incompleteCustomers += part.caveats.incompleteCustomers
        }
        list.metadata = metadata
        list.rows = ranking.rows
        return list
    }

    private func search(_ shard: ShardView, _ ranking: Ranking) throws(Problem) -> CustomerList {
        let selection = try Selection(criteria, shard, display)
        let (reader, query) = (selection.reader, selection.reader.query)
        let (scores, keepsRows) = (ScoredReader(shard, display).scores, ranking.limit > 0)
        var (total, incompleteScores, sum) = (0, 0, Int128(0))
        let rows = try rows(of: shard)
        let sumsRisk = criteria.sortsByRisk && query.sum == nil
        var top = ShardRanking(shard, rows, for: ranking)
        let incomplete = try selection.forEach(of: candidates, isDisconnected) { ordinal, features in
            total += 1
            if let value = query.sum?.measure(features, query.constants) { sum += Int128(value) }
            if sumsRisk { sum += Int128(YearlySpend(of: ordinal, reader, scores: features).expectedLoss ?? 0) }
            guard keepsRows else { return }
            // The scores in a row use their own window.
            if scores.hasIncompleteWindow(ordinal) && !reader.hasIncompleteWindow(ordinal) { incompleteScores += 1 }
            top.add(ordinal, key: criteria.sortKey(ordinal, reader, features))
        }
        top.finish()
        return CustomerList(
            metadata: QueryMetadata(shardCount: 0),
            caveats: Caveats(display, readsModel: query.readsModel, incompleteCustomers: incomplete + incompleteScores),
            total: total, sum: query.sum == nil && !sumsRisk ? nil : sum,
            sumDigits: query.sum?.digits(query.rules) ?? (sumsRisk ? query.rules.currencyExponent : 0),
            header: rows.header)
    }

    func rows(of shard: ShardView) throws(Problem) -> ShardRows {
        let selection = try Selection(criteria, shard, display)
        let writer = RowWriter(format, ScoredReader(shard, display), showsContacts: criteria.showsContacts)
        let exponent = selection.reader.query.rules.currencyExponent
        let names: [String] = criteria.orders?.split == nil ? [] : ["split_before", "split_now", "split_change"]
        // A table gets these columns only with their sort order, so that other exports keep their layout.
        return ShardRows(header: writer.header(criteria.sortsByChange ? names : [])) { ordinal, out in
            guard selection.contains(ordinal) else { return }
            let muted = isInitialLoad ? selection.reader.mutedWarnings(of: ordinal) : []
            if muted.isEmpty && names.isEmpty && !criteria.sortsByRisk { return writer.append(ordinal, to: out) }
            let purchases = criteria.purchases(ordinal, selection.reader)
            let sums: [Int128?] = [purchases?.before.revenue, purchases?.now.revenue, purchases?.difference]
            let amounts: [Int64?] = sums.map { sum in sum.map { Int64(clamping: $0) } }
            let cells = amounts.map { CellWriter.Cell.money($0, exponent) }
            func write(to json: JSONWriter) {
                if !muted.isEmpty { json.strings("muted_warnings", muted) }
                for (name, amount) in zip(names, amounts) { json.money(name, amount, exponent: exponent) }
                guard criteria.sortsByRisk else { return }
                let spend = YearlySpend(of: ordinal, selection.reader, scores: selection.reader.features(ordinal))
                json.money("revenue_at_risk", spend.expectedLoss, exponent: exponent)
            }
            writer.append(ordinal, to: out, fields: write, cells: criteria.sortsByChange ? cells : [])
        }
    }
}

extension Query.Value {
    /// Returns the number of decimal places in this value.
    func digits(_ rules: Ruleset) -> Int {
        switch unit {
        case .number: 6
        case .money: rules.currencyExponent
        case .duration, .text, .boolean: 0
        }
    }
}

/// Returns true if a scan should stop because its client has gone. The connection is checked only at every 8,192nd
/// customer.
@inline(__always)
func isAbandoned(at index: Int, _ isDisconnected: () -> Bool) -> Bool { (index + 1) % 8_192 == 0 && isDisconnected() }

extension Problem {
    /// Ends a scan whose client has gone. The scan must fail, because its partial result would otherwise be cached.
    static var disconnected: Problem { Problem(503, "the client has disconnected") }

    package static var rulesAreChanging: Problem {
        Problem(503, "new rules are taking effect", "try again in a moment")
    }

    /// Returns the error for a request that arrives before any shard is available.
    package static func noShardsAvailable(_ shards: FollowedShards) -> Problem {
        let allShards = shards.status.flatMap(\.shards)
        return Problem(503, "recovering", shards.problem) { json in
            json.number("restored", allShards.reduce(0) { $0 + Int64($1.customers) })
            json.string("customers", nil)
        }
    }
}
