// Tests the merchant bills of WeChat Pay and Alipay. The layouts are the providers', and the rows are invented.
import Foundation
import Tables
import TestSupport
import Testing

@testable import Guesser
@testable import Import

@Suite struct PaymentBillTests {
    private func read(_ files: [MemoryFile]) throws -> Importer {
        var choices = ImportChoices()
        (choices.zone, choices.currency) = ("Asia/Shanghai", "CNY")
        return try Importer.read(files, choices)
    }

    private func orders(_ files: MemoryFile...) throws -> [String] { ImportResults.orders(try read(files).events) }

    // MARK: WeChat Pay

    private struct Trade {
        var day: Int
        var order: Int
        var buyer: String
        var state = "SUCCESS"
        var amount: String
        var refundState = "SUCCESS"
    }

    private enum Kind { case all, success, refund }

    private func weChat(_ kind: Kind, _ trades: [Trade]) -> MemoryFile {
        let header =
            "交易时间,公众账号ID,商户号,特约商户号,设备号,微信订单号,商户订单号,用户标识,交易类型,交易状态,付款银行,货币种类,应结订单金额,代金券金额,"
            + (kind == .refund ? "退款申请时间,退款成功时间," : "")
            + (kind == .success ? "" : "微信退款单号,商户退款单号,退款金额,充值券退款金额,退款类型,退款状态,")
            + "商品名称,商户数据包,手续费,费率,订单金额," + (kind == .success ? "" : "申请退款金额,") + "费率备注"
        let rows = trades.map { trade in
            let (time, isSale) = ("2025-03-\(trade.day) 10:00:00", trade.state == "SUCCESS")
            let (paid, refunded) = isSale ? (trade.amount, "0.00") : ("0.00", trade.amount)
            var cells = [kind == .refund ? "2025-03-10 10:00:00" : time, "wx01", "1900000001", "0", ""]
            cells += [
                "420000000020250310000000000\(trade.order)", "S\(trade.order)", trade.buyer, "JSAPI", trade.state,
            ]
            cells += ["OTHERS", "CNY", paid, "0.00"] + (kind == .refund ? [time, time] : [])
            let number = trade.state == "REFUND" ? "503\(trade.order)\(trade.day)" : "0"
            if kind != .success {
                cells += [number, number, refunded, "0.00", isSale ? "" : "ORIGINAL", isSale ? "" : trade.refundState]
            }
            cells += ["茶", "", "0.12000", "0.60%", paid] + (kind == .success ? [] : [refunded]) + [""]
            return cells.map { "`\($0)" }.joined(separator: ",")
        }
        let summary = [
            "总交易单数,应结订单总金额,退款总金额,充值券退款总金额,手续费总金额,订单总金额,申请退款总金额",
            "`\(trades.count),`98.00,`10.00,`0.00,`0.36000,`98.00,`10.00",
        ]
        return MemoryFile(([header] + rows + summary).joined(separator: "\r\n"))
    }

    private let sales = [
        Trade(day: 10, order: 1, buyer: "oAnn", amount: "20.00"),
        Trade(day: 10, order: 2, buyer: "oBo", amount: "48.00"),
        Trade(day: 11, order: 3, buyer: "oBo", amount: "30.00"),
    ]
    private let refunds = [
        Trade(day: 12, order: 2, buyer: "oBo", state: "REFUND", amount: "10.00"),
        Trade(day: 13, order: 2, buyer: "oBo", state: "REFUND", amount: "10.00", refundState: "PROCESSING"),
    ]
    private let refunded = ["oAnn 20.00", "oBo 48.00 -20.00", "oBo 30.00"]

    @Test func aRefundComesOffTheOrderThatItNames() throws {
        let importer = try read([weChat(.all, sales + refunds)])
        #expect(ImportResults.orders(importer.events) == refunded)
        #expect(importer.events.filter { $0["type"] == "order" }.map { $0["order_id"] } == ["S1", "S2", "S3"])
        #expect(importer.ledger.reconciliation.exclusion(.total, table: 0).rowNumbers == [7, 8])
        #expect(importer.doubts.isEmpty)
    }

    #if SLOW_TESTS
    @Test func billsOfSeveralDaysAndKindsAddUp() throws {
        #expect(try orders(weChat(.all, sales), weChat(.all, [refunds[0]]), weChat(.all, [refunds[1]])) == refunded)
        #expect(try orders(weChat(.refund, refunds), weChat(.success, sales)) == refunded)
        #expect(
            try orders(weChat(.all, sales + refunds), weChat(.refund, refunds), weChat(.success, sales)) == refunded)
    }

    @Test func aRefundIsDatedByItsOwnTime() throws {
        let events = try read([weChat(.success, sales), weChat(.refund, [refunds[0]])]).events
        #expect(events.filter { $0["type"] == "refund" }.map { $0["occurred_at"]?.prefix(10) } == ["2025-03-12"])
    }

    @Test func revokedPaymentsFailedRefundsAndRefundsOfOlderOrders() throws {
        let others = [
            Trade(day: 10, order: 1, buyer: "oAnn", state: "REVOKED", amount: "20.00"),
            Trade(day: 12, order: 2, buyer: "oBo", state: "REFUND", amount: "5.00", refundState: "FAIL"),
            Trade(day: 12, order: 9, buyer: "oBo", state: "REFUND", amount: "7.00"),
        ]
        #expect(try orders(weChat(.all, sales + others)) == ["oAnn 20.00 -20.00", "oBo 48.00", "oBo 30.00"])
    }

    @Test(arguments: [1, 6]) func aBillMayHaveOneBuyer(count: Int) throws {
        let trades = (1...count).map { Trade(day: 10 + $0, order: $0, buyer: "oAnn", amount: "20.00") }
        #expect(try orders(weChat(.all, trades)) == Array(repeating: "oAnn 20.00", count: count))
    }
    #endif

    @Test func aShopsExportThatNamesItsPaymentsIsNoBill() throws {
        let table = "订单号,微信订单号,会员,交易时间,订单金额,实付金额,交易状态\n1,42001,K1,2025-03-14 10:00:00,25.00,20.00,交易成功\n"
        #expect(try orders(MemoryFile(table)) == ["K1 20.00"])
    }

    // MARK: Alipay

    private func alipay(_ title: String, _ header: String, _ rows: [String]) throws -> MemoryFile {
        let lines =
            [
                "#支付宝\(title)查询", "#账号：[20880000000000000156]",
                "#起始日期：[2025年03月10日 00:00:00]   终止日期：[2025年03月14日 00:00:00]", "#---------\(title)列表---------", header,
            ] + rows + [
                "#---------\(title)列表结束---------", "#交易合计：3笔，商家实收共98.00元，商家优惠共2.00元",
                "#导出时间：[2025年03月14日 09:00:00]",
            ]
        let text = Data(lines.joined(separator: "\r\n").utf8)
        return MemoryFile(
            "bill.csv", Array(try Command.run("iconv", ["-f", "UTF-8", "-t", "GBK"], input: text).output))
    }

    @Test func alipaysTradeBill() throws {
        func row(_ order: Int, _ kind: String, _ day: Int, _ buyer: String, _ list: String, _ paid: String) -> String {
            "202503102200140000000000000\(order)\t,S\(order)\t,\(kind)\t,茶,2025-03-10 10:0\(order):00,2025-03-\(day) 11:00:00,"
                + "\t,\t,\t,\t,\(buyer)\t,\(list),\(paid),0.00,0.00,0.00,0.00,0.00,,0.00\t,0.00,"
                + "\(kind == "退款" ? "R1" : "")\t,-0.12,0.00,"
        }
        let header =
            "支付宝交易号,商户订单号,业务类型,商品名称,创建时间,完成时间,门店编号,门店名称,操作员,终端号,对方账户,订单金额（元）,商家实收（元）,"
            + "支付宝红包（元）,集分宝（元）,支付宝优惠（元）,商家优惠（元）,券核销金额（元）,券名称,商家红包消费金额（元）,卡消费金额（元）,"
            + "退款批次号/请求号,服务费（元）,分润（元）,备注"
        let (ann, bo) = ("*安(138****0001)", "*波(bo***@example.com)")
        let rows = [
            row(1, "交易", 10, ann, "22.00", "20.00"), row(2, "交易", 10, bo, "48.00", "48.00"),
            row(3, "交易", 10, bo, "30.00", "30.00"), row(2, "退款", 13, bo, "-10.00", "-10.00"),
        ]
        let summary = try alipay("业务汇总", "门店编号,门店名称,交易订单总笔数,退款订单总笔数,订单金额（元）,商家实收（元）", ["\t,\t,3,1,90.00,88.00"])
        let importer = try read([try alipay("业务明细", header, rows), summary])
        #expect(ImportResults.orders(importer.events) == ["\(ann) 20.00", "\(bo) 48.00 -10.00", "\(bo) 30.00"])
        #expect(importer.events.first { $0["type"] == "refund" }?["occurred_at"]?.prefix(10) == "2025-03-13")
        #expect(importer.report.contains("two people with the same masked id count as one customer"))
    }

    @Test(arguments: ["话费充值", "停车收费"]) func aShopMaySellTopUps(kind: String) throws {
        let table =
            "支付宝交易号,商户订单号,创建时间,对方账户,业务类型,订单金额(元),交易状态\n"
            + "201,S1,2025-03-10 10:00:00,ann,\(kind),20.00,交易成功\n202,S2,2025-03-11 10:00:00,bo,交易,48.00,交易成功\n"
        #expect(try orders(MemoryFile(table)) == ["ann 20.00", "bo 48.00"])
    }

    @Test(arguments: [
        ("交易状态", "TRADE_SUCCESS", "TRADE_CLOSED"), ("交易状态", "SUCCESS", "CLOSED"), ("交易状态", "SUCCESS", "NOTPAY"),
        ("交易状态", "TRADE_SUCCESS", "WAIT_BUYER_PAY"), ("交易结果", "交易成功", "交易关闭"), ("状态", "已完成", "订单关闭"),
    ])
    func aClosedOrUnpaidTradeIsNoSale(header: String, paid: String, closed: String) throws {
        let table = "订单号,客户,日期,金额,\(header)\n1,ann,2025-03-10,20.00,\(paid)\n2,bo,2025-03-11,48.00,\(closed)\n"
        #expect(try orders(MemoryFile(table)) == ["ann 20.00"])
    }

    @Test func aRefundThatClosedItsTradeIsSubtracted() throws {
        let sales = MemoryFile("订单号,客户,日期,金额\n1,ann,2025-03-10,20.00\n2,bo,2025-03-11,48.00\n")
        let refunds = MemoryFile("退款.csv", Array("订单号,日期,退款金额,交易状态\n2,2025-03-12,48.00,交易关闭\n".utf8))
        #expect(try orders(sales, refunds) == ["ann 20.00", "bo 48.00 -48.00"])
    }

    @Test func alipaysAccountBillHasFeesAndWithdrawals() throws {
        let header = "账务流水号,业务流水号,商户订单号,商品名称,发生时间,对方账号,收入金额（+元）,支出金额（-元）,账户余额（元）,交易渠道,业务类型,备注"
        let rows = [
            "301\t,201\t,S1\t,茶\t,2025-03-10 10:00:00,安(a@example.com)\t,20.00,0.00,120.00,支付宝,在线支付,",
            "302\t,201\t,S1\t,茶\t,2025-03-10 10:00:00,支付宝\t,0.00,-0.12,119.88,支付宝,收费,服务费",
            "303\t,202\t,S2\t,茶\t,2025-03-11 10:00:00,波(b@example.com)\t,48.00,0.00,167.88,支付宝,交易付款,",
            "304\t,202\t,S2\t,茶\t,2025-03-12 10:00:00,波(b@example.com)\t,0.00,-10.00,157.88,支付宝,交易退款,",
            "305\t,202\t,S2\t,茶\t,2025-03-12 10:00:00,支付宝\t,0.06,0.00,157.94,支付宝,退费,",
            "306\t,203\t,\t,\t,2025-03-13 10:00:00,房东(c@example.com)\t,0.00,-90.00,67.94,支付宝,转账,房租",
            "307\t,204\t,\t,\t,2025-03-13 11:00:00,\t,0.00,-60.00,7.94,支付宝,提现,",
        ]
        let importer = try read([try alipay("账务明细", header, rows)])
        #expect(ImportResults.orders(importer.events) == ["安(a@example.com) 20.00", "波(b@example.com) 48.00 -10.00"])
        #expect(importer.ledger.reconciliation.exclusion(.spending, table: 0).rowNumbers == [7, 10, 11, 12])
    }
}
