// Tests that the import never guesses a consent, and never loses a refusal.
import Intake
import Model
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct ConsentImportTests {
    private static let orders = "Order ID,Customer ID,Order Date,Total\n1,K1,2025-09-14,5.00\n2,K2,2025-09-15,6.00\n"

    private func read(
        _ files: [String] = [orders], customers: String? = nil, consents: [String] = ["marketing"],
        _ change: (inout ImportChoices) throws -> Void = { _ in }
    ) throws -> Importer {
        var choices = ImportChoices()
        choices.currency = "EUR"
        choices.zone = "UTC"
        try change(&choices)
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        environment.schema = PortraitSchema(attributes: consents.map { .init($0, .consent) })
        environment.identity = IdentityPolicy()
        return try Importer(
            files.enumerated().map { MemoryFile("file\($0).csv", Array($1.utf8)) },
            customers: customers.map { MemoryFile("customers.csv", Array($0.utf8)) }, choices, environment)
    }

    /// Returns the day of the last event of each customer who has an event that contains `text`.
    private func days(_ importer: Importer, with text: String = #""marketing":false"#) -> [String: String] {
        var days: [String: String] = [:]
        importer.forEachEvent { event in
            guard String(decoding: event.json, as: UTF8.self).contains(text) else { return }
            days[event.customer] = String(CivilTime.text(event.time).prefix(10))
        }
        return days
    }

    private func customers(_ header: String, _ first: String, _ second: String) -> String {
        "Customer ID,Email,\(header)\nK1,k1@x.de,\(first)\nK2,k2@x.de,\(second)\n"
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("Email status", "subscribed", "unsubscribed"), ("Newsletter cancelled", "no", "yes"), ("取消订阅", "否", "是"),
        ("Email Unsubscribed", "False", "True"), ("HasOptedOutOfEmail", "0", "1"), ("do_not_contact", "f", "t"),
        ("Keine Werbung", "nein", "ja"), ("Werbesperre", "", "ja"), ("Désabonné", "non", "oui"), ("是否退订", "否", "是"),
        ("수신거부", "X", "O"), ("마케팅수신동의", "O", "X"), ("Newsletter", "✔️", "x"), ("配信停止", "", "○"),
        ("Marketing consent", "granted", "withdrawn"), ("Email Marketing: Status", "pending", "UNSUBSCRIBED"),
        ("Newsletter Status", "accepted", "declined"), ("Unsubscribed at", "0000-00-00", "13.02.2025"),
        ("Newsletter,Abgemeldet am", "ja,", "ja,2025-02-13"),
        ("Accepts Email Marketing,SMS Opt Out", "yes,yes", "no,no"),
        ("Newsletter (No/Yes)", "yes", "no"), ("Unsubscribed at", "", "45123.53"),
        ("Unsubscribed via link", "no", "yes"), ("Opted out by link", "", "2025-02-13"),
        ("Newsletter,Unsubscribe link", "yes,https://x.de/1", "no,https://x.de/2"),
    ])
    func onlyTheSecondCustomerRefuses(header: String, first: String, second: String) throws {
        let table = customers(header, first, second)
        let inOrders =
            "Order ID,Customer ID,Order Date,Total,\(header)\n1,K1,2025-09-14,5.00,\(first)\n2,K2,2025-09-15,6.00,\(second)\n"
        let named = try read(customers: table) { $0.portraitColumns["marketing"] = String(header.prefix { $0 != "," }) }
        for importer in [try read(customers: table), named, try read([inOrders])] {
            #expect(Array(days(importer).keys) == ["K2"] && days(importer, with: "implied")["K2"] == nil)
            #expect(importer.eventCounts.orders == 2, "\(importer.summary)")
        }
    }
    #endif

    @Test func aColumnWithUnconfirmedOptInsTellsThemFromConfirmedOnes() throws {
        let importer = try read(customers: customers("Email Marketing: Status", "Pending", "subscribed"))
        let found = ["pending", "confirmed"].map { Array(days(importer, with: #""marketing":"\#($0)""#).keys) }
        #expect(found == [["K1"], ["K2"]])
        #expect(importer.summary.contains("'Pending' in 1 row: not confirmed\n"))
    }

    @Test func notHavingOptedOutIsNoGrant() throws {
        let importer = try read(customers: customers("Opt-out", "no", "yes"))
        #expect(days(importer, with: "implied").isEmpty)
        #expect(importer.summary.contains("column\n      'no' in 1 row: no statement\n      'yes' in 1 row: refused\n"))
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("Newsletter", "paused"), ("Newsletter", "X"), ("Newsletter", "2"), ("Opt-out", "confirmed"),
        ("Markkinointikielto", "1"), ("Not unsubscribed", "no"), ("Newsletter paused", "yes"),
    ])
    func anUnknownValueStopsUntilAnOptionSettlesIt(header: String, value: String) throws {
        func run(_ list: String) throws -> Importer {
            try read(customers: customers(header, "", value)) {
                $0.portraitColumns["marketing"] = header
                try $0.addConsentValues(list, meaning: .refusal)
            }
        }
        let refusal = #expect(throws: Refusal.self) { try run("") }
        #expect(refusal?.message.contains("--refusals '\(header)=\(value)'") == true)
        for list in [value, "\(header)=\(value)", "\(header)=*"] { #expect(Array(days(try run(list)).keys) == ["K2"]) }
    }
    #endif

    @Test func aRefusalOutlivesItsRow() throws {
        let orders = """
            Order ID,Customer ID,Order Date,Total,Status,Marketing consent
            1,K1,2025-09-14,5.00,paid,yes
            1,K1,2025-09-14,5.00,paid,no
            2,K2,2025-09-15,6.00,cancelled,no
            3,K3,2025-09-16,7.00,pending,no
            4,K4,2025-09-17,8.00,paid,yes
            """
        let importer = try read([orders], customers: "Email,Newsletter\ncy@x.it,no\ncy@x.it,yes\n")
        #expect(
            days(importer) == ["K1": "2025-09-14", "K2": "2025-09-15", "K3": "2025-09-16", "cy@x.it": "2025-09-17"])
    }

    @Test func aCustomerTableAmongTheOrdersGivesItsRefusals() throws {
        let table = customers("Total Spent,Total Orders,Accepts Email Marketing", "5.00,1,yes", "6.00,1,no")
        #expect(days(try read([Self.orders, table])) == ["K2": "2025-09-15"])
    }

    @Test func anUnsubscribeKeepsItsOwnDate() throws {
        let importer = try read(customers: customers("Unsubscribed at", "2025-02-13", "2025-11-20"))
        #expect(days(importer) == ["K1": "2025-02-13", "K2": "2025-11-20"])
    }

    @Test func anOptOutConcernsOnlyItsOwnConsent() throws {
        let importer = try read(
            customers: customers("Terms,SMS opt-out,Unsubscribed", "yes,yes,no", "yes,no,yes"),
            consents: ["marketing", "sms", "terms"])
        let refused = ["marketing", "sms", "terms"].map { Array(days(importer, with: "\"\($0)\":false").keys) }
        #expect(refused == [["K2"], ["K1"], []])
    }

    @Test func optOutsByAddressCanBeSentToAShopWithAccounts() throws {
        let importer = try read([], customers: "Email,Unsubscribed at\ncy@x.it,2025-02-13\n")
        let records = LiveRecords(importer)
        records.add(customer: "17", order: nil, isImported: false)
        _ = try records.reconcile()
        #expect(days(importer) == ["cy@x.it": "2025-02-13"] && !importer.lacksProfileTime)
    }
}
