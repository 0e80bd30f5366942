// The parameters of a customer query: a rule, a substring of the id, a sort order and a sum.
import Engine
import HTTPServer
import Model
import Rules

struct CustomerQuery: Sendable, Hashable {
    var source = Query.Source()
    /// A lower-case substring that the id must contain. If nil, any id matches.
    var idPart: [UInt8]?
    var isDescending = false
    /// Whether to sort by id, regardless of `source`.
    var isByID = true

    /// Parses the parameters `where`, `q`, `sort` and `sum`.
    init(_ parameters: [String: String]) {
        source.condition = CustomerQuery.filled(parameters["where"])
        source.sum = CustomerQuery.filled(parameters["sum"])
        idPart = CustomerQuery.filled(parameters["q"]).map { Array($0.utf8).map(CustomerQuery.lower) }
        guard var order = CustomerQuery.filled(parameters["sort"]) else { return }
        if order.hasPrefix("-") {
            isDescending = true
            order.removeFirst()
        }
        if order == "customer_id" { return }
        (source.order, isByID) = (order, false)
    }

    /// Returns the string without surrounding whitespace, or nil if nothing is left.
    private static func filled(_ text: String?) -> String? {
        guard let text else { return nil }
        var rest = Substring(text)
        while let first = rest.first, first.isWhitespace { rest.removeFirst() }
        while let last = rest.last, last.isWhitespace { rest.removeLast() }
        return rest.isEmpty ? nil : String(rest)
    }

    private static func lower(_ byte: UInt8) -> UInt8 { byte >= 0x41 && byte <= 0x5A ? byte + 0x20 : byte }

    /// Compiles the query. Throws if the query is not valid for these rules.
    func compiled(for rules: Ruleset) throws(Problem) -> Query {
        do throws(Query.Problem) { return try Query(source, to: rules) } catch {
            let parameter = ["condition": "where", "order": "sort"][error.part.rawValue] ?? error.part.rawValue
            let sign = parameter == "sort" && isDescending ? 1 : 0
            throw Problem(
                422, "invalid query", error.problem.message, parameter: parameter,
                offset: error.problem.offset + sign)
        }
    }

    func matches(_ id: UnsafeRawBufferPointer) -> Bool {
        guard let idPart else { return true }
        if id.count < idPart.count { return false }
        for start in 0...(id.count - idPart.count)
        where idPart.indices.allSatisfy({ CustomerQuery.lower(id[start + $0]) == idPart[$0] }) { return true }
        return false
    }

    /// Returns the customer's sort key. Smaller keys come first, and customers without a value come last.
    func key(_ question: Query, _ features: Features) -> Int64 {
        guard let value = question.order?.measure(features, question.constants) else { return isByID ? 0 : .max }
        return isDescending ? -max(value, -.max) : min(value, .max - 1)
    }
}
