// Tests which currency an imported amount gets when a table states several.
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct CurrencyColumnTests {
    private func table(_ header: String, _ first: String, _ second: String) -> String {
        "Order ID,Customer ID,Date,\(header)\n1,K1,2025-03-14,\(first)\n2,K2,2025-04-15,\(second)\n"
    }

    @Test(arguments: [
        ("Presentment Currency,Currency,Total", "EUR,GBP,8.50", "USD,GBP,3.50", "GBP"),
        ("Presentment Currency,Total (EUR)", "EUR,8.50", "USD,3.50", "EUR"),
        ("Presentment Currency,Presentment Amount,Total", "EUR,8.50,8.50", "USD,3.90,3.50", "EUR"),
        ("Settlement Currency,Total", "EUR,8.50", "USD,3.50", "EUR"),
        ("Currency,Quantity,Price per cup", "EUR,1,8.50", "EUR,2,3.50", "EUR"),
        ("Settlement Currency,Total", "USD,8.50", "USD,3.50", "EUR"),
        ("Currency,Total", "JMD,$8.50", "EGP,£3.50", "EGP"), ("Currency,Total", "EUR,8.50", "ＵＳＤ,3.50", "USD"),
    ])
    func theAmountGetsItsOwnCurrency(header: String, first: String, second: String, currency: String) throws {
        #expect(try ImportResults.events(table(header, first, second)).last?["currency"] == currency)
    }

    @Test func aPresentmentCurrencyDoesNotOverrideTheOption() throws {
        var choices = ImportChoices()
        choices.currency = "EUR"
        let file = MemoryFile(table("Presentment Currency,Total", "EUR,8.50", "USD,3.50"))
        let refusal = #expect(throws: Refusal.self) { try Importer.read([file], choices, currency: "EUR") }
        #expect(refusal?.message.contains("contradicts --currency EUR") == true)
        #expect(refusal?.message.contains("--currency-column 'Presentment Currency'") == true)
        let question = try #require(refusal?.questions.first)
        for (answer, total) in [("1", "EUR 8.50 + USD 3.50"), ("none", "EUR 12.00")] {
            choices.columns[.currency] = try question.options(for: answer) { $0 }["currency-column"]
            #expect(try Importer.read([file], choices).total == total)
        }
    }

    @Test(arguments: [("WST,$3", true), ("SDG,£3", true), ("GNF,3 Fr", true), ("AED,$3", false), ("VND,$3", false)])
    func onlySomeCurrenciesShareASymbol(cells: String, isShared: Bool) {
        let message = ImportResults.refusal(table("Currency,Total", "EUR,8.50", cells))
        #expect(message.contains(isShared ? "not refused" : "contradicts"))
    }

    @Test(arguments: [("Total", "€3.50"), ("Total", "$3.50"), ("Total", "3.50 USD"), ("Total (EUR)", "3.50")])
    func aContradictionIsRefused(header: String, amount: String) {
        let message = ImportResults.refusal(table("Currency,\(header)", "EUR,8.50", "GBP,\(amount)"))
        #expect(message.contains("'\(amount)' in '\(header)', row 3, contradicts 'GBP' in 'Currency'"))
    }
}
