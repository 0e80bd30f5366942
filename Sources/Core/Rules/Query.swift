// A question about customers: which of them, in which order, and what something comes to. It is written as rules are, and worked out by the code that
// decides.
import Model

package final class Query: Sendable {
    package struct Source: Sendable, Hashable {
        /// nil: everybody.
        package var condition: String?
        package var order: String?
        package var sum: String?
        /// What else is to be known of each customer.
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

    /// A whole number for each customer: millionths of a number, minor units, ms, or the place of a rung.
    package struct Value: Sendable {
        fileprivate let rule: CompiledRule
        package let unit: ValueType
        /// Of a ladder, the place of each rung by the number of its text.
        private let places: [Int32: Int64]

        fileprivate init(_ rule: CompiledRule, _ scope: RuleScope) {
            self.rule = rule
            let root = rule.nodes[rule.code.root]
            unit = root.type
            guard root.type == .text else {
                places = [:]
                return
            }
            let rungs = scope.ladders[Int(root.index)].rungs
            places = Dictionary(
                uniqueKeysWithValues: rungs.enumerated().compactMap { place, rung in
                    scope.texts.firstIndex(of: rung).map { (Int32($0), Int64(place)) }
                })
        }

        /// nil if there is none, or it is out of range.
        package func measure(_ features: Features, _ constants: RuleConstants) -> Int64? {
            let code = rule.code
            if unit == .text { return places[code.text(code.root, features)] }
            return code.rounded(code.root, scale: unit == .number ? Condition.numberScale : 1, features, constants)
        }
    }

    package let source: Source
    /// Those to whom it is asked; its windows begin with theirs.
    package let rules: Ruleset
    private let condition: CompiledRule?
    package let order: Value?
    package let sum: Value?
    package let values: [Value]
    private let shared: SharedConstants

    package init(_ source: Source, to rules: Ruleset) throws(Problem) {
        self.source = source
        self.rules = rules
        var scope = RuleScope(
            windows: rules.windows, halfLives: [Int64(rules.constants.halfLife0), Int64(rules.constants.halfLife1)],
            currencyExponent: rules.currencyExponent,
            ladders: rules.ladders.map { ($0.source.name, $0.source.rungs.map(\.name)) }, texts: rules.texts)
        scope.question = QueryScope(warnings: rules.warnings.map(\.source.name), history: rules.longestWindow)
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

    /// About everybody.
    package convenience init(to rules: Ruleset) {
        do throws(Problem) { try self.init(Source(), to: rules) } catch {
            preconditionFailure("nothing is refused where nothing is asked")
        }
    }

    private static func compile(
        _ text: String?, _ expected: Expected, _ part: Part, _ scope: inout RuleScope
    ) throws(Problem) -> CompiledRule? {
        guard let text else { return nil }
        do throws(RuleProblem) { return try CompiledRule(text, as: expected, scope: &scope) } catch {
            throw Problem(part: part, problem: error)
        }
    }

    package var constants: RuleConstants { shared.constants }

    package func selects(_ features: Features) -> Bool { condition?.holds(features, shared.constants) ?? true }
}
