// A rule syntax tree for tests. The tree is rendered as text for rfmd to compile, and is evaluated with rational
// numbers to get the expected result.
import Foundation
import Model

package indirect enum Rule: Sendable {
    case number(String, Rational)
    /// A number literal that is used as an amount of money.
    case money(String, Rational)
    case duration(String, Int64)
    case feature(String, window: Int?)
    case negate(Rule)
    case arithmetic(Character, Rule, Rule)
    case compare(String, Rule, Rule)
    case compareTier(String, String)
    case not(Rule)
    case and(Rule, Rule)
    case or(Rule, Rule)
    case constant(Bool)
}

// MARK: Rendering

extension Rule {
    /// A higher value binds more tightly.
    private var precedence: Int {
        switch self {
        case .or: 1
        case .and: 2
        case .compare, .compareTier: 3
        case .arithmetic("+", _, _), .arithmetic("-", _, _): 4
        case .arithmetic: 5
        case .negate, .not: 6
        case .number, .money, .duration, .feature, .constant: 7
        }
    }

    private func text(atLeast precedence: Int) -> String { self.precedence < precedence ? "(\(text))" : text }

    /// The rule's text, with as few parentheses as possible so that parsing it exercises operator precedence.
    package var text: String {
        switch self {
        case .number(let text, _), .money(let text, _), .duration(let text, _): text
        case .feature(let name, let window): window.map { "\(name)(\($0)d)" } ?? name
        case .negate(let inner): "-\(inner.text(atLeast: 7))"
        case .not(let inner): "!\(inner.text(atLeast: 6))"
        case .arithmetic(let symbol, let left, let right):
            "\(left.text(atLeast: precedence)) \(symbol) \(right.text(atLeast: precedence + 1))"
        case .compare(let symbol, let left, let right): "\(left.text(atLeast: 4)) \(symbol) \(right.text(atLeast: 4))"
        case .compareTier(let symbol, let rung): "tier \(symbol) \"\(rung)\""
        case .and(let left, let right): "\(left.text(atLeast: 2)) && \(right.text(atLeast: 3))"
        case .or(let left, let right): "\(left.text(atLeast: 1)) || \(right.text(atLeast: 2))"
        case .constant(let value): "\(value)"
        }
    }
}

// MARK: Comparisons

extension Rule {
    /// The rule's comparisons, in the order in which they appear in its text.
    var comparisons: [Rule] {
        switch self {
        case .compare, .compareTier: [self]
        case .not(let inner): inner.comparisons
        case .and(let left, let right), .or(let left, let right): left.comparisons + right.comparisons
        default: []
        }
    }

    /// Whether the value is the same for every customer.
    var isConstant: Bool {
        switch self {
        case .feature: false
        case .negate(let inner): inner.isConstant
        case .arithmetic(_, let left, let right): left.isConstant && right.isConstant
        default: true
        }
    }

    /// The type of the value. Undefined for conditions.
    var kind: RuleGenerator.Kind {
        switch self {
        case .money: return .money
        case .duration: return .duration
        case .negate(let inner): return inner.kind
        case .arithmetic("*", let left, let right): return left.kind == .number ? right.kind : left.kind
        case .arithmetic("/", let left, let right): return left.kind == right.kind ? .number : left.kind
        case .arithmetic(_, let left, _): return left.kind
        case .feature("spend", _), .feature("spend_total", _), .feature("average_order", _): return .money
        case .feature("idle", _), .feature("since_order", _), .feature("typical_gap", _): return .duration
        default: return .number
        }
    }
}

// MARK: Evaluation

/// The result of a condition. It is `borderline` if a value that decays over time, such as `activity`, is so near its
/// threshold that one millisecond could change the result.
package enum ConditionResult: Equatable {
    case yes, no, borderline

    package static prefix func ! (result: ConditionResult) -> ConditionResult {
        result == .yes ? .no : result == .no ? .yes : .borderline
    }
    package static func && (a: ConditionResult, b: ConditionResult) -> ConditionResult {
        a == .no || b == .no ? .no : a == .yes && b == .yes ? .yes : .borderline
    }
    package static func || (a: ConditionResult, b: ConditionResult) -> ConditionResult { !(!a && !b) }
}

extension Rule {
    package func holds(_ customer: Customer, at now: Int64) -> ConditionResult {
        do { return try holds(customer, at: now, as: Rational.self) } catch {
            do { return try holds(customer, at: now, as: LongRational.self) } catch {
                preconditionFailure("LongRational cannot overflow")
            }
        }
    }

    private func holds<Exact: Number>(_ customer: Customer, at now: Int64, as exact: Exact.Type) throws(Rational
        .Overflow) -> ConditionResult
    {
        switch self {
        case .constant(let value): return value ? .yes : .no
        case .not(let inner): return !(try inner.holds(customer, at: now, as: exact))
        case .and(let left, let right):
            return try left.holds(customer, at: now, as: exact) && right.holds(customer, at: now, as: exact)
        case .or(let left, let right):
            return try left.holds(customer, at: now, as: exact) || right.holds(customer, at: now, as: exact)
        case .compareTier(let symbol, let rung): return (customer.tier == rung) == (symbol == "==") ? .yes : .no
        case .compare(let symbol, let left, let right):
            if left.decays || right.decays {
                return Rule.compare(
                    symbol, try left.inexact(customer, at: now, as: exact),
                    try right.inexact(customer, at: now, as: exact))
            }
            let a: Exact? = try left.exact(customer, at: now)
            let b: Exact? = try right.exact(customer, at: now)
            guard let a, let b else { return .no }
            return Rule.holds(symbol, try Exact.compare(a, b)) ? .yes : .no
        default: preconditionFailure("expected a condition, found a value")
        }
    }

    private static func holds(_ symbol: String, _ order: Int) -> Bool {
        switch symbol {
        case "<": order < 0
        case "<=": order <= 0
        case ">": order > 0
        case ">=": order >= 0
        case "==": order == 0
        default: order != 0
        }
    }

    private static func compare(_ symbol: String, _ a: Double?, _ b: Double?) -> ConditionResult {
        guard let a, let b else { return .no }
        // The relative tolerance covers the decay in a millisecond or two, which is about one part in 1e9 each. The
        // absolute tolerance covers values that have decayed to practically zero.
        if abs(a - b) <= max(3e-9 * max(abs(a), abs(b)), 1e-100) { return .borderline }
        return holds(symbol, a < b ? -1 : 1) ? .yes : .no
    }

    package var decays: Bool {
        switch self {
        case .feature(let name, _): name.hasPrefix("activity")
        case .negate(let inner): inner.decays
        case .arithmetic(_, let left, let right): left.decays || right.decays
        default: false
        }
    }

    /// Returns the exact value, or nil if it is absent.
    package func exact<Exact: Number>(_ customer: Customer, at now: Int64) throws(Rational.Overflow) -> Exact? {
        switch self {
        case .number(_, let value): return Exact(value.numerator, value.denominator)
        case .money(_, let value): return Exact(value.numerator * 100, value.denominator)
        case .duration(_, let milliseconds): return Exact(Int128(milliseconds))
        case .feature(let name, let window): return Rule.exact(name, window, customer, at: now)
        case .negate(let inner):
            let value: Exact? = try inner.exact(customer, at: now)
            return value?.negated
        case .arithmetic(let symbol, let left, let right):
            let first: Exact? = try left.exact(customer, at: now)
            let second: Exact? = try right.exact(customer, at: now)
            guard let a = first, let b = second else { return nil }
            switch symbol {
            case "+": return try Exact.add(a, b, sign: 1)
            case "-": return try Exact.add(a, b, sign: -1)
            case "*": return try Exact.multiply(a, b)
            default: return try Exact.divide(a, b)
            }
        default: preconditionFailure("expected a value, found a condition")
        }
    }

    private static func exact<Exact: Number>(
        _ name: String, _ window: Int?, _ customer: Customer, at now: Int64
    ) -> Exact? {
        let windowOrders = window.map { customer.ordersInWindow($0, at: now) } ?? []
        let spend = windowOrders.reduce(Int128(0)) { $0 + Int128($1.amount) }
        switch name {
        case "orders": return Exact(Int128(windowOrders.count))
        case "spend": return Exact(spend)
        case "average_order": return windowOrders.isEmpty ? Exact(0) : Exact(spend, Int128(windowOrders.count))
        case "orders_total": return Exact(Int128(customer.orders.count))
        case "spend_total": return Exact(customer.orders.reduce(Int128(0)) { $0 + Int128($1.amount) })
        case "idle": return Exact(Int128(max(0, now - customer.lastEvent)))
        case "recency":
            return customer.lastOrderTime.map {
                Exact(Int128(max(0, customer.zone.day(of: now) - customer.zone.day(of: $0))))
            }
        case "since_order": return customer.lastOrderTime.map { Exact(Int128(max(0, now - $0))) }
        case "typical_gap":
            guard let first = customer.firstOrderTime, let last = customer.lastOrderTime, customer.orders.count >= 2
            else { return nil }
            return Exact(Int128(last - first), Int128(customer.orders.count - 1))
        default: preconditionFailure("unknown feature: \(name)")
        }
    }

    func inexact<Exact: Number>(
        _ customer: Customer, at now: Int64, as exact: Exact.Type
    ) throws(Rational.Overflow) -> Double? {
        if !decays {
            let value: Exact? = try self.exact(customer, at: now)
            return value?.double
        }
        switch self {
        case .feature("activity", let window): return customer.activity(Int64(window ?? 0) * 86_400_000, at: now)
        case .feature:
            if customer.clicks.isEmpty { return nil }
            let day: Int64 = 86_400_000
            return (customer.activity(7 * day, at: now) / 7) / (customer.activity(28 * day, at: now) / 28)
        case .negate(let inner): return try inner.inexact(customer, at: now, as: exact).map { -$0 }
        case .arithmetic(let symbol, let left, let right):
            guard let a = try left.inexact(customer, at: now, as: exact),
                let b = try right.inexact(customer, at: now, as: exact)
            else { return nil }
            switch symbol {
            case "+": return a + b
            case "-": return a - b
            case "*": return a * b
            default: return b == 0 ? nil : a / b
            }
        default: preconditionFailure("expected a value, found a condition")
        }
    }
}
