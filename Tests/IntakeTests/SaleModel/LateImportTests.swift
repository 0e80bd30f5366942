// Tests `rfmd import --send` after a few webhooks of a shop, its payment provider and its tracker.
import Foundation
import Settings
import TestSupport
import Testing
import Worker

@testable import Config

@Suite struct LateImportTests {
    private typealias S = SeveralSources
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func order(_ number: String = "2502", account: Int = 7, charge: String = "ch_000000001") -> String {
        """
        Order Number,Order Status,Order Date,Customer User ID,Email (Billing),Order Total Amount,Currency,Transaction ID
        \(number),processing,\(S.time(0)),\(account),ann@example.org,42.95,EUR,\(charge)
        """
    }

    private func payments(_ rows: String...) -> String {
        "id,Created date (UTC),Amount,Amount Refunded,Currency,Status,Customer ID,Customer Email,Dispute Status\n"
            + rows.joined(separator: "\n")
    }

    /// Delivers the webhooks, and then sends each command's files. The `later` webhooks follow.
    /// Returns the customers who have orders.
    private func buyers(after webhooks: [S.Record], importing commands: [String]..., then later: [S.Record] = []) throws
        -> [String]
    {
        let intake = RestartingIntake(try S(settings: "data: \(folder.url("data").path)\nidentity: {}").configuration)
        let now = Int64(S.start + S.day) * 1_000
        try intake.commit(webhooks.map { ($0.topic, CopiedRecord(value: Array($0.json.utf8))) }, at: now)
        for files in commands {
            try intake.send(files: files.enumerated().map { try folder.write($1, to: "\($0).csv") }, at: now)
        }
        try intake.commit(later.map { ($0.topic, CopiedRecord(value: Array($0.json.utf8))) }, at: now)
        try intake.finishMerges()
        return intake.customers.filter { $0.orders > 0 }.map { "\($0.id) \($0.orders) \($0.spend)" }
    }

    @Test func anOrderTakesThePlaceOfItsChargeAndItsPurchase() throws {
        let webhooks = [S.charge("ch_000000001"), S.tracked()]
        #expect(try buyers(after: webhooks, importing: [order()]) == ["7 1 4295"])
    }

    @Test func anImportPaysAnOrderThatHasTakenBackItsPurchase() throws {
        let webhooks = [S.tracked(total: "42.95"), S.order(status: "on-hold", charge: "")]
        #expect(try buyers(after: webhooks, importing: [order()]) == ["7 1 4295"])
    }

    @Test func anEqualSaleWithAnotherChargeStopsNoImport() throws {
        let renewal = payments("ch_000000002,\(S.time(5)),42.95,0,eur,Paid,cus_1,ann@example.org,")
        #expect(try buyers(after: [S.order(charge: "ch_000000001")], importing: [renewal]) == ["7 2 8590"])
    }

    #if SLOW_TESTS
    @Test func aSaleThatWouldCountTwiceStillStopsTheImport() throws {
        let payment = payments("ch_000000001,\(S.time(5)),42.95,0,eur,Paid,cus_1,ann@example.org,")
        let cases = [
            ([S.order(charge: "")], [payment]),
            ([S.order(charge: "ch_000000001"), S.charge("ch_000000001")], [order("X-1"), payment]),
        ]
        for (webhooks, files) in cases {
            let failure = #expect(throws: (any Error).self) { try buyers(after: webhooks, importing: files) }
            #expect("\(String(describing: failure))".contains("so it would count twice"))
        }
    }
    #endif

    @Test func aStrangersCookieStopsNoImport() throws {
        let purchase = S.tracked(order: "2600")
        let found = try buyers(after: [purchase], importing: [order(account: 0)])
        #expect(found == ["ann@example.org 1 4295", "cookie 1 3800"])
    }

    #if SLOW_TESTS
    @Test(arguments: ["processing", "failed"], ["cus_bo", nil])
    func aSaleGoesToItsBuyerWhoeverHasPaid(status: String, payer: String?) throws {
        let other = "\n2503,processing,\(S.time(60)),8,cy@example.org,5.00,EUR,"
        let orders = order().replacing("processing", with: status) + other
        let charge = S.charge("ch_000000001", customer: payer, email: "bo@example.org")
        let payment = payments("ch_000000001,\(S.time(10)),42.95,0,eur,Paid,\(payer ?? ""),bo@example.org,")
        let expected = ["7 1 4295", "8 1 500"]
        #expect(try buyers(after: [charge], importing: [orders]) == expected)
        #expect(try buyers(after: [charge], importing: [orders], [orders], [payment]) == expected)
        #expect(try buyers(after: [], importing: [payment], [orders], [orders, payment]) == expected)
        #expect(try buyers(after: [], importing: [orders], [payment]) == expected)
        #expect(try buyers(after: [], importing: [orders, payment]) == expected)
    }

    @Test func aLaterWebhookLinksNoImportedStrangerToTheBuyer() throws {
        let payment = payments("ch_000000001,\(S.time(10)),42.95,0,eur,Paid,cus_bo,bo@example.org,")
        let renewal = S.charge("ch_2", number: nil, customer: "cus_bo", email: "bo@example.org", cents: 900)
        let found = try buyers(
            after: [], importing: [order()], [payment], then: [S.order(charge: "ch_000000001"), renewal])
        #expect(found == ["7 1 4295", "cus_bo 1 900"])
    }

    @Test func anOrderReplacesNoPurchaseThatHasItsIDAsANumber() throws {
        let export = """
            Order ID,Order Number,Order Status,Order Date,Customer User ID,Email (Billing),Order Total Amount,Currency
            2502,2490,processing,\(S.time(-9_000)),8,bo@example.org,5.00,EUR
            2514,2502,processing,\(S.time(0)),7,ann@example.org,42.95,EUR
            """
        let unpaid = S.order(2_514, status: "pending", charge: "", updated: 0)
        for webhooks in [[S.tracked()], [S.tracked(), unpaid, S.order(2_514)]] {
            #expect(try buyers(after: webhooks, importing: [export], [export]) == ["7 1 4295", "8 1 500"])
        }
    }

    @Test func anAnonymousPaymentsRefundReachesItsOrder() throws {
        let export = payments(
            "ch_000000001,\(S.time(5)),42.95,10.00,eur,Paid,,,",
            "ch_000000002,\(S.time(6)),9.00,0,eur,Paid,cus_2,bo@example.org,",
            "ch_000000003,\(S.time(7)),5.00,0,eur,Paid,,,")
        let expected = ["7 1 3295", "cus_2 1 900"]
        #expect(try buyers(after: [], importing: [order(), export]) == expected)
        #expect(try buyers(after: [], importing: [export], [order()]) == expected)
        #expect(try buyers(after: [S.order(charge: "ch_000000001")], importing: [export]) == expected)
    }
    #endif
}
