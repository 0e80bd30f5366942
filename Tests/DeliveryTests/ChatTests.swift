// Tests the four kinds of chat destination (DingTalk, WeCom, Feishu and Slack): their requests, signatures and size
// limits, and the verdict on each response, such as done, refused or slow down. Each request carries a digest, which is
// a single message that summarises several events.
import HTTPClient
import Testing

@testable import Delivery
@testable import Webhooks

private typealias S = ChatSamples

@Suite struct ChatTests {
    @Test(arguments: [("", "?"), ("?", ""), ("?access_token=T", "&")])
    func dingTalkSignsItsURL(query: String, separator: String) throws {
        var destination = S.destination(.dingtalk)
        let url = "http://127.0.0.1/send" + query
        destination.url = Secret(url)
        #expect(try S.request([], destination).url == url)
        destination.secrets = [Secret("SECtest")]
        let signature = "timestamp=1767225600000&sign=VFnS0ToY3dOa75%2FlvH0rYNwJBmfT5at2UOkds8G1Cuo%3D"
        #expect(try S.request([], destination, now: 1_767_225_600_000).url == url + separator + signature)
    }

    @Test(arguments: [
        ("test", 1_767_225_600, "KKqFt9J1cmmkzmwgDbfFxKMtuk1DRKOQRmFHFYHtrlo="),
        ("demo", 100, "jquNHnVOwmDRfw+vqTIrY5dooJAgi5EcRtLsQE4wfXg="),
    ])
    func feishuSignsItsBody(secret: String, seconds: Int, sign: String) throws {
        var destination = S.destination(.feishu)
        destination.secrets = [Secret(secret)]
        let body = String(decoding: try S.request([], destination, now: Int64(seconds) * 1_000).body, as: UTF8.self)
        #expect(body.hasPrefix(#"{"timestamp":"\#(seconds)","sign":"\#(sign)","msg_type":"text","#))
    }

    @Test func bodiesUseTheVendorFormatAndContainTheKeyword() throws {
        func body(_ kind: KindName) throws -> String {
            var destination = S.destination(kind)
            (destination.keyword, destination.cockpitLink) = ("R&D", kind == .slack ? S.link : nil)
            return String(decoding: try S.request([], destination).body, as: UTF8.self)
        }
        let (text, slackText) = (#""rfmd: customer digest · R&D""#, #""rfmd: customer digest · R&amp;D""#)
        #expect(try body(.dingtalk) == #"{"msgtype":"text","text":{"content":\#(text)}}"#)
        #expect(try body(.wecom) == #"{"msgtype":"text","text":{"content":\#(text)}}"#)
        #expect(try body(.feishu) == #"{"msg_type":"text","content":{"text":\#(text)}}"#)
        let slack = """
            {"text":\(slackText),"mrkdwn":false,"unfurl_links":false,"blocks":[\
            {"type":"section","text":{"type":"plain_text","text":\(slackText),"emoji":false}},\
            {"type":"section","text":{"type":"mrkdwn","text":"<\(S.link)|Open the cockpit>","verbatim":true}}]}
            """
        #expect(try body(.slack) == slack)
    }

    @Test(arguments: [KindName.dingtalk, .wecom, .feishu, .slack])
    func aLongDigestIsTruncatedAtALineBreak(kind: KindName) throws {
        var destination = S.destination(kind, .zh)
        // A digest can approach 20,000 bytes only if the keyword is long.
        let keyword = String(repeating: "词", count: kind == .dingtalk || kind == .feishu ? 6_000 : 2)
        destination.keyword = keyword
        destination.rungLabels = ["tier": ["high_value": String(repeating: "&", count: 60), "potential": "潜力😀"]]
        let events = (0..<10).map { S.move("\($0)" + String(repeating: "客", count: 80), "high_value", "potential") }
        let request = try S.request(events, destination)
        let texts = S.texts(in: request)
        let text = try #require(texts.max { $0.count < $1.count })
        switch kind {
        case .wecom: #expect((1_700...2_048).contains(text.utf8.count))
        case .slack: #expect((2_500...3_000).contains(text.utf16.count))
        default: #expect((19_400...20_000).contains(request.body.count))
        }
        #expect(text.contains(keyword) && text.contains("10.00 USD\n…（内容过长，其余从略）"))
        #expect(texts.last?.contains(S.link) == true)
    }

    @Test func everySizeLimitIsRespectedWithoutOrphanedHeadings() throws {
        let digest = try S.digest([S.alert("churn"), S.warning("客7")])
        for limit in 120...400 {
            let text = digest.text(for: S.destination(.wecom, .zh), limit: limit)
            #expect(text.utf8.count <= limit && text.hasSuffix(S.link))
            #expect(text.contains("需要跟进的客户") == text.contains("1. 客7"))
        }
    }

    private func verdict(_ kind: KindName, _ status: Int, _ body: String) -> Verdict {
        kind.implementation.verdict(on: WebPool.Response(status: status, body: Array(body.utf8)), count: 1, now: 0)
    }

    @Test func everyCodeHasItsVerdict() {
        let table: [(KindName, [Int], (String) -> Verdict)] = [
            (.dingtalk, [-1], Verdict.unavailable),
            (.dingtalk, [410100, 130101, 660026, 90030], { _ in .slowDown(600_000) }),
            (.dingtalk, [310000, 300001, 300005, 400013, 400101, 400102, 400106], Verdict.misconfigured),
            (.dingtalk, [430101, 430102, 430103, 430104, 460101], Verdict.refused),
            (.wecom, [-1], Verdict.unavailable), (.wecom, [45009], { _ in .slowDown(nil) }),
            (.wecom, [93000, 93001, 93004], Verdict.misconfigured), (.wecom, [40058], Verdict.refused),
            (.feishu, [11232], { _ in .slowDown(nil) }), (.feishu, [9499], Verdict.refused),
            (.feishu, [19001, 19007, 19021, 19022, 19024], Verdict.misconfigured),
            (.dingtalk, [7], Verdict.rejected), (.wecom, [7], Verdict.rejected), (.feishu, [7], Verdict.rejected),
        ]
        #expect(verdict(.feishu, 400, #"{"code":9499,"msg":"too many request"}"#) == .slowDown(nil))
        for (kind, codes, expected) in table {
            for code in codes {
                let body = #"{"\#(kind == .feishu ? "code" : "errcode")":\#(code)}"#
                for status in [200, 400] { #expect(verdict(kind, status, body) == expected("HTTP \(status): \(body)")) }
            }
        }
    }

    @Test(arguments: [
        (KindName.dingtalk, #"{"errcode":0}"#), (.wecom, #"{"errcode":0}"#), (.feishu, #"{"code":0}"#),
        (.slack, "ok\n"),
    ])
    func successNeedsBothTheStatusAndTheBody(kind: KindName, success: String) {
        #expect(verdict(kind, 200, success) == .done())
        #expect(verdict(kind, 500, success) == .unavailable("HTTP 500: \(success)"))
        #expect(verdict(kind, 404, success) == .misconfigured("HTTP 404: \(success)"))
        #expect(verdict(kind, 429, "") == .slowDown(nil))
        #expect(verdict(kind, 200, "") == .unknown("HTTP 200"))
        for body in ["<html>", "{}", "[0]", "not ok", #"{"errcode":null,"code":null}"#, #"{"errcode":0,"code":0"#] {
            #expect(verdict(kind, 200, body) == .unknown("HTTP 200: \(body)"))
        }
    }

    @Test func slacksErrorsHaveTheirVerdicts() {
        let table: [(Int, String, (String) -> Verdict)] = [
            (400, "invalid_payload", Verdict.refused), (403, "action_prohibited", Verdict.misconfigured),
            (404, "channel_not_found", Verdict.misconfigured), (410, "channel_is_archived", Verdict.gone),
            (403, "invalid_token", Verdict.misconfigured), (404, "no_service", Verdict.misconfigured),
        ]
        for (usual, body, expected) in table {
            for status in [usual, 200] { #expect(verdict(.slack, status, body) == expected("HTTP \(status): \(body)")) }
        }
    }
}
