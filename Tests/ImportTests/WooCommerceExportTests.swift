// Tests what is peculiar to WooCommerce's exports. The headers are those of the real exports, and the rows are invented.
import Testing

@testable import Import
@testable import Tables

@Suite struct WooCommerceExportTests {
    @Test(arguments: ["000 0000000", "+00 000 0000000", "(000) 000-0000", "000.000.0000", "0000 000 ext. 00"])
    func anAnonymisedOrderHasNoCustomer(phone: String) throws {
        let text = """
            order_id,order_date,order_total,customer_id,billing_email,billing_phone
            1,2025-03-14,10.00,7,ann@x.de,040 7654321
            2,2025-03-15,20.00,0,deleted@site.invalid,\(phone)
            3,2025-03-16,30.00,0,,040 1000000
            """
        #expect(try ImportResults.orders(text) == ["7 10.00", "0401000000 30.00"])
    }

    @Test(arguments: ["[deleted] [deleted]", "[gelöscht] [gelöscht]"])
    func anAnonymisedNameIsNoCustomer(name: String) throws {
        let text = "Order,Date,Customer,Total\n1,2025-03-14,[VIP] Ann,10.00\n2,2025-03-15,\(name),20.00\n"
        #expect(try ImportResults.orders(text) == ["[VIP] Ann 10.00"])
    }

    @Test func taxesAndFeesAreNoProducts() throws {
        let text = """
            order_id,order_date,order_total,customer_id,tax_items,shipping_items,fee_items,coupon_items,line_item_1
            1,2025-03-14,10.00,7,code:VAT,method_id:flat,name:Wrap,code:five,name:Cup|quantity:1
            """
        #expect(try Importer.read([MemoryFile(text)], currency: "EUR").tables[0].columns.product == 8)
    }
}
