// Tests wallet bills and cash books, in which the shop's own spending stands between its sales.
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct SpendingTests {
    private let sales = ["ann 20.00", "bo 48.00"]

    private func book(_ header: String, _ cells: [String]) -> String {
        "Date,Name,\(header)\n"
            + zip(["2025-03-14,ann", "2025-03-15,landlord", "2025-03-16,bo"], cells).map { "\($0),\($1)\n" }.joined()
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("收/支", "收入", "支出"), ("收/支", "收入", "不计收支"), ("收/支", "收入", "/"), ("收支类型", "收", "支"),
        ("Direction", "In", "Out"), ("In/Out", "IN", "OUT"), ("Type", "Income", "Expense"), ("Type", "Sale", "Expense"),
        ("Category", "Haircut", "Office expense"), ("Type", "", "Expense"), ("Art", "Einnahme", "Ausgabe"),
        ("Xyzzy", "Ingreso", "Gasto"), ("区分", "入金", "出金"), ("Тип", "Приход", "Расход"),
        ("Type", "Money in", "Money out"), ("Direction", "Inbound", "Outbound"), ("Type", "Sale", "Purchase"),
        ("收付", "收款", "付款"), ("资金流向", "转入", "转出"), ("In/Out", "Received", "Paid"), ("E/A", "E", "A"),
        ("Type", "Income", "Purchase"), ("Tipo", "Venta", "Compra"), ("区分", "売上", "仕入"), ("单据类型", "销售单", "采购单"),
        ("Type", "ACCREC", "ACCPAY"),
    ])
    func aColumnGivesTheDirection(header: String, income: String, spending: String) throws {
        for amount in ["900.00", "-900.00"] {
            let table = book("\(header),Amount", ["\(income),20.00", "\(spending),\(amount)", "\(income),48.00"])
            #expect(try ImportResults.orders(table) == sales)
        }
    }
    #endif

    @Test(arguments: [
        "Income,Expense", "Money in,Money out", "Paid in,Paid out", "收入金额(元),支出金额(元)", "Einnahmen,Ausgaben",
        "Sales,Expenses", "Amount in (EUR),Amount out (EUR)",
    ])
    func eachDirectionHasAColumn(header: String) throws {
        for none in ["", "0.00"] {
            let table = book(header, ["20.00,\(none)", "\(none),900.00", "48.00,\(none)"])
            #expect(try ImportResults.orders(table) == sales)
        }
    }

    @Test func debitAndCreditNeedAnAnswer() throws {
        let marked = book("Debit/Credit,Amount", ["Credit,20.00", "Debit,900.00", "Credit,48.00"])
        #expect(ImportResults.refusal(marked).contains("--sales 'Credit' or --sales 'Debit' or --sales 'Credit,Debit'"))
        #expect(ImportResults.orders(try ImportResults.events(marked) { $0.saleStatuses = ["Credit"] }) == sales)
        let split = book("Debit amount,Credit amount", ["0.00,20.00", "900.00,0.00", "0.00,48.00"])
        #expect(ImportResults.refusal(split).contains("--amount 'Credit amount' or --amount 'Debit amount'"))
        for (column, expected) in [("Credit amount", sales), ("Debit amount", ["landlord 900.00"])] {
            #expect(ImportResults.orders(try ImportResults.events(split) { $0.columns[.amount] = column }) == expected)
        }
    }

    @Test(arguments: [
        ("Type", "In", "Out"), ("Type", "Received", "Paid"), ("Type", "C", "D"), ("I/E", "I", "E"), ("收/支", "收入", "其他"),
    ])
    func vagueOrUnknownDirectionsNeedAnAnswer(header: String, income: String, other: String) throws {
        let table = book("\(header),Amount", ["\(income),20.00", "\(other),900.00", "\(income),48.00"])
        #expect(ImportResults.refusal(table).contains("--sales '\(income)'"))
        #expect(ImportResults.orders(try ImportResults.events(table) { $0.saleStatuses = [income] }) == sales)
        #expect(try ImportResults.events(table) { $0.saleStatuses = [income, other] }.count == 3)
    }

    @Test(arguments: [("Flow", "Money in", "Money out"), ("Type", "Income", "Expense")])
    func aThirdValueDoesNotHideTheSpending(header: String, income: String, spending: String) throws {
        func table(_ third: String) -> String {
            book("\(header),Amount", ["\(income),20.00", "\(spending),900.00", "\(income),48.00"])
                + "2025-03-17,bank,\(third),50.00\n"
        }
        #expect(try ImportResults.orders(table("Internal")) == sales)
        #expect(ImportResults.refusal(table("Loan")).contains("--sales '\(income)'"))
        #expect(ImportResults.orders(try ImportResults.events(table("Loan")) { $0.saleStatuses = [income] }) == sales)
        #expect(
            ImportResults.orders(try ImportResults.events(table("Loan")) { $0.nonSaleStatuses = ["Loan"] }) == sales)
    }

    @Test func anOrderOnBothSidesShowsALedger() {
        let table = "Order,Customer,Date,Type,Amount\n1,ann,2025-03-14,Debit,20.00\n1,ann,2025-03-20,Credit,20.00\n"
        #expect(ImportResults.refusal(table).contains("--sales 'Credit' or --sales 'Debit'"))
    }

    @Test func goodsThatGoOutMayBeTheSales() throws {
        let table = book("In/Out,Quantity,Total", ["Out,1,20.00", "In,50,900.00", "Out,2,48.00"])
        #expect(ImportResults.refusal(table).contains("--sales 'In' or --sales 'Out'"))
        #expect(ImportResults.orders(try ImportResults.events(table) { $0.saleStatuses = ["Out"] }) == sales)
    }

    @Test(arguments: [
        ("Card type,Total", ["credit,20.00", "debit,9.00", "credit,48.00"]),
        ("Debit,Credit,Total", ["20.00,,20.00", ",9.00,9.00", "48.00,,48.00"]),
        ("Revenue,Expenses", ["20.00,5.00", "9.00,2.00", "48.00,7.00"]),
        ("Tipo de pago,Total", ["Crédito,20.00", "Débito,9.00", "Crédito,48.00"]),
        ("Status,Total", ["Received,20.00", "Sent,9.00", "Received,48.00"]),
        ("Eat in/out,Total", ["In,20.00", "Out,9.00", "In,48.00"]),
        ("A/C,Total", ["Cash,20.00", "Bank,9.00", "Cash,48.00"]),
        (
            "Order,Status,Payment status,Total",
            ["1,Closed,Success,20.00", "2,Closed,Success,9.00", "3,Closed,Success,48.00"]
        ),
        ("Category,Total", ["C,20.00", "D,9.00", "C,48.00"]),
        ("Order,Type,Total", ["1,In,20.00", "2,Out,9.00", "3,In,48.00"]),
        ("Order,Type,Total", ["1,Credit,20.00", "2,Debit,9.00", "3,Credit,48.00"]),
        ("Order,Type,Total", ["1,S,20.00", "2,H,9.00", "3,S,48.00"]),
        ("Total,Received,Sent", ["20.00,1,0", "9.00,0,1", "48.00,1,0"]),
    ])
    func similarColumnsMarkNoSpending(header: String, cells: [String]) throws {
        #expect(try ImportResults.orders(book(header, cells)) == ["ann 20.00", "landlord 9.00", "bo 48.00"])
    }

    @Test func expensesOnAnInvoiceAreChargedToTheCustomer() throws {
        let table =
            "Invoice,Customer,Date,Category,Total\n1,ann,2025-03-14,Design,20.00\n2,bo,2025-03-16,Travel expenses,48.00\n"
        #expect(try ImportResults.orders(table) == sales)
    }

    @Test func aWalletsSpendingRaisesNoQuestionAndItsRefundsAreDeducted() throws {
        let table = """
            交易时间,交易类型,交易对方,商品,收/支,金额(元),支付方式,当前状态,交易单号,商户单号,备注
            2025-03-14 10:00:00,二维码收款,安,/,收入,¥20.00,/,已收钱,1001\t,/\t,/
            2025-03-15 10:00:00,转账,房东,/,支出,¥900.00,零钱,朋友已收钱,1002\t,/\t,/
            2025-03-16 10:00:00,转账,波,/,收入,¥48.00,/,已存入零钱,1003\t,/\t,/
            2025-03-17 10:00:00,零钱提现,银行,/,/,¥50.00,零钱,提现已到账,1004\t,/\t,/
            2025-03-18 10:00:00,转账,波,退款,支出,¥8.00,零钱,对方已收钱,1005\t,/\t,/
            2025-03-19 10:00:00,商户消费,安,/,支出,¥5.00,零钱,已全额退款,1006\t,M1\t,/
            """
        let events = try ImportResults.events(table, currency: "CNY") { $0.zone = "Asia/Shanghai" }
        #expect(ImportResults.orders(events) == ["安 20.00", "波 48.00 -8.00"])
    }

    @Test func aWalletsPartialRefundLeavesTheRestOfTheSale() throws {
        let table = """
            交易时间,交易类型,交易对方,收/支,金额(元),当前状态,交易单号
            2025-03-14 10:00:00,二维码收款,安,收入,¥20.00,已收钱,1001
            2025-03-15 10:00:00,二维码收款,波,收入,¥48.00,已退款(￥8.00),1002
            2025-03-16 10:00:00,二维码收款-退款,波,支出,¥8.00,已退款￥8.00,1003
            2025-03-17 10:00:00,商户消费,超市,支出,¥90.00,已退款(￥5.00),1004
            2025-03-18 10:00:00,超市-退款,超市,收入,¥5.00,已退款￥5.00,1005
            2025-03-19 10:00:00,商户消费,药房,支出,¥7.00,已全额退款,1006
            2025-03-20 10:00:00,药房-退款,药房,收入,¥7.00,已全额退款,1007
            """
        let events = try ImportResults.events(table, currency: "CNY") { $0.zone = "Asia/Shanghai" }
        #expect(ImportResults.orders(events) == ["安 20.00", "波 48.00 -8.00"])
    }

    @Test func aLedgersReceiptsAndReturnsAreNoSales() throws {
        let vouchers = book("Vch Type,Amount", ["Sales,20.00", "Purchase,900.00", "Receipt,20.00"])
        #expect(ImportResults.refusal(vouchers).contains("--sales 'Receipt' or --sales 'Sales'"))
        let table = "单据编号,日期,客户,单据类型,金额\nXS1,2025-03-14,ann,销售单,20.00\nTH1,2025-03-15,ann,销售退货单,5.00\n"
        #expect(try ImportResults.orders(table) == ["ann 20.00 -5.00"])
    }

    @Test(arguments: [("销售", "收款"), ("销售单", "收款单"), ("消费", "充值"), ("会员消费", "会员充值"), ("Sale", "Top-up")])
    func moneyPaidInIsNotCountedBesideTheSales(sale: String, paidIn: String) throws {
        let table = """
            日期,客户,类型,金额
            2025-03-14,ann,\(paidIn),500.00
            2025-03-15,ann,\(sale),20.00
            2025-03-16,bo,\(sale),48.00
            2025-03-17,bo,退货,-8.00
            """
        #expect(ImportResults.refusal(table).contains("--no-sales '\(paidIn)'"))
        let events = try ImportResults.events(table) { $0.nonSaleStatuses = [paidIn] }
        #expect(ImportResults.orders(events) == ["ann 20.00", "bo 48.00 -8.00"])
        let all = try ImportResults.events(table) { $0.nonSaleStatuses = [Question.emptyList] }
        #expect(ImportResults.orders(all) == ["ann 500.00", "ann 20.00", "bo 48.00 -8.00"])
    }

    @Test(arguments: [("收款", "充值"), ("销售", "消费"), ("Sale", "Sales receipt")])
    func entriesOfOneKindAllCount(one: String, other: String) throws {
        let table = "日期,客户,类型,金额\n2025-03-14,ann,\(one),20.00\n2025-03-16,bo,\(other),48.00\n"
        #expect(try ImportResults.orders(table) == sales)
    }

    @Test func aTillsReceiptsMayBeInOrOut() throws {
        let table = "Receipt no,Customer,Date,Type,Total\n1,ann,2025-03-14,In,20.00\n2,bo,2025-03-16,Out,48.00\n"
        #expect(try ImportResults.orders(table) == sales)
    }

    @Test func aSlashIsNobodysAccount() throws {
        let table = "日期,交易对方,对方账号,金额\n2025-03-14,安,/,20.00\n2025-03-15,波,/,48.00\n2025-03-16,陈,chen1,9.00\n"
        #expect(try ImportResults.orders(table) == ["安 20.00", "波 48.00", "chen1 9.00"])
    }

    @Test func spendingCountsOnlyIfTheUserListsIt() throws {
        let table = book("收/支,Amount", ["支出,20.00", "支出,9.00", "支出,48.00"])
        #expect(ImportResults.refusal(table).contains("all its rows are spending"))
        #expect(ImportResults.orders(try ImportResults.events(table) { $0.saleStatuses = ["支出"] }).count == 3)
    }
}
