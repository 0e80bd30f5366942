// Tests the questions that the import asks the user when it refuses an ambiguous table, and the options that each
// answer selects. Also tests what a finished import reports to its caller.
import Model
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct QuestionTests {
    private let header = "order no,date,customer,total"

    private func questions(_ text: String, currency: String? = "EUR") -> [Question] {
        do throws(Refusal) { _ = try ImportResults.events(text, currency: currency) } catch { return error.questions }
        return []
    }

    private func options(_ question: Question?, _ answer: String) -> [String: String]? {
        try? question?.options(for: answer) { _ in nil }
    }

    @Test func oneRefusalCarriesAllKnownQuestions() {
        let all = questions("\(header)\n1,03/04/2025 10:00,ann,1.234\n", currency: nil)
        #expect(all.map(\.option) == ["dates", "decimal", "zone", "currency"])
        for answer in ["1", "DMY", " day "] { #expect(options(all.first, answer) == ["dates": "dmy"]) }
        for answer in ["0", "3", "?"] { #expect(options(all.first, answer) == nil) }
        for answer in [",", "comma"] { #expect(options(all.dropFirst().first, answer) == ["decimal": ","]) }
    }

    @Test func theColumnChosenForTheCustomerIsNotAlsoTheOrderNumber() throws {
        let rows = (0..<40).map { "\($0 % 7 + 1),\(31_000 + $0),\($0 + 1).50,2025-09-14T10:\(10 + $0):00Z\n" }
        let table = "household_key,basket_id,sales_value,transaction_timestamp\n" + rows.joined()
        let events = try ImportResults.events(table) { $0.columns[.buyer] = "household_key" }
        #expect(ImportResults.orders(events).count == 40)
    }

    @Test func answerSelectsWhichUnknownStatusesAreNotSales() throws {
        let rows = ["paid", "paid", "paid", "Blorp", "Zonk"].enumerated().map {
            "\($0 + 1),2025-09-14,c\($0),10.00,\($1)\n"
        }
        let table = "\(header),status\n" + rows.joined()
        let question = try #require(questions(table).first)
        for (answer, count) in [("1 2", 3), ("zonk, 1", 3), ("blorp", 4), ("None", 5)] {
            let list = try #require(options(question, answer)?["no-sales"])
            let events = try ImportResults.events(table) {
                $0.nonSaleStatuses = list.split(separator: ",").map { String($0) }
            }
            #expect(ImportResults.orders(events).count == count, "\(answer)")
        }
    }

    @Test(
        arguments: [
            ("+08:00", "+08:00", "Etc/GMT-8"), ("-05:00", "-05:00", "Etc/GMT+5"), ("Z", "Z", "UTC"),
            ("+05:30", "+05:30", "Asia/Kolkata"), ("+01:00", "+02:00", nil),
        ] as [(String, String, String?)])
    func zoneIsInferredFromASingleUTCOffset(first: String, second: String, zone: String?) throws {
        let table = "\(header)\n1,2025-09-14T10:00:00\(first),ann,3.00\n2,2025-09-15T10:00:00\(second),bo,4.00\n"
        #expect(try Importer.read([MemoryFile(table)], currency: "EUR").zoneName == zone)
        var choices = ImportChoices()
        choices.zone = "Berlin"
        #expect(try Importer.read([MemoryFile(table)], choices, currency: "EUR").zoneName == "Europe/Berlin")
    }

    @Test func theSummaryDoesNotMentionTheLiveTopic() throws {
        let table =
            "\(header),refunded amount,currency\n1,2025-09-14,ann,3.00,1.00,EUR\n2,2025-09-15,bo,4.00,0.00,EUR\n"
        let importer = try Importer.read([MemoryFile(table)])
        #expect(importer.report.contains("in the live topic") && !importer.summary.contains("in the live topic"))
    }

    @Test func theImportStatesItsExportTimeCurrenciesAndSummary() throws {
        let table =
            "\(header),currency\n1,2025-09-14,ann,3.00,EUR\n2,2025-09-15,bo,4.00,EUR\n3,2025-09-16,cy,5.00,USD\n"
        let undated = try Importer.read([MemoryFile(table)])
        #expect(undated.statedExportTime == nil && undated.orderCountsByCurrency == ["EUR": 2, "USD": 1])
        #expect(undated.report.hasPrefix(undated.summary + "For example\n") && undated.summary.contains("3 orders"))
        let dated = try Importer.read([MemoryFile("orders-2025-10-02.csv", Array(table.utf8))])
        #expect(dated.statedExportTime == CivilTime.parse("2025-10-02T23:59:59.999Z"))
    }
}
