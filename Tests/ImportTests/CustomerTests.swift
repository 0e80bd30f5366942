// Tests how the import identifies customers, including names that several people share and cells without a customer.
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite("Customers in exported tables")
struct CustomerTests {
    @Test(arguments: [("Müller", "Müller"), ("Ann", "Ann"), ("ann", "ann")])
    func twoPeopleWithTheSameNameAreTwoCustomers(one: String, other: String) throws {
        let text = """
            Bestellnr;Datum;Kunde;E-Mail;Summe
            1;14.09.2025;\(one);a.mueller@example.de;100,00
            2;15.09.2025;\(other);b.mueller@example.de;50,00
            3;16.09.2025;Weber;c.weber@example.de;20,00
            """
        #expect(
            try ImportResults.orders(text) == [
                "a.mueller@example.de 100.00", "b.mueller@example.de 50.00", "c.weber@example.de 20.00",
            ])
    }

    /// Names may be the only usable identifier. The report then warns that people with the same name are merged.
    @Test func namesAreUsedWhenFewRowsHaveAnEmail() throws {
        let rows = (1...9).map { "\($0),2025-09-1\($0 % 10),Name\("abcdefghi".dropFirst($0 - 1).first!),,9.00\n" }
        let text = "order no,date,customer,email,total\n" + rows.joined() + "10,2025-09-18,Zoe,zoe@x.de,8.00\n"
        #expect(try ImportResults.orders(text).count == 10)
        var choices = ImportChoices()
        choices.currency = "EUR"
        let report = try Importer.read([MemoryFile(text)], choices).report
        #expect(report.contains("two people with the same name count as one customer"), "\(report)")
    }

    #if SLOW_TESTS
    @Test(arguments: ["#N/A", "#NV", "#REF!", "#BEZUG!", "#VALUE!", "#DIV/0!", "#Н/Д", "#¡REF!", "#NAME?", "Err:502"])
    func formulaErrorsAreTreatedAsMissingValues(cell: String) throws {
        let text = """
            order_no,customer_no,date,total
            1,K1,2025-09-14,100.00
            2,\(cell),2025-09-15,90.00
            \(cell),K2,2025-09-16,80.00
            \(cell),K2,2025-09-17,70.00
            3,K2,2025-09-18,\(cell)
            """
        var choices = ImportChoices()
        choices.currency = "EUR"
        let importer = try Importer.read([MemoryFile(text)], choices)
        #expect(ImportResults.orders(importer.events) == ["K1 100.00"])
        #expect(
            importer.reconciliation.suffix(3) == [
                "1 90.00 left out, no customer: row 3", "2 150.00 left out, no order number: rows 4, 5",
                "1 left out, no readable amount: row 6",
            ])
    }

    @Test(arguments: [
        ("Customer ID,Customer name", "7,Ann Lee", ",Bo Lind"), ("Customer ID,Name", "7,Ann Lee", "0,Bo Lind"),
        ("Customer ID,Customer", "7,Ann Lee", "guest,Bo Lind"),
        ("Customer ID,First name,Last name", "7,Ann,Lee", ",Bo,Lind"),
        ("Kundennummer,Kunde", "7,Ann Lee", ",Bo Lind"),
    ])
    func guestWithOnlyANameIsACustomer(header: String, known: String, guest: String) throws {
        let text = """
            Order,Date,\(header),Total
            1,2025-09-14,\(known),10.00
            2,2025-09-15,\(guest),20.00
            3,2025-09-16,\(known),30.00
            """
        let expected = ["7 10.00", "Bo Lind 20.00", "7 30.00"]
        #expect(try ImportResults.orders(text) == expected)
        #expect(
            ImportResults.orders(try ImportResults.events(text) { $0.inheritsCustomerFromAbove = true }) == expected)
    }
    #endif

    @Test func aNameDoesNotSplitAnOrderThatHasAnID() throws {
        let text = """
            Order,Date,Customer ID,Customer name,Item,Amount
            1,2025-09-14,,Ann Lee,tea,10.00
            1,2025-09-14,7,Ann Lee,cup,5.00
            2,2025-09-15,8,Bo Lind,tea,20.00
            2,2025-09-15,,Bo Lind,cup,6.00
            """
        #expect(try ImportResults.orders(text) == ["7 15.00", "8 26.00"])
    }

    /// `--named-once` means that a customer is named only in their first row, so an empty cell refers to the customer
    /// in the row above.
    @Test func namedOnceOptionDoesNotAssignAGuestOrderToTheCustomerAbove() throws {
        let text = """
            Order,Date,Customer ID,Customer name,Total
            1,2025-09-14,7,Ann Lee,10.00
            2,2025-09-15,,,11.00
            3,2025-09-16,,Ann Lee,12.00
            4,2025-09-17,,Bo Lind,20.00
            5,2025-09-18,8,Cy Falk,30.00
            6,2025-09-19,0,,40.00
            """
        let events = try ImportResults.events(text) {
            ($0.inheritsCustomerFromAbove, $0.columns[.buyer]) = (true, "Customer ID")
        }
        #expect(ImportResults.orders(events) == ["7 10.00", "7 11.00", "7 12.00", "8 30.00"])
    }

    @Test func namedOnceOptionIsNotSuggestedIfCustomersAreNamedRepeatedly() throws {
        let text = "Order,Date,Customer,Total\n1,2025-01-14,ann,5.00\n2,2025-01-15,,6.00\n3,2025-01-16,ann,7.00\n"
        #expect(try !Importer.read([MemoryFile(text)], currency: "EUR").report.contains("--named-once"))
    }

    @Test(arguments: ["deleted@site.invalid", "NoEmail@example.com", "Former customer <deleted@site.invalid>"])
    func placeholderAddressesDoNotIdentifyACustomer(address: String) throws {
        let text = """
            Order,Date,Email,Customer name,Total
            1,2025-09-14,ann@example.com,Ann Lee,10.00
            2,2025-09-15,\(address),Former customer,20.00
            3,2025-09-16,\(address),Former customer,30.00
            """
        let importer = try Importer.read([MemoryFile(text)], currency: "EUR")
        #expect(ImportResults.orders(importer.events) == ["ann@example.com 10.00"])
        #expect(importer.reconciliation.last == "2 50.00 left out, no customer: rows 3, 4")
    }

    @Test(arguments: ["#1042", "#A-17", "#VIP-3", "Errol"]) func idsThatResembleFormulaErrorsAreKept(cell: String) {
        #expect(Array(cell.utf8).withUnsafeBytes { CustomerText.identifier($0) } == cell)
    }
}
