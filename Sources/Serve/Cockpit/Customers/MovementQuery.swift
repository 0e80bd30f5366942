// Selects the customers who changed rung in the last few days, by origin and destination.
import Engine
import History
import Model
import Rules

struct MovementQuery: Hashable, Sendable {
    var days: Int64
    /// The ladder's name. If nil, the first ladder is used.
    var ladder: String?
    var from: HistoryStore.Origin
    /// The destination rung. If nil, any rung matches.
    var to: String?

    /// The maximum number of days that a query can look back.
    private static let mostDays: Int64 = 400
    /// The values of `from` that do not name a rung.
    private static let (newcomers, others) = ("none", "any")

    init(days: Int64, ladder: String?, from: HistoryStore.Origin, to: String?) {
        (self.days, self.ladder, self.from, self.to) = (days, ladder, from, to)
    }

    /// Parses the parameters `moved`, `on`, `from` and `to`. Returns nil if the request has none of them.
    init?(_ parameters: [String: String]) throws(Problem) {
        func given(_ name: String) -> String? { parameters[name].flatMap { $0.isEmpty ? nil : $0 } }
        guard let text = given("moved") else {
            if let name = ["on", "from", "to"].first(where: { given($0) != nil }) {
                throw Problem(
                    400, "missing parameter", "'\(name)' requires 'moved', a number of days such as 30d",
                    parameter: name)
            }
            return nil
        }
        guard text.hasSuffix("d"), let days = Int64(text.dropLast()), days > 0, days <= MovementQuery.mostDays else {
            throw .unknown("moved", text, "expected a number of days up to \(MovementQuery.mostDays)d, such as 30d")
        }
        let from: HistoryStore.Origin =
            switch given("from") {
            case nil: .anywhere
            case MovementQuery.newcomers?: .nowhere
            case MovementQuery.others?: .somewhere
            case let name?: .rung(name)
            }
        self.init(days: days, ladder: given("on"), from: from, to: given("to"))
    }

    /// Writes the query as an object of its request parameters.
    static func write(_ question: MovementQuery?, to json: JSONWriter) {
        guard let question else { return json.text("moved", nil) }
        json.object("moved") {
            json.text("moved", "\(question.days)d")
            if let ladder = question.ladder { json.text("on", ladder) }
            switch question.from {
            case .anywhere: break
            case .nowhere: json.text("from", newcomers)
            case .somewhere: json.text("from", others)
            case .rung(let name): json.text("from", name)
            }
            if let to = question.to { json.text("to", to) }
        }
    }

    /// Returns the sorted ids of the matching customers.
    func customers(_ past: HistoryQueries, _ census: CustomerAggregates) throws(Problem) -> [[UInt8]] {
        let names = census.rules.ladders.map(\.source.name)
        guard let ladder = ladder ?? names.first else { throw Problem(404, "no ladder is configured") }
        if !names.contains(ladder) { throw .unknown("on", ladder, "expected one of \(names.joined(separator: ", "))") }
        let after = census.rules.zone.end(of: census.today - days)
        do throws(DatabaseFailure) {
            return try past.store.customers(on: ladder, after: after, from: from, to: to)
        } catch { throw .history(error) }
    }
}

/// The customers that a query has to scan.
enum Candidates: Sendable {
    case all
    case listed([[UInt8]])

    /// Returns the number of candidates to scan in one shard.
    func count(_ reader: CustomerReader) -> Int {
        switch self {
        case .all: reader.customerCount
        case .listed(let ids): ids.count
        }
    }

    /// Returns the ordinal of the candidate at `index`, or nil if that customer belongs to another shard.
    @inline(__always)
    func ordinal(_ place: Int, _ reader: CustomerReader) -> Int? {
        switch self {
        case .all: place
        case .listed(let ids): ids[place].withUnsafeBytes { reader.ordinal(of: $0) }
        }
    }
}

extension Problem {
    static func history(_ failure: DatabaseFailure) -> Problem {
        Problem(500, "the history cannot be read", failure.text)
    }
}
