// Tests that an export which the guesser misreads leads to its right result, by a question or by the confirmation.
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct CorrectionTests {
    private func read(_ files: [MemoryFile], _ options: [String: String] = [:]) throws(Refusal) -> Importer {
        var choices = ImportChoices()
        for role in ImportChoices.Role.allCases { choices.columns[role] = options[role.rawValue] }
        if let entry = options["meaning"] { try choices.addMeaning(entry) }
        try choices.addTableRoles(options["table"] ?? "")
        try choices.conflicts.addAnswers(options["earlier"] ?? "")
        let importer = try Importer.read(files, choices, currency: "EUR")
        importer.totalRivals(in: files, customers: nil)
        return importer
    }

    private func read(_ text: String, _ options: [String: String] = [:]) throws(Refusal) -> Importer {
        try read([MemoryFile(text)], options)
    }

    private func orders(_ text: String, choosing name: String, in question: Question?) throws -> [String] {
        let choice = try #require(question?.choices.first { $0.name == name })
        return ImportResults.orders(try read(text, choice.options).events)
    }

    @Test func eachMainColumnCanBecomeAnyColumn() throws {
        let text = """
            Order,Date,Shipped,Customer,Payer,Unit price,Qty,Fee
            1,2025-03-14,2025-03-16,ann,Mill,5.00,2,1.50
            2,2025-03-15,2025-03-18,bo,Mill,7.00,3,2.50
            """
        let columns = try read(text).meanings[0].mainColumns
        #expect(columns.map(\.value) == ["Customer", "Date", "Order", "Unit price × Qty"])
        #expect(
            columns.allSatisfy { $0.question.choices.prefix(8).map(\.name).joined(separator: ",") == text.prefix(52) })
        #expect(try orders(text, choosing: "Payer", in: columns[0].question) == ["Mill 10.00", "Mill 21.00"])
        #expect(try orders(text, choosing: "Unit price", in: columns[3].question) == ["ann 5.00", "bo 7.00"])
        let changed = try read(text, ["amount": "Fee", "quantity": "none"]).meanings[0].mainColumns[3]
        #expect(try orders(text, choosing: "Unit price × Qty", in: changed.question) == ["ann 10.00", "bo 21.00"])
    }

    @Test func creditNotesThatLookLikeInvoicesCanBeSubtracted() throws {
        let header = "Number,Customer,Invoice Date,Total\n"
        let files = [
            MemoryFile("a.csv", Array("\(header)I1,Alder,2025-03-14,500\nI2,Birch,2025-03-19,320\n".utf8)),
            MemoryFile("b.csv", Array("\(header)N1,Birch,2025-03-28,20\n".utf8)),
        ]
        let misread = try read(files)
        #expect(misread.totalAfterRefunds == "EUR 840.00")
        #expect(try read(files, try #require(misread.meanings[1].asRefunds)).totalAfterRefunds == "EUR 800.00")
        #expect(try read([files[0]]).meanings[0].asRefunds == nil)
    }

    /// Di's voucher is inserted as the third. Ann's first one then has the number of her second.
    @Test(arguments: [false, true]) func twoExportsWithRenumberedVouchersRaiseAQuestion(isNewestFirst: Bool) throws {
        func book(_ name: String, _ sales: [String]) -> MemoryFile {
            let rows = sales.enumerated().map { "\($0 + 1),\($1)\n" }
            return MemoryFile(name, Array("Invoice No,Date,Party Name,Amount\n\(rows.joined())".utf8))
        }
        let (start, end) = (["2025-03-14,Ben,100", "2025-03-15,Cy,200"], ["2025-03-17,Ann,300", "2025-03-18,Ann,400"])
        var files = [
            book("one.csv", start + end), book("two.csv", start + ["2025-03-16,Di,50"] + end + ["2025-03-21,Ben,600"]),
        ]
        if isNewestFirst { files.reverse() }
        let refusal = try #require(throws: Refusal.self) { try read(files) }
        #expect(refusal.message.contains("'4' of Ann") && refusal.message.contains("one.csv has '3' of Ann"))
        let importer = try read(files, try #require(refusal.questions.first).choices[0].options)
        #expect(importer.totalAfterRefunds == "EUR 1650.00" && importer.headline.orders == 6)
    }

    @Test func theTotalIsAfterRefunds() throws {
        let rows = "1,2025-03-14,ann,30.00,5.00\n2,2025-03-15,bo,9.00,0\n3,2025-03-16,bo,1.00,0\n"
        let importer = try read("Order,Date,Customer,Total,Refunded\n" + rows)
        #expect(importer.totalAfterRefunds == "EUR 35.00")
        #expect(importer.topCustomer?.id == "bo" && importer.topCustomer?.orders == 2)
    }

    @Test func anotherColumnIsOfferedWithItsTotalPerOrder() throws {
        let rows = [
            "1,2025-03-14,ann,30.00,34.00,10115", "1,2025-03-14,ann,30.00,34.00,10115",
            "2,2025-03-15,bo,9.00,13.00,80331",
        ]
        let importer = try read("Order,Date,Customer,Order amount,Xyzzy,Plugh\n" + rows.joined(separator: "\n"))
        #expect(importer.rivals.map { "\($0.formula): \($0.totalAfterRefunds ?? "")" } == ["Xyzzy: EUR 47.00"])
        #expect(!importer.summary.contains("100561"))
    }

    @Test func aLowerColumnIsOfferedWithoutAWarning() throws {
        let rows = "1,2025-03-14,ann,30.00,21.00\n2,2025-03-15,bo,20.00,14.00\n3,2025-03-16,cy,9.00,9.00\n"
        let importer = try read("Order,Date,Customer,Total,Xyzzy\n" + rows, ["amount": "Total"])
        #expect(importer.warnings.isEmpty && importer.rivals.map(\.total) == ["EUR 44.00"])
    }

    @Test func anUnreadOrderNumberIsOffered() throws {
        let rows = ["A/1,14,u1,100", "A/1,14,u1,40", "A/2,14,u1,60", "A/2,14,u1,25", "A/3,15,u2,30", "A/3,15,u2,5"]
        let text =
            "Voucher Number,Date,Party Name,Amount\n"
            + rows.map { $0.replacing(",1", with: ",2025-01-1", maxReplacements: 1) + ".00\n" }.joined()
        let question = try read(text).meaningDoubts.first?.questions.first
        #expect(try orders(text, choosing: "Voucher Number", in: question) == ["u1 140.00", "u1 85.00", "u2 35.00"])
    }

    @Test func aTotalOnEveryItemCountsOnce() throws {
        let rows = [
            "14,7,P1,900", "14,7,P2,900", "14,7,P3,900", "14,7,P1,50", "15,8,P2,900", "15,8,P3,900", "15,8,P4,900",
        ]
        let text = "Date,Customer ID,Item,Invoice total\n" + rows.map { "2025-01-\($0).00\n" }.joined()
        let question = try read(text).meaningDoubts.first?.questions.first
        #expect(try orders(text, choosing: "same-total", in: question) == ["7 900.00", "7 50.00", "8 900.00"])
    }

    @Test(arguments: ["本币含税金额", "Amount (home)"]) func aConvertedAmountDoesNotGetTheInvoicesCurrency(name: String)
        throws
    {
        let text = "Order,Date,Customer,Currency,\(name)\n1,2025-01-14,ann,EUR,90.00\n2,2025-01-15,bo,USD,70.00\n"
        let question = try #require(#expect(throws: Refusal.self) { try read(text) }?.questions.first)
        #expect(try read(text, try #require(question.choices.last).options).total == "EUR 160.00")
    }

    @Test(arguments: [
        "Parcialmente estornado", "Estorno parcial", "Remboursement partiel", "Частичный возврат", "一部返金",
    ])
    func aPartialRefundIsNoFullOne(status: String) throws {
        let importer = try read(
            "Order,Date,Customer,Status,Total\n1,2025-01-14,ann,paid,9.00\n2,2025-01-15,bo,\(status),5.00\n")
        #expect(importer.totalAfterRefunds == "EUR 14.00" && importer.pendingDecision != nil)
    }

    @Test func aReturnedLineIsASaleAndARefund() throws {
        let text = """
            Order,Date,Customer,Product,Item status,Item total
            1,2025-01-14,ann,Coat,returned,80.00
            1,2025-01-14,ann,Hat,shipped,20.00
            2,2025-01-15,bo,Cap,shipped,9.00
            2,2025-01-15,bo,Belt,cancelled,30.00
            """
        #expect(try ImportResults.orders(text) == ["ann 100.00 -80.00", "bo 9.00"])
    }

    @Test func aDraftStaysOutWhenUnpaidInvoicesCount() throws {
        let text = """
            Number,Customer,Date,Status,Payment Status,Total
            1,A,2025-01-14,Posted,Paid,100.00
            2,B,2025-02-19,Posted,Not Paid,50.00
            3,C,2025-03-24,Draft,Not Paid,9000.00
            """
        #expect(try read(text, ["meaning": "Payment Status=Not Paid=sale"]).total == "EUR 150.00")
    }

    @Test(arguments: ["-", ""]) func creditNotesWithOwnNumbersAreSubtractedOnce(sign: String) throws {
        let header = "Number,Customer,Invoice Date,Payment Status,Untaxed Amount Signed,Total Signed\n"
        let invoices =
            "I/1,ann,2025-01-14,Paid,400.00,500.00\nI/2,bo,2025-02-19,Reversed,80.00,100.00\nI/3,bo,2025-02-20,Paid,160.00,200.00\n"
        let notes =
            "R/1,ann,2025-02-28,Paid,\(sign)16.00,\(sign)20.00\nR/2,bo,2025-03-01,Paid,\(sign)80.00,\(sign)100.00\n"
        let files = [("invoices.csv", invoices), ("credit notes.csv", notes)].map {
            MemoryFile($0, Array((header + $1).utf8))
        }
        let orders = ImportResults.orders(try read(files, ["amount": "Total Signed"]).events)
        #expect(orders == ["ann 500.00 -20.00", "bo 100.00 -100.00", "bo 200.00"])
    }

    @Test func aTableThatMayBeOrdersCanBeCalledThat() throws {
        let files = [
            MemoryFile("Order,Date,Customer,Total\n1,2025-01-14,ann,9.00\n"),
            MemoryFile("returns.csv", Array("Date,Customer,Amount\n2025-01-15,bo,5.00\n".utf8)),
        ]
        let refusal = #expect(throws: Refusal.self) { try read(files) }
        #expect(refusal?.questions.first?.choices.map(\.name) == ["none", "orders"])
    }

    @Test func subtotalsBetweenDatedItemsRaiseNoQuestion() throws {
        let text = """
            日期,商品名称,客户名称,单据编号,金额
            2025-03-14,茶叶,东街,61,300.00
            2025-03-25,茶具,西桥,62,450.00
            ,茶叶月合计,,,300.00
            ,月合计,,,750.00
            """
        #expect(try ImportResults.orders(text) == ["东街 300.00", "西桥 450.00"])
    }

    @Test(arguments: [";;;;;;;", ";;;;"]) func shiftedCellsAreNamed(padding: String) {
        let rows = (1...6).map {
            "9\($0);;1\($0)/01/2025;;;L\($0);;;;;;\($0 % 2 == 0 && padding.count > 4 ? ";;" : "")15,00;\n"
        }
        let text = "Pedido;;Data;;;Cliente;;;Valor Total\(padding)\n" + rows.joined()
        #expect(ImportResults.refusal(text).contains("its cells are not under their headers"))
    }

    @Test func aNoBreakSpaceMakesNoSecondCustomer() throws {
        let rows = "1,2025-01-14,Bakery\u{A0}Holm,10.00\n2,2025-02-19,Bakery Holm,20.00\n"
        #expect(
            try ImportResults.orders("Invoice,Date,Customer name,Total\n" + rows) == [
                "Bakery Holm 10.00", "Bakery Holm 20.00",
            ])
    }
}
