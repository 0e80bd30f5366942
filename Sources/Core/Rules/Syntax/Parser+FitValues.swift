// Parses the values in a rule that are the same for all customers: today's date, and the values of the fit. The fit is
// learned from the shop's customers, and holds population statistics and a churn model with its prediction horizon.
import Model

extension Parser {
    /// The names that `parseFitValue` accepts.
    static let fitValueNames = ["horizon", "fitted", "percentile", "mean"]

    /// Compiles a fit value to a constant. Returns nil if `name` is not one of `fitValueNames`.
    mutating func parseFitValue(_ name: String, offset: Int) throws(RuleProblem) -> Int32? {
        switch name {
        case "fitted":
            reads.model = true
            return constantFromFit(scope.fit?.model != nil, offset: offset)
        case "horizon":
            reads.model = true
            return constant(scope.fit?.model.map { Exact($0.horizon) } ?? .absent, .number, offset: offset)
        case "percentile", "mean":
            if isInStatistic {
                throw RuleProblem(offset: offset, message: "a statistic cannot contain another statistic")
            }
            let statistic = try parseStatistic(name, offset: offset)
            if let query = scope.query, !query.statistics.contains(statistic.name) {
                throw RuleProblem(
                    offset: offset,
                    message:
                        "\(statistic.name) is not available: a query can only use the statistics that the rules use"
                )
            }
            reads.statistics.append(statistic)
            let value = scope.fit?.value(of: statistic, currencyExponent: scope.currencyExponent)
            return constant(value ?? .absent, statistic.type, offset: offset)
        default: return nil
        }
    }

    mutating func constantFromFit(_ holds: Bool, offset: Int) -> Int32 {
        var node = Node(holds ? .always : .never, .boolean, offset: offset)
        node.isConstantFromFit = true
        return append(node)
    }

    private mutating func parseStatistic(_ name: String, offset: Int) throws(RuleProblem) -> Statistic {
        let usage = name == "mean" ? "mean(orders(365d))" : "percentile(spend(365d), 80)"
        let opening = token.offset
        guard try consume("(") else {
            throw RuleProblem(offset: opening, message: "'\(name)' needs an argument, as in \(usage)")
        }
        // The expression is evaluated separately, as a query, when the fit is computed. The parser's state is therefore
        // restored afterwards, including the list of windows.
        let start = token.offset
        let outer = (scope, nodes, comparisons, reads)
        scope.query = QueryScope(retentionDays: Limits.orderRetentionDays, statistics: [])
        (scope.windows, scope.decided, reads) = ([], ([], []), RuleReads())
        isInStatistic = true
        let value = try parseSum()
        isInStatistic = false
        let type = nodes[Int(value)].type
        guard type != .boolean, type != .text, !reads.scores else {
            throw RuleProblem(
                offset: start,
                message: "'\(name)' needs a number, an amount or a duration other than a score, as in \(usage)")
        }
        let needsModel = reads.model
        (scope, nodes, comparisons, reads) = outer
        if needsModel { reads.model = true }
        let expression = lexer.text(start..<previousTokenEnd).filter { !$0.isWhitespace }
        var percent: String?
        if name == "percentile" {
            guard try consume(","), case .number(let digits) = token.kind, let exact = try? Decimal(digits),
                Fit.statisticScales.contains(abs(exact.scale)), let value = Double(digits), value <= 100
            else {
                throw RuleProblem(
                    offset: token.offset, message: "'percentile' needs a number from 0 to 100, as in \(usage)")
            }
            percent = digits
            try advance()
        }
        try expectClosing(of: opening)
        return Statistic(expression, percent: percent, type: type)
    }

    /// Parses a comparison such as `today >= 2026-11-15`, or `today >= 11-15` for a date that recurs every year. Both
    /// sides become integers of the form YYYYMMDD or MMDD.
    mutating func parseDateComparison() throws(RuleProblem) -> Int32 {
        let start = token.offset
        try advance()
        guard case .symbol(let symbol) = token.kind, let comparison = Parser.operators[symbol] else {
            throw Parser.misplacedToday(offset: start)
        }
        let offset = token.offset
        try advance()
        let dateOffset = token.offset
        let text: String
        if case .text(let quoted) = token.kind { text = quoted } else { text = lexer.takeDate(from: dateOffset) }
        guard let date = CalendarDate(text) else {
            throw RuleProblem(
                offset: dateOffset,
                message: "expected a date such as 2026-11-15, or 11-15 for a date that recurs every year")
        }
        try advance()
        let today = try feature(.today, window: nil, offset: start)
        nodes[Int(today)].index = date.isYearly ? 1 : 0
        let threshold = constant(date.digits, .number, offset: dateOffset)
        return try compare(comparison, today, threshold, symbol: symbol, offset: offset)
    }

    static func misplacedToday(offset: Int) -> RuleProblem {
        RuleProblem(
            offset: offset,
            message: "'today' must be on the left of a comparison with a date, as in today >= 2026-11-15"
        )
    }
}
