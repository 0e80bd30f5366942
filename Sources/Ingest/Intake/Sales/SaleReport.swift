// What one source has said about one sale, and how its further records change that.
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
        /// They are stored after the amount, so a refund of everything has none.
        var otherTimes: [Int64] = []

        var revision: RefundRevision { RefundRevision(time: time, otherTimes: otherTimes, isZero: refund == 0) }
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
    /// True if `returned` may lack refunds. It is read only from a new record, and is not stored.
    var isLowerBound = false
    package var occurredAt: Int64
    package var updatedAt: Int64
    package var overlap = SaleOverlap.proven
    /// True if only imports have reported the order's state.
    package var isImported = false
    /// True if the buyer's id is a cookie or a payment provider's own id.
    package var hasWeakBuyer = false
    /// True if the buyer had ordered before this sale.
    var hasRepeatBuyer = false
    /// True for a payment that names no buyer.
    package var isAnonymous = false
    /// True if the order's status says that its payment failed, and not that somebody cancelled it.
    package var hasFailed = false
    /// True if the sale must not count on the strength of this report.
    package var isWaiting = false
    /// True if the report was only written down for a later import or source (`SaleLedger.note`).
    var isNote = false
    /// The highest amount with which another record has counted. A shop may report a refund as a lower amount.
    var earlierAmount: Int64 = 0
    /// The time of the newest live record. It is set only while an import's state is in force.
    var liveTime: Int64?
    /// The time of the record that stated `returned`. It is set only if a newer record has stated nothing.
    var returnedAt: Int64?
    var changes: [Change] = []

    /// These limits bound the size of a sale's record.
    private static let maxNames = 16
    static let maxChanges = 128
    /// An export may have only dates, and in another time zone.
    private static let exportTolerance = 2 * CivilTime.millisecondsPerDay

    package init(role: SaleRole, shop: String, id: String, occurredAt: Int64) {
        (self.role, self.shop, self.id, ownID) = (role, shop, id, id)
        (self.occurredAt, updatedAt) = (occurredAt, occurredAt)
    }

    var names: [String] { [id, ownID] + numbers + references }
    /// A payment's own id is what the shop's order refers to.
    var allReferences: [String] { role == .payments ? references + [ownID] : references }
    /// A tracker's order id is the shop's id or number.
    var allNumbers: [String] { role == .tracker ? numbers + [ownID] : numbers }

    var isPaidOrder: Bool { role == .shop && status == .counts }

    /// Everything that the source has refunded. As in the engine, `returned` covers the refunds up to its time.
    var refunded: Int64 {
        let total = (returned ?? 0) + refunds(after: returnedAt ?? updatedAt)
        return min(max(total, refunds(after: .min)), Limits.orderMinorUnits)
    }

    private func refunds(after time: Int64) -> Int64 {
        // A tracker's amount may leave out shipping, but its cancellation is that of the whole order.
        let whole = role == .payments && status != .unknown ? amount : Limits.orderMinorUnits
        return changes.reduce(0) { $1.time > time ? $0 + ($1.refund ?? whole) : $0 }
    }

    // MARK: Further records

    /// Returns true if `other` is a later record of this report. An import may not know the name of the shop.
    func isContinued(by other: SaleReport) -> Bool {
        guard role == other.role, id == other.id else { return false }
        if shop == other.shop { return true }
        return (isImported || other.isImported)
            && (role != .shop || other.status == .unknown || isNear(other.occurredAt))
    }

    /// Returns true if an export could mean this order by `time`.
    func isNear(_ time: Int64) -> Bool { abs(occurredAt - time) <= Self.exportTolerance }

    /// Applies a further record. `isPurchase` is true if it is no order update, and so cannot replace an earlier state.
    mutating func apply(_ new: SaleReport, isPurchase: Bool) {
        numbers = Array((numbers + new.numbers.filter { !numbers.contains($0) }).suffix(Self.maxNames))
        references = Array((references + new.references.filter { !references.contains($0) }).suffix(Self.maxNames))
        (overlap, isNote) = (new.overlap, false)
        for change in new.changes where new.currency == currency || status == .unknown || change.refund == nil {
            add(change, of: new)
        }
        if new.status == .unknown { return }
        // As in the engine, a later exact total replaces a refund without an amount. That restores a trashed order.
        if new.isPaidOrder && !new.isImported && new.returned != nil && !new.isLowerBound {
            changes.removeAll { $0.refund == nil && $0.time <= new.updatedAt }
        }
        applyState(of: new, isPurchase: isPurchase)
        isAnonymous = isAnonymous && new.isAnonymous
        // A second export may have the id that the first one lacked.
        if !new.isImported || isImported && new.hasOwnNumber { ownID = new.ownID }
        if !new.isImported { (shop, isImported) = (new.shop, false) }
    }

    private mutating func add(_ change: Change, of record: SaleReport) {
        if let index = changes.firstIndex(where: { $0.key == change.key }) {
            // A dispute that is won after all repeats its refund with an amount of 0, and may be lost again.
            let isReplaced = change.revision.replaces(changes[index].revision)
            var winner = isReplaced ? change : changes[index]
            if winner.refund != nil {
                let kept = winner.revision.outlasting((isReplaced ? changes[index] : change).revision)
                (winner.time, winner.otherTimes) = (kept.time, kept.otherTimes)
            }
            changes[index] = winner
        } else if changes.count < Self.maxChanges {
            changes.append(change)
            if record.status == .counts && status == .counts {
                amount = min(amount + record.amount, Limits.orderMinorUnits)
            }
        }
    }

    /// The engine sees only what the reports add up to, so its rule for which update wins is applied here.
    private mutating func applyState(of record: SaleReport, isPurchase: Bool) {
        let (stored, isComparable) = (version, record.currency == currency)
        var new = record
        (new.changes, new.earlierAmount) = (changes, isComparable ? max(earlierAmount, paidAmount) : 0)
        let isNewer = isComparable ? new.version.replaces(stored) : new.updatedAt >= updatedAt
        let wins = status == .unknown || status == .pending || new.status != .pending && !isPurchase && isNewer
        let newestLive = max(stored.liveTime ?? 0, new.isImported ? 0 : new.updatedAt)
        liveTime = (wins ? new.isImported : stored.isImport) ? newestLive : nil
        if wins {
            returnedAt = new.returned == nil && returned != nil ? returnedAt ?? updatedAt : nil
            returned = isComparable ? new.version.total(replacing: stored) ?? returned : new.returned
            (status, currency, amount, earlierAmount) = (new.status, new.currency, new.amount, new.earlierAmount)
            (occurredAt, updatedAt) = (new.occurredAt, new.updatedAt)
            (hasWeakBuyer, hasFailed) = (new.hasWeakBuyer, new.hasFailed)
        } else if isComparable && !isPurchase {
            earlierAmount = max(earlierAmount, new.paidAmount)
            // An outdated record's total counts if no newer record has stated one.
            if new.returned ?? 0 > returned ?? 0 && (returned == nil || new.updatedAt >= returnedAt ?? updatedAt) {
                (returned, returnedAt) = (new.returned, min(new.updatedAt, updatedAt))
            }
        }
    }

    private var paidAmount: Int64 { status == .counts ? amount : 0 }

    private var version: OrderVersion {
        let gone: OrderVersion.Status =
            amount == 0 && refunded == 0 ? .removed : earlierAmount > 0 ? .cancelled : .failed
        var version = OrderVersion(time: updatedAt, status: status == .gone ? gone : .counts, sum: amount - refunded)
        (version.returned, version.hasRefund) = (returnedAt == nil ? returned : nil, refunded > 0)
        (version.isImport, version.hasOnlyImports) = (isImported || liveTime != nil, isImported)
        version.liveTime = isImported || status == .unknown ? nil : liveTime ?? updatedAt
        return version
    }
}
