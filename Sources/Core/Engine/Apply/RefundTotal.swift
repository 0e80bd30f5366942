// Adds up what has been refunded of an order: the total that an update stated, and the refund events that it lacks.
// An exact total includes every refund up to its time. An export's total, or one that is only a lower bound, may lack
// some of them. Those refunds are "doubtful", and the order is reduced by the larger of the total and their sum.
import Model

/// The total refunded amount of an order, in minor units of the order's currency.
struct RefundTotal {
    /// The `returned` amount of an order update, and the time up to which it includes all refunds.
    struct Stated {
        var until: Int64
        var units: Int64
        var isLowerBound: Bool

        /// The flags of the entry that stores this total.
        var flags: Entry.Flags { isLowerBound ? [.hasReturned, .lowerBound] : .hasReturned }

        /// Returns true if this total replaces `stored`. It must be later, or be the larger one of the same time.
        func supersedes(_ stored: Stated?) -> Bool { stored.map { (until, units) > ($0.until, $0.units) } ?? true }

        /// Returns what it means for the stored refunds if this total replaces `previous`. Unless it is a lower bound,
        /// it is known to include those up to `certainUntil`.
        func coverage(after previous: Stated?, certainUntil: Int64?) -> Coverage {
            isLowerBound ? .doubtful(after: previous?.until) : certainUntil.map { .exact(until: $0) } ?? .unchanged
        }
    }

    /// What a new total means for the refunds that are already stored.
    enum Coverage {
        case unchanged
        /// It includes those up to this time.
        case exact(until: Int64)
        /// It may lack those after this time, which is that of the previous total.
        case doubtful(after: Int64?)

        func applied(to refund: Entry) -> Entry {
            var refund = refund
            switch self {
            case .unchanged: break
            case .exact(let until): if refund.time <= until { refund.flags.remove(.doubtful) }
            case .doubtful(let time): if refund.time > time ?? .min { refund.flags.insert(.doubtful) }
            }
            return refund
        }
    }

    /// The time is `.min` if no update had a `returned` amount.
    let until: Int64
    private let stated: Int64
    /// The sum of the refunds that are later than the stated total.
    private var later: Int64 = 0
    /// The sum of the refunds that the stated total should include, but may lack.
    private var doubtful: Int64 = 0
    /// True if there was any refund, whether from a refund event or from an order update.
    private(set) var hasRefund: Bool
    /// True if a refund is doubtful, whatever its time.
    private(set) var hasDoubtfulRefund = false
    /// True if a refund covered the entire remaining balance.
    private(set) var isFullRefund = false
    /// True if the amount of at least one refund is unknown.
    private(set) var isAmountUnknown = false

    init(_ total: Stated?) {
        until = total?.until ?? .min
        stated = total?.units ?? 0
        hasRefund = total?.units ?? 0 > 0
    }

    var units: Int64 { max(stated, doubtful) + later }

    mutating func add(_ deducted: Int64?, at time: Int64, isDoubtful: Bool = false) {
        hasRefund = true
        if time <= until && !isDoubtful { return }
        guard let deducted else {
            isFullRefund = true
            return
        }
        if time > until { later += deducted } else { doubtful += deducted }
    }

    /// Adds the `appliedEvent` entry of a refund.
    mutating func add(_ refund: Entry) {
        if refund.flags.contains(.inactive) { return }
        let isDoubtful = refund.flags.contains(.doubtful)
        if isDoubtful { hasDoubtfulRefund = true }
        if refund.flags.contains(.hasAmount) { return add(refund.deducted, at: refund.time, isDoubtful: isDoubtful) }
        hasRefund = true
        if refund.time > until { isAmountUnknown = true }
    }

    /// Returns true if only a refund without an amount has voided the order, so that a total which includes that refund
    /// restores it. `amount` is the order's amount before refunds, and `marks` are the flags of its newest update.
    func aloneVoids(amount: Int64, marks: Entry.Flags) -> Bool {
        isFullRefund && amount > 0 && !marks.contains(.cancelled)
    }
}

extension Entry {
    /// Sets the flags of an order. `isGone` is true if its newest update has cancelled or removed it.
    mutating func setFlags(_ refunds: RefundTotal, isGone: Bool) {
        flags.subtract(Entry.orderFlags)
        if refunds.hasRefund || isGone { flags.insert(.refunded) }
        if refunds.isFullRefund || isGone { flags.insert(.voided) }
    }
}

extension RefundTotal.Stated {
    init(_ entry: Entry) {
        self.init(until: entry.time, units: entry.value, isLowerBound: entry.flags.contains(.lowerBound))
    }
}

extension Engine {
    func statedTotal(of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> RefundTotal.Stated? {
        find(.hasReturned, of: order, row).map { RefundTotal.Stated($0.pointee) }
    }

    /// Adds an order's stored refund events to a stated total.
    func refundTotal(
        _ stated: RefundTotal.Stated?, _ coverage: RefundTotal.Coverage = .unchanged, of order: UInt64,
        _ row: UnsafeMutablePointer<CustomerRow>
    ) -> RefundTotal {
        var total = RefundTotal(stated)
        forEachRefund(of: order, row) { total.add(coverage.applied(to: $0.pointee)) }
        return total
    }

    func cover(_ coverage: RefundTotal.Coverage, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) {
        if case .unchanged = coverage { return }
        forEachRefund(of: order, row) { $0.pointee = coverage.applied(to: $0.pointee) }
    }

    /// Calls `change`, which alters an order's stored refunds or their total, and then corrects the order. Returns true
    /// if the order now counts differently.
    @discardableResult
    func changeRefunds(of key: UInt64, _ row: UnsafeMutablePointer<CustomerRow>, _ change: () -> Void) -> Bool {
        let before = refundTotal(statedTotal(of: key, row), of: key, row)
        change()
        let after = refundTotal(statedTotal(of: key, row), of: key, row)
        guard let stored = find(.order, key, row) else { return false }
        let (old, paidEntry) = (stored.pointee, find(.paid, key, row))
        var (order, paid) = (old, paidEntry?.pointee)
        let amount = (paid?.value ?? old.sum) + before.units
        let marks = find(.latest, of: key, row)?.pointee.flags ?? []
        let isGone = old.flags.contains(.voided) && !before.aloneVoids(amount: amount, marks: marks)
        if after.units != before.units { deduct(after.units - before.units, from: &order, &paid) }
        order.setFlags(after, isGone: isGone)
        stored.pointee = order
        if let paidEntry, let paid { paidEntry.pointee = paid }
        store.summary(of: row)?.invalidateSums()
        return order.net != old.net || order.isFullyRefunded != old.isFullyRefunded
    }
}
