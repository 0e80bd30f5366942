// Tests individual customers' portraits: their attributes, tags and preferences. Also tests how attributes and tags
// appear in lists, rules and previews.
import Codec
import Engine
import Foundation
import HTTPServer
import Model
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct CustomerPortraitTests {
    private let shop: TestShop

    init() throws { shop = try NamedShop.make() }

    private func ids(_ path: String, _ parameters: [String: String]) throws -> [String] {
        try shop.json(path, parameters).objects("rows").compactMap { $0.string("customer_id") }
    }

    @Test func theNamesRouteListsWhatIsDeclared() throws {
        let text = try shop.text("/v1/names")
        #expect(text.contains(#""attributes":[{"name":"email","type":"contact"},"#))
        #expect(text.contains(#""dimensions":["category"],"actions":["cart"],"tags":[{"name":"regular","rule":"#))
    }

    @Test func aRowEndsWithThePortrait() throws {
        let members =
            #""display_name":"Zoë Marker","contacts":{"email":"marker@x.org","name":"Zoë Marker"},"#
            + #""attributes":{"region":"华东","born":"1980-05-17","points":12.5},"#
            + #""consents":{"marketing":true,"sms":false},"tags":["regular","east"]}"#
        #expect(try shop.text("/v1/customers.ndjson", ["q": "007"]).hasSuffix(members + "\n"))
        #expect(try shop.json("/v1/customer", ["id": "bo"]).string("display_name") == "=cmd;@x")
        #expect(try shop.json("/v1/changes").objects("rows").first?.string("display_name") == "Zoë Marker")
        #expect(try shop.text("/v1/customers.txt", ["q": "007"]).hasSuffix("\tZoë Marker\tregular east\n"))
    }

    @Test(arguments: ["Zoë Marker", "王小明"]) func aFirstAndALastNameMakeUpTheName(name: String) throws {
        var version = NamedShop.version
        version.schema.attributes[1].name = "last_name"
        version.schema.attributes.append(.init("first_name", .contact))
        let rows = try NamedShop.make(version).json("/v1/customers", ["q": name]).objects("rows")
        #expect(rows.map { $0.string("display_name") } == [name])
    }

    @Test func aLadderNamedTagsProducesNoDuplicateField() throws {
        var version = NamedShop.version
        version.ladders.append(LadderSource(name: "tags", rungs: [.init(name: "all", rule: nil)]))
        let shop = try NamedShop.make(version)
        #expect(try shop.text("/v1/customers.ndjson", ["q": "007"]).ranges(of: "\"tags\":").count == 1)
        #expect(try shop.text("/v1/customers.csv").ranges(of: ",tags").count == 1)
    }

    @Test(arguments: [
        "/v1/names", "/v1/rules", "/v1/customers", "/v1/customers.csv", "/v1/customer", "/v1/follow-up",
    ])
    func nothingIsAddedUnlessItIsDeclared(path: String) throws {
        let plain = try TestShop(["ann": [(3, 10)]], ladders: Presets.fourTierLadders)
        let text = try plain.text(path, ["id": "ann"])
        for word in ["tags", "attributes", "display_name", "portrait", "consent"] { #expect(!text.contains(word)) }
    }

    @Test(arguments: [("ZOË", "007"), ("R@X.O", "007"), ("小明", NamedShop.longID), ("BO", "bo"), ("151 1", "new")])
    func theSearchFindsIDsAndContacts(text: String, id: String) throws {
        #expect(try ids("/v1/customers", ["q": text]) == [id])
    }

    @Test func theSearchIgnoresOtherAttributes() throws { #expect(try ids("/v1/customers", ["q": "华东"]).isEmpty) }

    @Test func aCustomerHasFavouritesClicksAndTimes() throws {
        let text = try shop.text("/v1/customer", ["id": "007"])
        #expect(
            text.contains(
                #""category":[{"value":"shoes","orders":2},{"value":"hats","orders":1},{"value":"socks","orders":1}]"#))
        #expect(text.contains(#""cart":{"clicks_7d":1,"clicks_30d":1,"clicks_90d":1,"last":"2026-02-23T12:00:00"#))
        // The orders were placed on a Monday, a Thursday and a Sunday.
        #expect(text.contains(#""hours":[0,0,0,0,0,0,0,0,0,0,0,0,3,0,"#) && text.contains("[1,0,0,1,0,0,1]"))
        #expect(text.contains(#""value":null,"threshold":null,"unit":"condition","holds":true"#))
        let customer = try shop.json("/v1/customer", ["id": "007"])
        let values = customer.objects("orders_kept").map { ($0.object("values")["category"] as? [String])?.sorted() }
        #expect(values == [["hats"], ["shoes"], ["shoes", "socks"]])
        let change = try #require(customer.objects("ahead").first { $0.string("tag") == "regular" })
        #expect(change.string("at")?.hasPrefix("2026-05-06") == true && change["entered"] as? Bool == false)
    }

    @Test func ordersWithATimeOfDayHaveAUsualHour() throws {
        let shop = try NamedShop.make(minutesBeforeNoon: 7)
        #expect(try shop.text("/v1/customer", ["id": "007"]).contains(#""busiest_hour":{"hour":11,"orders":3}"#))
        #expect(try shop.text("/v1/customer", ["id": "007", "as": "text"]).contains("between 11:00 and 12:00"))
    }

    /// The shop's orders are at exactly noon, as are those of an export that has only dates.
    @Test func ordersWithoutATimeOfDayHaveNoUsualHour() throws {
        #expect(try !shop.text("/v1/customer", ["id": "007"]).contains("busiest_hour"))
        #expect(try !shop.text("/v1/customer", ["id": "007", "as": "text"]).contains("most often between"))
    }

    @Test(arguments: [
        ("007", #"{"spending_power":50,"activity":100,"loyalty":100}"#),
        (NamedShop.longID, #"{"spending_power":100,"activity":50,"loyalty":0}"#),
        ("bo", #"{"spending_power":0,"activity":0,"loyalty":0}"#),
        ("new", #"{"spending_power":null,"activity":null,"loyalty":null}"#),
    ])
    func anIndexIsTheShareOfOthersWithALowerValue(id: String, indices: String) throws {
        #expect(try shop.text("/v1/customer", ["id": id]).contains("\"indices\":" + indices))
    }

    @Test(arguments: [
        "  name: Zoë Marker", "  category: shoes (2 orders), hats (1 order), socks (1 order)",
        "    yes  customer.region == \"华东\", actual 华东", "    yes  customer.born < 1990-01-01, actual 1980-05-17",
        "* regular: tier == \"top\"", "  2026-05-06  loses the tag regular",
    ])
    func theExplanationCoversThePortrait(line: String) throws {
        #expect(try shop.text("/v1/customer", ["id": "007", "as": "text"]).contains("\n\(line)\n"))
    }

    @Test(
        arguments: [
            (nil, false, ["bo"]), ("sms", false, ["bo"]), ("marketing", false, ["007", NamedShop.longID, "bo"]),
            ("marketing", true, ["007"]),
        ] as [(String?, Bool, [String])])
    func listsForContactingFollowTheContactPolicy(consent: String?, isRequired: Bool, expected: [String]) throws {
        var version = NamedShop.version
        (version.contact.consent, version.contact.requiresConsent) = (consent, isRequired)
        let shop = try NamedShop.make(version)
        let list = try shop.json("/v1/follow-up")
        #expect(list.objects("rows").compactMap { $0.string("customer_id") }.sorted() == expected)
        #expect(list.object("without_consent").number("customers") == Double(3 - expected.count))
        func rows(_ path: String, _ parameters: [String: String] = [:]) throws -> Int {
            try shop.text(path, parameters).utf8.count { $0 == 0x0A } - 1
        }
        #expect(try rows("/v1/follow-up.csv") == expected.count)
        #expect(try rows("/v1/customers.csv", ["where": "orders_total > 0", "contactable": "1"]) == expected.count)
        #expect(try rows("/v1/customers.csv") == 4)
    }

    @Test func aRuleNarrowsTheFollowUpsAndTheirCounts() throws {
        let list = try shop.json("/v1/follow-up", ["where": "tagged(\"east\")"])
        #expect(list.objects("rows").map { $0.string("display_name") } == ["Zoë Marker"])
        #expect(list.object("all").number("customers") == 1 && list.object("without_consent").number("customers") == 0)
        #expect(shop.cockpit.handle(HTTPRequest("/v1/follow-up", ["where": "tagged("])).status == 422)
    }

    @Test func theRulesReportCountsCustomersPerTag() throws {
        let tags = try shop.json("/v1/rules").objects("tags")
        #expect(tags.map { $0.string("tag") } == ["regular", "east"])
        for tag in tags {
            #expect(tag.number("customers") == 1)
            #expect(try ids("/v1/customers", ["where": tag.string("where") ?? ""]) == ["007"])
        }
    }

    @Test func aPreviewDecidesTagsWithTheNewRungs() throws {
        let draft = #"{"ladders":{"tier":{"top":"orders(90d) >= 1"}},"tags":{"east":"customer.region == '华南'"}}"#
        let text = try shop.text("/v1/rules/preview", post: draft)
        #expect(text.contains(#""moved":2,"prospects_moved":0,"events":6,"#))
        #expect(text.contains(#"[{"tag":"regular","entering":2,"leaving":0},{"tag":"east","entering":1,"leaving":1}]"#))
        #expect(text.contains(#"tags:\n  - { name: 'east', when: 'customer.region == ''华南''' }\n"#))
        let unknown = HTTPRequest("/v1/rules/preview", [:], post: Array(#"{"tags":{"west":"recency > 1"}}"#.utf8))
        #expect(shop.cockpit.handle(unknown).status == 422)
    }

    @Test func aWhatIfReportsRemovedTagsAndChangedDeclarations() throws {
        var candidate = NamedShop.version
        candidate.tags.removeFirst()
        candidate.schema.attributes[4].type = .text
        (candidate.schema.dimensions, candidate.schema.actions) = (["category", "store"], [])
        let expected = """
            tag regular\tleave\t1
            the attribute points would be retyped: its values would be deleted
            the dimension store would be added: it has no values yet
            the action cart would be removed: its values would be deleted
            0 of 3 customers would move, and 1 event would be sent

            """
        #expect(try NamedShop.make(candidate: candidate).text("/v1/whatif", ["as": "text"], post: "") == expected)
    }
}
