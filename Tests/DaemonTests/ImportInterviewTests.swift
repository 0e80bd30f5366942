// Tests the terminal prompts that ask for information missing from an order export, such as its time zone or currency.
import Foundation
import TestSupport
import Testing

@testable import Commands
@testable import ImportSending
@testable import Options

@Suite struct ImportInterviewTests {
    private let orders = "order no,date,customer,total\n1,2025-09-14 10:00,ann,30.00\n2,2025-09-15 11:00,bo,9.00\n"

    /// Imports a table and types `answers` at the prompts. Returns the resulting options, or nil if the import was
    /// refused.
    private func interview(
        _ table: String, _ answers: [String], given: [String: String] = [:], command: String = "explore"
    ) throws -> (
        options: String?, screen: String
    ) {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let file = try DiskFile(try folder.write(table, to: "orders.csv"))
        var (lines, screen) = (answers[...], "")
        let terminal = Prompt(readLine: { lines.popFirst() }, write: { screen += $0 })
        var invocation = Invocation(command: command)
        invocation.values = given
        invocation.repeated = given.mapValues { [$0] }
        let imported = try? ImportedFiles.read([file], unread: [], invocation, nil, isNewShop: true, asking: terminal)
        #expect(lines.isEmpty, "\(screen)")
        return (imported.map { ImportedFiles.commandLine($0.options) }, screen)
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("europe/london", "£", "--zone Europe/London --currency GBP"),
        (" new york ", "usd", "--zone America/New_York --currency USD"),
        ("utc", "'eur'", "--zone UTC --currency EUR"),
    ])
    func answersAreAcceptedAsPeopleTypeThem(zone: String, currency: String, options: String) throws {
        let result = try interview(orders, [zone, currency, "yes"])
        #expect(result.options == options, "\(result.screen)")
        #expect(result.screen.contains("To skip these questions next time, add \(options)\n"))
    }
    #endif

    @Test func eachUnknownConsentIsAskedAbout() throws {
        let rows = ["A", "B", "C"].enumerated().map { "\($0 + 1),2025-09-14,k\($0),30.00,\($1)\n" }.joined()
        let result = try interview(
            "order no,date,customer,total,Newsletter\n" + rows, ["refused", "1", "2", "yes"], given: ["currency": "EUR"]
        )
        #expect(
            result.options == "--currency EUR --grants 'Newsletter=B' --refusals 'Newsletter=A,Newsletter=C'",
            "\(result.screen)")
    }

    /// A script may start `rfmd serve` with such a file at a terminal, because 0.7.0 asked nothing about it.
    @Test(arguments: ["explore", "serve"]) func aVendorsUnpaidOrdersRaiseNoQuestion(command: String) throws {
        let table = """
            Name,Email,Financial Status,Paid at,Currency,Total,Created at,Lineitem quantity
            #1,ann@example.org,paid,2025-09-14 10:00:00 +0000,EUR,30.00,2025-09-14 10:00:00 +0000,1
            #2,bo@example.org,pending,,EUR,9.00,2025-09-15 11:00:00 +0000,1

            """
        let result = try interview(table, [], command: command)
        #expect(result.options != nil, "\(result.screen)")
    }

    /// A shop would otherwise refuse the files after the user has confirmed them.
    @Test func aNewShopAsksAboutARefundOfUnknownAmount() throws {
        let rows = "1,2025-09-14,ann,30.00,paid\n2,2025-09-15,bo,9.00,partially refunded\n"
        let result = try interview(
            "order no,date,customer,total,status\n" + rows, ["yes", "yes"], given: ["currency": "EUR"], command: "serve"
        )
        #expect(result.options == "--currency EUR --sales 'paid,partially refunded'", "\(result.screen)")
    }

    @Test func theMeaningIsCorrectedConfirmedAndSaved() throws {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = try folder.write("", to: "shop.mapping")
        let table = "order no,date,customer,total,status\n1,2025-09-14,ann,30.00,paid\n2,2025-09-15,bo,9.00,pending\n"
        #expect(try interview(table, [], given: ["currency": "EUR"]).options == nil)
        let first = try interview(
            table, ["status", "pending", "sale", ""], given: ["currency": "EUR", "save-mapping": path])
        #expect(first.options == "--currency EUR --meaning 'status=pending=sale'", "\(first.screen)")
        #expect(first.screen.contains("nothing   pending: 1 row, EUR 9.00") && first.screen.contains("for EUR 39.00"))
        let second = try interview(table, [], given: ["mapping": path])
        #expect(second.options != nil && second.screen.isEmpty, "\(second.screen)")
    }

    @Test(arguments: [
        ("tally-day-book", "Date,Particulars,Vch Type,Vch No.,Debit Amount", "Sales", "Credit Note"),
        ("tally-sales-register", "Date,Particulars,Voucher Type,Voucher No.,Gross Total", "Sales", "Credit Note"),
        ("quickbooks-desktop", "Date,Name,Type,Num,Amount", "Sales Receipt", "Credit Memo"),
        ("quickbooks-online", "Transaction date,Customer full name,Transaction type,Num,Amount", "Invoice", "Refund"),
    ])
    func aShippedMappingReadsItsReport(name: String, header: String, sale: String, refund: String) throws {
        let rows = "2025-09-14,ann,\(sale),1,30.00\n2025-09-15,bo,\(sale),2,9.00\n2025-09-16,bo,\(refund),3,4.00\n"
        let result = try interview("\(header)\n\(rows)", ["yes"], given: ["currency": "EUR", "mapping": name])
        #expect(result.screen.contains("2 orders of 2 customers, for EUR 35.00"), "\(result.screen)")
        #expect(result.screen.contains("refund    \(refund): 1 row, EUR -4.00"), "\(result.screen)")
    }

    @Test func aMistypedSumIsAskedForAgain() throws {
        let table = "order no,date,customer,Net,Tax\n1,2025-09-14,ann,30.00,6.00\n"
        let result = try interview(
            table, ["amount", "Net + Tx", "Net + Tax", "yes"], given: ["currency": "EUR", "amount": "Net"])
        #expect(result.screen.contains("no column 'Tx' for --amount; did you mean 'Tax'?"), "\(result.screen)")
        #expect(result.options != nil && result.screen.contains("for EUR 36.00"), "\(result.screen)")
    }

    @Test func aCorrectionThatFailsKeepsTheOtherAnswers() throws {
        let result = try interview(orders, ["UTC", "EUR", "amount", "customer", "total", "amount", "customer", "yes"])
        #expect(result.options == "--zone UTC --currency EUR --amount total", "\(result.screen)")
    }

    @Test func aDoubtWithoutAQuestionPrecedesTheConfirmation() throws {
        let table = "Order,Date,Customer,Total\n1,2025-03-14,c1,30.00\n2,2025-03-15,\"c1, c2\",9.00\n"
        #expect(try interview(table, [], given: ["currency": "EUR"]).screen.contains("Warning: "))
    }

    @Test func theAnswerThatRowsAreOrdersNamesNoFile() throws {
        let table = "Customer ID,Created,Total\n" + (1...5).map { "K\($0),2025-0\($0)-14,80.00\n" }.joined()
        let result = try interview(table, ["orders", "yes"], given: ["currency": "EUR"])
        #expect(result.options == "--currency EUR --order none", "\(result.screen)")
    }

    @Test func aSavedStatusHoldsInAnotherSpelling() throws {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = try folder.write("currency=EUR\nno-sales=Shipped\nstatuses=Shipped\n", to: "shop.mapping")
        let table = "order no,date,customer,total,status\n1,2025-09-14,ann,30.00,paid\n2,2025-09-15,bo,9.00,SHIPPED\n"
        #expect(try interview(table, ["yes"], given: ["mapping": path]).screen.contains("for EUR 30.00"))
    }

    @Test func anExcludedValueIsNotAskedAboutAgain() throws {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let saved = "currency=EUR\nno-sales=Receipt\nstatuses=Receipt,Sales\nmeaning=Type=Sales=sale\n"
        let path = try folder.write(saved, to: "shop.mapping")
        let table = "Date,Customer,Type,Amount\n2025-09-14,ann,Sales,30.00\n2025-09-15,bo,Receipt,9.00\n"
        #expect(try interview(table, ["yes"], given: ["mapping": path]).screen.contains("for EUR 30.00"))
    }

    @Test func aMappingsErrorOffersOnlyWhatItMayHold() {
        let error = #expect(throws: (any Error).self) { try ImportAnswers(["byer=Name"], from: "a.mapping, line 1") }
        let text = String(describing: error)
        #expect(text.contains("buyer") && !text.contains("earlier"))
    }

    @Test func aPlainTableIsConfirmedToo() throws {
        let result = try interview(orders, ["UTC", "EUR"])
        let lines = "  customer  customer\n  time      date\n  order     order no\n  amount    total\n"
        #expect(result.options == nil && result.screen.contains(lines), "\(result.screen)")
        #expect(result.screen.contains("2 orders of 2 customers, for EUR 39.00 after refunds. Is this right?"))
    }

    @Test func aPlaceholderShowsAsTheTopCustomerAndIsCorrected() throws {
        let names = ["Not connected", "Not connected", "Not connected", "moth"]
        let rows = names.enumerated().map { "T\($0),2025-01-1\($0),p\($0)@example.com,\($1),5.00\n" }.joined()
        let result = try interview(
            "Transaction ID,Date,Buyer Email,DiscordUsername,Amount\n" + rows, ["customer", "Buyer Email", "yes"],
            given: ["currency": "EUR"])
        #expect(result.screen.contains("most orders is 'Not connected', with 3"), "\(result.screen)")
        #expect(result.screen.contains("4 orders of 4 customers"), "\(result.screen)")
    }

    @Test func theValuesOfAColumnAreAskedAboutAtOnce() throws {
        let kinds = ["Sales", "Sales", "Sales", "Payment", "Journal", "Contra", "Sales Order", "Sales Export"]
        let rows = kinds.enumerated().map { "2025-03-1\($0),c\($0),\($1),V\($0),1\($0).00\n" }.joined()
        let result = try interview(
            "Date,Customer,Vch Type,Vch No.,Amount\n" + rows, ["Sales, Sales Export", "", "", "yes"],
            given: ["currency": "EUR"])
        #expect(result.screen.contains("4 orders of 4 customers, for EUR 50.00"), "\(result.screen)")
    }

    @Test func aVendorsExportNeedsNoConfirmation() throws {
        let table =
            "Name,Email,Financial Status,Total,Created at,Lineitem quantity\n#1001,ann@x.de,paid,30.00,2025-09-14,1\n"
        let result = try interview(table, [], given: ["currency": "EUR"])
        #expect(result.options != nil && result.screen.isEmpty, "\(result.screen)")
    }

    @Test func aWrongAnswerIsExplainedAndAskedAgain() throws {
        let result = try interview(orders, ["Atlantis", "UTC", "", "$", "cad", "yes"])
        #expect(result.options == "--zone UTC --currency CAD")
        #expect(
            result.screen.contains("There is no time zone 'Atlantis'") && result.screen.contains("'$' may be USD or"))
    }

    @Test func anEmptyAnswerTakesTheSuggestedZone() throws {
        let result = try interview(orders, ["", "yes"], given: ["currency": "EUR", "listen": "127.0.0.1:0"])
        let zone = try #require(result.screen.firstMatch(of: /\[(.+)\]/)?.1)
        #expect(result.options == "--zone \(zone) --currency EUR")
        #expect(result.screen.contains("add --zone \(zone)\n"))
    }

    @Test func theImportIsRefusedIfInputEndsEarly() throws {
        #expect(try interview(orders, ["UTC"]).options == nil)
    }

    @Test(arguments: ["1", "Household Key"]) func aColumnIsChosenByNumberOrName(answer: String) throws {
        let rows = (0..<40).map { "\($0 % 7 + 1),\(31_000 + $0),\($0 + 1).50,2025-09-14 10:\(10 + $0):00\n" }
        let table = "household_key,basket_id,sales_value,transaction_timestamp\n" + rows.joined()
        let result = try interview(table, [answer, "UTC", "USD", "yes"])
        #expect(result.options == "--zone UTC --currency USD --buyer household_key", "\(result.screen)")
        #expect(result.screen.contains("  1  household_key  (such as "))
    }

    @Test func anAnswerThatDoesNotHelpEndsTheQuestions() throws {
        let rows = (1...12).map { "\($0),\($0 <= 5 ? "2025-09-14" : ""),c\($0),30.00\n" }
        let result = try interview(
            "order no,date,customer,total\n" + rows.joined(), ["total", "date"], given: ["currency": "EUR"])
        // A further question would meet the end of the input, which ends the line.
        #expect(result.options == nil && result.screen.hasSuffix("Number or name: "), "\(result.screen)")
    }

    /// Only `rfmd explore` prompts the user. The script types Ctrl-D at a pseudo-terminal.
    @Test(arguments: ["explore", "import"]) func onlyExplorePromptsAtATerminal(command: String) throws {
        let folder = try TemporaryFolder()
        let config = try folder.write("kafka: { bootstrap: unused }\ninputs: [ { topic: t } ]\n", to: "rfmd.yaml")
        let script = """
            import os, pty, subprocess, sys
            master, terminal = pty.openpty()
            os.write(master, b"\\x04")
            status = subprocess.run(sys.argv[1:], stdin=terminal, stderr=terminal, timeout=60).returncode
            os.close(terminal)
            try:
                while data := os.read(master, 4096):
                    sys.stdout.buffer.write(data)
            except OSError:
                pass
            sys.exit(status)
            """
        let file = try folder.write(orders, to: "orders.csv")
        let result = try Command.run("python3", ["-c", script, try Repository.binary(), command, file, "-c", config])
        #expect(result.status == 1 && result.outputText.contains("rfmd \(command): 2 problems must be resolved first"))
        #expect(result.outputText.contains("What time zone are the times in?") == (command == "explore"))
        #expect(result.outputText.contains("choose them interactively: rfmd explore ") == (command == "import"))
    }
}
