// Tests how input records are decoded, with one fixture for each way in which a record can be invalid.
import Codec
import Model
import Testing

/// A decoded record, rendered as a string for comparison.
struct DecodedText: Equatable, CustomStringConvertible {
    var text: String
    var description: String { text }

    init(_ text: String) { self.text = text }
}

private func orderState(_ orderState: OrderState) -> String {
    let (updated, returned) = (
        orderState.updatedAt.map(String.init) ?? "-", orderState.returned.map(String.init) ?? "-"
    )
    return " \(orderState.isVoided ? "gone" : "counts") \(updated) \(orderState.isLowerBound ? ">=" : "")\(returned)"
}

func read(
    _ json: [UInt8]?, _ mapping: Mapping = .native(topic: "t"), money: MoneyRules = euro,
    headers: [String: String]? = nil
) -> DecodedText {
    var attributes = headers.map { _ in CloudEventAttributes() }
    for (name, value) in headers ?? [:] { attributes?.addHeader(name, Array(value.utf8)) }
    let decoder = RecordDecoder(mapping, money: money)
    func describe(_ decoded: Decoded) -> DecodedText {
        switch decoded {
        case .skipped, .pendingOrder: return DecodedText("skipped")
        case .rejected(let rejection):
            return DecodedText(rejection.reason.name + (rejection.field.map { " \($0)" } ?? ""))
        case .event:
            let event = decoder.event.pointee
            func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
            return DecodedText(
                "\(event.kind) \(text(event.customer)) \(text(event.event)) \(text(event.order)) \(event.occurredAt) \(event.amount.map(String.init) ?? "-")\(event.isBackfill ? " backfill" : "")\(event.kind == .order ? orderState(decoder.orderState.pointee) : "")"
            )
        }
    }
    guard let json else { return describe(decoder.decode(nil, headers: attributes)) }
    return json.withUnsafeBytes { describe(decoder.decode($0, headers: attributes)) }
}

func read(
    _ json: String, _ mapping: Mapping = .native(topic: "t"), money: MoneyRules = euro, headers: [String: String]? = nil
) -> DecodedText {
    read(Array(json.utf8), mapping, money: money, headers: headers)
}

let euro = MoneyRules(
    currency: "EUR", exponent: 2,
    rates: [
        "USD": .init(rate: Decimal(coefficient: 925, scale: 3), exponent: 2),
        "JPY": .init(rate: Decimal(coefficient: 65, scale: 4), exponent: 0),
    ])

/// Returns a native purchase with one field replaced or added, or removed if `value` is nil.
func purchase(_ field: String = "", _ value: String? = nil) -> String {
    var fields = [
        ("type", "\"purchase\""), ("event_id", "\"e1\""), ("customer_id", "\"c7\""), ("order_id", "\"o1\""),
        ("occurred_at", "\"2026-11-23T10:00:00.123Z\""), ("amount", "\"123.45\""), ("currency", "\"EUR\""),
    ].filter { $0.0 != field }
    if let value { fields.append((field, value)) }
    return "{" + fields.map { "\"\($0.0)\":\($0.1)" }.joined(separator: ",") + "}"
}

@Suite struct DecoderTests {
    /// A placeholder id counts as missing. A purchase then falls back to its event id, but a refund must name its
    /// order.
    @Test(arguments: ["\"undefined\"", "0", "\"(not set)\"", "\"00000000-0000-0000-0000-000000000000\""])
    func placeholderIdentifiersCountAsMissing(placeholder: String) {
        #expect(read(purchase("order_id", placeholder)) == DecodedText("purchase c7 e1 e1 1795428000123 12345"))
        #expect(
            read(purchase("order_id", placeholder).replacing("\"purchase\"", with: "\"refund\""))
                == DecodedText("missing_field order_id"))
        #expect(read(purchase("customer_id", placeholder)) == DecodedText("missing_field customer_id"))
    }

    /// Checks how a rejection describes the expected value. Users see this text in dead letters and in replay output.
    @Test(arguments: [
        (
            "occurred_at", "\"2026-11-23T10:00:00\"",
            "an RFC 3339 time with a time zone, such as \"2026-11-23T10:00:00Z\""
        ),
        ("amount", "\"12,50\"", "a decimal number such as \"12.50\""),
        ("amount", "[1]", "a decimal number such as \"12.50\""),
        ("customer_id", "1.5", "a string, or an integer without a fraction or exponent"),
        ("currency", "978", "a currency code as a string"),
        ("type", "7", "a string"),
    ])
    func aWrongFieldSaysWhatWasExpected(field: String, json: String, expected: String) {
        let decoder = RecordDecoder(.native(topic: "t"), money: euro)
        let decoded = Array(purchase(field, json).utf8).withUnsafeBytes { decoder.decode($0) }
        guard case .rejected(let rejection) = decoded else {
            Issue.record("the invalid \(field) was not rejected")
            return
        }
        #expect(rejection.reason == .wrongField && rejection.message == "\(field): expected \(expected)")
    }

    private static let validPurchase = DecodedText("purchase c7 e1 o1 1795428000123 12345")

    @Test func readsNativeRecords() {
        #expect(read(purchase()) == DecoderTests.validPurchase)
        #expect(read(purchase("currency")) == DecoderTests.validPurchase)
        #expect(read(purchase("order_id")) == DecodedText("purchase c7 e1 e1 1795428000123 12345"))
        #expect(read(purchase("order_id", "null")) == DecodedText("purchase c7 e1 e1 1795428000123 12345"))
        #expect(read(purchase("channel", "{\"deep\":[1,{\"x\":null}]}")) == DecoderTests.validPurchase)
        #expect(
            read(
                #"{"type":"refund","event_id":"r1","customer_id":"c7","order_id":"o1","occurred_at":"2026-11-23T10:00:00Z"}"#
            )
                == DecodedText("refund c7 r1 o1 1795428000000 -"))
        #expect(
            read(
                #"{"type":"click","event_id":"k1","customer_id":"c7","amount":"ignored","occurred_at":"2026-11-23T18:00:00+08:00"}"#
            )
                == DecodedText("click c7 k1 k1 1795428000000 -"))
        #expect(
            read(purchase("customer_id", #""客户\u0041\ud83d\ude00""#))
                == DecodedText("purchase 客户A😀 e1 o1 1795428000123 12345")
        )
    }

    @Test(arguments: [
        ("12345", "12345"), ("-5", "-5"), ("7", "7"),
        ("123456789012345678901234567890", "123456789012345678901234567890"),
    ])
    func readsIntegersAsIdentifiersByTheirDigits(json: String, id: String) {
        #expect(read(purchase("customer_id", json)) == DecodedText("purchase \(id) e1 o1 1795428000123 12345"))
        #expect(read(purchase("order_id", json)) == DecodedText("purchase c7 e1 \(id) 1795428000123 12345"))
        #expect(read(purchase("event_id", json)) == DecodedText("purchase c7 \(id) o1 1795428000123 12345"))
    }

    @Test(arguments: [
        ("123.45", 12345), ("\"123.45\"", 12345), ("1e2", 10000), ("\"1.2345E+2\"", 12345), ("12345e-2", 12345),
        ("0", 0), ("0.00", 0),
        ("\"0\"", 0), ("100", 10000), ("1000000000000", 100_000_000_000_000), ("0.1e1", 100),
        ("-0", 0), ("\"-0.00\"", 0),
        ("0e99999999999", 0), ("1.50e1", 1500), ("100e-2", 100), ("\"1.230e1\"", 1230),
        // Trailing zeros do not change the amount.
        ("\"1.230\"", 123), ("1.500000", 150), ("0.000", 0), ("100e-3", 10), ("0e-3", 0),
        // These come from adding binary floating-point numbers.
        ("29.970000000000002", 2997), ("59.699999999999996", 5970), ("0.30000000000000004", 30),
    ])
    func readsAmountsFromTheirDigits(json: String, minorUnits: Int64) {
        #expect(read(purchase("amount", json)) == DecodedText("purchase c7 e1 o1 1795428000123 \(minorUnits)"))
    }

    @Test(arguments: [
        (TimeUnit.seconds, "1795428000", 1_795_428_000_000), (.seconds, "1795428000.1239", 1_795_428_000_123),
        (.seconds, "\"1795428000\"", 1_795_428_000_000), (.milliseconds, "1795428000123", 1_795_428_000_123),
        (.milliseconds, "1.795428000123e12", 1_795_428_000_123), (.microseconds, "1795428000123999", 1_795_428_000_123),
        // date +%s.%N writes 19 digits.
        (.seconds, "1795428000.123456789", 1_795_428_000_123),
        (.milliseconds, "1795428000123.999999", 1_795_428_000_123),
        (.seconds, "\"1795428000.000000000000000000000001\"", 1_795_428_000_000),
        (.seconds, "1.795428000123456789e9", 1_795_428_000_123),
        (.seconds, "17954280001234567890e-10", 1_795_428_000_123),
        (.seconds, "-100000.0000000000000000001", -100_000_001),
        (.seconds, "-100000.0000000000000000000", -100_000_000),
        (.seconds, "0.0000000017954280001234567899e18", 1_795_428_000_123),
        (.seconds, "-100000.0005", -100_000_001), (.microseconds, "-100000000001", -100_000_001),
        (.milliseconds, "-100000000.5", -100_000_001),
    ])
    func readsTimestampsInTheConfiguredUnit(unit: TimeUnit, json: String, timestamp: Int64) {
        var mapping = Mapping.native(topic: "t")
        mapping.timeUnit = unit
        #expect(read(purchase("occurred_at", json), mapping) == DecodedText("purchase c7 e1 o1 \(timestamp) 12345"))
    }

    /// Misreading seconds as milliseconds, or milliseconds as microseconds, gives a time in January 1970.
    @Test(arguments: [
        (TimeUnit.milliseconds, "1795428000"), (.microseconds, "1795428000123"), (.microseconds, "1795428000"),
        (.seconds, "0"),
    ])
    func refusesATimeInAnotherUnit(unit: TimeUnit, json: String) {
        var mapping = Mapping.native(topic: "t")
        mapping.timeUnit = unit
        #expect(read(purchase("occurred_at", json), mapping) == DecodedText("wrong_field occurred_at"))
    }

    /// WooCommerce writes `date_created_gmt` without a zone.
    @Test(arguments: [
        ("2026-11-23T10:00:00", 1_795_428_000_000), ("2026-11-23 10:00:00.123", 1_795_428_000_123),
        ("2026-11-23T18:00:00+08:00", 1_795_428_000_000), ("2026-11-23T10:00:00.123Z", 1_795_428_000_123),
    ])
    func readsTimesWithoutAZone(text: String, timestamp: Int64) {
        var mapping = Mapping.native(topic: "t")
        mapping.timeUnit = .utc
        #expect(
            read(purchase("occurred_at", "\"\(text)\""), mapping) == DecodedText("purchase c7 e1 o1 \(timestamp) 12345")
        )
    }

    /// Stripe writes amounts as whole numbers of cents or yen.
    @Test(arguments: [
        ("EUR", "1250", "1250"), ("EUR", "0", "0"), ("USD", "1000", "925"), ("JPY", "1000", "650"),
        ("EUR", "12.5", nil), ("EUR", "1250.0", "1250"), ("JPY", "1.5", nil),
    ])
    func readsAmountsInMinorUnits(currency: String, amount: String, minorUnits: String?) {
        var mapping = Mapping.native(topic: "t")
        mapping.amountsAreInMinorUnits = true
        let json = purchase("currency", "\"\(currency)\"").replacing("123.45", with: amount)
        let expected = minorUnits.map { "purchase c7 e1 o1 1795428000123 \($0)" } ?? "too_many_digits amount"
        #expect(read(json, mapping) == DecodedText(expected))
    }

    /// A user who sends the type `Purchased` needs a way to find out why those records have no effect.
    @Test func remembersTheKindsThatItSkips() {
        let decoder = RecordDecoder(.native(topic: "t"), money: euro)
        for kind in ["Purchased", "view", "Purchased", String(repeating: "x", count: 100)] + (0..<20).map({ "k\($0)" })
        {
            let json = Array("{\"type\":\"\(kind)\"}".utf8)
            for _ in 0..<2 {
                let outcome = json.withUnsafeBytes { decoder.decode($0) }
                guard case .skipped = outcome else {
                    Issue.record("expected '\(kind)' to be skipped")
                    return
                }
            }
        }
        let kinds = decoder.skippedKinds.map { String(decoding: $0, as: UTF8.self) }
        #expect(kinds == ["Purchased", "view", String(repeating: "x", count: 64), "k0", "k1", "k2", "k3", "k4"])
    }

    /// Converted amounts are rounded to minor units, half to even.
    @Test(arguments: [
        ("eur", "10.00", 1000), ("usd", "10.00", 925), ("USD", "10.00", 925), ("USD", "0.02", 2), ("USD", "0.20", 18),
        ("USD", "0.60", 56), ("JPY", "1000", 650),
        ("JPY", "1", 1), ("JPY", "0", 0),
    ])
    func convertsForeignAmounts(currency: String, amount: String, minorUnits: Int64) {
        let json = purchase("currency", "\"\(currency)\"").replacing("123.45", with: amount)
        #expect(read(json) == DecodedText("purchase c7 e1 o1 1795428000123 \(minorUnits)"))
    }

    /// The record's currency determines how many decimal places are allowed.
    @Test(arguments: [("JPY", "5.5"), ("USD", "5.001")])
    func refusesMoreDigitsThanAForeignCurrencyHas(currency: String, amount: String) {
        let json = purchase("currency", "\"\(currency)\"").replacing("123.45", with: amount)
        #expect(read(json) == DecodedText("too_many_digits amount"))
    }

    /// A refund's currency is read like a purchase's. Without an amount there is nothing to convert.
    @Test(arguments: [
        (#""amount":"10.00","currency":"USD""#, "refund c7 r1 o1 1795428000000 925"),
        (#""amount":"10.00","currency":"CHF""#, "unknown_currency currency"),
        (#""currency":"CHF""#, "refund c7 r1 o1 1795428000000 -"),
    ])
    func readsTheCurrencyOfARefund(fields: String, expected: String) {
        let refund =
            #"{"type":"refund","event_id":"r1","customer_id":"c7","order_id":"o1","occurred_at":"2026-11-23T10:00:00Z",\#(fields)}"#
        #expect(read(refund) == DecodedText(expected))
    }

    /// A click counts whatever its `action` is. This mapping declares no actions, so the decoder ignores the field.
    @Test(arguments: ["\"view\"", "\"wishlist\"", "7", "{}"])
    func countsAnyAction(action: String) {
        let click =
            #"{"type":"click","event_id":"k1","customer_id":"c7","occurred_at":"2026-11-23T10:00:00Z","action":\#(action)}"#
        #expect(read(click) == DecodedText("click c7 k1 k1 1795428000000 -"))
    }

    // MARK: Rejections

    @Test(arguments: [
        ("", "not_json"), (" ", "not_json"), ("null", "not_json"), ("[]", "not_json"), ("\"text\"", "not_json"),
        ("12", "not_json"),
        ("{", "not_json"), ("{}x", "not_json"), ("{} {}", "not_json"), ("{\"a\":1,}", "not_json"),
        ("{\"a\":01}", "not_json"), ("{\"a\":1\u{0}}", "not_json"), ("{\"a\":1 \u{0},\"b\":2}", "not_json"),
        ("{\"a\":1.}", "not_json"), ("{\"a\":.5}", "not_json"), ("{\"a\":+1}", "not_json"), ("{\"a\":NaN}", "not_json"),
        ("{\"a\":Infinity}", "not_json"), ("{\"a\":1 2}", "not_json"), ("{\"a\":tru}", "not_json"),
        ("{\"a\":truex}", "not_json"),
        ("{\"a\":nullx}", "not_json"), ("{'a':1}", "not_json"), ("{\"a\":\"\u{1}\"}", "not_json"),
        ("{\"a\":\"\\ud800\"}", "not_json"),
        ("{\"a\":\"\\x\"}", "not_json"), ("{\"a\" 1}", "not_json"), ("{\"a\":[1,2}", "not_json"),
        ("{\"a\":1e}", "not_json"),
        ("{a:1}", "not_json"), ("{\"a\":\"", "not_json"), ("\u{FEFF}[]", "not_json"),
    ])
    func refusesAnythingButAJSONObject(json: String, reason: String) {
        #expect(read(json) == DecodedText(reason))
        // The error must also be found when it comes after all the fields that the decoder reads.
        if json.hasPrefix("{\"a\":") {
            #expect(read(purchase().dropLast() + "," + json.dropFirst()) == DecodedText(reason), "\(json)")
        }
    }

    @Test func refusesInvalidUTF8() {
        for bad: [UInt8] in [[0xFF], [0xC0, 0x80], [0xED, 0xA0, 0x80], [0xE4, 0xBD], [0xF5, 0x80, 0x80, 0x80]] {
            #expect(
                read(Array("{\"type\":\"purchase\",\"x\":\"".utf8) + bad + Array("\"}".utf8)) == DecodedText("not_json")
            )
        }
    }

    @Test func refusesDeepNesting() {
        func nested(_ depth: Int) -> String {
            purchase("x", String(repeating: "[", count: depth - 1) + String(repeating: "]", count: depth - 1))
        }
        #expect(read(nested(Limits.jsonDepth)) == DecoderTests.validPurchase)
        #expect(read(nested(Limits.jsonDepth + 1)) == DecodedText("not_json"))
        #expect(read(nested(100_000)) == DecodedText("not_json"))
    }

    @Test(arguments: [
        ("type", nil, "missing_field type"), ("type", "7", "wrong_field type"), ("type", "\"transfer\"", "skipped"),
        ("type", "\"Purchased\"", "skipped"), ("customer_id", nil, "missing_field customer_id"),
        ("customer_id", "null", "missing_field customer_id"), ("customer_id", "true", "wrong_field customer_id"),
        ("customer_id", "{\"id\":1}", "wrong_field customer_id"), ("customer_id", "1.0", "wrong_field customer_id"),
        ("customer_id", "1e3", "wrong_field customer_id"), ("customer_id", "\"\"", "customer_id_length customer_id"),
        ("event_id", nil, "missing_field event_id"), ("event_id", "[]", "wrong_field event_id"),
        ("event_id", "\"\"", "event_id_length event_id"), ("order_id", "\"\"", "event_id_length order_id"),
        ("order_id", "false", "wrong_field order_id"), ("occurred_at", nil, "missing_field occurred_at"),
        ("occurred_at", "1795428000123", "wrong_field occurred_at"),
        ("occurred_at", "\"yesterday\"", "wrong_field occurred_at"),
        ("occurred_at", "\"2026-11-23T10:00:00\"", "wrong_field occurred_at"),
        ("occurred_at", "\"1899-12-31T23:59:59Z\"", "time_out_of_range occurred_at"),
        ("occurred_at", "\"2200-01-01T00:00:00Z\"", "time_out_of_range occurred_at"),
        ("amount", nil, "missing_field amount"),
        ("amount", "null", "missing_field amount"), ("amount", "\"\"", "wrong_field amount"),
        ("amount", "\"12,50\"", "wrong_field amount"),
        ("amount", "\"NaN\"", "wrong_field amount"), ("amount", "\" 1\"", "wrong_field amount"),
        ("amount", "true", "wrong_field amount"),
        ("amount", "-0.01", "negative_amount amount"), ("amount", "\"1.005\"", "too_many_digits amount"),
        ("amount", "1e-9999999999", "too_many_digits amount"), ("amount", "\"1.235\"", "too_many_digits amount"),
        ("amount", "\"29.970000000000002\"", "too_many_digits amount"),
        ("amount", "1000000000000.01", "amount_out_of_range amount"),
        ("amount", "1e300", "amount_out_of_range amount"),
        ("amount", "1e99999999999999999999", "amount_out_of_range amount"),
        ("amount", "123456789012345678901234567890", "amount_out_of_range amount"),
        ("currency", "\"CHF\"", "unknown_currency currency"),
        ("currency", "\"eu\"", "unknown_currency currency"), ("currency", "978", "wrong_field currency"),
    ])
    func invalidFieldsAreRejectedWithTheRightReason(field: String, json: String?, expected: String) {
        #expect(read(purchase(field, json)) == DecodedText(expected))
    }

    @Test func refusesLongIdentifiers() {
        func text(_ count: Int) -> String { "\"" + String(repeating: "x", count: count) + "\"" }
        #expect(read(purchase("customer_id", text(255))).text.hasPrefix("purchase"))
        #expect(read(purchase("customer_id", text(256))) == DecodedText("customer_id_length customer_id"))
        #expect(read(purchase("event_id", text(1_024))).text.hasPrefix("purchase"))
        #expect(read(purchase("event_id", text(1_025))) == DecodedText("event_id_length event_id"))
        #expect(read(purchase("order_id", text(1_025))) == DecodedText("event_id_length order_id"))
        // The limit is in bytes, not characters.
        #expect(
            read(purchase("customer_id", "\"" + String(repeating: "客", count: 86) + "\""))
                == DecodedText("customer_id_length customer_id"))
    }

    @Test(arguments: [
        ("1e99", "time_out_of_range occurred_at"), ("-1e99", "time_out_of_range occurred_at"),
        ("1e-99999", "wrong_field occurred_at"), ("99999999999999999999", "time_out_of_range occurred_at"),
        ("7258118400", "time_out_of_range occurred_at"), ("7258118399.999", "purchase c7 e1 o1 7258118399999 12345"),
    ])
    func hugeTimesAreRefused(json: String, expected: String) {
        var mapping = Mapping.native(topic: "t")
        mapping.timeUnit = .seconds
        #expect(read(purchase("occurred_at", json), mapping) == DecodedText(expected))
    }

    /// These amounts have more digits than the decoder keeps, before or after the decimal point.
    @Test(arguments: [
        ("1.0000000000000000001", "too_many_digits"), ("123456789012345678901e-30", "too_many_digits"),
        ("123456789012345678901", "amount_out_of_range"), ("1234567890123456789.01", "amount_out_of_range"),
        ("123456789012345678901e30", "amount_out_of_range"),
    ])
    func longAmountsAreRefusedWithTheRightReason(json: String, reason: String) {
        #expect(read(purchase("amount", json)) == DecodedText("\(reason) amount"))
    }

    @Test func refundRequiresAnOrderID() {
        let refund = #"{"type":"refund","event_id":"r1","customer_id":"c7","occurred_at":"2026-11-23T10:00:00Z"}"#
        #expect(read(refund) == DecodedText("missing_field order_id"))
    }

    /// Returns an order update with one field replaced or added, or removed if `value` is nil.
    private static func order(_ field: String = "", _ value: String? = nil) -> String {
        var fields = [
            ("type", "\"order\""), ("event_id", "\"e1\""), ("customer_id", "\"c7\""), ("order_id", "\"o1\""),
            ("occurred_at", "\"2026-11-23T10:00:00Z\""), ("amount", "\"123.45\""), ("status", "\"counts\""),
        ].filter { $0.0 != field }
        if let value { fields.append((field, value)) }
        return "{" + fields.map { "\"\($0.0)\":\($0.1)" }.joined(separator: ",") + "}"
    }

    @Test(
        arguments: [
            ("", nil, "order c7 e1 o1 1795428000000 12345 counts - -"),
            ("status", "\"gone\"", "order c7 e1 o1 1795428000000 12345 gone - -"),
            ("status", "\"pending\"", "skipped"), ("status", nil, "missing_field status"),
            ("status", "\"paid\"", "wrong_field status"), ("status", "\"Counts\"", "wrong_field status"),
            (
                "updated_at", "\"2026-11-23T11:00:00+01:00\"",
                "order c7 e1 o1 1795428000000 12345 counts 1795428000000 -"
            ),
            ("updated_at", "null", "order c7 e1 o1 1795428000000 12345 counts - -"),
            ("updated_at", "\"1970-01-01T00:00:00Z\"", "order c7 e1 o1 1795428000000 12345 counts - -"),
            ("updated_at", "\"yesterday\"", "wrong_field updated_at"),
            ("returned", "0", "order c7 e1 o1 1795428000000 12345 counts - 0"),
            ("returned", "\"-23.40\"", "order c7 e1 o1 1795428000000 12345 counts - 2340"),
            ("returned", "\"1.234\"", "too_many_digits returned"), ("returned", "[]", "wrong_field returned"),
            ("returned", "\">=23.40\"", "order c7 e1 o1 1795428000000 12345 counts - >=2340"),
            ("returned", "\">=\"", "wrong_field returned"),
            ("returned", "1e15", "amount_out_of_range returned"),
            ("amount", nil, "missing_field amount"), ("amount", "-1", "negative_amount amount"),
            ("order_id", nil, "missing_field order_id"),
        ] as [(String, String?, String)])
    func readsOrderUpdates(field: String, json: String?, expected: String) {
        #expect(read(DecoderTests.order(field, json)) == DecodedText(expected))
    }

    /// The refunded amount is given in the same currency as the order's amount, and is kept in that currency.
    @Test func refundedAmountIsInTheOrdersCurrency() {
        let json = DecoderTests.order("currency", "\"USD\",\"returned\":\"10.00\"")
        #expect(read(json) == DecodedText("order c7 e1 o1 1795428000000 11419 counts - 1000"))
        let decoder = RecordDecoder(.native(topic: "t"), money: euro)
        _ = Array(json.utf8).withUnsafeBytes { decoder.decode($0) }
        #expect(decoder.event.pointee.isForeignCurrency && decoder.paid.pointee.units == 12345)
    }

    @Test func aTombstoneIsSkipped() { #expect(read(nil as [UInt8]?) == DecodedText("skipped")) }

    @Test func theLastDuplicateKeyWins() {
        #expect(read(purchase().dropLast() + ",\"amount\":7}") == DecodedText("purchase c7 e1 o1 1795428000123 700"))
        #expect(read(purchase().dropLast() + ",\"amount\":null}") == DecodedText("missing_field amount"))
        let mapping = Mapping.debezium(topic: "t")
        #expect(read("{\"after\":\(purchase()),\"after\":{}}", mapping) == DecodedText("missing_field type"))
        #expect(read("{\"after\":{},\"after\":\(purchase())}", mapping) == DecoderTests.validPurchase)
    }

    /// Keys are unescaped before they are compared, so the last of two duplicate keys wins however each is spelled.
    @Test(arguments: [
        (#""event_\u0069d""#, #""\u0065vent_id""#), (#""ev\u0065nt_id""#, #""event_id""#),
        (#""event_id""#, #""event\u005fid""#),
    ])
    func findsKeysHoweverTheyAreWritten(first: String, last: String) {
        let rest = purchase("event_id").dropFirst().dropLast()
        #expect(read("{\(first):\"e0\",\(rest),\(last):\"e1\"}") == DecoderTests.validPurchase)
    }

    @Test func keysWithACommonPrefixAreNotConfused() {
        let others = ["event_i", "event_id2", "event_id\\u0000", "event_id\\\"", "type2", "typ", ""]
        let fields = others.map { ",\"\($0)\":\"x\"" }.joined()
        #expect(read(purchase().dropLast() + fields + "}") == DecoderTests.validPurchase)
        #expect(read(purchase("event_id").dropLast() + fields + "}") == DecodedText("missing_field event_id"))
        #expect(read(purchase().dropLast() + ",\"event_id\\x\":1}") == DecodedText("not_json"))
    }

    /// A key is matched by its length and its first and last bytes. A key that is longer than 16 bytes is also compared
    /// in full. Every byte and the length must affect the match.
    @Test(arguments: 1...20)
    func everyByteOfAKeyMatters(length: Int) {
        let key = String(decoding: (0..<length).map { UInt8(ascii: "f") + UInt8($0) }, as: UTF8.self)
        var mapping = Mapping.native(topic: "t")
        mapping.fields[.eventID] = .pointers(["/" + key])
        #expect(read(purchase(key, "\"e1\""), mapping) == DecoderTests.validPurchase)
        for index in 0..<length {
            var other = Array(key.utf8)
            other[index] = UInt8(ascii: "Z")
            #expect(
                read(purchase(String(decoding: other, as: UTF8.self), "\"e1\""), mapping)
                    == DecodedText("missing_field event_id"))
        }
        #expect(read(purchase(key + key.suffix(1), "\"e1\""), mapping) == DecodedText("missing_field event_id"))
    }

    @Test func findsKeysThatMustBeEscaped() {
        var mapping = Mapping.native(topic: "t")
        mapping.fields[.eventID] = .pointers(["/a\"b\\c/\u{9}"])
        #expect(read(purchase("a\\\"b\\\\c", #"{"\t":"e1"}"#), mapping) == DecoderTests.validPurchase)
        #expect(read(purchase("a", #"{"\t":"e1"}"#), mapping) == DecodedText("missing_field event_id"))
    }

    @Test func everyReasonHasItsOwnName() {
        #expect(Set(RejectionReason.allCases.map(\.name)).count == RejectionReason.allCases.count)
        #expect(Set(RejectionReason.allCases.map(\.message)).count == RejectionReason.allCases.count)
    }
}
