// Decides for whom a sale counts, and which of the ids in its reports are that person's. One shared sale does not prove
// that they all are, because a parent may pay for a child's order.
import Codec
import Model

extension Sale {
    /// The id that one source has for the buyer.
    package struct Buyer {
        package var id: [UInt8]
        package var report: SaleReport

        /// True for a cookie, an address or a payment provider's id.
        package var isWeak: Bool { report.hasWeakBuyer || id.plainAddress != nil }

        private var isNumber: Bool { id.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains) }

        /// Returns false if this id and the buyer's may be two of the shop's accounts, which are never joined.
        func isLinkable(to buyer: Buyer, isOnlyShop: Bool) -> Bool {
            !id.isNobody && (isWeak || isOnlyShop && !buyer.isWeak && buyer.isNumber && !isNumber)
        }
    }

    /// Returns the id that each source has for the buyer. The sale counts for the first, which is the best source's.
    /// Until the shop has named a buyer, an account that the tracker knows comes before a payment provider's id.
    package func buyers(_ identity: IdentityPolicy?, owner: (SaleReport) -> [UInt8]?) -> [Buyer] {
        var buyers = reports.filter { !$0.isAnonymous }.compactMap { report in
            owner(report).map { Buyer(id: $0, report: report) }
        }
        if let identity, let first = buyers.first, first.report.role != .shop, first.isWeak, !first.id.isNobody,
            let index = buyers.firstIndex(where: {
                $0.report.role == .tracker && !$0.isWeak && !identity.isStaff($0.id)
            })
        {
            buyers.insert(buyers.remove(at: index), at: 0)
        }
        return buyers
    }
}

extension [UInt8] {
    /// True for the owner of an order that is anonymous, or whose customer has been erased.
    var isNobody: Bool { withUnsafeBytes(\.isPlaceholderCustomer) }
}

extension AliasTable {
    /// Returns false if the email addresses suggest that `ids` are another person's than `buyerIDs`. If the buyer has
    /// no address, the result is `isBuyerKnown`, which says that the shared sale is evidence enough.
    package func mayBeOnePerson(_ ids: [[UInt8]], _ buyerIDs: [[UInt8]], isBuyerKnown: Bool) -> Bool {
        let (own, ofBuyer) = (addresses(of: ids), addresses(of: buyerIDs))
        return own.isEmpty || !own.isDisjoint(with: ofBuyer) || ofBuyer.isEmpty && isBuyerKnown
    }

    private func addresses(of ids: [[UInt8]]) -> Set<[UInt8]> {
        let people = ids.map { survivor(of: $0) }
        return Set((people + people.flatMap { self.aliases(of: $0) }).compactMap(\.plainAddress))
    }
}
