// Tests how the import identifies customers, including names that several people share and cells without a customer.
import Testing

@testable import Import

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
        let report = importer.report
        #expect(report.contains("1 no customer: row 3\n") && report.contains("2 no order number: rows 4, 5\n"))
        #expect(report.contains("1 no amount that can be read: row 6\n"), "\(report)")
    }

    @Test(arguments: ["#1042", "#A-17", "#VIP-3", "Errol"]) func idsThatResembleFormulaErrorsAreKept(cell: String) {
        #expect(Array(cell.utf8).withUnsafeBytes { CustomerText.identifier($0) } == cell)
    }
}
