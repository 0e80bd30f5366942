// Who changed his rung within some days, from where and to where.
import Engine
import History
import Model
import Rules

struct MovementQuery: Hashable, Sendable {
    var days: Int64
    /// nil: the first.
    var ladder: String?
    var from: HistoryStore.Origin
    /// nil: any.
    var to: String?

    /// How far back it may be asked.
    private static let mostDays: Int64 = 400
    /// Words for origins that are no rung.
    private static let (newcomers, others) = ("none", "any")

    init(days: Int64, ladder: String?, from: HistoryStore.Origin, to: String?) {
        (self.days, self.ladder, self.from, self.to) = (days, ladder, from, to)
    }

    /// nil if nobody asks for it. Reads `moved`, `on`, `from` and `to`.
    init?(_ parameters: [String: String]) throws(Problem) {
        func given(_ name: String) -> String? { parameters[name].flatMap { $0.isEmpty ? nil : $0 } }
        guard let text = given("moved") else {
            if let name = ["on", "from", "to"].first(where: { given($0) != nil }) {
                throw Problem(
                    400, "a parameter is missing", "'\(name)' wants 'moved' too: within how many days, such as 30d",
                    parameter: name)
            }
            return nil
        }
        guard text.hasSuffix("d"), let days = Int64(text.dropLast()), days > 0, days <= MovementQuery.mostDays else {
            throw .unknown("moved", text, "write a number of days up to \(MovementQuery.mostDays)d, such as 30d")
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

    /// As its parameters.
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

    /// Their ids, in order.
    func customers(_ past: HistoryQueries, _ census: CustomerAggregates) throws(Problem) -> [[UInt8]] {
        let names = census.rules.ladders.map(\.source.name)
        guard let ladder = ladder ?? names.first else { throw Problem(404, "there is no ladder") }
        if !names.contains(ladder) { throw .unknown("on", ladder, "there are \(names.joined(separator: ", "))") }
        let after = census.rules.zone.end(of: census.today - days)
        do throws(DatabaseFailure) {
            return try past.store.customers(on: ladder, after: after, from: from, to: to)
        } catch { throw .history(error) }
    }
}

/// Whom a question goes through.
enum Candidates: Sendable {
    case all
    case listed([[UInt8]])

    /// Places to go through in one shard.
    func count(_ reader: CustomerReader) -> Int {
        switch self {
        case .all: reader.customerCount
        case .listed(let ids): ids.count
        }
    }

    /// nil: he is of another shard.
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
