// Writes the reports about an invented sale as the vendors do: as webhooks, and as rows of their exports.

private func money(_ cents: Int) -> String { "\(cents / 100).\(cents / 10 % 10)\(cents % 10)" }
private func quoted(_ text: String?) -> String { text.map { "\"\($0)\"" } ?? "null" }
private func utc(_ time: Int) -> String { SeveralSources.time(time) }

extension InventedShop.Sale {
    fileprivate var chargeID: String { "ch_3Q0000000\(number)" }
    fileprivate var orderKey: String { "wc_order_\(id)" }
    fileprivate var stripeCustomer: String? { isRenewal || payer.savesCard ? payer.payerID : nil }
    fileprivate var chargedAt: Int { reports.first { $0.news == .charge() }?.time ?? placed }
}

extension InventedShop {
    func webhook(_ report: Report, of sale: Sale) -> String {
        let buyer = sale.buyer
        func stripe(_ type: String, _ object: String) -> String {
            #"{"type":"\#(type)","api_version":"2025-06-30.basil","created":\#(SeveralSources.start + report.time),"data":{"object":\#(object)}}"#
        }
        switch report.news {
        case .signUp where platform == .shopify:
            return
                #"{"id":\#(buyer.account),"email":"\#(buyer.email)","verified_email":true,"updated_at":"\#(utc(report.time))"}"#
        case .signUp:
            return
                #"{"id":\#(buyer.account),"email":"\#(buyer.email)","username":"p","date_created_gmt":"\#(utc(report.time).dropLast())"}"#
        case .order(let status, let isCharged, let refunded):
            let write = platform == .shopify ? shopifyOrder : wooCommerceOrder
            return write(sale, status, isCharged, refunded, report.time)
        case .payer: return stripe("customer.updated", #"{"id":"\#(buyer.payerID)","email":"\#(buyer.email)"}"#)
        case .charge(let refunded):
            return stripe(refunded == 0 ? "charge.succeeded" : "charge.refunded", charge(sale, refunded: refunded))
        case .dispute(let isLost):
            return stripe(
                "charge.dispute.closed",
                #"{"id":"dp_\#(sale.number)","charge":"\#(sale.chargeID)","status":"\#(isLost ? "lost" : "won")","amount":\#(sale.cents),"currency":"eur"}"#
            )
        case .purchase: return call("Order Completed", sale, cents: sale.cents - untrackedCents, at: report.time)
        case .trackedRefund: return call("Order Refunded", sale, cents: Self.refund, at: report.time)
        }
    }

    private func wooCommerceOrder(_ sale: Sale, _ status: Status, _ isCharged: Bool, _ refunded: Int, _ time: Int)
        -> String
    {
        """
        {"id":\(sale.id),"number":"\(sale.number)","order_key":"\(sale.orderKey)","status":"\(status.rawValue)",\
        "customer_id":\(sale.isAsGuest ? "0" : sale.buyer.account),"billing":{"email":"\(sale.buyer.email)"},\
        "total":"\(money(sale.cents))","currency":"EUR","transaction_id":"\(isCharged ? sale.chargeID : "")",\
        "refunds":[\(refunded == 0 ? "" : #"{"total":"-\#(money(refunded))"}"#)],\
        "date_created_gmt":"\(utc(sale.placed).dropLast())","date_modified_gmt":"\(utc(time).dropLast())"}
        """
    }

    private func shopifyOrder(_ sale: Sale, _ status: Status, _ isCharged: Bool, _ refunded: Int, _ time: Int)
        -> String
    {
        let financial =
            switch status {
            case .pending, .failed, .onHold: "pending"
            case .processing, .completed: refunded == 0 ? "paid" : "partially_refunded"
            case .cancelled: isCharged ? "refunded" : "voided"
            case .refunded: "refunded"
            }
        let refund = """
            {"refund_line_items":[{"subtotal":"\(money(refunded))"}],\
            "transactions":[{"kind":"refund","status":"success","amount":"\(money(refunded))","currency":"EUR"}]}
            """
        return """
            {"id":\(sale.id),"name":"#\(sale.number)","order_number":\(sale.number),"financial_status":"\(financial)",\
            "customer":\(sale.isAsGuest ? "null" : #"{"id":\#(sale.buyer.account)}"#),"email":"\(sale.buyer.email)",\
            "total_price":"\(money(sale.cents))","currency":"EUR","refunds":[\(refunded == 0 ? "" : refund)],\
            "current_total_price":"\(money(status == .cancelled ? 0 : sale.cents - refunded))",\
            "cancelled_at":\(quoted(status == .cancelled ? utc(time) : nil)),\
            "created_at":"\(utc(sale.placed))","updated_at":"\(utc(time))"}
            """
    }

    private func charge(_ sale: Sale, refunded: Int) -> String {
        let names =
            switch sale.isRenewal ? .nothing : metadata {
            case .nothing: ""
            case .number: #""order_id":"\#(sale.number)""#
            case .numberAndKey: #""order_id":"\#(sale.number)","order_key":"\#(sale.orderKey)""#
            }
        return """
            {"id":"\(sale.chargeID)","status":"succeeded","captured":true,"customer":\(quoted(sale.stripeCustomer)),\
            "billing_details":{"email":\(quoted(sale.chargeHasAddress ? sale.payer.email : nil))},"currency":"eur",\
            "amount":\(sale.cents),"amount_captured":\(sale.cents),"amount_refunded":\(refunded),\
            "created":\(SeveralSources.start + sale.chargedAt),"metadata":{\(names)}}
            """
    }

    private func call(_ event: String, _ sale: Sale, cents: Int, at time: Int) -> String {
        let prefixes = platform == .shopify ? ["", "gid://shopify/Order/", "gid://shopify/OrderIdentity/"] : [""]
        let id = "\(prefixes[sale.number % prefixes.count])\(sale.id)"
        let name = trackedName == .id ? id : (trackedName == .number ? "" : "#") + "\(sale.number)"
        let account = sale.buyer.isIdentified && !sale.isAsGuest ? sale.buyer.account : nil
        return """
            {"type":"track","event":"\(event)","messageId":"m\(sale.number)-\(time)","userId":\(quoted(account)),\
            "anonymousId":"\(sale.buyer.cookie)","timestamp":"\(utc(time))",\
            "properties":{"order_id":"\(name)","total":\(money(cents)),"currency":"EUR"}}
            """
    }

    // MARK: Exports

    /// WooCommerce's export, or nil if it would have no paid order.
    func orderExport(_ history: History) -> String? {
        var (rows, hasSale) = ([String](), false)
        for sale in sales {
            let known = sale.reports.filter { $0.time < history.exportedAt && $0.news.topic == "shop" }
            guard case .order(let status, let isCharged, let refunded)? = known.last?.news else { continue }
            hasSale = hasSale || status == .processing || status == .completed
            let cells = [
                "\(sale.number)", status.rawValue, String(exportTime(sale.placed).dropLast(3)),
                sale.isAsGuest ? "0" : sale.buyer.account, sale.buyer.email, money(sale.cents), money(refunded), "EUR",
                isCharged ? sale.chargeID : "",
            ]
            rows.append((history.hasOrderIDs ? "\(sale.id)," : "") + cells.joined(separator: ",") + "\n")
        }
        let header =
            "Order Number,Order Status,Order Date,Customer User ID,Email (Billing),Order Total Amount,"
            + "Order Refund Amount,Currency,Transaction ID\n"
        return hasSale ? (history.hasOrderIDs ? "Order ID," : "") + header + rows.joined() : nil
    }

    /// Stripe's export of payments, or nil if it would have none that counts.
    func paymentExport(_ history: History) -> String? {
        var (rows, hasSale) = ([String](), false)
        for sale in sales {
            var (refunded, dispute): (Int?, String) = (nil, "")
            for report in sale.reports where report.time < history.exportedAt {
                if case .charge(let total) = report.news { refunded = total }
                if case .dispute(let isLost) = report.news { dispute = isLost ? "lost" : "won" }
            }
            guard let refunded else { continue }
            hasSale = hasSale || refunded < sale.cents && dispute != "lost"
            let cells = [
                sale.chargeID, exportTime(sale.chargedAt), money(sale.cents), money(refunded), "eur", "true",
                refunded == sale.cents ? "Refunded" : "Paid", sale.stripeCustomer ?? "",
                sale.chargeHasAddress || sale.stripeCustomer != nil ? sale.payer.email : "",
                dispute.isEmpty ? "" : money(sale.cents), dispute,
                sale.isRenewal || metadata == .nothing ? "" : "\(sale.number)",
            ]
            rows.append(cells.joined(separator: ",") + "\n")
        }
        let header =
            "id,Created date (UTC),Amount,Amount Refunded,Currency,Captured,Status,Customer ID,Customer Email,"
            + "Disputed Amount,Dispute Status,order_id (metadata)\n"
        return hasSale ? header + rows.joined() : nil
    }

    private func exportTime(_ time: Int) -> String { String(utc(time).dropLast().map { $0 == "T" ? " " : $0 }) }
}
