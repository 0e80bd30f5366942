// Tests the detection of rungs that no customer can reach. A rung is a segment in an ordered list, and each customer is
// on the first rung whose rule is true.
import Model
import Testing

@testable import Rules

@Suite struct UnreachableRungsTests {
    @Test(arguments: [
        (["spend(365d) >= 100", "spend(365d) >= 500"], [1]), (["spend(365d) >= 500", "spend(365d) >= 100"], []),
        (["recency < 90", "recency <= 89"], [1]), (["recency < 90", "recency <= 90"], []),
        (["orders(90d) > 1", "orders(90d) == 2"], [1]), (["orders(90d) > 1", "orders(30d) > 5"], []),
        // Every customer who matches the second rule also matches one side of the first.
        (["recency < 30 || orders(90d) >= 5", "orders(90d) >= 9 && idle < 7d"], [1]),
        (["recency < 30 && orders(90d) >= 5", "orders(90d) >= 9"], []), (["recency < 30", "!(recency < 7)"], []),
        (["recency < 30", "recency < 7 || orders_total == 0"], []), (["recency != 3", "recency == 4"], []),
        (["recency < 60", "orders(90d) > 1", "recency < 30", "orders(90d) > 2"], [2, 3]),
    ])
    func findsUnreachableRungs(rules: [String], unreachable: [Int]) throws {
        let rungs = rules.enumerated().map { LadderSource.Rung(name: "r\($0)", rule: $1) }
        let ladder = LadderSource(name: "a", rungs: rungs + [.init(name: "rest", rule: nil)])
        let ruleset = try Ruleset(
            ladders: [ladder], warnings: [], zone: .utc, currencyExponent: 2, halfLives: [604_800_000, 2_419_200_000])
        #expect(ruleset.ladders[0].unreachableRungs.map(\.rung) == unreachable)
    }
}
