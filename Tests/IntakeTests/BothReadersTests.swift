// Sends the same records through the direct decoder and through the intake, which `identity` and `erasure` turn on,
// and compares what a shard then reads.
import Codec
import Intake
import Model
import Settings
import Testing

@testable import Config

@Suite struct BothReadersTests {
    private struct Reader {
        let decoder: RecordDecoder
        let mapper: RecordMapper?

        init(_ input: String, _ setting: String) throws {
            let text = """
                inputs: [{ topic: shop, \(input) }]
                preset: none
                money: { currency: EUR, rates: { JPY: "0.006" } }
                attributes: { region: text, plan: text, born: date, marketing: consent, email: contact }
                dimensions: [category]
                actions: [view, cart]
                campaigns: { feedback: true }
                \(setting)
                """
            let configuration = try Configuration.load(
                text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
            let version = configuration.version
            decoder = RecordDecoder(
                version.mappings[0], money: version.money, schema: version.schema, contact: version.contact)
            mapper = configuration.sources.first.map { RecordMapper($0, owners: TestOwners()) }
        }

        /// Returns the outcome, followed by all values of the event.
        func read(_ record: String, headers: [(String, String)] = []) -> String {
            guard let mapper else {
                var attributes = CloudEventAttributes()
                for (name, value) in headers { attributes.addHeader(name, Array(value.utf8)) }
                return Array(record.utf8).withUnsafeBytes { describe(decoder.decode($0, headers: attributes)) }
            }
            switch mapper.texts(record, headers: headers).outcome {
            case .events:
                return mapper.events.map { describe(decoder.decode($0.json), isBackfill: $0.isBackfill) }.joined()
            case .skipped: return "skipped"
            case .rejected, .waiting: return "rejected"
            }
        }

        private func describe(_ decoded: Decoded, isBackfill: Bool = false) -> String {
            if case .skipped = decoded { return "skipped" }
            if case .rejected = decoded { return "rejected" }
            let event = decoder.event.pointee
            let ids = [event.customer, event.event, event.order].map { String(decoding: $0, as: UTF8.self) }
            let paid = event.isForeignCurrency ? "\(decoder.paid.pointee)" : ""
            let state = event.kind == .order ? "\(decoded) \(decoder.orderState.pointee)" : ""
            return
                "\(event.kind.name) \(event.amount ?? -1) \(ids) \(event.occurredAt) \(paid) \(state) \(isBackfill || event.isBackfill) \(Array(event.portrait))"
        }
    }

    private static let time = #""2025-03-01T00:00:00Z""#

    /// A later member replaces an earlier one of the same name.
    private static func row(_ type: String, _ more: String = #""x":1"#) -> String {
        #"{"type":"\#(type)","event_id":"e","customer_id":"c","order_id":"o","amount":"10","occurred_at":\#(time),\#(more)}"#
    }

    /// The start of the expected result, the type, and further members.
    private static let rows = [
        ("purchase 1000", "purchase", #""total":"99","id":2,"order_id":null,"currency_code":"JPY""#),
        ("purchase 1000", " PURCHASE", #""status":"cancelled","deleted":true,"created_at":"2025-03-01T09:00:00Z""#),
        ("purchase 1000", "purchase", #""status":"pending","customer_id":" 17.0","event_id":"0""#),
        ("purchase 1000", "purchase", #""customer_id":"a**","order_id":"undefined","category":["a","b"]"#),
        ("purchase 6", "purchase", #""currency":"jpy","region":"x","attributes":{"region":"y","marketing":false}"#),
        ("refund 1000", "refund", #""refund_amount":"3","status":"pending","parent_order_id":"p""#),
        ("refund -1", "refund", #""amount":null,"total":"4","currency":"XXX","customer_id":"d""#),
        ("click", "click", #""action":"Cart","deleted":true"#),
        ("profile", "profile", #""attributes":{"marketing":true,"plan":null,"born":"1900-01-01"}"#),
        ("skipped", "wishlist", #""id":2"#), ("skipped", "shop.purchase.voided", #""id":2"#),
        ("rejected", "purchase", #""amount":"1.234""#), ("rejected", "profile", #""customer_id":null"#),
    ]

    private func compare(_ input: String, _ table: [(String, String)], headers: [(String, String)] = []) throws {
        let direct = try Reader(input, "")
        try #require(direct.mapper == nil)
        for setting in ["identity: {}", "erasure: {}"] {
            let intake = try Reader(input, setting)
            for (start, record) in table {
                let expected = direct.read(record, headers: headers)
                #expect(expected.hasPrefix(start), "\(input): \(record)")
                #expect(intake.read(record, headers: headers) == expected, "\(input), \(setting): \(record)")
            }
        }
    }

    @Test(arguments: [
        ("native", "ROW"), ("cloudevents", #"{"type":"TYPE","time":"2025-03-01T09:00:00Z","data":ROW}"#),
        ("debezium", #"{"op":"c","source":{"table":"order_details"},"after":ROW}"#),
        ("debezium", #"{"payload":{"op":"r","after":ROW}}"#),
    ]) func flatRecordsKeepTheirMeaning(format: String, envelope: String) throws {
        // The intake skips what it cannot read in a table of details.
        let rows = Self.rows.filter { $0.0 != "rejected" || !envelope.contains("details") }
        try compare(
            "format: \(format)",
            rows.map { ($0, envelope.replacing("TYPE", with: $1).replacing("ROW", with: Self.row($1, $2))) })
    }

    @Test func nativeOrdersAndFeedbackKeepTheirMeaning() throws {
        try compare(
            "format: native",
            [
                ("order 6", Self.row("order", #""status":"counts","currency":"JPY","returned":-4"#)),
                ("order 6", Self.row("order", #""status":"counts","currency":"JPY","returned":">=4""#)),
                ("order -1", Self.row("order", #""status":"pending","amount":"x","updated_at":"x""#)),
                ("skipped", Self.row("order", #""status":"pending","occurred_at":"x""#)),
                ("feedback", Self.row("feedback", #""feedback":"Sent","campaign":" a ","arm":2"#)),
                ("rejected", #"{"customer_id":"c"}"#),
            ])
    }

    @Test func binaryCloudEventsKeepTheirMeaning() throws {
        let headers = [
            ("ce_type", "shop.purchase.v2"), ("ce_id", "0"), ("ce_subject", "c"), ("ce_time", "2025-03-01T00:00:00Z"),
        ]
        try compare(
            "format: cloudevents", [("purchase 500", #"{"amount":5,"id":9,"time":"2025-03-01T09:00:00Z"}"#)],
            headers: headers)
    }

    @Test(arguments: ["segment", "rudderstack"]) func trackerCallsKeepTheirMeaning(format: String) throws {
        let calls = [
            (
                "refund 600",
                #""event":"Order Cancelled","properties":{"order_id":"o","products":[{"price":3,"quantity":2}]}"#
            ),
            (
                "purchase 500",
                #""event":"Order Completed","originalTimestamp":"2025-03-01T09:00:00Z","properties":{"total":5}"#
            ),
            (
                "purchase 500",
                #""event":"Order Completed","properties":{"total":5},"traits":{"region":"a","address":{"state":"b"}}"#
            ),
            ("profile", #""type":"identify","context":{"traits":{"plan":"gold","marketing":false}}"#),
            ("profile", #""type":"identify","traits":{"marketing":true}"#),
            ("click", #""event":"Product Added","userId":"","anonymousId":"a","context":{"traits":{"plan":"gold"}}"#),
            ("feedback", #""event":"Email Marked as Spam""#), ("skipped", #""type":"page""#),
            ("rejected", #""type":null"#), ("rejected", #""type":"identify","timestamp":"x""#),
        ]
        try compare(
            "format: \(format)", calls.map { ($0, #"{"messageId":"m","userId":"u","timestamp":\#(Self.time),\#($1)}"#) }
        )
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("kind: { at: { value: sale }, purchase: [sale] }", "purchase", row("x")),
        ("kind: { purchase: [Buy], click: [buy] }", "click", row("buy")),
        (#"kind: { purchase: ["a*"] }"#, "skipped", row("ab")),
        ("fields: { amount: { at: /amount, unit: minor } }", "refund 10 ", row("refund")),
        (
            "fields: { region: /r, category: /c }", "purchase",
            row("purchase", #""category":"a","attributes":{"region":"b"}"#)
        ),
        ("fields: { action: /verb }", "click", row("click", #""action":"cart""#)),
        ("fields: { attributes: { marketing: /news } }", "profile", row("profile", #""news":true"#)),
        ("format: debezium, kind: { purchase: [] }", "skipped", #"{"after":\#(row("purchase", #""status":"void""#))}"#),
        (
            "format: debezium, kind: { order: [o] }", "order 1000",
            #"{"ts_ms":1750000000000,"after":\#(row("o", #""status":"counts""#))}"#
        ),
        (
            "format: segment, kind: { feedback: [unsubscribed] }", "feedback",
            #"{"event":"Unsubscribed","messageId":"m","userId":"u"}"#
        ),
    ]) func overridesKeepTheirMeaning(input: String, start: String, record: String) throws {
        try compare(input, [(start, record)])
    }
    #endif

    @Test(arguments: [
        ("native", "purchase 1050", row("purchase", #""event_id":null,"amount":"10,50 EUR""#)),
        ("cloudevents", "order", row("shop.order.v1", #""status":"counts""#)),
        ("debezium", "refund", #"{"after":\#(row("return"))}"#),
        ("debezium", "order 500", #"{"after":{"id":1,"type":"web","user_id":7,"total":5,"created_at":\#(time)}}"#),
        ("segment", "click", #"{"batch":[{"event":"Cart Viewed","userId":"u","timestamp":\#(time)}]}"#),
    ]) func whatOnlyTheIntakeReadsIsStillRead(format: String, start: String, record: String) throws {
        #expect(try Reader("format: \(format)", "identity: {}").read(record).hasPrefix(start))
    }
}
