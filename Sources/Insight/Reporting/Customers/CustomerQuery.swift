// The parameters of a customer query: a rule, a search text, an order date filter, a sort order and a sum.
import Engine
import Rules
import Worker

package struct CustomerQuery: Sendable, Hashable {
    package var source = Query.Source()
    var search: SearchText?
    /// The customers whom the search finds by an id or an address that only the intake knows.
    var foundByLink: Set<[UInt8]> = []
    /// Whether contacts (personal data such as names) are searched and included in rows. This flag is part of every
    /// cache key.
    var showsContacts = false
    /// Whether to select only the customers who may be contacted.
    package var isContactable = false
    var orders: OrderFilter?
    var isDescending = false
    /// Whether to sort by id, regardless of `source`.
    var sortsByID = true
    /// Whether to sort by the change in revenue between the two periods of `split`.
    var sortsByChange = false
    /// Whether to sort by revenue at risk. Each row then has that amount, and it is the default sum.
    var sortsByRisk = false

    /// Parses the parameters `where`, `q`, `sort` and `sum`.
    package init(_ parameters: [String: String]) {
        source.condition = CustomerQuery.trimmed(parameters["where"])
        source.sum = CustomerQuery.trimmed(parameters["sum"])
        search = CustomerQuery.trimmed(parameters["q"]).map(SearchText.init)
        guard var order = CustomerQuery.trimmed(parameters["sort"]) else { return }
        if order.hasPrefix("-") {
            isDescending = true
            order.removeFirst()
        }
        if order == "customer_id" { return }
        (sortsByID, sortsByRisk) = (false, order == "revenue_at_risk")
        source.order = sortsByRisk ? "churn_risk * spend(\(YearlySpend.days)d)" : order
    }

    /// Parses all parameters, including `contactable` and those of `OrderFilter`.
    package init(_ parameters: [String: String], showsContacts: Bool) throws(Problem) {
        self.init(parameters)
        self.showsContacts = showsContacts
        if let value = parameters["contactable"] {
            guard value == "1" else { throw .invalidParameter("contactable", value, "expected 1") }
            isContactable = true
        }
        orders = try OrderFilter(parameters)
        if orders?.split != nil && source.order == "split_change" { (source.order, sortsByChange) = (nil, true) }
    }

    /// Returns the query with a search that also covers these links. That scans them all, so ask a cache first.
    package func searching(_ links: LinkedIDs?) -> CustomerQuery {
        guard showsContacts, let links, let matcher = search.map(SearchMatcher.init) else { return self }
        var query = self
        query.foundByLink = links.customers { $0.withUnsafeBytes { matcher.matches($0, isID: true) } }
        return query
    }

    /// Returns the string without surrounding whitespace, or nil if nothing is left.
    package static func trimmed(_ text: String?) -> String? {
        guard let text else { return nil }
        var rest = Substring(text)
        while let first = rest.first, first.isWhitespace { rest.removeFirst() }
        while let last = rest.last, last.isWhitespace { rest.removeLast() }
        return rest.isEmpty ? nil : String(rest)
    }

    /// Compiles the query for one shard. Scoring slows a scan, so the display-only churn model and statistics are used
    /// only if the query reads them.
    func compiled(for shard: ShardView, _ display: DisplayFit) throws(Problem) -> Query {
        let rules = display.rules(for: shard)
        let query = try compiled(for: rules)
        return query.readsFit || rules === shard.engine.rules ? query : try compiled(for: shard.engine.rules)
    }

    /// Compiles the query. Throws if the query is not valid for these rules.
    package func compiled(for rules: Ruleset) throws(Problem) -> Query {
        do throws(Query.Problem) { return try Query(source, against: rules) } catch {
            let parameter = ["condition": "where", "order": "sort"][error.part.rawValue] ?? error.part.rawValue
            let prefixLength = parameter == "sort" && isDescending ? 1 : 0
            throw Problem(
                422, "invalid query", error.problem.message, parameter: parameter,
                offset: error.problem.offset + prefixLength, cause: error.problem.cause)
        }
    }

    /// Returns the customer's orders in the two periods of `split`, or nil if there is no split or they are unknown.
    func purchases(_ ordinal: Int, _ reader: CustomerReader) -> OrderBreakdown.Purchases? {
        guard let periods = orders?.split?.periods else { return nil }
        let found = OrderBreakdown.purchases(of: ordinal, reader, periods)
        return found.hasRolledUp && !reader.hasOrderArchive ? nil : found
    }

    /// Returns the customer's sort key. Smaller keys come first, and customers without a value come last.
    func sortKey(_ ordinal: Int, _ reader: CustomerReader, _ features: Features) -> Int64 {
        let value: Int64? =
            sortsByChange
            ? purchases(ordinal, reader).map { Int64(clamping: $0.difference) }
            : reader.query.order?.measure(features, reader.query.constants)
        guard let value else { return sortsByID ? 0 : .max }
        return isDescending ? -max(value, -.max) : min(value, .max - 1)
    }
}
