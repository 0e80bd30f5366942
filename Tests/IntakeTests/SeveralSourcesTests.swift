// Tests that a sale counts once and its buyer is one customer, in whichever order its sources report it.
import Config
import Foundation
import Offline
import Rules
import Settings
import Testing
import Worker

@testable import Engine
@testable import Intake

@Suite struct SeveralSourcesTests {
    private typealias S = SeveralSources

    /// Expects the same customers from every order of arrival, and never more than `peak` orders on the way.
    private func expect(
        _ records: [S.Record], _ customers: [String], peak: Int? = nil, _ sources: S = S(), first: [S.Record] = [],
        location: SourceLocation = #_sourceLocation, prepare: (Replayer) -> Void = { _ in }
    ) throws {
        let orders = S.permutations(records).map { first + $0 }
        for (order, result) in zip(orders, try sources.replay(orders, prepare: prepare)) {
            let isRight = result.customers == customers && result.rejected == 0 && result.peak <= peak ?? .max
            try #require(
                isRight, "\(result) from\n\(order.map(\.json).joined(separator: "\n"))", sourceLocation: location)
        }
    }

    private func sources(_ more: String) -> S {
        S(inputs: ["{ topic: shop, format: woocommerce }", "{ topic: stripe, format: stripe, \(more) }"])
    }

    #if SLOW_TESTS
    @Test func threeSourcesReportOneSale() throws {
        let unpaid = S.order(status: "pending", charge: "", updated: 0)
        try expect([unpaid, S.order(), S.charge(), S.tracked(total: "42.95")], ["7 1 4295"], peak: 1)
        try expect([S.order(), S.charge(), S.tracked(), S.charge()], ["7 1 4295"], peak: 1)
        try expect([S.order(), S.charge(), S.tracked(order: "600195", user: "7")], ["7 1 4295"])
        try expect([S.order(), S.tracked(order: "#2502", user: "auth0|ann")], ["7 1 4295"], peak: 1)
    }

    @Test func eitherRecordMayNameTheOther() throws {
        try expect([S.order(), S.charge(number: nil, email: nil, cents: 2_000)], ["7 1 4295"], peak: 1)
        try expect([S.order(charge: ""), S.charge(email: nil)], ["7 1 4295"], peak: 1)
        try expect([S.order(), S.charge(number: nil), S.tracked()], ["7 1 4295"])
        try expect([S.order(customer: 0), S.charge(customer: nil), S.tracked()], ["ann@example.org 1 4295"], peak: 1)
    }
    #endif

    @Test func otherPlatformsNameTheirOrdersToo() throws {
        let magento = S.Record(
            topic: "shop",
            json:
                #"{"entity_id":5,"increment_id":"000000031","state":"processing","customer_id":7,"grand_total":42.95,"order_currency_code":"EUR","payment":{"last_trans_id":"PSP1"},"created_at":"\#(S.time(0))","updated_at":"\#(S.time(9))"}"#
        )
        let adyen = S.Record(
            topic: "pay",
            json:
                #"{"live":"true","notificationItems":[{"NotificationRequestItem":{"eventCode":"AUTHORISATION","success":"true","pspReference":"PSP1","merchantReference":"000000031","amount":{"value":4295,"currency":"EUR"},"eventDate":"\#(S.time(5))","additionalData":{"shopperEmail":"ann@example.org"}}}]}"#
        )
        try expect(
            [magento, adyen], ["7 1 4295"], peak: 1,
            S(inputs: ["{ topic: shop, format: magento }", "{ topic: pay, format: adyen }"]))
        var charge = S.charge(number: "000000031")
        charge.json.replace("order_id", with: "Order #")
        try expect(
            [magento, charge], ["7 1 4295"], peak: 1,
            S(inputs: ["{ topic: shop, format: magento }", "{ topic: stripe, format: stripe }"]))
        func square(_ id: String, _ reference: String) -> S.Record {
            S.Record(
                topic: "pay",
                json:
                    #"{"type":"payment.updated","data":{"object":{"payment":{"id":"\#(id)","reference_id":"\#(reference)","customer_id":"SQ1","buyer_email_address":"ann@example.org","status":"COMPLETED","total_money":{"amount":4295,"currency":"EUR"},"created_at":"\#(S.time(5))","updated_at":"\#(S.time(5))"}}}}"#
            )
        }
        let withSquare = S(inputs: ["{ topic: shop, format: woocommerce }", "{ topic: pay, format: square }"])
        try expect([S.order(charge: ""), square("p1", "2502")], ["7 1 4295"], peak: 1, withSquare)
        try expect([S.order(charge: ""), square("p2", "")], ["7 2 8590"], withSquare)
    }

    @Test func aShopifyRefundIsALowerAmount() throws {
        func order(_ total: String, updated: Int) -> S.Record {
            S.Record(
                topic: "shop",
                json:
                    ##"{"id":5830114402561,"name":"#2502","financial_status":"paid","customer":{"id":7},"current_total_price":"\##(total)","currency":"EUR","created_at":"\##(S.time(0))","updated_at":"\##(S.time(updated))"}"##
            )
        }
        try expect(
            [order("32.95", updated: 900), S.tracked(), S.tracked("Order Refunded", total: "10", at: 950)],
            ["7 1 3295"],
            peak: 1, S(inputs: ["{ topic: shop, format: shopify }", "{ topic: web, format: segment }"]),
            first: [order("42.95", updated: 1)])
    }

    #if SLOW_TESTS
    @Test func aRefundCountsOnceWhoeverReportsIt() throws {
        let (byShop, byStripe) = (S.order(refunded: "10.00", updated: 900), S.charge(refunded: 1_000, at: 905))
        let byTracker = S.tracked("Order Refunded", total: "10", at: 910)
        try expect([S.order(), byShop, byStripe, byTracker], ["7 1 3295"], peak: 1)
        try expect([S.charge(), byShop, S.tracked()], ["7 1 3295"], peak: 1)
        try expect([S.order(), S.order(status: "completed", updated: 2_000), byStripe], ["7 1 3295"], peak: 1)
        try expect([S.order(), S.tracked(), byTracker, byTracker], ["7 1 3295"], peak: 1)
        try expect([S.order(), S.tracked(), S.tracked("Order Cancelled", total: "null", at: 910)], ["7 0 0"])
    }

    @Test func aLostDisputeOutlastsTheShopsUpdates() throws {
        let (dispute, later) = (S.lostDispute(at: 5_000), S.order(status: "completed", updated: 9_000))
        try expect([S.order(), dispute, later, dispute], ["7 0 0"], first: [S.charge()])
        // The order shows whose the charge is, even if the charge is missing or anonymous.
        try expect([dispute, later], ["7 0 0"], first: [S.order()])
        try expect([dispute, later], ["7 0 0"], first: [S.charge(customer: nil, email: nil), S.order()])
    }
    #endif

    @Test func theLatestRecordOfADisputeDecides() throws {
        var won = S.lostDispute(at: 6_000)
        won.json = won.json.replacing("lost", with: "won")
        let records = [S.lostDispute(at: 5_000), S.lostDispute(at: 7_000), won]
        try expect(records, ["7 0 0"], first: [S.order(), S.charge()])
    }

    @Test(arguments: ["Order", "OrderIdentity"]) func aGlobalIDNamesItsOrder(type: String) throws {
        let id = "gid://shopify/\(type)/600195"
        try expect([S.order(), S.tracked(order: id)], ["7 1 4295"], peak: 1)
        try expect([S.order(), S.tracked(order: id), S.tracked(order: "600195", at: 16)], ["7 1 4295"])
        try expect([S.order(charge: ""), S.charge(number: id)], ["7 1 4295"], peak: 1)
    }

    @Test func aTrackersTotalIsRounded() throws {
        let refund = S.tracked("Order Refunded", total: "1.1781", at: 900)
        for total in ["13.0781", "13.078099999999999", "13.078", #""13.0781""#] {
            try expect([refund], ["cookie 1 1190"], first: [S.tracked(total: total)])
        }
        #expect(try S().replay([[S.tracked(total: #""1.299""#)]]).first?.rejected == 1)
    }

    @Test func aPaymentCountsWhileItsOrderIsMissing() throws {
        let earlier = S.order(1, number: "1", total: "5.00", charge: "")
        try expect([earlier, S.charge(), S.tracked(total: "42.95")], ["7 2 4795"], peak: 2)
        try expect([S.order(status: "failed", charge: "", updated: 5), S.charge()], ["7 1 4295"])
        try expect([S.order(status: "cancelled", updated: 500), S.charge()], ["7 1 500"], first: [earlier])
        try expect([S.charge()], ["cus_1 1 4295"], S(inputs: ["{ topic: stripe, format: stripe }"]))
    }

    #if SLOW_TESTS
    @Test func aTrackerCannotPayAnOrder() throws {
        let (earlier, unpaid) = (
            S.order(1, number: "1", total: "5.00", charge: ""), S.order(status: "on-hold", charge: "", updated: 1)
        )
        try expect([S.tracked()], [], first: [unpaid])
        let withoutIdentity = S(settings: "", inputs: [S().inputs[0], "{ topic: web, format: segment, intake: true }"])
        for sources in [S(), withoutIdentity] {
            try expect([unpaid, S.tracked(user: "7"), unpaid], ["7 1 500"], sources, first: [earlier])
            try expect([unpaid, S.tracked(user: "7"), S.order()], ["7 2 4795"], peak: 2, sources, first: [earlier])
        }
        try expect([unpaid], ["7 0 0"], first: [S.tracked()])
        try expect([unpaid, S.tracked(), earlier], ["7 1 500"])
        let asGuest = S.order(1, number: "1", customer: 0, total: "5.00", charge: "")
        try expect([unpaid], ["7 1 500"], first: [asGuest, S.tracked()])
        try expect([unpaid, S.tracked(), S.charge()], ["7 1 4295"], peak: 1)
    }

    @Test func anAnonymousChargeKeepsItsRefundsForItsOrder() throws {
        let (anonymous, dispute) = (S.charge(customer: nil, email: nil), S.lostDispute(cents: 1_000, at: 5_000))
        let refunded = S.charge(customer: nil, email: nil, refunded: 1_000, at: 905)
        for sources in [S(), S(settings: "")] {
            try expect([dispute, refunded], [], sources, first: [anonymous])
            for order in [S.order(), S.order(charge: "")] {
                try expect([order, dispute], ["7 1 3295"], peak: 1, sources, first: [anonymous])
                try expect([order, anonymous, refunded], ["7 1 3295"], peak: 1, sources)
            }
        }
        try expect([anonymous, S.tracked(user: "7", total: "42.95")], ["7 1 4295"], peak: 1)
    }
    #endif

    @Test(arguments: [("failed", "42.95", "7 2 4795"), ("cancelled", "0", "7 1 500")])
    func theStatusTellsAFailureFromACancellation(status: String, total: String, customer: String) throws {
        let shop = "{ topic: shop, format: woocommerce, events: [{ type: order, fields: { amount: /total } }] }"
        try expect(
            [S.order(), S.order(total: total, status: status, updated: 200), S.charge()], [customer],
            S(inputs: [shop, S().inputs[1]]), first: [S.order(1, number: "1", total: "5.00", charge: "")])
    }

    /// A win-back waits while a payment is on its way, so the removal of the purchase must not cancel the order.
    @Test(arguments: [nil, "7"]) func anOrderThatTakesBackItsPurchaseIsStillAwaited(user: String?) throws {
        func isAwaited(after records: [S.Record]) throws -> Bool {
            var replayed: Engine?
            _ = try S().replay([records]) { replayed = $0.engine }
            let engine = try #require(replayed)
            return engine.uncountedOrders(engine.table.row(0), after: .min).pending != nil
        }
        let earlier = S.order(1, number: "1", total: "5.00", charge: "", placed: -30)
        let records = [earlier, S.tracked(user: user), S.order(status: "on-hold", charge: "", updated: 1)]
        #expect(try isAwaited(after: records))
        #expect(try !isAwaited(after: records + [S.order(status: "cancelled", charge: "", updated: 900)]))
    }

    @Test func aFailedOrderOutweighsNoPayment() throws {
        let earlier = S.order(1, number: "1", total: "5.00", charge: "")
        let updates = [5, 200].map { S.order(status: "failed", charge: "", updated: $0) }
        try expect(updates + [S.charge()], ["7 2 4795"], first: [earlier])
        try expect([S.order(), updates[1], S.charge()], ["7 2 4795"], first: [earlier])
    }

    #if SLOW_TESTS
    @Test func aSubscriberIsTheAccountWithTheirAddress() throws {
        let renewal = S.charge("ch_2", number: nil, email: nil, cents: 900)
        let order = S.order(charge: "")
        // Only with an attribute is a customer's record an event, which a replay sorts. Otherwise it comes first.
        let attribute = "attributes: { email: contact }\n"
        let sorted = S(settings: attribute + "identity: {}")
        for settings in ["identity: {}", sorted.settings, attribute + "identity: { link_accounts: false }"] {
            try expect([order, S.payer(), renewal], ["7 2 5195"], S(settings: settings))
        }
        try expect([S.payer(), renewal], ["cus_1 1 900"])
        try expect([S.payer(), S.payer("cus_2"), renewal], ["7 2 5195"], sorted, first: [order])
        try expect([S.payer(), renewal], ["ann@example.org 2 5195"], sorted, first: [S.order(customer: 0, charge: "")])
        let other = S.order(2, number: "2", customer: 8, total: "5.00", charge: "")
        try expect([other, S.payer(), renewal], ["7 2 5195", "8 1 500"], sorted, first: [order])
        try expect([other, renewal], ["7 2 5195", "8 1 500"], sorted, first: [S.payer(), order])
    }
    #endif

    @Test(arguments: [[], ["{ topic: shop.events }"]])
    func twoSubscribersOfAShopWithOnlyStripeStayApart(unused: [String]) throws {
        try expect(
            [S.charge(), S.charge("ch_2", customer: "cus_2")], ["cus_1 1 4295", "cus_2 1 4295"],
            S(inputs: unused + ["{ topic: stripe, format: stripe }"]))
    }

    @Test func accountsThatLookLikePayersStayApart() throws {
        let orders = [1, 2].map { (id: Int) -> S.Record in
            var order = S.order(id, number: "\(id)", charge: "")
            order.json.replace(#""customer_id":7"#, with: #""customer_id":"cus_0\#(id)""#)
            return order
        }
        try expect(orders, ["cus_01 1 4295", "cus_02 1 4295"])
    }

    @Test func aNumberAloneProvesNothing() throws {
        let stranger = S.charge("ch_9", customer: "cus_9", email: "bo@example.org")
        try expect([S.order(), stranger], ["7 1 4295", "cus_9 1 4295"])
        // This order's id is the other's number.
        let older = S.order(2_502, number: "1800", customer: 8, email: "bo@example.org", charge: "")
        try expect([older, S.order(), S.charge()], ["7 1 4295", "8 1 4295"], peak: 2)
    }

    #if SLOW_TESTS
    @Test func aFurtherChargeWithTheOrdersNumberIsASaleOfItsOwn() throws {
        let extra = S.charge("ch_2", cents: 900, created: 20 * S.day)
        try expect([S.order(), S.charge(), extra], ["7 2 5195"])
        var renewal = S.charge("ch_2", number: "wc_order_shop600195", created: 30 * S.day)
        renewal.json.replace("order_id", with: "order_key")
        try expect([S.order(), S.charge(), renewal], ["7 2 8590"])
        // The order names no charge, but has been paid in full.
        try expect([extra], ["7 2 5195"], first: [S.order(charge: ""), S.charge()])
        // The buyer was charged twice, and rfmd has not seen the charge that the order names.
        try expect([S.order(), S.charge("ch_2", refunded: 4_295, at: 900)], ["7 1 4295"])
    }
    #endif

    @Test func aTopUpBelongsToTheOrderThatWasRaised() throws {
        let (topUp, raised) = (S.charge("ch_2", cents: 1_000, created: 600), S.order(total: "52.95", updated: 700))
        let paid = [S.order(), S.charge()]
        try expect([topUp, raised], ["7 1 5295"], first: paid)
        try expect([topUp, raised, S.charge()], ["7 1 5295"])
        try expect([topUp], ["7 1 5295"], S(settings: ""), first: paid + [raised])
        let refund = S.charge("ch_2", cents: 1_000, refunded: 400, created: 600, at: 900)
        try expect([raised, refund], ["7 1 4895"], first: paid + [topUp])
        // The order has room for only one of two further charges, unless it is raised by both.
        let second = S.charge("ch_3", cents: 1_000, created: 650)
        try expect([topUp, second, raised], ["7 2 6295"], first: paid)
        try expect([topUp, second, S.order(total: "62.95", updated: 700)], ["7 1 6295"], first: paid)
        let stranger = S.charge("ch_9", customer: "cus_9", email: "bo@example.org", cents: 900)
        try expect([stranger, raised], ["7 1 5295", "cus_9 1 900"], first: paid)
    }

    @Test func aTrackersNumberReplacesNoOrderWithThatID() throws {
        let older = [S.order(2_502, number: "1800", total: "5.00", charge: ""), S.tracked(order: "1800", total: "5")]
        try expect([S.order(), S.tracked(), S.charge()], ["7 2 4795"], peak: 2, first: older)
        try expect(older, ["7 2 4795"], peak: 2, first: [S.tracked(), S.order()])
    }

    @Test func aTrackersNumberLinksNoStrangerWhoseOrderHasThatID() throws {
        let stranger = S.order(2_502, number: "2500", customer: 8, email: "bo@example.org", total: "40.00", charge: "")
        try expect([stranger, S.tracked(), S.charge()], ["8 1 4000", "cus_1 1 4295"], peak: 2)
    }

    @Test func theTimesShowWhetherATrackerMeansAnIDOrANumber() throws {
        // The number 1305 is 26 orders away.
        let byID = [S.order(1_305, number: "1279", total: "19.00"), S.tracked(order: "1305", total: "14.50")]
        try expect(byID, ["7 1 1900"], peak: 1)
        let later = S.order(1_018, number: "1015", customer: 8, email: "bo@example.org", placed: 9_000, updated: 9_020)
        try expect([later, S.tracked(order: "1015")], ["8 1 4295", "cookie 1 3800"])
        let itsCharge = S.charge(number: "1015", email: "bo@example.org", created: 9_010)
        try expect([later, itsCharge, S.tracked(order: "1015")], ["8 1 4295", "cookie 1 3800"])
    }

    @Test func aTrackersRefundThatFitsTwoOrdersIsLeftToTheShop() throws {
        let orders = [
            S.order(1_305, number: "1279"),
            S.order(1_331, number: "1305", customer: 8, email: "bo@example.org", charge: "ch_2"),
        ]
        for (user, ann) in [(nil, "7 1 4295"), ("7", "7 1 3295")] {
            let refund = S.tracked("Order Refunded", order: "1305", user: user, total: "10", at: 900)
            try expect([refund], [ann, "8 1 4295"], first: orders)
        }
    }

    @Test func aPurchaseTiesNoChargeToTheOrderWhoseIDIsItsNumber() throws {
        let earlier = S.order(2_502, number: "2501", total: "19.00", charge: "ch_0")
        try expect([earlier, S.charge(), S.tracked(user: "7", total: "42.95")], ["7 2 6195"])
    }

    @Test func twoShopsMayUseTheSameNumbers() throws {
        let shops = ["de", "fr"].map { "{ topic: \($0), format: woocommerce, shop: \($0), prefix: \($0)- }" }
        let records = [
            S.order(charge: "", topic: "de"), S.charge(),
            S.order(email: "bo@example.org", charge: "ch_2", topic: "fr"),
            S.charge("ch_2", customer: "cus_2", email: "bo@example.org"),
        ]
        try expect(
            records, ["de-7 1 4295", "fr-7 1 4295"], peak: 2, S(inputs: shops + ["{ topic: stripe, format: stripe }"]))
    }

    @Test func withoutIdentityTheSaleMovesToTheShopsCustomer() throws {
        let plain = S(settings: "")
        try expect([S.order()], ["7 1 4295", "cus_1 0 0"], plain, first: [S.charge()])
        try expect([S.charge(), S.charge(refunded: 1_000, at: 905)], ["7 1 3295"], plain, first: [S.order()])
    }

    #if SLOW_TESTS
    @Test func whoeverPaysForAnothersOrderStaysThemselves() throws {
        let bo = "bo@example.org"
        let (unpaid, paid) = (S.order(status: "pending", charge: "", updated: 0), S.order())
        let asGuest = S.order(1, number: "1", customer: 0, email: bo, total: "5.00", charge: "")
        let byAddress = S.charge(customer: nil, email: bo)
        try expect([unpaid, paid, byAddress], ["7 1 4295", "\(bo) 1 500"], peak: 2, first: [asGuest])
        let renewal = S.charge("ch_0", number: nil, customer: "cus_bo", email: bo, cents: 900)
        let byID = S.charge(customer: "cus_bo", email: bo)
        try expect([unpaid, paid, byID], ["7 1 4295", "cus_bo 1 900"], peak: 2, first: [renewal])
        // Bo has not bought anything when he pays.
        try expect([asGuest], ["7 1 4295", "\(bo) 1 500"], first: [paid, byAddress])
        try expect([asGuest], ["7 1 4295", "\(bo) 1 500"], first: [byAddress, paid])
    }
    #endif

    @Test func aTrackersAccountTakesNoGuestsOrder() throws {
        let own = S.order(1, number: "1", customer: 8, email: "cy@example.org", total: "5.00", charge: "")
        try expect(
            [S.order(customer: 0), S.charge(customer: nil), S.tracked(user: "8")],
            ["8 1 500", "ann@example.org 1 4295"], peak: 2, first: [own])
    }

    @Test func anOrderThatMovesJoinsNoAccounts() throws {
        let moved = S.order(customer: 8, email: "bo@example.org", updated: 900)
        try expect(
            [moved, S.charge(refunded: 1_000, at: 950)], ["7 0 0", "8 1 3295"], first: [S.charge(), S.order()])
    }

    @Test func anErasedBuyersSaleStaysErased() throws {
        let request = S.Record(topic: "web", json: #"{"type":"delete","userId":"7","timestamp":"\#(S.time(800))"}"#)
        let late = S.charge(customer: "cus_2", email: nil, refunded: 1_000, at: 905)
        try expect([late], [], S(settings: "identity: {}\nerasure: {}"), first: [S.order(), request])
    }

    #if SLOW_TESTS
    @Test func theSettingDecidesWhatRecordsOnlySuggest() throws {
        let records = [S.order(charge: ""), S.charge(number: nil), S.charge("ch_2", number: nil, cents: 900)]
        try expect(records, ["7 3 9490"])
        #expect(try S().replay(S.permutations(records)).allSatisfy { $0.suspected == ["ch_1"] })
        try expect(records, ["7 2 5195"], peak: 2, sources("overlap: likely"))
        try expect(records + [S.charge("ch_3", number: nil)], ["7 3 9490"], sources("overlap: likely"))
        try expect(records, ["7 1 4295"], peak: 1, sources("overlap: all"))
        try expect([S.order(), S.charge()], ["7 1 4295", "cus_1 1 4295"], sources("overlap: none"))
        #expect(throws: SettingsProblems.self) {
            try S(inputs: ["{ topic: stripe, format: stripe, overlap: all }"]).configuration
        }
    }
    #endif

    /// The import is a native event here, and `register` stores what `rfmd import --send` would.
    @Test func anOrderKeepsTheNumberUnderWhichItWasImported() throws {
        let imported = S.Record(
            topic: "history",
            json:
                #"{"type":"order","event_id":"e","order_id":"2502","customer_id":"7","amount":"42.95","status":"counts","occurred_at":"\#(S.time(0))","updated_at":"\#(S.time(30))"}"#
        )
        func register(_ replayer: Replayer) {
            var report = SaleReport(role: .shop, shop: "", id: "2502", occurredAt: Int64(S.start) * 1_000)
            (report.numbers, report.currency, report.amount, report.isImported) = (["2502"], "EUR", 4_295, true)
            replayer.owners.sales?.add(report) { _ in false }
            Array("2502".utf8).withUnsafeBytes { order in
                Array("7".utf8).withUnsafeBytes { replayer.owners.remember(owner: $0, of: order, source: "") }
            }
        }
        // Like the topic that an import writes to, this input adds no report of its own.
        let shop = S(inputs: ["{ topic: shop, format: woocommerce }", "{ topic: history, overlap: none }"])
        let updates = [S.order(status: "completed", updated: 100), S.order(refunded: "10.00", updated: 900)]
        try expect(updates, ["7 1 3295"], peak: 1, shop, first: [imported], prepare: register)
        let sameID = S.order(2_502, number: "1800", total: "5.00", charge: "")
        try expect([sameID], ["7 2 3795"], shop, first: [imported, updates[1]], prepare: register)
    }

    @Test(arguments: ["", "identity: {}"]) func aNewOrderReplacesNoOlderOneWhoseIDIsItsNumber(settings: String) throws {
        let older = S.order(1_005, number: "1005", total: "50.00", charge: "", updated: 61 * S.day)
        let newer = S.order(3_000, number: "1005", total: "20.00", charge: "", placed: 60 * S.day, updated: 62 * S.day)
        try expect([older, newer], ["7 2 7000"], S(settings: settings, inputs: [S().inputs[0]]))
    }

    /// The charge counted while Stripe was the only source, so the intake has stored only its owner.
    @Test func anOrderReplacesAChargeFromBeforeTheShopWasAdded() throws {
        let charge = S.Record(
            topic: "history",
            json:
                #"{"type":"order","event_id":"e","order_id":"ch_1","customer_id":"cus_1","amount":"42.95","status":"counts","occurred_at":"\#(S.time(10))","updated_at":"\#(S.time(10))"}"#
        )
        let sources = S(inputs: S().inputs + ["{ topic: history, overlap: none }"])
        try expect([S.order()], ["7 1 4295"], peak: 1, sources, first: [charge]) { replayer in
            Array("ch_1".utf8).withUnsafeBytes { order in
                Array("cus_1".utf8).withUnsafeBytes { replayer.owners.remember(owner: $0, of: order, source: "stripe") }
            }
        }
    }

    @Test func aPayerWithOrdersOfTheirOwnIsNoBuyerWithoutAnAddress() throws {
        let own = S.charge("ch_0", number: nil, customer: "cus_bo", email: "bo@example.org", cents: 900)
        let records = [S.order(email: ""), S.charge(customer: "cus_bo", email: "bo@example.org")]
        try expect(records, ["7 1 4295", "cus_bo 1 900"], first: [own])
        try expect(records, ["7 1 4295"], peak: 1)
    }

    private var erasure: S.Record {
        S.Record(topic: "web", json: #"{"type":"delete","userId":"7","timestamp":"\#(S.time(800))"}"#)
    }

    @Test(arguments: ["identity: {}", ""]) func anErasureReachesTheBuyersOwnPayer(identity: String) throws {
        for sale in S.permutations([S.charge(), S.order(), S.charge("ch_2", number: nil, cents: 900)]) {
            try expect([erasure], [], S(settings: "\(identity)\nerasure: {}"), first: sale)
        }
        try expect([erasure], [], S(settings: "\(identity)\nerasure: {}"), first: [S.charge(), S.order()])
    }

    @Test func withoutIdentityAnErasureLeavesAPayerWhoMayBeAStranger() throws {
        let (sources, sale, bo) = (S(settings: "erasure: {}"), [S.charge(), S.order()], "bo@example.org")
        try expect([erasure], ["cus_1 0 0"], sources, first: [S.charge(email: bo), S.order()])
        for address in [bo, nil] {
            let own = S.charge("ch_2", number: nil, email: address, cents: 900)
            try expect([erasure], ["cus_1 1 900"], sources, first: sale + [own])
        }
        // The account is a clerk's, who orders for several people.
        try expect([erasure], ["cus_1 0 0"], sources, first: sale + [S.order(2, number: "2", email: bo, charge: "")])
        let partners = [S.order(2, number: "2", customer: 8, charge: "ch_2"), S.charge("ch_2", number: "2")]
        try expect([erasure], ["8 1 4295", "cus_1 0 0"], sources, first: sale + partners)
    }

    @Test func aSingleSourceKeepsNoSaleInMemory() throws {
        var ledger: SaleLedger?
        let orders = [S.order(1, number: "1", charge: "ch_2"), S.order()]
        try expect([], ["7 2 8590"], S(inputs: [S().inputs[0]]), first: orders) { ledger = $0.owners.sales }
        #expect(ledger?.isEmpty == true)
    }

    @Test(arguments: [false, true]) func aNotedOrderIsLoadedOnlyIfItIsNeeded(isNeeded: Bool) throws {
        var order = SaleReport(role: .shop, shop: "s", id: "600195", occurredAt: 5)
        order.numbers = ["2502"]
        let (ledger, restarted) = (SaleLedger(), SaleLedger())
        ledger.note(order)
        let (key, value) = try #require(ledger.takeChanges().first)
        restarted.loadsNotes = isNeeded
        restarted.load(value, as: key, isExpired: true)
        restarted.load(value, as: key)
        #expect(ledger.isEmpty && restarted.takeChanges().isEmpty)
        #expect(restarted.sales(named: "2502").map(\.orderID) == (isNeeded ? ["600195"] : []))
    }

    @Test func aSaleSurvivesItsStoredForm() throws {
        var report = SaleReport(role: .payments, shop: "a/b", id: "de-ch_1", occurredAt: 5)
        (report.ownID, report.numbers, report.references, report.returned) = ("ch_1", ["1", "小满"], ["pi_1"], 3)
        (report.liveTime, report.isAnonymous, report.hasFailed, report.hasRepeatBuyer) = (4, true, true, true)
        report.changes = [.init(key: 1, time: 6), .init(key: 2, time: 6, refund: 9, otherTimes: [5, 8])]
        let ledger = SaleLedger()
        let sale = ledger.add(report) { _ in false }.sale
        let restarted = SaleLedger()
        for change in ledger.takeChanges() { restarted.load(change.value, as: change.key) }
        #expect(sale.reports == [report] && restarted.sales(named: "小满") == [sale] && restarted.takeChanges().isEmpty)
        for length in 0..<20 { #expect(Sale(key: 1, encoded: Array(sale.encoded.prefix(length))) == nil) }
        restarted.load(sale.encoded, as: sale.key, isExpired: true)
        #expect(restarted.sales(named: "pi_1").isEmpty && restarted.takeChanges().map(\.value) == [nil])
    }
}
