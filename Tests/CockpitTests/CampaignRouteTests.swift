// Tests the routes that create, export, change and delete campaigns. rfmd selects the recipients of a one-off campaign,
// whereas those of an external campaign are uploaded. A campaign's holdout is the control group that is not contacted.
import Analysis
import Codec
import Foundation
import History
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct CampaignRouteTests {
    private let shop: CampaignShop
    private let sentAt = CampaignShop.time(daysAgo: 40)

    init() throws {
        let orders: TestShop.Orders = ["c7": [(35, 10), (0, 1)], "c8": [(20, 20)], "客7": [(3, 30)], "old": [(90, 1)]]
        shop = try CampaignShop(try TestShop(orders, ladders: []))
    }

    private func exportedIDs(_ shop: CampaignShop, _ name: String) -> [String] {
        let lines = shop.send("GET /v1/campaigns/\(name)/recipients").text.split(whereSeparator: \.isNewline)
        return lines.dropFirst().map { String($0.prefix { $0 != "," }) }
    }

    /// Customers are hashed into buckets from 0 to 9999, with the campaign's name as the salt. The three selected
    /// customers land in buckets 2351, 6307 and 3564, so a holdout of 30% contains only the first.
    @Test func aOneOffCampaignExportsOnlyItsRecipients() throws {
        let parameters = ["name": "win_back", "holdout": "0.3", "where": "recency < 50", "days": "7", "cost": "0.5"]
        #expect(
            shop.send("POST /v1/campaigns", parameters).text
                == #"{"name":"win_back","recipients":2,"held_out":1,"left_out":0}"#)
        #expect(exportedIDs(shop, "win_back") == ["c8", "客7"])
        #expect(shop.send("POST /v1/campaigns", parameters).status == 409)
        let upload = #"{"recipients":[["x",null,\#(sentAt)]]}"#
        #expect(shop.send("POST /v1/campaigns/win_back/recipients", body: upload).status == 409)
        try shop.record(CampaignShop.feedback("win_back", "old", .sent, daysAgo: 0))

        let campaign = try shop.campaign()
        #expect(campaign.kind == .oneOff && campaign.window == 7 * TestShop.day)
        #expect(campaign.groups.mapValues(\.entered) == ["action": 2, "holdout": 1])
        #expect(campaign.shares["holdout"] == 0.3 && campaign.economics.defaultCosts.perCustomer == 50)
        // The campaign starts 1 ms after the shard's clock, so the order that c7 has just placed is not an outcome.
        #expect(campaign.firstEntryAt == TestShop.now + 1)
    }

    @Test func aOneOffCampaignKeepsItsSelectionWithoutTheSearchText() throws {
        let parameters = ["name": "spring", "holdout": "0", "where": "recency < 50", "q": "c8"]
        #expect(shop.send("POST /v1/campaigns", parameters).status == 200)
        #expect(try shop.listed().first?["selection"] as? [String: String] == ["where": "recency < 50", "q": ""])
    }

    @Test func customersWhoRefusedConsentAreNeitherSelectedNorExported() throws {
        var version = NamedShop.version
        version.contact.consent = nil
        let named = try CampaignShop(try NamedShop.make(version))
        #expect(
            named.send("POST /v1/campaigns", ["name": "all", "holdout": "0"]).text
                == #"{"name":"all","recipients":2,"held_out":0,"left_out":2}"#)
        let members = ["007", "bo"].map { CampaignShop.member($0, "action", daysAgo: 60) }
        let earlier = CampaignRecord(name: "earlier", kind: .oneOff, window: TestShop.day)
        #expect(try named.recorder.store.add(members, to: earlier, CampaignChanges()) == 2)
        #expect(exportedIDs(named, "earlier") == ["bo"])

        (version.contact.consent, version.contact.requiresConsent) = ("marketing", true)
        let strict = try CampaignShop(try NamedShop.make(version))
        #expect(strict.send("POST /v1/campaigns", ["name": "all", "holdout": "0"]).status == 200)
        #expect(exportedIDs(strict, "all") == ["007"])
    }

    @Test func theFollowUpListCanBecomeACampaign() throws {
        var version = NamedShop.version
        version.contact.consent = nil
        let named = try CampaignShop(try NamedShop.make(version))
        let parameters = ["name": "calls", "holdout": "0", "list": "follow-up"]
        #expect(named.send("POST /v1/campaigns", parameters).status == 200)
        #expect(exportedIDs(named, "calls") == ["bo"])
    }

    @Test func theFileForAMailToolHasOnlyContactsAndConsents() throws {
        let shop = try CampaignShop(NamedShop.make())
        #expect(shop.send("POST /v1/campaigns", ["name": "a", "holdout": "0", "q": "007"]).status == 200)
        let file = shop.send("GET /v1/campaigns/a/recipients", ["columns": "mail"]).text
        #expect(file == "\u{FEFF}customer_id,email,name,marketing,sms\r\n007,marker@x.org,Zoë Marker,true,false\r\n")
        #expect(shop.send("GET /v1/campaigns/a/recipients").text.contains("spend_total"))
        #expect(shop.send("GET /v1/campaigns/a/recipients", ["columns": "few"]).status == 400)
    }

    @Test func anUploadIsIdempotentAndANewWindowIsMeasuredAgain() throws {
        let path = "/v1/campaigns/春/a b"
        let body = #"{"recipients":[["c7","",\#(sentAt)],["c8",null,\#(sentAt)],["x","holdout",\#(sentAt)]]}"#
        func spend() throws -> Double? { try shop.campaign("春/a b").groups["action"]?.outcomes[""]?.spend }
        #expect(shop.send("POST \(path)/recipients", body: body).text.contains(#""added":3,"known":2,"#))
        #expect(shop.send("POST \(path)/recipients", body: body).text.contains(#""added":0,"#))
        #expect(try spend() == 3_000)
        #expect(shop.send("POST \(path)/recipients", ["days": "10", "margin": "0.4"]).status == 200)
        #expect(try spend() == 1_000)
        #expect(try shop.listed().map { $0.number("margin") } == [0.4])
        #expect(shop.send("GET \(path)/recipients").status == 404)

        #expect(shop.send("DELETE \(path)").status == 204)
        #expect(try shop.listed().isEmpty)
        #expect(shop.send("DELETE \(path)").status == 404)
        #expect(shop.send("POST \(path)/recipients", ["days": "10"]).status == 404)
    }

    @Test func aNewWindowIsRefusedIfItWouldLoseTheResults() throws {
        let body = #"{"recipients":[["c7",null,\#(CampaignShop.time(daysAgo: 300))]]}"#
        #expect(shop.send("POST /v1/campaigns/old/recipients", body: body).status == 200)
        let measured = try shop.campaign("old").groups["action"]?.outcomes
        #expect(measured?[""]?.customers == 1)
        #expect(shop.send("POST /v1/campaigns/old/recipients", ["days": "200"]).status == 409)
        #expect(try shop.campaign("old").groups["action"]?.outcomes == measured)
    }

    @Test func aCustomerWithoutOrdersIsNotMeasuredBeyondTheRetention() throws {
        let body = #"{"recipients":[["nobody","holdout",\#(CampaignShop.time(daysAgo: 500))]]}"#
        #expect(shop.send("POST /v1/campaigns/older/recipients", body: body).status == 200)
        #expect(try shop.listed().map { $0.number("unmeasurable") } == [1])
    }

    @Test(arguments: [
        ("name", ""), ("name", ".."), ("holdout", "1"), ("holdout", "nan"), ("days", "0"), ("days", "366"),
        ("margin", "40"), ("cost", "-1"), ("cost_per_order", "ten"), ("reason", "falling"), ("list", "other"),
    ])
    func anInvalidParameterIsNamed(name: String, value: String) throws {
        let response = shop.send("POST /v1/campaigns", ["name": "a"].merging([name: value]) { $1 })
        #expect(response.status == 400 && response.text.contains(#""parameter":"\#(name)""#))
        #expect(!shop.recorder.store.exists)
    }

    @Test(arguments: [#"["",null,1767225600000]"#, #"["b",null,1767225600]"#, #"["b",7,1767225600000]"#, #""b""#])
    func anInvalidRecipientIsNamedAndNothingIsStored(row: String) {
        let body = #"{"recipients":[["a",null,1767225600000],\#(row)]}"#
        let response = shop.send("POST /v1/campaigns/spring/recipients", body: body)
        #expect(response.status == 400 && response.text.contains("recipient 2: "))
        #expect(!shop.recorder.store.exists)
    }

    @Test func aSelectionInTheBodyIsRefused() {
        let response = shop.send("POST /v1/campaigns", ["name": "a"], body: #"{"where":"recency>40"}"#)
        #expect(response.status == 400 && response.text.contains("query parameters"))
        #expect(!shop.recorder.store.exists)
        #expect(shop.send("POST /v1/campaigns", ["name": "a", "holdout": "0"], body: "{ }\n").status == 200)
    }

    @Test func aGroupNamedControlIsTheHoldout() throws {
        let body = #"{"recipients":[["c7","mail",\#(sentAt)],["c8","Control",\#(sentAt)]]}"#
        #expect(shop.send("POST /v1/campaigns/a/recipients", body: body).text.contains(#""orders_kept_from":"20"#))
        #expect(try shop.campaign("a").groups.mapValues(\.entered) == ["mail": 1, "holdout": 1])
    }

    @Test func anEmptySelectionCreatesNothing() {
        #expect(shop.send("POST /v1/campaigns", ["name": "a", "where": "recency > 999"]).status == 422)
        #expect(!shop.recorder.store.exists)
    }
}
