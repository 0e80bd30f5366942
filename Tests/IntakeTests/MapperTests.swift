// Tests the mapping language, one feature per test.
import Codec
import Intake
import Testing

@Suite struct MapperTests {
    private func events(
        _ input: String, _ json: String, key: String? = nil, headers: [(String, String)] = [],
        money: String = "currency: EUR, rates: { USD: \"0.9\", JPY: \"0.006\" }"
    ) throws -> [String] {
        let mapper = RecordMapper(try TestMapping.read(input, money: money), owners: TestOwners())
        let (events, outcome) = mapper.texts(json, key: key, headers: headers)
        switch outcome {
        case .events: return events
        case .skipped(let reason): return ["skipped: \(reason)"]
        case .rejected(let rejection): return ["\(rejection.reason.name): \(rejection.message)"]
        case .waiting(let reason): return ["waiting: \(reason)"]
        }
    }

    /// Maps a purchase whose field `name` is read from `source`, and returns that field of the first event. If no event
    /// is produced, returns the reason instead.
    private func field(
        _ name: String, _ source: String, _ json: String, key: String? = nil, headers: [(String, String)] = [],
        extraSettings: String = ""
    ) throws -> String {
        var fields = [
            "customer_id": "{ value: c1 }", "order_id": "{ value: o1 }", "amount": "{ value: 1 }",
            "currency": "{ value: EUR }",
            "occurred_at": "{ value: \"2026-01-01T00:00:00Z\" }",
        ]
        fields[name] = source
        let lines = fields.sorted { $0.key < $1.key }.map { "      \($0.key): \($0.value)" }.joined(separator: "\n")
        let mapped = try events(
            "format: mapped\nintake: true\n\(extraSettings)\nevents:\n  - type: purchase\n    fields:\n\(lines)", json,
            key: key,
            headers: headers)
        guard let event = mapped.first, event.hasPrefix("{") else { return mapped.first ?? "" }
        return try TopicCase.object(event)[name] as? String ?? "none"
    }

    // MARK: Ids

    @Test(arguments: [
        (#"{"id":2310845517064398211}"#, "2310845517064398211"), (#"{"id":17850.0}"#, "17850"),
        (#"{"id":"17850.0"}"#, "17850"),
        (#"{"id":" A-1 "}"#, "A-1"), (#"{"id":7.402118864129e12}"#, "7402118864129"),
        (#"{"id":0,"mail":"B@x.org"}"#, "b@x.org"),
        (#"{"id":"","mail":"B@x.org"}"#, "b@x.org"), (#"{"id":null,"mail":"Ö@x.org"}"#, "ö@x.org"),
        (#"{"id":"(not set)","mail":"b@x.org"}"#, "b@x.org"),
        (#"{"id":{"$numberLong":"9007199254740993"}}"#, "9007199254740993"),
        (#"{"id":{"$oid":"68c6786f9a1c4e0000000001"}}"#, "68c6786f9a1c4e0000000001"),
        (#"{"id":false,"mail":"b@x.org"}"#, "b@x.org"),
    ])
    func firstUsableCustomerIdWins(json: String, expected: String) throws {
        #expect(try field("customer_id", "[/id, { at: /mail, case: lower }]", json) == expected)
    }

    @Test func missingCustomerErrorListsThePaths() throws {
        let message = try field("customer_id", "[/id, /mail]", #"{"id":0}"#)
        #expect(message == "missing_field: customer_id: expected a value (at /id or /mail)")
        #expect(try field("customer_id", "/id", #"{"id":1.5}"#).hasPrefix("wrong_field: customer_id"))
    }

    @Test(arguments: [
        (#"{"id":"gid://shopify/Order/17"}"#, "17"), (#"{"id":"orders/17"}"#, "17"), (#"{"id":17}"#, "17"),
        (#"{"id":"gid://shopify/Order/"}"#, "o1"),
    ])
    func idCanBeTakenAfterASeparator(json: String, expected: String) throws {
        #expect(try field("event_id", "{ at: /id, after: / }", json) == expected)
    }

    @Test func prefixSeparatesCustomersOfDifferentShops() throws {
        let source = "[{ at: /id, prefix: de- }, { join: [/shop, /id] }, /mail]"
        #expect(try field("customer_id", source, #"{"id":7,"mail":"a@x.de"}"#) == "de-7")
        #expect(try field("customer_id", source, #"{"id":0,"shop":"de","mail":"a@x.de"}"#) == "a@x.de")
    }

    @Test func idCanBeJoinedFromSeveralFields() throws {
        #expect(try field("event_id", "{ join: [/shop, /no] }", #"{"shop":"de","no":7}"#) == "de-7")
        #expect(
            try field("event_id", "{ join: [/shop, /no] }", #"{"no":7}"#) == "o1", "an incomplete join yields no id")
    }

    // MARK: Paths

    @Test func pathsReachEveryPartOfARecord() throws {
        let json = #"{"a":[{"k":"x","v":1},{"k":"Y","v":2}],"o":{"p":{"v":3}},"a/b":{"c~d":4}}"#
        func at(_ path: String) throws -> String {
            try field("event_id", "\"\(path)\"", json, key: #"{"id":5}"#, headers: [("X-Id", "6")])
        }
        #expect(try at("/a/1/v") == "2")
        #expect(try at("/a/[k=y]/v") == "2")
        #expect(try at("/a/[k=y][v=2]/v") == "2")
        #expect(try at("/a/[k=y][v=1]/v") == "o1")
        #expect(try at("/a/*/v") == "1")
        #expect(try at("/o/*/v") == "3")
        #expect(try at("/a~1b/c~0d") == "4")
        #expect(try at("key/id") == "5")
        #expect(try at("header/x-ID") == "6")
        #expect(try at("timestamp") == "1757837552000")
        #expect(try at("record/o/p/v") == "3")
    }

    @Test func keyIsReadAsAStringOrJSON() throws {
        for (key, expected) in [
            ("811", "811"), ("\"c7\"", "c7"), (#"{"schema":{"type":"string"},"payload":"c8"}"#, "c8"), ("c 9", "c 9"),
        ] {
            #expect(try field("customer_id", "key", "{}", key: key) == expected)
        }
    }

    @Test(arguments: [
        #"{"m":"{\"id\":\"x 1+1\"}"}"#, #"{"m":"%7B%22id%22:%22x%201+1%22%7D"}"#,
        #"{"m":"%7B%22id%22%3A%22x+1%2B1%22%7D"}"#,
        #"{"m":"eyJpZCI6InggMSsxIn0="}"#, #"{"m":"eyJpZCI6InggMSsxIn0"}"#, #"{"m":"id=x+1%2B1&b="}"#,
        #"{"m":"\"{\\\"id\\\":\\\"x 1+1\\\"}\""}"#,
        "m=%7B%22id%22%3A%22x+1%2B1%22%7D",
    ])
    func pathDescendsIntoAnEmbeddedDocument(json: String) throws {
        #expect(try field("event_id", "/m/id", json) == "x 1+1")
    }

    @Test func looseNamesIgnoreCaseAndSeparators() throws {
        for name in ["ORDER_ID", "orderId", "order-id", "Order Id", "order_id"] {
            #expect(try field("order_id", "/order_id", "{\"\(name)\":7}", extraSettings: "names: loose") == "7")
        }
        #expect(try field("order_id", "/order_id", #"{"ORDER_ID":7}"#) != "7")
    }

    // MARK: Amounts

    @Test(arguments: [
        (#"{"a":59.699999999999996}"#, "/a", "59.70"), (#"{"a":129.9000}"#, "/a", "129.90"),
        (#"{"a":"1,234.5"}"#, "/a", "1234.50"),
        (#"{"a":1299}"#, "{ at: /a, unit: minor }", "12.99"), (#"{"a":"F2Y="}"#, "{ at: /a, scale: 2 }", "59.90"),
        (#"{"a":"/Bg="}"#, "{ at: /a, scale: 2 }", "negative_amount: "),
        (#"{"a":{"$numberDecimal":"5.5"}}"#, "/a", "5.50"),
        (#"{"a":{"scale":2,"value":"F2Y="}}"#, "/a", "59.90"), (#"{"a":"1,234"}"#, "/a", "wrong_field: "),
        (#"{"a":"1,234"}"#, "{ at: /a, decimal: \".\" }", "1234.00"), (#"{"a":"5 USD"}"#, "/a", "wrong_field: "),
        (#"{"a":12.505}"#, "/a", "too_many_digits"),
        (#"{"l":[{"p":2.5,"q":2},{"p":"1"}]}"#, "{ sum: /l/*/p, times: q }", "6.00"),
        (#"{"l":[]}"#, "[{ sum: /l/*/p }, { value: 0 }]", "0.00"),
        (#"{"l":[{"p":3,"k":"a"}]}"#, "{ sum: \"/l/[k=b]/p\" }", "0.00"),
        (#"{"l":[{"q":3}]}"#, "{ sum: /l/*/p }", "wrong_field: "),
        (#"{"l":[{"p":null},{"p":3}]}"#, "{ sum: /l/*/p }", "3.00"),
        (#"{"a":9999999999999999}"#, "/a", "amount_out_of_range"),
    ])
    func anAmountIsExactOrRejected(json: String, source: String, expected: String) throws {
        let found = try field("amount", source, json)
        #expect(found.hasPrefix(expected), "\(json), \(source): \(found)")
    }

    @Test func currencyDeterminesTheMinorUnit() throws {
        let input = """
            format: mapped
            events: [{ type: purchase }]
            fields:
              customer_id: /c
              occurred_at: timestamp
              currency: /cur
              amount: { at: /a, unit: minor, digits: { JPY: 2 } }
            """.replacing("occurred_at: timestamp", with: "occurred_at: { at: timestamp, unit: ms }")
        for (currency, expected) in [("eur", "12.00"), ("JPY", "12"), ("€", "12.00")] {
            let event = try TopicCase.object(try events(input, "{\"c\":1,\"a\":1200,\"cur\":\"\(currency)\"}")[0])
            #expect(event["amount"] as? String == expected)
        }
        #expect(try events(input, #"{"c":1,"a":1200,"cur":"SEK"}"#)[0].hasPrefix("unknown_currency"))
    }

    // MARK: Times

    @Test(arguments: [
        (#"{"t":"2025-09-14 16:12:31"}"#, "/t", "zone: Asia/Shanghai", "2025-09-14T08:12:31.000Z"),
        (#"{"t":"2025-09-14 16:12:31"}"#, "/t", "", "wrong_field: "),
        (#"{"t":"2025-09-14"}"#, "/t", "", "2025-09-14T00:00:00.000Z"),
        (#"{"t":"2025-09-14 08:12:31"}"#, "{ at: /t, unit: utc }", "zone: Asia/Shanghai", "2025-09-14T08:12:31.000Z"),
        (#"{"t":"1757837551123456"}"#, "{ at: /t, unit: us }", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":1757837551123456789}"#, "{ at: /t, unit: ns }", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":20345}"#, "{ at: /t, unit: d }", "", "2025-09-14T00:00:00.000Z"),
        (#"{"t":1757866351000}"#, "{ at: /t, unit: ms, zone: Asia/Shanghai }", "", "2025-09-14T08:12:31.000Z"),
        (#"{"t":20345}"#, "{ at: /t, unit: any }", "", "2025-09-14T00:00:00.000Z"),
        (#"{"t":1757837551}"#, "{ at: /t, unit: any }", "", "2025-09-14T08:12:31.000Z"),
        (#"{"t":1757837551.123}"#, "{ at: /t, unit: any }", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":"1757837551123"}"#, "{ at: /t, unit: any }", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":1757837551123456}"#, "{ at: /t, unit: any }", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":1757837551123456789}"#, "{ at: /t, unit: any }", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":"20250914081231"}"#, "{ at: /t, unit: any }", "zone: UTC", "2025-09-14T08:12:31.000Z"),
        (#"{"t":"2025-09-14T08:12:31Z"}"#, "{ at: /t, unit: any }", "", "2025-09-14T08:12:31.000Z"),
        (#"{"t":123456}"#, "{ at: /t, unit: any }", "", "wrong_field: "),
        (#"{"t":{"$date":1757837551123}}"#, "/t", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":{"$date":{"$numberLong":"1757837551123"}}}"#, "/t", "", "2025-09-14T08:12:31.123Z"),
        (#"{"t":1757837551}"#, "/t", "", "wrong_field: "),
        (#"{"t":1757837551}"#, "{ at: /t, unit: ms }", "", "wrong_field: "),
        (#"{"t":0,"u":"2025-09-14T08:00:00Z"}"#, "[{ at: /t, unit: s }, /u]", "", "2025-09-14T08:00:00.000Z"),
        (#"{"t":"0000-00-00 00:00:00"}"#, "/t", "zone: UTC", "missing_field: "),
        (#"{"t":"soon"}"#, "/t", "", "wrong_field: "),
    ])
    func timeIsParsedOrRejected(json: String, source: String, extraSettings: String, expected: String) throws {
        let found = try field("occurred_at", source, json, extraSettings: extraSettings)
        #expect(found.hasPrefix(expected), "\(json), \(source): \(found)")
    }

    // MARK: Kafka Connect

    @Test func connectSchemaDeterminesHowNumbersAreRead() throws {
        func record(_ type: String, _ value: String) -> String {
            let field = "{\"field\":\"x\",\"type\":\"bytes\",\"name\":\"\(type)\",\"parameters\":{\"scale\":\"2\"}}"
            return "{\"schema\":{\"type\":\"struct\",\"fields\":[\(field)]},\"payload\":{\"x\":\(value)}}"
        }
        for path in ["/x", "/payload/x", "record/payload/x"] {
            #expect(try field("amount", path, record("org.apache.kafka.connect.data.Decimal", "\"F2Y=\"")) == "59.90")
        }
        #expect(
            try field("amount", "/x", #"{"x":"F2Y="}"#).contains("scale: 2"), "without a schema the scale is unknown")
        #expect(try field("amount", "{ at: /x, scale: 2 }", #"{"x":"F2Y="}"#) == "59.90")
        // Oracle's ids are decimals too. Both records encode 17850, and the second carries its own scale.
        #expect(try field("event_id", "/x", record("org.apache.kafka.connect.data.Decimal", "\"Gzyo\"")) == "17850")
        #expect(try field("event_id", "/x", #"{"x":{"scale":0,"value":"Rbo="}}"#) == "17850")
        let times = [
            ("org.apache.kafka.connect.data.Timestamp", "1757837551123", "", "2025-09-14T08:12:31.123Z"),
            ("io.debezium.time.MicroTimestamp", "1757837551123456", "", "2025-09-14T08:12:31.123Z"),
            ("io.debezium.time.MicroTimestamp", "1757866351123456", "zone: Asia/Shanghai", "2025-09-14T08:12:31.123Z"),
            (
                "org.apache.kafka.connect.data.Timestamp", "1757837551123", "zone: Asia/Shanghai",
                "2025-09-14T08:12:31.123Z"
            ),
            ("io.debezium.time.Date", "20345", "zone: Asia/Shanghai", "2025-09-13T16:00:00.000Z"),
            ("io.debezium.time.ZonedTimestamp", "\"2025-09-14T08:12:31Z\"", "", "2025-09-14T08:12:31.000Z"),
        ]
        for (type, value, extraSettings, expected) in times {
            #expect(
                try field("occurred_at", "/x", record(type, value), extraSettings: extraSettings) == expected, "\(type)"
            )
        }
    }
}
