// Replays short stories in which playbooks and warnings meet unpaid orders, old orders, merges and birthdays.
import Foundation
import TestSupport
import Testing

@Suite struct PlaybookStoryTests {
    private let winBack = """
        warnings: [{ name: quiet, when: "recency >= 20", cooldown: 90d }]
        playbooks: [{ name: win_back, trigger: { warning: quiet }, wait: 3d }]

        """
    private let reminder = """
        preset: [four-tier, personas]
        playbooks: [{ name: reminder, trigger: { tag: abandoned_cart }, wait: 3h }]

        """

    private func record(_ type: String, _ date: String, by customer: String = "c", _ more: String = "") -> String {
        #"{"type":"\#(type)","event_id":"\#(type)-\#(date)-\#(customer)","customer_id":"\#(customer)","#
            + #""occurred_at":"2025-\#(date)T12:00:00Z"\#(more)}"#
    }

    private func order(_ date: String, _ status: String = "counts", by customer: String = "c", _ more: String = "")
        -> String
    {
        record(
            "order", date, by: customer,
            #","order_id":"\#(customer)\#(date)","amount":"150","status":"\#(status)"\#(more)"#)
    }

    private func clock(_ date: String) -> String { record("click", date, by: "somebody") }

    private func link(_ date: String, _ id: String, into customer: String = "c") -> String {
        record("merge", date, by: id, #","into":"\#(customer)""#)
    }

    /// Returns the date and the name of each event of these types for one customer, up to the end of 2025.
    private func replay(
        _ yaml: String, _ records: [String], _ type: String = "rfm.action", format: String = "native",
        of customer: String = "c"
    )
        throws -> [String]
    {
        let folder = try TemporaryFolder()
        let (configuration, input) = (folder.url("rfmd.yaml"), folder.url("events.ndjson"))
        try "kafka: { bootstrap: unused }\ninputs: [{ topic: events, format: \(format) }]\n\(yaml)\n"
            .write(to: configuration, atomically: false, encoding: .utf8)
        try records.joined(separator: "\n").write(to: input, atomically: false, encoding: .utf8)
        let run = try Command.run(
            try Repository.binary(), ["replay", "--config", configuration.path, "--until", "2025-12-31", input.path])
        try #require(run.status == 0 && run.errorText.contains(#""rejected":0"#), "\(run.errorText)")
        return try run.outputText.split(separator: "\n").compactMap { line in
            let event = try #require(JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
            let data = try #require(event["data"] as? [String: Any])
            guard data["customer_id"] as? String == customer, (event["type"] as? String)?.hasPrefix(type) == true,
                let time = event["time"] as? String
            else { return nil }
            let names = ["warning", "tag", "to", "reason", "playbook"].compactMap { data[$0] as? String }
            return "\(time.dropFirst(5).prefix(5)) \(names.first ?? "")"
        }
    }

    @Test(arguments: ["01-19", "01-22"])
    func aPendingOrderPostponesTheWinBackUntilItsFateIsKnown(placed: String) throws {
        let yaml = winBack + "preset: metal"
        let start = [order("01-01"), order(placed, "pending"), clock("01-28")]
        #expect(try replay(yaml, start + [order(placed)]) == ["04-24 win_back"], "only the next silence counts")
        #expect(try replay(yaml, start + [order(placed, "gone")]) == ["01-29 win_back"])
        #expect(try replay(yaml, start) == [placed == "01-19" ? "02-19 win_back" : "02-22 win_back"])
    }

    #if SLOW_TESTS
    @Test(arguments: ["jdbc", "debezium, intake: true"]) func aBasketIsNoPendingOrder(format: String) throws {
        func actions(after status: String) throws -> [String] {
            let rows = [(10, #""status":"paid""#), (31, status)].map {
                #"{"id":\#($0),"customer_id":"c","total":"5","created_at":"2025-01-\#($0)T12:00:00Z",\#($1)}"#
            }
            return try replay(winBack, rows, format: format)
        }
        #expect(try actions(after: #""state":"cart","payment_state":"pending""#) == ["02-02 win_back"])
        #expect(try actions(after: #""status":"draft""#) == ["02-02 win_back"])
        #expect(try actions(after: #""status":"pending""#) == ["03-03 win_back"])
    }
    #endif

    @Test func aNewAccountsPendingOrderPostponesTheGuestsWinBack() throws {
        let records = [order("01-01", by: "a@b.org"), order("01-22", "pending", #","also":["a@b.org"]"#)]
        let actions = try replay(winBack + "identity: {}", records, of: "a@b.org")
        #expect(actions == ["02-22 win_back"])
    }

    @Test func anAuthorisedChargeIsAPendingOrder() throws {
        // These are 1 and 22 January.
        let charges = [(1_735_732_800, true), (1_737_547_200, false)].map {
            #"{"type":"charge.succeeded","data":{"object":{"id":"\#($0)","customer":"c","amount":500,"currency":"usd","status":"succeeded","created":\#($0),"captured":\#($1)}}}"#
        }
        #expect(try replay(winBack, charges, format: "stripe") == ["02-22 win_back"])
    }

    @Test(arguments: ["total_canceled", "total_refunded"])
    func aCancelledMagentoOrderMakesACustomerOnlyIfItWasPaid(total: String) throws {
        let order =
            #"{"entity_id":1,"increment_id":"1","state":"canceled","customer_id":"c","grand_total":5,"\#(total)":5,"created_at":"2025-01-01 12:00:00"}"#
        #expect(try replay("", [order], "rfm.tier", format: "magento").isEmpty == (total == "total_canceled"))
    }

    @Test func aPendingOrderWithdrawsAnActionUnlessItWasAwaitedInVain() throws {
        #expect(
            try replay(winBack, [order("01-01"), order("01-25", "pending")]) == ["01-24 win_back", "01-25 ordered"])
        let chain = [order("01-01"), order("01-22", "pending"), order("02-15", "pending"), record("click", "02-24")]
        #expect(try replay(winBack, chain) == ["02-23 win_back"])
        #expect(try replay(winBack, chain + [order("02-15")]) == ["02-23 win_back", "02-24 ordered", "04-24 win_back"])
    }

    @Test(arguments: ["", "visitors: { keep: 30d }"])
    func aFirstCartIsAbandonedOnlyIfItsOrderFails(visitors: String) throws {
        let cart = record("click", "03-03", #","action":"cart""#)
        let (yaml, pending, gone) = (reminder + visitors, order("03-03", "pending"), order("03-03", "gone"))
        #expect(try replay(yaml, [cart, pending]) == [])
        #expect(try replay(yaml, [pending, cart]) == [])
        #expect(try replay(yaml, [cart, order("03-03"), clock("03-05"), gone]) == [])
        #expect(try replay(yaml, [cart, pending, clock("03-05"), gone]) == ["03-05 reminder"])
        let cookie = record("click", "03-03", by: "cookie", #","action":"cart","anonymous":true"#)
        #expect(try replay(yaml + "\nidentity: {}", [cookie, pending, link("03-03", "cookie")]) == [])
    }

    @Test func aCartRuleWithSinceOrderRemindsNobodyWhoOrdered() throws {
        let yaml = """
            actions: [cart]
            tags: [{ name: left, when: 'since("cart") > 1h && since("cart") < 7d && since_order > since("cart")' }]
            playbooks: [{ name: reminder, trigger: { tag: left } }]
            """
        let start = [order("01-01"), record("click", "03-03", #","action":"cart""#)]
        #expect(try replay(yaml, start) == ["03-03 reminder"])
        #expect(try replay(yaml, start + [order("03-03", "pending")]) == [])
        #expect(try replay(yaml, start + [order("03-03"), clock("03-05"), order("03-03", "gone")]) == [])
    }

    @Test(arguments: [["gone"], ["pending"], ["pending", "gone"]])
    func failingRenewalsHoldForTwoHoldsAtMost(statuses: [String]) throws {
        let renewals = ["01-29", "02-26", "03-26", "04-23", "05-21"].flatMap { date in statuses.map { order(date, $0) }
        }
        #expect(
            try replay("", [order("01-01")] + renewals, "rfm.tier") == [
                "01-01 potential", "03-30 ordinary", "04-01 lost",
            ])
    }

    @Test func eachReturnedOrderEndsASilenceButAFailedOneDoesNot() throws {
        let yaml = #"warnings: [{ name: quiet, when: "idle >= 20d", hold: 30d, once_per_silence: true }]"#
        let returns = ["03-01", "07-01"].flatMap { [order($0), order($0, "gone")] }
        let raised = try replay(yaml, [order("01-01")] + returns + [order("10-01", "gone")], "rfm.churn.warning.raised")
        #expect(raised == ["01-21 quiet", "03-31 quiet", "07-31 quiet"])
    }

    @Test func aFailedOrderCreatesNoCustomerButWinsOverAnOlderUpdate() throws {
        let gone = order("01-01", "gone", #","updated_at":"2025-01-03T00:00:00Z""#)
        let paid = order("01-01", "counts", #","updated_at":"2025-01-02T00:00:00Z""#)
        #expect(try replay("", [gone], "rfm") == [])
        #expect(try replay("identity: {}", [order("01-01", "gone", by: "a"), link("01-02", "a")], "rfm") == [])
        #expect(try replay("", [gone, clock("06-01"), paid], "rfm.lifecycle") == ["06-01 prospect"])
    }

    @Test func onlyABuyerIsWonBackUnlessTheLadderReadsOnlyClicks() throws {
        let yaml = "playbooks: [{ name: win_back, trigger: { ladder: tier, to: lost } }]\n"
        let clicks = #"ladders: [{ name: tier, rungs: [{ name: here, when: "idle < 90d" }, { name: lost }] }]"#
        #expect(try replay(yaml, [order("01-01")]) == ["04-01 win_back"])
        #expect(try replay(yaml, [record("click", "01-01")]) == [])
        #expect(try replay(yaml + clicks, [record("click", "01-01")]) == ["04-01 win_back"])
    }

    @Test func aWaitAndACooldownOutliveAChainOfMerges() throws {
        let records = [order("01-01", by: "a"), link("01-22", "a", into: "b"), link("01-23", "b"), order("02-01")]
        #expect(try replay(winBack + "identity: {}", records) == ["01-24 win_back", "04-24 win_back"])
    }

    @Test func twoWaitingIDsGetOneActionAndTheLaterCooldown() throws {
        let records = [order("01-01"), order("01-02", by: "a"), link("01-23", "a"), order("02-01")]
        #expect(try replay(winBack + "identity: {}", records) == ["01-24 win_back", "04-25 win_back"])
    }

    @Test func aRewardOutlivesAFurtherOrderUnlessConfiguredOtherwise() throws {
        let gift = "playbooks:\n- name: gift\n  trigger: { ladder: tier, to: high_value }\n  wait: 2d\n"
        let orders = (1...6).map { order("01-0\($0)") } + [order("01-07", "pending"), order("01-08")]
        #expect(try replay(gift, orders) == ["01-07 gift"])
        #expect(try replay(gift + "  on_order: end", orders) == [])
    }

    @Test(arguments: ["", "identity: {}"])
    func anOldOrderFiresNoTriggerButALatePaymentDoes(identity: String) throws {
        let old = order("01-01", "counts", #","also":["c@example.org"]"#)
        #expect(try replay(winBack + identity, [clock("06-01"), old]) == [])
        let late = [record("click", "01-01"), order("01-01", "pending"), clock("06-01"), old]
        #expect(try replay(winBack + identity, late) == ["06-04 win_back"])
    }

    @Test func aBirthdayBeginsAtLocalMidnightAndOutlivesAnOrder() throws {
        let yaml = """
            time: { zone: Asia/Tokyo }
            attributes: { born: date }
            tags: [{ name: birthday, when: "anniversary(customer.born, 7d, 1d)" }]
            playbooks: [{ name: card, trigger: { tag: birthday }, wait: 2d, on_order: continue }]
            """
        let records = [record("profile", "01-01", #","attributes":{"born":"1992-02-29"}"#), order("02-22")]
        #expect(try replay(yaml, records, "rfm.tag") == ["02-21 birthday", "03-02 birthday"])
        #expect(try replay(yaml, records) == ["02-23 card"])
    }
}
