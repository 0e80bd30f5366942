// Decides whether the reports of two sources are one sale (docs/development/details/sources.md, "What proves that two
// records are one sale"). A shared number alone proves nothing, because other systems count from 1001 too.
import Model

/// What a report has in common with one of a better role. Of two matches, the greater is the firmer.
struct SaleMatch: Comparable {
    /// Records that are further apart than this share a number only by chance.
    static let numberWindow = 60 * CivilTime.millisecondsPerDay
    /// `overlap: likely` joins records that are at most this far apart.
    static let likelyWindow: Int64 = 3_600_000
    /// The time in which a customer gets from placing an order to the page that confirms it.
    private static let checkoutWindow: Int64 = 5 * 60_000
    /// A tracker may leave out shipping and tax, but its amount differs from the order's by at most this factor.
    private static let amountFactor: Int64 = 2
    /// A shop is taken to need this long for each order, once its numbers trail its ids by `steadyDrift` orders.
    private static let timePerOrder: Int64 = 10_000
    private static let steadyDrift: Int64 = 10

    private let report: SaleReport
    private let better: SaleReport
    private let isSameShop: Bool
    private let isSameBuyer: Bool
    /// What remains to be paid of the order (`Sale.balance`).
    private let balance: Int64

    /// Returns nil unless the reports prove that they are one sale.
    init?(_ one: SaleReport, _ other: SaleReport, isOnlyShop: Bool, isSameBuyer: Bool, balance: Int64) {
        (report, better) = other.role < one.role ? (one, other) : (other, one)
        isSameShop = isOnlyShop || one.shop == other.shop || one.id == other.id
        self.isSameBuyer = isSameBuyer
        self.balance = balance
        guard sharesReference || sharesName && !namesAnotherSale && confirmsName else { return nil }
    }

    static func < (a: Self, b: Self) -> Bool { a.evidence.lexicographicallyPrecedes(b.evidence) { !$0 && $1 } }

    /// The kinds of evidence, from the firmest to the weakest.
    private var evidence: [Bool] { [sharesReference, isSameAmount, isSameBuyer, sharesNumber] }

    private var gap: Int64 { abs(report.occurredAt - better.occurredAt) }
    private var isSameAmount: Bool { report.hasSameAmount(as: better) || isTopUp && report.amount == balance }
    private var sharesNumber: Bool { report.allNumbers.contains(where: better.numbers.contains) }
    /// False if the shared name is the order's id, and may be another order's number.
    private var isNameClear: Bool { sharesNumber || !better.hasAmbiguousID }

    /// An order names only one of its charges, so a further one may be its own if it fits into the balance.
    private var isTopUp: Bool {
        report.role == .payments && report.currency == better.currency && report.amount > 0 && report.amount <= balance
    }

    private var namesAnotherSale: Bool { report.contradicts(better) && !isTopUp }

    private var sharesReference: Bool {
        report.role == .payments && better.references.contains(report.ownID)
            || report.allReferences.contains(where: better.allReferences.contains) && !namesAnotherSale
    }

    /// True if the report has the order's number or id. A refund may come at any time.
    private var sharesName: Bool {
        (sharesNumber || report.allNumbers.contains(better.ownID))
            && (gap <= Self.numberWindow || report.status == .unknown)
    }

    private var confirmsName: Bool {
        guard report.role == .tracker else {
            return isSameBuyer && (isNameClear || isSameAmount) || isSameAmount && isNameClear && isSameShop
        }
        if report.status == .unknown { return isSameBuyer || isSameShop && (isNameClear || report.hasWeakBuyer) }
        return mayNameAnotherOrder ? Self.isBeyondDoubt(isSameAmount, isSameBuyer, gap: gap) : confirmsPurchase
    }

    // MARK: Trackers

    /// A tracker reports at the checkout, but often with a cookie for the buyer.
    private var confirmsPurchase: Bool {
        let isSameDay = gap <= CivilTime.millisecondsPerDay
        if isSameAmount || isSameBuyer { return isNameClear || isSameDay }
        // A later payment may have as its number what the tracker meant as another order's id.
        if better.role == .payments && followsPurchase { return false }
        return isSameShop && isSameDay && (report.hasWeakBuyer || isSimilarAmount)
    }

    /// An export's times are too coarse to tell.
    private var followsPurchase: Bool {
        !better.isImported && better.occurredAt > report.occurredAt + Self.checkoutWindow
    }

    private var isSimilarAmount: Bool {
        max(report.amount, better.amount) <= Self.amountFactor * min(report.amount, better.amount)
    }

    /// True if the purchase's name is soon both one order's id and another's number, and the times do not show that it
    /// means this order. A wrong match would link a stranger's cookie.
    private var mayNameAnotherOrder: Bool {
        guard let drift = better.smallDrift else { return false }
        if sharesNumber { return followsPurchase }
        let precedesThatNumber = drift >= Self.steadyDrift && gap <= drift * Self.timePerOrder
        return !(precedesThatNumber && isSimilarAmount)
    }

    /// Returns true if two records are one order, even if their shared name may be two orders'.
    static func isBeyondDoubt(_ isSameAmount: Bool, _ isSameBuyer: Bool, gap: Int64) -> Bool {
        isSameAmount && isSameBuyer || (isSameAmount || isSameBuyer) && gap <= checkoutWindow
    }
}

extension Sale {
    /// Returns true if the two have different references of one kind, such as two charges, and so are two sales.
    package func contradicts(_ other: Sale) -> Bool {
        var (own, others) = (reports[0], other.reports[0])
        (own.references, others.references) = (reports.flatMap(\.allReferences), other.reports.flatMap(\.allReferences))
        return own.contradicts(others)
    }
}

extension SaleReport {
    /// Returns true if nothing but the buyer remains to be compared for `overlap: likely`.
    func resembles(_ other: SaleReport) -> Bool {
        hasSameAmount(as: other) && abs(occurredAt - other.occurredAt) <= SaleMatch.likelyWindow && !contradicts(other)
    }

    /// Returns true for a payment that names another order than this one, whose id may be that order's number.
    func paysAnother(than order: SaleReport) -> Bool {
        role == .payments && status == .counts && order.smallDrift != nil && numbers == [order.ownID]
            && !order.references.contains(ownID) && contradicts(order)
    }

    fileprivate func hasSameAmount(as other: SaleReport) -> Bool {
        amount > 0 && currency == other.currency && [other.amount, other.earlierAmount].contains(amount)
    }

    /// Returns true if both have references of one kind, such as `ch_…`, and share none of that kind.
    fileprivate func contradicts(_ other: SaleReport) -> Bool {
        let shared = Self.kinds(of: allReferences.filter(other.allReferences.contains))
        return !Self.kinds(of: allReferences).intersection(Self.kinds(of: other.allReferences)).isSubset(of: shared)
    }

    private static func kinds(of references: [String]) -> Set<Substring> {
        Set(references.compactMap { name in name.lastIndex(of: "_").map { name[...$0] } })
    }
}
