// Counts a customer's purchase days: the distinct days on which they ordered. The count is an input to the churn model.
// Recent orders are retained individually. Older ones are "rolled up" into totals, which include a count of their days.
import Model
import Rules

/// A set of days, which may be inserted in any order. Its memory is reused from one customer to the next.
struct DaySet {
    private var days: [Int64] = []
    private var isSorted = true

    mutating func removeAll() {
        days.removeAll(keepingCapacity: true)
        isSorted = true
    }

    /// Adds a day. Orders are mostly stored in date order, so sorting is rarely needed.
    @inline(__always)
    mutating func insert(_ day: Int64) {
        if let last = days.last, day <= last {
            if day == last { return }
            isSorted = false
        }
        days.append(day)
    }

    mutating func count() -> Int64 {
        if isSorted { return Int64(days.count) }
        days.sort()
        return days.indices.reduce(0) { $1 == 0 || days[$1] != days[$1 - 1] ? $0 + 1 : $0 }
    }
}

extension RolledUpOrders {
    /// An estimate of the number of purchase days, for snapshots that do not store it. It assumes one day per order,
    /// capped at the number of days from the first order to the last.
    var estimatedDays: UInt32 {
        let day = CivilTime.millisecondsPerDay
        return UInt32(clamping: min(Int64(count), (last &- first &+ day / 2) / day &+ 1))
    }
}

extension Engine {
    /// Returns the number of days with a retained order that is not fully refunded. Call `EntryStore.open` first.
    func retainedPurchaseDays(_ row: UnsafeMutablePointer<CustomerRow>) -> Int64 {
        if row.pointee.entryCount == 0 { return 0 }
        dayScratch.removeAll()
        insertRetainedDays(row)
        return dayScratch.count()
    }

    /// Adds the day of each retained order to `dayScratch`, skipping fully refunded orders.
    func insertRetainedDays(_ row: UnsafeMutablePointer<CustomerRow>) {
        for entry in store.entries(of: row) where entry.kind == .order && !entry.isFullyRefunded {
            dayScratch.insert(entry.day)
        }
    }

    /// Adds the days in `dayScratch`, whose orders have just been rolled up, to the customer's rolled-up days. A day
    /// that still has a retained order is left out. It is counted when the last of its orders is rolled up.
    ///
    /// Earlier releases did not count these days, so restoring one of their snapshots yields only an estimate.
    /// Replaying the journal must yield the same state as restoring such a snapshot. A state that those releases may
    /// have written therefore keeps using the estimate until its rules have a scorer. The scorer computes predictions
    /// and scores, and did not exist in those releases, so exact counting can safely begin then.
    func countRolledUpDays(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) {
        let rolledUp = table.rolledUpOrders(ordinal)
        if predatesPurchaseDays && scorer == nil {
            rolledUp.pointee.days = rolledUp.pointee.estimatedDays
            return
        }
        insertRetainedDays(row)
        let all = dayScratch.count()
        rolledUp.pointee.days += UInt32(all - retainedPurchaseDays(row))
    }

    /// Returns a customer's number of purchase days, and the number of days from their first order to their last.
    /// `features` must hold their lifetime totals.
    func purchases(
        _ features: Features, retainedDays: Int64, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>,
        _ zone: ZoneCalendar
    ) -> (days: Int64, span: Int64) {
        if features.ordersTotal == 0 { return (0, 0) }
        let span = max(0, features.lastOrderDay - zone.day(of: features.firstOrder))
        let rolledUp = row.pointee.contents.contains(.rolledUp) ? Int64(table.rolledUpOrders(ordinal).pointee.days) : 0
        return (PurchaseHistory.possibleDays(retainedDays + rolledUp, span: span), span)
    }

    /// Loads the customer into the scorer, which computes their predictions and scores. Call `EntryStore.open` first.
    @inline(never)
    func loadScorer(
        _ scorer: UnsafeMutablePointer<Scorer>, _ features: Features, _ ordinal: Int,
        _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        let summary = row.pointee.entryCount == 0 ? nil : store.summary(of: row)
        let retainedDays = summary?.purchaseDays ?? retainedPurchaseDays(row)
        summary?.purchaseDays = retainedDays
        let (days, span) = purchases(features, retainedDays: retainedDays, ordinal, row, rules.constants.zone)
        scorer.pointee.load(purchaseDays: days, span: span, spend: features.spendTotal)
    }
}

extension Ruleset {
    /// Returns a copy of the scorer, or nil if there is none. The caller must deallocate the copy.
    func allocateScorer() -> UnsafeMutablePointer<Scorer>? {
        scorer.map {
            let copy = UnsafeMutablePointer<Scorer>.allocate(capacity: 1)
            copy.initialize(to: $0)
            return copy
        }
    }
}
