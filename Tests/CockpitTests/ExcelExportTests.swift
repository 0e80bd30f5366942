// Tests the CSV variants for Excel, and checks that customer data can never be interpreted as a formula.
import Foundation
import HTTPServer
import Model
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct ExcelExportTests {
    @Test(arguments: ["/v1/customers.csv", "/v1/follow-up.csv"])
    func aDecimalCommaGoesWithSemicolons(path: String) throws {
        let shop = try NamedShop.make()
        let text = try shop.text(path, ["excel": "comma", "where": "tagged('east')"])
        #expect(text.utf8.starts(with: [0xEF, 0xBB, 0xBF] + "customer_id;".utf8))
        #expect(text.contains(";customer.marketing;customer.sms;tags\r\n\"=\"\"007\"\"\";"))
        #expect(text.contains(";3;60,50;"))
        #expect(text.hasSuffix(";marker@x.org;Zoë Marker;华东;1980-05-17;12,5;true;false;regular east\r\n"))
        #expect(shop.cockpit.handle(HTTPRequest(path, ["excel": "yes"])).status == 400)
    }

    @Test func onlyTheExcelVariantWrapsLongIDs() throws {
        let (shop, id) = (try NamedShop.make(), NamedShop.longID)
        #expect(
            try shop.text("/v1/customers.csv", ["excel": "point"]).contains("\"=\"\"\(id)\"\"\",other,15,1,100.00,"))
        #expect(try shop.text("/v1/customers.csv").contains("\r\n\(id),other,15,1,100.00,"))
    }

    private static let cells: [(RowFormat, String, String)] = [
        (.excelWithPoint, "+49 151 123", #""=""+49 151 123""""#), (.csv, "+49 151 123", "'+49 151 123"),
        (.excelWithComma, "SEP-01", #""=""SEP-01""""#), (.excelWithComma, "Ann", "Ann"),
        (.excelWithPoint, "=1+1", "'=1+1"), (.excelWithPoint, "＝A", "'＝A"),
        (.excelWithPoint, #"1"&A1&""#, #""1""&A1&""""#),
        (.csv, "a;=b", #""a;'=b""#), (.excelWithComma, "a,\"@b", #""a,""'@b""#), (.csv, "a\n-b", "\"a\n'-b\""),
    ]

    @Test(arguments: cells) func textStaysText(format: RowFormat, text: String, cell: String) {
        let out = ByteBuffer(capacity: 64)
        CellWriter(format: format, zone: .utc).append([.text(text)], to: out)
        #expect(String(decoding: out.bytes, as: UTF8.self) == cell + "\r\n")
    }
}
