// Tests rule parsing: operator precedence, and that every error reports its position and what was expected.
import Model
import Rules
import SlowRules
import Testing

func problem(_ rule: String) -> RuleProblem? {
    var scope = scope()
    do throws(RuleProblem) { _ = try CompiledRule(rule, scope: &scope) } catch { return error }
    return nil
}

/// Expects the rule to be rejected with `message`. A `§` in the rule marks the position of the error.
func expectProblem(_ marked: String, _ message: String, sourceLocation: SourceLocation = #_sourceLocation) {
    let offset = Array(marked.utf8).firstRange(of: Array("§".utf8))?.lowerBound
    let found = problem(marked.replacing("§", with: ""))
    #expect(found?.offset == offset, "\(marked)", sourceLocation: sourceLocation)
    #expect(found?.message == offset.map { _ in message }, "\(marked)", sourceLocation: sourceLocation)
}

@Suite struct ParserTests {
    /// The rules are constant, so their values show how they were grouped.
    @Test(arguments: [
        ("true || true && false", true), ("(true || true) && false", false), ("!false && false", false),
        ("!(false && false)", true), ("1 + 2 * 3 == 7", true), ("(1 + 2) * 3 == 9", true), ("10 - 4 - 3 == 3", true),
        ("10 - (4 - 3) == 9", true), ("12 / 3 / 2 == 2", true), ("12 / (3 / 2) == 8", true), ("7 / 2 == 3.5", true),
        ("-2 * -3 == 6", true), ("- 2 + 3 == 1", true), ("2 * 3 < 7 && 7 < 2 * 4", true),
        ("1 < 2 == false || true", true),
        ("!!true", true), ("2-1==1", true), ("90d == 90 * 24h", true), ("1w == 7d && 1d == 24h && 1h == 60m", true),
        ("1m == 60s && 1s == 1000ms", true), ("1d / 1h == 24", true), ("0.1 + 0.2 == 0.3", true),
        ("1 / 3 * 3 == 1", true),
        ("1 / 0 == 0 || 1 / 0 != 0", false), ("\"a\" == 'a'", true), ("\"a\" != \"b\"", true),
        ("1 != 1 || 2 >= 2", true),
        ("\t1\n<\r2 ", true),
    ])
    func groupsOperatorsByPrecedence(rule: String, expected: Bool) throws {
        if rule.contains("== false") {
            #expect(problem(rule)?.message.contains("cannot be chained") == true)
            return
        }
        var scope = scope()
        let compiled = try CompiledRule(rule, scope: &scope)
        let customer = Customer(zone: .utc)
        customer.withFeatures(at: 0, scope: scope) { features, constants in
            #expect(compiled.holds(features, constants) == expected, "\(rule)")
            #expect(compiled.evaluate(features, constants).until == .max)
        }
    }

    @Test func syntaxErrorsReportPositionAndExpectation() {
        expectProblem("§", "the rule is empty: write a condition or 'true'")
        expectProblem("recency <§", "expected a feature, a number, a string or '(', found the end of the rule")
        expectProblem("(recency < 3§", "expected ')', found the end of the rule")
        expectProblem("recency < 3§)", "expected an operator or the end of the rule, found ')'")
        expectProblem("recency < 3 §4", "expected an operator or the end of the rule, found '4'")
        expectProblem(
            "recency < 3 §and idle > 1d", "expected an operator or the end of the rule, found 'and': write '&&'")
        expectProblem("recency < 3 §idle", "expected an operator or the end of the rule, found 'idle'")
        expectProblem("recency §= 3", "'=' is not an operator: write '=='")
        expectProblem("recency < 3 §& idle < 3d", "'&' is not an operator: write '&&'")
        expectProblem("recency < 3 §| idle < 3d", "'|' is not an operator: write '||'")
        expectProblem("recency §% 2 == 0", "unexpected character '%'")
        expectProblem("recency < §€3", "unexpected character '€'")
        expectProblem(
            "tier == §'€' || €",
            "unknown rung '€' in the ladder 'tier'. Known rungs: high_value, potential, lost, ordinary")
        expectProblem("1 < 2 §< 3", "comparisons cannot be chained: join them with '&&'")
        expectProblem("idle < 3§x", "unknown time unit 'x': write one of ms, s, m, h, d, w after the number")
        expectProblem("idle < §1.5d", "a duration must be a whole number and a unit, such as 36h")
        expectProblem("idle < §99999999999d", "the duration is too long: the maximum is 365000d")
        expectProblem("idle < §365001d", "the duration is too long: the maximum is 365000d")
        #expect(problem("idle < 365000d") == nil)
        expectProblem("idle < §99999999999999999999d", "a duration must be a whole number and a unit, such as 36h")
        expectProblem("orders_total < §1234567890123456789", "the number has too many digits: at most 18 are allowed")
        expectProblem("orders_total < §0.1234567890123456789", "the number has too many digits: at most 18 are allowed")
        expectProblem("tier == §\"lost", "the string that starts here has no closing quote")
        expectProblem("tier == \"lo§\\nst\"", "a backslash can only escape a quote or a backslash")
        expectProblem("orders §>= 3", "'orders' needs a window, such as orders(90d)")
        expectProblem("orders(§90) >= 3", "expected a duration such as 90d, found '90'")
        expectProblem("orders(90d §>= 3", "expected ')', found '>='")
        expectProblem("recency§(90d) >= 3", "'recency' does not take a window")
        expectProblem(
            "§lifecycle == \"new\"",
            "the ladder 'lifecycle' cannot be used here: a rule may only use ladders that come before its own")
        expectProblem(
            "§rcency < 3",
            "unknown feature 'rcency'; did you mean 'recency'? Known names: orders, spend, average_order, orders_total, spend_total, recency, idle, since_order, typical_gap, usual_gap, activity, activity_trend, churn_risk, base_risk, p_alive, expected_orders, expected_spend, r_score, f_score, m_score, value_score, today, horizon, fitted, percentile, mean, tier"
        )
        expectProblem(
            String(repeating: "(", count: 64) + "§(true", "the rule is nested more than 64 levels deep")
        expectProblem("§" + String(repeating: " ", count: 2_049), "the rule is longer than 2048 bytes")
    }

    @Test func errorOffsetsCountBytes() {
        #expect(problem("tier == '€€€'")?.offset == 8)
        #expect(problem("recency < 3 || 'é' == 3")?.offset == 20)
    }
}
