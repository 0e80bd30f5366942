// Tests the text of a chat digest, which is a single message that summarises several events. Covers the wording in both
// languages, events that cancel each other out, summaries, and the escaping of customer ids.
import Testing

@testable import Delivery

private typealias S = ChatSamples

@Suite struct ChatDigestTests {
    private let day = [
        S.alert("rejected", "resolved"),
        S.move("c1", "high_value", "potential", spend: "1350.00"), S.warning("c1", spend: "1350.00"),
        S.move("c2", nil, "potential"), S.warning("c3", "resolved"), S.downgrade("c4"), S.downgrade("c5", "withdrawn"),
        S.move("c6", "high_value", "potential", cause: "version"), S.warning("c7", cause: "version"),
        S.alert("left_best", "raised", #""value":42,"usual":11,"unit":"count","since":"2026-01-12""#),
        S.alert("churn", "raised", #""value":0.0812,"usual":0.05,"unit":"share","since":"2025-12-20""#),
        S.alert("refit_held_back", "raised", #""value":0.3,"usual":null,"unit":"share","since":null"#),
    ]

    @Test func english() throws {
        let expected = """
            rfmd: customer digest

            Alerts
            • 42 customers left High value since 2026-01-12 (usually about 11)
            • Churn rate rose to 8.1% since 2025-12-20 (usually about 5%)
            • A model update would move 30% of customers, so it is held back
            • Resolved: unusually many rejected records

            Changes
            • High value → Potential: 1
            • First placed in “Potential”: 1
            • Warning “Overdue” raised: 1
            • Warning “Overdue” resolved: 1
            • Pending downgrade gold → member (club): 1
            • Downgrade from gold withdrawn (club): 1
            • Changes caused by new rules or a model update: 2

            Customers who need attention
            1. c1: High value → Potential, Warning “Overdue” raised · 1,350.00 USD in 90 days · risk 72%
            2. c4: Pending downgrade gold → member (club) · 650.00 USD in 90 days

            Open the cockpit: https://rfm.shop.example
            """
        #expect(try S.text(day) == expected)
    }

    @Test func aProblemIsNamedInTheChatsLanguage() throws {
        let raised = S.alert("problem", "raised", #""problem":"backup_failed""#)
        let resolved = S.alert("problem", "resolved", #""problem":"backup_failed""#)
        #expect(try S.text([raised]).contains("rfmd needs attention: The last backup failed. Operations"))
        #expect(try S.text([raised], .zh).contains("rfmd 需要处理：上一次备份失败了。处理方法"))
        #expect(try S.text([resolved], .zh).contains("已解除：上一次备份失败了。"))
    }

    @Test func chinese() throws {
        let expected = """
            rfmd：客户动态

            提醒
            • 2026-01-12 以来有 42 位客户离开“高价值”（平时约 11）
            • 2025-12-20 以来流失率升到 8.1%（平时约 5%）
            • 模型更新会使 30% 的客户变动，已暂缓生效
            • 已解除：没有计入的记录偏多

            变动
            • 高价值 → 潜力：1
            • 首次评为“潜力”：1
            • 触发预警“久未下单”：1
            • 预警解除“久未下单”：1
            • gold将降为member（club）：1
            • gold不再降级（club）：1
            • 新规则或模型更新带来的变动：2

            需要跟进的客户
            1. c1：高价值 → 潜力，触发预警“久未下单” · 近 90 天消费 1,350.00 USD · 流失风险 72%
            2. c4：gold将降为member（club） · 近 90 天消费 650.00 USD

            打开驾驶舱：https://rfm.shop.example
            """
        #expect(try S.text(day, .zh) == expected)
    }

    @Test func aSampleMessageIsMarkedAsATest() throws {
        let sample = [S.event("test", #""customer_id":"rfmd-test""#)]
        #expect(try !S.digest(sample).isEmpty)
        #expect(try S.text(sample).hasPrefix("rfmd: TEST message\n\nThis is a test"))
        #expect(try S.text(sample, .zh).hasPrefix("rfmd：测试消息\n\n这是"))
    }

    @Test(arguments: [
        [S.warning("c"), S.warning("c", "resolved")], [S.downgrade("c"), S.downgrade("c", "withdrawn")],
        [S.alert("churn"), S.alert("churn", "resolved")],
        [S.warning("c", cause: "version"), S.warning("c", "resolved")],
        [S.warning("c"), S.warning("c", "resolved", cause: "version")],
    ])
    func aRaiseAndItsResolutionCancelOut(events: [String]) throws {
        #expect(try !S.digest([events[0]]).isEmpty)
        #expect(try !S.digest([events[1]]).isEmpty)
        #expect(try S.digest(events).isEmpty)
    }

    @Test func otherEpisodesAndCustomersDoNotCancel() throws {
        for events in [
            [S.warning("c"), S.warning("c", "resolved", episode: "b")],
            [S.warning("\u{E9}"), S.warning("e\u{301}", "resolved")],
        ] {
            #expect(try S.text(events).contains("raised: 1\n• Warning “Overdue” resolved: 1"))
        }
    }

    @Test func onlyLastingDowngradesNeedAttention() throws {
        let text = try S.text([
            S.move("rose", "ordinary", "potential", cause: "deadline"), S.move("leapt", "lost", "potential"),
            S.move("back", "high_value", "potential"), S.move("back", "potential", "high_value", up: nil),
            S.move("worst", "high_value", "lost", up: "ordinary", down: nil),
            S.move("timer", "high_value", "ordinary", up: "potential", down: "lost", cause: "deadline"),
        ])
        #expect(text.contains("1. worst: ") && text.contains("2. timer: ") && !text.contains("3. "))
    }

    #if SLOW_TESTS
    @Test func aFloodGivesAShortDigest() throws {
        let events = (0..<200_000).lazy.map {
            S.move("c\($0)", "high_value", "potential", ladder: "l\($0 % 50_000)", spend: "\($0).00")
        }
        let text = try S.digest(events).text(for: S.destination(), limit: .max)
        #expect(text.contains("• Other changes: 199,968\n") && text.contains("(top 10 of 200,000 by spend)"))
        #expect(text.contains("\n1. c199999: ") && text.contains("\n10. c199990: "))
        #expect(text.split(separator: "\n").count == 23)
    }
    #endif

    @Test func alertsAndOneCustomersChangesAreBounded() throws {
        let text = try S.text(
            (0..<20).flatMap { [S.alert("a\($0)"), S.move("c", "high_value", "potential", ladder: "l\($0)")] })
        #expect(text.contains("• a7: 1\n• Other alerts: 12\n") && text.contains("(l2), … · "))
    }

    @Test(arguments: [
        ("cus_12-a 客7", "cus_12-a 客7"), ("@all", "＠all"), ("<!channel>", "＜！channel＞"), ("<@ann>", "＜＠ann＞"),
        (#"<at user_id="all">"#, "＜at user_id＝＂all＂＞"), ("http://a.example", "http：／／a[.]example"),
        ("a。example", "a[.]example"), ("*a* _b_ `c` [d](e)", "＊a＊ ＿b＿ ｀c｀ ［d］（e）"), ("&lt;", "＆lt；"),
        ("<\u{301}", "＜\u{301}"), ("a\r\n\u{0}\u{85}\u{2028}b", "a" + String(repeating: "\u{FFFD}", count: 5) + "b"),
        ("\u{202E}\u{2066}\u{200B}\u{3164}\u{2800}\u{E0041}", String(repeating: "\u{FFFD}", count: 6)),
        (String(repeating: "😀", count: 64), String(repeating: "😀", count: 24) + "…"),
    ])
    func anIDCannotInjectMarkupOrMentions(id: String, shown: String) throws {
        for kind in [KindName.dingtalk, .wecom, .feishu, .slack] {
            let texts = S.texts(in: try S.request([S.warning(id)], S.destination(kind)))
            #expect(texts.contains { $0.contains("\n1. \(shown): Warning") })
        }
    }
}
