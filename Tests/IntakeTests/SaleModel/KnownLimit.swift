// The cases in which rfmd is known to disagree with the truth about an invented shop. Each excuses only the people of
// the sales that meet its condition, and docs/development/details/sources.md describes it.

enum KnownLimit: String, CaseIterable {
    case nothingLinksChargeAndPurchase = "a charge and a purchase that share no name both count without their order"
    case trackedIDCouldBeANumber = "a purchase counts by itself if the id that it names could be a number"
    case nameOfALookalike = "a purchase may join another order that has its name, its amount and its time"
    case equalSalesWithinAnHour = "overlap: likely cannot tell apart a buyer's equal sales within an hour"
    case exportLacksTrackedID = "an export without ids cannot show whose order a purchase names"
    case numberOfAnUnmatchedID =
        "an unmatched purchase or refund may reach the order whose number is the id that it names"

    func applies(to sale: InventedShop.Sale, in shop: InventedShop) -> Bool {
        let news = shop.deliveries(of: sale).map(\.report.news).filter { $0 != .signUp }
        let namesID = shop.trackedName == .id && shop.numbering != .same
        func hasLookalike(within seconds: Int, _ condition: (InventedShop.Sale) -> Bool) -> Bool {
            shop.sales.contains {
                $0.id != sale.id && $0.cents == sale.cents && abs($0.placed - sale.placed) <= seconds && condition($0)
            }
        }
        switch self {
        case .nothingLinksChargeAndPurchase:
            let isExported = shop.history.map { sale.placed + InventedShop.minute < $0.exportedAt } ?? false
            return sale.fate == .unreported && !isExported && news.contains(.purchase)
                && (namesID || shop.metadata == .nothing)
        case .trackedIDCouldBeANumber:
            return namesID && shop.numbering == .near && news.contains { $0.topic == "web" }
                && !Self.purchaseFitsItsOrder(sale, in: shop)
        case .nameOfALookalike:
            return hasLookalike(within: 6 * InventedShop.minute) { $0.id == sale.number || $0.number == sale.id }
        case .equalSalesWithinAnHour:
            return shop.platform == .shopify
                && hasLookalike(within: InventedShop.hour + InventedShop.minute) { $0.buyer == sale.buyer }
        case .exportLacksTrackedID:
            return namesID && shop.history?.hasOrderIDs == false && news.contains { $0.topic == "web" }
                && !news.contains { $0.topic == "shop" }
        case .numberOfAnUnmatchedID:
            if namesID && Self.chargeOfAnUnreportedOrderTakesPurchase(of: sale, in: shop) { return true }
            return namesID
                && shop.sales.filter { $0.id == sale.number }.contains { other in
                    Self.trackedIDCouldBeANumber.applies(to: other, in: shop)
                        || Self.refundPrecedesAnOrder(of: other, or: sale, in: shop)
                }
        }
    }

    /// Returns true if the purchase, and a charge whose number is the sale's id, both arrive before the sale's order.
    private static func chargeOfAnUnreportedOrderTakesPurchase(of sale: InventedShop.Sale, in shop: InventedShop)
        -> Bool
    {
        guard let other = shop.sales.first(where: { $0.number == sale.id && $0.fate == .unreported }) else {
            return false
        }
        func arrival(_ topic: String, _ sale: InventedShop.Sale) -> Int {
            shop.deliveries(of: sale).first { $0.report.news.topic == topic && $0.report.news != .signUp }?.arrival
                ?? .max
        }
        return max(arrival("web", sale), arrival("stripe", other)) < arrival("shop", sale)
    }

    /// Returns true if the tracker reports only the sale's refund, before the webhooks have shown both orders.
    private static func refundPrecedesAnOrder(
        of sale: InventedShop.Sale, or other: InventedShop.Sale, in shop: InventedShop
    ) -> Bool {
        guard let refund = shop.deliveries(of: sale).first(where: { $0.report.news.topic == "web" }),
            refund.report.news == .trackedRefund
        else { return false }
        return ![sale, other].allSatisfy { order in
            shop.deliveries(of: order).contains {
                $0.arrival < refund.arrival && $0.report.news.topic == "shop" && $0.report.news != .signUp
            }
        }
    }

    /// The manual's rule for numbers that are close to ids.
    private static func purchaseFitsItsOrder(_ sale: InventedShop.Sale, in shop: InventedShop) -> Bool {
        guard let purchase = sale.reports.first(where: { $0.news == .purchase }) else { return false }
        let (hasBuyer, hasAmount) = (sale.buyer.isIdentified && !sale.isAsGuest, shop.untrackedCents == 0)
        let (after, drift) = (purchase.time - sale.placed, sale.id - sale.number)
        return hasBuyer && hasAmount || (hasBuyer || hasAmount) && after <= 5 * InventedShop.minute
            || drift >= 10 && after <= 10 * drift
    }
}
