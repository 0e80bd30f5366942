// Tests how an import links a guest to a customer account, that is, merges the guest's email address into the account's
// id. The import must link in the same way as the running daemon does, and must respect the merges and erasures that
// the daemon has already made.
import Foundation
import Model
import Testing

@testable import Guesser
@testable import Import
@testable import Intake
@testable import Tables

@Suite struct LinkTests {
    private static let orders = """
        Order ID,Customer ID,Email,Order Date,Total
        1001,,ann@x.de,2025-03-01T10:00:00Z,10.00
        1002,71,ann@x.de,2025-03-02T10:00:00Z,20.00
        1003,72,ann@x.de,2025-03-03T10:00:00Z,30.00
        1004,,bo@x.de,2025-03-04T10:00:00Z,40.00
        1005,73,cy@x.de,2025-03-05T10:00:00Z,50.00
        """

    private func importer(_ identity: IdentityPolicy? = IdentityPolicy(), customers: String? = nil) throws -> Importer {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        (environment.currency, environment.identity) = ("EUR", identity)
        return try Importer(
            [MemoryFile(LinkTests.orders)], customers: customers.map { MemoryFile("customers.csv", Array($0.utf8)) },
            ImportChoices(), environment)
    }

    /// Returns each event's customer id, followed by the other ids in its `also` field.
    private func ids(_ importer: Importer) -> [String] {
        var lines: [String] = []
        importer.forEachEvent { event in
            let object = (try? JSONSerialization.jsonObject(with: Data(event.json))) as? [String: Any] ?? [:]
            let also = object["also"] as? [String] ?? []
            lines.append(([object["customer_id"] as? String ?? ""] + also).joined(separator: " "))
        }
        return lines
    }

    private func time(day: Int) -> Int64 { CivilTime.parse("2025-03-0\(day)T10:00:00Z") ?? 0 }

    @Test func anEmailAddressIsLinkedToTheFirstAccountThatUsesIt() throws {
        let linked = try importer()
        #expect(ids(linked) == ["71 ann@x.de", "71 ann@x.de", "72", "bo@x.de", "73 cy@x.de"])
        #expect(linked.report.contains("5 orders of 4 customers") && linked.report.contains("1 guest was linked"))
        #expect(ids(try importer(nil)) == ["ann@x.de", "71", "72", "bo@x.de", "73"])
    }

    @Test func customerExportTakesPrecedenceOverOrders() throws {
        let linked = try importer(customers: "Customer ID,Email\n72,ann@x.de\n74,bo@x.de\n")
        #expect(ids(linked) == ["72 ann@x.de", "71", "72 ann@x.de", "74 bo@x.de", "73 cy@x.de"])
    }

    @Test func ignoredIDsAndTheIDLimitAreRespected() throws {
        var (ignoring, limited) = (IdentityPolicy(), IdentityPolicy())
        (ignoring.ignored, limited.maxIDs) = ([TextPattern("ann@*")], 1)
        #expect(ids(try importer(ignoring)) == ["71", "72", "bo@x.de", "73 cy@x.de"])
        #expect(ids(try importer(limited)) == ids(try importer(nil)))
    }

    @Test func liveLinkTakesPrecedenceOverTheFiles() throws {
        let importer = try self.importer()
        let alias = AliasTable.Alias(
            id: Array("ann@x.de".utf8), into: Array("72".utf8), isExplicit: false, openMerge: nil)
        importer.use(AliasTable([alias]), ErasedList())
        let records = LiveRecords(importer)
        records.add(customer: "ann@x.de", order: ("1001", time(day: 1)), isImported: false)
        _ = try records.reconcile()
        #expect(ids(importer) == ["72", "71", "72 ann@x.de", "bo@x.de", "73 cy@x.de"])
    }

    @Test func previouslyImportedGuestIsLinkedAfterTheOrders() throws {
        let importer = try self.importer()
        importer.use(AliasTable(), ErasedList())
        let records = LiveRecords(importer)
        records.add(customer: "ann@x.de", order: ("1001", time(day: 1)), isImported: true)
        _ = try records.reconcile()
        #expect(ids(importer) == ["ann@x.de", "71", "72", "bo@x.de", "73 cy@x.de", "71 ann@x.de"])
    }

    @Test func aMovedOrderStaysWithItsLatestCustomer() throws {
        let importer = try self.importer()
        let records = LiveRecords(importer)
        for customer in ["79", "73"] {
            records.add(customer: customer, order: ("1005", time(day: 5)), isImported: false)
        }
        records.addRemoval(of: "1005", from: "73")
        _ = try records.reconcile()
        #expect(ids(importer).last == "79")
    }

    @Test func anOrderWhoseMoveWasTrimmedStaysWithItsLatestCustomer() throws {
        let importer = try self.importer()
        let records = LiveRecords(importer)
        records.add(customer: "73", order: ("1005", time(day: 5)), isImported: true)
        for customer in ["73", "79"] { records.addStoredOwner(customer, of: "1005") }
        _ = try records.reconcile()
        #expect(ids(importer).last == "79")
    }

    @Test func accountsThatShareAnAddressKeepTheirProfiles() throws {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        (environment.currency, environment.identity) = ("EUR", IdentityPolicy())
        environment.detectsStandardFields = true
        let importer = try Importer(
            [MemoryFile("Order ID,Email,Order Date,Total\n1001,ann@x.de,2025-03-01T10:00:00Z,10.00\n")],
            customers: MemoryFile("customers.csv", Array("Customer ID,Email\n71,ann@x.de\n72,ann@x.de\n".utf8)),
            ImportChoices(), environment)
        let records = LiveRecords(importer)
        records.add(customer: "72", order: ("1001", time(day: 1)), isImported: false)
        _ = try records.reconcile()
        #expect(ids(importer).map { $0.prefix(2) } == ["72", "71", "72"])
    }

    /// Returns true if the orders may be sent beside live orders of `buyers`, of whom `linked` have an address.
    private func passes(_ orders: String, buyers: [String], linked: [String]) throws -> Bool {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        (environment.currency, environment.identity) = ("EUR", IdentityPolicy())
        let importer = try Importer([MemoryFile(orders)], ImportChoices(), environment)
        let aliases = linked.map {
            AliasTable.Alias(id: Array("u\($0)@x.de".utf8), into: Array($0.utf8), isExplicit: false, openMerge: nil)
        }
        importer.use(AliasTable(aliases), ErasedList())
        let records = LiveRecords(importer)
        for buyer in buyers { records.add(customer: buyer, order: ("9\(buyer)", time(day: 20)), isImported: false) }
        return (try? records.reconcile()) != nil
    }

    @Test func addressesAndNumbersMayMeetIfTheAccountsAreLinked() throws {
        func orders(_ header: String, _ buyer: (Int) -> String) -> String {
            "Order ID,\(header),Order Date,Total\n"
                + (41...49).map { "10\($0),\(buyer($0)),2025-03-01T10:00:00Z,10.00\n" }.joined()
        }
        let byAddress = orders("Email") { "u\($0)@x.de" }
        #expect(try passes(byAddress, buyers: ["41"], linked: ["41"]))
        #expect(try passes(byAddress, buyers: ["77"], linked: ["77"]))
        #expect(try passes(byAddress, buyers: ["41", "78"], linked: ["41"]))
        #expect(try !passes(byAddress, buyers: ["41"], linked: []))
        #expect(try !passes(byAddress, buyers: ["41", "78", "79"], linked: ["41"]))
        let guest = ["guest@x.de"]
        #expect(try passes(orders("Customer ID,Email") { "\($0),u\($0)@x.de" }, buyers: guest, linked: []))
        #expect(try !passes(orders("Customer ID") { "\($0)" }, buyers: guest, linked: []))
    }

    @Test func guestsMayHaveThePaymentProvidersIDs() throws {
        let payers = (41...44).map { "cus_\($0)" }
        let guests = (41...49).map { "10\($0),ucus_\($0)@x.de,2025-03-01T10:00:00Z,10.00\n" }
        #expect(try passes("Order ID,Email,Order Date,Total\n" + guests.joined(), buyers: payers, linked: payers))
    }

    @Test func aTrialOrderStopsAnImportOnlyUntilItsCustomerIsErased() throws {
        func reconcile(_ erased: ErasedList) throws {
            let importer = try self.importer()
            importer.use(AliasTable(), erased)
            let records = LiveRecords(importer)
            records.add(customer: "c7", order: ("e1", time(day: 20)), isImported: false)
            _ = try records.reconcile()
        }
        var erased = ErasedList()
        let refusal = #expect(throws: Refusal.self) { try reconcile(erased) }
        #expect(refusal?.message.hasSuffix("(rfmd erase)") == true)
        _ = erased.set(ErasedList.Erasure(cutoff: time(day: 21), erasedAt: time(day: 21)), for: Array("c7".utf8))
        try reconcile(erased)
    }

    @Test func erasedPeopleAreLeftOutUntilTheyOrderAgain() throws {
        var erased = ErasedList()
        for id in ["71", "bo@x.de"] {
            _ = erased.set(ErasedList.Erasure(cutoff: time(day: 3), erasedAt: time(day: 3)), for: Array(id.utf8))
        }
        _ = erased.set(ErasedList.Erasure(cutoff: time(day: 9), erasedAt: time(day: 9)), for: Array("cy@x.de".utf8))
        let importer = try self.importer()
        importer.use(AliasTable(), erased)
        #expect(ids(importer) == ["72 ann@x.de", "bo@x.de", "73"])
        #expect(importer.erasedCounts.orders == 2 && importer.eventCounts.orders == 3)
        var registered: [String] = []
        importer.forEachOrder(since: 0) { order, _, _, _ in registered.append(order) }
        #expect(registered == ["1003", "1004", "1005"])
    }
}
