// Replays short histories under the presets, to check that loyal customers raise no false alarms and that only real
// signs of life count. A click or a placed order, even an unpaid one, is a sign of life. A refund is not.
import Foundation
import TestSupport
import Testing

@Suite struct SignsOfLifeTests {
    private func record(_ type: String, _ date: String, order: String? = nil, _ more: String = "") -> String {
        #"{"type":"\#(type)","event_id":"\#(type)-\#(date)","customer_id":"c","order_id":"\#(order ?? date)","#
            + #""occurred_at":"2025-\#(date)T12:00:00Z"\#(more)}"#
    }

    private func purchase(_ date: String) -> String { record("purchase", date, #","amount":"25.00""#) }

    private func wooOrder(_ status: String, customer: Int, hour: Int) -> String {
        #"{"id":5,"parent_id":0,"order_key":"wc_order_5","status":"\#(status)","currency":"USD","total":"70.00","#
            + #""customer_id":\#(customer),"refunds":[],"date_created_gmt":"2025-02-01T08:00:00","#
            + #""date_modified_gmt":"2025-02-01T\#(hour):00:00"}"#
    }

    /// Returns one string per tier change or raised warning, with the date, the customer id, and the name of the new
    /// tier or the warning.
    private func replay(_ records: [String], until: String, preset: String = "four-tier", format: String = "native")
        throws -> [String]
    {
        let folder = try TemporaryFolder()
        let (configuration, input) = (folder.url("rfmd.yaml"), folder.url("events.ndjson"))
        try "kafka: { bootstrap: unused }\ninputs: [{ topic: events, format: \(format) }]\npreset: \(preset)\n"
            .write(to: configuration, atomically: false, encoding: .utf8)
        try records.joined(separator: "\n").write(to: input, atomically: false, encoding: .utf8)
        let run = try Command.run(
            try Repository.binary(), ["replay", "--config", configuration.path, "--until", "2025-\(until)", input.path])
        try #require(run.status == 0, "\(run.errorText)")
        return try run.outputText.split(separator: "\n").compactMap { line in
            let event = try #require(JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
            let data = try #require(event["data"] as? [String: Any])
            let key = ["rfm.tier.changed.v1": "to", "rfm.churn.warning.raised.v1": "warning"][
                event["type"] as? String ?? ""]
            guard let key, let name = data[key] as? String, let time = event["time"] as? String else { return nil }
            return "\(time.dropFirst(5).prefix(5)) \(event["subject"] as? String ?? "") \(name)"
        }
    }

    @Test func aMonthlyBuyerGetsASlippingWarningOnlyAfterMissingAnOrder() throws {
        let visits = ["01-12", "02-12", "03-12", "04-12"].flatMap { [record("click", $0), purchase($0)] }
        #expect(try replay(visits, until: "06-30").filter { $0.hasSuffix("slipping") } == ["05-27 c slipping"])
    }

    @Test func newsletterClicksDoNotRepeatAWarning() throws {
        let clicks = (1...9).map { record("click", "0\($0)-20") }
        let warnings = try replay([purchase("01-02"), purchase("01-09")] + clicks, until: "12-31")
        #expect(warnings.count { $0.hasSuffix("slipping") } == 1)
    }

    @Test func twoOrdersOnOneDayGiveNoPurchaseInterval() throws {
        let records = [
            record("click", "01-02"), purchase("01-02"), purchase("01-02").replacing("01-02\"", with: "again\""),
        ]
        #expect(try replay(records, until: "03-01") == ["01-02 c potential", "02-01 c ordinary"])
    }

    @Test func aBankDebitInStripeIsAPendingOrder() throws {
        func charge(_ status: String, day: Int) -> String {
            let time = 1_735_732_800 + day * 86_400
            return #"{"type":"charge.\#(status)","created":\#(time),"data":{"object":{"id":"ch\#(day)","customer":"c","#
                + #""amount":900,"amount_refunded":0,"captured":true,"currency":"usd","status":"\#(status)","created":\#(time)}}}"#
        }
        let records = [charge("succeeded", day: 0), charge("pending", day: 29)]
        #expect(try replay(records, until: "03-10", format: "stripe") == ["01-01 c potential", "03-01 c ordinary"])
    }

    @Test func aLostCustomerGetsNoSlippingWarning() throws {
        let records = [purchase("01-02"), purchase("01-09"), record("click", "07-01")]
        #expect(try replay(records, until: "12-31").last == "04-09 c lost")
    }

    @Test(arguments: ["four-tier", "adaptive"])
    func anUnpaidOrderHoldsWarningsBackForThirtyDays(preset: String) throws {
        let orders = ["01-01", "01-08", "01-15"].map(purchase)
        let pending = record("order", "01-28", #","status":"pending""#)
        let changes = try replay(orders + [pending], until: "03-10", preset: preset)
        #expect(changes.first { $0.hasSuffix("overdue") } == "02-27 c overdue")
        #expect(changes.dropFirst().allSatisfy { $0.hasPrefix("02-27") })
    }

    @Test(arguments: ["four-tier", "adaptive"])
    func aRefundDoesNotUndoAReactivation(preset: String) throws {
        let orders = ["01-01", "01-08", "01-15", "08-01"].map(purchase)
        let changes = try replay(orders + [record("refund", "08-10", order: "08-01")], until: "08-30", preset: preset)
        #expect(changes.last == "08-01 c potential")
    }

    @Test(arguments: ["four-tier", "adaptive"])
    func aChargebackDoesNotReactivateALostCustomer(preset: String) throws {
        let records = [purchase("01-01"), record("refund", "07-01", order: "01-01")]
        #expect(try replay(records, until: "07-05", preset: preset).last?.hasSuffix("lost") == true)
        #expect(try replay(records.reversed(), until: "08-05", preset: preset).last?.hasSuffix("lost") == true)
    }

    @Test(arguments: ["on-hold", "failed"])
    func anOrderBelongsToTheCustomerNamedAtPayment(unpaid: String) throws {
        let records = [
            wooOrder("pending", customer: 1, hour: 10), wooOrder(unpaid, customer: 1, hour: 11),
            wooOrder("processing", customer: 2, hour: 12), wooOrder("completed", customer: 3, hour: 13),
        ]
        #expect(try replay(records, until: "02-02", format: "woocommerce").last == "02-01 2 potential")
    }
}
