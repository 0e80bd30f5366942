// Parses the filter in an expression such as `orders(90d, category == "shoes" && hour >= 22)`, and the lists after
// `in`. A dimension is a property of an order that the configuration declares, such as `category` or `coupon`.
import Model

extension Parser {
    mutating func parseOrderFilter(depth: Int = 0) throws(RuleProblem) -> OrderFilter {
        var alternatives: [OrderFilter] = []
        repeat {
            var conditions: [OrderFilter] = []
            repeat { conditions.append(try parseOrderCondition(depth: depth + 1)) } while try consume("&&")
            alternatives.append(conditions.count == 1 ? conditions[0] : .all(conditions))
        } while try consume("||")
        return alternatives.count == 1 ? alternatives[0] : .any(alternatives)
    }

    private mutating func parseOrderCondition(depth: Int) throws(RuleProblem) -> OrderFilter {
        let start = token.offset
        guard depth <= Limits.expressionDepth else {
            throw RuleProblem(
                offset: start, message: "the rule is nested more than \(Limits.expressionDepth) levels deep")
        }
        if try consume("!") { return .not(try parseOrderCondition(depth: depth + 1)) }
        if try consume("(") {
            let inner = try parseOrderFilter(depth: depth)
            try expectClosing(of: start)
            return inner
        }
        guard case .name(let name) = token.kind, !name.hasPrefix(Parser.attributePrefix) else {
            throw RuleProblem(
                offset: start,
                message: "expected a condition on the order, such as category == \"shoes\", has(coupon) or hour >= 22")
        }
        switch name {
        case "hour": return .hours(try parseNumbers(of: name, in: 0...23))
        case "weekday": return .weekdays(try parseNumbers(of: name, in: 1...7))
        case "has":
            try advance()
            guard try consume("("), case .name(let name) = token.kind else {
                throw RuleProblem(offset: start, message: "'has' needs a dimension, as in has(coupon)")
            }
            let dimension = try takeName(name, among: scope.schema.dimensions, "dimension")
            try expectClosing(of: start)
            return .has(dimension: dimension)
        default: return try parseDimensionComparison(name)
        }
    }

    private mutating func parseDimensionComparison(_ name: String) throws(RuleProblem) -> OrderFilter {
        let dimension = try takeName(name, among: scope.schema.dimensions, "dimension")
        if token.kind == .name("in") {
            return .isAmong(dimension: dimension, try parseTextList().map { Array($0.text.utf8) })
        }
        let isEqual = try consume("==")
        let isComparison = isEqual ? true : try consume("!=")
        guard isComparison, case .text(let text) = token.kind else {
            throw RuleProblem(
                offset: token.offset, message: "compare '\(name)' with a quoted string, using '==', '!=' or 'in'")
        }
        try advance()
        let filter = OrderFilter.isAmong(dimension: dimension, [Array(text.utf8)])
        return isEqual ? filter : .all([.has(dimension: dimension), .not(filter)])
    }

    /// Parses an `hour` or `weekday` comparison. Returns a bit mask of the values that satisfy it.
    private mutating func parseNumbers(of name: String, in range: ClosedRange<Int>) throws(RuleProblem) -> UInt32 {
        func number(_ token: Token) throws(RuleProblem) -> Int {
            // 24 is not a valid hour, but it is accepted so that a range can end with `hour < 24`.
            if case .number(let digits) = token.kind, let number = Int(digits),
                range.contains(number) || number == 24 && name == "hour"
            {
                return number
            }
            let meaning = name == "hour" ? "0 to 23" : "1 (Monday) to 7 (Sunday)"
            throw RuleProblem(offset: token.offset, message: "'\(name)' must be a whole number from \(meaning)")
        }
        try advance()
        if token.kind == .name("in") { return try parseList(number).reduce(0) { $0 | 1 << $1 } }
        guard case .symbol(let symbol) = token.kind, let comparison = Parser.operators[symbol] else {
            throw RuleProblem(offset: token.offset, message: "compare '\(name)' with a number, as in \(name) >= 6")
        }
        try advance()
        let threshold = try number(token)
        try advance()
        return range.filter { comparison.holds($0 - threshold) }.reduce(0) { $0 | 1 << $1 }
    }

    mutating func parseTextList() throws(RuleProblem) -> [(text: String, offset: Int)] {
        try parseList { token throws(RuleProblem) in
            if case .text(let text) = token.kind { return (text, token.offset) }
            throw RuleProblem(offset: token.offset, message: "expected a string in quotes, found \(token.description)")
        }
    }

    /// Parses `in [a, b]`. The list is never empty.
    private mutating func parseList<Element>(_ element: (Token) throws(RuleProblem) -> Element) throws(RuleProblem)
        -> [Element]
    {
        try advance()
        guard try consume("[") else {
            throw RuleProblem(offset: token.offset, message: "'in' needs a list in square brackets")
        }
        var elements: [Element] = []
        repeat {
            elements.append(try element(token))
            try advance()
        } while try consume(",")
        guard try consume("]") else {
            throw RuleProblem(offset: token.offset, message: "expected ',' or ']', found \(token.description)")
        }
        return elements
    }
}
