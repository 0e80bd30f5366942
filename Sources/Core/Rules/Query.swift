// A query over customers: a filter, a sort order, and values to sum or return. Queries use the rule language and are
// evaluated by the same code as rules.
import Model

package final class Query: Sendable {
    package struct Source: Sendable, Hashable {
        /// The filter, or nil to select all customers.
        package var condition: String?
        package var order: String?
        package var sum: String?
        /// Further expressions to evaluate for each customer.
        package var values: [String] = []

        package init(condition: String? = nil, order: String? = nil, sum: String? = nil, values: [String] = []) {
            (self.condition, self.order, self.sum, self.values) = (condition, order, sum, values)
        }
    }

    package enum Part: String, Sendable { case condition, order, sum, value }

    package struct Problem: Error, Equatable, Sendable {
        package var part: Part
        package var problem: RuleProblem
    }

    /// An expression that yields an integer for each customer: a number in millionths, money in minor units, a duration
    /// in ms, or the index of the customer's rung (segment) on a ladder (segmentation).
    package struct Value: Sendable {
        fileprivate let rule: CompiledRule
        package let unit: ValueType
        /// Maps the string index of a rung's name to the rung's position in the ladder. Empty unless the expression is
        /// a ladder.
        private let rungIndexes: [Int32: Int64]

        fileprivate init(_ rule: CompiledRule, _ scope: RuleScope) {
            self.rule = rule
            let root = rule.nodes[rule.code.root]
            unit = root.type
            guard root.type == .text else {
                rungIndexes = [:]
                return
            }
            let rungs = scope.ladders[Int(root.index)].rungs
            rungIndexes = Dictionary(
                uniqueKeysWithValues: rungs.enumerated().compactMap { index, rung in
                    scope.texts.firstIndex(of: rung).map { (Int32($0), Int64(index)) }
                })
        }

        /// Returns the customer's value, or nil if it is undefined for this customer or out of range.
        package func measure(_ features: Features, _ constants: RuleConstants) -> Int64? {
            let code = rule.code
            if unit == .text { return rungIndexes[code.stringID(code.root, features)] }
            return code.rounded(code.root, scale: unit == .number ? Condition.numberScale : 1, features, constants)
        }
    }

    package let source: Source
    /// The ruleset that the query was compiled against. The query's list of time windows starts with the ruleset's, so
    /// a window has the same index in both.
    package let rules: Ruleset
    private let condition: CompiledRule?
    package let order: Value?
    package let sum: Value?
    package let values: [Value]
    private let shared: SharedConstants

    package init(_ source: Source, against rules: Ruleset) throws(Problem) {
        self.source = source
        self.rules = rules
        var scope = RuleScope(
            windows: rules.windows, halfLives: [Int64(rules.constants.halfLife0), Int64(rules.constants.halfLife1)],
            currencyExponent: rules.currencyExponent,
            ladders: rules.ladders.map { ($0.source.name, $0.source.rungs.map(\.name)) }, texts: rules.texts)
        scope.query = QueryScope(
            retentionDays: rules.retentionDays,
            statistics: rules.statistics.map(\.name) + (rules.fit?.statistics.keys.sorted() ?? []))
        scope.decided = (rules.warnings.map(\.source.name), rules.tags.map(\.source.name))
        (scope.scores, scope.fit, scope.schema) = (rules.scores, rules.fit, rules.schema)
        condition = try Query.compile(source.condition, .condition, .condition, &scope)
        let order = try Query.compile(source.order, .value(orLadder: true), .order, &scope)
        let sum = try Query.compile(source.sum, .value(orLadder: false), .sum, &scope)
        var values: [CompiledRule] = []
        for text in source.values {
            if let value = try Query.compile(text, .value(orLadder: false), .value, &scope) { values.append(value) }
        }
        self.values = values.map { Value($0, scope) }
        self.order = order.map { Value($0, scope) }
        self.sum = sum.map { Value($0, scope) }
        shared = SharedConstants(zone: rules.zone, windows: scope.windows, halfLives: scope.halfLives)
    }

    /// Creates a query that selects all customers.
    package convenience init(against rules: Ruleset) {
        do throws(Problem) { try self.init(Source(), against: rules) } catch {
            preconditionFailure("an empty query cannot be invalid")
        }
    }

    private static func compile(
        _ text: String?, _ expected: ExpressionKind, _ part: Part, _ scope: inout RuleScope
    ) throws(Problem) -> CompiledRule? {
        guard let text else { return nil }
        do throws(RuleProblem) { return try CompiledRule(text, as: expected, scope: &scope) } catch {
            throw Problem(part: part, problem: error)
        }
    }

    /// True if the filter, the sort order or the sum reads the churn model, a score or a statistic.
    package var readsFit: Bool { reads.contains(where: \.mayUseFit) }

    package var readsModel: Bool { reads.contains(where: \.model) }

    /// True if the query or any rule in its ruleset reads the customer's portrait (their attributes, tags, clicks by
    /// action and order details).
    package var readsPortraits: Bool {
        rules.readsPortraits || (reads + values.map(\.rule.reads)).contains(where: \.portrait)
    }

    package var readsUsualGap: Bool {
        rules.readsUsualGap || (reads + values.map(\.rule.reads)).contains(where: \.usualGap)
    }

    private var reads: [RuleReads] { [condition, order?.rule, sum?.rule].compactMap { $0?.reads } }

    package var constants: RuleConstants { shared.constants }

    package func matches(_ features: Features) -> Bool { condition?.holds(features, shared.constants) ?? true }
}
