// Tests the built-in mappings and a custom mapping.
import Codec
import Model
import Testing

@Suite struct FormatTests {
    @Test func readsCloudEvents() {
        let mapping = Mapping.cloudEvents(topic: "t")
        let structured =
            #"{"specversion":"1.0","type":"com.shop.purchase","source":"/s","id":"ce1","subject":"c9","time":"2026-11-23T10:00:00Z","data":{"order_id":"o1","amount":"5.00"}}"#
        #expect(read(structured, mapping) == DecodedText("purchase c9 ce1 o1 1795428000000 500"))
        let customRecord =
            #"{"type":"click","id":"ce1","subject":"c9","time":"2026-11-23T10:00:00Z","data":{"customer_id":"c1","event_id":"k1","occurred_at":"2026-11-23T10:00:00.001Z"}}"#
        #expect(read(customRecord, mapping) == DecodedText("click c1 k1 k1 1795428000001 -"))
        #expect(
            read(structured.replacing("com.shop.purchase", with: "com.shop.login"), mapping) == DecodedText("skipped"))
    }

    /// In binary mode, the headers are the attributes and the value is the data. Fields in the data take precedence.
    @Test func readsCloudEventsInBinaryMode() {
        let mapping = Mapping.cloudEvents(topic: "t")
        let data = #"{"event_id":"e1","customer_id":"c7","amount":5,"occurred_at":"2026-11-23T10:00:00Z"}"#
        var headers = ["ce_type": "com.shop.purchase", "ce_source": "/s", "ce_id": "ce1", "ce_subject": "客"]
        #expect(read(data, mapping, headers: headers) == DecodedText("purchase c7 e1 e1 1795428000000 500"))
        headers["ce_time"] = "2026-11-23T10:00:00.001Z"
        #expect(
            read(#"{"amount":5}"#, mapping, headers: headers) == DecodedText("purchase 客 ce1 ce1 1795428000001 500"))
        // Names that are attributes in structured mode are ordinary data fields here.
        let other = #"{"amount":5,"id":"x","subject":"y","time":"z","type":"click"}"#
        #expect(read(other, mapping, headers: headers) == DecodedText("purchase 客 ce1 ce1 1795428000001 500"))
        var inSeconds = mapping
        inSeconds.timeUnit = .seconds
        #expect(
            read(#"{"amount":5}"#, inSeconds, headers: headers) == DecodedText("purchase 客 ce1 ce1 1795428000001 500"))
        headers["ce_type"] = "com.shop.login"
        #expect(read(data, mapping, headers: headers) == DecodedText("skipped"))
        headers["ce_type"] = nil
        #expect(read(data, mapping, headers: headers) == DecodedText("missing_field type"))
        #expect(read(data, mapping) == DecodedText("missing_field type"))
        #expect(
            read(#"{"amount":5}"#, mapping, headers: ["ce_type": "purchase"])
                == DecodedText("missing_field customer_id"))
        #expect(read(purchase(), headers: ["ce_type": "click", "ce_id": "x"]).text.hasPrefix("purchase c7 e1"))
    }

    /// In the CloudEvents Kafka binding, an event without data is a message without a value.
    @Test func readsAnEventWithoutData() {
        let mapping = Mapping.cloudEvents(topic: "t")
        var headers = ["ce_type": "click", "ce_id": "k1", "ce_subject": "c7", "ce_time": "2026-11-23T10:00:00Z"]
        #expect(read(nil as [UInt8]?, mapping, headers: headers) == DecodedText("click c7 k1 k1 1795428000000 -"))
        #expect(read("", mapping, headers: headers) == DecodedText("not_json"))
        headers["ce_type"] = "purchase"
        #expect(read(nil as [UInt8]?, mapping, headers: headers) == DecodedText("missing_field amount"))
        headers["ce_type"] = "com.shop.customer.deleted"
        #expect(read(nil as [UInt8]?, mapping, headers: headers) == DecodedText("skipped"))
        headers["ce_type"] = nil
        #expect(read(nil as [UInt8]?, mapping, headers: headers) == DecodedText("skipped"))
        #expect(read(nil as [UInt8]?, mapping) == DecodedText("skipped"))
        #expect(read(nil as [UInt8]?, headers: ["ce_type": "click"]) == DecodedText("skipped"))
    }

    /// An event without data must not inherit fields from the previous record.
    @Test func eventWithoutDataInheritsNoFields() {
        let decoder = RecordDecoder(.cloudEvents(topic: "t"), money: euro)
        var attributes = CloudEventAttributes()
        attributes.addHeader("ce_type", Array("purchase".utf8))
        let first = Array(purchase().utf8).withUnsafeBytes { decoder.decode($0, headers: attributes) }
        let second = decoder.decode(nil, headers: attributes)
        guard case .event = first, case .rejected(let rejection) = second else {
            Issue.record("expected an event and then a rejection, got \(first) and \(second)")
            return
        }
        #expect(rejection.reason == .missingField && rejection.field == "customer_id")
    }

    /// A type may end in a schema version such as `.v2`, and custom kind names may contain dots.
    @Test(arguments: [
        ("purchase", "purchase"), ("com.shop.purchase", "purchase"), ("com.shop.purchase.v2", "purchase"),
        ("purchase.v10", "purchase"), ("com.shop.order.placed", "purchase"), ("order.placed.v1", "purchase"),
        ("com.shop.placed", "click"), ("com.shop.v3", "refund"), ("com.shop.purchase.v", "skipped"),
        ("com.shop.purchase.v2.v2", "skipped"), ("com.shop.purchase.deleted", "skipped"), ("repurchase", "skipped"),
        ("com.shop.purchase.2", "skipped"), (".v1", "skipped"), ("v1", "skipped"), ("", "skipped"),
    ])
    func readsTheKindAtTheEndOfAType(type: String, kind: String) {
        var mapping = Mapping.cloudEvents(topic: "t")
        mapping.kinds = ["purchase": .purchase, "order.placed": .purchase, "placed": .click, "v3": .refund]
        #expect(read(purchase("type", "\"\(type)\""), mapping).text.prefix { $0 != " " } == kind)
        #expect(read(purchase("type"), mapping, headers: ["ce_type": type]).text.prefix { $0 != " " } == kind)
    }

    @Test(arguments: [
        // {"order_id":"o1","amount":"5.00"}
        ("eyJvcmRlcl9pZCI6Im8xIiwiYW1vdW50IjoiNS4wMCJ9", "purchase c9 ce1 o1 1795428000000 500"),
        // {"amount":"5.00" }
        ("eyJhbW91bnQiOiI1LjAwIiB9", "purchase c9 ce1 ce1 1795428000000 500"),
        // {"amount": 5}, with padding and without
        ("eyJhbW91bnQiOiA1fQ==", "purchase c9 ce1 ce1 1795428000000 500"),
        ("eyJhbW91bnQiOiA1fQ", "purchase c9 ce1 ce1 1795428000000 500"),
        // {"amount":5},"type":"click","x":{}
        ("eyJhbW91bnQiOjV9LCJ0eXBlIjoiY2xpY2siLCJ4Ijp7fQ==", "missing_field amount"),
        ("iVBORw0KGgo=", "missing_field amount"), ("", "missing_field amount"), ("eyJ_", "missing_field amount"),
    ])
    func readsBase64Data(base64: String, expected: String) {
        let mapping = Mapping.cloudEvents(topic: "t")
        let event =
            #"{"specversion":"1.0","type":"purchase","source":"/s","id":"ce1","subject":"c9","time":"2026-11-23T10:00:00Z","data_base64":"\#(base64)"} "#
        #expect(read(event, mapping) == DecodedText(expected))
        // A click needs no data.
        #expect(
            read(event.replacing("purchase", with: "click"), mapping) == DecodedText("click c9 ce1 ce1 1795428000000 -")
        )
    }

    /// A header can hold any bytes, but an attribute that is read from it must be valid UTF-8.
    @Test func refusesAnAttributeThatIsNotValidText() {
        var attributes = CloudEventAttributes()
        attributes.addHeader("ce_type", Array("purchase".utf8))
        attributes.addHeader("ce_subject", [0x63, 0xFF])
        let decoder = RecordDecoder(.cloudEvents(topic: "t"), money: euro)
        let found = Array(#"{"event_id":"e1","amount":5,"occurred_at":"2026-11-23T10:00:00Z"}"#.utf8).withUnsafeBytes {
            data in
            guard case .rejected(let rejection) = decoder.decode(data, headers: attributes) else {
                return nil as Rejection?
            }
            return rejection
        }
        #expect(found?.reason == .wrongField && found?.field == "customer_id")
    }

    @Test func readsSegmentAndRudderStack() {
        let mapping = Mapping.segment(topic: "t")
        let order =
            #"{"type":"track","event":"Order Completed","messageId":"m1","userId":"u1","timestamp":"2026-11-23T10:00:00Z","originalTimestamp":"2019-01-01T00:00:00Z","properties":{"order_id":"o1","total":27.5,"currency":"EUR"}}"#
        #expect(read(order, mapping) == DecodedText("purchase u1 m1 o1 1795428000000 2750"))
        #expect(
            read(order.replacing("Order Completed", with: " order COMPLETED "), mapping)
                == DecodedText("purchase u1 m1 o1 1795428000000 2750"))
        #expect(
            read(order.replacing("Order Completed", with: "Order Refunded"), mapping)
                == DecodedText("refund u1 m1 o1 1795428000000 2750"))
        #expect(
            read(order.replacing("Order Completed", with: "Product Viewed"), mapping)
                == DecodedText("click u1 m1 m1 1795428000000 -"))
        #expect(read(order.replacing("Order Completed", with: "Signed Up"), mapping) == DecodedText("skipped"))
        for unknown in ["null", "\"\""] {
            let anonymous = order.replacing("\"userId\":\"u1\"", with: "\"userId\":\(unknown),\"anonymousId\":\"a1\"")
            #expect(read(anonymous, mapping) == DecodedText("purchase a1 m1 o1 1795428000000 2750"))
        }
        #expect(
            read(order.replacing("\"total\"", with: "\"revenue\""), mapping)
                == DecodedText("purchase u1 m1 o1 1795428000000 2750"))
        for call in ["identify", "page", "screen", "group", "alias"] {
            #expect(read(#"{"type":"\#(call)","userId":"u1"}"#, mapping) == DecodedText("skipped"))
        }
        #expect(read(#"{"type":"track","userId":"u1"}"#, mapping) == DecodedText("missing_field type"))
    }

    @Test func roundsATrackersTotalSinceTheFourthEdition() {
        let mapping = Mapping.segment(topic: "t")
        func order(_ total: String, _ currency: String = "EUR") -> String {
            #"{"event":"Order Completed","messageId":"m","userId":"u","timestamp":"2026-11-23T10:00:00Z","properties":{"total":\#(total),"currency":"\#(currency)"}}"#
        }
        for total in ["13.0781", "13.078099999999999", "13.078", #""13.0781""#] {
            #expect(read(order(total), mapping) == DecodedText("purchase u m m 1795428000000 1308"))
        }
        // 2,000 yen at 0.0065 are 13 euros.
        #expect(read(order("1999.6", "jpy"), mapping) == DecodedText("purchase u m m 1795428000000 1300"))
        #expect(read(order(#""1.299""#), mapping) == DecodedText("too_many_digits amount"))
        let earlier = RecordDecoder(mapping, money: euro, edition: .third)
        let reason = Array(order("13.0781").utf8).withUnsafeBytes { bytes -> RejectionReason? in
            guard case .rejected(let rejection) = earlier.decode(bytes) else { return nil }
            return rejection.reason
        }
        #expect(reason == .tooManyDigits)
    }

    @Test(arguments: [true, false])
    func readsDebezium(hasEnvelope: Bool) {
        let mapping = Mapping.debezium(topic: "t")
        func change(_ operation: String, _ after: String) -> DecodedText {
            let payload = "{\"before\":null,\"after\":\(after),\"op\":\"\(operation)\"}"
            return read(hasEnvelope ? "{\"schema\":{\"type\":\"struct\"},\"payload\":\(payload)}" : payload, mapping)
        }
        #expect(change("c", purchase()) == DecodedText("purchase c7 e1 o1 1795428000123 12345"))
        #expect(change("r", purchase()) == DecodedText("purchase c7 e1 o1 1795428000123 12345 backfill"))
        #expect(change("u", purchase()) == DecodedText("purchase c7 e1 o1 1795428000123 12345"))
        for operation in ["d", "t", "m"] { #expect(change(operation, "null") == DecodedText("skipped")) }
        #expect(change("c", "null") == DecodedText("missing_field type"))
    }

    @Test func readsACustomMapping() {
        var mapping = Mapping(
            topic: "pos", kindSource: .pointers(["/event"]),
            kinds: ["sale": .purchase, "return": .refund, "view": .click],
            fields: [
                .eventID: .pointers(["/id"]), .customerID: .pointers(["/member/id"]),
                .orderID: .pointers(["/order/no"]),
                .amount: .pointers(["/order/lines/1/total"]), .currency: .constant("USD"),
                .occurredAt: .pointers(["/a~1b/~0ts"]),
            ], timeUnit: .milliseconds)
        let sale =
            #"{"event":"sale","id":77,"member":{"id":"m1"},"order":{"no":"n1","lines":[{"total":1},{"total":"10"}]},"a/b":{"~ts":1795428000123}}"#
        #expect(read(sale, mapping) == DecodedText("purchase m1 77 n1 1795428000123 925"))
        #expect(
            read(sale.replacing("sale", with: "return"), mapping) == DecodedText("refund m1 77 n1 1795428000123 925"))
        #expect(read(sale.replacing("sale", with: "purchase"), mapping) == DecodedText("skipped"))
        mapping.kindSource = .constant("view")
        #expect(read(sale, mapping) == DecodedText("click m1 77 77 1795428000123 -"))
    }

    /// The decoder always reads external input to the end, so every truncated record is rejected.
    @Test func refusesEveryTruncatedRecord() {
        let mappings: [Mapping] = [
            .native(topic: "t"), .cloudEvents(topic: "t"), .segment(topic: "t"), .debezium(topic: "t"),
        ]
        let good = Array(purchase("x", #"{"a":[1,2.5e3,"\u00e9\n",null,true]}"#).utf8)
        for mapping in mappings {
            for length in 0..<good.count { #expect(read(Array(good[..<length]), mapping) == DecodedText("not_json")) }
        }
    }
}
