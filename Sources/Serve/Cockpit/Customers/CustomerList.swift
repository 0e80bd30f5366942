// Customers whom a question selects: how many there are, what something comes to, and the first of them.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// An answer that pages are taken from.
struct CustomerList: Sendable {
    var standpoint: Standpoint
    var total = 0
    var sum: Int128?
    /// Digits of the sum behind its point.
    var sumDigits = 0
    var rows: [[UInt8]] = []
    var head: [UInt8] = []
}

/// Goes through all shards for one question.
final class CustomerSearch: @unchecked Sendable {
    private let wanted: CustomerQuery
    private let format: RowFormat
    private let most: Int
    private let isGone: @Sendable () -> Bool
    private let ranking: Ranking
    private let candidates: Candidates
    // Guarded by the lock.
    private let lock = ConditionLock()
    private var total = 0
    private var sum: Int128 = 0
    private var refusal: Problem?
    /// Of one of the shards; the others' are the same, but while a new version comes into force.
    private var question: Query?

    /// `most`: of the first so many the rows are kept.
    init(
        _ wanted: CustomerQuery, of candidates: Candidates, _ format: RowFormat, most: Int,
        isGone: @escaping @Sendable () -> Bool
    ) {
        (self.wanted, self.candidates, self.format, self.most, self.isGone) = (wanted, candidates, format, most, isGone)
        ranking = Ranking(most: most, wanted.isByID && wanted.isDescending ? .descending : .ascending)
    }

    /// Customers between two looks whether somebody still waits.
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

    /// On the thread of the shard's follower.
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
    /// Digits behind the point of what it measures.
    func digits(_ rules: Ruleset) -> Int {
        switch unit {
        case .number: 6
        case .money: rules.currencyExponent
        case .duration, .text, .boolean: 0
        }
    }
}

extension Problem {
    /// No shard is there yet.
    static func nobodyAnswers(_ shards: FollowedShards) -> Problem {
        let all = shards.status.flatMap(\.shards)
        return Problem(503, "recovering", shards.problem) { json in
            json.number("restored", all.reduce(0) { $0 + Int64($1.customers) })
            json.text("customers", nil)
        }
    }
}
