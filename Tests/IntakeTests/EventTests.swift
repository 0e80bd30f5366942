// Tests how many events a record maps to, and each event's type and customer.
import Codec
import Intake
import Testing

@Suite struct EventTests {
    private static let orders = """
        format: mapped
        test: { /live: false }
        backfill: [{ /op: r }, { /op: snapshot }]
        events:
          - type: skip
            when: { /state: [draft, "test*"] }
          - type: refund
            when: { /kind: refund }
            fields: { customer_id: { of: order }, event_id: /id }
          - type: order
            when: [{ /kind: order }, { /kind: null, /no: "*" }]
        fields:
          order_id: /no
          customer_id: [/user, { at: /mail, case: lower }]
          amount: /sum
          occurred_at: { value: "2026-01-01T00:00:00Z" }
          status: { at: /state, counts: [20, true], gone: [closed], pending: ["*", null] }
        """

    private func mapper(_ input: String = orders, _ owners: TestOwners = TestOwners()) throws -> RecordMapper {
        RecordMapper(try TestMapping.read(input, money: "currency: EUR"), owners: owners)
    }

    private func describeOutcome(_ mapper: RecordMapper, _ json: String) throws -> String {
        let (events, outcome) = mapper.texts(json)
        switch outcome {
        case .events:
            return try events.map {
                let event = try TopicCase.object($0)
                return [event["type"], event["status"], event["customer_id"]].compactMap { $0 as? String }.joined(
                    separator: " ")
            }.joined(separator: ", ")
        case .skipped(let reason): return "\(reason)"
        case .rejected(let rejection): return rejection.message
        case .waiting(let reason): return reason
        }
    }

    @Test(arguments: [
        (#"{"kind":"order","no":1,"user":7,"sum":5,"state":20}"#, "order counts 7"),
        (#"{"kind":" ORDER","no":1,"user":7,"sum":5,"state":20.0}"#, "order counts 7"),
        (#"{"no":1,"user":7,"sum":5,"state":true}"#, "order counts 7"),
        (#"{"no":1,"user":7,"state":"Closed"}"#, "order gone 7"),
        (#"{"no":1,"user":7,"sum":5,"state":"open"}"#, "order pending 7"),
        (#"{"no":1,"user":7,"sum":5}"#, "order pending 7"),
        (#"{"no":1,"state":"open"}"#, "pending"),
        (#"{"no":1,"user":7,"state":20}"#, "amount: expected a value (at /sum)"),
        (#"{"no":1,"state":"draft"}"#, "skipRule"), (#"{"no":1,"state":"Test 7"}"#, "skipRule"),
        (#"{"kind":"visit","no":1}"#, "noMatchingRule"),
        (#"{"live":false,"no":1,"user":7,"sum":5,"state":20}"#, "test"), (#"{"live":"FALSE","no":1}"#, "test"),
        ("{}", "noMatchingRule"), ("[]", "noMatchingRule"),
        ("no JSON", "the value is not a single JSON object in valid UTF-8"),
        (#"{"no":1"#, "the value is not a single JSON object in valid UTF-8"),
    ])
    func firstMatchingRuleClassifiesTheRecord(json: String, expected: String) throws {
        #expect(try describeOutcome(try mapper(), json) == expected, "\(json)")
    }

    @Test func unlistedStatusIsRejectedWithItsValue() throws {
        let input = EventTests.orders.replacing(", pending: [\"*\", null]", with: "")
        let message = try describeOutcome(try mapper(input), #"{"no":1,"user":7,"sum":5,"state":"packed"}"#)
        #expect(message.hasPrefix("status: expected") && message.contains("'packed'") && message.contains("/state"))
    }

    @Test func refundIsAttributedToTheCustomerOfItsOrder() throws {
        let owners = TestOwners()
        let mapper = try mapper(EventTests.orders, owners)
        #expect(try describeOutcome(mapper, #"{"kind":"refund","no":1,"id":5}"#).contains("of the order '1'"))
        #expect(
            try describeOutcome(mapper, #"{"no":1,"mail":"Ann@x.org","sum":5,"state":20}"#) == "order counts ann@x.org")
        #expect(try describeOutcome(mapper, #"{"kind":"refund","no":1,"id":5}"#) == "refund ann@x.org")
        // The guest registers, but the order keeps its original customer so that it counts only once.
        #expect(
            try describeOutcome(mapper, #"{"no":1,"user":7,"mail":"Ann@x.org","sum":5,"state":20}"#)
                == "order counts ann@x.org")
        #expect(owners.owners.count == 1)
    }

    /// An anonymous point-of-sale order and its refunds are skipped until a later record names the customer.
    @Test func anonymousOrdersAreSkippedIfTheMappingAllowsIt() throws {
        let sale = #"{"no":1,"sum":5,"state":20}"#
        let refund = #"{"kind":"refund","no":1,"id":5}"#
        #expect(try describeOutcome(try mapper(), sale).hasPrefix("customer_id: expected a value"))
        let input = EventTests.orders.replacing("case: lower }]", with: "case: lower }, { of: nobody }]")
        let owners = TestOwners()
        let mapper = try mapper(input, owners)
        #expect(try describeOutcome(mapper, refund).contains("of the order '1'"), "the order may still arrive later")
        #expect(try describeOutcome(mapper, sale) == "anonymousCustomer")
        #expect(try describeOutcome(mapper, refund) == "anonymousCustomer")
        #expect(try describeOutcome(mapper, #"{"no":1,"user":7,"sum":5,"state":20}"#) == "order counts 7")
        #expect(try describeOutcome(mapper, refund) == "refund 7")
    }

    @Test func rejectedRecordLeavesNoEventsOrOrderOwners() throws {
        let owners = TestOwners()
        let input = "each: /all/*\n" + EventTests.orders
        let mapper = try mapper(input, owners)
        let good = #"{"no":1,"user":7,"sum":5,"state":20}"#
        let message = try describeOutcome(
            mapper, "{\"all\":[\(good),{\"no\":2,\"user\":8,\"sum\":\"x\",\"state\":20}]}")
        #expect(message.hasPrefix("event 2 of the record: amount"))
        #expect(owners.owners.isEmpty && mapper.events.isEmpty)
        #expect(
            try describeOutcome(mapper, "{\"all\":[\(good),{\"kind\":\"refund\",\"no\":1,\"id\":5}]}")
                == "order counts 7, refund 7")
        #expect(try describeOutcome(mapper, "{\"all\":[]}") == "noMatchingRule")
    }

    @Test func backfillRecordsAreMarked() throws {
        let mapper = try mapper()
        let order = #""no":1,"user":7,"sum":5,"state":20}"#
        for (json, headers, expected) in [
            ("{\"op\":\"c\",\(order)", [], false), ("{\"op\":\"r\",\(order)", [], true),
            ("{\"op\":\"snapshot\",\(order)", [], true),
            ("{\(order)", [("rfm-backfill", "")], true),
        ] {
            _ = mapper.texts(json, headers: headers)
            #expect(mapper.events.first?.isBackfill == expected, "\(json)")
        }
    }

    /// The mapping stage passes its events on to the shards, which hold the customers' state. The shards must be able
    /// to decode every such event, and must get the same customer and time from it.
    @Test(arguments: try TopicCase.names)
    func shardsCanDecodeEveryMappedEvent(name: String) throws {
        let topic = try TopicCase(name)
        let mapper = RecordMapper(topic.mapping, owners: TestOwners(), schemas: topic.schemas)
        let decoder = RecordDecoder(.native(topic: "rfm.events"), money: topic.mapping.money)
        var count = 0
        for record in topic.records {
            _ = mapper.texts(record)
            for event in mapper.events {
                switch decoder.decode(event.json) {
                case .event:
                    #expect(decoder.event.pointee.customer.elementsEqual(event.customer))
                    #expect(decoder.event.pointee.occurredAt == event.occurredAt)
                case .skipped, .pendingOrder:
                    #expect(String(decoding: event.json, as: UTF8.self).contains("\"status\":\"pending\""))
                case .rejected(let rejection): Issue.record("\(name): \(rejection.message)")
                }
                count += 1
            }
        }
        #expect(count > 0)
    }

    @Test func schemaIdPrefixBeforeJSONIsSkipped() throws {
        let mapper = try mapper()
        let json = #"{"no":1,"user":7,"sum":5,"state":20}"#
        let (events, _) = mapper.texts(
            .init(key: nil, value: [0, 0, 0, 0, 12] + Array(json.utf8), headers: [], timestamp: 0))
        #expect(events.count == 1)
        guard
            case .rejected = mapper.texts(.init(key: nil, value: [0, 0, 0, 0, 12, 2, 4], headers: [], timestamp: 0))
                .outcome
        else {
            Issue.record("expected the Avro value to be rejected")
            return
        }
    }
}
