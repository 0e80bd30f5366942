// Tests the features, which are the per-customer values that rules can read, such as `recency`. Some features change as
// time passes, so a rule that reads them needs a timer to re-evaluate it. Each feature has a descriptor that says how
// it changes. These tests compare that descriptor with the feature's values, so that a new feature cannot end up
// without a timer.
import Model
import SlowRules
import TestSupport
import Testing

@testable import Rules

@Suite struct FeatureTests {
    private static let day: Int64 = 86_400_000
    private static let now: Int64 = 1_761_000_000_123

    /// Customers with and without orders, and with and without clicks. A timer must not depend on unrelated events.
    private static func customers() -> [Customer] {
        var customers: [Customer] = []
        for hasOrders in [false, true] {
            for hasClicks in [false, true] {
                var customer = Customer(zone: TestZones.berlin)
                customer.lastEvent = now - day
                if hasOrders {
                    customer.orders = [
                        Customer.Order(time: now - 20 * day, amount: 3_000),
                        Customer.Order(time: now - 5 * day, amount: 100),
                    ]
                }
                if hasClicks { customer.clicks = [now - 3 * day, now - day] }
                customers.append(customer)
            }
        }
        return customers
    }

    /// Returns a scope that has a churn model, and score cut points that the customers cross as time passes.
    private func scope() -> RuleScope {
        var scope = fittedScope()
        scope.scores.window = 7
        scope.scores.recency.cuts = [6, 10, 20, 40]
        scope.scores.frequency.cuts = [0, 1, 2, 3]
        scope.scores.monetary.cuts = [0, 1_000, 2_000, 3_000]
        return scope
    }

    /// Returns the feature as it is written in a rule. `7d` is valid both as a window and as a half-life.
    private func expression(_ feature: Feature) -> String {
        feature.descriptor.name + (feature.descriptor.takesWindow ? "(7d)" : "")
    }

    /// Returns the feature's value in millionths, minor units or milliseconds, or nil if it is absent.
    private func value(of feature: Feature, _ customer: Customer, at time: Int64) throws -> Int64? {
        var scope = scope()
        let rule = try CompiledRule(expression(feature), as: .value(orLadder: false), scope: &scope)
        let scale: Int64 = feature.descriptor.type == .number ? Condition.numberScale : 1
        var result: Int64?
        customer.withScoredFeatures(at: time, scope: scope) { features, constants in
            result = rule.code.rounded(rule.code.root, scale: scale, features, constants)
        }
        withExtendedLifetime(rule) {}
        return result
    }

    /// Returns a rule that compares the feature with half of `sum`. `sum` uses the same unit as `value`.
    private func comparison(_ feature: Feature, _ symbol: String, halfOf sum: Int64) -> String {
        switch feature.descriptor.type {
        case .number: "\(expression(feature)) * 2000000 \(symbol) \(sum)"
        case .money: "\(expression(feature)) * 200 \(symbol) \(sum)"
        case .duration: "\(expression(feature)) * 2 \(symbol) \(sum)ms"
        case .boolean, .text: preconditionFailure("this test supports only numeric features")
        }
    }

    private func evaluate(rule text: String, _ customer: Customer, at time: Int64) throws -> RuleResult {
        var scope = scope()
        let rule = try CompiledRule(text, scope: &scope)
        var result = RuleResult(holds: false, until: .max, dependsOnClicks: false)
        customer.withScoredFeatures(at: time, scope: scope) { result = rule.evaluate($0, $1) }
        return result
    }

    /// If time alone moves a value across a rule's threshold, the rule's timer must fire no later than the change.
    /// Rules cannot do arithmetic on `today`, so `DailyChangeTests` covers it instead.
    @Test(arguments: Feature.standard.filter { $0 != .today })
    func aFeatureThatChangesWithTimeHasATimer(feature: Feature) throws {
        let (now, day) = (FeatureTests.now, FeatureTests.day)
        let laterTimes: [Int64] = [now + 3_600_000, now + 3 * day, now + 40 * day]
        var hasChanged = false
        for customer in FeatureTests.customers() {
            let before = try value(of: feature, customer, at: now)
            for later in laterTimes {
                let after = try value(of: feature, customer, at: later)
                guard before != after, let first = before ?? after, let second = after ?? before else { continue }
                hasChanged = true
                var flippedRules = 0
                for symbol in ["<", ">="] {
                    let rule = comparison(feature, symbol, halfOf: first + second)
                    let predicted = try evaluate(rule: rule, customer, at: now)
                    let actual = try evaluate(rule: rule, customer, at: later)
                    if predicted.holds == actual.holds { continue }
                    flippedRules += 1
                    #expect(predicted.until <= later, "'\(rule)' changes within \(later - now) ms without a timer")
                }
                #expect(flippedRules > 0, "no rule distinguishes \(first) from \(second)")
            }
        }
        let isConstant = feature.descriptor.timeBehaviour == .constant
        #expect(hasChanged != isConstant, "the descriptor's time behaviour does not match the values")
    }

    /// Timers rely on these invariants, which the type system does not enforce.
    @Test(arguments: Feature.standard)
    func theDescriptorIsConsistent(feature: Feature) {
        let descriptor = feature.descriptor
        let isDouble = descriptor.representation == .double
        switch descriptor.timeBehaviour {
        case .constant: #expect(!isDouble)
        case .windowed: #expect(!isDouble && (descriptor.argument == .window || descriptor.source == .scores))
        case .growing, .calendar: #expect(descriptor.isInteger)
        case .daily: #expect(!isDouble && descriptor.source != .events)
        case .decaying: #expect(isDouble)
        }
    }

    @Test func namesAreUnique() {
        #expect(Set(Feature.names).count == Feature.standard.count)
    }
}
