// Replays records of several formats, to test which refuse a consent, lift a refusal, hold placeholders or erase.
import Foundation
import TestSupport
import Testing

@Suite struct ConsentFormatTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// Returns the command's result. `DAY` in the nth record stands for the nth of March.
    private func run(_ command: [String], _ input: String, _ setting: String, _ records: [String]) throws -> Command {
        let text = """
            inputs: [{ topic: t, \(input) }]
            attributes: { marketing: consent, born: date, city: text, name: contact, phone: contact }
            tags: [{ name: refuses, when: "customer.marketing == false" }]
            \(setting)
            """
        let lines = records.enumerated().map { $1.replacing("DAY", with: "\"2025-03-0\($0 + 1)T10:00:00Z\"") }
        return try Command.run(
            try Repository.binary(), command + ["-", "-c", try folder.write(text, to: "rfmd.yaml")],
            input: Data(lines.joined(separator: "\n").utf8))
    }

    private func changes(_ input: String, _ setting: String, _ records: String...) throws -> [String] {
        try run(["replay"], input, setting, records).outputText.matches(of: /rfm\.tag\.(entered|left)/).map {
            String($0.1)
        }
    }

    private static func native(_ type: String, _ consent: String, _ more: String = "") -> String {
        #"{"type":"\#(type)","event_id":"e","customer_id":"c","occurred_at":DAY,"attributes":{"marketing":\#(consent)}\#(more)}"#
    }

    private static func call(_ more: String) -> String { #"{"messageId":"m","userId":"u","timestamp":DAY,\#(more)}"# }

    private static func shopifyOrder(_ status: String, _ more: String) -> String {
        #"{"id":1,"financial_status":"\#(status)","total_price":"5","created_at":DAY,\#(more)}"#
    }

    #if SLOW_TESTS
    @Test(
        arguments: [
            native("purchase", "false", #","amount":"x""#), native("profile", "false", #","occurred_at":"x""#),
            native("click", "false", #","occurred_at":"2150-01-01T00:00:00Z""#),
            native("order", "false", #","status":"pending""#),
            native("order", "false", #","status":"pending","order_id":"o""#),
            native("feedback", "null", #","feedback":"unsubscribed""#),
        ], ["", "identity: {}"]) func noOtherFieldLosesARefusal(record: String, setting: String) throws
    {
        #expect(try changes("format: native", setting, Self.native("click", "true"), record) == ["entered"])
    }

    @Test(
        arguments: [
            ("format: native", native("profile", "FLAG"), true),
            ("format: cloudevents", #"{"type":"profile","data":\#(native("", "FLAG"))}"#, true),
            ("format: debezium", #"{"op":"u","after":\#(native("profile", "FLAG"))}"#, false),
            ("format: segment", call(#""type":"identify","traits":{"marketing":FLAG}"#), false),
            ("format: rudderstack", call(#""type":"identify","context":{"traits":{"marketing":FLAG}}"#), false),
            (
                "format: magento",
                #"{"id":7,"group_id":1,"email":"a@b.org","updated_at":DAY,"extension_attributes":{"is_subscribed":FLAG}}"#,
                false
            ),
            ("fields: { attributes: { marketing: /n } }", native("profile", "null", #","n":FLAG"#), false),
            (
                "fields: { attributes: { marketing: { at: /n, values: { granted: true, denied: false } } } }",
                native("profile", "null", #","n":FLAG"#), true
            ),
        ], ["", "erasure: {}"]) func onlyAnExplicitGrantLiftsARefusal(
            source: (input: String, record: String, lifts: Bool), setting: String
        ) throws
    {
        let records = ["false", "true"].map { source.record.replacing("FLAG", with: $0) }
        #expect(
            try changes(source.input, setting, records[0], records[1]) == ["entered"] + (source.lifts ? ["left"] : []))
    }
    #endif

    @Test(arguments: ["false", "true", "null"]) func aRowLiftsARefusalOnlyIfItShowsTheChange(before: String) throws {
        let rows = [1, 0].map {
            #"{"op":"u","source":{"table":"users"},"before":{"newsletter":\#(before)},"after":{"id":7,"updated_at":DAY,"newsletter":1,"unsubscribed":\#($0)}}"#
        }
        #expect(
            try changes("format: debezium, intake: true", "", rows[0], rows[1]).count == (before == "false" ? 2 : 1))
    }

    @Test(arguments: [
        #"{"customer_id":7,"email_address":"Ann@b.org","email_marketing_consent":{"state":"unsubscribed"}}"#,
        shopifyOrder(
            "pending",
            #""id":2,"customerAcceptsMarketing":true,"customer":{"id":7,"defaultEmailAddress":{"emailAddress":"ann@b.org","marketingState":"UNSUBSCRIBED"}}"#
        ),
    ]) func aShopifyRefusalReachesTheGuest(record: String) throws {
        let guest = Self.shopifyOrder("paid", #""email":"ann@b.org""#)
        let output = try run(["replay"], "format: shopify", "identity: {}", [guest, record]).outputText
        let refusal = try #require(output.split(separator: "\n").first { $0.contains("rfm.tag.entered") })
        #expect(refusal.contains("ann@b.org") || output.contains("merged"))
    }

    #if SLOW_TESTS
    @Test(arguments: ["track", "page", "group"], [("", ""), ("", "identity: {}"), (", intake: true", "")])
    func aCallThatIsNoEventStillRefuses(type: String, reader: (option: String, setting: String)) throws {
        let call = Self.call(#""type":"\#(type)","event":"Saved","context":{"traits":{"marketing":false}}"#)
        let found = try changes(
            "format: segment" + reader.option, reader.setting, Self.call(#""event":"Cart Viewed""#), call)
        #expect(found == (type == "group" ? [] : ["entered"]))
    }
    #endif

    @Test func anUnsubscribeFindsAnAddressThatIsNoDeclaredContact() throws {
        let records = [
            Self.call(#""type":"identify","traits":{"email":"ann@b.org"}"#),
            #"{"event":"Unsubscribed","timestamp":DAY,"properties":{"email":"Ann@b.org"}}"#,
        ]
        let result = try run(["replay"], "format: segment", "identity: {}", records)
        #expect(result.outputText.contains(/rfm\.tag\.entered.*"customer_id":"u"/))
        #expect(result.errorText.contains(#""rejected":0"#))
    }

    @Test func anUndatedRefusalInAFileCountsWhereItStands() throws {
        let records = [
            Self.shopifyOrder("paid", #""customer":{"id":7}"#),
            #"{"customer_id":7,"email_marketing_consent":{"state":"unsubscribed","consent_updated_at":null}}"#,
        ]
        let result = try run(["replay", "--until", "2025-04-01"], "format: shopify", "", records)
        #expect(result.outputText.contains("rfm.tag.entered"))
    }

    @Test func anUnsubscribeOutlivesItsRejectedBatch() throws {
        let batch =
            #"{"batch":[\#(Self.call(#""event":"Order Completed""#)),\#(Self.call(#""event":"Unsubscribed""#))]}"#
        #expect(
            try changes("format: segment, intake: true", "", Self.call(#""event":"Cart Viewed""#), batch) == ["entered"]
        )
    }

    @Test(arguments: ["", "erasure: {}"]) func placeholdersAreNoValues(setting: String) throws {
        let records = [
            #""born":"1900-01-01","city":"[gelöscht]","name":"[deleted] [deleted]","phone":"0000 0000""#,
            #""born":"1970-01-01","name":"deleted@site.invalid","phone":"138****1111""#,
            #""born":"1970-01-02","city":"None","name":"Nan","phone":"0100""#,
        ].map { Self.native("profile", "true,\($0)") }
        let output = try run(["validate", "--sample"], "format: native", setting, records).outputText
        #expect(output.ranges(of: "(cleared)").count == 7 && output.ranges(of: "(hidden)").count == 2, "\(output)")
    }

    @Test func aSegmentDeletionIsAnEraseRequest() throws {
        let records = [Self.call(#""event":"Cart Viewed""#), #"{"type":"delete","userId":"u"}"#]
        #expect(try run(["replay"], "format: segment", "erasure: {}", records).outputText.contains("erased"))
        #expect(try run(["replay"], "format: segment", "", records).errorText.contains("erasure_off"))
    }

    @Test func anAnonymisedOrderCanEraseItsCustomer() throws {
        let input =
            "format: woocommerce, events: [{ type: erase, when: { /billing/email: deleted@site.invalid }, fields: { customer_id: { of: order } } }]"
        let orders = ["ann@b.org", "deleted@site.invalid", "deleted@site.invalid"].map {
            #"{"id":1,"order_key":"k","status":"completed","total":"5","customer_id":0,"billing":{"email":"\#($0)"},"date_created_gmt":DAY}"#
        }
        let result = try run(["replay"], input, "erasure: {}", orders)
        #expect(
            result.outputText.contains("erased") && result.errorText.contains(#""rejected":0"#), "\(result.errorText)")
    }
}
