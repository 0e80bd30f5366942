// An independent parser for rules that the real parser accepts. It builds the tree that Tests/SlowRules evaluates.
import Model
import SlowRules

/// A precedence-climbing parser with CEL's operator precedence. It has no diagnostics, and returns nil for anything
/// that it cannot parse.
struct ReferenceRuleParser {
    private enum Kind { case number, money, duration, text, condition }

    private struct Part {
        var rule: Rule
        var kind: Kind
        /// The text and value of the expression, if it is a number literal.
        var literal: (text: String, value: Rational)?
        /// For a string literal, the rung (customer segment) that it names. Nil for the variable `tier`.
        var rung: String?
    }

    private struct ParseFailure: Error {}

    private var tokens: [String]
    private var cursor = 0

    static func read(_ text: String) -> Rule? {
        guard let tokens = tokens(text) else { return nil }
        var reader = ReferenceRuleParser(tokens: tokens)
        do throws(ParseFailure) {
            let part = try reader.part(precedence: 1)
            return reader.cursor == tokens.count && part.kind == .condition ? part.rule : nil
        } catch { return nil }
    }

    private init(tokens: [String]) { self.tokens = tokens }

    private static func tokens(_ text: String) -> [String]? {
        let pattern =
            /\s+|[A-Za-z_][A-Za-z0-9_]*|[0-9]+(?:\.[0-9]+)?[A-Za-z_0-9]*|"[^"]*"|'[^']*'|&&|\|\||[=!<>]=|[-<>!+*\/()]/
            .matchingSemantics(.unicodeScalar)
        var tokens: [String] = []
        var rest = text[...]
        while !rest.isEmpty {
            guard let match = rest.prefixMatch(of: pattern), !match.output.isEmpty else { return nil }
            if !match.output.allSatisfy(\.isWhitespace) { tokens.append(String(match.output)) }
            rest = rest[match.range.upperBound...]
        }
        return tokens
    }

    private static let precedences: [String: Int] = [
        "||": 1, "&&": 2, "<": 3, "<=": 3, ">": 3, ">=": 3, "==": 3, "!=": 3, "+": 4, "-": 4, "*": 5, "/": 5,
    ]

    private mutating func part(precedence minimum: Int) throws(ParseFailure) -> Part {
        var left = try unary()
        while cursor < tokens.count, let precedence = ReferenceRuleParser.precedences[tokens[cursor]],
            precedence >= minimum
        {
            let symbol = tokens[cursor]
            cursor += 1
            left = try combine(symbol, left, try part(precedence: precedence + 1))
        }
        return left
    }

    private mutating func next() throws(ParseFailure) -> String {
        guard cursor < tokens.count else { throw ParseFailure() }
        defer { cursor += 1 }
        return tokens[cursor]
    }

    private mutating func unary() throws(ParseFailure) -> Part {
        let token = try next()
        switch token {
        case "!": return Part(rule: .not(try unary().rule), kind: .condition)
        case "-":
            var inner = try unary()
            inner.rule = .negate(inner.rule)
            if let (text, value) = inner.literal { inner.literal = (text, value.negated) }
            return inner
        case "(":
            let inner = try part(precedence: 1)
            guard try next() == ")" else { throw ParseFailure() }
            return inner
        case "true", "false": return Part(rule: .constant(token == "true"), kind: .condition)
        default: return try primary(token)
        }
    }

    private mutating func primary(_ token: String) throws(ParseFailure) -> Part {
        guard let first = token.first else { throw ParseFailure() }
        if first == "\"" || first == "'" {
            return Part(rule: .constant(true), kind: .text, rung: String(token.dropFirst().dropLast()))
        }
        if first.isNumber { return try ReferenceRuleParser.literal(token) }
        if token == "tier" { return Part(rule: .constant(true), kind: .text) }
        var days: Int?
        if cursor < tokens.count, tokens[cursor] == "(" {
            cursor += 1
            guard case .duration(_, let milliseconds) = try ReferenceRuleParser.literal(try next()).rule,
                try next() == ")"
            else {
                throw ParseFailure()
            }
            days = Int(milliseconds / 86_400_000)
        }
        let kind: Kind =
            switch token {
            case "spend", "spend_total", "average_order": .money
            case "idle", "since_order", "typical_gap": .duration
            case "orders", "orders_total", "recency", "activity", "activity_trend": .number
            default: throw ParseFailure()
            }
        return Part(rule: .feature(token, window: days), kind: kind)
    }

    private static func literal(_ token: String) throws(ParseFailure) -> Part {
        let digits = token.prefix { $0.isNumber || $0 == "." }
        let unit = token.dropFirst(digits.count)
        guard unit.isEmpty else {
            let units: [Substring: Int64] = [
                "ms": 1, "s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000,
            ]
            guard let scale = units[unit], let count = Int64(digits) else { throw ParseFailure() }
            return Part(rule: .duration(token, count * scale), kind: .duration)
        }
        let parts = digits.split(separator: ".", omittingEmptySubsequences: false)
        var fraction = parts.count > 1 ? parts[1][...] : ""
        while fraction.last == "0" { fraction = fraction.dropLast() }
        guard fraction.count <= 30, let value = Int128(parts[0] + fraction) else { throw ParseFailure() }
        let rational = Rational(value, (0..<fraction.count).reduce(1) { power, _ in power * 10 })
        return Part(rule: .number(token, rational), kind: .number, literal: (token, rational))
    }

    // MARK: Binary operators

    /// Converts a number literal to money if the other operand is money.
    private static func asMoney(_ part: Part, beside other: Part) -> Part {
        guard other.kind == .money, part.kind == .number, let (text, value) = part.literal else { return part }
        return Part(rule: .money(text, value), kind: .money)
    }

    private func combine(_ symbol: String, _ left: Part, _ right: Part) throws(ParseFailure) -> Part {
        switch symbol {
        case "&&": return Part(rule: .and(left.rule, right.rule), kind: .condition)
        case "||": return Part(rule: .or(left.rule, right.rule), kind: .condition)
        default: break
        }
        var (a, b) = (left, right)
        if symbol != "*" && !(symbol == "/" && b.literal != nil) {
            (a, b) = (
                ReferenceRuleParser.asMoney(left, beside: right), ReferenceRuleParser.asMoney(right, beside: left)
            )
        }
        switch symbol {
        case "+", "-", "*", "/":
            guard let character = symbol.first else { throw ParseFailure() }
            let kind: Kind
            switch symbol {
            case "*": kind = a.kind == .number ? b.kind : a.kind
            case "/": kind = b.kind == .number ? a.kind : .number
            default: kind = a.kind
            }
            return Part(rule: .arithmetic(character, a.rule, b.rule), kind: kind)
        default:
            guard a.kind == b.kind else { throw ParseFailure() }
            if a.kind == .text {
                return Part(rule: ReferenceRuleParser.compareStrings(symbol, a.rung, b.rung), kind: .condition)
            }
            return Part(rule: .compare(symbol, a.rule, b.rule), kind: .condition)
        }
    }

    /// Returns a comparison of two strings. A nil operand stands for the customer's current tier.
    private static func compareStrings(_ symbol: String, _ a: String?, _ b: String?) -> Rule {
        switch (a, b) {
        case (nil, let rung?), (let rung?, nil): .compareTier(symbol, rung)
        default: .constant((a == b) == (symbol == "=="))
        }
    }
}
