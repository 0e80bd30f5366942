// Tests what a mapping from `rfmd init` does beyond its sample, what the command shows and asks, and when the file
// must not start.
import Codec
import Foundation
import Model
import Offline
import Settings
import TestSupport
import Testing

@testable import Commands
@testable import Config
@testable import Setup

#if SLOW_TESTS
@Suite struct MappingDraftTests {
    private func event(_ kind: String, order: Int, customer: String = "c1", amount: String = "10.50", day: Int = 1)
        -> String
    {
        #"{"event_type":\#(kind.quotedJSON),"order_id":\#(order),"customer_id":"\#(customer)","amount":\#(amount),"time":"2025-04-0\#(day)T10:00:00Z"}"#
    }

    private func row(_ id: Int, _ more: String, total: String = "10.50") -> String {
        #"{"id":\#(id),"user_id":7,"total":\#(total),"created_at":"2025-04-01T10:00:00Z",\#(more)}"#
    }

    private func draft(_ lines: String...) throws -> InitialDraft {
        try InitialDraft(TopicSample(lines: lines.joined(separator: "\n")))
    }

    private func problems(_ draft: InitialDraft) -> String {
        do { _ = try draft.configuration() } catch { return (error as? SettingsProblems)?.text ?? "\(error)" }
        return ""
    }

    // MARK: Beyond the sample

    @Test func anUnknownKindBecomesADeadLetterAndIsListed() throws {
        let draft = try draft(event("order_paid", order: 1), event("frobnicated", order: 2))
        let result = try draft.replay(then: event("order_disputed_twice", order: 3))
        #expect(result.buyers == ["c1": [1, 1050]] && result.rejected == 2)
        #expect(draft.draft.text.contains("frobnicated") && draft.warnings.contains("frobnicated as 'unknown'"))
    }

    @Test func aLoneKindStillGuardsAgainstOthers() throws {
        let draft = try draft(event("OrderCreated", order: 1))
        #expect(draft.warnings == "")
        #expect(try draft.replay(then: event("QuoteSent", order: 2)).buyers == ["c1": [1, 1050]])
    }

    @Test(arguments: [("meta", "type"), ("metadata", "type"), ("header", "kind"), ("info", "name"), ("sys", "what")])
    func aKindIsFoundInsideAnyObject(holder: String, name: String) throws {
        let history = [("created", 1), ("paid", 1), ("created", 2), ("paid", 2), ("cancelled", 2), ("created", 3)]
        let lines = history.map { kind, order in row(order, #""\#(holder)":{"\#(name)":"order.\#(kind)"}"#) }
        let draft = try InitialDraft(TopicSample(lines: lines.joined(separator: "\n")))
        #expect(try draft.replay().buyers == ["7": [1, 1050]], "\(draft.draft.text)")
    }

    @Test(arguments: ["amount", "refund_amount"]) func aRefundWhoseAmountIsRenamedRefundsNothing(name: String) throws {
        func refund(_ number: Int, amountAt name: String) -> String {
            #"{"event_type":"order_refunded","event_id":"r\#(number)","order_id":1,"customer_id":"c1","\#(name)":2.00,"time":"2025-04-02T10:00:00Z"}"#
        }
        let draft = try draft(event("order_paid", order: 1), refund(1, amountAt: name))
        let result = try draft.replay(then: refund(2, amountAt: "value"))
        #expect(result.buyers == ["c1": [1, 850]] && result.rejected == 1, "\(draft.draft.text)")
    }

    @Test func aDeclinedRefundNeedsNoAmount() throws {
        func refund(_ number: Int, _ more: String) -> String {
            #"{"event_type":"refund","event_id":"r\#(number)","order_id":1,"customer_id":"c1",\#(more),"time":"2025-04-02T10:00:00Z"}"#
        }
        let draft = try draft(
            event("order_paid", order: 1), refund(1, #""status":"succeeded","amount":2.00"#),
            refund(2, #""status":"declined""#))
        let result = try draft.replay(then: refund(3, #""status":"succeeded","value":2.00"#))
        #expect(result.buyers == ["c1": [1, 850]] && result.rejected == 1, "\(draft.draft.text)")
    }

    @Test(arguments: [("USD", 2100, 1), ("EUR", 3150, 0)] as [(String, Int64, UInt64)])
    func anOrderNeedsItsCurrencyIfTheShopHasSeveral(second: String, spend: Int64, rejected: UInt64) throws {
        let draft = try draft(row(1, #""currency":"EUR""#), row(2, #""currency":"\#(second)""#))
        let result = try draft.replay(then: row(3, #""currency_name":"\#(second)""#))
        #expect(result.buyers["7"]?[1] == spend && result.rejected == rejected, "\(draft.draft.text)")
    }

    @Test(arguments: [
        [#""cancelled_at":null"#, #""cancelled_at":null"#, #""cancelled_at":"2025-04-02T10:00:00Z""#],
        [#""status":"paid""#, #""status":"pending""#, #""status":"paid""#],
    ])
    func aSecondCurrencyNeedsNoPaidStatus(states: [String]) throws {
        let draft = try draft(
            row(1, #""currency":"EUR",\#(states[0])"#), row(2, #""currency":"USD",\#(states[1])"#),
            row(3, #""currency":"EUR",\#(states[2])"#))
        let result = try draft.replay(then: row(4, #""currency_name":"USD",\#(states[0])"#))
        #expect(result.rejected == 1, "\(draft.draft.text)")
    }

    @Test func anUpdateWithoutACurrencyInTheSampleIsNotRejected() throws {
        let created = #""event_type":"order_created","status":"paid""#
        let draft = try draft(
            row(1, #"\#(created),"currency":"EUR""#), row(2, #"\#(created),"currency":"USD""#),
            row(1, #""event_type":"order_updated","fulfillment_status":"packed""#))
        #expect(try draft.replay().rejected == 0, "\(draft.draft.text)")
    }

    @Test func aFreeOrderWithoutACurrencyInTheSampleIsNotRejected() throws {
        let draft = try draft(
            row(1, #""currency":"EUR","cancelled_at":null"#), row(2, #""currency":"USD","cancelled_at":null"#),
            row(3, #""currency":null,"cancelled_at":null"#, total: "0"),
            row(4, #""currency":"EUR","cancelled_at":"2025-04-02T10:00:00Z""#))
        #expect(try draft.replay().rejected == 0, "\(draft.draft.text)")
    }

    @Test(arguments: [
        (#""cancelled_at":null"#, [#""cancelled_at":"2025-04-02T10:00:00Z""#]),
        (
            #""event_type":"order_updated","status":"paid""#,
            ["paid", "pending"].map { #""event_type":"order_status_changed","status":"\#($0)""# }
        ),
    ])
    func aMessageThatIsNoOrderLeavesTheCurrencysGuardInPlace(order: String, messages: [String]) throws {
        let orders = [row(1, #""currency":"EUR",\#(order)"#), row(2, #""currency":"USD",\#(order)"#)]
        let bare = messages.map { #"{"id":1,"user_id":7,"created_at":"2025-04-01T10:00:00Z",\#($0)}"# }
        let draft = try InitialDraft(TopicSample(lines: (orders + bare).joined(separator: "\n")))
        #expect(try draft.replay().rejected == 0, "\(draft.draft.text)")
        let result = try draft.replay(then: row(3, #""currency_name":"USD",\#(order)"#))
        #expect(result.rejected == 1, "\(draft.draft.text)")
    }

    @Test func theLineOfAWarningSettlesIt() throws {
        let draft = try draft(event("order_paid", order: 1), event("frobnicated", order: 2))
        let line = try #require(draft.draft.inputs[0].reading?.doubts.first?.line)
        let text = draft.draft.text.replacing("    events:\n", with: "    events:\n      \(line)\n")
        let configuration = try Configuration.load(text: text, file: "rfmd.yaml", origin: .operatorFile)
        let summary = SampleSummary(configuration, try #require(configuration.input("shop")))
        try TopicSample(lines: event("frobnicated", order: 2)).forEachRecord { record throws(TextFailure) in
            try summary.add(record)
        }
        #expect(summary.finish().contains("1 order and 0 clicks of 1 customer, for 10.50 EUR"))
    }

    /// The format `jdbc` reads these later rows rightly, so a draft must too.
    @Test(
        arguments: [
            (#""status":"cancelled""#, nil), (#""status":"shipped""#, 1050),
            (#""status":"paid","refunded_amount":4"#, 650),
            (#""status":"paid","cancelled_at":"2025-04-02T10:00:00Z""#, nil),
            (#""status":"paid","deleted_at":"2025-04-02T10:00:00Z""#, nil),
        ] as [(String, Int64?)])
    func aLaterRowMayHaveWhatTheSampleLacks(update: String, spend: Int64?) throws {
        let draft = try draft(row(1, #""status":"paid","refunded_amount":null,"cancelled_at":null,"deleted_at":null"#))
        let result = try draft.replay(then: row(1, update))
        #expect(result.buyers["7"] == spend.map { [1, $0] } && result.rejected == 0, "\(draft.draft.text)")
    }

    @Test func anOrderKeepsTheTimeOfItsPaymentAndAnUnpaidOneMakesNoCustomer() throws {
        let draft = try draft(
            event("order_created", order: 1), event("order_paid", order: 1, day: 2),
            event("order_shipped", order: 1, day: 5),
            event("order_created", order: 2, customer: "c2"), event("order_cancelled", order: 2, customer: "c2"))
        let result = try draft.replay()
        #expect(result.buyers == ["c1": [1, 1050]] && result.customers == 1)
        #expect(draft.draft.text.contains("type: purchase") && !draft.draft.text.contains("updated_at"))
    }

    @Test func aFailedPaymentMayBeFollowedByAnother() throws {
        let draft = try draft(
            event("order_created", order: 1), event("payment_failed", order: 1), event("payment_succeeded", order: 1))
        #expect(try draft.replay().buyers == ["c1": [1, 1050]])
    }

    @Test func aBrokenRecordHidesNoField() throws {
        let broken = #"{"id":3,"user_id":true,"total":"n/a","created_at":"never","currency":"?"}"#
        let draft = try draft(row(1, #""currency":"EUR""#), row(2, #""currency":"EUR""#), broken)
        #expect(try draft.replay().buyers == ["7": [2, 2100]] && draft.draft.text.contains("currency: /currency"))
        #expect(draft.warnings.contains("would reject 1 record"))
    }

    @Test(arguments: ["clicks", "visits.completed", "user-activity"]) func recordsWithoutAnOrderAreClicks(topic: String)
        throws
    {
        let sample = TopicSample(lines: #"{"user_id":7,"url":"/a","ts":1743501600000}"#, topic: topic)
        #expect(try InitialDraft(sample).draft.summary(ofInput: 0).contains("0 orders and 1 click"))
    }

    @Test func aSessionIsNoCustomer() throws {
        let draft = try draft(
            #"{"event":"page_view","user_id":"u1","session_id":"s1","ts":1743501600000}"#,
            #"{"event":"page_view","user_id":null,"session_id":"s2","ts":1743501700000}"#)
        #expect(try draft.replay().customers == 1)
    }

    @Test func aTopicOfCancellationsFindsTheOrdersOfAnother() throws {
        let orders = TopicSample(
            lines: [row(1, #""note":"""#), row(2, #""note":"""#)].joined(separator: "\n"), topic: "orders")
        let cancellations = TopicSample(
            lines: #"{"order_id":2,"at":"2025-04-02T10:00:00Z"}"#, topic: "orders.cancelled")
        #expect(try InitialDraft(orders, cancellations).replay().buyers == ["7": [1, 1050]])
    }

    @Test func theStateOfAParcelIsNoRegion() throws {
        func hasRegion(_ state: String, isDebezium: Bool) throws -> Bool {
            let row = row(1, #""shipping_state":"\#(state)""#)
            let record = isDebezium ? #"{"after":\#(row),"source":{"connector":"mysql"},"op":"c"}"# : row
            return try draft(record).configuration().settings.schema.attributes.contains { $0.name == "region" }
        }
        for isDebezium in [false, true] {
            #expect(try !hasRegion("ready", isDebezium: isDebezium) && hasRegion("Texas", isDebezium: isDebezium))
        }
    }

    @Test(arguments: [
        "${HOME}", "a: b # c", "null", "it's \"new\"\n- type: purchase", "[x]",
        "x\u{2028}    deleted: [/order_id]\u{2028}    #", "a\u{85}b\u{9B}",
    ])
    func aValueStaysText(kind: String) throws {
        var draft = try draft(event("order_paid", order: 1), event(kind, order: 2))
        #expect(try draft.replay().buyers == ["c1": [1, 1050]])
        try draft.answer(["2=order", "yes"])
        #expect(try draft.replay(then: event("other", order: 3)).buyers == ["c1": [2, 2100]], "\(draft.draft.text)")
    }

    /// Each row is the first of its order. The later row belongs to the first order.
    @Test(arguments: [
        (
            [
                #""status":"completed","payment_status":"paid""#,
                #""status":"completed","payment_status":"balance_due""#,
            ], #""status":"cancelled","payment_status":"paid""#, 1
        ),
        ([#""status":"paid","is_cancelled":null"#], #""status":"paid","is_cancelled":true"#, 0),
        ([#""status":"paid","delivery_status":"delivered""#], #""status":"paid","delivery_status":"returned""#, 0),
        ([#""status":null"#], #""status":"cancelled""#, 0), ([#""status":"paid""#], #""status":"voided""#, 0),
        (
            [#""status":"paid","return_status":"cancelled""#, #""status":"paid","refund_status":"rejected""#],
            #""status":"processing""#, 2
        ),
        ([#""cart_id":"k""#, #""cart_id":"k""#], #""cart_id":"k""#, 2),
    ])
    func rowsCountAsInTheFormatForRows(rows: [String], later: String, orders: Int64) throws {
        for envelope in ["ROW", #"{"after":ROW,"source":{"connector":"mysql"},"op":"u"}"#] {
            let lines = rows.enumerated().map { envelope.replacing("ROW", with: row($0 + 1, $1)) }
            let draft = try draft(lines.joined(separator: "\n"))
            let result = try draft.replay(then: envelope.replacing("ROW", with: row(1, later)))
            #expect(result.buyers["7"]?[0] ?? 0 == orders && result.rejected == 0, "\(draft.draft.text)")
        }
    }

    @Test(arguments: [#""status":"paid","refunded_amount":2.0,"total":10.5"#, #""status":"refunded","total":2.0"#])
    func aPartialRefundLeavesTheRest(later: String) throws {
        let draft = try draft(
            #"{"order_id":1,"user_id":7,"timestamp":"2025-04-01T10:00:00Z","status":"paid","total":10.5}"#,
            #"{"order_id":1,"user_id":7,"timestamp":"2025-04-03T10:00:00Z",\#(later)}"#)
        #expect(try draft.replay().buyers == ["7": [1, 850]] && draft.warnings != "", "\(draft.draft.text)")
    }

    @Test func aRenamedFieldIsReadUnderBothNames() throws {
        let draft = try draft(
            row(1, #""n":1"#),
            row(2, #""n":1"#).replacing("total", with: "amount").replacing("user_id", with: "customer_id"))
        #expect(try draft.replay().buyers == ["7": [2, 2100]])
    }

    @Test(arguments: [
        (#""cancelled":"N""#, #""cancelled":"Y""#), (#""refunded_at":null"#, #""refunded_at":"2025-04-02T10:00:00Z""#),
        (#""paid_at":"2025-04-02T10:00:00Z""#, #""paid_at":null"#), (#""livemode":true"#, #""livemode":false"#),
        (#""order_number":5"#, #""order_number":5"#), (#""status":"paid""#, #""status":"partially_refunded""#),
    ])
    func aSignThatIsNotReadIsAWarning(first: String, second: String) throws {
        #expect(try draft(row(1, first), row(2, second)).warnings.contains("warning:"))
    }

    @Test func topicsForEachKindAreReadTogether() throws {
        func topic(_ name: String, _ orders: [Int], _ more: String) -> TopicSample {
            let lines = orders.map { #"{"order_id":\#($0),"timestamp":"2025-04-01T10:00:00Z",\#(more)}"# }
            return TopicSample(lines: lines.joined(separator: "\n"), topic: name)
        }
        // The cancellation of the third order is read before its payment.
        let draft = try InitialDraft(
            topic("orders.created", [1, 2, 3, 4], #""user_id":7,"total":10.5"#),
            topic("orders.cancelled", [3], #""reason":"x""#),
            topic("payment-failed", [1, 2], #""user_id":7,"amount":10.5"#),
            topic("orders.paid", [1, 3], #""amount":10.5"#))
        #expect(try draft.replay().buyers == ["7": [1, 1050]], "\(draft.draft.text)")
        #expect(try draft.draft.summary(ofInput: 1).contains(/that\s+makes\s+1\s+order/))
    }

    @Test func theWarningAboutCentsNamesEveryAmount() throws {
        let refund = #"{"event_type":"order_refunded","order_id":1,"refund_amount":500,"time":"2025-04-02T10:00:00Z"}"#
        let warnings = try draft(event("order_paid", order: 1, amount: "13673"), refund).warnings
        #expect(
            warnings.contains("{ at: /amount, unit: minor }")
                && warnings.contains("{ at: /refund_amount, unit: minor }"))
        let alone = TopicSample(lines: #"{"order_id":1,"amount":500,"at":"2025-04-02T10:00:00Z"}"#, topic: "refunds")
        #expect(try InitialDraft(alone).warnings.contains("unit: minor"))
    }

    @Test func anonymousSalesAreSkippedOnRequest() throws {
        var draft = try draft(row(1, #""n":1"#), row(2, #""n":1"#).replacing("7", with: "null"))
        #expect(try draft.replay().rejected == 1 && draft.warnings.contains("{ of: nobody }"))
        try draft.answer(["yes", "yes"])
        #expect(try draft.replay().rejected == 0)
    }

    // MARK: Showing and asking

    @Test func theSummaryHasThePathsTheTotalsAndWhatIsLeftOut() throws {
        let draft = try draft(
            event("order_paid", order: 1, amount: "30.00"), event("order_paid", order: 2, amount: "20.00"),
            event("order_paid", order: 3, customer: "c2", amount: "90.00"),
            event("order_refunded", order: 1, amount: "5.00"),
            event("page_view", order: 0, customer: "c3"), event("order_created", order: 4))
        let summary = try draft.draft.summary(ofInput: 0).split(whereSeparator: \.isWhitespace).joined(separator: " ")
        for part in [
            "customer /customer_id", "time /time", "order /order_id", "amount /amount",
            "3 orders and 1 click of 3 customers, for 135.00 EUR after refunds", "A typical order is 25.00 EUR",
            "1 skipped: an order that is not paid yet",
        ] { #expect(summary.contains(part), "\(summary)") }
    }

    @Test func eachOfTheFourCanBeChanged() throws {
        let more = #""payer":"p9","ref":"r5","net_sum":8.25,"booked":"2025-05-01T10:00:00Z""#
        var draft = try draft(row(1, more))
        try draft.answer([
            "customer", "/payer", "time", "booked", "order", "/ref", "amount", "nonsense", "/net_sum", "yes",
        ])
        #expect(try draft.replay().buyers == ["p9": [1, 825]])
        #expect(draft.draft.text.contains("order_id: /ref\n") && draft.draft.text.contains("occurred_at: /booked\n"))
    }

    @Test func aFieldOfARecognisedFormatCanBeChanged() throws {
        var draft = try draft(
            #"{"type":"track","event":"Order Completed","messageId":"m","userId":"u1","timestamp":"2025-04-01T10:00:00Z","properties":{"order_id":"1","total":12.5,"revenue":10.5}}"#
        )
        try draft.answer(["amount", "/properties/revenue", "yes"])
        #expect(try draft.replay().buyers == ["u1": [1, 1050]] && draft.draft.text.contains("format: segment"))
    }

    @Test(arguments: [("lines", 2_550), ("updates", 1_500), ("copies", 1_050)] as [(String, Int64)])
    func repeatedOrdersAreWhatTheUserSays(answer: String, spend: Int64) throws {
        var draft = try draft(row(1, #""note":"""#), row(1, #""note":"""#, total: "15.00"))
        #expect(draft.warnings.contains("same_order: add"))
        try draft.answer([answer, "yes"])
        #expect(try draft.replay().buyers == ["7": [1, spend]])
    }

    @Test(arguments: ["1=skip 2=order", "frobnicated = order, order_paid=skip", "others=ord 1=skip"])
    func oneAnswerCorrectsTheWholeTable(answer: String) throws {
        var draft = try draft(event("order_paid", order: 1), event("frobnicated", order: 2, customer: "c2"))
        try draft.answer(["3=order", "2=sale", "no", answer, "yes"])
        #expect(try draft.replay().buyers == ["c2": [1, 1050]])
        #expect(draft.screen.contains("There is no row or value '3'") && draft.screen.contains("'sale' is not one of"))
    }

    @Test func aBareConfirmationMakesUnpaidOrdersCount() throws {
        let draft = try draft(
            event("OrderCreated", order: 1), #"{"event_type":"OrderPaid","order_id":1}"#,
            event("OrderCreated", order: 2))
        #expect(try draft.replay().buyers == ["c1": [2, 2100]] && draft.warnings.contains("unpaid orders will count"))
    }

    @Test func aDefaultOfZeroIsNoAmount() throws {
        let draft = try draft(event("OrderCreated", order: 1), event("OrderPaid", order: 1, amount: "0"))
        #expect(try draft.replay().buyers == ["c1": [1, 1050]])
    }

    // MARK: Unfinished mappings

    @Test(arguments: [
        #"{"order_id":1,"total":9.5,"who":"x"}"#, #"{"order_id":1,"user_id":7,"pieces":2}"#,
        #"{"id":1,"user_id":7,"total":9.5,"status":3}"#, #"{"a":1}"#, "not JSON", "\0\0\0\0\u{1}\u{2}avro",
    ])
    func anUnfinishedMappingDoesNotStart(record: String) throws {
        let draft = try draft(record)
        #expect(problems(draft).contains("inputs[0].unfinished"), "\(draft.draft.text)")
        #expect(draft.warnings.contains("rfmd does not start with it") && draft.draft.needsMapping)
        _ = try draft.draft.load()
    }

    /// A script may add the registry to the file afterwards.
    @Test func aChosenFormatIsFinishedWithoutItsRegistry() throws {
        var draft = ConfigurationDraft(brokers: "b", topics: ["shop"], zone: "UTC", chosenFormat: "debezium")
        let sample = TopicSample(lines: "\0\0\0\0\u{1}\u{2}avro")
        draft.inputs[0].detection = try FormatDetection(sample, currency: "EUR", zone: "UTC", format: "debezium")
        #expect(!draft.needsMapping && draft.findings[0].contains("schema_registry.url"))
    }

    @Test func aMissingFieldIsAskedFor() throws {
        var draft = try draft(#"{"order_id":1,"total":9.5,"who":"x"}"#)
        try draft.answer(["/who", "yes"])
        #expect(try draft.replay().buyers == ["x": [1, 950]])
    }
}
#endif
