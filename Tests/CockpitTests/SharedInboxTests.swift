// Tests what a campaign's result and its recipients' file make of accounts that share an inbox.
import Engine
import History
import Intake
import Model
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct SharedInboxTests {
    /// Neighbours in this list are in different shards. Everybody has the same name.
    private static let accounts: [(arm: String, field: String, contact: String)] = [
        ("action", "email", "ann@x.org"), ("holdout", "email", "Ann@X.org"), ("holdout", "email", "ann@x.org"),
        ("action", "email", "mailto:ann@x.org"), ("holdout", "email", "bo@x.org"), ("holdout", "email", "bo@x.org"),
        ("action", "phone", "+49 151 1234567"), ("holdout", "phone", "+491511234567"),
        ("action", "email", "till@x.org"), ("holdout", "email", "till@x.org"), ("action", "email", "till@x.org"),
    ]
    private let shop: CampaignShop

    init() throws {
        let customers = try PortraitShop(
            schema: PortraitSchema(attributes: ["name", "email", "phone"].map { .init($0, .contact) }, dimensions: []))
        for (number, account) in Self.accounts.enumerated() {
            customers.send(
                .purchase, number, at: CampaignShop.time(daysAgo: 9),
                [.text("name", "Ann Weber"), .text(account.field, account.contact)])
        }
        var identity = IdentityPolicy()
        identity.ignored = [TextPattern("till@*")]
        shop = try CampaignShop(customers.open(), identity: identity)
        let members = Self.accounts.enumerated().map { CampaignShop.member("c\($0)", $1.arm, daysAgo: 1) }
        for (name, own) in [("all", members), ("apart", [members[0], members[4]]), ("plain", [members[0]])] {
            let campaign = CampaignRecord(name: name, kind: .oneOff, window: TestShop.day)
            _ = try shop.recorder.store.add(own, to: campaign, CampaignChanges())
        }
    }

    @Test func theResultCountsTheHeldOutAccountsOfARecipientsInbox() throws {
        #expect(try shop.listed().map { $0["held_out_sharing_inbox"] as? Int } == [3, 0, nil])
        #expect(!shop.send("GET /v1/campaigns").text.contains("@"))
    }

    @Test(arguments: ["all", "mail"]) func theFileHasEachInboxOnce(columns: String) {
        let lines = shop.send("GET /v1/campaigns/all/recipients", ["columns": columns]).text
            .split(whereSeparator: \.isNewline)
        #expect(lines.dropFirst().map { String($0.prefix { $0 != "," }) }.sorted() == ["c0", "c10", "c6", "c8"])
    }
}
