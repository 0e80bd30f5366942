// Adds up what has been refunded of an order: the total that an update stated, and the refund events that it lacks.
import Model

/// The total refunded amount of an order, in minor units of the order's currency.
struct RefundTotal {
    /// The `returned` amount of an order update, and the time up to which it includes all refunds.
    typealias Stated = (until: Int64, units: Int64)

    /// The time is `.min` if no update had a `returned` amount.
    let until: Int64
    private let stated: Int64
    /// The sum of the refunds that are later than the stated total.
    private var later: Int64 = 0
    /// The sum of the refunds that an export's total should include, but may lack.
    private var doubtful: Int64 = 0
    /// True if there was any refund, whether from a refund event or from an order update.
    private(set) var hasRefund: Bool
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

    /// Returns true if `total` replaces `stored`. It must be later, or be the larger one of the same time.
    static func supersedes(_ total: Stated, _ stored: Stated?) -> Bool { stored.map { total > $0 } ?? true }

    mutating func add(_ deducted: Int64?, at time: Int64, isDoubtful: Bool = false) {
        hasRefund = true
        if time <= until && !isDoubtful { return }
        guard let deducted else {
            isFullRefund = true
            return
        }
        if time > until { later += deducted } else { doubtful += deducted }
    }

    /// Adds the `appliedEvent` entry of a refund. `settledUntil` is the time of a total that is about to be stored.
    mutating func add(_ refund: Entry, settledUntil: Int64 = .min) {
        if refund.flags.contains(.inactive) { return }
        if refund.flags.contains(.hasAmount) {
            let isDoubtful = refund.flags.contains(.followsExport) && refund.time > settledUntil
            return add(refund.deducted, at: refund.time, isDoubtful: isDoubtful)
        }
        hasRefund = true
        if refund.time > until { isAmountUnknown = true }
    }

    /// Returns true if only a refund without an amount has voided the order, so that a total which includes that refund
    /// restores it. `amount` is the order's amount before refunds, and `marks` are the flags of its newest update.
    func aloneVoids(amount: Int64, marks: Entry.Flags) -> Bool {
        isFullRefund && amount > 0 && !marks.contains(.cancelled)
    }
}

extension Engine {
    func statedTotal(of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> RefundTotal.Stated? {
        find(.hasReturned, of: order, row).map { (until: $0.pointee.time, units: $0.pointee.value) }
    }

    /// Adds an order's stored refund events to a stated total.
    func refundTotal(_ stated: RefundTotal.Stated?, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>)
        -> RefundTotal
    {
        var total = RefundTotal(stated)
        forEachRefund(of: order, row) { total.add($0.pointee) }
        return total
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
        order.flags.subtract(Entry.orderFlags)
        if after.hasRefund || isGone { order.flags.insert(.refunded) }
        if after.isFullRefund || isGone { order.flags.insert(.voided) }
        stored.pointee = order
        if let paidEntry, let paid { paidEntry.pointee = paid }
        store.summary(of: row)?.invalidateSums()
        return order.net != old.net || order.isFullyRefunded != old.isFullyRefunded
    }
}
