// Selects the customers who recently changed rung (segment) on a ladder (segmentation), by their old and new rung.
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
    private static let maxDays: Int64 = 400
    /// The values of `from` that do not name a rung.
    private static let (newCustomers, existingCustomers) = ("none", "any")

    init(days: Int64, ladder: String?, from: HistoryStore.Origin, to: String?) {
        (self.days, self.ladder, self.from, self.to) = (days, ladder, from, to)
    }

    /// Parses the parameters `moved`, `on`, `from` and `to`. Returns nil if the request has none of them.
    init?(_ parameters: [String: String]) throws(Problem) {
        func parameter(_ name: String) -> String? { parameters[name].flatMap { $0.isEmpty ? nil : $0 } }
        guard let text = parameter("moved") else {
            if let name = ["on", "from", "to"].first(where: { parameter($0) != nil }) {
                throw Problem(
                    400, "missing parameter", "'\(name)' requires 'moved', a number of days such as 30d",
                    parameter: name)
            }
            return nil
        }
        guard text.hasSuffix("d"), let days = Int64(text.dropLast()), days > 0, days <= MovementQuery.maxDays else {
            throw .invalidParameter(
                "moved", text, "expected a number of days up to \(MovementQuery.maxDays)d, such as 30d")
        }
        let from: HistoryStore.Origin =
            switch parameter("from") {
            case nil: .unrestricted
            case MovementQuery.newCustomers?: .noRung
            case MovementQuery.existingCustomers?: .anyRung
            case let name?: .rung(name)
            }
        self.init(days: days, ladder: parameter("on"), from: from, to: parameter("to"))
    }

    /// Writes the query as an object of its request parameters.
    static func write(_ query: MovementQuery?, to json: JSONWriter) {
        guard let query else { return json.string("moved", nil) }
        json.object("moved") {
            json.string("moved", "\(query.days)d")
            if let ladder = query.ladder { json.string("on", ladder) }
            switch query.from {
            case .unrestricted: break
            case .noRung: json.string("from", newCustomers)
            case .anyRung: json.string("from", existingCustomers)
            case .rung(let name): json.string("from", name)
            }
            if let to = query.to { json.string("to", to) }
        }
    }

    /// Returns the sorted ids of the matching customers.
    func customers(_ history: HistoryQueries, _ aggregates: CustomerAggregates) throws(Problem) -> [[UInt8]] {
        let names = aggregates.rules.ladders.map(\.source.name)
        guard let ladder = ladder ?? names.first else { throw Problem(404, "no ladder is configured") }
        if !names.contains(ladder) {
            throw .invalidParameter("on", ladder, "expected one of \(names.joined(separator: ", "))")
        }
        let after = aggregates.rules.zone.end(of: aggregates.today - days)
        do throws(DatabaseFailure) {
            return try history.store.customers(on: ladder, after: after, from: from, to: to)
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
    func ordinal(_ index: Int, _ reader: CustomerReader) -> Int? {
        switch self {
        case .all: index
        case .listed(let ids): ids[index].withUnsafeBytes { reader.ordinal(of: $0) }
        }
    }
}

extension Problem {
    static func history(_ failure: DatabaseFailure) -> Problem {
        Problem(500, "the history cannot be read", failure.text)
    }
}
