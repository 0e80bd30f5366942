// Tests that a lookup accepts a customer id as spelled in an order export, even though the import normalised the id.
import HTTPServer
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct CustomerLookupTests {
    private func shop() throws -> TestShop {
        let ids = ["17850", "ann@x.org", "Ann Weber", "+491511234567", "7", "7.0", "Bo@x.org", "bo@x.org"]
        let orders = TestShop.regular(1, gap: 1, silence: 1, amount: 10)
        return try TestShop(
            Dictionary(uniqueKeysWithValues: ids.map { ($0, orders) }), ladders: Presets.fourTierLadders)
    }

    @Test(arguments: [
        ("17850.0", "17850"), (" 17850,0 ", "17850"), ("Ann@X.org", "ann@x.org"), ("Ann <ann@x.org>", "ann@x.org"),
        ("Ann  Weber", "Ann Weber"), ("+49 151 1234567", "+491511234567"),
    ])
    func anIDIsFoundAsTheExportSpellsIt(typed: String, stored: String) throws {
        #expect(try shop().json("/v1/customer", ["id": typed]).string("customer_id") == stored)
    }

    @Test(arguments: ["7.0", "7", "Bo@x.org", "bo@x.org"])
    func anExactIDWins(id: String) throws {
        #expect(try shop().json("/v1/customer", ["id": id]).string("customer_id") == id)
    }

    @Test func anExplanationShowsTheControlCharactersOfAnIDAsSpaces() throws {
        let id = "ann\u{1B}[2J\nbo"
        let shop = try TestShop([id: [(1, 10)]], ladders: Presets.fourTierLadders)
        #expect(try shop.text("/v1/customer", ["id": id, "as": "text"]).hasPrefix("ann [2J bo: "))
    }

    @Test(arguments: ["17850.5", "ann weber", " "])
    func otherSpellingsAreUnknown(id: String) throws {
        #expect(try shop().cockpit.handle(HTTPRequest("/v1/customer", ["id": id])).status == 404)
    }
}
