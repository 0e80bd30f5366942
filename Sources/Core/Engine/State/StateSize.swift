// What a state counts against its budget of bytes: a function of what a snapshot holds, and near what it takes in memory.
import Model
import Rules

/// The formula of docs/limits.md. It knows nothing of capacities or of how a state came about, so that a restored one counts the same.
package enum StateSize {
    /// His row (64 bytes), clicks (24), aged orders (32) and part of the index (10), rounded up.
    package static let customer = 144
    /// Ids up to this length stand in the row; of a longer one every byte counts.
    package static let shortID = 16
    /// A whole entry (24 bytes) and a byte for it in a summary: packed ones take less, and blocks of whole ones up to a quarter more.
    package static let place = 25
    /// Only refunds of known orders may exceed the budget, by one part in so many.
    static let refundShare = 8
    /// More than one event can ever add. Below the budget by this much, nothing has to be worked out. Each order may have an entry beside it.
    static let mostAdded = 2 * place * Limits.entriesPerCustomer + customer + Limits.customerIDBytes
    /// Orders are not remembered beyond the windows in the last part of a budget, one in so many: all others are let go before it is full.
    static let rememberingShare = 8

    package static func customer(idLength: Int) -> Int { customer + (idLength > shortID ? idLength : 0) }

    /// Places come in powers of two.
    package static func places(for entries: Int) -> Int {
        entries == 0 ? 0 : 1 << (Int.bitWidth - (entries - 1).leadingZeroBitCount)
    }
}

extension Engine {
    /// True if orders are kept only as long as windows need them: what is only remembered must not make a budget refuse anything.
    @inline(__always)
    var hasLittleRoom: Bool {
        guard let most = limits.bytes else { return false }
        return size + max(StateSize.mostAdded, most / StateSize.rememberingShare) > most
    }

    /// True if the event would make the state larger, and larger than the budget: then it is refused. Deadlines and the warnings that they raise are
    /// never refused, whatever they add.
    @inline(__always)
    func exceedsBudget(_ input: EngineInput, _ ordinal: Int?, at instant: Int64) -> Bool {
        guard let most = limits.bytes, size + StateSize.mostAdded > most else { return false }
        return wouldExceed(most, input, ordinal, at: instant)
    }

    @inline(never)
    private func wouldExceed(_ most: Int, _ input: EngineInput, _ ordinal: Int?, at instant: Int64) -> Bool {
        guard let ordinal else {
            let added = StateSize.customer(idLength: input.customer.count)
            return size + added + StateSize.place
                * StateSize.places(for: Found().added(by: input, letsWait(input, at: instant)))
                > most
        }
        let row = table.row(ordinal)
        let (found, kept) = lookUp(input, ordinal, row, at: instant)
        let after = StateSize.places(for: kept + found.added(by: input, letsWait(input, at: instant)))
        let added = StateSize.place * (after - StateSize.places(for: Int(row.pointee.entryCount)))
        // If the refund of a known order were refused, or that it is gone, its money would count for ever.
        let isAboutKnown = (input.kind == .refund || input.kind == .order) && found.order
        return added > 0 && size + added > most + (isAboutKnown ? most / StateSize.refundShare : 0)
    }

    private func letsWait(_ input: EngineInput, at instant: Int64) -> Bool {
        windowsOnly(at: instant).letsWait(input.occurredAt, rules.constants.zone)
    }

    /// What a customer has of an event before it is applied.
    private struct Found {
        /// Its order.
        var order = false
        /// The event itself.
        var event = false
        /// Refunds that wait for its order.
        var waiting = 0
        /// The order may be one that was forgotten.
        var isForgotten = false
        /// What its order was paid in, if that is another currency.
        var paid = 0
        /// How its order stands.
        var standings = 0
        var latest = Int64.min
        var isTelling = false

        /// Entries that applying it adds, less those it takes away: as `purchase`, `refund`, `click` and `standing` do, or more where an order is
        /// opened again.
        func added(by input: EngineInput, _ isInside: Bool) -> Int {
            switch input.kind {
            case .purchase:
                if isForgotten || standings > 0 || (input.addsToOrder && event) { return 0 }
                if !order && !isInside { return -waiting }
                return (order ? 0 : 1 - waiting + (input.isForeign ? 1 : 0)) + (input.addsToOrder ? 1 : 0)
            case .refund: return event ? 0 : order ? 1 : isInside ? 2 : 0
            case .click: return input.clickDeduplication == 0 || event ? 0 : 1
            case .order:
                let told = input.standing?.pointee
                if isForgotten || told?.updatedAt.map({ $0 < latest }) ?? false { return 0 }
                if !isInside { return -waiting }
                let coming = 1 + (isTelling && told?.returned == nil ? 1 : 0) + (input.isForeign ? 1 : 0)
                return (order ? 0 : 1 - waiting) + coming - standings - paid
            }
        }
    }

    /// And how many entries `prune` would leave him at `instant`.
    private func lookUp(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at instant: Int64
    ) -> (Found, Int) {
        let order = orderKey(input)
        let event = eventKey(input)
        var found = Found()
        var kept = 0
        let horizon = windowsOnly(at: instant)
        eachSurvivor(row, horizon) { entry in
            kept += 1
            switch entry.kind {
            case .order: if entry.key == order { found.order = true }
            case .pendingRefund: if entry.key == order { found.waiting += 1 }
            case .seen where input.kind == .refund: if entry.isRefund(event, of: order) { found.event = true }
            case .seen: if input.kind == .purchase && entry.key == event { found.event = true }
            case .standing where entry.key == order:
                found.standings += 1
                if entry.flags.contains(.latest) { found.latest = entry.time }
                if entry.flags.contains(.telling) { found.isTelling = true }
            case .paid where entry.key == order: found.paid = 1
            case .click: if input.kind == .click && entry.key == event { found.event = true }
            case .paid, .standing, .warning: break
            }
        }
        found.isForgotten =
            [.purchase, .order].contains(input.kind) && !found.order && isForgotten(input, ordinal, row, horizon)
        return (found, kept)
    }
}
