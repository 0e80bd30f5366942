// Tests values that the import must either understand or refuse, and checks that a single refusal lists all missing
// options.
import Foundation
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite("Values are understood or refused")
struct UnreadableValueTests {
    private func amounts(_ events: [[String: String]]) -> [String] {
        events.map { "\($0["amount"] ?? "") \($0["currency"] ?? "")" }
    }

    @Test(arguments: [
        ("GBP - British Pound", "GBP"), ("Euro (EUR)", "EUR"), ("CAD ($)", "CAD"), ("€ EUR", "EUR"), ("人民币CNY", "CNY"),
        ("AED - United Arab Emirates Dirham", "AED"),
    ])
    func currencyCodeIsFoundAmongOtherWords(cell: String, code: String) throws {
        let text = "Order,Date,Customer,Total,Currency\n1,2025-09-14,ann,5.00,\(cell)\n"
        #expect(amounts(try ImportResults.events(text, currency: "USD")) == ["5.00 \(code)"])
    }

    #if SLOW_TESTS
    @Test(arguments: [
        "Waehrung", "Divisa", "Monnaie", "Para Birimi", "Pénznem", "Valuutta", "Munteenheid", "币别", "幣種", "貨幣", "Ccy",
        "Cur", "Curr.", "Whg",
    ])
    func currencyColumnIsRecognisedUnderOtherNames(name: String) throws {
        let text = "Order,Date,Customer,Total,\(name)\n1,2025-09-14,ann,5.00,EUR - Euro\n"
        #expect(amounts(try ImportResults.events(text, currency: "USD")) == ["5.00 EUR"])
    }
    #endif

    @Test(arguments: [
        ("Divisa", "Taler"), ("Currency", "Taler"), ("Währung", "Britisches Pfund"), ("Currency code", "978"),
        ("Currency ID", "1"),
        ("Currency", "EUR/GBP"), ("Currency", "EUR cents"), ("Currency", "kr"),
    ])
    func currencyColumnThatIsNotUnderstoodIsRefused(name: String, cell: String) {
        let text = "Order,Date,Customer,Total,\(name)\n1,2025-09-14,ann,5.00,\(cell)\n"
        #expect(ImportResults.refusal(text, currency: "USD").contains("'\(cell)' in '\(name)', row 2"))
    }

    @Test(arguments: [("Currency rate", "1.08"), ("Multi currency", "no"), ("Valuta", "2025-09-14")])
    func columnThatOnlyMentionsACurrencyIsIgnored(name: String, cell: String) throws {
        let text = "Order,Order date,Customer,Total,\(name)\n1,2025-09-14,ann,5.00,\(cell)\n"
        #expect(amounts(try ImportResults.events(text)) == ["5.00 EUR"])
    }

    @Test(arguments: ["¥500", "500 kr", "\\500"]) func symbolNeverGetsAnUnrelatedCurrency(cell: String) {
        #expect(ImportResults.refusal("Date,Customer,Total\n2025-09-14,ann,\(cell)\n").contains("row 2, may be"))
    }

    @Test func backslashIsTheYenOrWonSign() throws {
        let text =
            "注文番号,注文日,顧客名,合計金額\n1,2025/09/14,山田太郎,\"\\4,400\"\n2,2025/09/15,鈴木花子,\\990\n3,2025/09/16,鈴木花子,-\\90\n"
        let windows31J = try #require(text.replacing("\\", with: "$").data(using: .shiftJIS)).map {
            $0 == 0x24 ? 0x5C : $0
        }
        for (bytes, currency) in [(windows31J, "JPY"), (Array(text.utf8), "KRW")] {
            let events = try Importer.read([MemoryFile("orders.csv", bytes)], currency: currency).events
            #expect(amounts(events) == ["4400 \(currency)", "990 \(currency)", "90 \(currency)"])
        }
    }

    @Test func fullWidthAmountsDatesAndQuantitiesAreRead() throws {
        let text = """
            Order,Date,Customer,Item,Unit price,Quantity
            1,２０２５／０９／１４　１０：３０,第２営業部,tea,１，２００．５０,２
            2,２０２５年９月１５日,第２営業部,tea,１，２００．５０,－１
            """
        let events = try ImportResults.events(text) { $0.zone = "UTC" }
        #expect(ImportResults.orders(events) == ["第２営業部 2401.00 -1200.50"])
        #expect(events.map { $0["occurred_at"] } == ["2025-09-14T10:30:00.000Z", "2025-09-15T12:00:00.000Z"])
    }

    #if SLOW_TESTS
    @Test(
        arguments: [("Total", "2025-09-15,bo,ask Cy"), ("Date", "last week,bo,5.00"), ("Date", "last week,bo,ask Cy")],
        [true, false])
    func manyUnreadableRowsAreRefusedRegardlessOfOptions(fault: (String, String), hasNumbers: Bool) {
        let (column, faultyRow) = fault
        func refusal(unreadable: Int) -> String? {
            let rows = (0..<40).map {
                "\(hasNumbers ? "\($0 + 1)," : "")\($0 < unreadable ? faultyRow : "2025-09-14,ann,5.00")\n"
            }
            let text = (hasNumbers ? "Order," : "") + "Date,Customer,Total\n" + rows.joined()
            do throws(Refusal) {
                _ = try ImportResults.events(text) { $0.columns = [.amount: "Total", .time: "Date"] }
                return nil
            } catch { return error.message }
        }
        #expect(refusal(unreadable: 2) == nil)
        #expect(refusal(unreadable: 3)?.contains("orders.csv: 3 of 40 rows cannot be read") == true)
        #expect(refusal(unreadable: 30)?.contains("in '\(column)', row 2") == true)
    }
    #endif

    @Test func mostlyEmptyAmountsAreRefusedRegardlessOfOptions() {
        let text = "Order,Date,Customer,Total\n1,2025-09-14,ann,5.00\n2,2025-09-15,bo,\n3,2025-09-16,cy,\n"
        let refusal = #expect(throws: Refusal.self) { try ImportResults.events(text) { $0.columns[.amount] = "Total" } }
        #expect(refusal?.message.contains("2 of 3 rows would be left out") == true)
    }

    @Test func unclosedQuoteIsRefusedWithTheFileName() {
        let rows = (1...6).map { "\($0),2025-09-14,ann,5.00,\($0 == 4 ? "\"rush" : "")\n" }
        let refusal = ImportResults.refusal("Order,Date,Customer,Total,Note\n" + rows.joined())
        #expect(refusal.hasPrefix("orders.csv: line 5: a quote"), "\(refusal)")
    }

    @Test(arguments: [
        (
            "Order;Date;Customer;Total;Status\n1;03/04/2025 10:00;ann;1.234;paid\n2;05/04/2025 10:00;bo;2.500;paid\n"
                + "3;04/04/2025 10:00;bo;3.500;Xyzzy\n", ["--dates", "--decimal", "--zone", "--no-sales", "--currency"]
        ),
        ("Order,Date,Cc,Total\n1,2025-09-14 10:00,Ann Lee,5.00\n", ["--buyer", "--zone", "--currency"]),
        (
            "Order,Date,Customer,Total A,Total B\n1,2025-09-14 10:00,ann,5.00,7.30\n",
            ["--amount", "--zone", "--currency"]
        ),
    ])
    func allMissingOptionsAreNamedAtOnce(table: String, options: [String]) throws {
        let refusal = try #require(throws: Refusal.self) { try Importer.read([MemoryFile(table), MemoryFile(table)]) }
        #expect(refusal.message.hasPrefix("\(options.count) problems"), "\(refusal.message)")
        for option in options { #expect(refusal.message.contains(option), "\(refusal.message)") }
    }
}
