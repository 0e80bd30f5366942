// Computes the size of the engine's state, and refuses events that would exceed the memory budget. Each customer is
// charged a fixed size plus the size of their entries (orders, refunds and warnings). The size depends only on the data
// in a snapshot, and is close to the actual memory use.
import Model
import Rules

/// The size formula from docs/development/details/limits.md. It ignores capacities and how the state was reached, so a
/// restored state has the same size as the original.
package enum StateSize {
    /// The bytes per customer, rounded up: the row (64), the activity (24), the rolled-up orders (32) and a share of
    /// the index (10).
    package static let customer = 144
    /// Ids up to this length are stored in the row. A longer id is charged at its full length.
    package static let shortID = 16
    /// The bytes per entry slot: an unpacked entry (24) and one byte towards the `OrderSummary` that large blocks have.
    /// Packed entries take less, and blocks of unpacked entries take up to 25% more.
    package static let slot = 25
    /// Refunds and updates of known orders may exceed the budget by `budget / refundOverrunDivisor`. Purchases, clicks
    /// and new orders may not exceed it at all.
    static let refundOverrunDivisor = 8
    /// An upper bound on the bytes that one event can add. While at least this much is free, the exact check is
    /// skipped. The factor of 2 allows for the foreign-currency entry that each order may have in addition to the limit
    /// on entries.
    static let maxGrowthPerEvent = 2 * slot * Limits.entriesPerCustomer + customer + Limits.customerIDBytes
    /// The state is low on space when less than `budget / lowSpaceDivisor` is free. Orders outside the rules' time
    /// windows are then rolled up (reduced to totals), so they are all gone before the budget is used up.
    static let lowSpaceDivisor = 8

    package static func customer(idLength: Int) -> Int { customer + (idLength > shortID ? idLength : 0) }

    /// Returns the size of a portrait, which holds a customer's attributes, tags and preferences. The block's
    /// descriptor and header take 32 bytes, and each item takes 16 bytes plus 25% headroom.
    package static func portrait(items: Int) -> Int { items == 0 ? 0 : 32 + 20 * items }

    /// Returns the size of a string in a portrait: its slot and its allocation, plus an index entry if it is shared.
    package static func text(length: Int, isShared: Bool) -> Int { length + (isShared ? 96 : 48) }

    /// Returns the size of a customer's state in playbooks (automated campaigns). It covers the object, its two arrays
    /// and their elements, including headroom.
    package static func playbooks(_ state: PlaybookState) -> Int {
        state.isEmpty ? 0 : 160 + 48 * state.entries.count + 128 * state.steps.count
    }

    /// Returns the size of an id that was merged into a customer: its array, and its entries in two tables.
    package static func formerID(length: Int) -> Int { 128 + length }

    /// Returns the number of slots charged for this many entries, which is the count rounded up to a power of two.
    package static func slots(for entries: Int) -> Int {
        entries == 0 ? 0 : 1 << (Int.bitWidth - (entries - 1).leadingZeroBitCount)
    }
}

extension Engine {
    /// True if so little of the budget is left that orders are kept only while a rule's time window needs them. This
    /// ensures that no event is refused merely because older orders take up space.
    @inline(__always)
    var isLowOnSpace: Bool {
        guard let budget = limits.bytes else { return false }
        return size + max(StateSize.maxGrowthPerEvent, budget / StateSize.lowSpaceDivisor) > budget
    }

    /// Returns true if the event must be refused because it would grow the state beyond the budget. Timers and the
    /// warnings they raise are never refused, no matter how much they add.
    @inline(__always)
    func exceedsBudget(_ input: EngineInput, _ ordinal: Int?, at now: Int64) -> Bool {
        guard let budget = limits.bytes, size + StateSize.maxGrowthPerEvent > budget else { return false }
        return wouldExceed(budget, input, ordinal, at: now)
    }

    @inline(never)
    private func wouldExceed(_ budget: Int, _ input: EngineInput, _ ordinal: Int?, at now: Int64) -> Bool {
        guard let ordinal else {
            let added = StateSize.customer(idLength: input.customer.count)
            return size + added + StateSize.slot
                * StateSize.slots(for: ExistingEntries().added(by: input, allowsPendingRefund(input, at: now)))
                > budget
        }
        let row = table.row(ordinal)
        let (existing, retained) = existingEntries(input, ordinal, row, at: now)
        let slotsAfter = StateSize.slots(for: retained + existing.added(by: input, allowsPendingRefund(input, at: now)))
        let added = StateSize.slot * (slotsAfter - StateSize.slots(for: Int(row.pointee.entryCount)))
        // If the refund or cancellation of a known order were refused, the order's amount would count forever.
        let updatesKnownOrder = (input.kind == .refund || input.kind == .order) && existing.hasOrder
        return added > 0 && size + added > budget + (updatesKnownOrder ? budget / StateSize.refundOverrunDivisor : 0)
    }

    private func allowsPendingRefund(_ input: EngineInput, at now: Int64) -> Bool {
        windowsHorizon(at: now).allowsPendingRefund(input.occurredAt, rules.constants.zone)
    }

    /// Summarizes the customer's existing entries that relate to an incoming event.
    private struct ExistingEntries {
        /// True if the event's order is stored.
        var hasOrder = false
        /// True if the event itself is stored.
        var hasEvent = false
        /// True if the event repeats a stored refund, or is a reversal before it, and the edition keeps its time.
        var addsOtherTime = false
        /// The number of pending refunds for the order.
        var pendingRefunds = 0
        /// True if the order is probably one that was rolled up.
        var isLikelyRolledUp = false
        /// 1 if the order has a foreign-currency entry, otherwise 0.
        var paidEntries = 0
        /// The number of stored updates of the order.
        var orderStates = 0
        var latest = Int64.min
        /// True if the newest update is an import.
        var hasExportTime = false
        /// The time up to which the stored refunded total, if any, includes the refunds.
        var returnedUntil: Int64?
        /// True if the edition keeps anything of an outdated update.
        var notesOutdatedUpdates = false

        /// Returns the net number of entries that the event adds. This mirrors `applyPurchase`, `applyRefund`,
        /// `applyClick` and `applyOrderState`, but may overestimate when an order is reopened or imported, or a
        /// refund is repeated.
        func added(by input: EngineInput, _ isInsideWindows: Bool) -> Int {
            switch input.kind {
            case .purchase:
                if isLikelyRolledUp || orderStates > 0 || (input.addsToOrder && hasEvent) { return 0 }
                if !hasOrder && !isInsideWindows { return -pendingRefunds }
                return (hasOrder ? 0 : 1 - pendingRefunds + (input.isForeign ? 1 : 0)) + (input.addsToOrder ? 1 : 0)
            case .refund where hasEvent: return addsOtherTime ? 1 : 0
            case .refund: return hasOrder ? 1 : isInsideWindows ? 2 : 0
            case .click: return input.clickDeduplication == 0 || hasEvent ? 0 : 1
            case .pendingOrder, .profile: return 0
            case .order:
                let state = input.orderState?.pointee
                let updatedAt = state?.updatedAt ?? .max
                if isLikelyRolledUp { return 0 }
                if updatedAt < latest {
                    guard notesOutdatedUpdates else { return 0 }
                    let addsTotal = state?.returned != nil && returnedUntil == nil
                    return (hasExportTime ? 1 : 0) + (addsTotal ? 1 : 0)
                }
                if !isInsideWindows { return -pendingRefunds }
                let hasSeparateTotal = returnedUntil.map { state?.returned == nil || $0 > updatedAt } ?? false
                let keepsLiveTime = notesOutdatedUpdates && input.isImported && orderStates > 0
                let newEntries = 1 + (hasSeparateTotal ? 1 : 0) + (keepsLiveTime ? 1 : 0) + (input.isForeign ? 1 : 0)
                return (hasOrder ? 0 : 1 - pendingRefunds) + newEntries - orderStates - paidEntries
            }
        }
    }

    /// Returns the entries related to the event, and the number of entries that `prune` would keep at `now`.
    private func existingEntries(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64
    ) -> (ExistingEntries, Int) {
        let order = orderKey(input)
        let event = eventKey(input)
        var existing = ExistingEntries()
        existing.notesOutdatedUpdates = rules.edition >= .third
        var retained = 0
        let horizon = windowsHorizon(at: now)
        forEachRetainedEntry(row, horizon) { entry in
            retained += 1
            switch entry.kind {
            case .order: if entry.key == order { existing.hasOrder = true }
            case .pendingRefund: if entry.key == order { existing.pendingRefunds += 1 }
            case .appliedEvent where input.kind == .refund:
                guard entry.isRefund(event, of: order) else { break }
                existing.hasEvent = true
                let isOtherTime = input.amount == 0 ? input.occurredAt < entry.time : input.occurredAt != entry.time
                existing.addsOtherTime = rules.edition >= .sixth && isOtherTime
            case .appliedEvent: if input.kind == .purchase && entry.isLine(event) { existing.hasEvent = true }
            case .orderState where entry.key == order:
                existing.orderStates += 1
                if entry.flags.contains(.latest) { existing.latest = entry.time }
                if entry.flags.contains(.exportTime) { existing.hasExportTime = true }
                if entry.flags.contains(.hasReturned) { existing.returnedUntil = entry.time }
            case .paid where entry.key == order: existing.paidEntries = 1
            case .click: if input.kind == .click && entry.key == event { existing.hasEvent = true }
            case .paid, .orderState, .warning, .downgrade: break
            }
        }
        existing.isLikelyRolledUp =
            [.purchase, .order].contains(input.kind) && !existing.hasOrder
            && isLikelyRolledUp(input, ordinal, row, horizon)
        return (existing, retained)
    }
}
