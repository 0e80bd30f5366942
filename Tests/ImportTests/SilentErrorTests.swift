// Tests the cells that would give a wrong figure without a word if they were ignored, and the ordinary ones like them.
import Testing

@testable import Import

@Suite struct SilentErrorTests {
    private func table(_ header: String, _ cells: [String]) -> String {
        let orders = ["1,2025-03-14,ann", "2,2025-03-15,bo", "3,2025-03-16,cy"]
        return "Order ID,Date,Customer,\(header)\n" + zip(orders, cells).map { "\($0),\($1)\n" }.joined()
    }

    private let all = ["ann 10.00", "bo 20.00", "cy 30.00"]

    // MARK: Commas and quotes

    @Test(arguments: [
        ("Amount", ["10.00", "5,50", "30.00"]), ("Amount", ["10.00", "1,250.00", "30.00"]),
        ("Amount", ["10", "1.250,5", "30"]), ("Amount,Product", ["10.00,Cup", "5,50,Pot", "30.00,Cup"]),
        ("Amount,Note", ["10.00,", "5,50,", "30.00,"]), ("Amount", ["10.00,", "5,50,", "30.00,"]),
        ("Product,Quantity,Total", ["Cup,1,10.00", "Mug, large,2,20.00", "Cup,3,30.00"]),
    ])
    func aSplitCellIsRefused(header: String, cells: [String]) {
        #expect(ImportResults.refusal(table(header, cells)).contains("line 3 has more cells than the header"))
    }

    @Test func aSplitAmountInEveryRowIsRefused() {
        let text = table("Amount,Product", ["10,50,Cup", "5,50,Pot", "30,25,Cup"])
        withKnownIssue("rows that are all alike cannot be told from a table whose last column has no name") {
            #expect(ImportResults.refusal(text).contains("has more cells than the header"))
        }
    }

    @Test func aSplitCellAmongTheItemsIsRefused() {
        let orders = "Order ID,Customer ID,Order date\n1,ann,2025-03-14\n2,bo,2025-03-15\n"
        let items = "Order ID,Product,Quantity,Unit price\n1,Cup,1,10.00\n2,Pot,1,5,50\n"
        let files = [MemoryFile(orders), MemoryFile("items.csv", Array(items.utf8))]
        let refusal = #expect(throws: Refusal.self) { try Importer.read(files, currency: "EUR") }
        #expect(refusal?.message.contains("items.csv: line 3 has more cells") == true)
    }

    @Test func aSplitPriceInAPriceListIsRefused() {
        let orders =
            "order_id,customer_id,order_date,product_id,quantity\n1,ann,2025-03-14,P1,2\n2,bo,2025-03-15,P2,1\n"
        let prices = "product_id,product_name,price\nP1,Mug,20.00\nP2,Cup,5,50\n"
        let files = [MemoryFile(orders), MemoryFile("products.csv", Array(prices.utf8))]
        let refusal = #expect(throws: Refusal.self) { try Importer.read(files, currency: "EUR") }
        #expect(refusal?.message.contains("products.csv: line 3 has more cells") == true)
    }

    @Test func aCommaInYenSplitsOnlyThousands() throws {
        let events = try ImportResults.events(table("Total", ["1500,2", "800,1", "900,1"]), currency: "JPY")
        #expect(ImportResults.orders(events) == ["ann 1500", "bo 800", "cy 900"])
        let split = table("Total", ["900", "1,500", "800"])
        #expect(ImportResults.refusal(split, currency: "JPY").contains("line 3 has more cells"))
    }

    @Test(arguments: [
        ("Total,Quantity", ["10,2,web", "20,1,shop", "30,1,web"]),
        ("Total,Items", ["10,1,", "20,2,", "30,3,"]), ("Total", ["10.00,1", "20.00,2", "30.00,3"]),
        ("Total,Note", ["10,", "20,ring twice, then wait", "30,"]), ("Total", ["10", "20,call back", "30"]),
        ("Total", ["\"10,00\"", "\"20,00\"", "\"30,00\""]),
        ("Address,Total", ["A,10.00", "\"Flat 2, Mill House\n4, High St, Bath, UK\",20.00", "C,30.00"]),
        ("Total,Note", ["10.00,", "20.00,\"2025-03-15, called, left word\n2025-03-16, called, no answer\"", "30.00,"]),
    ])
    func harmlessCommasAreRead(header: String, cells: [String]) throws {
        #expect(try ImportResults.orders(table(header, cells)) == all)
    }
}
