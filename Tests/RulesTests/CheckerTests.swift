// Tests the rule checker: which expressions it accepts, and what error it reports for each one that it rejects. A `§`
// in a rule marks the position of the expected error.
import Model
import Rules
import Testing

@Suite struct CheckerTests {
    @Test func refusesMismatchedTypes() {
        expectProblem("§recency", "the rule is a number, not a condition: compare it with something")
        expectProblem("§idle", "the rule is a duration, not a condition: compare it with something")
        expectProblem("§tier", "the rule is a string, not a condition: compare it with something")
        expectProblem("§spend_total && true", "'&&' needs a condition, but this is an amount of money")
        expectProblem("true || §recency", "'||' needs a condition, but this is a number")
        expectProblem("!§recency < 3", "'!' needs a condition, but this is a number")
        expectProblem("-§true", "'-' needs a number, but this is a condition")
        expectProblem("-§tier == 'lost'", "'-' needs a number, but this is a string")
        expectProblem(
            "recency §< 3d",
            "'<' needs two values of the same type, but these are a number and a duration: 'recency' counts days, so write 3"
        )
        expectProblem(
            "idle §>= 3",
            "'>=' needs two values of the same type, but these are a duration and a number: add a unit, as in 3d")
        expectProblem(
            "spend_total §> orders_total",
            "'>' needs two values of the same type, but these are an amount of money and a number")
        expectProblem("tier §== 3", "'==' needs two values of the same type, but these are a string and a number")
        expectProblem("(1 < 2) §== (2 < 3)", "conditions cannot be compared with '==': join them with '&&' or '||'")
        expectProblem("tier §< \"lost\"", "strings can only be compared with '==' and '!='")
        expectProblem(
            "tier == §\"gold\"",
            "unknown rung 'gold' in the ladder 'tier'. Known rungs: high_value, potential, lost, ordinary")
        expectProblem(
            "§\"gold\" != tier",
            "unknown rung 'gold' in the ladder 'tier'. Known rungs: high_value, potential, lost, ordinary")
        expectProblem(
            "typical_gap §+ 3 > 3d", "'+' needs two values of the same type, but these are a duration and a number")
        expectProblem("tier §- tier == tier", "'-' needs numbers, amounts or durations, but these are strings")
        expectProblem("true §+ true > 1", "'+' needs numbers, amounts or durations, but these are conditions")
        expectProblem(
            "spend_total §* spend_total > 3",
            "'*' multiplies a number, an amount or a duration by a number, but these are an amount of money and an amount of money"
        )
        expectProblem(
            "typical_gap §* spend_total > 3",
            "'*' multiplies a number, an amount or a duration by a number, but these are a duration and an amount of money"
        )
        expectProblem(
            "orders_total §/ spend_total > 3",
            "'/' divides a number, an amount or a duration by a number or by a value of the same type, but these are a number and an amount of money"
        )
        expectProblem(
            "spend_total §/ typical_gap > 3",
            "'/' divides a number, an amount or a duration by a number or by a value of the same type, but these are an amount of money and a duration"
        )
        expectProblem(
            "true §/ 3 > 3",
            "'/' divides a number, an amount or a duration by a number or by a value of the same type, but these are a condition and a number"
        )
    }

    @Test func refusesInvalidWindows() {
        let window = "a window must be a whole number of days, from 1d to \(Limits.windowDays)d"
        expectProblem("§orders(36h) > 1", window)
        expectProblem("§orders(0d) > 1", window)
        expectProblem("1 < 2 && §spend(1101d) > 1", window)
        expectProblem(
            "§activity(8d) > 1",
            "activity is only available for the half-lives in activity.half_lives: activity(7d) and activity(28d)")
        let windows = (1...Limits.windows).map { "orders(\($0)d) > 0" }.joined(separator: " && ")
        expectProblem(windows + " && §orders(99d) > 0", "there are more than \(Limits.windows) different windows")
        #expect(problem(windows + " && spend(1d) > 0 && orders(1100d) >= 0") != nil)
        #expect(problem(windows + " && spend(48h) > 0") == nil, "48h and 2d are the same window")
    }

    @Test func refusesRulesWithUnpredictableChanges() {
        let start = "cannot compute when this condition changes: "
        expectProblem(
            "recency < §recency + 1",
            start + "'recency' changes with time and is used twice; use it only once in a comparison")
        expectProblem(
            "idle < 3 * §since_order",
            start + "'idle' and 'since_order' both change with time; compare each with something that does not")
        expectProblem(
            "activity(7d) + §activity(28d) < 1",
            start + "'activity' changes with time and is used twice; use it only once in a comparison")
        expectProblem("10 §/ recency < 1", start + "'recency' changes with time and is used as a divisor")
        expectProblem(
            "30d §/ since_order < 1", start + "'since_order' changes with time and is used as a divisor")
        expectProblem(
            "activity_trend §== 1",
            start + "'activity_trend' changes with time and cannot be tested for equality: use '<' or '>='")
        expectProblem(
            "1 §!= activity(7d)",
            start + "'activity' changes with time and cannot be tested for equality: use '<' or '>='")
    }

    @Test(arguments: [
        "orders(90d) >= 5 && average_order(90d) >= 100", "recency < 30 || (orders_total == 0 && idle < 30d)",
        "since_order > 3 * typical_gap && orders_total >= 3", "since_order / typical_gap > 3", "100 <= spend_total",
        "spend(90d) / 2 > 50.5", "1000 - spend_total > 0", "spend(30d) / spend(90d) < 0.5",
        "idle * 2 > typical_gap + 3d",
        "-recency > -30", "activity_trend / 2 < 0.25", "recency * orders_total < 1000", "(idle + 1d) * 2 > 60d",
        "tier == \"lost\" && 'ordinary' != tier", "typical_gap / 1d > 30", "idle / 1d == 30",
        "30 > recency - orders(90d)",
        "average_order(90d) > average_order(30d) * 1.5",
    ])
    func acceptsWellTypedRules(rule: String) {
        #expect(problem(rule) == nil)
    }
}
