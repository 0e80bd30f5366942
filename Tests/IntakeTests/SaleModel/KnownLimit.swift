// The cases in which rfmd is known to disagree with the truth about an invented shop. Each excuses only the people of
// the sales that meet its condition, and docs/several-sources.md describes it.

enum KnownLimit: String, CaseIterable {
    case nothingLinksChargeAndPurchase = "a charge and a purchase that share no name both count without their order"
    case trackedIDIsSoonANumber = "a purchase that names an id is taken for the order that gets this number"
    case numberIsALookalikesID = "a purchase joins the order with that id if it has the same amount and time"
    case equalSalesWithinAnHour = "overlap: likely cannot tell apart a buyer's equal sales within an hour"
    case exportLacksTrackedID = "an export without ids cannot show whose order a purchase names"
    case exportedDispute = "a lost dispute in an export does not reach the shop's order"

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
        case .trackedIDIsSoonANumber: return namesID && shop.numbering == .near
        case .numberIsALookalikesID:
            return hasLookalike(within: 6 * InventedShop.minute) { $0.id == sale.number || $0.number == sale.id }
        case .equalSalesWithinAnHour:
            return shop.platform == .shopify
                && hasLookalike(within: InventedShop.hour + InventedShop.minute) { $0.buyer == sale.buyer }
        case .exportLacksTrackedID:
            return namesID && shop.history?.hasOrderIDs == false && news.contains { $0.topic == "web" }
                && !news.contains { $0.topic == "shop" }
        case .exportedDispute:
            return sale.fate == .disputeLost && !sale.isRenewal && !news.contains(.dispute(isLost: true))
        }
    }
}
