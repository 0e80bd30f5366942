// Finds the customers that match a query, and returns their count, the requested sum and the first rows.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// A query result from which pages are served.
struct CustomerList: Sendable {
    var standpoint: Standpoint
    var total = 0
    var sum: Int128?
    /// The number of decimal places in the sum.
    var sumDigits = 0
    var rows: [[UInt8]] = []
    var head: [UInt8] = []
}

/// Runs one query on all shards.
final class CustomerSearch: @unchecked Sendable {
    private let wanted: CustomerQuery
    private let format: RowFormat
    private let most: Int
    private let isGone: @Sendable () -> Bool
    private let ranking: Ranking
    private let candidates: Candidates
    // The lock guards the properties below.
    private let lock = ConditionLock()
    private var total = 0
    private var sum: Int128 = 0
    private var refusal: Problem?
    /// The query as compiled for one of the shards. It is the same for all shards, except while a new rules version is
    /// taking effect.
    private var question: Query?

    /// Creates a search that keeps the rows of the first `limit` customers.
    init(
        _ wanted: CustomerQuery, of candidates: Candidates, _ format: RowFormat, most: Int,
        isGone: @escaping @Sendable () -> Bool
    ) {
        (self.wanted, self.candidates, self.format, self.most, self.isGone) = (wanted, candidates, format, most, isGone)
        ranking = Ranking(most: most, wanted.isByID && wanted.isDescending ? .descending : .ascending)
    }

    /// The number of customers to scan between two checks for a disconnected client.
    private static let stride = 8_192

    func run(_ shards: FollowedShards) throws(Problem) -> CustomerList {
        let standpoint = shards.ask { [self] in search($0) }
        return try lock.withLock { () -> Result<CustomerList, Problem> in
            if let refusal { return .failure(refusal) }
            guard let question else { return .failure(.nobodyAnswers(shards)) }
            var list = CustomerList(standpoint: standpoint, total: total)
            if let value = question.sum {
                list.sum = sum
                list.sumDigits = value.digits(question.rules)
            }
            list.rows = ranking.rows.map(\.text)
            list.head = RowWriter(format, question.rules).head()
            return .success(list)
        }.get()
    }

    private func question(for rules: Ruleset) -> Query? {
        lock.withLock {
            if refusal != nil { return nil }
            if let question, question.rules === rules { return question }
            do throws(Problem) {
                let compiled = try wanted.compiled(for: rules)
                question = compiled
                return compiled
            } catch {
                refusal = error
                return nil
            }
        }
    }

    /// Scans one shard. It runs on the thread of the shard's follower.
    private func search(_ shard: AskedShard) {
        guard let question = question(for: shard.engine.rules) else { return }
        let reader = CustomerReader(shard.engine, question, at: shard.instant ?? 0)
        var (found, sum) = (0, Int128(0))
        var first = ShardRanking(reader, most: most, ranking.ids, worst: ranking.worst)
        for place in 0..<candidates.count(reader) {
            if place % CustomerSearch.stride == CustomerSearch.stride - 1 && isGone() { return }
            guard let ordinal = candidates.ordinal(place, reader) else { continue }
            if wanted.idPart != nil && !reader.withID(ordinal, wanted.matches) { continue }
            let features = reader.features(ordinal)
            guard question.selects(features) else { continue }
            found += 1
            if let value = question.sum?.measure(features, question.constants) { sum += Int128(value) }
            if most > 0 { first.add(ordinal, key: wanted.key(question, features)) }
        }
        let writer = RowWriter(format, question.rules)
        let out = ByteBuffer(capacity: 1_024)
        let rows = first.finish().map { key, ordinal in
            out.removeAll()
            reader.withCustomer(ordinal) { writer.append($0, to: out) }
            return Ranking.Row(key: key, id: reader.withID(ordinal) { [UInt8]($0) }, text: out.array)
        }
        ranking.merge(rows)
        lock.withLock {
            total += found
            self.sum += sum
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

extension Problem {
    /// Returns the error for a request that arrives before any shard is available.
    static func nobodyAnswers(_ shards: FollowedShards) -> Problem {
        let all = shards.status.flatMap(\.shards)
        return Problem(503, "recovering", shards.problem) { json in
            json.number("restored", all.reduce(0) { $0 + Int64($1.customers) })
            json.text("customers", nil)
        }
    }
}
