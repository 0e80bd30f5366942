// The exports whose meaning nobody needs to confirm. Being one of them does not change how a table is read.
import Guesser
import Tables

extension Table {
    var hasKnownLayout: Bool {
        let headers = Set(columns.map { $0.text.lowercased() })
        return analytics != nil || PaymentBill(columns) != nil
            || Table.vendorHeaders.contains { headers.isSuperset(of: $0) }
    }

    private static let vendorHeaders: [[String]] = [
        ["financial status", "lineitem quantity", "total"],  // Shopify
        ["order_total", "shipping_tax_total", "billing_email"],  // WebToffee's Order Export
        ["order status", "email (billing)", "order total amount"],  // Advanced Order Export
        ["purchase point", "grand total (base)"],  // Magento
        ["order-item-id", "purchase-date", "item-price"],  // Amazon
        ["sales record number", "buyer username", "total price"],  // eBay
        ["amount refunded", "converted amount", "seller message"],  // Stripe
        ["from email address", "gross", "balance impact"],  // PayPal
        ["gross sales", "total collected", "event type"],  // Square
        ["买家应付货款", "买家实际支付金额", "订单状态"],  // Taobao and Tmall
        ["买家昵称", "买家付款时间", "订单实付金额"],  // Youzan
    ]
}

extension Importer {
    package var hasKnownLayout: Bool { tables.allSatisfy { $0.table.hasKnownLayout } }
}
