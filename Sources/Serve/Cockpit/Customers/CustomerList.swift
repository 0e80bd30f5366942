// Finds the customers that match a query, and returns their count, the requested sum and the first rows.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// A query result from which pages are served.
struct CustomerList: Sendable {
    var metadata: QueryMetadata
    var caveats: Caveats
    var total = 0
    var sum: Int128?
    /// The number of decimal places in the sum.
    var sumDigits = 0
    var rows: [[UInt8]] = []
    /// The customer id for each row.
    var ids: [[UInt8]] = []
    var header: [UInt8] = []
}

/// Runs one query on all shards.
final class CustomerSearch: @unchecked Sendable {
    private let criteria: CustomerQuery
    private let format: RowFormat
    private let limit: Int
    private let isDisconnected: @Sendable () -> Bool
    private let ranking: Ranking
    private let candidates: Candidates
    private let display: DisplayFit
    // The lock guards the properties below.
    private let lock = ConditionLock()
    private var total = 0
    private var sum: Int128 = 0
    private var incompleteCustomers = 0
    private var header: [UInt8] = []
    private var problem: Problem?
    /// The query as compiled for one of the shards. It is the same for all shards, except while a new rules version is
    /// taking effect.
    private var query: Query?

    /// Creates a search that keeps the rows of the first `limit` customers.
    init(
        _ criteria: CustomerQuery, of candidates: Candidates, _ display: DisplayFit, _ format: RowFormat, limit: Int,
        isDisconnected: @escaping @Sendable () -> Bool
    ) {
        (self.criteria, self.candidates, self.format, self.limit, self.isDisconnected) = (
            criteria, candidates, format, limit, isDisconnected
        )
        self.display = display
        ranking = Ranking(limit: limit, criteria.sortsByID && criteria.isDescending ? .descending : .ascending)
    }

    func run(_ shards: FollowedShards) throws(Problem) -> CustomerList {
        let metadata = shards.query { [self] in search($0) }
        return try lock.withLock { () -> Result<CustomerList, Problem> in
            if let problem { return .failure(problem) }
            guard let query else { return .failure(.noShardsAvailable(shards)) }
            let caveats = Caveats(display, readsModel: query.readsModel, incompleteCustomers: incompleteCustomers)
            var list = CustomerList(metadata: metadata, caveats: caveats, total: total)
            if let value = query.sum {
                list.sum = sum
                list.sumDigits = value.digits(query.rules)
            }
            list.rows = ranking.rows.map(\.text)
            list.ids = ranking.rows.map(\.id)
            list.header = header
            return .success(list)
        }.get()
    }

    /// Scans one shard. It runs on the thread that keeps the shard's replica up to date.
    private func search(_ shard: ShardView) {
        let query: Query
        do throws(Problem) { query = try criteria.compiled(for: shard, display) } catch {
            return lock.withLock { problem = error }
        }
        let scored = ScoredReader(shard, display)
        let reader = CustomerReader(shard.engine, query, at: shard.asOf ?? 0)
        var (matchCount, incompleteCount, sum) = (0, 0, Int128(0))
        var top = ShardRanking(reader, limit: limit, ranking.idOrder, cutoff: ranking.cutoff)
        let matchesSearch = criteria.searchFilter(reader)
        for index in 0..<candidates.count(reader) {
            if isAbandoned(at: index, isDisconnected) {
                return lock.withLock { problem = .disconnected }
            }
            guard let ordinal = candidates.ordinal(index, reader) else { continue }
            if matchesSearch?(ordinal) == false { continue }
            if let orders = criteria.orders {
                let verdict = orders.matches(ordinal, reader)
                if verdict == nil { incompleteCount += 1 }
                if verdict != true { continue }
            }
            let features = reader.features(ordinal)
            let matches = query.matches(features)
            // Count the customer as incomplete if the query's time window lacks some of their orders. Do so even if
            // they do not match, because the missing orders may be the reason. The scores in a row use their own
            // window, so check that window as well.
            if reader.hasIncompleteWindow(ordinal) || matches && limit > 0 && scored.scores.hasIncompleteWindow(ordinal)
            {
                incompleteCount += 1
            }
            guard matches else { continue }
            matchCount += 1
            if let value = query.sum?.measure(features, query.constants) { sum += Int128(value) }
            if limit > 0 { top.add(ordinal, key: criteria.sortKey(query, features)) }
        }
        let writer = RowWriter(format, scored, showsContacts: criteria.showsContacts)
        let out = ByteBuffer(capacity: 1_024)
        let rows = top.finish().map { key, ordinal in
            out.removeAll()
            writer.append(ordinal, to: out)
            return Ranking.Row(key: key, id: reader.withID(ordinal) { [UInt8]($0) }, text: out.array)
        }
        ranking.merge(rows)
        lock.withLock {
            total += matchCount
            self.sum += sum
            incompleteCustomers += incompleteCount
            (self.query, header) = (query, writer.header())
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

    /// Returns the error for a request that arrives before any shard is available.
    static func noShardsAvailable(_ shards: FollowedShards) -> Problem {
        let allShards = shards.status.flatMap(\.shards)
        return Problem(503, "recovering", shards.problem) { json in
            json.number("restored", allShards.reduce(0) { $0 + Int64($1.customers) })
            json.string("customers", nil)
        }
    }
}
