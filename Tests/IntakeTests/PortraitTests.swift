// Tests how mappings and the built-in formats supply the data for customer portraits, which describe who a customer is
// and what they buy. The configuration declares three kinds of such data: attributes of a customer, dimensions of an
// order, and actions, which say what a click was for. Attributes arrive either with another event, or on their own in a
// `profile` event.
import Codec
import Intake
import Model
import Settings
import Testing
import Worker

@testable import Config
@testable import Setup

@Suite struct PortraitTests {
    private static let declarations = """
        attributes: { region: text, born: date, points: number, marketing: consent, name: contact, email: contact }
        dimensions: [category, product, coupon, brand]
        actions: [view, cart]
        """
    private static let time = #""occurred_at":"2025-09-01T10:00:00.000Z""#

    private func configuration(_ input: String, declaring declared: String = declarations) throws -> Configuration {
        let text = "\(declared)\npreset: none\nmoney: { currency: EUR }\ninputs: [{ topic: shop, \(input) }]"
        return try Configuration.load(text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    private func mapper(_ input: String, declaring declared: String = declarations) throws -> RecordMapper {
        let source = try #require(configuration("intake: true, \(input)", declaring: declared).sources.first)
        return RecordMapper(source, owners: TestOwners())
    }

    /// Returns the portrait fields of the record's first event as JSON, or the outcome if there is no event.
    private func portrait(_ input: String, _ record: String, declaring declared: String = declarations) throws -> String
    {
        let (events, outcome) = try mapper(input, declaring: declared).texts(record)
        guard let event = events.first else {
            if case .skipped(let reason) = outcome { return "skipped: \(reason)" }
            return "rejected"
        }
        let start = event.firstMatch(of: /"(attributes|category|product|coupon|brand|action)":/)?.range.lowerBound
        return start.map { String(event[$0...].dropLast()) } ?? ""
    }

    @Test(arguments: [
        (#"{"balance":5}"#, ""), (#"{"name":"Ann"}"#, #""attributes":{"name":null}"#),
        (#"{"address":{"state":"Ohio"}}"#, #""attributes":{"region":null}"#),
    ]) func stripeClearsOnlyWhatWasRemoved(previous: String, expected: String) throws {
        let record =
            #"{"type":"customer.updated","created":1757000000,"data":{"object":{"id":"c","name":null,"email":null,"address":null},"previous_attributes":\#(previous)}}"#
        #expect(try portrait("format: stripe", record) == expected)
    }

    @Test func segmentReadsTraitsInSnakeCase() throws {
        let record =
            #"{"type":"identify","userId":"c","timestamp":"2025-09-01T10:00:00Z","traits":{"first_name":"Ann","last_name":"Lee","created_at":"2024-05-06"}}"#
        let found = try portrait("format: segment", record, declaring: "attributes: { name: contact, joined: date }")
        #expect(found.contains(#""name":"Ann Lee""#) && found.contains(#""joined":"2024-05-06""#), "\(found)")
    }

    /// The address is read last, and at some length it makes a new mapper's buffer grow.
    @Test func anOrderWithARefusalKeepsItsCustomer() throws {
        for length in stride(from: 0, to: 300, by: 30) {
            let (mapper, address) = (
                try mapper("format: native"), String(repeating: "a", count: length) + "@shop.example"
            )
            _ = mapper.texts(native("purchase", #""attributes":{"marketing":false,"email":"\#(address)"}"#))
            #expect(mapper.events.map { String(decoding: $0.customer, as: UTF8.self) } == ["c"], "\(length)")
        }
    }

    private func native(_ type: String, _ more: String) -> String {
        #"{"type":"\#(type)","event_id":"e","customer_id":"c","order_id":"o","amount":"1",\#(PortraitTests.time),\#(more)}"#
    }

    private func shopifyOrder(_ more: String) -> String {
        #"{"id":1,"financial_status":"paid","total_price":"9","currency":"EUR","created_at":"2025-09-01T10:00:00Z",\#(more)}"#
    }

    private func shopifyCustomer(_ more: String) -> String {
        #"{"id":7,"verified_email":true,"created_at":"2020-01-01T00:00:00Z","updated_at":"2025-09-01T10:00:00Z",\#(more)}"#
    }

    // MARK: The mapping language

    @Test func onlyDeclaredNamesAreRead() throws {
        let record = native("purchase", #""attributes":{"region":"华东","tax_id":"1"},"brand":["a",7],"channel":"app""#)
        #expect(try portrait("format: native", record) == #""attributes":{"region":"华东"},"brand":["a","7"]"#)
        #expect(try portrait("format: native", record, declaring: "") == "")
        #expect(try portrait("format: native", native("click", #""action":"Cart","brand":"a""#)) == #""action":"Cart""#)
        #expect(try portrait("format: native", native("click", #""action":"share""#)) == "")
    }

    @Test func onlyAProfileClearsAnAttribute() throws {
        let attributes = #""attributes":{"region":null,"marketing":""}"#
        #expect(
            try portrait("format: native", native("profile", attributes))
                == #""attributes":{"region":null,"marketing":null}"#)
        #expect(try portrait("format: native", native("purchase", attributes)) == "")
        #expect(try portrait("format: native", native("profile", attributes), declaring: "").hasPrefix("skipped"))
    }

    @Test func configuredPathsTakePrecedenceOverTheFormat() throws {
        let input = """
            fields: { region: /state, brand: "/lines/[kind=item]/brand", attributes: { name: { join: [/a, /b, /c] }, \
            marketing: { at: /news, values: { granted: [J], denied: [N] } } } }
            """
        let record = native(
            "purchase",
            #""state":"BY","a":"Ann","c":" Weber","news":"n","attributes":{"region":"x"},"lines":[{"kind":"item","brand":"b"},{"brand":"z"}]"#
        )
        #expect(
            try portrait(input, record)
                == #""attributes":{"region":"BY","marketing":"denied","name":"Ann Weber"},"brand":["b"]"#)
    }

    @Test func olderConfigurationsWithUndeclaredNamesStillLoad() throws {
        let input = "intake: true, fields: { category: items.category, region: /r, action: verb }"
        #expect(throws: Never.self) { try configuration(input, declaring: "") }
        #expect(throws: SettingsProblems.self) { try configuration(input) }
        #expect(throws: SettingsProblems.self) {
            try configuration("intake: true, fields: { attributes: { regoin: /r } }")
        }
    }

    @Test func unusableValuesAreMarkedAndTheEventStaysSmall() throws {
        let long = String(repeating: "x", count: 256)
        let record = native("purchase", #""attributes":{"region":"\#(long)","name":{"a":1}},"brand":["\#(long)","b"]"#)
        #expect(try portrait("format: native", record) == #""attributes":{"region":{},"name":{}},"brand":[{},"b"]"#)
        let empty = native("profile", #""attributes":{"region":{},"name":[]}"#)
        #expect(try portrait("format: native", empty) == #""attributes":{"region":{},"name":{}}"#)
        let many = (0..<50_000).map(String.init).joined(separator: ",")
        let bounded = try portrait("format: native", native("purchase", #""brand":[\#(many)]"#))
        #expect(bounded.hasSuffix(",{}]") && (65_000..<66_000).contains(bounded.utf8.count))
    }

    @Test func portraitPathsDoNotUseUpTheLimitOnEmbeddedDocuments() throws {
        let lines = Array(repeating: #""{\"sku\":\"s\"}""#, count: Limits.documentsPerRecord + 5)
        let record = native("purchase", #""lines":[\#(lines.joined(separator: ","))]"#)
        #expect(try portrait("fields: { product: /lines/*/sku }", record).hasPrefix(#""product":["s","#))
    }

    // MARK: Formats

    @Test func shopifyOrderSuppliesStandardAttributesAndDimensions() throws {
        let record = shopifyOrder(
            #""customer":{"id":7,"first_name":"Ann","last_name":"Weber"},"shipping_address":{"province":"Ohio"},"buyer_accepts_marketing":false,"line_items":[{"name":"Lamp"},{"name":"Oak"}],"discount_codes":[{"code":"TEN"}]"#
        )
        #expect(
            try portrait("format: shopify", record)
                == #""attributes":{"region":"Ohio","name":"Ann Weber"},"product":["Lamp","Oak"],"coupon":["TEN"]"#)
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("\"subscribed\"", #""attributes":{"marketing":"confirmed"}"#),
        ("\"unsubscribed\"", #""attributes":{"marketing":"denied"}"#),
        ("\"not_subscribed\"", ""), ("\"pending\"", #""attributes":{"marketing":"pending"}"#), ("null", ""),
    ])
    func shopifyConsentStatesAreMapped(state: String, expected: String) throws {
        let record = shopifyCustomer(#""email_marketing_consent":{"state":\#(state)}"#)
        #expect(try portrait("format: shopify", record) == expected)
    }
    #endif

    @Test func aCustomerRecordIsAProfileAtTheTimeOfItsChange() throws {
        let record = shopifyCustomer(#""email":"a@example.com""#)
        let input = "format: shopify, fields: { occurred_at: /created_at }"
        #expect(
            try mapper(input).texts(record).events == [
                #"{"type":"profile","event_id":"shop-0-0","customer_id":"7",\#(PortraitTests.time),"attributes":{"email":"a@example.com"}}"#
            ])
        #expect(try portrait(input, record, declaring: "dimensions: [product]") == "skipped: noMatchingRule")
    }

    @Test func cachedSegmentTraitDoesNotGrantConsent() throws {
        let record =
            #"{"type":"identify","userId":"u","timestamp":"2025-09-01T10:00:00Z","context":{"traits":{"marketing":true}}}"#
        #expect(try portrait("format: segment", record) == #""attributes":{"marketing":"implied"}"#)
    }

    @Test func aCustomerRecordNeverBecomesADeadLetter() throws {
        #expect(try portrait("format: segment", #"{"type":"identify","traits":{}}"#) == "skipped: unusableProfile")
        let early = #"{"type":"identify","userId":"u","timestamp":"2090-01-01T00:00:00Z"}"#
        let segment = try mapper("format: segment")
        _ = segment.texts(early)
        #expect(segment.events.map(\.occurredAt) == [1_757_837_552_000])
    }

    @Test func profilesUseTheConfiguredCustomerID() throws {
        let input = "format: shopify, fields: { customer_id: { at: /email, case: lower } }"
        let events = try mapper(input).texts(shopifyCustomer(#""email":"A@example.com""#)).events
        #expect(events.first?.contains(#""customer_id":"a@example.com""#) == true)
        #expect(try portrait(input, shopifyCustomer(#""email":null"#)) == "skipped: unusableProfile")
    }

    @Test func aDebeziumSnapshotOfCustomersIsBackfill() throws {
        func row(_ op: String) -> String {
            #"{"op":"\#(op)","source":{"table":"customers","ts_ms":1757000000000},"after":{"id":7,"birthday":-1,"newsletter":true,"points":3,"updated_at":"2025-09-01T10:00:00Z"}}"#
        }
        #expect(
            try portrait("format: debezium", row("r"))
                == #""attributes":{"born":"1969-12-31","points":"3","marketing":"implied"}"#)
        let debezium = try mapper("format: debezium")
        for (op, isBackfill, time) in [("r", true, Int64(1_756_720_800_000)), ("u", false, 1_757_000_000_000)] {
            _ = debezium.texts(row(op))
            #expect(debezium.events.map(\.isBackfill) == [isBackfill])
            #expect(debezium.events.map(\.occurredAt) == [time])
        }
    }

    @Test func emptyConsentColumnDoesNotClearADeniedConsent() throws {
        let row = #"{"op":"u","source":{"table":"users"},"after":{"id":7,"newsletter":null,"region":null}}"#
        #expect(try portrait("format: debezium", row) == #""attributes":{"region":null}"#)
    }

    @Test func connectSchemasDecideDatesAndDecimals() throws {
        let schema =
            #"{"fields":[{"field":"day","name":"io.debezium.time.Date"},{"field":"sum","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]}"#
        let record = #"{"schema":\#(schema),"payload":\#(native("profile", #""day":3789,"sum":"BNI=""#))}"#
        #expect(
            try portrait("fields: { attributes: { born: /day, points: /sum } }", record)
                == #""attributes":{"born":"1980-05-17","points":"1234e-2"}"#)
    }

    #if SLOW_TESTS
    /// Declaring portrait names adds portrait data and profiles to a recorded topic's events, and changes nothing else.
    @Test(arguments: try TopicCase.names) func declarationsChangeNoOtherOutcome(name: String) throws {
        let topic = try TopicCase(name)
        var declared = topic.mapping
        declared.schema = try configuration("format: native").settings.schema
        let (before, after) = (
            RecordMapper(topic.mapping, owners: TestOwners(), schemas: topic.schemas),
            RecordMapper(declared, owners: TestOwners(), schemas: topic.schemas)
        )
        for record in topic.records {
            let (old, new) = (before.texts(record), after.texts(record))
            let others = new.events.filter { !$0.hasPrefix(#"{"type":"profile""#) }
            #expect(others.count == old.events.count)
            for (old, new) in zip(old.events, others) where !old.contains("same_order") {
                #expect(new.hasPrefix(old.dropLast()))
            }
            if case .rejected = new.outcome, case .skipped = old.outcome {
                Issue.record("a skipped record must not become a dead letter")
            }
        }
    }

    @Test func detectionFindsTheStandardFieldsThatHaveValues() throws {
        let record = shopifyOrder(#""customer":{"id":7,"email":"a@example.com","phone":null},"source_name":"web""#)
        let sample = TopicSample(records: [.init(key: nil, value: Array(record.utf8))])
        guard case .found(let match) = try FormatDetection(sample, currency: "EUR", zone: "UTC") else {
            Issue.record("expected a format to be detected")
            return
        }
        #expect(match.schema == PortraitSchema(attributes: [.init("email", .contact)], dimensions: ["channel"]))
    }
    #endif

    // MARK: Inputs that are read directly

    /// An input is read directly if it bypasses the intake, the stage that maps source records to events and
    /// repartitions them by customer id.
    @Test(arguments: ["native", "cloudevents", "debezium", "segment"])
    func withoutDeclarationsADirectMappingIsUnchanged(format: String) throws {
        let input = "format: \(format), fields: { category: /c, region: /r, action: /a }"
        #expect(
            try configuration(input, declaring: "").version.mappings
                == configuration("format: \(format)", declaring: "").version.mappings)
        #expect(try configuration(input, declaring: "").version.mappings[0].portrait.isEmpty)
        let mapping = try configuration(input).version.mappings[0]
        #expect(mapping.portrait.dimensions["category"] == .pointers(["/c"]))
        #expect(mapping.portrait.attributes["region"] == .pointers(["/r"]))
        #expect(mapping.portrait.action == .pointers(["/a"]))
        #expect(mapping.kinds.values.contains(.profile))
    }

    @Test func attributesNeedTheIntakeOnlyForAlternativesWildcardsAndJoins() throws {
        func needsIntake(_ source: String) throws -> Bool {
            try !configuration("fields: { attributes: { region: \(source) } }").sources.isEmpty
        }
        #expect(try ["/a", "{ value: x }"].map(needsIntake) == [false, false])
        #expect(try ["[/a, /b]", "/a/*/b", "{ join: [/a] }"].map(needsIntake) == [true, true, true])
    }

    @Test func theShardsReadWhatTheIntakeWrites() throws {
        let configuration = try configuration("format: shopify")
        #expect(configuration.version.mappings.map(\.portrait) == [PortraitMapping(configuration.settings.schema)])
        #expect(configuration.version.mappings[0].kinds["profile"] == .profile)
    }
}
