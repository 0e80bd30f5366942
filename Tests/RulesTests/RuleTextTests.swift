// Tests splitting a rule at its numbers, and deriving the query for customers who are one order short of matching a
// rule.
import Rules
import Testing

@Suite struct RuleTextTests {
    @Test func partsJoinToTheOriginalRule() {
        let rule = "orders(90d) >= 5 && average_order(90d) >= 100.50 || warned(\"7d\")"
        let parts = RuleText(rule).parts
        let text = parts.map { part in
            switch part {
            case .text(let text), .number(let text), .duration(let text), .date(let text), .percentile(let text): text
            }
        }
        #expect(text.joined() == rule)
        #expect(
            parts.contains(.number("100.50")) && parts.contains(.duration("90d")) && !parts.contains(.duration("7d")))
    }

    @Test func datesAndPercentilesAreNotThresholds() {
        let parts = RuleText("today >= 2026-11-15 && today<'12-24' && 9-1 > percentile(orders(30d), 80)").parts
        #expect(
            parts == [
                .text("today >= "), .date("2026-11-15"), .text(" && today<'"), .date("12-24"), .text("' && "),
                .number("9"), .text("-"), .number("1"), .text(" > percentile(orders("), .duration("30d"), .text("), "),
                .percentile("80"), .text(")"),
            ])
    }

    @Test(arguments: [
        ("orders(90d) >= 5 && average_order(90d) >= 100", "orders(90d) == 4 && average_order(90d) >= 100"),
        ("spend_total > 10 && orders_total >= 3", "spend_total > 10 && orders_total == 2"),
        ("orders(30d) >= 2 || recency < 3", nil), ("!(orders(30d) >= 2)", nil), ("orders(30d) >= 1", nil),
        ("orders(30d) >= 2 * 3", nil), ("spend(30d) >= 100", nil), ("orders(30d) > 4", nil),
    ])
    func derivesTheOneOrderShortQuery(rule: String, expected: String?) {
        #expect(RuleText(rule).oneOrderShort == expected)
    }
}
