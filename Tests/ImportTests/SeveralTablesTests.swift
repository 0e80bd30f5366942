// Tests how tables combine: orders with their items, the sheets of a workbook, and orders that share a number.
import Foundation
import TestSupport
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite("Several tables in one import")
struct SeveralTablesTests {
    private let orders = "order_id,customer_id,order_date,freight\n1,K1,2025-03-14,4.90\n2,K2,2025-04-15,5.90\n"
    private let items = "order_id,product,unit_price,quantity\n1,Mug,25.00,2\n2,Soap,15.00,3\n1,Candle,30.00,1\n"
    private let sales = "Order,Customer,Date,Total\n7,K1,2024-03-14,20.00\n8,K2,2024-03-15,30.00\n"

    private func read(_ tables: KeyValuePairs<String, String>) throws -> Importer {
        try Importer.read(tables.map { MemoryFile("\($0.key).csv", Array($0.value.utf8)) }, currency: "EUR")
    }

    private func read(sheets: KeyValuePairs<String, String>, choosing sheet: String? = nil) throws -> Importer {
        let folder = try TemporaryFolder()
        let script = """
            import sys, zipfile
            names = sys.argv[2::2]
            with zipfile.ZipFile(sys.argv[1], 'w') as archive:
                sheets = ''.join(f"<sheet name='{n}' r:id='{n}'/>" for n in names)
                archive.writestr('xl/workbook.xml', f'<workbook><sheets>{sheets}</sheets></workbook>')
                links = ''.join(f"<Relationship Id='{n}' Target='{n}.xml'/>" for n in names)
                archive.writestr('xl/_rels/workbook.xml.rels', f'<Relationships>{links}</Relationships>')
                for name, text in zip(names, sys.argv[3::2]):
                    cell = "<c t='inlineStr'><is><t>{}</t></is></c>".format
                    rows = ''.join('<row>' + ''.join(map(cell, r.split(','))) + '</row>' for r in text.splitlines())
                    archive.writestr(f'xl/{name}.xml', f'<worksheet><sheetData>{rows}</sheetData></worksheet>')
            """
        let arguments = ["-c", script, folder.url("shop.xlsx").path] + sheets.flatMap { [$0.key, $0.value] }
        try #require(try Command.run("python3", arguments).status == 0)
        var choices = ImportChoices()
        choices.sheet = sheet
        let file = MemoryFile("shop.xlsx", Array(try Data(contentsOf: folder.url("shop.xlsx"))))
        return try Importer.read([file], choices, currency: "EUR")
    }

    private func totals(_ importer: Importer) -> [String] { ImportResults.orders(importer.events) }

    @Test func itemsAreJoinedWithTheirOrders() throws {
        let expected = ["K1 84.90", "K2 50.90"]
        #expect(totals(try read(["items": items, "orders": orders])) == expected)
        #expect(totals(try read(sheets: ["Orders": orders, "Items": items])) == expected)
        let products = "productID,unitPrice,unitsOnOrder,reorderLevel\n11,18.00,1,10\n42,19.00,40,25\n"
        let renamed = items.replacing("unit_price", with: "item_price")
        #expect(totals(try read(["items": renamed, "orders": orders, "products": products])) == expected)
    }

    @Test func rowsWithoutAPartnerAreAccountedFor() throws {
        let importer = try read(["orders": orders + "3,K3,2025-05-16,1.00\n", "items": items + "9,Mug,25.00,1\n"])
        #expect(totals(importer) == ["K1 84.90", "K2 50.90"])
        #expect(importer.reconciliation.contains("1 left out, an order without items: orders.csv, row 4"))
        #expect(importer.reconciliation.contains("1 25.00 left out, an item without an order: items.csv, row 5"))
    }

    @Test func equalItemsAddUpAndOtherIdsDoNotJoin() throws {
        let importer = try read([
            "customers": "id,email,created_at\n1,a@example.com,2020-01-14\n2,b@example.com,2020-01-15\n",
            "orders": "id,customer_id,date\n1,K1,2025-03-14\n2,K2,2025-04-15\n",
            "items": "id,order_id,product,total\n1,2,Mug,9.50\n2,2,Mug,9.50\n3,1,Cup,4.50\n",
            "payments": "order_id,payment_value\n1,4.50\n2,19.00\n",
        ])
        #expect(totals(importer) == ["K1 4.50", "K2 19.00"])
    }

    @Test func anOrdersFreightCountsOnce() throws {
        let items = "order_id,product,item_price\n1,Mug,10.00\n1,Cup,20.00\n2,Mug,10.00\n"
        let importer = try read(["orders": orders, "items": items])
        #expect(totals(importer) == ["K1 34.90", "K2 15.90"])
        #expect(importer.summary.contains("10.00 + freight 4.90\n  row 3: item_price 20.00 + freight 0\n"))
    }

    @Test func aTableOfCustomersOffersItsLastingId() throws {
        let people = "customer_id,customer_unique_id,customer_city\nK1,P1,franca\nK2,P1,franca\n"
        let files = [orders, items, people].enumerated().map { MemoryFile("\($0).csv", Array($1.utf8)) }
        let refusal = #expect(throws: Refusal.self) { try Importer.read(files, currency: "EUR") }
        #expect(refusal?.questions.first?.choices.prefix(2).map(\.name) == ["customer_id", "customer_unique_id"])
        var choices = ImportChoices()
        choices.columns[.buyer] = "customer_unique_id"
        let importer = try Importer.read(files, choices, currency: "EUR")
        #expect(totals(importer) == ["P1 84.90", "P1 50.90"])
        #expect(!importer.report.contains("distinguishes more customers"))
    }

    @Test func anIdOfTwoPeopleIsRefused() {
        let people = "customer_id,customer_unique_id\nK1,P1\nK2,P2\nK2,P2\nK1,P3\n"
        let refusal = #expect(throws: Refusal.self) { try read(["orders": orders, "items": items, "people": people]) }
        #expect(refusal?.message.hasPrefix("people.csv, row 5: an earlier row also has the customer 'K1'") == true)
    }

    @Test func suppliersBesideAJoinAreLeftOut() throws {
        let suppliers = "supplierID,companyName,contactName,phone\n1,Tea Ltd,Ann Cooper,(171) 555-2222\n"
        let importer = try read(["orders": orders, "items": items, "suppliers": suppliers])
        #expect(totals(importer) == ["K1 84.90", "K2 50.90"] && importer.report.contains("suppliers.csv"))
    }

    @Test func theWarningNamesALastingIdThatIsThere() throws {
        let tables = [
            orders + (3...20).map { "\($0),K\($0),2025-05-16,1.00\n" }.joined(),
            items + (3...20).map { "\($0),Mug,25.00,1\n" }.joined(),
            "customer_id,customer_unique_id\n" + (1...20).map { "K\($0),P\($0 / 2)\n" }.joined(),
        ]
        var choices = ImportChoices()
        choices.columns[.buyer] = "customer_id"
        let files = tables.enumerated().map { MemoryFile("\($0).csv", Array($1.utf8)) }
        #expect(try Importer.read(files, choices, currency: "EUR").summary.contains("use --buyer customer_unique_id"))
    }

    @Test(arguments: [1, 20]) func aJoinWithoutARepeatBuyerWarns(last: Int) throws {
        let orders = orders + (3...20).map { "\($0),K\($0 == 20 ? last : $0),2025-05-16,1.00\n" }.joined()
        let items = items + (3...20).map { "\($0),Mug,25.00,1\n" }.joined()
        #expect(try read(["orders": orders, "items": items]).summary.contains("has a second order") == (last == 20))
    }

    @Test func reusedNumbersJoinOnlyWithinAFolder() throws {
        let earlier = orders.replacing("2025", with: "2024")
        #expect(
            totals(try read(["a/orders": earlier, "a/items": items, "b/orders": orders, "b/items": items])).count == 4)
        let refusal = #expect(throws: Refusal.self) { try read(["old": earlier, "new": orders, "items": items]) }
        #expect(refusal?.message.contains("new.csv, row 2: an earlier row also has the order number '1'") == true)
    }

    @Test func aSheetOfProspectsIsLeftOut() throws {
        let prospects = "first_name,last_name,DOB,Value\nAda,Quill,1981-04-23,1.75\nBen,Rook,1978-11-15,1.50\n"
        let importer = try read(sheets: ["Prospects": prospects, "Sales": sales])
        #expect(totals(importer) == ["K1 20.00", "K2 30.00"])
        #expect(importer.report.contains("sheet 'Prospects': 2 rows"))
    }

    @Test func aSheetWithAnotherDateHeaderIsNotLeftOut() {
        let later = "Customer,Sold,Total\nK3,2025-05-14,5.00\n"
        let refusal = #expect(throws: Refusal.self) { try read(sheets: ["Old": sales, "New": later]) }
        #expect(refusal?.message.contains("--sheet all") == true)
    }

    #if SLOW_TESTS
    @Test func differentSheetsAreAddedOnlyOnRequest() throws {
        let sheets: KeyValuePairs = [
            "Web": sales, "Fair": "Client,Date,Amount\nK3,2024-05-14,5.00\n", "Returns": "Order ID,Returned\n7,Yes\n",
            "June": "Date,Order,Customer,Total,Note\n2024-06-14,9,K4,6.00,\n",
        ]
        let refusal = #expect(throws: Refusal.self) { try read(sheets: sheets) }
        #expect(refusal?.questions.first?.choices.map(\.name) == ["Web,Returns,June", "Fair,Returns", "all"])
        #expect(totals(try read(sheets: sheets, choosing: "web, Returns")) == ["K1 20.00 -20.00", "K2 30.00"])
        #expect(totals(try read(sheets: sheets, choosing: "all")).count == 4)
        #expect(throws: Refusal.self) { try read(sheets: sheets, choosing: "Web,Jnue") }
    }
    #endif

    @Test(arguments: ["8", "8/2024-03-15"])
    func customersDoNotShareAnOrderIdUnlessTheTopicsDo(sentID: String) throws {
        let importer = try read(["orders": sales + "8,K3,2024-03-15,5.00\n"])
        #expect(importer.events.map { $0["order_id"] } == ["7", "8", "8/2024-03-15"])
        let records = LiveRecords(importer)
        records.add(customer: "K3", order: (sentID, 1_710_504_000_000), isImported: true)
        _ = try records.reconcile()
        #expect(importer.events.map { $0["order_id"] } == ["7", "8", sentID])
    }

    @Test(arguments: [
        ("Order ID,Returned\n7,Yes\n", "2024-03-14", "K1 20.00 -20.00"),
        ("Order ID,Customer\n7,K3\n", "2025-05-16", "K3 42.00 -42.00"),
        ("Order,Customer,Date,Amount\n7,K3,2025-05-20,2.00\n", "2025-05-16", "K3 42.00 -2.00"),
    ])
    func aReturnOfAReusedNumberRefundsOneOrderAndSaysWhich(returns: String, day: String, order: String) throws {
        let importer = try read(["orders": sales + "7,K3,2025-05-16,42.00\n", "returns": returns])
        #expect(totals(importer).filter { $0.contains("-") } == [order])
        #expect(importer.report.contains("2 orders have the number 7, and the one of \(day) was refunded"))
    }
}
