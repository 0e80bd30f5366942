// What one source has said about one sale, and whether two sources mean the same sale.
import Model

/// It holds no customer id, so an erasure need not touch it. The buyer is the owner of the order `id` in `shop`.
package struct SaleReport: Equatable, Sendable {
    package enum Status: String, Sendable {
        case counts, gone, pending
        /// The source has the sale, but its state is not known. For example, only its refund has been read.
        case unknown
    }

    /// A refund, or a line that was added to the order. `key` is the hash of its event id, and detects a repeat.
    struct Change: Equatable, Sendable {
        var key: UInt64
        var time: Int64
        /// Nil for a refund of everything, and 0 for a line.
        var refund: Int64?
    }

    package var role: SaleRole
    package var shop: String
    /// The order id under which the owner is stored.
    package var id: String
    /// The order id as the source writes it, without a prefix.
    package var ownID: String
    /// The numbers of the shop's order. Another shop may use the same numbers.
    package var numbers: [String] = []
    /// The ids that are unique to the sale, such as that of its payment.
    package var references: [String] = []
    package var status = Status.counts
    package var currency = ""
    /// Amounts are in minor units of `currency`.
    package var amount: Int64 = 0
    package var returned: Int64?
    package var occurredAt: Int64
    package var updatedAt: Int64
    package var overlap = SaleOverlap.proven
    package var isImported = false
    /// True if the buyer's id is a cookie or a payment provider's own id.
    package var hasWeakBuyer = false
    /// True if the sale must not count on the strength of this report.
    var isWaiting = false
    /// The highest amount before the present one. Shopify, for example, reports a refund as a lower amount.
    var earlierAmount: Int64 = 0
    var changes: [Change] = []

    /// These limits bound the size of a sale's record.
    private static let maxNames = 16
    static let maxChanges = 128

    package init(role: SaleRole, shop: String, id: String, occurredAt: Int64) {
        (self.role, self.shop, self.id, ownID) = (role, shop, id, id)
        (self.occurredAt, updatedAt) = (occurredAt, occurredAt)
    }

    /// Everything that the source has refunded. As in the engine, `returned` covers the refunds up to `updatedAt`.
    var refunded: Int64 {
        // A tracker's amount may leave out shipping, but its cancellation is that of the whole order.
        let whole = role == .payments && status != .unknown ? amount : Limits.orderMinorUnits
        func sum(after time: Int64) -> Int64 {
            changes.reduce(0) { $1.time > time ? $0 + ($1.refund ?? whole) : $0 }
        }
        return min(max((returned ?? 0) + sum(after: updatedAt), sum(after: .min)), Limits.orderMinorUnits)
    }

    var isPaidOrder: Bool { role == .shop && status == .counts }

    // MARK: Updates

    /// Returns true if `other` is a later record of this report. An import may not know the name of the shop.
    func isContinued(by other: SaleReport) -> Bool {
        guard role == other.role, id == other.id else { return false }
        if shop == other.shop { return true }
        return (isImported || other.isImported)
            && (role != .shop || other.status == .unknown || isNear(other.occurredAt))
    }

    /// Returns true if an export, which may have only dates, could mean this order by `time`.
    func isNear(_ time: Int64) -> Bool { abs(occurredAt - time) <= 2 * CivilTime.millisecondsPerDay }

    /// Applies a further record. `isPurchase` is true if it is no order update, and so cannot replace an earlier state.
    mutating func apply(_ new: SaleReport, isPurchase: Bool) {
        numbers = Array((numbers + new.numbers.filter { !numbers.contains($0) }).suffix(Self.maxNames))
        references = Array((references + new.references.filter { !references.contains($0) }).suffix(Self.maxNames))
        overlap = new.overlap
        let wasImported = isImported
        // A second export may have the id that the first one lacked.
        if wasImported && new.isImported && new.hasOwnNumber { ownID = new.ownID }
        if !new.isImported && new.status != .unknown { (shop, ownID, isImported) = (new.shop, new.ownID, false) }
        for change in new.changes where new.currency == currency || status == .unknown || change.refund == nil {
            if let index = changes.firstIndex(where: { $0.key == change.key }) {
                // A dispute that is won after all repeats its refund with an amount of 0, and may be lost again.
                let old = (time: changes[index].time, isZero: changes[index].refund == 0)
                if RefundRevision.replaces(old, with: (change.time, change.refund == 0)) { changes[index] = change }
            } else if changes.count < Self.maxChanges {
                changes.append(change)
                if new.status == .counts && status == .counts {
                    amount = min(amount + new.amount, Limits.orderMinorUnits)
                }
            }
        }
        // An export may be older than its date suggests, so it neither undoes a refund nor hides one. Its time
        // stays on the report, so the same holds for every older record.
        let isOlder = new.updatedAt < updatedAt && new.returned != nil && new.amount == amount
        let floor = wasImported || new.isImported || isOlder ? max(returned ?? 0, new.returned ?? 0) : nil
        if isReplaced(by: new, isPurchase: isPurchase, wasImported: wasImported) {
            earlierAmount = new.currency != currency ? 0 : max(earlierAmount, status == .counts ? amount : 0)
            (status, currency, amount, returned) = (new.status, new.currency, new.amount, new.returned ?? returned)
            (occurredAt, updatedAt, hasWeakBuyer) = (new.occurredAt, new.updatedAt, new.hasWeakBuyer)
        }
        returned = floor ?? returned
    }

    /// Cancellations follow the engine's rules (docs/inputs.md, "Which update wins"), because the engine sees only what
    /// the reports add up to.
    private func isReplaced(by new: SaleReport, isPurchase: Bool, wasImported: Bool) -> Bool {
        if new.status == .unknown { return false }
        if status == .unknown || status == .pending { return true }
        if new.status == .pending || isPurchase { return false }
        if wasImported && !new.isImported && new.status == .gone && new.amount > 0 { return true }
        let isCancelled = status == .gone && amount > 0 && earlierAmount > 0 && !wasImported
        if isCancelled && new.status == .counts && (new.isImported || new.updatedAt == updatedAt) { return false }
        if new.updatedAt != updatedAt { return new.updatedAt > updatedAt }
        // Of two updates with the same time, the one with the refund is the later.
        return (new.returned ?? .max) >= (returned ?? 0) && (status == .gone || new.amount <= amount)
    }

    // MARK: Matching

    var names: [String] { [id, ownID] + numbers + references }
    /// A payment's own id is what the shop's order refers to.
    var allReferences: [String] { role == .payments ? references + [ownID] : references }
    /// A tracker's order id is the shop's id or number.
    var allNumbers: [String] { role == .tracker ? numbers + [ownID] : numbers }

    /// True for a shop's order whose number differs from its id.
    package var hasOwnNumber: Bool { role == .shop && !numbers.isEmpty && !numbers.contains(ownID) }

    /// True if the order's id may be another order's number.
    var hasAmbiguousID: Bool { hasOwnNumber && ownID.utf8.count <= Self.maxNumberDigits }

    /// True if the shop's numbers and ids have only just drifted apart. Another order then gets this id as its number
    /// within hours.
    var hasIDNearNumber: Bool {
        guard hasAmbiguousID, let id = Int32(ownID) else { return false }
        return numbers.contains { number in Int32(number).map { abs(Int($0) - Int(id)) < Self.smallDrift } == true }
    }

    private static let maxNumberDigits = 8
    private static let smallDrift = 500
    /// Records that are further apart than this share a number only by chance.
    static let maxGap = 60 * CivilTime.millisecondsPerDay
    private static let checkoutMilliseconds: Int64 = 5 * 60_000
    /// The firmness of a shared reference. It exceeds that of any number.
    private static let referenceProof = 9

    /// Returns true if two records are one order, even if their shared name may be two orders' (`hasIDNearNumber`).
    static func isBeyondDoubt(_ isSameAmount: Bool, _ isSameBuyer: Bool, gap: Int64) -> Bool {
        isSameAmount && isSameBuyer || (isSameAmount || isSameBuyer) && gap <= checkoutMilliseconds
    }

    /// Returns how firmly the records prove that `better`, which has a better role, is the same sale. The result is 0
    /// if they do not. A number alone proves nothing, because other systems count from 1001 too.
    func proof(of better: SaleReport, isOnlyShop: Bool, isSameBuyer: Bool) -> Int {
        if role == .payments && better.references.contains(ownID) { return Self.referenceProof }
        if contradicts(better) { return 0 }
        if allReferences.contains(where: better.allReferences.contains) { return Self.referenceProof }
        let hasNumber = allNumbers.contains(where: better.numbers.contains)
        let gap = abs(occurredAt - better.occurredAt)
        guard hasNumber || allNumbers.contains(better.ownID), gap <= Self.maxGap || status == .unknown else { return 0 }
        let isClear = hasNumber || !better.hasAmbiguousID
        let isSameShop = isOnlyShop || shop == better.shop || id == better.id
        let isSameAmount = hasSameAmount(as: better)
        let isProven: Bool
        if role == .tracker && status == .unknown {
            isProven = isSameBuyer || isSameShop && (isClear || hasWeakBuyer)
        } else if role == .tracker && !hasNumber && better.hasIDNearNumber {
            // A wrong match would link a stranger's cookie.
            isProven = Self.isBeyondDoubt(isSameAmount, isSameBuyer, gap: gap)
        } else if role == .tracker {
            // A tracker reports at the checkout, but often with a cookie for the buyer, and without shipping and tax.
            let isPlausible = hasWeakBuyer || amount <= 2 * better.amount && better.amount <= 2 * amount
            let isSameDay = gap <= CivilTime.millisecondsPerDay
            isProven = (isSameAmount || isSameBuyer) && (isClear || isSameDay) || isSameShop && isSameDay && isPlausible
        } else {
            isProven = isSameBuyer && (isClear || isSameAmount) || isClear && isSameShop && isSameAmount
        }
        // The amount weighs most, then the buyer, and then a number rather than an id.
        return isProven ? 1 + (isSameAmount ? 4 : 0) + (isSameBuyer ? 2 : 0) + (hasNumber ? 1 : 0) : 0
    }

    /// Returns true if nothing but the buyer remains to be compared for `overlap: likely`.
    func resembles(_ other: SaleReport) -> Bool {
        hasSameAmount(as: other) && abs(occurredAt - other.occurredAt) <= Self.likelyMilliseconds && !contradicts(other)
    }

    static let likelyMilliseconds: Int64 = 3_600_000

    func hasSameAmount(as other: SaleReport) -> Bool {
        amount > 0 && currency == other.currency && [other.amount, other.earlierAmount].contains(amount)
    }

    /// Returns true if both have references of one kind, such as `ch_…`, and share none of that kind.
    private func contradicts(_ other: SaleReport) -> Bool {
        func kinds(_ names: [String]) -> Set<Substring> {
            Set(names.compactMap { name in name.lastIndex(of: "_").map { name[...$0] } })
        }
        let shared = kinds(allReferences.filter(other.allReferences.contains))
        return !kinds(allReferences).intersection(kinds(other.allReferences)).isSubset(of: shared)
    }
}
