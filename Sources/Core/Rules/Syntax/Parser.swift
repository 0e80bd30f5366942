// Parses a rule, such as `orders(90d) >= 5`, into a syntax tree. The operators and their precedence are those of CEL. A
// rule can read features, ladders and the fit. Features are the per-customer values listed in docs/rules/language.md. A
// ladder is a segmentation, and a rung is one of its segments. The fit is the churn model and the statistics learned
// from the shop's customers.
import Model

/// The names that a rule may use, and the indexes that they compile to.
package struct RuleScope {
    /// The length of each window in days, by window index. The list grows as rules use new windows.
    package var windows: [Int]
    /// The two half-lives in ms.
    package var halfLives: [Int64]
    /// The number of decimal places of the base currency.
    package var currencyExponent: Int
    /// The ladders that are evaluated before the rule, with their rungs.
    package var ladders: [(name: String, rungs: [String])]
    /// The rule's own ladder and the ladders evaluated after it. Referring to one of them produces a specific error
    /// message.
    package var laterLadders: [String]
    /// The string constants and rung names, each stored once. Nodes refer to them by index.
    package var texts: [String]
    package var scores = ScoreSettings()
    package var schema = PortraitSchema()
    /// The fit that supplies the horizon and the population statistics. If it is nil, those values are absent.
    package var fit: Fit?
    package var edition = Edition.current
    /// Set when a query is compiled, and nil for a rule in the configuration.
    var query: QueryScope?
    /// The names that `warned` and `tagged` accept. They are nil for ladders and warnings, which are decided first.
    var decided: (warnings: [String], tags: [String])?

    package init(
        windows: [Int] = [], halfLives: [Int64], currencyExponent: Int, ladders: [(name: String, rungs: [String])] = [],
        laterLadders: [String] = [], texts: [String] = []
    ) {
        self.windows = windows
        self.halfLives = halfLives
        self.currencyExponent = currencyExponent
        self.ladders = ladders
        self.laterLadders = laterLadders
        self.texts = texts
    }

    /// The portrait (customer profile) functions that an error message may suggest. A function is listed only if the
    /// configuration declares data for such functions to read.
    var portraitNames: [String] {
        (schema.isEmpty ? [] : Parser.portraitFunctions) + (decided?.tags.isEmpty == false ? ["tagged"] : [])
    }

    mutating func index(ofText text: String) -> Int32 {
        // `==` on strings would also match another Unicode form of the text, but rules compare bytes.
        if let known = texts.firstIndex(where: { $0.utf8.elementsEqual(text.utf8) }) { return Int32(known) }
        texts.append(text)
        return Int32(texts.count - 1)
    }
}

/// The extra context of a query. A query is evaluated once, so it needs no timers and has fewer restrictions than a
/// rule.
struct QueryScope {
    /// The order retention period in days.
    var retentionDays: Int
    /// The names of the statistics that the fit has or will have.
    var statistics: [String]
}

/// The inputs that a rule reads besides the customer's own events.
struct RuleReads {
    var model = false
    var scores = false
    var portrait = false
    var usualGap = false
    var orderedSince = false
    /// True if the rule distinguishes clicks by their action.
    var actions = false
    /// True if the rule reads a score whose cut points come from the fit.
    var fittedCuts = false
    var statistics: [Statistic] = []
    /// Bit n is set if the rule names ladder, warning or tag n.
    var ladders: UInt8 = 0
    var warnings: UInt32 = 0
    var tags: UInt32 = 0

    /// True if the rule itself reads the model, a statistic or a score. This includes scores with configured cut
    /// points.
    var mayUseFit: Bool { model || scores || !statistics.isEmpty }
}

/// The kind of expression that the caller expects.
package enum ExpressionKind: Sendable {
    case condition
    /// A number, an amount or a duration. `orLadder` also allows a ladder, for sorting customers by rung.
    case value(orLadder: Bool)
}

struct Parser {
    var lexer: Lexer
    private(set) var token: Token
    private var depth = 0
    /// The byte offset at which the previous token ends.
    private(set) var previousTokenEnd = 0
    /// The node and the byte range of every comparison, in source order.
    var comparisons: [(node: Int32, bytes: Range<Int>)] = []
    var reads = RuleReads()
    var isInStatistic = false
    /// The factor by which thresholds are loosened, in thousandths.
    var margin = LadderSource.noMargin
    /// True while the parser is inside an odd number of `!` operators. There, a stricter comparison makes the whole
    /// rule looser.
    private(set) var isNegated = false
    var scope: RuleScope
    var nodes: [Node] = []
    /// The parts of the rule that read the portrait. The nodes point to them.
    var terms: [PortraitTerm] = []

    init(_ text: String, scope: RuleScope) throws(RuleProblem) {
        guard text.utf8.count <= Limits.expressionBytes else {
            throw RuleProblem(offset: 0, message: "the rule is longer than \(Limits.expressionBytes) bytes")
        }
        self.scope = scope
        lexer = Lexer(text)
        token = try lexer.next()
    }

    /// Parses the whole text. Afterwards the last node is the root.
    mutating func parse(_ expected: ExpressionKind) throws(RuleProblem) {
        if token.kind == .end {
            throw RuleProblem(offset: 0, message: "the rule is empty: write a condition or 'true'")
        }
        let root = try parseOr()
        guard token.kind == .end else {
            let symbol = ["and": "&&", "or": "||"].first { token.kind == .name($0.key) }?.value
            let hint = symbol.map { ": write '\($0)'" } ?? ""
            throw RuleProblem(
                offset: token.offset,
                message: "expected an operator or the end of the rule, found \(token.description)\(hint)")
        }
        try check(nodes[Int(root)], expected)
    }

    private func check(_ root: Node, _ expected: ExpressionKind) throws(RuleProblem) {
        switch expected {
        case .condition:
            if root.type == .boolean { return }
            throw RuleProblem(
                offset: Int(root.offset),
                message: "the rule is \(root.type.nounPhrase), not a condition: compare it with something")
        case .value(let orLadder):
            if root.type != .boolean && (root.type != .text || orLadder && root.kind == .ladder) { return }
            throw RuleProblem(
                offset: Int(root.offset),
                message: "expected a value such as spend(90d) or recency, found \(root.type.nounPhrase)")
        }
    }

    mutating func advance() throws(RuleProblem) {
        previousTokenEnd = lexer.position
        token = try lexer.next()
    }

    mutating func consume(_ symbol: String) throws(RuleProblem) -> Bool {
        guard token.kind == .symbol(symbol) else { return false }
        try advance()
        return true
    }

    mutating func append(_ node: Node) -> Int32 {
        nodes.append(node)
        return Int32(nodes.count - 1)
    }

    private mutating func parseOr() throws(RuleProblem) -> Int32 {
        var left = try parseAnd()
        while token.kind == .symbol("||") {
            let offset = token.offset
            try advance()
            left = try logicalOperation(.or, left, try parseAnd(), symbol: "||", offset: offset)
        }
        return left
    }

    private mutating func parseAnd() throws(RuleProblem) -> Int32 {
        var left = try parseComparison()
        while token.kind == .symbol("&&") {
            let offset = token.offset
            try advance()
            left = try logicalOperation(.and, left, try parseComparison(), symbol: "&&", offset: offset)
        }
        return left
    }

    private mutating func parseComparison() throws(RuleProblem) -> Int32 {
        let start = token.offset
        let result: Int32
        if token.kind == .name("today") && !scope.ladders.contains(where: { $0.name == "today" }) {
            result = try parseDateComparison()
        } else if let comparison = try parseAttributeComparison() {
            result = comparison
        } else {
            var left = try parseSum()
            if token.kind == .name("in") { return addCondition(try parseMembership(of: left), from: start) }
            guard case .symbol(let symbol) = token.kind, let comparison = Parser.operators[symbol] else { return left }
            let offset = token.offset
            try advance()
            var right = try parseSum()
            if margin != LadderSource.noMargin { (left, right) = try loosen(comparison, left, right, by: margin) }
            result = try compare(comparison, left, right, symbol: symbol, offset: offset)
        }
        if case .symbol(let next) = token.kind, Parser.operators[next] != nil {
            throw RuleProblem(offset: token.offset, message: "comparisons cannot be chained: join them with '&&'")
        }
        return addCondition(result, from: start)
    }

    /// Adds a node to the rule's list of conditions. Its source text runs from `start` to the end of the previous
    /// token.
    private mutating func addCondition(_ node: Int32, from start: Int) -> Int32 {
        comparisons.append((node, start..<previousTokenEnd))
        return node
    }

    static let operators: [String: Comparison] = [
        "<": .less, "<=": .lessOrEqual, ">": .greater, ">=": .greaterOrEqual, "==": .equal, "!=": .notEqual,
    ]

    mutating func parseSum() throws(RuleProblem) -> Int32 {
        var left = try parseProduct()
        while case .symbol(let symbol) = token.kind, symbol == "+" || symbol == "-" {
            let offset = token.offset
            try advance()
            left = try arithmetic(symbol == "+" ? .add : .subtract, left, try parseProduct(), offset: offset)
        }
        return left
    }

    private mutating func parseProduct() throws(RuleProblem) -> Int32 {
        var left = try parseUnary()
        while case .symbol(let symbol) = token.kind, symbol == "*" || symbol == "/" {
            let offset = token.offset
            try advance()
            left = try arithmetic(symbol == "*" ? .multiply : .divide, left, try parseUnary(), offset: offset)
        }
        return left
    }

    private mutating func parseUnary() throws(RuleProblem) -> Int32 {
        depth += 1
        defer { depth -= 1 }
        guard depth <= Limits.expressionDepth else {
            throw RuleProblem(
                offset: token.offset, message: "the rule is nested more than \(Limits.expressionDepth) levels deep")
        }
        let offset = token.offset
        if try consume("!") {
            isNegated.toggle()
            defer { isNegated.toggle() }
            return try invert(try parseUnary(), offset: offset)
        }
        if try consume("-") { return try negate(try parseUnary(), offset: offset) }
        return try parsePrimary()
    }

    private mutating func parsePrimary() throws(RuleProblem) -> Int32 {
        let start = token
        switch start.kind {
        case .symbol("("):
            try advance()
            let inner = try parseOr()
            try expectClosing(of: start.offset)
            return inner
        case .number(let digits):
            try advance()
            return try literal(digits, offset: start.offset)
        case .duration(let milliseconds):
            try advance()
            return constant(milliseconds, .duration, offset: start.offset)
        case .text(let text):
            try advance()
            var node = Node(.constant, .text, offset: start.offset)
            node.index = scope.index(ofText: text)
            return append(node)
        case .name(let name):
            try advance()
            return try parseName(name, offset: start.offset)
        default:
            throw RuleProblem(
                offset: start.offset,
                message: "expected a feature, a number, a string or '(', found \(start.description)"
            )
        }
    }

    mutating func expectClosing(of opening: Int) throws(RuleProblem) {
        if try !consume(")") {
            throw RuleProblem(offset: token.offset, message: "expected ')', found \(token.description)")
        }
    }

    /// The features that stand for the usual terms of RFM analysis.
    private static let featuresByRFMTerm = [
        "frequency": "orders(365d), orders_total or f_score", "monetary": "spend(365d), spend_total or m_score",
    ]

    private mutating func parseName(_ name: String, offset: Int) throws(RuleProblem) -> Int32 {
        if name == "true" || name == "false" {
            return append(Node(name == "true" ? .always : .never, .boolean, offset: offset))
        }
        if let ladder = scope.ladders.firstIndex(where: { $0.name == name }) {
            var node = Node(.ladder, .text, offset: offset)
            node.index = Int32(ladder)
            reads.ladders |= 1 << ladder
            return append(node)
        }
        if scope.laterLadders.contains(name) {
            throw RuleProblem(
                offset: offset,
                message:
                    "the ladder '\(name)' cannot be used here: a rule may only use ladders that come before its own")
        }
        if let names = scope.decided?.warnings, name == "warned" { return try parseWarned(names, offset: offset) }
        if let value = try parseFitValue(name, offset: offset) { return value }
        if let node = try parsePortraitExpression(name, offset: offset) {
            return nodes[Int(node)].kind == .portraitTest ? addCondition(node, from: offset) : node
        }
        guard let known = Feature.allCases.first(where: { $0.descriptor.name == name }) else {
            let names =
                Feature.names + Parser.fitValueNames + scope.ladders.map(\.name)
                + (scope.decided == nil ? [] : ["warned"]) + scope.portraitNames
            var hint = Parser.suggestion(for: name, among: names) ?? "if you meant a string, put it in quotes."
            if let features = Parser.featuresByRFMTerm[name.lowercased()] { hint = "write \(features)." }
            if scope.schema.field(ofAttribute: name) != nil { hint = "did you mean 'customer.\(name)'?" }
            if scope.schema.dimensions.contains(name) || name == "hour" || name == "weekday" {
                hint = "it describes an order, so use it in a filter, as in orders(90d, \(name) == …) > 0."
            }
            throw RuleProblem(
                offset: offset, message: "unknown feature '\(name)'; \(hint) Known names: \(Parser.list(names))",
                cause: .unknownName(name))
        }
        if known == .today { throw Parser.misplacedToday(offset: offset) }
        if known == .usualGap { reads.usualGap = true }
        let takesWindow = known.descriptor.takesWindow
        var window: Int64?
        if token.kind == .symbol("(") {
            let opening = token.offset
            try advance()
            guard case .duration(let milliseconds) = token.kind else {
                throw RuleProblem(
                    offset: token.offset, message: "expected a duration such as 90d, found \(token.description)")
            }
            guard takesWindow else { throw RuleProblem(offset: opening, message: "'\(name)' does not take a window") }
            window = milliseconds
            try advance()
            if known.descriptor.argument == .window, try consume(",") {
                let node = try parseFiltered(known, window: milliseconds, offset: offset)
                try expectClosing(of: opening)
                return node
            }
            try expectClosing(of: opening)
        } else if takesWindow {
            throw RuleProblem(offset: token.offset, message: "'\(name)' needs a window, such as \(name)(90d)")
        }
        return try feature(known, window: window, offset: offset)
    }

    /// Parses `warned("overdue")`, which is true if that warning has been raised for the customer and not yet resolved.
    private mutating func parseWarned(_ names: [String], offset: Int) throws(RuleProblem) -> Int32 {
        let opening = token.offset
        guard try consume("("), case .text(let name) = token.kind else {
            throw RuleProblem(
                offset: opening, message: "'warned' needs the name of a warning, such as warned(\"overdue\")")
        }
        guard let index = names.firstIndex(of: name) else {
            let hint = Parser.suggestion(for: name, among: names).map { "; \($0)" } ?? "."
            throw RuleProblem(
                offset: token.offset, message: "unknown warning '\(name)'\(hint) Known warnings: \(Parser.list(names))",
                cause: .unknownName(name))
        }
        try advance()
        try expectClosing(of: opening)
        reads.warnings |= 1 << index
        var node = Node(.warned, .boolean, offset: offset)
        node.index = Int32(index)
        return append(node)
    }

    /// Returns "did you mean 'recency'?" for an unknown name, or nil if none of `names` is similar to it.
    static func suggestion(for name: String, among names: [String]) -> String? {
        Spelling.nearest(name, among: names).map { "did you mean '\($0)'?" }
    }

    /// Returns `names` as a list for an error message.
    static func list(_ names: [String]) -> String { names.isEmpty ? "none" : names.joined(separator: ", ") }
}
