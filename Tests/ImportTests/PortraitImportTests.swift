// Tests how the import finds, converts and writes the data for customer portraits, which describe who a customer is and
// what they buy. That data consists of attributes of the customer, such as their region, and dimensions of their
// orders, such as the products.
import Foundation
import Model
import TestSupport
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct PortraitImportTests {
    private func read(
        _ orders: String..., customers: String? = nil, named name: String = "customers.csv",
        schema: PortraitSchema = .usual, columns: [String: String] = [:]
    ) throws(Refusal) -> Importer {
        var choices = ImportChoices()
        (choices.currency, choices.zone, choices.portraitColumns) = ("EUR", "UTC", columns)
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        environment.schema = schema
        return try Importer(
            orders.enumerated().map { MemoryFile("orders-\($0).csv", Array($1.utf8)) },
            customers: customers.map { MemoryFile(name, Array($0.utf8)) }, choices, environment)
    }

    private func lines(_ importer: Importer) -> [String] {
        var lines: [String] = []
        importer.forEachEvent { lines.append(String(decoding: $0.json, as: UTF8.self)) }
        return lines
    }

    /// Returns each order event's dimensions and attributes, which are the JSON that follows the last standard field.
    private func orderValues(_ importer: Importer) -> [String] {
        lines(importer).compactMap { $0.firstMatch(of: #/"updated_at":"[^"]*",?(.*)\}/#).map { String($0.1) } }
    }

    /// Returns the customer, day and attributes of each `profile` event. Such an event carries a customer's attributes
    /// without an order.
    private func profiles(_ importer: Importer) -> [String] {
        let pattern = #/"profile".*"customer_id":"([^"]*)","occurred_at":"(.{10})[^"]*","attributes":(.*)\}/#
        return lines(importer).compactMap { $0.firstMatch(of: pattern).map { "\($0.1) \($0.2) \($0.3)" } }
    }

    private static let items = """
        Order ID,Customer ID,Order Date,SKU,Product Name,Quantity,Unit Price,Status,Country,Email
        1,17,2025-09-14,T1,Tea,1,5.00,paid,DE,ann@x.de
        1,17,2025-09-14,C1,"Cup ""XL\""",1,7.00,paid,DE,ann@x.de
        1,17,2025-09-14,T1,Tea,2,5.00,paid,DE,ann@x.de
        2,18,2025-09-15,P1,Pot,1,20.00,cancelled,FR,bo@x.fr
        2,18,2025-09-15,S1,,1,3.00,paid,FR,bo@x.fr
        """

    @Test func productsOfAllCountedLinesAreCombined() throws {
        #expect(
            orderValues(try read(Self.items)) == [
                #""product":["Tea","Cup \"XL\""],"attributes":{"country":"DE","email":"ann@x.de"}"#,
                #""product":["S1"],"attributes":{"country":"FR","email":"bo@x.fr"}"#,
            ])
    }

    @Test func onlyDeclaredNamesAreReadAndTheReportSuggestsTheOthers() throws {
        let plain = try read(Self.items, schema: PortraitSchema())
        #expect(orderValues(plain) == ["", ""])
        #expect(
            plain.summary.hasSuffix("    attributes: { country: text, email: contact }\n    dimensions: [product]\n"))
        let some = try read(Self.items, schema: PortraitSchema(dimensions: ["sku", "brand"]))
        #expect(orderValues(some) == [#""sku":["T1","C1"]"#, #""sku":["S1"]"#])
        #expect(some.summary.contains("  sku    'SKU'\n  brand  no column"), "\(some.summary)")
        #expect(some.summary.contains("dimensions: [sku, brand, product]"))
    }

    @Test func reportHidesContactDetails() throws {
        let report = try read(Self.items).report
        #expect(report.contains(#""country":"DE""#) && !report.contains("@x."), "\(report)")
    }

    @Test func anOptionNamesOrDisablesAColumn() throws {
        let importer = try read(Self.items, columns: ["product": "SKU", "email": "none", "country": "none"])
        #expect(orderValues(importer) == [#""product":["T1","C1"]"#, #""product":["S1"]"#])
        let mistyped = #expect(throws: Refusal.self) { try read(Self.items, columns: ["region": "Contry"]) }
        #expect(mistyped?.message.contains("did you mean 'Country'?") == true)
        let undeclared = #expect(throws: Refusal.self) { try read(Self.items, columns: ["brand": "SKU"]) }
        #expect(undeclared?.message.contains("'brand' is not declared") == true)
    }

    @Test func supersededTableStillSuppliesMissingValues() throws {
        let totals = "Order ID,Customer ID,Order Date,Total,Country\n1,17,2025-09-14,22.00,AT\n9,17,2025-10-01,1.00,\n"
        let values = orderValues(try read(Self.items, totals, columns: ["email": "none"]))
        #expect(values.first == #""product":["Tea","Cup \"XL\""],"attributes":{"country":"AT"}"#)
    }

    @Test func aSpreadsheetsChangesToCustomersAreUndoneOrReported() throws {
        let importer = try read(
            "Order ID,Customer ID,Order Date,Total\n1,K1,2025-09-14,5.00\n2,K2,2025-09-14,6.00\n",
            customers: """
                Customer ID;Phone;Date of birth;Points
                K1;4,47701E+11;03/04/1980;1\u{A0}200,5
                K2;447700900123.0;05/06/1975;
                Total;;;1200,5
                """,
            schema: PortraitSchema(attributes: [
                .init("phone", .contact), .init("born", .date), .init("points", .number),
            ]))
        #expect(
            profiles(importer) == [#"K1 2025-09-14 {"points":"1200.5"}"#, #"K2 2025-09-14 {"phone":"447700900123"}"#])
        #expect(importer.summary.contains("'Phone'; 1 unusable value dropped\n"))
        #expect(importer.summary.contains("2 unusable values dropped: pass --dates dmy"))
        #expect(!importer.summary.contains("not in customers.csv"))
    }

    @Test func valuesAreConvertedOrDroppedAndCounted() throws {
        let schema = PortraitSchema(attributes: [
            .init("born", .date), .init("points", .number), .init("marketing", .consent), .init("city", .text),
        ])
        let customers = """
            Kundennummer;Geburtsdatum;Points;Newsletter;Ort
            1;17.05.1980;1.234,5;ja;Köln
            2;03.04.65;1.000;nein;#NV
            3;18400;viele;;\(String(repeating: "x", count: 256))
            4;31.02.1990;;;Bonn
            5;01.01.1900;;;[deleted]
            """
        let importer = try read(customers: customers, named: "kunden-2025-10-01.csv", schema: schema)
        #expect(
            profiles(importer) == [
                #"1 2025-10-01 {"born":"1980-05-17","points":"1234.5","marketing":"implied","city":"Köln"}"#,
                #"2 2025-10-01 {"born":"1965-04-03","points":"1000","marketing":false}"#,
                #"3 2025-10-01 {"born":"1950-05-17"}"#, #"4 2025-10-01 {"city":"Bonn"}"#,
            ])
        #expect(importer.summary.contains("'Ort'; 3 unusable values dropped"), "\(importer.summary)")
        #expect(importer.summary.contains("'Geburtsdatum'; 2 unusable values dropped"))
    }

    @Test func uncheckedCheckoutBoxDoesNotDenyConsent() throws {
        let rows = "\n1,17,2025-09-14,5.00,no\n2,18,2025-09-15,6.00,yes\n"
        let (granted, refused) = (#""attributes":{"marketing":"implied"}"#, #""attributes":{"marketing":false}"#)
        let header = "Order ID,Customer ID,Order Date,Total,"
        #expect(orderValues(try read(header + "Accepts Marketing" + rows)) == ["", granted])
        #expect(orderValues(try read(header + "Marketing consent" + rows)) == [refused, granted])
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("shopify-orders/orders_export.csv", ["country", "marketing", "name", "email", "product", "channel"]),
        ("shopify-customers/customers_export.csv", ["country", "marketing", "name", "email"]),
        ("amazon-orders/31100420252.txt", ["region", "city", "country", "name", "email", "product"]),
        ("woocommerce/order_export_2025-10-28-08-00-12.csv", ["country", "email", "product"]),
        ("german-shop/Bestellungen.csv", ["name", "email"]),
        ("taobao/ExportOrderList202510020900.csv", ["region", "city", "phone", "product"]),
        ("magento/export.csv", ["customer_type", "name", "email", "store"]),
    ])
    func standardColumnsOfRealExportsAreDetected(path: String, names: [String]) throws {
        let url = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(path: "Histories/\(path)")
        let schema = try PortraitSchema(foundIn: MemoryFile(url.lastPathComponent, Array(try Data(contentsOf: url))))
        #expect(Set(names).subtracting(schema.attributes.map(\.name) + schema.dimensions) == [])
    }
    #endif

    @Test func createdAtIsTheSignUpDateOnlyInACustomerExport() throws {
        let importer = try read(
            "Order ID,Customer ID,Created at,Total\n1,17,2025-09-14,5.00\n",
            customers: "Customer ID,Created at\n17,2024-03-01\n")
        #expect(orderValues(importer) == [""])
        #expect(profiles(importer) == [#"17 2025-09-14 {"joined":"2024-03-01"}"#])
    }

    @Test func aChineseAddressGivesOnlyItsProvinceAndCity() throws {
        let customers = "会员编号,收货地址\n1,浙江省 杭州市 西湖区 示例路1号\n2,北京市朝阳区示例路2号\n3,示例路3号\n"
        #expect(
            profiles(try read(customers: customers, named: "2025-10-01.csv")) == [
                #"1 2025-10-01 {"region":"浙江省","city":"杭州市"}"#, #"2 2025-10-01 {"region":"北京市","city":"北京市"}"#,
            ])
    }

    // MARK: Profiles

    private static let byEmail =
        "Order ID,Email,Order Date,Total\n1,Ann@x.de,2025-09-14,5.00\n2,bo@x.fr,2025-09-15,6.00\n"
    private static let cities = PortraitSchema(attributes: [.init("city", .text)])

    @Test func profilesHaveTheIDsOfTheOrders() throws {
        func ids(_ orders: String, _ customers: String) throws -> [String] {
            profiles(try read(orders, customers: customers, schema: Self.cities)).map {
                String($0.prefix { $0 != " " })
            }
        }
        #expect(try ids(Self.byEmail, "Email,City\nANN@x.de,Bonn\ncy@x.it,Rom\n") == ["ann@x.de", "cy@x.it"])
        #expect(try ids(Self.byEmail, "Customer ID,Email,City\n7,ann@x.de,Bonn\n8,cy@x.it,Rom\n") == ["7", "8"])
        // The second customer is left out, because their row has no customer number and their email address is not in
        // the orders.
        #expect(try ids(Self.items, "Email,City\nann@x.de,Bonn\ncy@x.it,Rom\n") == ["17"])
        #expect(try ids(Self.items, "Customer ID,Email,City\n17,ann@x.de,Bonn\n19,ann@x.de,Rom\n") == ["17", "19"])
    }

    @Test func aProfileIsDatedNoLaterThanItsFileOrTheLastOrder() throws {
        let customers = "Email,City\nann@x.de,Bonn\n"
        for (name, day) in [
            ("c.csv", "2025-09-15"), ("2025-11-01.csv", "2025-09-15"), ("2025-08-01.csv", "2025-08-01"),
        ] {
            let importer = try read(Self.byEmail, customers: customers, named: name, schema: Self.cities)
            #expect(profiles(importer) == ["ann@x.de \(day) {\"city\":\"Bonn\"}"])
            #expect(lines(importer).last?.contains("profile") == true)
        }
        #expect(try read(customers: customers).lacksProfileTime)
        #expect(try read(customers: customers, named: "2025-08-01.csv").summary.contains("as of 2025-08-01T00:00:00"))
        let dated = try read(customers: "Email,City,Created at\nann@x.de,Bonn,2024-03-01\n", schema: Self.cities)
        #expect(profiles(dated) == [#"ann@x.de 2024-03-01 {"city":"Bonn"}"#])
    }

    @Test func deniedConsentIsRepeatedAtTheExportTime() throws {
        let customers = "Email,City,Newsletter\nann@x.de,Bonn,no\nbo@x.fr,Metz,yes\n"
        let schema = PortraitSchema(attributes: [.init("city", .text), .init("marketing", .consent)])
        #expect(
            profiles(try read(Self.byEmail, customers: customers, named: "2025-11-01.csv", schema: schema)).dropFirst(2)
                == [#"ann@x.de 2025-11-01 {"marketing":false}"#])
    }

    @Test func profilesGetTheSameLiveIDsAsTheirOrders() throws {
        let importer = try read(
            "Order ID,Email,Order Date,Total\n1,ann@x.de,2025-09-14,5.00\n", customers: "Email,City\nann@x.de,Bonn\n",
            schema: Self.cities)
        let records = LiveRecords(importer)
        records.add(customer: "4711", order: ("1", CivilTime.parse("2025-09-14T12:00:00Z") ?? 0), isImported: false)
        _ = try records.reconcile()
        #expect(profiles(importer) == [#"4711 2025-09-14 {"city":"Bonn"}"#])
    }

    @Test func profilesWithoutOrdersMustMatchTheLiveIDs() throws {
        let records = LiveRecords(try read(customers: "Email,City\nann@x.de,Bonn\nbo@x.fr,Nice\n"))
        for id in ["17", "18"] { records.add(customer: id, order: nil, isImported: true) }
        let refusal = #expect(throws: Refusal.self) { try records.reconcile() }
        #expect(refusal?.message.contains("would become two customers") == true)
    }
}
