// The merchant bills of WeChat Pay and Alipay. Their layouts are fixed, so the roles of their columns are not guessed.
// A bill has a row for each payment, and a further row with the same order number for each refund.
import Tables

package struct PaymentBill {
    /// The columns that the options would otherwise have to name.
    let roles: [ImportChoices.Role: Int]
    /// The column that says whether a row is a payment, a refund or something else.
    let kind: Int
    /// The column of a refund's amount, if it is not in the amount column.
    let refundAmount: Int?
    /// The column of a refund's time, if the time column of its row repeats the time of the payment.
    let refundTime: Int?
    let refundNumber: Int?

    /// Returns nil if the header is not that of a bill.
    package init?(_ names: [ColumnName]) {
        let headers = names.map { $0.normalised.replacing(" 元", with: "") }
        func column(_ candidates: String...) -> Int? { candidates.lazy.compactMap(headers.firstIndex).first }
        let buyer = column("用户标识", "对方账户", "对方账号")
        // WeChat Pay's `应结订单金额` and Alipay's `商家实收` are net of the shop's own coupons, but not of the fee.
        // A shop's export may name the provider's transaction and a plain total too, but has its own buyers.
        guard column("微信订单号", "公众账号 id", "支付宝交易号", "账务流水号") != nil, let kind = column("业务类型", "交易状态"),
            let time = column("交易时间", "发生时间", "创建时间", "完成时间"),
            let amount = column("应结订单金额", "商家实收", "收入金额") ?? (buyer == nil ? nil : column("总金额", "订单金额"))
        else { return nil }
        let order = column("商户订单号", "微信订单号", "支付宝交易号", "业务流水号")
        roles = [.order: order, .buyer: buyer, .time: time, .amount: amount].compactMapValues(\.self)
        self.kind = kind
        refundAmount = column("退款金额", "申请退款金额", "支出金额")
        refundTime = column("退款申请时间", "完成时间")
        refundNumber = column("微信退款单号", "退款批次号 请求号", "退款批次号", "账务流水号")
    }

    /// Returns whether the row is a refund. WeChat Pay lists a revoked payment in the same way.
    func isRefund(_ row: Row) -> Bool {
        let text = row.text(kind)
        return ["REFUND", "REVOKED", "退款", "交易退款"].contains(text) || text.hasPrefix("退款（") || text.hasPrefix("退款(")
    }

    /// Returns whether the row is a fee, a top-up, a withdrawal, a deposit, a loan or a share for a partner.
    func isOtherMovement(_ row: Row) -> Bool {
        let text = row.text(kind)
        // With a further word, a fee or a top-up is something that the shop sells, such as `停车收费` or `话费充值`.
        return ["收费", "充值"].contains(text) || PaymentBill.otherKinds.contains(where: text.contains)
    }

    private static let otherKinds = ["退费", "账户充值", "余额充值", "提现", "保证金", "理财", "贷款", "分账"]

    /// Returns whether the table is the summary that Alipay packs with each bill. It only repeats the bill's totals.
    static func isSummary(_ table: Table) -> Bool {
        ["#支付宝业务汇总查询", "#支付宝账务汇总查询"].contains(table.titles.first) && PaymentBill(table.columns) == nil
    }

    /// Returns whether the row is one of Alipay's comments, which begin with `#`.
    func isComment(_ row: Row) -> Bool { row[0].first == 0x23 }

    /// Returns whether the row is the header of WeChat Pay's summary. The totals are in the next row.
    func beginsSummary(_ row: Row) -> Bool { row[0].starts(with: "总交易".utf8) }
}
